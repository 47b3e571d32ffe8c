#include "broker/mirror/manager/task.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/wire/kerr.h"
#include "kafka/apis.h"

#define TIMEOUT_MS 10000
/* A woken task still rests for one part of its pause: a large switch wakes it all the time. */
#define WOKEN_PAUSE_PARTS 4
/* A round holds only what the metadata and the limits on topics and groups bound. */
#define ROUND_BYTES_MAX (SIZE_MAX / 2)
#define CALL_BYTES_MAX ((size_t)1 << 30)

struct local_peer {
	struct shard *shard;
	int32_t broker;
	struct peer_client *client;
};

/* ---- rounds ---------------------------------------------------------------------------------- */

static void begin_round(struct mirror_task *t)
{
	t->image = image_get(t->manager->image);
	t->mirror = t->manager->mirror;
	t->next = t->steps;
	t->round = NULL;
	t->source_problem = NULL;
	t->pause_ms = TASK_SLEEPS;
	t->is_woken = false;
}

static void end_round(struct mirror_task *t)
{
	mirror_notes_sweep(&t->notes);
	arena_reset(&t->arena);
	image_put(t->image);
	t->image = NULL;
	t->rested_ms = env_mono_ms(t->manager->env) + t->pause_ms / WOKEN_PAUSE_PARTS;
	if (t->is_woken)
		task_wake(t);
	else if (t->pause_ms != TASK_SLEEPS)
		timer_after_ms(t->manager->env, &t->timer, t->pause_ms);
}

static void run_steps(void *arg)
{
	struct mirror_task *t = arg;

	if (!t->image)
		begin_round(t);
	while (*t->next && list_empty(&t->calls))
		(*t->next++)(t);
	timer_clear(t->manager->env, &t->timer); /* set by a call that ended at once */
	if (list_empty(&t->calls))
		end_round(t);
}

void task_init(struct mirror_task *t, struct mirror_manager *m, mirror_step *const *steps, int lane)
{
	*t = (struct mirror_task){ .manager = m, .steps = steps, .lane = lane };
	timer_init(&t->timer, run_steps, t);
	list_init(&t->calls);
	arena_init(&t->arena, ROUND_BYTES_MAX);
	mirror_notes_init(&t->notes, m->seed);
}

void task_wake(struct mirror_task *t)
{
	struct env *env = t->manager->env;

	t->is_woken = true;
	if (!t->image)
		timer_after_ms(env, &t->timer, i64_max(t->rested_ms - env_mono_ms(env), 0));
}

void task_skip_steps(struct mirror_task *t)
{
	while (*t->next)
		t->next++;
}

