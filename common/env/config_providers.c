#include "common/env/config_providers.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <errno.h>
#include <limits.h>
#include <pcre2.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/log.h"
#include "common/base/conf/placeholder.h"
#include "common/base/conf/properties.h"
#include "common/base/redact.h"
#include "common/base/text.h"
#include "common/base/utf8_text.h"
#include "common/env/address.h"
#include "common/env/whole_file.h"

#define PREFIX "config.providers"
#define PACKAGE "org.apache.kafka.common.config.provider."
#define OPTIONS_MAX 256
#define LOOKUPS_MAX 1000
#define VALUE_BYTES_MAX ((size_t)1 << 20) /* of a provider's file, and of a resolved value */
#define FILE_BYTES_MAX ((size_t)32 << 20) /* of a resolved file */

struct provider_option {
	struct provider_option *next;
	struct str key, value;
};

/* One placeholder on its way to a value. */
struct lookup {
	struct config_providers *providers;
	struct arena *scratch;
	struct placeholder ref;
	struct str value;
	struct text *why;
};

static const char *terminate(struct lookup *l, struct str s)
{
	return arena_printf(l->scratch, "%.*s", (int)s.n, s.at).at;
}

/* ---- config.providers* ----------------------------------------------------------------------- */

void config_providers_configure(struct config_providers *p, struct str key, struct str value)
{
	struct provider_option *o;

	if (!str_has_prefix(key, STR(PREFIX)) || ++p->n_options > OPTIONS_MAX)
		return;
	o = arena_must(p->mem, sizeof(*o));
	*o = (struct provider_option){ p->options, arena_str(p->mem, key),
				       arena_str(p->mem, str_trim(value)) };
	p->options = o;
}

void config_providers_scan(struct config_providers *p, struct str properties)
{
	struct properties *file = properties_new(properties);
	struct property one;
	const char *unused;
	enum err e;

	/* A bad line is reported later, and must not hide the providers behind it. */
	while ((e = properties_next(file, &one, &unused)) != ERR_NOT_FOUND)
		if (!e)
			config_providers_configure(p, one.key, one.value);
	properties_free(file);
}

static struct str find_option(const struct config_providers *p, struct str key)
{
	for (const struct provider_option *o = p->options; o; o = o->next)
		if (str_eq(o->key, key))
			return o->value;
	return STR("");
}

static struct str format_key(struct lookup *l, const char *prefix, const char *name)
{
	return arena_printf(l->scratch, PREFIX ".%.*s.%s%s", (int)l->ref.provider.n,
			    l->ref.provider.at, prefix, name);
}

/* Each provider has one parameter, a restriction.  A misspelt one would restrict nothing. */
static struct str get_parameter(struct lookup *l, const char *name)
{
	struct str key = format_key(l, "param.", name), any = format_key(l, "param.", "");

	for (const struct provider_option *o = l->providers->options; o; o = o->next)
		if (str_has_prefix(o->key, any) && !str_eq(o->key, key))
			log_warn("conf",
				 "option ignored: the config provider has no such parameter",
				 F_STR("option", o->key), F_Z("parameter", name));
	return find_option(l->providers, key);
}

/* ---- the providers: each returns false after it has written the cause ------------------------ */

static bool check_allowlist(struct lookup *l)
{
	struct str pattern = get_parameter(l, "allowlist.pattern");
	pcre2_match_data *match;
	pcre2_code *code;
	size_t offset;
	int result;

	if (pattern.n == 0)
		return true;
	code = pcre2_compile((PCRE2_SPTR)pattern.at, pattern.n, PCRE2_ANCHORED | PCRE2_ENDANCHORED,
			     &result, &offset, NULL);
	if (!code) {
		text_printf(
			l->why,
			"allowlist.pattern is not a valid regular expression (at character %zu)",
			offset);
		return false;
	}
	match = pcre2_match_data_create(1, NULL);
	result = pcre2_match(code, (PCRE2_SPTR)l->ref.key.at, l->ref.key.n, 0, 0, match, NULL);
	pcre2_match_data_free(match);
	pcre2_code_free(code);
	if (result < 0)
		text_printf(l->why, "the name does not match the provider's allowlist.pattern");
	return result >= 0;
}

static bool read_variable(struct lookup *l)
{
	if (l->ref.path.n > 0) {
		text_printf(l->why, "this provider takes no path and no default, only a name");
		return false;
	}
	if (!check_allowlist(l))
		return false;
	l->value = str_of(getenv(terminate(l, l->ref.key)));
	if (str_null(l->value))
		text_printf(l->why, "the environment variable is not set");
	return !str_null(l->value);
}

