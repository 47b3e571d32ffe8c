/* json_value.h - the JSON forms of scalars, shared by the codecs.
 *
 * json_put_* appends one JSON value; the caller checks `cut`.  json_get_* is its inverse, and
 * returns false for a value of another form or out of range. */
#pragma once
#include "common/base/json_read.h"
#include "common/base/text.h"

/* Reads a document whose values lie in at most SCHEMA_DEPTH_MAX arrays and objects.  The tree's
 * texts are copies that end in a NUL.  The error is ERR_INVALID. */
must_check enum err json_parse_document(struct arena *, struct str, const struct json_value **,
					struct text *why);
const char *json_describe_kind(const struct json_value *); /* "a string", for messages */

static inline bool json_is_numeric(const struct json_value *v)
{
	return v->kind == JSON_INT || v->kind == JSON_REAL;
}

static inline void json_put_char(struct text *t, char c)
{
	if (t->n + 1 == t->cap) {
		t->cut = true;
		return;
	}
	t->at[t->n++] = c;
	t->at[t->n] = '\0';
}

void json_put_string(struct text *, struct str); /* as text_json, but fast for plain ASCII */
void json_put_i64(struct text *, int64_t);
void json_put_u64(struct text *, uint64_t);
/* The fewest digits that read back exactly, always with a point or an exponent; or one of the
 * strings "NaN", "Infinity" and "-Infinity". */
void json_put_double(struct text *, double);
void json_put_float(struct text *, float);
void json_put_base64(struct text *, struct str bytes);

/* These four also accept a number in a string.  Integers are exact, also when written as 1.5e3. */
bool json_get_i64(const struct json_value *, int64_t *);
bool json_get_u64(const struct json_value *, uint64_t *);
bool json_get_double(const struct json_value *, double *);
bool json_get_float(const struct json_value *, float *);
/* Standard and padded.  Also false if the arena is full. */
bool json_get_base64(struct arena *, const struct json_value *, struct str *bytes);

/* A decimal is a big-endian two's complement integer, divided by 10 to the power of `scale`. */
#define DECIMAL_BYTES_MAX 420 /* 1,000 digits, the highest precision of a PostgreSQL column */
#define DECIMAL_DIGITS_MAX 1000
struct json_decimal {
	uint8_t bytes[DECIMAL_BYTES_MAX]; /* the last n are the shortest form */
	size_t n;
	int precision;
};
/* Writes a string such as "-12.50", because most JSON readers round numbers.  The scale is from
 * 0 to DECIMAL_DIGITS_MAX.  False, and no output: it has more digits than that. */
bool json_put_decimal(struct text *, struct str bytes, int scale);
/* From a string or a number.  It never rounds. */
bool json_get_decimal(const struct json_value *, int scale, struct json_decimal *);

/* Times are strings as in RFC 3339, with 0, 3, 6 or 9 decimal places. */
enum json_time_form {
	TIME_FORM_DATE,  /* 2026-01-31 */
	TIME_FORM_CLOCK, /* 23:59:00.250 */
	TIME_FORM_LOCAL, /* 2026-01-31T23:59:00.250 */
	TIME_FORM_UTC,   /* 2026-01-31T23:59:00.250Z; an input may have an offset instead */
};
struct json_time {
	int64_t seconds; /* since 1970, or since midnight */
	int32_t nanos;   /* 0 to 999,999,999 */
};
/* False, and no output: it is outside the years 1 to 9999, or a clock time is outside the day. */
bool json_put_time(struct text *, enum json_time_form, struct json_time);
bool json_get_time(const struct json_value *, enum json_time_form, struct json_time *);
