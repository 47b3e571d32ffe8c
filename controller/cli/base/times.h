/* times.h - parses the times and durations of a command line. */
#pragma once
#include "controller/cli/base/cli.h"

/* "2026-03-01", "2026-03-01T12:00", "2026-03-01T12:00:00.123Z" (UTC), as we print them, or with a
 * zone such as "+01:00"; "90s", "15m", "2h", "1d", "PT2H": so long ago.  Milliseconds of the wall
 * clock; false: it is none of them. */
must_check bool time_read(const char *text, int64_t *out_ms);
/* A duration with its unit: "500ms", "2s", "3m" or "3min", "1h", "7d", "2w".  Saturates. */
must_check bool time_read_amount(const char *text, int64_t *out_ms);
/* A flag: "2s", "500ms", "3m", "1h", "7d"; a bare number is seconds.  False: a sentence was
 * printed. */
must_check bool cli_age(struct cli *, const char *name, int64_t fallback_ms, int64_t *out_ms);
int64_t time_now_ms(void); /* of the wall clock */
