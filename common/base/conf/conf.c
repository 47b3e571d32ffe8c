/* conf.c - see conf.h.
 *
 * Every option keeps its value twice: parsed, in the field of the options struct, and as the text
 * it was given as.  Of a key that a file has twice the last one counts, and the name of an option
 * before its alias, both as in Kafka; what does not count is a warning. */
#include "common/base/conf/conf_priv.h"

#include "common/base/log.h"
#include "common/base/conf/properties.h"
#include "common/base/text.h"

#define SCOPE "listener.name."
#define SCOPE_END_MAX 512 /* bounds the look-ups for a key that consists of dots */
#define HIDDEN "[hidden]"

/* What one listener has of its own. */
struct scoped {
	const struct conf_row *row;
	struct str scope; /* of the key, which is kept with the value */
	char *key, *value;
};
struct conf_store {
	const struct conf_row *rows;
	int n_rows;
	uint8_t *options;
	char **text; /* per row: what the field of a text points to */
	bool *set;   /* per row: not the default */
	struct scoped *scoped;
	int32_t n_scoped;
	conf_judge *judge;
};
/* A file on its way into the store. */
struct parse {
	struct conf_store *c;
	const char *path;
	struct property *given;  /* per row: what the file said last; line 0: nothing */
	struct property *others; /* those without a row */
	int32_t n_others;
	char *why;
	size_t cap;
};

static void store(struct conf_store *, const struct conf_row *, struct str value,
		  const union conf_parsed *);
static const struct conf_row *find_scoped(const struct conf_store *, struct str key,
					  struct str *scope);
static void store_scoped(struct conf_store *, const struct conf_row *, struct str key,
			 struct str scope, struct str value);
static enum err judge(struct conf_store *, struct str key, struct str value, const char *where,
		      char *why, size_t cap);
static enum err take(struct parse *, const struct property *);
static enum err take_others(struct parse *);

/* A default goes through the same check as a value from a file, so a row
 * cannot contradict itself. */
struct conf_store *conf_new(const struct conf_row *rows, int n_rows, void *options)
{
	struct conf_store *c = mem_alloc(sizeof(*c));

	*c = (struct conf_store){ .rows = rows, .n_rows = n_rows, .options = options };
	c->text = mem_alloc((size_t)n_rows * sizeof(*c->text));
	c->set = mem_alloc((size_t)n_rows * sizeof(*c->set));
	for (int i = 0; i < n_rows; i++)
		conf_reset(c, &rows[i]);
	return c;
}

void conf_reset(struct conf_store *c, const struct conf_row *r)
{
	char why[256];
	struct text t;
	union conf_parsed v;
	enum err e;

	if (!r->def)
		return;
	text_init(&t, why, sizeof(why));
	e = conf_read(r, str_of(r->def), &v, &t);
	ASSERT(e == ERR_OK); /* a default outside its own range */
	store(c, r, str_of(r->def), &v);
	c->set[r - c->rows] = false;
}

void conf_free(struct conf_store *c)
{
	if (!c)
		return;
	for (int i = 0; i < c->n_rows; i++)
		mem_free(c->text[i]);
	for (int32_t i = 0; i < c->n_scoped; i++) {
		mem_free(c->scoped[i].key);
		mem_free(c->scoped[i].value);
	}
	mem_free(c->scoped);
	mem_free(c->text);
	mem_free(c->set);
	mem_free(c);
}

void conf_ask(struct conf_store *c, conf_judge *judge_of_others)
{
	c->judge = judge_of_others;
}

/* Checked before anything is stored: a refused value leaves the old one in force. */
enum err conf_set(struct conf_store *c, struct str key, struct str value, const char *where,
		  char *why, size_t why_cap)
{
	const struct conf_row *r = conf_find(c->rows, c->n_rows, key);
	struct str scope = { 0 };
	struct text t;
	union conf_parsed v;
	char digits[24];
	enum err e;

	value = str_trim(value);
	if (!r && !(r = find_scoped(c, key, &scope)))
		return judge(c, key, value, where, why, why_cap);
	text_init(&t, why, why_cap);
	text_printf(&t, "%s: ", where);
	value = conf_adjust_value(r, value, where, digits);
	e = conf_read(r, value, &v, &t);
	if (e && r->was_ignored) {
		log_warn("conf", "invalid value is ignored", F_Z("why", why));
		return ERR_OK;
	}
	if (e)
		return e;
	if (!str_null(scope)) {
		store_scoped(c, r, key, scope, value);
		return ERR_OK;
	}
	store(c, r, value, &v);
	c->set[r - c->rows] = true;
	return ERR_OK;
}

/* ---- what one listener has of its own -------------------------------------------------------- */

bool conf_split_scope(struct str key, struct conf_scope *split)
{
	size_t from = sizeof(SCOPE) - 1;

	if (key.n <= from || memcmp(key.at, SCOPE, from) != 0)
		return false;
	for (size_t i = from + split->scope.n + 1; i + 1 < key.n && i < SCOPE_END_MAX; i++)
		if (key.at[i] == '.') {
			split->scope = (struct str){ key.at + from, i - from };
			split->name = (struct str){ key.at + i + 1, key.n - i - 1 };
			return true;
		}
	return false;
}