/* Compares real paths, so that neither ".." nor a symbolic link leads out. */
static bool check_allowed_paths(struct lookup *l)
{
	struct str rest = get_parameter(l, "allowed.paths"), one;
	char path[PATH_MAX], allowed[PATH_MAX];

	if (l->ref.path.n == 0) {
		text_printf(l->why, "this provider needs a path: write ${PROVIDER:PATH:KEY}");
		return false;
	}
	if (rest.n == 0)
		return true;
	if (!realpath(terminate(l, l->ref.path), path)) {
		text_printf(l->why, "cannot read the path: %s", strerror(errno));
		return false;
	}
	while (str_cut(&rest, ',', &one)) {
		size_t n;

		one = str_trim(one);
		if (one.n > 0 && one.at[0] != '/') {
			text_printf(l->why, "allowed.paths must list absolute paths");
			return false;
		}
		if (!realpath(terminate(l, one), allowed))
			continue;
		n = strlen(allowed);
		if (n == 1 || (strncmp(path, allowed, n) == 0 && (!path[n] || path[n] == '/')))
			return true;
	}
	text_printf(l->why, "the path is outside the provider's allowed.paths");
	return false;
}

static bool read_content(struct lookup *l, const char *path, struct str *out)
{
	int error = whole_file_read(l->scratch, path, VALUE_BYTES_MAX, out);

	if (error == EFBIG)
		text_printf(l->why, "the file is longer than %zu MiB", VALUE_BYTES_MAX >> 20);
	else if (error)
		text_printf(l->why, "cannot read the file: %s", strerror(error));
	return !error;
}

static bool read_property(struct lookup *l)
{
	struct properties *file;
	struct property one;
	const char *wrong = NULL;
	struct str text;
	enum err e;

	if (!check_allowed_paths(l) || !read_content(l, terminate(l, l->ref.path), &text))
		return false;
	file = properties_new(text);
	while (!(e = properties_next(file, &one, &wrong)))
		if (str_eq(one.key, l->ref.key))
			l->value = arena_str(l->scratch, one.value);
	properties_free(file);
	if (e != ERR_NOT_FOUND)
		text_printf(l->why, "line %d of the file: %s", one.line, wrong);
	else if (str_null(l->value))
		text_printf(l->why, "the file has no such key");
	return e == ERR_NOT_FOUND && !str_null(l->value);
}

/* The byte order mark and the last line end come from an editor or from echo, not from the user. */
static bool read_directory_entry(struct lookup *l)
{
	struct str dir = l->ref.path, name = l->ref.key, text;
	size_t n;
	char *utf8;

	if (memchr(name.at, '/', name.n)) {
		text_printf(l->why, "the key must be the name of a file, without a slash");
		return false;
	}
	if (!check_allowed_paths(l))
		return false;
	name = arena_printf(l->scratch, "%.*s/%.*s", (int)dir.n, dir.at, (int)name.n, name.at);
	if (!read_content(l, name.at, &text))
		return false;
	utf8 = utf8_text_decode(text, &n);
	while (n > 0 && (utf8[n - 1] == '\n' || utf8[n - 1] == '\r'))
		n--;
	l->value = arena_str(l->scratch, (struct str){ utf8, n });
	mem_free(utf8);
	if (!memchr(l->value.at, 0, n))
		return true;
	text_printf(l->why, "the file has a zero byte: it must be text");
	return false;
}

static const struct provider_class {
	const char *name;
	bool (*read)(struct lookup *);
} classes[] = {
	{ PACKAGE "EnvVarConfigProvider", read_variable },
	{ PACKAGE "FileConfigProvider", read_property },
	{ PACKAGE "DirectoryConfigProvider", read_directory_entry },
};

/* ---- resolving ------------------------------------------------------------------------------- */

static bool is_secret(struct str key)
{
	return str_has_suffix(key, STR("password")) || str_has_suffix(key, STR("secret")) ||
	       str_has_suffix(key, STR(".key")) || str_has_suffix(key, STR("jaas.config"));
}

static bool look_up(struct lookup *l, struct str key)
{
	struct config_providers *p = l->providers;
	bool is_declared = address_names(find_option(p, STR(PREFIX)), l->ref.provider);
	struct str class_key = format_key(l, "", "class");

	/* Without a provider, the text may be a part of a password that only looks like one. */
	if (is_secret(key) && !is_declared)
		text_printf(l->why, "cannot resolve a placeholder ${PROVIDER:...}: ");
	else
		text_printf(l->why, "cannot resolve %.*s: ", (int)l->ref.text.n, l->ref.text.at);
	if (++p->n_lookups > LOOKUPS_MAX || p->n_options > OPTIONS_MAX) {
		text_printf(l->why, "more than %d placeholders or %d options of providers",
			    LOOKUPS_MAX, OPTIONS_MAX);
		return false;
	}
	if (str_has_prefix(key, STR(PREFIX))) {
		text_printf(l->why, "the options of config providers take no placeholders");
		return false;
	}
	if (!is_declared) {
		text_printf(l->why,
			    "its provider is not listed in " PREFIX "; for example, add " PREFIX
			    "=env and " PREFIX ".env.class=" PACKAGE "EnvVarConfigProvider");
		return false;
	}
	for (size_t i = 0; i < ARRAY_LEN(classes); i++)
		if (str_eq(find_option(p, class_key), str_of(classes[i].name)))
			return classes[i].read(l);
	text_printf(l->why,
		    "%s must be " PACKAGE "EnvVarConfigProvider, or FileConfigProvider or "
		    "DirectoryConfigProvider of that package",
		    class_key.at);
	return false;
}

