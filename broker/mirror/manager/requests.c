#include "broker/mirror/manager/requests.h"

#include "common/base/log.h"
#include "common/base/uuid_pb.h"
#include "common/meta/mirror_coverage.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"

#define BROKERS_MAX 4096
/* A broker that is no longer listed must still confirm deletions for this long: the list may be
 * that of a broker that is cut off. */
#define BROKER_MEMORY_MS 30000

/* ---- the source ------------------------------------------------------------------------------ */

void mirror_request_metadata(struct task_call *c, int32_t broker, const struct str *names,
			     int32_t n)
{
	struct metadata_request *request = TASK_NEW(c, metadata_request, 1);

	request->allow_auto_topic_creation = false;
	request->topics = TASK_NEW(c, metadata_request_topic, i32_max(n, 0));
	request->n_topics = n;
	for (int32_t i = 0; i < n; i++)
		request->topics[i].name = names[i];
	task_send_source(c, broker, API_METADATA, 7, 12, request);
}

int32_t mirror_pick_broker(struct mirror_manager *m)
{
	int32_t first =
		m->n_brokers ? (int32_t)prng_below(&m->env->prng, (uint64_t)m->n_brokers) : 0;

	for (int32_t i = 0; i < m->n_brokers; i++)
		if (m->brokers[(first + i) % m->n_brokers].is_listed)
			return m->brokers[(first + i) % m->n_brokers].id;
	return SOURCE_ANY_BROKER;
}

static void list_broker(struct mirror_manager *m, int32_t id, int64_t now_ms)
{
	int32_t i = 0;

	while (i < m->n_brokers && m->brokers[i].id != id)
		i++;
	if (i == BROKERS_MAX || id < 0)
		return;
	if (i == m->n_brokers)
		m->brokers = mem_grow(m->brokers, sizeof(*m->brokers) * (size_t)++m->n_brokers);
	m->brokers[i] = (struct mirror_source_broker){ id, true, now_ms };
}

bool mirror_note_brokers(struct mirror_task *t, const struct metadata_response *response)
{
	struct mirror_manager *m = t->manager;
	int64_t now_ms = env_mono_ms(m->env);
	int32_t n = 0;

	for (int32_t i = 0; i < m->n_brokers; i++) {
		m->brokers[i].is_listed = false;
		if (!response || now_ms - m->brokers[i].listed_ms < BROKER_MEMORY_MS)
			m->brokers[n++] = m->brokers[i];
	}
	m->n_brokers = n;
	if (!response)
		return false;
	for (int32_t i = 0; i < i32_min(response->n_brokers, BROKERS_MAX); i++)
		list_broker(m, response->brokers[i].node_id, now_ms);
	if (response->n_brokers <= 0)
		t->source_problem = task_note(t, MIRROR_NOTE_PROBLEM, STR("source"),
					      "the source lists no brokers: it may be starting");
	return response->n_brokers > 0;
}

/* ---- topics ---------------------------------------------------------------------------------- */

bool mirror_owns_topic(const struct mirror_manager *m, const struct image_topic *t)
{
	return t && t->mirror && str_eq(t->mirror->mirror, m->name);
}

bool mirror_selects_topic(const struct mirror_manager *m, struct str name)
{
	return mirror_patterns_select(m->topics, m->excluded_topics, name);
}

bool mirror_topic_is_promoting(const struct image_topic *t)
{
	return t->mirror->state == TOPIC_STATE(DRAINING) ||
	       t->mirror->state == TOPIC_STATE(STOPPING);
}

/* ---- the controller -------------------------------------------------------------------------- */

Weir__MirrorTopicChange *mirror_change_new(struct mirror_task *t,
					   Weir__MirrorTopicChange__Kind kind,
					   const struct image_topic *copy)
{
	Weir__MirrorTopicChange *c = arena_must(&t->arena, sizeof(*c));

	weir__mirror_topic_change__init(c);
	c->kind = kind;
	if (copy) {
		c->has_topic_id = c->has_generation = true;
		c->topic_id = uuid_bytes(&copy->id);
		c->generation = copy->mirror->generation;
	}
	return c;
}

Weir__MirrorTopicChange *mirror_state_change_new(struct mirror_task *t,
						 const struct image_topic *copy,
						 Weir__MirrorTopicState state, const char *reason)
{
	Weir__MirrorTopicChange *c =
		mirror_change_new(t, WEIR__MIRROR_TOPIC_CHANGE__KIND__SET_STATE, copy);

	c->has_state = true;
	c->state = state;
	if (reason)
		c->reason =
			memcpy(arena_must(&t->arena, strlen(reason) + 1), reason, strlen(reason));
	return c;
}

static void take_result(struct mirror_task *t, const Weir__MirrorTopicChange *change,
			const Weir__MirrorResult *r)
{
	if (r->code == KERR_NONE && change->has_state)
		log_info("mirror", "topic changed its state", F_STR("mirror", t->manager->name),
			 F_Z("topic", r->name), F_Z("state", mirror_state_name(change->state)),
			 F_Z("reason", change->reason ? change->reason : ""));
	/* These mean that the metadata is ahead of this round, or that the next round continues. */
	if (r->code == KERR_NONE || r->code == KERR_INVALID_UPDATE_VERSION ||
	    r->code == KERR_NOT_COORDINATOR || r->code == KERR_FENCED_LEADER_EPOCH ||
	    r->code == KERR_THROTTLING_QUOTA_EXCEEDED)
		return;
	task_note(t, change->has_topic_id ? MIRROR_NOTE_PROBLEM : MIRROR_NOTE_NO_COPY,
		  str_of(r->name), "topic %s cannot be %s here: %s", r->name,
		  change->has_topic_id ? "changed" : "created",
		  r->message ? r->message : kerr_text(r->code));
}

