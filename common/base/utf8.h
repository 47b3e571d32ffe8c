/* utf8.h - text files as people save them, as UTF-8: with or without a byte order mark, UTF-16
 * (Windows' "Unicode"), and, line by line, Latin-1 where the bytes are no UTF-8. */
#pragma once
#include "common/base/base.h"

#define UTF8_BYTES_MAX(n) ((n) * 4 + 1) /* what n bytes of a file may become */
#define UTF8_GUESSED ((char)0xff)       /* stands before a line that was Latin-1; in no UTF-8 */
size_t utf8_of_file(struct str file, char *to); /* how many bytes; a byte order mark is kept */

/* Decodes the first character of n > 0 bytes.  Returns its length, or 0 if invalid (RFC 3629). */
size_t utf8_decode(const char *text, size_t n, uint32_t *code);
char *utf8_put(char *to, uint32_t point); /* behind what it wrote */
/* Two units of UTF-16, each half of a character beyond the first 65,536? */
bool utf16_is_pair(uint32_t high, uint32_t low);
uint32_t utf16_pair(uint32_t high, uint32_t low);
