/* offsets.c - sends offsets to the group coordinators here (broker/coord/group/mirrored_offsets.h).
 * Each partition of __consumer_offsets gets its own requests. */
#include "broker/coord/kinds.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/round.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/weir_mirror_offsets.h"

#define GROUPS_MAX 500                  /* in one request */
#define RECORD_BYTES ((size_t)80)       /* about, without its texts */
#define BATCH_BYTES ((size_t)256 << 10) /* a request ends after the group that exceeds it */
#define PIPELINED 4                     /* requests in flight, and so built in one turn */
#define RESEND_MS 60000
#define RESEND_USED_MS 3000 /* for a group whose offsets were skipped */

typedef struct weir_mirror_offsets_request offsets_request;
typedef struct weir_mirror_offsets_request_group request_group;

static void note_failure(struct mirror_task *t, int32_t partition, int code)
{
	struct mirror_round *round = t->round;

	round->offsets_problem = task_note(t, MIRROR_NOTE_PROBLEM, STR("coordinators"),
					   "offsets cannot be stored in %s-%d here: %s",
					   GROUP_TOPIC_NAME, partition, kerr_name(code));
}

static offsets_request *begin_request(struct task_call *c, int32_t partition)
{
	offsets_request *request = TASK_NEW(c, weir_mirror_offsets_request, 1);

	request->mirror = str_of(c->task->mirror->name);
	request->manager = c->task->manager->shard->broker->conf->node_id;
	request->partition = partition;
	return request;
}

/* Without the topic or a leader it goes to this broker, which creates the topic or refuses. */
static void send_request(struct task_call *c, const offsets_request *request)
{
	const struct image_topic *home = image_topic_named(c->task->image, COORD_TOPIC);
	int32_t leader = home ? image_partition(home, request->partition)->leader : -1;

	task_send_broker(c, leader >= 0 ? leader : request->manager, API_WEIR_MIRROR_OFFSETS,
			 request);
}

static bool check_response(struct task_call *c, const struct weir_mirror_offsets_response *r)
{
	const offsets_request *request = c->request;

	if (r && r->error_code == KERR_NONE && r->n_groups == request->n_groups)
		return true;
	note_failure(c->task, request->partition, r ? r->error_code : KERR_NETWORK_EXCEPTION);
	return false;
}

/* ---- the source's offsets -------------------------------------------------------------------- */

/* Returns false if the offset is not sent now. */
static bool choose_commit(struct mirror_task *t, const struct source_group *g,
			  struct mirror_offset *o, const struct image_topic *copy,
			  struct mirror_commit *out)
{
	struct round_topic *topic = round_find_topic(t, o->topic_id);
	const struct switch_partition *p;

	*out = (struct mirror_commit){ -1, -1 };
	/* If a group has vanished with its topic, the source may have lost both. */
	if (!topic || !topic->is_confirmed || o->partition >= copy->n_partitions)
		return false;
	if (g->is_gone)
		return !g->is_share && mirror_topic_is_read_only(copy);
	if (!round_sends_offset(t, topic, g, o))
		return false;
	p = &topic->partitions[o->partition];
	if (mirror_topic_is_promoted(copy))
		out->offset = i64_min(o->offset,
				      image_partition(copy, o->partition)->mirroring.copied_end);
	else if (p->has_status && (!p->is_unchecked || p->high_watermark == 0))
		*out = mirror_offset_clamp(o, p);
	else
		return false;
	o->is_diverged = p->state == MIRROR_PARTITION_DIVERGED;
	if (out->offset != o->stored || o->stored_for != topic->version)
		return true;
	topic->n_unstored--; /* the copy has not grown since it was clamped */
	return false;
}

/* Returns about how many bytes the group's records have. */
static size_t fill_group(struct task_call *c, struct source_group *g, request_group *out)
{
	size_t bytes = 0;

	out->group_id = g->id;
	out->is_share = g->is_share;
	out->offsets = TASK_NEW(c, weir_mirror_offsets_request_offset, g->offsets.n);
	for (int32_t i = 0; i < g->offsets.n; i++) {
		struct mirror_offset *o = &g->offsets.v[i];
		const struct image_topic *copy = image_topic_by_id(c->task->image, o->topic_id);
		struct mirror_commit commit;

		if (!choose_commit(c->task, g, o, copy, &commit))
			continue;
		out->offsets[out->n_offsets++] = (struct weir_mirror_offsets_request_offset){
			.topic_id = o->topic_id,
			.generation = copy->mirror->generation,
			.partition = o->partition,
			.offset = g->is_share ? -1 : commit.offset,
			.start_offset = g->is_share ? commit.offset : 0,
			.leader_epoch = commit.leader_epoch,
			.metadata = o->metadata,
			.has_moved = o->has_moved,
		};
		bytes += RECORD_BYTES + g->id.n + copy->name.n + o->metadata.n;
	}
	if (g->is_gone && out->n_offsets == 0)
		mirror_offsets_fini(&g->offsets);
	return bytes;
}

