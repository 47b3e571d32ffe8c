/* log_level.h - which lines are shown: a level for all, others for some areas of the program.
 *
 * As people write it in log.level: "info", "debug", "warn,net=debug,controller=info". */
#pragma once
#include "common/base/log.h"

struct text;

#define LOG_AREAS_MAX 32
#define LOG_ROOT (-1) /* in place of an area: all that have no level of their own */
struct log_levels {
	enum log_level all;
	int8_t of[LOG_AREAS_MAX]; /* by log_area; -1: as all */
};

/* The area's number, for those that log lines name first; -1: none is called so. */
int log_area(struct str name);
const char *log_area_name(int area); /* NULL past the last one */
/* Accepts Weir's names and log4j's, in any case. */
bool log_level_parse(struct str name, enum log_level *out);
/* ERR_INVALID: `why` has one sentence more; *out is undefined. */
must_check enum err log_levels_parse(struct str, struct log_levels *out, struct text *why);
/* The same without the levels: a row's check. */
must_check enum err log_levels_check(struct str, struct text *why);
/* Applies the configured levels to all threads.  One thread at a time may call it. */
void log_set_levels(const struct log_levels *);
/* the same for text that was checked; what is wrong changes nothing */
void log_follow(struct str levels);
/* Sets one level until the configured levels change; -1 makes an area follow LOG_ROOT again.  Any
 * thread may call these two. */
void log_override_level(int area, int level);
enum log_level log_effective_level(int area);
