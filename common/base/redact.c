#include "common/base/redact.h"

#include <stdatomic.h>

#include "common/base/text.h"

#define SHORT_BYTES 6      /* a shorter value occurs in messages by chance */
#define WORD_BYTES 12      /* so does a shorter one of letters alone, such as "broker" */
#define TRUNCATED_BYTES 16 /* so much of a value at the end of a message was cut off there */

struct redaction {
	const struct redaction *next;
	struct str option, value, shown;
	const char *context; /* the characters that may precede the value; NULL: any */
	char bytes[];
};

static _Atomic(const struct redaction *) redactions;

static bool is_letter(char c)
{
	return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* A value that occurs by chance is replaced only where messages quote one. */
static const char *choose_context(struct str value)
{
	size_t letters = 0, digits = 0;

	for (size_t i = 0; i < value.n; i++) {
		letters += is_letter(value.at[i]);
		digits += is_digit(value.at[i]);
	}
	if (value.n < SHORT_BYTES || digits == value.n)
		return "='\"";
	return value.n < WORD_BYTES && letters == value.n ? "='\":/@," : NULL;
}

static struct str copy_to(char **at, struct str s)
{
	struct str copy = { memcpy(*at, s.at, s.n), s.n };

	*at += s.n;
	return copy;
}

void redact_add(struct str option, struct str value, struct str shown)
{
	struct redaction *r;
	char *at;

	if (value.n == 0)
		return;
	r = mem_alloc(sizeof(*r) + option.n + value.n + shown.n);
	at = r->bytes;
	r->option = copy_to(&at, option);
	r->value = copy_to(&at, value);
	r->shown = copy_to(&at, shown);
	r->context = choose_context(value);
	r->next = atomic_load(&redactions);
	while (!atomic_compare_exchange_weak(&redactions, &r->next, r))
		continue;
}

bool redact_is_needed(void)
{
	return atomic_load_explicit(&redactions, memory_order_relaxed) != NULL;
}

static bool splits_word(struct str s, size_t at)
{
	return at > 0 && at < s.n && (is_letter(s.at[at - 1]) || is_digit(s.at[at - 1])) &&
	       (is_letter(s.at[at]) || is_digit(s.at[at]));
}

/* Returns how many bytes of the value stand at this position. */
static size_t match_value(const struct redaction *r, struct str message, size_t at)
{
	size_t n = size_min(r->value.n, message.n - at);

	if ((n < r->value.n && n < TRUNCATED_BYTES) || memcmp(message.at + at, r->value.at, n) != 0)
		return 0;
	if (r->context &&
	    (at > 0 ? !strchr(r->context, message.at[at - 1]) : n < message.n || n < SHORT_BYTES))
		return 0;
	return splits_word(message, at) || splits_word(message, at + n) ? 0 : n;
}

void redact_text(struct text *out, struct str message)
{
	const struct redaction *first = atomic_load(&redactions);

	for (size_t at = 0; at < message.n && !out->cut;) {
		struct str shown = { message.at + at, 1 };
		size_t longest = 0;

		for (const struct redaction *r = first; r; r = r->next) {
			size_t n = match_value(r, message, at);

			if (n > longest) {
				longest = n;
				shown = r->shown;
			}
		}
		text_str(out, shown);
		at += size_max(longest, 1);
	}
}

struct str redact_option(const char *name, const char *alias, struct str value)
{
	for (const struct redaction *r = atomic_load(&redactions); r; r = r->next)
		if ((str_eq(r->option, str_of(name)) || str_eq(r->option, str_of(alias))) &&
		    str_eq(r->value, value))
			return r->shown;
	return value;
}
