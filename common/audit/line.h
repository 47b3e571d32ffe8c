/* line.h - reads a line of the audit log, which may be damaged.  Pure. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/json_read.h"

#define AUDIT_TIME_TEXT 48

/* RFC 3339 with milliseconds, so that the texts sort like the times. */
void audit_format_time(int64_t ms, char out[AUDIT_TIME_TEXT]);
/* Reads the number at the start of a line without parsing the rest.  0: it has none. */
int64_t audit_line_get_seq(struct str line);
/* NULL: the line is not an event. */
const struct json_value *audit_line_parse(struct arena *, struct str line);
/* These read a member of an object, and return null, -1 or NULL if it is missing. */
struct str audit_line_get_text(const struct json_value *, const char *key);
int64_t audit_line_get_number(const struct json_value *, const char *key);
const struct json_value *audit_line_get_first(const struct json_value *, const char *key);

bool audit_line_is_in_period(const struct json_value *, const Weir__SearchAudit *);
bool audit_line_matches(const struct json_value *, const Weir__SearchAudit *);
