#include "common/env/kerberos_rules.h"

#include "common/base/arena.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>

#define RULES_MAX 1024
#define STEPS_MAX 100000 /* of one match: a few milliseconds */
#define OPTION "sasl.kerberos.principal.to.local.rules"

struct rule {
	int32_t n_components;
	struct str format; /* null: DEFAULT */
	pcre2_code *filter, *from;
	struct str to; /* in PCRE's syntax */
	bool is_global;
	int (*change_case)(int);
};
struct kerberos_rules {
	struct arena mem;
	pcre2_match_context *limits;
	int n;
	struct rule v[RULES_MAX];
};

static bool is_simple(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (strchr("/@\\", s.at[i])) /* or a NUL */
			return false;
	return s.n > 0 || str_null(s);
}

bool kerberos_name_parse(struct str principal, struct kerberos_name *out)
{
	*out = (struct kerberos_name){ .realm = principal };
	return str_cut(&out->realm, '@', &out->instance) &&
	       str_cut(&out->instance, '/', &out->primary) && is_simple(out->primary) &&
	       is_simple(out->instance) && is_simple(out->realm);
}

/* ---- parsing --------------------------------------------------------------------------------- */

static bool take_until(struct str *rest, char end, struct str *part)
{
	return str_cut(rest, end, part) && !str_null(*rest);
}

static char take_char(struct str *rest)
{
	rest->n--;
	return *rest->at++;
}

static bool starts_with_digit(struct str s)
{
	return s.n > 0 && isdigit((unsigned char)s.at[0]);
}

/* Takes the longest number up to `max`, as Java does after a $; -1: there is none. */
static int take_number(struct str *rest, int max)
{
	int n = -1;

	while (starts_with_digit(*rest) && i32_max(n, 0) * 10 + rest->at[0] - '0' <= max)
		n = i32_max(n, 0) * 10 + take_char(rest) - '0';
	return n;
}

static bool is_valid_format(struct str format, int n_components)
{
	while (format.n > 0)
		if (take_char(&format) == '$' &&
		    (take_number(&format, n_components) < 0 || starts_with_digit(format)))
			return false;
	return true;
}

static pcre2_code *compile_pattern(struct str pattern, uint32_t flags)
{
	PCRE2_SIZE at;
	int error;

	return pcre2_compile((PCRE2_SPTR)pattern.at, pattern.n,
			     flags | PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error, &at, NULL);
}

/* Takes the 1 of $1 or the {name} of ${name}; negative: the pattern has no such group. */
static int take_group(struct arena *mem, const pcre2_code *pattern, struct str *rest)
{
	uint32_t n_groups = 0;
	struct str name;

	pcre2_pattern_info(pattern, PCRE2_INFO_CAPTURECOUNT, &n_groups);
	if (!str_skip_prefix(rest, STR("{")))
		return take_number(rest, (int)n_groups);
	if (!take_until(rest, '}', &name))
		return -1;
	return pcre2_substring_number_from_name(pattern, (PCRE2_SPTR)arena_c_string(mem, name));
}

static bool translate_replacement(struct arena *mem, struct str java, struct rule *r)
{
	size_t cap = 2 * java.n + 1;
	struct text out;

	text_init(&out, arena_must(mem, cap), cap);
	while (java.n > 0) {
		char c = take_char(&java);
		int group = c == '$' ? take_group(mem, r->from, &java) : 0;

		if (group < 0)
			return false;
		if (c == '$') {
			text_printf(&out, "${%d}", group);
			continue;
		}
		if (c == '\\' && java.n > 0)
			c = take_char(&java);
		text_str(&out, c == '$' ? STR("$$") : (struct str){ &c, 1 });
	}
	r->to = (struct str){ out.at, out.n };
	return true;
}

static const char *parse_rule(struct arena *mem, struct str rest, struct rule *r)
{
	static const char shape[] = "must be DEFAULT or RULE:[n:format](filter)s/from/to/g/L, "
				    "without commas, and without parentheses inside the filter";
	struct str count, filter = { 0 }, from = { 0 }, to = { 0 };

	if (str_eq(rest, STR("DEFAULT")))
		return NULL;
	if (!str_skip_prefix(&rest, STR("RULE:[")) || !take_until(&rest, ':', &count) ||
	    (r->n_components = take_number(&count, 99)) < 0 || count.n > 0 ||
	    !take_until(&rest, ']', &r->format) ||
	    (str_skip_prefix(&rest, STR("(")) && !take_until(&rest, ')', &filter)))
		return shape;
	if (str_skip_prefix(&rest, STR("s/"))) {
		if (!take_until(&rest, '/', &from) || !take_until(&rest, '/', &to))
			return shape;
		r->is_global = str_skip_prefix(&rest, STR("g"));
	}
	(void)str_skip_prefix(&rest, STR("/"));
	r->change_case = str_eq(rest, STR("L")) ? tolower : str_eq(rest, STR("U")) ? toupper : NULL;
	if (rest.n > 0 && !r->change_case)
		return shape;
	if (!is_valid_format(r->format, r->n_components))
		return "has a $ in its format that is not $0 or the number of a component";
	if (filter.at && !(r->filter = compile_pattern(filter, PCRE2_ANCHORED | PCRE2_ENDANCHORED)))
		return "has a filter that is not a regular expression";
	if (from.at && !(r->from = compile_pattern(from, 0)))
		return "has a pattern after s/ that is not a regular expression";
	if (from.at && !translate_replacement(mem, to, r))
		return "has a $ in its replacement that names no group of the pattern";
	return NULL;
}

