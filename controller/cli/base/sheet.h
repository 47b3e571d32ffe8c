/* sheet.h - tables in text files as spreadsheets and people save them: commas, semicolons, tabs or
 * bars, quotes, empty lines, a title above the header, columns in any order. */
#pragma once
#include "common/base/base.h"

#define SHEET_COLUMNS_MAX 64
/* A place in the text, which is UTF-8 as file_read_text gives it, and whose quoted cells are
 * changed in place. */
struct sheet {
	const char *at, *end;
	int line; /* the next one's; the first is 1 */
	char separator;
};
struct sheet_row {
	struct str v[SHEET_COLUMNS_MAX]; /* without quotes and the blanks around them */
	int n, line;
	bool is_unclosed; /* a quote: its cell has taken all the rest of the text */
	bool has_stray_text; /* behind a closing quote; it is not in the cell */
	bool is_multiline;   /* a quoted cell contains a line end */
	bool starts_with_hash; /* outside of quotes, as a comment does */
};
/* Finds out what separates the columns. */
void sheet_open(struct sheet *, struct str text);
/* The next row that is not empty; false: none is left. */
must_check bool sheet_next(struct sheet *, struct sheet_row *);
