/* principal.c - see principal.h. */
#include "common/net/principal.h"

#include "common/base/text.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdio.h>

#define STEPS_MAX 100000 /* of one match: a few milliseconds */
#define GROUPS_MAX 16

struct rule {
	pcre2_code *code; /* NULL: DEFAULT */
	struct str replacement;
	char turn; /* 'L', 'U' or 0 */
};
struct principal_rules {
	char *text; /* where the replacements lie */
	struct rule v[PRINCIPAL_RULES_MAX];
	int n;
};

static const char *read_rule(struct str *rest, struct rule *, char *why, size_t cap);
static const char *check_replacement(const struct rule *);
static int apply(const struct rule *, struct str subject, struct text *);

struct principal_rules *principal_rules_new(struct str text, char *why, size_t cap)
{
	struct principal_rules *r = mem_alloc(sizeof(*r));
	const char *wrong = NULL;
	struct str rest;

	r->text = mem_alloc(text.n + 1);
	if (text.n)
		memcpy(r->text, text.at, text.n);
	rest = str_trim((struct str){ r->text, text.n });
	while (rest.n > 0 && !wrong) {
		if (r->n == PRINCIPAL_RULES_MAX)
			wrong = "has too many rules";
		else if (!(wrong = read_rule(&rest, &r->v[r->n], why, cap)))
			r->n++;
	}
	if (!wrong && r->n == 0)
		r->v[r->n++] = (struct rule){ 0 };
	if (!wrong)
		return r;
	if (wrong != why)
		snprintf(why, cap, "%s", wrong);
	principal_rules_free(r);
	return NULL;
}

void principal_rules_free(struct principal_rules *r)
{
	if (!r)
		return;
	for (int i = 0; i < r->n; i++)
		pcre2_code_free(r->v[i].code);
	mem_free(r->text);
	mem_free(r);
}