static void send_next_changes(struct mirror_task *, struct task_queue *);

static void on_results(struct task_call *c, const void *response)
{
	const Weir__SyncMirror *sync = c->ctl.request->sync_mirror;
	const Weir__Response *r = response;

	if (!r || r->body_case != WEIR__RESPONSE__BODY_MIRROR) {
		task_note(c->task, MIRROR_NOTE_PROBLEM, STR("controller"),
			  "the mirror's topics cannot be changed: %.*s", STR_ARG(c->ctl.message));
		return;
	}
	for (size_t i = 0; i < size_min(r->mirror->n_topics, sync->n_changes); i++)
		take_result(c->task, sync->changes[i], r->mirror->topics[i]);
	send_next_changes(c->task, c->arg);
}

static void send_next_changes(struct mirror_task *t, struct task_queue *queue)
{
	int32_t self = t->manager->shard->broker->conf->node_id;
	Weir__MirrorTopicChange *changes[SYNC_CHANGES_MAX];
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__SyncMirror sync = WEIR__SYNC_MIRROR__INIT;

	sync.broker = self;
	sync.broker_epoch = image_broker(t->image, self)->epoch;
	sync.mirror = t->mirror->name;
	sync.changes = changes;
	while (sync.n_changes < SYNC_CHANGES_MAX && queue->n_taken < queue->items.n)
		changes[sync.n_changes++] = task_dequeue(queue);
	request.body_case = WEIR__REQUEST__BODY_SYNC_MIRROR;
	request.sync_mirror = &sync;
	if (sync.n_changes > 0)
		task_send_controller(task_call_new(t, on_results, queue), &request);
}

void mirror_send_changes(struct mirror_task *t, const struct task_list *changes)
{
	struct task_queue *queue = arena_must(&t->arena, sizeof(*queue));

	queue->items = *changes;
	send_next_changes(t, queue);
}

/* The changes of one resource are added in a row. */
void mirror_add_config_change(struct mirror_task *t, struct task_list *changes, int32_t type,
			      struct str resource, const char *name, struct str value)
{
	Weir__AlterConfigsResource *r = changes->n > 0 ? changes->v[changes->n - 1] : NULL;
	Weir__AlterConfig *c = arena_must(&t->arena, sizeof(*c)), **configs;

	if (!r || !str_eq(str_of(r->name), resource)) {
		r = arena_must(&t->arena, sizeof(*r));
		weir__alter_configs_resource__init(r);
		r->type = type;
		r->name = arena_c_string(&t->arena, resource);
		task_list_add(&t->arena, changes, r);
	}
	weir__alter_config__init(c);
	c->name = arena_c_string(&t->arena, str_of(name));
	c->value = arena_c_string(&t->arena, value);
	c->op = c->value ? WEIR__CONFIG_OP__CONFIG_SET : WEIR__CONFIG_OP__CONFIG_DELETE;
	configs = (Weir__AlterConfig **)arena_must(&t->arena, sizeof(Weir__AlterConfig *) *
								      (r->n_configs + 1));
	for (size_t i = 0; i < r->n_configs; i++)
		configs[i] = r->configs[i];
	configs[r->n_configs++] = c;
	r->configs = configs;
}

static void on_configs_altered(struct task_call *c, const void *response)
{
	const Weir__Response *r = response;

	if (!r || r->body_case != WEIR__RESPONSE__BODY_CONFIGS) {
		c->task->source_problem =
			task_note(c->task, MIRROR_NOTE_PROBLEM, STR("controller"),
				  "configs cannot be stored here: %.*s", STR_ARG(c->ctl.message));
		return;
	}
	for (size_t i = 0; i < r->configs->n_resources; i++) {
		const Weir__ConfigResult *result = r->configs->resources[i];

		if (result->code != KERR_NONE)
			task_note(c->task, MIRROR_NOTE_CAUTION,
				  arena_printf(&c->arena, "configs of %s", result->name),
				  "the configs of %.200s cannot be stored here: %s", result->name,
				  result->message ? result->message : kerr_text(result->code));
	}
}

void mirror_alter_configs(struct mirror_task *t, const struct task_list *changes)
{
	for (int32_t i = 0; i < changes->n;) {
		Weir__AlterConfigsResource *resources[SYNC_CHANGES_MAX];
		Weir__AlterConfigs alter = WEIR__ALTER_CONFIGS__INIT;
		Weir__Request request = WEIR__REQUEST__INIT;

		while (alter.n_resources < SYNC_CHANGES_MAX && i < changes->n)
			resources[alter.n_resources++] = changes->v[i++];
		alter.resources = resources;
		request.body_case = WEIR__REQUEST__BODY_ALTER_CONFIGS;
		request.alter_configs = &alter;
		task_send_controller(task_call_new(t, on_configs_altered, NULL), &request);
	}
}
