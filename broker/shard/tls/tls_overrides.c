/* tls_overrides.c - see tls_overrides.h.
 *
 * The saved file has lines of NAME=BASE64: a checksum of the rest, the key, then the configs as the
 * metadata has them. */
#include "broker/shard/tls/tls_overrides.h"

#include <stdio.h>

#include "broker/log/format/small_file.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "common/base/crc32c.h"
#include "common/base/log.h"
#include "common/base/conf/placeholder.h"
#include "common/crypto/cipher.h"
#include "common/crypto/crypto.h"
#include "common/env/address.h"
#include "common/meta/config/tls_options.h"

#define CHECKSUM_PREFIX "checksum="
#define FILE_NAME ".weir_tls_overrides"
#define FILE_MAX ((size_t)8 << 20)
#define CONTEXTS (BROKER_LISTENERS_MAX + 1)
#define WAY_OUT                                                                                    \
	"delete " FILE_NAME " in every log directory to start with the stores of the broker's "    \
	"file, which may admit more peers"
#define RETRY_MS 3000
#define VALUE_MAX 24000 /* encrypted, it still fits a config's value */

/* The overrides of one context, by option; null: not set. */
struct values {
	struct str of[TLS_OPTIONS];
};
struct refusals {
	char of[CONTEXTS][TLS_WHY_MAX];
};

struct tls_overrides {
	struct broker *broker;
	struct env *env;
	const struct tls_ops *tls;
	struct list tasks; /* waiting */
	struct tls_task *running;
	struct tls_task refresh; /* follows the metadata when no client waits */
	struct timer retry;
	struct refusals reported;
	/* the running job's */
	struct job job;
	struct image *image;
	struct arena scratch, kept;
	struct values applied[CONTEXTS]; /* text in `kept` */
	struct refusals refusals;
	uint8_t key[CIPHER_KEY_BYTES];
	bool has_key, is_key_saved, needs_saving, has_corrupt_file;
};

/* ---- from configs to the options of a context ------------------------------------------------ */

struct str tls_overrides_listener(const struct broker_conf *c, int context)
{
	struct str names = c->controller_listeners, first = { 0 };

	if (context != TLS_TO_CONTROLLERS)
		return c->listener[context].name;
	(void)str_cut(&names, ',', &first);
	return str_trim(first);
}

static bool has_tls(const struct broker_conf *c, int context)
{
	if (context == TLS_TO_CONTROLLERS)
		return c->is_tls_to_controllers;
	return context < c->n_listeners && address_has_tls(c->listener[context].protocol);
}

/* The index in broker.tls for a config's name; -1: it is not for a listener with TLS. */
static int find_context(const struct tls_overrides *o, struct str name, enum tls_option *option)
{
	const struct broker_conf *c = o->broker->conf;
	struct str listener;

	if (!tls_option_parse(name, &listener, option))
		return -1;
	for (int i = 0; i < CONTEXTS; i++)
		if (has_tls(c, i) && str_same(listener, tls_overrides_listener(c, i)))
			return i;
	return -1;
}

/* What older versions stored and today's controller would refuse has no effect. */
static void take_config(const struct tls_overrides *o, struct str name, struct str value,
			struct values all[CONTEXTS])
{
	enum tls_option option;
	int i = find_context(o, name, &option);

	if (i >= 0 && !tls_option_refuse(name, value, true))
		all[i].of[option] = value;
}

static void take_image(const struct tls_overrides *o, struct values all[CONTEXTS])
{
	const struct image_broker *self =
		o->image ? image_broker(o->image, o->broker->conf->node_id) : NULL;

	for (int32_t i = 0; self && i < self->n_configs; i++)
		take_config(o, self->configs[i].name, self->configs[i].value, all);
}

static bool are_same_values(const struct values *a, const struct values *b)
{
	for (int i = 0; i < TLS_OPTIONS; i++)
		if (!str_eq(a->of[i], b->of[i]))
			return false;
	return true;
}

/* The key store's values of `keys`, with those of `trust` that decide which peers are admitted. */
static struct values combine_values(const struct values *keys, const struct values *trust)
{
	struct values v = *keys;

	for (int i = TLS_TRUSTSTORE_TYPE; i < TLS_OPTIONS; i++)
		v.of[i] = trust->of[i];
	return v;
}

static char *encrypt_value(struct tls_overrides *o, struct arena *mem, struct str value)
{
	uint8_t nonce[CIPHER_NONCE_BYTES];
	struct str text;

	o->tls->draw_random(nonce, sizeof(nonce));
	text = base64_of(mem, cipher_encrypt(mem, o->key, nonce, value));
	text = arena_printf(mem, TLS_ENCRYPTED_PREFIX "%.*s", (int)text.n, text.at);
	return (char *)(uintptr_t)text.at;
}

