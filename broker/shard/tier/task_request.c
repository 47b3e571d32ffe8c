/* task_request.c - sends a task's AlterTier requests, one at a time.  Their effect is taken from
 * the image; a response only decides when to retry. */
#include "broker/shard/base/ctl.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tier/task_priv.h"
#include "common/base/log.h"
#include "common/base/uuid_pb.h"

#define TIMEOUT_MS 5000
#define RESEND_MS 500
#define RESEND_REFUSED_MS 5000
#define RESPONSE_BYTES_MAX ((size_t)64 << 10)

static_assert((int)TIER_KEEP == (int)WEIR__TIER_ACTION__TIER_KEEP, "the enums are the same");

struct task_request {
	struct ctl_call call;
	struct arena arena;
	Weir__Request request;
	Weir__AlterTier body;
	uint64_t removed_ids[TIER_DELETE_BATCH];
	struct str topic; /* in the arena */
	const char *reason;
	enum tier_action action;
};

void task_free_request(struct tier_task *t)
{
	if (t->request) {
		arena_fini(&t->request->arena);
		mem_free(t->request->body.open_txns);
	}
	mem_free(t->request);
	t->request = NULL;
	task_release_slot(t, WORK_REQUEST);
}

/* The other errors end with the next image or the next controller. */
static bool is_refusal(int32_t code)
{
	return code == KERR_INVALID_REQUEST || code == KERR_POLICY_VIOLATION ||
	       code == KERR_THROTTLING_QUOTA_EXCEEDED || code == KERR_UNSUPPORTED_VERSION;
}

static void note_refusal(struct tier_task *t, const struct ctl_call *c)
{
	int64_t now_ms = env_mono_ms(t->shard->env);

	if (c->code != t->last_code)
		log_warn("tier", "the controller refuses to change the remote log",
			 F_STR("topic", t->request->topic), F_I64("partition", t->partition),
			 F_STR("why", c->message));
	/* These give their slot up, and let a trim go first. */
	if (t->request->action == TIER_BEGIN || t->request->action == TIER_COMMIT) {
		tier_note_failure(&t->state.uploads, now_ms + RESEND_MS);
		task_cancel_upload(t);
	} else if (t->request->action == TIER_FORGET) {
		tier_note_failure(&t->state.deletions, now_ms + RESEND_MS);
		task_drop_removal(t);
	} else {
		t->resend_ms = now_ms + RESEND_REFUSED_MS;
	}
}

static void on_response(struct ctl_call *c)
{
	struct tier_task *t = c->arg;
	const struct task_request *r = t->request;

	if (c->code == KERR_NONE && r->reason)
		log_info("discard", "records removed from the remote log", F_STR("topic", r->topic),
			 F_I64("partition", t->partition), F_Z("reason", r->reason),
			 F_I64("to", r->body.offset), F_I64("keep_ms", r->body.keep_ms));
	t->resend_ms = env_mono_ms(t->shard->env) + RESEND_MS;
	if (is_refusal(c->code))
		note_refusal(t, c);
	t->last_code = c->code;
	task_free_request(t);
	task_schedule(t);
}

static void describe_upload(Weir__AlterTier *m, const struct upload *u)
{
	m->has_id = m->has_description = true;
	m->id = u->object.id;
	m->description = u->description;
	m->has_offset = m->has_bytes = m->has_max_timestamp_ms = m->has_last_epoch = u->span.n > 0;
	m->offset = u->index.log_end;
	m->bytes = (int32_t)u->span.n;
	m->max_timestamp_ms = u->max_timestamp_ms;
	m->last_epoch = u->last_epoch;
	m->open_txns = remote_txns_copy(u->open_txns, NULL); /* the upload may be freed first */
}

static void fill_action(struct tier_task *t, const struct tier_facts *f, enum tier_action action)
{
	struct task_request *r = t->request;
	Weir__AlterTier *m = &r->body;

	r->action = action;
	m->action = (Weir__TierAction)action;
	if (action == TIER_OPEN) {
		m->has_store_id = true;
		m->store_id = f->store_id;
	} else if (action == TIER_BEGIN) {
		if (t->state.nonce == 0) {
			t->state.nonce = 1 + (uint32_t)prng_below(&t->shard->env->prng, UINT32_MAX);
			t->begun_ms = f->mono_ms;
		}
		m->has_nonce = true;
		m->nonce = t->state.nonce;
	} else if (action == TIER_COMMIT) {
		describe_upload(m, t->upload);
	} else if (action == TIER_FORGET) {
		m->removed_ids = memcpy(r->removed_ids, t->removal->ids, sizeof(r->removed_ids));
		m->n_removed_ids = (size_t)t->removal->n_removed;
	}
}

static void send_request(struct tier_task *t, const struct tier_facts *f, struct tier_request plan)
{
	struct shard *s = t->shard;
	const struct image_broker *self = image_broker(s->image, s->broker->conf->node_id);
	struct task_request *r = t->request = mem_alloc(sizeof(*r));
	Weir__AlterTier *m = &r->body;

	weir__alter_tier__init(m);
	m->broker = s->broker->conf->node_id;
	m->broker_epoch = self ? self->epoch : -1;
	m->topic_id = uuid_bytes(&t->topic_id);
	m->partition = t->partition;
	m->leader_epoch = t->p ? t->p->replica.leader_epoch : -1;
	m->version = t->sent_version = f->remote->version;
	m->has_offset = m->has_keep_ms = true;
	m->offset = plan.offset;
	m->keep_ms = plan.keep_ms;
	fill_action(t, f, plan.action);
	weir__request__init(&r->request);
	r->request.body_case = WEIR__REQUEST__BODY_ALTER_TIER;
	r->request.alter_tier = m;
	arena_init(&r->arena, RESPONSE_BYTES_MAX);
	r->topic = arena_str(&r->arena, tier_get_topic_name(f));
	r->reason = plan.reason;
	/* The version makes a repetition harmless, so the controller need not keep the response. */
	r->call = (struct ctl_call){ .request = &r->request,
				     .timeout_ms = TIMEOUT_MS,
				     .is_look = true,
				     .arena = &r->arena,
				     .done = on_response,
				     .arg = t };
	ctl_ask(s, &r->call);
}

static void note_retention_done(struct tier_task *t, const struct tier_facts *f)
{
	const struct retention_limits *current = &t->p->former_retention.current;

	t->state.is_tail_due = false;
	former_retention_note_run(t->p, f->retention.ms == current->ms &&
						f->retention.bytes == current->bytes);
}

void task_step_request(struct tier_task *t, const struct tier_facts *f)
{
	struct tier_request plan;

	if (t->request || (t->sent_version == f->remote->version && f->mono_ms < t->resend_ms))
		return;
	plan = tier_plan_request(&t->state, f);
	if (!plan.action) {
		task_release_slot(t, WORK_REQUEST);
		if (t->p && t->state.is_tail_due && !f->local.lacks_times)
			note_retention_done(t, f);
	} else if (f->has_upload_slot || f->is_uploaded || f->has_deleted ||
		   task_take_slot(t, WORK_REQUEST)) {
		send_request(t, f, plan);
	}
}
