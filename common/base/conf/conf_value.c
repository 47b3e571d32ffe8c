/* conf_value.c - a value: is it one that its option can have, and into the field with it. */
#include "common/base/conf/conf_priv.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/base/text.h"

static enum err check_number(const struct conf_row *, struct str value, union conf_parsed *,
			     struct text *why);
static enum err check_enum(const struct conf_row *, struct str value, union conf_parsed *,
			   struct text *why);
static enum err check_list(const struct conf_row *, struct str value, struct text *why);

enum err conf_check(const struct conf_row *r, struct str value, char *why, size_t why_cap)
{
	union conf_parsed v;
	struct text t;

	text_init(&t, why, why_cap);
	return conf_read(r, str_trim(value), &v, &t);
}

static enum err check_text(const struct conf_row *r, struct str value, struct text *why)
{
	size_t before = why->n;

	text_printf(why, "%s=%.*s: ", r->name, (int)value.n, value.at);
	if (r->check && r->check(value, why))
		return ERR_INVALID;
	why->n = before;
	why->at[before] = '\0';
	return ERR_OK;
}

static void say(struct text *why, const struct conf_row *r, struct str value, const char *wrong)
{
	const char *slip = conf_slip(value);

	text_printf(why, "%s=%.*s: %s", r->name, (int)value.n, value.at, wrong);
	if (slip)
		text_printf(why, "; it %s", slip);
}

enum err conf_read(const struct conf_row *r, struct str value, union conf_parsed *v,
		   struct text *why)
{
	switch (r->type) {
	case CONF_STR: return check_text(r, value, why);
	case CONF_LIST:
	case CONF_PATHS: return check_list(r, value, why);
	case CONF_ENUM: return check_enum(r, value, v, why);
	case CONF_BOOL:
		if (!parse_bool(value, &v->yes))
			return ERR_OK;
		say(why, r, value, "must be true or false");
		return ERR_INVALID;
	case CONF_F64:
		if (!parse_f64(value, &v->f64))
			return ERR_OK;
		say(why, r, value, "must be a number");
		return ERR_INVALID;
	case CONF_I32:
	case CONF_I64: return check_number(r, value, v, why);
	}
	UNREACHABLE();
}

static enum err check_number(const struct conf_row *r, struct str value, union conf_parsed *v,
			     struct text *why)
{
	bool wide = r->type == CONF_I64, free = r->min == 0 && r->max == 0;
	int64_t min = free ? (wide ? INT64_MIN : INT32_MIN) : r->min;
	int64_t max = free ? (wide ? INT64_MAX : INT32_MAX) : r->max, n;
	enum err e = parse_i64(value, &n);

	if (e == ERR_INVALID) {
		say(why, r, value, "must be a whole number");
		return ERR_INVALID;
	}
	if (e || n < min || n > max) {
		text_printf(why, "%s=%.*s: must be between %lld and %lld", r->name, (int)value.n,
			    value.at, (long long)min, (long long)max);
		return ERR_LIMIT;
	}
	if (r->zero && n == 0) {
		say(why, r, value, r->zero);
		return ERR_LIMIT;
	}
	if (wide)
		v->i64 = n;
	else
		v->i32 = (int32_t)n;
	return ERR_OK;
}

/* The place of the value in the row's list is the number; enums in C are written in
 * the same order. */
static enum err check_enum(const struct conf_row *r, struct str value, union conf_parsed *v,
			   struct text *why)
{
	struct str rest = str_of(r->values), one;

	for (v->i32 = 0; str_cut(&rest, ',', &one); v->i32++)
		if (str_eq(one, value))
			return ERR_OK;
	text_printf(why, "%s=%.*s: must be one of %s", r->name, (int)value.n, value.at, r->values);
	return ERR_INVALID;
}