/* The shortest scope after which an option's name stands. */
static const struct conf_row *find_scoped(const struct conf_store *c, struct str key,
					  struct str *scope)
{
	struct conf_scope split = { 0 };

	while (conf_split_scope(key, &split)) {
		const struct conf_row *r = conf_find(c->rows, c->n_rows, split.name);

		if (!r || !r->is_scoped)
			continue;
		*scope = split.scope;
		return r;
	}
	return NULL;
}

const struct conf_row *conf_get_scoped(const struct conf_store *c, int32_t i, struct str *scope)
{
	if (i >= c->n_scoped)
		return NULL;
	*scope = c->scoped[i].scope;
	return c->scoped[i].row;
}

static char *copy(struct str s)
{
	char *at = mem_alloc(s.n + 1);

	if (s.n)
		memcpy(at, s.at, s.n);
	return at;
}

/* The last one counts. */
static void store_scoped(struct conf_store *c, const struct conf_row *r, struct str key,
			 struct str scope, struct str value)
{
	struct scoped *s;
	char *kept = copy(key);

	c->scoped = mem_grow(c->scoped, (size_t)(c->n_scoped + 1) * sizeof(*s));
	s = &c->scoped[c->n_scoped++];
	*s = (struct scoped){ .row = r, .key = kept, .value = copy(value) };
	s->scope = (struct str){ kept + (scope.at - key.at), scope.n };
}

void conf_scoped(const struct conf_store *c, struct str scope, void *options)
{
	char why[8];
	struct text t;
	union conf_parsed v;

	for (const struct scoped *s = c->scoped; s != c->scoped + c->n_scoped; s++) {
		struct str value = str_of(s->value);

		if (!str_same(s->scope, scope))
			continue;
		text_init(&t, why, sizeof(why));
		if (!conf_read(s->row, value, &v, &t)) /* as when it was set */
			conf_put(options, s->row, value, &v);
	}
}

/* ---- a file ---------------------------------------------------------------------------------- */

/* Stops at the first bad value.  Keys without a row wait until the others are known. */
enum err conf_parse(struct conf_store *c, struct str text, const char *path, char *why,
		    size_t why_cap)
{
	struct properties *file = properties_new(text);
	struct parse p = { .c = c, .path = path, .why = why, .cap = why_cap };
	const char *wrong = NULL;
	struct property one;
	enum err e;

	p.given = mem_alloc((size_t)c->n_rows * sizeof(*p.given));
	while (!(e = properties_next(file, &one, &wrong)))
		if ((e = take(&p, &one)))
			break;
	if (e == ERR_NOT_FOUND) {
		e = take_others(&p);
	} else if (wrong) {
		struct text t;

		text_init(&t, why, why_cap);
		text_printf(&t, "%s:%d: %s", path, one.line, wrong);
	}
	properties_free(file);
	mem_free(p.given);
	mem_free(p.others);
	return e;
}

static void say_where(const struct parse *p, const struct property *one, char *at, size_t cap)
{
	struct text t;

	text_init(&t, at, cap);
	text_printf(&t, "%s:%d", p->path, one->line);
}

/* Both say something about one option, and `lost` does not count. */
static void say_lost(const struct parse *p, const struct property *lost,
		     const struct property *counts)
{
	const struct conf_row *r = conf_find(p->c->rows, p->c->n_rows, lost->key);
	char why[512];
	struct text t;

	text_init(&t, why, sizeof(why));
	if (r->is_secret)
		text_printf(&t, "%s:%d: %s: line %d sets it again and takes precedence", p->path,
			    lost->line, r->name, counts->line);
	else
		text_printf(&t, "%s:%d: %.*s=%.*s: line %d sets %.*s=%.*s, which takes precedence",
			    p->path, lost->line, (int)lost->key.n, lost->key.at, (int)lost->value.n,
			    lost->value.at, counts->line, (int)counts->key.n, counts->key.at,
			    (int)counts->value.n, counts->value.at);
	log_warn("conf", "option ignored", F_Z("why", why));
}

static enum err take(struct parse *p, const struct property *one)
{
	const struct conf_row *r = conf_find(p->c->rows, p->c->n_rows, one->key);
	struct property *before = r ? &p->given[r - p->c->rows] : NULL;
	char where[256];

	say_where(p, one, where, sizeof(where));
	if (one->is_guessed) /* a mistake in its name may hide a password */
		log_warn("conf", "not UTF-8, read as Latin-1", F_Z("where", where),
			 F_STR("value", r && !r->is_secret ? one->value : STR(HIDDEN)));
	if (!r) {
		p->others = mem_grow(p->others, (size_t)(p->n_others + 1) * sizeof(*one));
		p->others[p->n_others++] = *one;
		return ERR_OK;
	}
	if (before->line && !str_eq(before->value, one->value)) {
		bool is_weaker =
			str_eq(before->key, str_of(r->name)) && !str_eq(one->key, str_of(r->name));

		say_lost(p, is_weaker ? one : before, is_weaker ? before : one);
		if (is_weaker)
			return ERR_OK;
	}
	*before = *one;
	return conf_set(p->c, one->key, one->value, where, p->why, p->cap);
}

