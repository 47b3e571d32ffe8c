#include "common/crypto/jaas.h"

#include "common/base/log.h"

struct jaas_scan {
	char *at, *end;
	char *open_quote; /* the first that does not end on its line */
};

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static bool is_at_pair(const struct jaas_scan *s, const char pair[2])
{
	return s->end - s->at >= 2 && s->at[0] == pair[0] && s->at[1] == pair[1];
}

/* Skips comments, too. */
static void skip_blanks(struct jaas_scan *s)
{
	while (s->at < s->end) {
		if (is_at_pair(s, "//")) {
			while (s->at < s->end && *s->at != '\n' && *s->at != '\r')
				s->at++;
		} else if (is_at_pair(s, "/*")) {
			char *close = memmem(s->at + 2, (size_t)(s->end - s->at - 2), "*/", 2);

			s->at = close ? close + 2 : s->end;
		} else if (is_blank(*s->at)) {
			s->at++;
		} else {
			return;
		}
	}
}

static bool is_at(const struct jaas_scan *s, char c)
{
	return s->at < s->end && *s->at == c;
}

static struct str read_until(struct jaas_scan *s, struct str stops)
{
	const char *from = s->at;

	while (s->at < s->end && !is_blank(*s->at) && !memchr(stops.at, *s->at, stops.n))
		s->at++;
	return (struct str){ from, (size_t)(s->at - from) };
}

static struct str word(struct jaas_scan *s)
{
	skip_blanks(s);
	return read_until(s, STR("=;"));
}

/* Java's escapes, of which passwords need \\ and \" at most. */
static char escaped(char c)
{
	return c == 'n' ? '\n' : c == 't' ? '\t' : c == 'r' ? '\r' : c;
}

/* What is escaped gets shorter, so it stays in its place. */
static const char *quoted(struct jaas_scan *s, struct str *out)
{
	char quote = *s->at++, *to = s->at, *first = s->at;

	out->at = to;
	for (; s->at < s->end && *s->at != quote; s->at++) {
		if (*s->at == '\n' && !s->open_quote)
			s->open_quote = first;
		if (*s->at == '\\' && s->at + 1 < s->end)
			*to++ = escaped(*++s->at);
		else
			*to++ = *s->at;
	}
	if (s->at == s->end)
		return "has a quote that does not end";
	s->at++;
	out->n = (size_t)(to - out->at);
	return NULL;
}

static const char *read_option(struct jaas_scan *s, struct jaas_option *o)
{
	o->name = word(s);
	skip_blanks(s);
	if (o->name.n == 0 || !is_at(s, '='))
		return "must be MODULE required name=\"value\" ...;";
	s->at++;
	while (s->at < s->end && is_blank(*s->at)) /* a value may begin with slashes */
		s->at++;
	if (is_at(s, '"') || is_at(s, '\''))
		return quoted(s, &o->value);
	o->value = read_until(s, STR("=;"));
	return o->value.n ? NULL : "has an option without a value";
}

static int32_t count(struct str text, char c)
{
	int32_t n = 0;

	for (size_t i = 0; i < text.n; i++)
		n += text.at[i] == c;
	return n;
}

static struct jaas_scan scan_copy(struct arena *a, struct str text)
{
	char *at = (char *)(uintptr_t)arena_str(a, text).at;

	return (struct jaas_scan){ .at = at, .end = at + text.n };
}

/* Every option has an equals sign, and one more may be begun. */
static struct jaas_option *alloc_options(struct arena *a, struct str text)
{
	return arena_must(a, ((size_t)count(text, '=') + 1) * sizeof(struct jaas_option));
}

/* Reads up to and including the semicolon, into out->options. */
static const char *read_module(struct jaas_scan *s, struct jaas *out)
{
	const char *why;

	out->n = 0;
	out->module = word(s);
	if (word(s).n == 0)
		return "must be MODULE required name=\"value\" ...;";
	for (skip_blanks(s); s->at < s->end && *s->at != ';'; skip_blanks(s)) {
		if (is_at(s, '}'))
			return "must end with a semicolon";
		if ((why = read_option(s, &out->options[out->n++])))
			return why;
	}
	if (s->at == s->end)
		return "must end with a semicolon";
	s->at++;
	return NULL;
}

const char *jaas_read(struct arena *a, struct str text, struct jaas *out)
{
	const char *why;
	struct jaas_scan s;

	if (text.n > JAAS_TEXT_MAX)
		return "is too long";
	s = scan_copy(a, text);
	*out = (struct jaas){ .options = alloc_options(a, text) };
	if ((why = read_module(&s, out)))
		return why;
	skip_blanks(&s);
	return s.at == s.end ? NULL : "has more than one login module";
}

struct str jaas_get(const struct jaas *j, struct str name)
{
	for (int32_t i = j->n - 1; i >= 0; i--)
		if (str_eq(j->options[i].name, name))
			return j->options[i].value;
	return (struct str){ 0 };
}

void jaas_check_own_entry(const struct jaas *j, struct str listener)
{
	struct str user = jaas_get(j, STR("username")), entry;
	char name[512];
	struct text t;

	text_init(&t, name, sizeof(name));
	text_str(&t, STR("user_"));
	text_str(&t, user);
	entry = jaas_get(j, (struct str){ name, t.n });
	if (!str_null(entry) && !str_eq(entry, jaas_get(j, STR("password"))))
		log_warn("conf",
			 "the JAAS password of this node differs from the entry for its username: "
			 "make them equal",
			 F_STR("listener", listener), F_Z("entry", name));
}

