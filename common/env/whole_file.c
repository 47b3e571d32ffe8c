#include "common/env/whole_file.h"

#include <errno.h>
#include <stdio.h>

#define CHUNK_BYTES 65536

int whole_file_read(struct arena *mem, const char *path, size_t max_bytes, struct str *out)
{
	FILE *f = fopen(path, "re");
	char *text = NULL, *copy = NULL;
	size_t n = 0;
	int error = 0;

	if (!f)
		return errno ? errno : EIO;
	do {
		text = mem_grow(text, n + CHUNK_BYTES);
		n += fread(text + n, 1, CHUNK_BYTES, f);
	} while (!feof(f) && !ferror(f) && n <= max_bytes);
	if (ferror(f))
		error = errno ? errno : EIO;
	else if (n > max_bytes || !(copy = arena_alloc(mem, n + 1)))
		error = EFBIG;
	else
		*out = (struct str){ memcpy(copy, text, n), n };
	(void)fclose(f);
	mem_free(text);
	return error;
}
