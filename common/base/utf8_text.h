/* utf8_text.h - a text file's content as plain UTF-8, for parsers that read no other encoding. */
#pragma once
#include "common/base/base.h"

/* Converts UTF-16 and Latin-1, and drops a byte order mark.  The caller frees the result, which
 * has *n bytes and a NUL behind them. */
char *utf8_text_decode(struct str file, size_t *n);