static bool is_name(char c)
{
	return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

/* ${HOST}, $(hostname), $HOST, {{ host }}, <host>, and that of the file that comes with Kafka. */
static bool has_placeholder(struct str s)
{
	for (size_t i = 0; i + 1 < s.n; i++) {
		char next = s.at[i + 1];

		if ((s.at[i] == '$' && (next == '{' || next == '(' || is_name(next))) ||
		    (s.at[i] == '{' && next == '{') ||
		    (s.at[i] == '<' && memchr(s.at + i, '>', s.n - i)))
			return true;
	}
	return s.n >= 14 && memmem(s.at, s.n, "your.host.name", 14);
}

#define QUOTES "has quotes, which would be part of the value: leave them out"
#define COMMENT                                                                                    \
	"has a comment after it, which would be part of the value: move the comment to a line of " \
	"its own"

static bool has_comment(struct str s)
{
	for (size_t i = 1; i < s.n; i++)
		if (s.at[i] == '#' && (s.at[i - 1] == ' ' || s.at[i - 1] == '\t'))
			return true;
	return false;
}

const char *conf_slip(struct str s)
{
	if (has_placeholder(s))
		return "has a placeholder that was not replaced: shell variables are not expanded "
		       "in this file";
	if (s.n && (strchr("\"'`", s.at[0]) || strchr("\"'`", s.at[s.n - 1])))
		return QUOTES;
	return has_comment(s) ? COMMENT : NULL;
}

/* Free text may have quotes and # on purpose, so they are kept; but mostly they are a mistake.  A
 * secret's value may be a whole JAAS line or key, with comments of its own. */
static void warn_of_stray_text(const struct conf_row *r, struct str s, const char *where)
{
	bool is_quoted = s.n > 1 && strchr("\"'`", s.at[0]) && s.at[s.n - 1] == s.at[0];

	if (is_quoted || (!r->is_secret && has_comment(s)))
		log_warn("conf", "value is used as it is written", F_Z("where", where),
			 F_Z("option", r->name), F_Z("why", is_quoted ? QUOTES : COMMENT));
}

struct str conf_adjust_value(const struct conf_row *r, struct str value, const char *where,
			     char digits[static 24])
{
	struct str rest = str_of(r->values), word;
	int64_t n;

	if (r->type == CONF_STR && !r->check)
		warn_of_stray_text(r, value, where);
	while (r->type == CONF_ENUM && str_cut(&rest, ',', &word))
		if (str_same(word, value))
			return word;
	if (!r->is_capped || parse_i64(value, &n) || n <= r->max)
		return value;
	(void)snprintf(digits, 24, "%lld", (long long)r->max);
	log_warn("conf", "value is above the limit, which is used instead", F_Z("where", where),
		 F_Z("option", r->name), F_I64("value", n), F_I64("limit", r->max));
	return str_of(digits);
}

static const char *path_slip(struct str path)
{
	if (path.n && path.at[0] == '~')
		return "has a ~, which only a shell expands: write the full path";
	if (path.n && memmem(path.at, path.n, ";/", 2))
		return "has a semicolon: directories are separated by commas";
	return NULL;
}

/* A directory of a mistaken name would be made, and records kept in it. */
static enum err check_list(const struct conf_row *r, struct str value, struct text *why)
{
	struct str rest = value, one;

	if (r->was_ignored) /* its user judges it, because the default may permit more */
		return ERR_OK;
	while (str_cut(&rest, ',', &one)) {
		const char *wrong = conf_slip(str_trim(one));

		if (!wrong && r->type == CONF_PATHS)
			wrong = path_slip(str_trim(one));
		if (!wrong)
			continue;
		text_printf(why, "%s=%.*s: %s", r->name, (int)value.n, value.at, wrong);
		return ERR_INVALID;
	}
	return ERR_OK;
}

void conf_put(void *options, const struct conf_row *r, struct str kept, const union conf_parsed *v)
{
	void *field = (uint8_t *)options + r->at;

	switch (r->type) {
	case CONF_STR:
	case CONF_LIST:
	case CONF_PATHS: memcpy(field, &kept, sizeof(kept)); return;
	case CONF_I32:
	case CONF_ENUM: memcpy(field, &v->i32, sizeof(v->i32)); return;
	case CONF_I64: memcpy(field, &v->i64, sizeof(v->i64)); return;
	case CONF_BOOL: memcpy(field, &v->yes, sizeof(v->yes)); return;
	case CONF_F64: memcpy(field, &v->f64, sizeof(v->f64)); return;
	}
	UNREACHABLE();
}
