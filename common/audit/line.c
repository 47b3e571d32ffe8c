/* line.c - see line.h. */
#include "common/audit/line.h"

#include <stdio.h>
#include <time.h>

#include "common/base/text.h"

#define LAST_MS 253402300799999 /* of the year 9999 */

void audit_format_time(int64_t ms, char out[AUDIT_TIME_TEXT])
{
	int64_t bounded = i64_min(i64_max(ms, 0), LAST_MS);
	time_t seconds = bounded / 1000;
	struct tm utc;
	size_t n = strftime(out, AUDIT_TIME_TEXT, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &utc));

	(void)snprintf(out + n, AUDIT_TIME_TEXT - n, ".%03dZ", (int)(bounded % 1000));
}

int64_t audit_line_get_seq(struct str line)
{
	struct str digits;
	int64_t seq;

	if (!str_skip_prefix(&line, STR("{\"seq\":")) || !str_cut(&line, ',', &digits) ||
	    parse_i64(digits, &seq))
		return 0;
	return seq > 0 && seq < INT64_MAX / 2 ? seq : 0;
}

const struct json_value *audit_line_parse(struct arena *mem, struct str line)
{
	struct json_value *event;
	size_t at;

	if (audit_line_get_seq(line) == 0 || json_read_data(mem, line, line.n, &event, &at))
		return NULL;
	return audit_line_get_text(event, "time").n > 0 ? event : NULL;
}

struct str audit_line_get_text(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_TEXT ? v->text : (struct str){ 0 };
}

int64_t audit_line_get_number(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_INT ? v->number : -1;
}

const struct json_value *audit_line_get_first(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_LIST ? v->first : NULL;
}

static int compare_time(const struct json_value *event, int64_t ms)
{
	char text[AUDIT_TIME_TEXT];

	audit_format_time(ms, text);
	return str_cmp(audit_line_get_text(event, "time"), str_of(text));
}

bool audit_line_is_in_period(const struct json_value *event, const Weir__SearchAudit *q)
{
	return (!q->has_since_ms || compare_time(event, q->since_ms) >= 0) &&
	       (!q->has_until_ms || compare_time(event, q->until_ms) <= 0);
}

static bool matches_pattern(const struct json_value *v, struct str pattern)
{
	if (v->kind != JSON_TEXT)
		return false;
	if (str_has_suffix(pattern, STR("*")))
		return str_has_prefix(v->text, (struct str){ pattern.at, pattern.n - 1 });
	return str_eq(v->text, pattern);
}

/* A change may have affected resources that its event had no space for. */
static bool may_lack_resources(const struct json_value *event)
{
	struct str outcome = audit_line_get_text(event, "outcome");

	return json_member(event, "truncated") && !str_eq(outcome, STR("denied")) &&
	       !str_eq(outcome, STR("failed"));
}

static bool matches_filter(const struct json_value *event, const Weir__Config *filter)
{
	const struct json_value *v = json_member(event, filter->name);

	if (strcmp(filter->name, "resources") == 0 && may_lack_resources(event))
		return true;
	if (v && v->kind != JSON_LIST)
		return matches_pattern(v, str_of(filter->value));
	for (v = v ? v->first : NULL; v; v = v->next)
		if (matches_pattern(v, str_of(filter->value)))
			return true;
	return false;
}

bool audit_line_matches(const struct json_value *event, const Weir__SearchAudit *q)
{
	for (size_t i = 0; i < q->n_filters; i++)
		if (!matches_filter(event, q->filters[i]))
			return false;
	return true;
}
