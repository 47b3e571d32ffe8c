#include "common/meta/topic_pattern.h"

#include <stdio.h>

#include "common/meta/re2_binding.h"

/* Also bounds the work for each character of a name, which is at most the program's size. */
#define MEMORY_MAX ((size_t)512 << 10)

struct topic_pattern {
	struct re2_regex *regex;
};

static size_t rewrite_named_groups(struct str, char *out);

static bool is_ascii(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (s.at[i] & 0x80)
			return false;
	return true;
}

struct topic_pattern *topic_pattern_new(struct str s, char *why, size_t cap)
{
	char text[TOPIC_PATTERN_MAX + TOPIC_PATTERN_MAX / 3] = "";
	struct topic_pattern *p;
	struct re2_regex *regex;
	size_t n;

	if (s.n > TOPIC_PATTERN_MAX) {
		snprintf(why, cap, "it is longer than %d bytes", TOPIC_PATTERN_MAX);
		return NULL;
	}
	n = rewrite_named_groups(s, text);
	regex = re2_compile(text, n, (struct re2_options){ MEMORY_MAX, false });
	/* \p{L}{1,249} is huge in UTF-8 and small in Latin-1, which agrees on ASCII names. */
	if (re2_is_too_large(regex) && is_ascii(s)) {
		re2_free(regex);
		regex = re2_compile(text, n, (struct re2_options){ MEMORY_MAX, true });
	}
	if (re2_get_error(regex)) {
		snprintf(why, cap, "%s", re2_get_error(regex));
		re2_free(regex);
		return NULL;
	}
	p = mem_alloc(sizeof(*p));
	p->regex = regex;
	return p;
}

void topic_pattern_free(struct topic_pattern *p)
{
	if (p)
		re2_free(p->regex);
	mem_free(p);
}

bool topic_pattern_matches(const struct topic_pattern *p, struct str name)
{
	return re2_matches_whole(p->regex, name.at, name.n);
}

static bool has_at(struct str s, size_t i, const char *word)
{
	return i + strlen(word) <= s.n && memcmp(s.at + i, word, strlen(word)) == 0;
}

/* Returns the index behind the first `word` at or after i, or `otherwise`. */
static size_t skip_past(struct str s, size_t i, const char *word, size_t otherwise)
{
	const char *at = memmem(s.at + i, s.n - i, word, strlen(word));

	return at ? (size_t)(at - s.at) + strlen(word) : otherwise;
}

/* Returns the index behind the character class that opens at i. */
static size_t skip_class(struct str s, size_t i)
{
	i += has_at(s, i, "[^") ? 2 : 1;
	i += has_at(s, i, "]");
	while (i < s.n && s.at[i] != ']') {
		if (has_at(s, i, "[:"))
			i = skip_past(s, i + 2, ":]", i + 1);
		else
			i += s.at[i] == '\\' ? 2 : 1;
	}
	return size_min(i + 1, s.n);
}

/* Copies the expression with (?<name>re) spelled (?P<name>re).  Kafka accepts both forms, and RE2
 * before 2023 only the second. */
static size_t rewrite_named_groups(struct str s, char *out)
{
	size_t n = 0, end;

	for (size_t i = 0; i < s.n; i = end) {
		bool is_named =
			has_at(s, i, "(?<") && !has_at(s, i + 3, "=") && !has_at(s, i + 3, "!");

		if (has_at(s, i, "\\Q"))
			end = skip_past(s, i + 2, "\\E", s.n);
		else if (s.at[i] == '[')
			end = skip_class(s, i);
		else
			end = size_min(i + (is_named || s.at[i] == '\\' ? 2 : 1), s.n);
		memcpy(out + n, s.at + i, end - i);
		n += end - i;
		if (is_named)
			out[n++] = 'P';
	}
	return n;
}