static bool decrypt_value(struct tls_overrides *o, struct str *value)
{
	size_t n = strlen(TLS_ENCRYPTED_PREFIX);
	struct str message;

	return base64_read(&o->scratch, (struct str){ value->at + n, value->n - n }, &message) &&
	       cipher_decrypt(&o->scratch, o->key, message, value);
}

static struct tls_conf get_file_conf(const struct broker_conf *c, int context)
{
	bool is_controllers = context == TLS_TO_CONTROLLERS;
	struct tls_conf conf = is_controllers ? c->tls_to_controllers : c->listener[context].tls;

	conf.is_client_only = is_controllers;
	conf.connects_to_nodes = is_controllers || context == c->inter_broker;
	if (!is_controllers)
		conf.advertised = str_of(c->listener[context].advertised.host);
	if (context == c->inter_broker)
		conf.host = conf.advertised;
	return conf;
}

/* The options of the broker's file with the overrides on top; their text is in o->scratch. */
static enum err build_conf(struct tls_overrides *o, int context, const struct values *v,
			   struct tls_conf *out, char why[TLS_WHY_MAX])
{
	const struct str *of = v->of;

	if ((of[TLS_KEYSTORE_LOCATION].n && of[TLS_KEYSTORE_KEY].n + of[TLS_KEYSTORE_CHAIN].n) ||
	    (of[TLS_TRUSTSTORE_LOCATION].n && of[TLS_TRUSTSTORE_CERTIFICATES].n)) {
		snprintf(why, TLS_WHY_MAX,
			 "a store would have both a location and inline PEM as dynamic configs: "
			 "delete one of them in the same request");
		return ERR_INVALID;
	}
	*out = get_file_conf(o->broker->conf, context);
	for (int i = 0; i < TLS_OPTIONS; i++) {
		const char *name = tls_option_name((enum tls_option)i);
		struct str value = of[i];

		if (str_null(value))
			continue;
		if (tls_option_is_secret((enum tls_option)i) && !decrypt_value(o, &value)) {
			snprintf(
				why, TLS_WHY_MAX,
				"%s was encrypted with a key that is not in log.dirs any more: set "
				"it again, or delete it",
				name);
			return ERR_INVALID;
		}
		if (tls_conf_override(out, str_of(name), value, why, TLS_WHY_MAX))
			return ERR_INVALID;
	}
	return ERR_OK;
}

/* ---- the saved file -------------------------------------------------------------------------- */

/* Moves the text of o->applied to new memory, which drops that of replaced values. */
static void keep_applied(struct tls_overrides *o)
{
	struct arena old = o->kept;

	arena_init(&o->kept, SIZE_MAX);
	for (int i = 0; i < CONTEXTS; i++)
		for (int k = 0; k < TLS_OPTIONS; k++)
			o->applied[i].of[k] = arena_str(&o->kept, o->applied[i].of[k]);
	arena_fini(&old);
}

static struct str format_checksum(struct tls_overrides *o, struct str text)
{
	/* Eight hex digits are valid base64, so older releases skip the line. */
	return arena_printf(&o->scratch, CHECKSUM_PREFIX "%08x", crc32c(0, text.at, text.n));
}

/* Without a line such as crl.location the rest still parses, and admits more clients.  The checksum
 * is the first line, so that a truncation does not remove it; older releases wrote none. */
static bool is_intact(struct tls_overrides *o, struct str text)
{
	struct str first;

	if (!str_has_prefix(text, STR(CHECKSUM_PREFIX)))
		return true;
	return str_cut(&text, '\n', &first) && str_eq(first, format_checksum(o, text));
}

static bool parse_file(struct tls_overrides *o, struct str text)
{
	struct values all[CONTEXTS] = { 0 };
	struct str line, name, value;
	bool has_key = false;

	while (small_file_line(&text, &line)) {
		if (!str_cut(&line, '=', &name) || str_null(line) ||
		    !base64_read(&o->scratch, line, &value))
			return false;
		if (str_eq(name, STR("key")) && value.n == sizeof(o->key)) {
			memcpy(o->key, value.at, sizeof(o->key));
			has_key = true;
		}
		take_config(o, name, value, all);
	}
	if (has_key)
		memcpy(o->applied, all, sizeof(all));
	return has_key;
}

