/* whole_file.h - reads a small file with stdio, where there is no env yet. */
#pragma once
#include "common/base/arena.h"

/* Reads to the end, also of a pipe or of a file in /proc; the text ends in a NUL.  Returns 0 or an
 * errno value: EFBIG if the file is longer than max_bytes or does not fit into the arena. */
must_check int whole_file_read(struct arena *, const char *path, size_t max_bytes, struct str *out);
