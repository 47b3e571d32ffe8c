/* conf.h - configuration as rows: one row per option carries name, type, place, range, default
 * and text; parsing, --print-config, DescribeConfigs, validation and docs all read the rows.
 *
 * Files are Java .properties with Kafka's names.  Order: default < file < --override. */
#pragma once
#include "common/base/base.h"

enum conf_type {
	CONF_I32,
	CONF_I64,
	CONF_BOOL,
	CONF_STR, /* any text: a name that its users chose */
	CONF_F64,
	CONF_ENUM,
	CONF_LIST,  /* words or addresses, separated by commas */
	CONF_PATHS, /* directories, separated by commas */
};

struct text;
struct conf_row {
	const char *name;        /* Kafka's */
	const char *alias;       /* an older or wider synonym, or NULL */
	enum conf_type type;
	size_t at;               /* offsetof the field in the options struct */
	int64_t min, max;        /* for numbers */
	const char *def;         /* default as text; NULL: none, the option may be absent */
	const char *values;      /* for enums: "a,b,c" */
	bool dynamic;            /* may change without a restart */
	const char *doc;         /* one sentence */
	const char *fuzz;        /* what the simulator draws: "low..high" or "a|b|c"; or NULL */
	/* Of a CONF_STR: is it one that its user can read?  Otherwise `why` gets a sentence. */
	enum err (*check)(struct str value, struct text *why);
	const char *zero;        /* a number: why it may not be 0; or NULL */
	bool is_capped;          /* in a file, a number above max counts as max, with a warning */
	bool was_ignored;        /* by a release, so an invalid value in a file only warns */
	bool is_secret;          /* shown to nobody */
	bool is_scoped;          /* a listener may have its own: listener.name.NAME.option */
};

/* Fields: int32_t, int64_t, bool, double; CONF_ENUM an int32_t, the place in `values`; texts and
 * lists a `struct str` whose text lives in the conf_store until the option is set again.  A number
 * with min == max == 0 has its type's range.  An option without a default keeps its field
 * untouched. */
struct conf_store;
/* Sets the defaults. */
struct conf_store *conf_new(const struct conf_row *rows, int n_rows, void *options);
void conf_free(struct conf_store *);

/* What becomes of a key that no row has.  Asked when the rest of the file is in the options; writes
 * a sentence for the last two.  Without a judge every such key is unknown. */
enum conf_verdict {
	CONF_UNKNOWN, /* a typo: a warning with the nearest name */
	CONF_QUIET,   /* there is nothing that its user would miss */
	CONF_WARNED,  /* it has no effect, and its user should know */
	CONF_REFUSED, /* to go on without it would be wrong */
};
typedef enum conf_verdict conf_judge(const void *options, struct str key, struct str value,
				     char *why, size_t cap);
void conf_ask(struct conf_store *, conf_judge *);

/* On failure `why` holds one clear sentence: what, where, why, and the way out.  ERR_NOT_FOUND: an
 * unknown key.  The words of an enum count in any letter case. */
must_check enum err conf_set(struct conf_store *, struct str key, struct str value,
			     const char *where, char *why, size_t why_cap);
/* Back to the default, as if nobody had said anything. */
void conf_reset(struct conf_store *, const struct conf_row *);
/* A whole file (properties.h).  An unknown key is a warning, so that a file written for another
 * version starts. */
must_check enum err conf_parse(struct conf_store *, struct str text, const char *path, char *why,
			       size_t why_cap);
/* Checks one value against a row without storing it (topic configs). */
must_check enum err conf_check(const struct conf_row *, struct str value, char *why,
			       size_t why_cap);
/* What people leave in a value by mistake, as the end of a sentence about it: a placeholder,
 * quotes, a comment.  NULL: nothing. */
const char *conf_slip(struct str value);
const struct conf_row *conf_find(const struct conf_row *rows, int n_rows, struct str key);
bool conf_knows(const struct conf_store *, struct str key); /* a row or the judge has the option */
const char *conf_nearest(const struct conf_row *rows, int n_rows, struct str key);     /* or NULL */
/* What was said for one listener alone, into a copy of the options.  The scope is its name in any
 * letter case, or NAME.MECHANISM; text lives in the store. */
void conf_scoped(const struct conf_store *, struct str scope, void *options);
/* A key listener.name.SCOPE.NAME, split at one of its dots: both parts may have dots. */
struct conf_scope {
	struct str scope, name;
};
/* Moves a zeroed or earlier split on to the next dot.  False: there is none, or no such key. */
bool conf_split_scope(struct str key, struct conf_scope *);
/* Gives the row and scope of the i-th option that was set for one listener.  NULL: past the end. */
const struct conf_row *conf_get_scoped(const struct conf_store *, int32_t i, struct str *scope);
/* As it was given, until it is set again; null when absent. */
struct str conf_value(const struct conf_store *, const struct conf_row *);
struct str conf_shown(const struct conf_store *, const struct conf_row *); /* secrets are hidden */
bool conf_is_set(const struct conf_store *, const struct conf_row *); /* by file or override */