static void read_file(struct tls_overrides *o)
{
	const struct broker_conf *c = o->broker->conf;

	for (int i = 0; i < c->n_dirs && !o->is_key_saved; i++) {
		const char *dir = arena_str(&o->scratch, c->dir[i]).at;
		char *text;
		size_t n;

		if (c->dir[i].n + sizeof(FILE_NAME) >= SMALL_PATH_MAX ||
		    small_file_read(o->env, dir, FILE_NAME, FILE_MAX, &text, &n))
			continue;
		o->has_key = o->is_key_saved = is_intact(o, (struct str){ text, n }) &&
					       parse_file(o, (struct str){ text, n });
		o->needs_saving = o->is_key_saved; /* a directory may be new */
		o->has_corrupt_file |= !o->is_key_saved;
		if (!o->is_key_saved)
			log_error("broker", "the file " FILE_NAME " is corrupt", F_Z("dir", dir));
		mem_free(text);
	}
	keep_applied(o);
}

static struct str format_file(struct tls_overrides *o)
{
	struct str key = base64_of(&o->scratch, (struct str){ (char *)o->key, sizeof(o->key) });
	struct str text = arena_printf(&o->scratch, "key=%.*s\n", (int)key.n, key.at);

	for (int i = 0; i < CONTEXTS; i++)
		for (int k = 0; k < TLS_OPTIONS; k++) {
			struct str listener, value = o->applied[i].of[k];

			if (str_null(value))
				continue;
			listener = tls_overrides_listener(o->broker->conf, i);
			listener = tls_option_lower_case(&o->scratch, listener);
			value = base64_of(&o->scratch, value);
			text = arena_printf(&o->scratch, "%s" TLS_LISTENER_PREFIX "%s.%s=%.*s\n",
					    text.at, listener.at,
					    tls_option_name((enum tls_option)k), (int)value.n,
					    value.at);
		}
	return arena_printf(&o->scratch, "%s\n%s", format_checksum(o, text).at, text.at);
}

static void save_file(struct tls_overrides *o)
{
	struct dirs *dirs = o->broker->dirs;
	struct str text = format_file(o);

	o->needs_saving = false;
	for (int i = 0; i < dirs->n; i++) {
		if (dirs_is_stalled(dirs, i)) {
			o->needs_saving = true;
			continue;
		}
		if (!dirs_check(dirs, i))
			continue;
		if (small_file_write_secret(o->env, dirs->v[i].path, FILE_NAME, text.at, text.n))
			o->needs_saving = true;
		else
			o->is_key_saved = true;
	}
}

/* ---- the two kinds of task; in a job --------------------------------------------------------- */

static void refuse_task(struct tls_overrides *o, struct tls_task *t, int context, const char *what,
			const char *why)
{
	struct str name = tls_overrides_listener(o->broker->conf, context);

	snprintf(t->why, sizeof(t->why), "%s listener %.*s: %s", what, (int)name.n, name.at, why);
}

static bool has_any_tls(const struct broker *b)
{
	for (int i = 0; i < CONTEXTS; i++)
		if (b->tls[i])
			return true;
	return false;
}

/* A broker without TLS stores values for a later start, as Kafka does.  With TLS, a listener that
 * does not match is most likely a typo, which must not pass for a rotation. */
static void take_change(struct tls_overrides *o, struct tls_task *t, Weir__AlterConfig *c,
			struct values all[CONTEXTS])
{
	bool is_set = c->op == WEIR__CONFIG_OP__CONFIG_SET && c->value;
	struct str name = str_of(c->name), value = str_of(c->value), listener;
	enum tls_option option;
	int i = find_context(o, name, &option);

	if (!tls_option_parse(name, &listener, &option) || listener.n == 0)
		return;
	if (is_set && i < 0 && has_any_tls(o->broker))
		snprintf(t->why, sizeof(t->why), "%s: this broker has no listener %.*s with TLS",
			 c->name, (int)listener.n, listener.at);
	else if (is_set && placeholder_is_in(value)) /* the controller cannot see it in a secret */
		snprintf(t->why, sizeof(t->why),
			 "%s has a placeholder ${PROVIDER:...}, which is resolved only in the "
			 "broker's file: give the value itself",
			 c->name);
	else if (is_set && tls_option_is_secret(option) && value.n > VALUE_MAX)
		snprintf(t->why, sizeof(t->why), "%s has more than %d bytes: use a file", c->name,
			 VALUE_MAX);
	else if (is_set && tls_option_is_secret(option))
		c->value = encrypt_value(o, t->mem, value);
	if (t->why[0] || i < 0 || (!is_set && c->op != WEIR__CONFIG_OP__CONFIG_DELETE))
		return;
	t->contexts |= 1u << i;
	all[i].of[option] = str_of(is_set ? c->value : NULL);
}