/* ---- files ----------------------------------------------------------------------------------- */

struct jaas_section {
	bool exists;
	struct str module; /* the wanted one; null: the section has none */
};
struct jaas_search {
	struct jaas_scan scan; /* of a copy, in which quoted values get unescaped */
	struct str text, listener, class_name;
	struct jaas module;
	struct jaas_section general, own, other;
};

static const char *original_at(const struct jaas_search *f)
{
	return f->text.at + f->text.n - (f->scan.end - f->scan.at);
}

static bool take_char(struct jaas_scan *s, char c)
{
	skip_blanks(s);
	if (!is_at(s, c))
		return false;
	s->at++;
	return true;
}

/* Splits "a.b.C" into "a.b" and "C". */
static struct str cut_last_name(struct str *name)
{
	size_t n = name->n;
	struct str last;

	while (n > 0 && name->at[n - 1] != '.')
		n--;
	last = (struct str){ name->at + n, name->n - n };
	name->n = n > 0 ? n - 1 : 0;
	return last;
}

static struct jaas_section *find_section(struct jaas_search *f, struct str name)
{
	if (!str_eq(cut_last_name(&name), STR("KafkaServer")))
		return &f->other;
	return name.n == 0 ? &f->general : str_same(name, f->listener) ? &f->own : &f->other;
}

/* Java would put a system property there; taken literally it would be a password. */
static bool has_placeholder(const struct jaas *j)
{
	for (int32_t i = 0; i < j->n; i++) {
		struct str v = j->options[i].value;
		const char *open = memmem(v.at, v.n, "${", 2);

		if (open && memchr(open, '}', (size_t)(v.at + v.n - open)))
			return true;
	}
	return false;
}

static const char *read_section_module(struct jaas_search *f, struct jaas_section *section)
{
	const char *from = original_at(f), *why = read_module(&f->scan, &f->module);

	if (why || section == &f->other || !str_eq(cut_last_name(&f->module.module), f->class_name))
		return why;
	if (!str_null(section->module))
		return "is there twice in its section: merge the two";
	if (has_placeholder(&f->module))
		return "has a ${placeholder}, which is not expanded in this file: write the value, "
		       "or "
		       "use sasl.jaas.config with a config provider";
	section->module = (struct str){ from, (size_t)(original_at(f) - from) };
	return NULL;
}

/* Returns NULL or the mistake, and sets *subject to the part that has it. */
static const char *read_section(struct jaas_search *f, const char **subject)
{
	static const char shape[] = "must be NAME { MODULE required name=\"value\" ...; };";
	struct jaas_scan *s = &f->scan;
	struct str name = { 0 };
	struct jaas_section *section;
	const char *why;

	*subject = "a section";
	if (!is_at(s, '"'))
		name = read_until(s, STR("{};="));
	else if ((why = quoted(s, &name)))
		return why;
	if (name.n == 0 || !take_char(s, '{'))
		return shape;
	section = find_section(f, name);
	if (section->exists && section != &f->other)
		return "is there twice: merge the two";
	section->exists = true;
	while (!take_char(s, '}')) {
		if (s->at == s->end)
			return shape;
		if ((why = read_section_module(f, section))) {
			*subject = "a login module";
			return why;
		}
	}
	return take_char(s, ';') ? NULL : shape;
}

static void describe_absence(const struct jaas_search *f, const char *path, struct text *why)
{
	text_printf(why, "%s has no ", path);
	if (f->own.exists || f->general.exists)
		text_printf(why, "%.*s in its ", (int)f->class_name.n, f->class_name.at);
	text_str(why, STR("section "));
	if (f->own.exists)
		text_printf(why, "%.*s.", (int)f->listener.n, f->listener.at);
	text_str(why, STR("KafkaServer"));
}

bool jaas_find_module(const char *path, struct str text, struct str listener,
		      enum sasl_mechanism mechanism, struct str *out, struct text *why)
{
	struct jaas_search f = { .text = text, .listener = listener };
	const char *wrong = NULL, *subject = NULL;
	struct arena a;

	*out = (struct str){ 0 };
	if (!path)
		return true;
	if (text.n > JAAS_TEXT_MAX) {
		text_printf(why, "%s is too long for a JAAS file", path);
		return false;
	}
	f.class_name = mechanism == SASL_PLAIN    ? STR("PlainLoginModule")
		       : mechanism == SASL_BEARER ? STR("OAuthBearerLoginModule")
		       : mechanism == SASL_GSSAPI ? STR("Krb5LoginModule")
						  : STR("ScramLoginModule");
	arena_init(&a, JAAS_ARENA_BYTES);
	f.scan = scan_copy(&a, text);
	f.module.options = alloc_options(&a, text);
	for (skip_blanks(&f.scan); !wrong && f.scan.at < f.scan.end;)
		if (!(wrong = read_section(&f, &subject)))
			skip_blanks(&f.scan);
	if (wrong && f.scan.open_quote) {
		f.scan.at = f.scan.open_quote;
		wrong = "has a quote that does not end on its line";
	}
	text.n = (size_t)(original_at(&f) - text.at);
	if (wrong)
		text_printf(why, "%s:%d: %s %s", path, count(text, '\n') + 1, subject, wrong);
	else
		*out = f.own.exists ? f.own.module : f.general.module;
	if (!wrong && str_null(*out))
		describe_absence(&f, path, why);
	arena_fini(&a);
	return !wrong;
}