static void take_stored(struct mirror_task *t, const request_group *sent,
			const struct weir_mirror_offsets_response_group *result,
			bool has_share_support)
{
	struct source_group *g = strmap_find(&t->manager->source_groups, sent->group_id);
	int64_t now_ms = env_mono_ms(t->manager->env);

	if (!sent->is_share && sent->offsets[0].offset < 0) {
		mirror_offsets_fini(&g->offsets);
		return;
	}
	if (now_ms >= g->resend_ms) { /* all of its offsets were sent */
		g->resend_ms = now_ms + RESEND_MS;
		g->is_used_here = g->is_ahead_here = g->is_behind_here = false;
	}
	g->is_used_here |= result->is_read;
	g->is_ahead_here |= result->is_ahead;
	g->is_behind_here |= result->is_behind;
	g->is_refused_here = result->is_refused || (sent->is_share && !has_share_support);
	groups_note_skipped(t, g);
	if (g->is_used_here || g->is_ahead_here || g->is_behind_here || g->is_refused_here)
		g->resend_ms = i64_min(g->resend_ms, now_ms + RESEND_USED_MS);
	for (int32_t i = 0; i < sent->n_offsets; i++) {
		const struct weir_mirror_offsets_request_offset *s = &sent->offsets[i];
		struct mirror_offset *o =
			mirror_offsets_find(&g->offsets, s->topic_id, s->partition);
		struct round_topic *topic = round_find_topic(t, s->topic_id);

		topic->n_unstored--;
		if (!o)
			continue;
		o->stored = sent->is_share ? s->start_offset : s->offset;
		o->stored_for = topic->version;
		o->has_moved = false;
	}
}

static void store_next_groups(struct mirror_task *, struct task_queue *partitions,
			      struct task_queue *groups);

struct position {
	struct task_queue *partitions, *groups;
};

static void on_stored(struct task_call *c, const void *response)
{
	const struct weir_mirror_offsets_response *r = response;
	const offsets_request *request = c->request;
	const struct position *at = c->arg;
	bool is_ok = check_response(c, r);

	for (int32_t i = 0; is_ok && i < r->n_groups; i++) {
		struct mirror_manager *m = c->task->manager;
		struct source_group *g =
			strmap_find(&m->source_groups, request->groups[i].group_id);
		int code = r->groups[i].error_code;

		g->old_coordinator_until_ms =
			r->has_share_support ? 0 : env_mono_ms(m->env) + RESEND_MS;
		if (code == KERR_NONE)
			take_stored(c->task, &request->groups[i], &r->groups[i],
				    r->has_share_support);
		else
			note_failure(c->task, request->partition, code);
	}
	store_next_groups(c->task, at->partitions, is_ok ? at->groups : NULL);
}

/* Continues with the groups of one partition, or else takes the next partition. */
static void store_next_groups(struct mirror_task *t, struct task_queue *partitions,
			      struct task_queue *groups)
{
	struct task_call *c = task_call_new(t, on_stored, NULL);
	request_group *filled = TASK_NEW(c, weir_mirror_offsets_request_group, GROUPS_MAX);
	struct position *at = c->arg = arena_must(&c->arena, sizeof(*at));
	offsets_request *request;
	size_t bytes = 0;
	int32_t n = 0;

	while (n < GROUPS_MAX && bytes < BATCH_BYTES) {
		struct source_group *g = groups ? task_dequeue(groups) : NULL;

		if (g) {
			bytes += fill_group(c, g, &filled[n]);
			n += filled[n].n_offsets > 0;
		} else if (n > 0 || !(groups = task_dequeue(partitions))) {
			break;
		}
	}
	if (n == 0) {
		task_call_free(c);
		return;
	}
	*at = (struct position){ partitions, groups };
	request = begin_request(c, groups->key);
	request->groups = filled;
	request->n_groups = n;
	send_request(c, request);
}

void offsets_store(struct mirror_task *t)
{
	struct task_queue *partitions = arena_must(&t->arena, sizeof(*partitions));
	const struct mirror_round *round = t->round;

	partitions->items = round->local_queues;
	for (int i = 0; i < PIPELINED; i++)
		store_next_groups(t, partitions, NULL);
}

/* ---- all offsets here ------------------------------------------------------------------------ */

static void limit_partition(struct mirror_task *, int32_t partition,
			    struct weir_mirror_offsets_request_limit *);

static void on_limited(struct task_call *c, const void *response)
{
	const offsets_request *request = c->request;
	const struct mirror_round *round = c->task->round;

	if (check_response(c, response)) {
		limit_partition(c->task, request->partition + PIPELINED, request->limits);
		return;
	}
	for (int32_t i = 0; i < round->limited.n; i++)
		((struct round_topic *)round->limited.v[i])->is_limited = false;
}

static void limit_partition(struct mirror_task *t, int32_t partition,
			    struct weir_mirror_offsets_request_limit *limits)
{
	const struct image_topic *home = image_topic_named(t->image, COORD_TOPIC);
	const struct mirror_round *round = t->round;
	offsets_request *request;
	struct task_call *c;

	if (!home || partition >= home->n_partitions)
		return;
	c = task_call_new(t, on_limited, NULL);
	request = begin_request(c, partition);
	request->limits = limits;
	request->n_limits = round->limited.n;
	send_request(c, request);
}

/* Offsets can lie beyond the log after a truncation, also those of groups that the source lacks. */
void offsets_limit(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;
	struct weir_mirror_offsets_request_limit *limits =
		schema_new(&weir_mirror_offsets_request_limit_schema, &t->arena, round->limited.n);

	for (int32_t i = 0; i < round->limited.n; i++) {
		struct round_topic *topic = round->limited.v[i];
		struct weir_mirror_offsets_request_limit *l = &limits[i];

		topic->is_limited = true; /* until a request fails */
		l->topic_id = topic->copy->id;
		l->generation = topic->copy->mirror->generation;
		l->n_ends = topic->copy->n_partitions;
		l->ends = arena_must(&t->arena, sizeof(*l->ends) * (size_t)l->n_ends);
		for (int32_t j = 0; j < l->n_ends; j++)
			l->ends[j] = topic->partitions[j].log_end;
	}
	for (int32_t i = 0; i < PIPELINED && round->limited.n > 0; i++)
		limit_partition(t, i, limits);
}