static void check_change(struct tls_overrides *o, struct tls_task *t)
{
	struct values before[CONTEXTS] = { 0 }, after[CONTEXTS] = { 0 };
	char why[TLS_WHY_MAX];
	struct tls_conf conf;

	take_image(o, before);
	if (!t->change->replace_all)
		take_image(o, after);
	for (size_t i = 0; i < t->change->n_configs && !t->why[0]; i++)
		take_change(o, t, t->change->configs[i], after);
	for (int i = 0; i < CONTEXTS && !t->why[0]; i++) {
		t->contexts |= are_same_values(&before[i], &after[i]) ? 0 : 1u << i;
		if ((t->contexts >> i & 1) &&
		    (build_conf(o, i, &after[i], &conf, why) ||
		     o->tls->check(o->broker->tls[i], &conf, why, sizeof(why))))
			refuse_task(o, t, i, "The new stores cannot work for", why);
	}
	if (t->why[0] || t->validate_only || o->is_key_saved)
		return;
	save_file(o);
	if (!o->is_key_saved)
		snprintf(t->why, sizeof(t->why), "No log directory can store " FILE_NAME ".");
}

/* A key store that does not work must not keep a trust store or revocation list out of use. */
static void apply_trust(struct tls_overrides *o, int i, const struct values *wanted)
{
	struct values v = combine_values(&o->applied[i], wanted);
	char why[TLS_WHY_MAX];
	struct tls_conf conf;

	if (are_same_values(&v, &o->applied[i]) || are_same_values(&v, wanted) ||
	    build_conf(o, i, &v, &conf, why) ||
	    o->tls->reload(o->broker->tls[i], &conf, why, sizeof(why)))
		return;
	o->applied[i] = v;
	o->needs_saving = true;
}

/* A context that the task names is reloaded even if its values are the same: its files are new. */
static void apply_image(struct tls_overrides *o, struct tls_task *t)
{
	struct values all[CONTEXTS] = { 0 };
	char why[TLS_WHY_MAX];
	struct tls_conf conf;

	if (!o->image || !image_broker(o->image, o->broker->conf->node_id))
		return;
	take_image(o, all);
	for (int i = 0; i < CONTEXTS; i++) {
		bool is_new = !are_same_values(&all[i], &o->applied[i]);
		bool is_named = t->contexts >> i & 1;

		if (!is_new)
			o->refusals.of[i][0] = '\0';
		if (!is_new && !is_named)
			continue;
		if (!build_conf(o, i, &all[i], &conf, why) &&
		    !o->tls->reload(o->broker->tls[i], &conf, why, sizeof(why))) {
			o->applied[i] = all[i];
			o->needs_saving |= is_new;
			why[0] = '\0';
		} else if (is_named) {
			refuse_task(o, t, i, "The change is stored, but is not in use yet on", why);
		} else {
			apply_trust(o, i, &all[i]);
		}
		if (is_new)
			memcpy(o->refusals.of[i], why, sizeof(why));
	}
	keep_applied(o);
	if (o->needs_saving)
		save_file(o);
}

static void run_task(struct job *j)
{
	struct tls_overrides *o = CONTAINER_OF(j, struct tls_overrides, job);

	if (!o->has_key)
		o->tls->draw_random(o->key, sizeof(o->key));
	o->has_key = true;
	if (o->running->is_stored)
		apply_image(o, o->running);
	else
		check_change(o, o->running);
	arena_fini(&o->scratch);
}

/* ---- the queue; on shard 0 ------------------------------------------------------------------- */

static void start_next(struct tls_overrides *o)
{
	struct image *image = o->broker->shards[0]->image;

	if (o->running || list_empty(&o->tasks))
		return;
	o->running = LIST_FIRST(&o->tasks, struct tls_task, node);
	list_remove(&o->running->node);
	o->image = image ? image_get(image) : NULL;
	env_submit(o->env, &o->job);
}

static void on_task_done(struct job *j)
{
	struct tls_overrides *o = CONTAINER_OF(j, struct tls_overrides, job);
	struct tls_task *t = o->running;
	bool needs_retry = o->needs_saving;

	image_put(o->image);
	o->image = NULL;
	o->running = NULL;
	for (int i = 0; i < CONTEXTS; i++) {
		const char *why = o->refusals.of[i];

		if (why[0] && strcmp(why, o->reported.of[i]) != 0)
			log_error("broker",
				  "dynamic TLS configs are refused, the old stores stay in use",
				  F_STR("listener", tls_overrides_listener(o->broker->conf, i)),
				  F_Z("why", why));
		needs_retry |= why[0] != '\0';
	}
	o->reported = o->refusals;
	if (needs_retry)
		timer_after_ms(o->env, &o->retry, RETRY_MS);
	if (t != &o->refresh)
		call_return(&t->call);
	start_next(o);
}

