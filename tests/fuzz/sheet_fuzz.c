/* sheet_fuzz.c - arbitrary bytes as a table: rows end, and cells lie within the text. */
#include "controller/cli/base/sheet.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	char *text = mem_alloc(n + 1);
	struct sheet_row row;
	struct sheet s;
	int line = 0;

	memcpy(text, bytes, n);
	sheet_open(&s, (struct str){ text, n });
	while (sheet_next(&s, &row)) {
		ASSERT(row.n >= 1 && row.n <= SHEET_COLUMNS_MAX && row.line > line);
		line = row.line;
		for (int i = 0; i < row.n; i++)
			ASSERT(row.v[i].at >= text && row.v[i].at + row.v[i].n <= text + n);
	}
	mem_free(text);
	return 0;
}
