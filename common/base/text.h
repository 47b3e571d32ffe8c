/* text.h - bounded text building and strict parsing; never overruns, never silently wraps. */
#pragma once
#include "common/base/base.h"

/* A text builder over memory of the caller; always NUL terminated; cut marks an overflow. */
struct text {
	char *at;
	size_t n, cap;
	bool cut;
};
void text_init(struct text *, char *at, size_t cap);
void text_printf(struct text *, const char *fmt, ...) printf_like(2, 3);
void text_str(struct text *, struct str);
/* Quoted and escaped, null for a null str.  Always valid JSON and harmless on a terminal: bytes
 * that are no UTF-8 become U+FFFD, all control characters are escaped. */
void text_json(struct text *, struct str);
/* The value of a label as Prometheus reads it: quoted; bytes that are no UTF-8 become U+FFFD. */
void text_label(struct text *, struct str);
/* Text that somebody else chose, for people to read on a terminal or in a line: what would move the
 * cursor, turn the writing round or end the line is written out (\n, \x1b, \u202e). */
void text_shown(struct text *, struct str);

must_check enum err parse_i64(struct str, int64_t *); /* the whole text, decimal, optional sign */
must_check enum err parse_i32(struct str, int32_t *);
must_check enum err parse_bool(struct str, bool *);      /* true, false; any case */
must_check enum err parse_f64(struct str, double *);
bool str_is_utf8(struct str);
bool str_has_prefix(struct str, struct str prefix);
bool str_has_suffix(struct str, struct str suffix);
/* Equally long, and different in at most one byte: what a damaged copy of a random id is. */
bool str_resembles(struct str, struct str);
bool str_contains(struct str, struct str part);        /* an empty or null part: true */
bool str_skip_prefix(struct str *, struct str prefix); /* false: absent, and nothing changes */
struct str str_trim(struct str);
bool str_same(struct str, struct str);                   /* but for the case of ASCII's letters */
/* Next field; a text ending in sep has an empty last field; rest becomes null with the last one. */
bool str_cut(struct str *rest, char sep, struct str *head);      /* false when none is left */
int text_distance(struct str, struct str);               /* edit distance, for "did you mean" */