static void queue_refresh(void *arg)
{
	struct tls_overrides *o = arg;

	if (list_empty(&o->refresh.node))
		list_push_back(&o->tasks, &o->refresh.node);
	start_next(o);
}

void tls_overrides_apply(struct broker *b)
{
	if (b->tls_overrides && has_any_tls(b))
		queue_refresh(b->tls_overrides);
}

static void queue_task(struct call *call)
{
	struct tls_overrides *o = call->to->broker->tls_overrides;

	list_push_back(&o->tasks, &CONTAINER_OF(call, struct tls_task, call)->node);
	start_next(o);
}

void tls_overrides_run(struct shard *from, struct tls_task *t)
{
	t->call.from = from;
	t->call.to = from->broker->shards[0];
	t->call.work = queue_task;
	call_send(&t->call);
}

const char *tls_overrides_refusal(const struct broker *b, int context)
{
	return b->tls_overrides ? b->tls_overrides->reported.of[context] : "";
}

/* ---- start and stop -------------------------------------------------------------------------- */

static enum err open_with(struct tls_overrides *o, int i, char why[TLS_WHY_MAX])
{
	struct str listener = tls_overrides_listener(o->broker->conf, i);
	char name[128];
	struct tls_conf conf;
	enum err e = build_conf(o, i, &o->applied[i], &conf, why);

	snprintf(name, sizeof(name), "listener %.*s", (int)listener.n, listener.at);
	return e ? e : o->tls->open(o->env, name, &conf, &o->broker->tls[i], why, TLS_WHY_MAX);
}

/* If a saved key store does not work, the broker starts with its file's and tries again when it has
 * metadata: there it can be corrected.  A saved trust store or revocation list has no such
 * fallback, because the file's may admit peers that the operator has shut out. */
static enum err open_context(struct tls_overrides *o, int i, char *why, size_t cap)
{
	const struct values none = { 0 }, trust = combine_values(&none, &o->applied[i]);
	char cause[TLS_WHY_MAX];
	enum err e;

	if (o->has_corrupt_file && !o->is_key_saved) {
		snprintf(why, cap,
			 "the saved dynamic TLS configs are corrupt: " WAY_OUT
			 " until the broker has the cluster's metadata");
		return ERR_INVALID;
	}
	e = open_with(o, i, cause);
	if (e && !are_same_values(&o->applied[i], &trust)) {
		log_error("broker",
			  "the saved dynamic TLS configs do not work, trying the file's key store",
			  F_STR("listener", tls_overrides_listener(o->broker->conf, i)),
			  F_Z("why", cause));
		o->applied[i] = trust;
		e = open_with(o, i, cause);
	}
	if (e)
		snprintf(why, cap, "%s%s", cause,
			 are_same_values(&trust, &none)
				 ? ""
				 : ". Its trust store or revocation list is a dynamic config: "
				   "repair the named file, or " WAY_OUT);
	return e;
}

enum err tls_overrides_open(struct broker *b, struct env *env, char *why, size_t cap)
{
	struct tls_overrides *o = NULL;
	enum err e = ERR_OK;

	if (env->peers->tls) {
		o = b->tls_overrides = mem_alloc(sizeof(*o));
		o->broker = b;
		o->env = env;
		o->tls = env->peers->tls;
		o->job = (struct job){ .work = run_task, .done = on_task_done };
		o->refresh.is_stored = true;
		list_init(&o->tasks);
		list_init(&o->refresh.node);
		timer_init(&o->retry, queue_refresh, o);
		arena_init(&o->scratch, SIZE_MAX);
		arena_init(&o->kept, SIZE_MAX);
		read_file(o);
	}
	for (int i = 0; i < CONTEXTS && !e; i++) {
		if (!has_tls(b->conf, i))
			continue;
		e = o ? open_context(o, i, why, cap) : ERR_UNSUPPORTED;
		if (!o)
			snprintf(why, cap, "there is no TLS here");
	}
	return e;
}

void tls_overrides_close(struct broker *b)
{
	struct tls_overrides *o = b->tls_overrides;

	if (!o)
		return;
	timer_clear(o->env, &o->retry);
	for (int i = 0; i < CONTEXTS; i++)
		o->tls->close(b->tls[i]);
	arena_fini(&o->scratch);
	arena_fini(&o->kept);
	mem_free(o);
	b->tls_overrides = NULL;
}
