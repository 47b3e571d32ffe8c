/* order_file.h - the file "mirror-order" in a partition's directory: the leader epoch of the last
 * truncation order that this replica has carried out, as one line of text.  All block. */
#pragma once
#include "common/env/env.h"

/* *order_epoch is 0 without a file.  ERR_CORRUPT: it holds no epoch, or fails its checksum. */
must_check enum err order_file_read(struct env *, const char *dir, int32_t *order_epoch);
must_check enum err order_file_write(struct env *, const char *dir, int32_t order_epoch);
/* For a damaged file: was it written for this order?  Returns what checked_file_compare does. */
must_check enum err order_file_compare(struct env *, const char *dir, int32_t order_epoch);
