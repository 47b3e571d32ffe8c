/* times.h - parses the times and durations of a command line. */
#pragma once
#include "controller/cli/base/cli.h"

/* "2026-03-01", "2026-03-01T12:00", "2026-03-01T12:00:00.123Z" (UTC), as we print them, or with a
 * zone such as "+01:00"; "90s", "15m", "2h", "1d", "PT2H": so long ago; "now"; "@" and the number
 * of time_read_ms.  Milliseconds of the wall clock; false: it is none of them. */
must_check bool time_read(const char *text, int64_t *out_ms);
/* The same for a flag; if it is absent, *ms stays.  False: a sentence was printed. */
must_check bool time_read_flag(struct cli *, const char *name, int64_t *ms);
/* Ten digits are a time of today in seconds, and early 1970 in milliseconds. */
bool time_looks_like_seconds(int64_t n);
/* Parses milliseconds since 1970.  Refuses a number that looks like seconds, unless zero-padded. */
must_check bool time_read_ms(const char *text, int64_t *out_ms);
/* A duration with its unit: "500ms", "2s", "3m" or "3min", "1.5h", "7d", "2w".  It must be a whole
 * number of milliseconds.  Saturates. */
must_check bool time_read_amount(const char *text, int64_t *out_ms);
must_check bool time_read_amount_or_seconds(const char *text, int64_t *out_ms); /* also "30" */
/* A flag: "2s", "500ms", "3m", "1h", "7d"; a bare number is seconds.  False: a sentence was
 * printed. */
must_check bool cli_age(struct cli *, const char *name, int64_t fallback_ms, int64_t *out_ms);
int64_t time_now_ms(void); /* of the wall clock */