/* Errors also quote one element of a list.  Secrets are never printed, and replacing one in a
 * message would reveal a password that equals a user's name. */
static void hide_value(struct str key, struct str value, struct str shown)
{
	struct str rest = value, one;

	if (is_secret(key))
		return;
	redact_add(STR(""), str_trim(value), shown);
	for (int i = 0; i < 16 && str_cut(&rest, ',', &one) && one.n < value.n; i++)
		redact_add(STR(""), str_trim(one), shown);
}

/* A value that a provider returned is not searched for placeholders. */
static bool substitute(struct lookup *l, struct str key, struct str rest, struct text *out)
{
	struct arena_mark mark = arena_mark(l->scratch);
	struct text why = *l->why;

	while (placeholder_find(rest, &l->ref)) {
		size_t before = (size_t)(l->ref.text.at - rest.at), used = before + l->ref.text.n;

		l->value = (struct str){ 0 };
		if (!look_up(l, key))
			return false;
		hide_value(key, l->value, l->ref.text);
		text_str(out, (struct str){ rest.at, before });
		text_str(out, l->value);
		rest = (struct str){ rest.at + used, rest.n - used };
		arena_release(l->scratch, mark);
		*l->why = why;
	}
	text_str(out, rest);
	return true;
}

enum err config_providers_resolve(struct config_providers *p, const char *where, struct str key,
				  struct str *value, char *why, size_t cap)
{
	struct arena scratch;
	struct text reason, out;
	struct lookup l = { .providers = p, .scratch = &scratch, .why = &reason };
	char *copy = NULL;

	if (!placeholder_is_in(*value))
		return ERR_OK;
	arena_init(&scratch, CONFIG_PROVIDERS_ARENA_BYTES);
	text_init(&out, arena_must(&scratch, VALUE_BYTES_MAX + 1), VALUE_BYTES_MAX + 1);
	text_init(&reason, why, cap);
	text_printf(&reason, "%s: %.*s: ", where, (int)key.n, key.at);
	if (substitute(&l, key, *value, &out) &&
	    (out.cut || !(copy = arena_alloc(p->mem, out.n + 1))))
		text_printf(&reason, "the resolved value is too long");
	if (copy) {
		struct str resolved = { memcpy(copy, out.at, out.n), out.n };

		if (!is_secret(key))
			redact_add(key, str_trim(resolved), str_trim(*value));
		*value = resolved;
		why[0] = '\0';
	}
	arena_fini(&scratch);
	return copy ? ERR_OK : ERR_INVALID;
}

/* ---- whole files ----------------------------------------------------------------------------- */

static void write_escaped(struct text *out, struct str s, const char *special)
{
	for (size_t i = 0; i < s.n; i++) {
		char c = s.at[i];

		if (c == '\n' || c == '\r')
			text_str(out, c == '\n' ? STR("\\n") : STR("\\r"));
		else
			text_printf(out, "%s%c", strchr(special, c) ? "\\" : "", c);
	}
}

static bool has_placeholder(struct str properties)
{
	struct properties *file = properties_new(properties);
	struct property one;
	const char *unused;
	bool is_found = false;

	while (!is_found && !properties_next(file, &one, &unused))
		is_found = placeholder_is_in(one.value);
	properties_free(file);
	return is_found;
}

static enum err write_resolved(struct config_providers *p, const char *path,
			       struct properties *file, struct text *out, char *why, size_t cap)
{
	const char *wrong = NULL;
	struct property one;
	char where[256];
	int32_t line = 1;
	enum err e;

	while (!(e = properties_next(file, &one, &wrong))) {
		(void)snprintf(where, sizeof(where), "%s:%d", path, one.line);
		if ((e = config_providers_resolve(p, where, one.key, &one.value, why, cap)))
			return e;
		out->cap = size_min(out->n + (size_t)(one.line - line) +
					    2 * (one.key.n + one.value.n + 1),
				    FILE_BYTES_MAX);
		out->at = mem_grow(out->at, out->cap);
		for (; line < one.line; line++)
			text_str(out, STR("\n"));
		write_escaped(out, one.key, "\\=: \t\f#!");
		text_str(out, STR("="));
		write_escaped(out, one.value, "\\");
	}
	if (e == ERR_NOT_FOUND)
		return ERR_OK;
	(void)snprintf(why, cap, "%s:%d: %s", path, one.line, wrong);
	return e;
}

enum err config_providers_resolve_file(struct config_providers *p, const char *path,
				       struct str *properties, char *why, size_t cap)
{
	struct properties *file;
	struct text out = { 0 };
	char *copy;
	enum err e;

	if (!has_placeholder(*properties))
		return ERR_OK;
	file = properties_new(*properties);
	e = write_resolved(p, path, file, &out, why, cap);
	properties_free(file);
	if (!e && out.at && !out.cut && (copy = arena_alloc(p->mem, out.n + 1))) {
		*properties = (struct str){ memcpy(copy, out.at, out.n), out.n };
	} else if (!e) {
		(void)snprintf(why, cap, "%s is too long with its placeholders resolved", path);
		e = ERR_LIMIT;
	}
	mem_free(out.at);
	return e;
}
