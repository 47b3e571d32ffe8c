/* local_files.h - writes the properties files of a local cluster's nodes, and the marker file that
 * identifies its directory. */
#pragma once
#include "controller/cli/local/local.h"

/* For a new cluster, as `weir local up` was asked for it.  An exit code. */
must_check int local_files_make(struct local *);
/* For the brokers behind the first `had`; nobody else's file changes.  An exit code. */
must_check int local_files_grow(struct local *, int32_t had);
