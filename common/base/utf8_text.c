/* utf8_text.c - see utf8_text.h. */
#include "common/base/utf8_text.h"

#include "common/base/utf8.h"

char *utf8_text_decode(struct str file, size_t *n)
{
	char *text = mem_alloc(UTF8_BYTES_MAX(file.n));
	size_t end = utf8_of_file(file, text);
	size_t begin = end > 0 && text[0] == UTF8_GUESSED;

	if (end - begin >= 3 && memcmp(text + begin, "\xef\xbb\xbf", 3) == 0)
		begin += 3;
	*n = 0;
	for (size_t i = begin; i < end; i++)
		if (text[i] != UTF8_GUESSED)
			text[(*n)++] = text[i];
	text[*n] = '\0';
	return text;
}