bool principal_of(const struct principal_rules *r, struct str subject, char out[PRINCIPAL_MAX],
		  size_t *n)
{
	for (int i = 0; i < r->n; i++) {
		struct text t;
		int result;

		text_init(&t, out, PRINCIPAL_MAX);
		result = apply(&r->v[i], subject, &t);
		if (result == PCRE2_ERROR_NOMATCH)
			continue;
		*n = t.n; /* after any other error, a later rule might give a wrong name */
		return result > 0 && (t.n > 0 || subject.n == 0) && !t.cut;
	}
	return false;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Up to the next slash that no backslash stands before; the rest begins behind it. */
static bool cut_part(struct str *rest, struct str *part)
{
	size_t i = 0;

	while (i < rest->n && rest->at[i] != '/')
		i += rest->at[i] == '\\' ? 2 : 1;
	if (i >= rest->n)
		return false;
	*part = (struct str){ rest->at, i };
	*rest = (struct str){ rest->at + i + 1, rest->n - i - 1 };
	return true;
}

static const char *compile(struct str pattern, struct rule *r, char *why, size_t cap)
{
	PCRE2_SIZE at = 0;
	uint32_t n_groups = 0;
	const char *wrong;
	int e = 0;
	char text[200];

	r->code = pcre2_compile((PCRE2_SPTR)pattern.at, pattern.n,
				PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_NEVER_BACKSLASH_C |
					PCRE2_UTF | PCRE2_MATCH_INVALID_UTF,
				&e, &at, NULL);
	if (!r->code) {
		pcre2_get_error_message(e, (PCRE2_UCHAR *)text, sizeof(text));
		snprintf(why, cap, "has a pattern that cannot be read: %.*s: %s, at character %zu",
			 (int)pattern.n, pattern.at, text, (size_t)at + 1);
		return why;
	}
	pcre2_pattern_info(r->code, PCRE2_INFO_CAPTURECOUNT, &n_groups);
	wrong = n_groups < GROUPS_MAX ? check_replacement(r) : "has a pattern with too many groups";
	if (wrong)
		pcre2_code_free(r->code);
	return wrong;
}

/* Commas between rules; those inside one are part of it. */
static const char *read_rule(struct str *rest, struct rule *r, char *why, size_t cap)
{
	struct str pattern;
	const char *wrong;

	*r = (struct rule){ 0 };
	if (!str_skip_prefix(rest, STR("DEFAULT"))) {
		if (!str_skip_prefix(rest, STR("RULE:")) || !cut_part(rest, &pattern) ||
		    !cut_part(rest, &r->replacement))
			return "is not made of DEFAULT and RULE:pattern/replacement/[L|U]";
		if (rest->n > 0 && (rest->at[0] == 'L' || rest->at[0] == 'U')) {
			r->turn = rest->at[0];
			*rest = (struct str){ rest->at + 1, rest->n - 1 };
		}
		if ((wrong = compile(pattern, r, why, cap)))
			return wrong;
	}
	*rest = str_trim(*rest);
	if (rest->n == 0)
		return NULL;
	if (str_skip_prefix(rest, STR(","))) {
		*rest = str_trim(*rest);
		return NULL;
	}
	pcre2_code_free(r->code);
	return "has text after a rule where a comma is expected";
}

/* ---- applying -------------------------------------------------------------------------------- */

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* Takes $1 or ${name} from the front of *s and returns its group; negative: there is none, and *s
 * stays.  As in Java, a number is the longest one that is a group's. */
static int take_reference(const struct rule *r, struct str *s)
{
	uint32_t n_groups = 0;
	struct str rest = *s, name;
	char name_z[64];
	int group = -1;

	pcre2_pattern_info(r->code, PCRE2_INFO_CAPTURECOUNT, &n_groups);
	if (str_skip_prefix(&rest, STR("${"))) {
		if (!str_cut(&rest, '}', &name) || str_null(rest) || name.n >= sizeof(name_z))
			return -1;
		snprintf(name_z, sizeof(name_z), "%.*s", (int)name.n, name.at);
		group = pcre2_substring_number_from_name(r->code, (PCRE2_SPTR)name_z);
	} else if (str_skip_prefix(&rest, STR("$"))) {
		while (rest.n > 0 && is_digit(rest.at[0])) {
			int longer = i32_max(group, 0) * 10 + rest.at[0] - '0';

			if (longer > (int)n_groups)
				break;
			group = longer;
			rest = (struct str){ rest.at + 1, rest.n - 1 };
		}
	}
	if (group >= 0)
		*s = rest;
	return group;
}

/* Takes one character, or \x, which stands for x. */
static struct str take_literal(struct str *s)
{
	size_t n = s->at[0] == '\\' && s->n > 1 ? 2 : 1;

	*s = (struct str){ s->at + n, s->n - n };
	return (struct str){ s->at - 1, 1 };
}

/* A mistyped reference, taken literally, would give all certificates the same name. */
static const char *check_replacement(const struct rule *r)
{
	bool has_reference = false, has_mistake = false;

	for (struct str s = r->replacement; s.n > 0;) {
		if (take_reference(r, &s) >= 0) {
			has_reference = true;
			continue;
		}
		if (s.n > 1 && s.at[0] == '$' && s.at[1] == '{')
			return "has a ${name} that is not a named group of its pattern: write "
			       "(?<name>...) there, or use $1";
		has_mistake |=
			s.n > 1 && (s.at[0] == '$' || (s.at[0] == '\\' && is_digit(s.at[1])));
		(void)take_literal(&s);
	}
	return has_mistake && !has_reference
		       ? "has a replacement that refers to no group of its pattern, so all "
			 "certificates would be one user: write $1 or ${name}, or \\$ for a dollar "
			 "sign"
		       : NULL;
}

static void replace(const struct rule *r, struct str subject, const PCRE2_SIZE *at,
		    struct text *out)
{
	for (struct str s = r->replacement; s.n > 0;) {
		int group = take_reference(r, &s);

		if (group < 0)
			text_str(out, take_literal(&s));
		else if (at[2 * group] != PCRE2_UNSET)
			text_str(out, (struct str){ subject.at + at[2 * group],
						    at[2 * group + 1] - at[2 * group] });
	}
}

static void turn_case(char *s, size_t n, char to)
{
	for (size_t i = 0; i < n; i++) {
		bool is_letter = (s[i] | 0x20) >= 'a' && (s[i] | 0x20) <= 'z';

		if (is_letter)
			s[i] = (char)(to == 'L' ? s[i] | 0x20 : s[i] & ~0x20);
	}
}

/* Returns what pcre2_match does: positive after a match. */
static int apply(const struct rule *r, struct str subject, struct text *out)
{
	pcre2_match_context *limits;
	pcre2_match_data *found;
	int n;

	if (!r->code) {
		text_str(out, subject);
		return 1;
	}
	limits = pcre2_match_context_create(NULL);
	found = pcre2_match_data_create(GROUPS_MAX, NULL);
	pcre2_set_match_limit(limits, STEPS_MAX);
	n = pcre2_match(r->code, (PCRE2_SPTR)subject.at, subject.n, 0, 0, found, limits);
	if (n > 0) {
		replace(r, subject, pcre2_get_ovector_pointer(found), out);
		if (r->turn)
			turn_case(out->at, out->n, r->turn);
	}
	pcre2_match_data_free(found);
	pcre2_match_context_free(limits);
	return n;
}