const char *task_note(struct mirror_task *t, enum mirror_note_kind kind, struct str subject,
		      const char *fmt, ...)
{
	char text[MIRROR_NOTE_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	mirror_notes_put(&t->notes, kind, subject, text, env_mono_ms(t->manager->env));
	return arena_printf(&t->arena, "%s", text).at;
}

/* ---- requests -------------------------------------------------------------------------------- */

struct task_call *task_call_new(struct mirror_task *t, task_response_fn *on_response, void *arg)
{
	struct task_call *c = mem_alloc(sizeof(*c));

	c->task = t;
	c->on_response = on_response;
	c->arg = arg;
	arena_init(&c->arena, CALL_BYTES_MAX);
	list_push_back(&t->calls, &c->node);
	return c;
}

void task_call_free(struct task_call *c)
{
	list_remove(&c->node);
	arena_fini(&c->arena);
	mem_free(c);
}

static void end_call(struct task_call *c, const void *response)
{
	struct mirror_task *t = c->task;

	if (t)
		c->on_response(c, response);
	task_call_free(c);
	if (t && list_empty(&t->calls))
		timer_after_ms(t->manager->env, &t->timer, 0);
}

static const void *get_request(struct source_call *call, int16_t version)
{
	(void)version;
	return CONTAINER_OF(call, struct task_call, source)->request;
}

static void on_source_response(struct source_call *call, enum err e, const void *response)
{
	struct task_call *c = CONTAINER_OF(call, struct task_call, source);
	const char *problem = source_get_problem(c->task->manager->source);

	if (e && !c->is_optional)
		c->task->source_problem = task_note(c->task, MIRROR_NOTE_PROBLEM, STR("source"),
						    "%s", problem[0] ? problem : err_text(e));
	c->source_error = e;
	end_call(c, e ? NULL : response);
}

void task_send_source(struct task_call *c, int32_t broker, int key, int version_min,
		      int version_max, const void *request)
{
	c->request = request;
	c->source = (struct source_call){ .broker = broker,
					  .lane = c->task->lane,
					  .key = (int16_t)key,
					  .version_min = (int16_t)version_min,
					  .version_max = (int16_t)version_max,
					  .build = c->source.build ? c->source.build : get_request,
					  .timeout_ms = c->source.timeout_ms ? c->source.timeout_ms
									     : TIMEOUT_MS,
					  .arena = &c->arena,
					  .done = on_source_response };
	source_send(c->task->manager->source, &c->source);
}

static bool find_peer(void *arg, struct peer_addr *to)
{
	const struct local_peer *p = arg;

	return broker_addr(p->shard->broker, p->shard->image, p->broker, to);
}

static struct peer_client *get_peer(struct mirror_manager *m, int32_t broker)
{
	struct local_peer *p = map_find(&m->peers, (uint64_t)broker);

	if (p)
		return p->client;
	p = mem_alloc(sizeof(*p));
	*p = (struct local_peer){ m->shard, broker, NULL };
	p->client = peer_client_new(m->env,
				    &(struct peer_conf){ .broker = broker,
							 .area = "mirror",
							 .name = STR("mirror-manager"),
							 .patience_ms = TIMEOUT_MS,
							 .find = find_peer },
				    p);
	map_put(&m->peers, (uint64_t)broker, p);
	return p->client;
}

static void on_peer_response(struct peer_call *call, enum err e, struct reader *r)
{
	struct task_call *c = CONTAINER_OF(call, struct task_call, peer);
	const struct schema *schema = api_find(call->key)->response;
	void *response = schema_new(schema, &c->arena, 1);

	end_call(c, e || schema_decode(schema, 0, r, &c->arena, response) ? NULL : response);
}

void task_send_broker(struct task_call *c, int32_t broker, int key, const void *request)
{
	c->request = request;
	c->peer = (struct peer_call){ .done = on_peer_response, .timeout_ms = TIMEOUT_MS };
	peer_send(get_peer(c->task->manager, broker), &c->peer, key, 0, request);
}

static void on_controller_response(struct ctl_call *call)
{
	if (str_null(call->message))
		call->message = str_of(kerr_text(call->code));
	end_call(call->arg, call->code == KERR_NONE ? call->response : NULL);
}

void task_send_controller(struct task_call *c, const Weir__Request *request)
{
	size_t n = weir__request__get_packed_size(request);
	uint8_t *packed = arena_must(&c->arena, n);

	c->ctl = (struct ctl_call){
		.request = ctl_unpack(&weir__request__descriptor, &c->arena, packed,
				      weir__request__pack(request, packed)),
		.timeout_ms = TIMEOUT_MS,
		.arena = &c->arena,
		.done = on_controller_response,
		.arg = c,
	};
	ASSERT(c->ctl.request);
	c->request = c->ctl.request;
	ctl_ask(c->task->manager->shard, &c->ctl);
}

static void stop_task(struct mirror_task *t)
{
	LIST_FOR (c, &t->calls, struct task_call, node) {
		if (!c->ctl.done) {
			task_call_free(c);
			continue;
		}
		/* A request to the controller cannot be cancelled: it frees itself. */
		list_remove(&c->node);
		c->task = NULL;
	}
	timer_clear(t->manager->env, &t->timer);
	mirror_notes_fini(&t->notes);
	arena_fini(&t->arena);
	image_put(t->image);
}

void tasks_stop(struct mirror_manager *m)
{
	source_free(m->source);
	MAP_FOR (slot, &m->peers) {
		struct local_peer *p = slot->value;

		peer_client_free(p->client);
		mem_free(p);
	}
	map_fini(&m->peers);
	for (int i = 0; i < MIRROR_TASKS; i++)
		stop_task(&m->tasks[i]);
}

/* ---- lists ----------------------------------------------------------------------------------- */

void task_list_add(struct arena *a, struct task_list *l, void *item)
{
	if (l->n == l->cap) {
		void **v;

		l->cap = 2 * l->cap + 4;
		v = (void **)arena_must(a, sizeof(*v) * (size_t)l->cap);
		for (int32_t i = 0; i < l->n; i++)
			v[i] = l->v[i];
		l->v = v;
	}
	l->v[l->n++] = item;
}

void task_enqueue(struct mirror_task *t, struct task_list *queues, int32_t key, void *item)
{
	struct task_queue *q = NULL;

	for (int32_t i = 0; i < queues->n && !q; i++)
		if (((struct task_queue *)queues->v[i])->key == key)
			q = queues->v[i];
	if (!q) {
		q = arena_must(&t->arena, sizeof(*q));
		q->key = key;
		task_list_add(&t->arena, queues, q);
	}
	if (q->items.n == 0 || q->items.v[q->items.n - 1] != item)
		task_list_add(&t->arena, &q->items, item);
}

void *task_dequeue(struct task_queue *q)
{
	return q->n_taken < q->items.n ? q->items.v[q->n_taken++] : NULL;
}