struct kerberos_rules *kerberos_rules_new(struct str list, struct text *why)
{
	struct kerberos_rules *rules = mem_alloc(sizeof(*rules));
	const char *wrong = NULL;
	struct str one = { 0 };

	arena_init(&rules->mem, SIZE_MAX);
	rules->limits = pcre2_match_context_create(NULL);
	ASSERT(rules->limits);
	pcre2_set_match_limit(rules->limits, STEPS_MAX);
	list = arena_str(&rules->mem, list);
	while (!wrong && str_cut(&list, ',', &one)) {
		one = str_trim(one);
		if (one.n > 0 && rules->n == RULES_MAX)
			wrong = "is beyond the limit of 1024 rules";
		else if (one.n > 0)
			wrong = parse_rule(&rules->mem, one, &rules->v[rules->n++]);
	}
	if (!wrong)
		return rules;
	text_str(why, STR(OPTION ": "));
	text_shown(why, one);
	text_printf(why, " %s", wrong);
	kerberos_rules_free(rules);
	return NULL;
}

void kerberos_rules_free(struct kerberos_rules *rules)
{
	if (!rules)
		return;
	for (int i = 0; i < rules->n; i++) {
		pcre2_code_free(rules->v[i].filter);
		pcre2_code_free(rules->v[i].from);
	}
	pcre2_match_context_free(rules->limits);
	arena_fini(&rules->mem);
	mem_free(rules);
}

bool kerberos_rules_ignore_realm(const struct kerberos_rules *rules)
{
	for (int i = 0; i < rules->n; i++)
		if (rules->v[i].format.at && !str_contains(rules->v[i].format, STR("$0")))
			return true;
	return false;
}

/* ---- mapping --------------------------------------------------------------------------------- */

static void expand_format(struct str format, const struct kerberos_name *name, struct text *out)
{
	while (format.n > 0) {
		char c = take_char(&format);

		switch (c == '$' ? take_number(&format, 2) : -1) {
		case 0: text_str(out, name->realm); break;
		case 1: text_str(out, name->primary); break;
		case 2: text_str(out, name->instance); break;
		default: text_str(out, (struct str){ &c, 1 });
		}
	}
}

/* Returns the length of the user, or one of PCRE's errors. */
static int apply_rule(const struct rule *r, pcre2_match_context *limits,
		      const struct kerberos_name *name, char user[KERBEROS_NAME_BYTES])
{
	uint32_t flags =
		PCRE2_SUBSTITUTE_UNSET_EMPTY | (r->is_global ? PCRE2_SUBSTITUTE_GLOBAL : 0);
	char expanded[KERBEROS_NAME_BYTES];
	PCRE2_SIZE n = KERBEROS_NAME_BYTES;
	struct text t;
	int result = 0;

	text_init(&t, r->from ? expanded : user, KERBEROS_NAME_BYTES);
	expand_format(r->format.at ? r->format : STR("$1"), name, &t);
	if (t.cut)
		return PCRE2_ERROR_NOMEMORY;
	if (r->filter) {
		pcre2_match_data *found = pcre2_match_data_create(1, NULL);

		result = pcre2_match(r->filter, (PCRE2_SPTR)t.at, t.n, 0, 0, found, limits);
		pcre2_match_data_free(found);
	}
	if (result >= 0 && r->from)
		result = pcre2_substitute(r->from, (PCRE2_SPTR)t.at, t.n, 0, flags, NULL, limits,
					  (PCRE2_SPTR)r->to.at, r->to.n, (PCRE2_UCHAR *)user, &n);
	return result < 0 ? result : (int)(r->from ? n : t.n);
}

const char *kerberos_rules_map(const struct kerberos_rules *rules, struct str default_realm,
			       struct str principal, char user[KERBEROS_NAME_BYTES])
{
	struct kerberos_name name;

	if (!str_is_utf8(principal) || !kerberos_name_parse(principal, &name) || !name.realm.at)
		return "the principal is not NAME@REALM or NAME/HOST@REALM";
	for (const struct rule *r = rules->v; r < rules->v + rules->n; r++) {
		bool applies = r->format.at ? r->n_components == (name.instance.at ? 2 : 1)
					    : str_eq(name.realm, default_realm);
		int n = applies ? apply_rule(r, rules->limits, &name, user) : PCRE2_ERROR_NOMATCH;

		if (n == PCRE2_ERROR_NOMATCH)
			continue;
		if (n < 0) /* a later rule might give a wrong user */
			return "a rule in " OPTION " takes too long, or gives too long a name";
		if (n == 0 || strcspn(user, "/@") != (size_t)n)
			return "a rule in " OPTION
			       " gives a name that is empty, or has a / or an @";
		for (int i = 0; r->change_case && i < n; i++)
			user[i] = (char)r->change_case((unsigned char)user[i]);
		return NULL;
	}
	return "no rule in " OPTION " applies to the principal";
}
