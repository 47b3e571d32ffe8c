#include "broker/http/decoder.h"

#include <stdatomic.h>

#include "common/schema/registry.h"

#define JOBS_MAX 8      /* queued or running; each holds its fetched records */
#define PAGE_MS 1000    /* then a response ends after its current record */
#define LOOKUP_MS 3000  /* for one request to the registry */
#define CANCEL_MS 10000 /* from entering the queue: a schema may have many slow references */
#define RESPONSE_BYTES_MAX ((size_t)8 << 20)

struct decoder {
	struct env *env;
	struct tls_context *trust;
	struct http_client *client;
	_Atomic int n_jobs;
	_Atomic bool is_stopped, is_busy;
	/* The rest belongs to the job that has set is_busy. */
	struct schema_registry *registry;
	int64_t page_end_ms, cancel_ms;
};

struct decode_job {
	struct job job;
	struct web_request *request;
	void (*fill)(void *request, struct writer *);
	int64_t queued_ms;
	struct job_text response;
};

static bool is_past(const struct decoder *d, int64_t deadline_ms)
{
	return atomic_load(&d->is_stopped) || env_mono_ms(d->env) >= deadline_ms;
}

static bool is_page_due(void *arg)
{
	const struct decoder *d = arg;

	return is_past(d, d->page_end_ms);
}

static bool is_lookup_cancelled(void *arg)
{
	const struct decoder *d = arg;

	return is_past(d, d->cancel_ms);
}

static void write_response(struct job *job)
{
	struct decode_job *j = CONTAINER_OF(job, struct decode_job, job);
	struct decoder *d = j->request->decoder;

	/* Jobs overlap only if the process could not start their thread. */
	if (atomic_load(&d->is_stopped) || atomic_exchange(&d->is_busy, true))
		return;
	d->page_end_ms = env_mono_ms(d->env) + PAGE_MS;
	d->cancel_ms = j->queued_ms + CANCEL_MS;
	job_text_write(&j->response, j->fill, j->request);
	atomic_store(&d->is_busy, false);
}

static void send_response(struct job *job)
{
	const struct decode_job *j = CONTAINER_OF(job, struct decode_job, job);

	atomic_fetch_sub(&j->request->decoder->n_jobs, 1);
	if (j->response.pool)
		http_reply_text(j->request->ask, JSON_TYPE, j->response);
	else
		http_say(j->request->ask, 503,
			 "This broker cannot decode records now: use another one.");
}

static void submit_job(struct web_request *v, void (*fill)(void *request, struct writer *))
{
	struct decode_job *j = WEB_REQUEST_NEW(v, struct decode_job);

	if (atomic_fetch_add(&v->decoder->n_jobs, 1) >= JOBS_MAX) {
		atomic_fetch_sub(&v->decoder->n_jobs, 1);
		http_say(v->ask, 429, "Too many searches wait for decoding: retry in a moment.");
		return;
	}
	*j = (struct decode_job){
		.job = { .work = write_response, .done = send_response, .priority = JOB_DECODE },
		.request = v,
		.fill = fill,
		.queued_ms = env_mono_ms(v->ask->env),
	};
	env_submit(v->ask->env, &j->job);
}

void decoder_reply(struct web_request *v, struct str topic, struct records_json *page,
		   void (*fill)(void *request, struct writer *))
{
	struct records_decoding *how = &page->decoding;

	how->is_on = str_eq(http_text(&v->ask->mem, v->ask->request.query, "decode"), STR("true"));
	how->topic = topic;
	if (!how->is_on || !v->decoder) {
		http_reply_long(v->ask, JSON_TYPE, fill, v);
		return;
	}
	how->registry = v->decoder->registry;
	how->is_due = is_page_due;
	how->arg = v->decoder;
	submit_job(v, fill);
}

static enum err open_client(struct decoder *d, const struct registry_conf *c,
			    http_client_create_fn *create, struct text *why)
{
	struct http_client_conf conf = { .trust = d->trust,
					 .timeout_ms = LOOKUP_MS,
					 .bytes_max = RESPONSE_BYTES_MAX,
					 .is_cancelled = is_lookup_cancelled,
					 .arg = d };
	struct arena mem;
	enum err e;

	arena_init(&mem, SIZE_MAX);
	conf.urls = arena_c_string(&mem, c->urls);
	conf.user_info = c->user_info.n > 0 ? arena_c_string(&mem, c->user_info) : NULL;
	conf.bearer_token = c->bearer_token.n > 0 ? arena_c_string(&mem, c->bearer_token) : NULL;
	text_printf(why, "schema.registry.url: ");
	e = create(&conf, &d->client, why);
	arena_fini(&mem);
	return e;
}

enum err decoder_open(struct env *env, const struct registry_conf *c, http_client_create_fn *create,
		      struct decoder **out, char *why, size_t cap)
{
	struct tls_conf tls = c->tls;
	struct decoder *d;
	struct text text;
	enum err e;

	*out = NULL;
	if (c->urls.n == 0 || !create)
		return ERR_OK;
	text_init(&text, why, cap);
	if (str_contains(c->urls, STR("@"))) {
		text_printf(&text, "schema.registry.url is shown to users, so it must have no "
				   "credentials: put them in schema.registry.basic.auth.user.info");
		return ERR_INVALID;
	}
	d = *out = mem_alloc(sizeof(*d));
	d->env = env;
	tls.identification = STR("https");
	tls.principal_rules = STR("DEFAULT");
	tls.is_client_only = true;
	if ((e = env->peers->tls->open(env, "the schema registry", &tls, &d->trust, why, cap)) ||
	    (e = open_client(d, c, create, &text)))
		return e;
	d->registry = schema_registry_create(d->client);
	return ERR_OK;
}

void decoder_stop(struct decoder *d)
{
	if (d)
		atomic_store(&d->is_stopped, true);
}

void decoder_free(struct decoder *d)
{
	if (!d)
		return;
	if (d->registry) {
		schema_registry_destroy(d->registry);
		d->client->destroy(d->client);
	}
	d->env->peers->tls->close(d->trust);
	mem_free(d);
}