/* A password that was wrapped onto its own line is read as a key, up to any separator in it. */
static bool may_be_secret(const struct conf_store *c, const struct property *one)
{
	return one->value.n == 0 || str_eq(one->value, STR("=")) ||
	       (!memchr(one->key.at, '.', one->key.n) &&
		!conf_nearest(c->rows, c->n_rows, one->key));
}

static enum err take_others(struct parse *p)
{
	char where[256];

	for (int32_t i = 0; i < p->n_others; i++) {
		const struct property *one = &p->others[i];
		enum err e;

		say_where(p, one, where, sizeof(where));
		e = conf_set(p->c, one->key, one->value, where, p->why, p->cap);
		if (e == ERR_NOT_FOUND && may_be_secret(p->c, one)) {
			struct text t;

			text_init(&t, p->why, p->cap);
			text_printf(&t,
				    "%s: no such option; the line is not shown, because it may be "
				    "part of a password",
				    where);
		}
		if (e == ERR_NOT_FOUND)
			log_warn("conf", "option ignored", F_Z("why", p->why));
		else if (e)
			return e;
	}
	return ERR_OK;
}

/* ---- keys without a row ---------------------------------------------------------------------- */

/* Behind a listener's name, which may have dots, too, stands an option's. */
static void say_unknown(const struct conf_store *c, struct str key, struct text *why)
{
	size_t from = 0, n = sizeof(SCOPE) - 1;
	const char *nearest = conf_nearest(c->rows, c->n_rows, key);

	for (size_t i = n; !nearest && i + 1 < key.n && memcmp(key.at, SCOPE, n) == 0; i++)
		if (key.at[i] == '.') {
			from = i + 1;
			nearest = conf_nearest(c->rows, c->n_rows,
					       (struct str){ key.at + from, key.n - from });
		}
	text_printf(why, "%.*s: no such option", (int)key.n, key.at);
	if (nearest)
		text_printf(why, "; did you mean %.*s%s?", (int)from, key.at, nearest);
}

static enum err judge(struct conf_store *c, struct str key, struct str value, const char *where,
		      char *why, size_t cap)
{
	char sentence[512] = "";
	enum conf_verdict v = CONF_UNKNOWN;
	struct text t;

	if (c->judge)
		v = c->judge(c->options, key, value, sentence, sizeof(sentence));
	text_init(&t, why, cap);
	if (v == CONF_QUIET)
		return ERR_OK;
	text_printf(&t, "%s: %s", where, v == CONF_UNKNOWN ? "" : sentence);
	if (v == CONF_UNKNOWN)
		say_unknown(c, key, &t);
	if (v == CONF_WARNED)
		log_warn("conf", "option ignored", F_Z("why", why));
	return v == CONF_UNKNOWN ? ERR_NOT_FOUND : v == CONF_REFUSED ? ERR_UNSUPPORTED : ERR_OK;
}

const struct conf_row *conf_find(const struct conf_row *rows, int n_rows, struct str key)
{
	for (const struct conf_row *r = rows; r != rows + n_rows; r++)
		if (str_eq(str_of(r->name), key) || (r->alias && str_eq(str_of(r->alias), key)))
			return r;
	return NULL;
}

bool conf_knows(const struct conf_store *c, struct str key)
{
	char unused[512];
	struct str scope;

	return conf_find(c->rows, c->n_rows, key) || find_scoped(c, key, &scope) ||
	       (c->judge &&
		c->judge(c->options, key, STR(""), unused, sizeof(unused)) != CONF_UNKNOWN);
}

/* A name further off than a third of its length is no help. */
const char *conf_nearest(const struct conf_row *rows, int n_rows, struct str key)
{
	int best = (int)size_max(key.n, 6) / 3 + 1;
	const char *name = NULL;

	for (const struct conf_row *r = rows; r != rows + n_rows; r++) {
		int d = text_distance(str_of(r->name), key);

		if (d < best) {
			best = d;
			name = r->name;
		}
	}
	return name;
}

/* The text as it was given, not the parsed number printed again: "1.0" stays "1.0". */
struct str conf_value(const struct conf_store *c, const struct conf_row *r)
{
	return str_of(c->text[r - c->rows]);
}

struct str conf_shown(const struct conf_store *c, const struct conf_row *r)
{
	struct str value = conf_value(c, r);

	return r->is_secret && value.n > 0 ? STR(HIDDEN) : value;
}

bool conf_is_set(const struct conf_store *c, const struct conf_row *r)
{
	return c->set[r - c->rows];
}

/* The field of a text points into the store's copy, so it must be set again whenever that moves. */
static void store(struct conf_store *c, const struct conf_row *r, struct str value,
		  const union conf_parsed *v)
{
	char **text = &c->text[r - c->rows], *old = *text;

	*text = copy(value);
	mem_free(old);
	conf_put(c->options, r, (struct str){ *text, value.n }, v);
}
