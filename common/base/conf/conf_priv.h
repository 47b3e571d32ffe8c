/* conf_priv.h - what conf.c, the store of options, and conf_value.c share. */
#pragma once
#include "common/base/conf/conf.h"

union conf_parsed {
	int64_t i64;
	int32_t i32;
	bool yes;
	double f64;
};
/* Parses by type; on failure `why` says what would have been right.  What a text means is its
 * user's to judge. */
must_check enum err conf_read(const struct conf_row *, struct str value, union conf_parsed *,
			     struct text *why);
/* Gives the value that counts for one from a file: an enum's word as the row spells it, or a
 * capped number, written into `digits`.  Logs a warning where the result may surprise. */
struct str conf_adjust_value(const struct conf_row *, struct str value, const char *where,
			     char digits[static 24]);
/* Into the row's field of the options; kept: the text itself, for those that are one. */
void conf_put(void *options, const struct conf_row *, struct str kept, const union conf_parsed *);
