/* bucket.c - see bucket.h. */
#include "controller/cli/tier/bucket.h"

#include "common/env/store_options.h"
#include "common/store/open.h"
#include "controller/cli/client/store_client.h"
#include "controller/cli/model/configs.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>

struct work_queue {
	struct bucket *bucket;
	bucket_work_fn *work;
	char *array;
	size_t element_bytes;
	int n;
	_Atomic int next;
};

bool bucket_is_standalone(const struct cli *cli)
{
	return cli_flag(cli, "store") && !cli_flag(cli, "bootstrap") &&
	       !cli_flag(cli, "controller") && !cli_flag(cli, "profile");
}

static int describe_any_broker(struct cli *cli, const struct view *v,
			       struct describe_configs_response *out)
{
	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *broker = v->image->brokers[i];
		struct config_resource resource = { RESOURCE_BROKER,
						    arena_printf(&cli->mem, "%d", broker->id).at };

		if (!broker->is_fenced && broker->has_store)
			return configs_describe(cli, v, &resource, out);
	}
	return cli_fail(
		cli, CLI_MISSING,
		"no running broker has an object store; name one with --store or --store-config");
}

/* Credentials and the paths of files are the broker's own. */
static bool is_store_address(struct str name)
{
	return str_skip_prefix(&name, STR("remote.storage.")) &&
	       (str_eq(name, STR("url")) || str_eq(name, STR("s3.endpoint")) ||
		str_eq(name, STR("s3.region")) || str_eq(name, STR("s3.addressing")));
}

static int open_store_of_cluster(struct bucket *b, const struct view *v)
{
	struct describe_configs_response described = { 0 };
	struct conf_row rows[STORE_OPTION_ROWS];
	struct store_conf conf = { 0 };
	struct text why = BUCKET_WHY;
	enum err e = ERR_OK;
	int code = describe_any_broker(b->cli, v, &described);

	if (code)
		return code;
	struct conf_store *options = conf_new(rows, store_options_get_rows(rows, 0), &conf);

	for (int32_t i = 0; !e && described.results && i < described.results->n_configs; i++) {
		const struct describe_configs_response_config *c = &described.results->configs[i];

		if (c->value.n > 0 && is_store_address(c->name))
			e = conf_set(options, c->name, c->value, "the broker", why.at, why.cap);
	}
	if (e || store_open(&conf, &b->store, &why))
		code = cli_fail(b->cli, CLI_USAGE, "%s; --store-config takes the store's options",
				why.at);
	conf_free(options);
	return code;
}

int bucket_open(struct bucket *b, struct cli *cli, const struct view *v)
{
	const char *url = cli_flag(cli, "store"), *path = cli_flag(cli, "store-config");

	*b = (struct bucket){ .cli = cli, .lock = PTHREAD_MUTEX_INITIALIZER };
	arena_init(&b->mem, SIZE_MAX / 2);
	return url || path ? store_client_open(cli, url, path, &b->store)
			   : open_store_of_cluster(b, v);
}

void bucket_close(struct bucket *b)
{
	if (b->store)
		b->store->destroy(b->store);
	arena_fini(&b->mem);
}

int bucket_report_failure(struct bucket *b)
{
	const char *failure = b->failure;

	return failure ? cli_fail(b->cli, CLI_UNREACHABLE, "cannot read the store: %s", failure)
		       : CLI_OK;
}

static void *serve_queue(void *arg)
{
	struct work_queue *q = arg;

	for (int i = q->next++; i < q->n && !atomic_load(&q->bucket->failure); i = q->next++)
		q->work(q->bucket, q->array + (size_t)i * q->element_bytes);
	return NULL;
}

void bucket_run_each(struct bucket *b, bucket_work_fn *work, void *array, int n,
		     size_t element_bytes)
{
	struct work_queue q = { b, work, array, element_bytes, n, 0 };
	pthread_t threads[BUCKET_THREADS];
	int n_threads = 0;

	while (n_threads + 1 < i32_min(n, BUCKET_THREADS) &&
	       pthread_create(&threads[n_threads], NULL, serve_queue, &q) == 0)
		n_threads++;
	serve_queue(&q);
	for (int i = 0; i < n_threads; i++)
		pthread_join(threads[i], NULL);
}

void *bucket_alloc(struct bucket *b, size_t bytes)
{
	void *at;

	pthread_mutex_lock(&b->lock);
	at = arena_must(&b->mem, bytes);
	pthread_mutex_unlock(&b->lock);
	return at;
}

void *bucket_grow_array(struct bucket *b, void *array, int n, size_t element_bytes)
{
	if (n & (n - 1)) /* it is full at every power of two */
		return array;
	void *larger = bucket_alloc(b, element_bytes * (size_t)i32_max(2 * n, 1));

	return n > 0 ? memcpy(larger, array, element_bytes * (size_t)n) : larger;
}

const char *bucket_printf(struct bucket *b, const char *fmt, ...)
{
	char text[STORE_KEY_BYTES + STORE_WHY_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	return memcpy(bucket_alloc(b, strlen(text) + 1), text, strlen(text) + 1);
}

const char *bucket_note_result(struct bucket *b, enum err e, const struct text *why)
{
	const char *text = e ? bucket_printf(b, "%s", why->n > 0 ? why->at : err_text(e)) : NULL;

	if (e && e != ERR_NOT_FOUND && e != ERR_CORRUPT)
		b->failure = text;
	return text;
}
