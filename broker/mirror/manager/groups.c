/* groups.c - the broker that lists a group is its coordinator.  A known group that no broker lists
 * may only be moving, so its coordinator is looked up: only that one can say that it is gone. */
#include "broker/coord/kinds.h"
#include "broker/mirror/core/topic_rules.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/round.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/describe_share_group_offsets.h"
#include "kafka/find_coordinator.h"
#include "kafka/list_groups.h"
#include "kafka/offset_fetch.h"

#define GROUPS_MAX 200000
#define FETCHED_MAX 100 /* groups in one OffsetFetch, from version 8 on */
#define PIPELINED 8     /* requests to one broker: before version 8 each group needs its own */

static void free_group(struct source_group *g)
{
	mirror_offsets_fini(&g->offsets);
	mem_free(g->configs);
	mem_free(g);
}

void groups_forget_all(struct mirror_manager *m)
{
	STRMAP_FOR (slot, &m->source_groups)
		free_group(slot->value);
	strmap_fini(&m->source_groups);
}

static void note_failure(struct mirror_task *t, const struct source_group *g, int code)
{
	struct mirror_round *round = t->round;

	if (code == KERR_GROUP_AUTHORIZATION_FAILED)
		round->offsets_problem = task_note(
			t, MIRROR_NOTE_PROBLEM, STR("denied groups"),
			"the source denies DESCRIBE on group %.*s to the mirror's user: "
			"grant it, or leave the group out with weir mirror alter --groups",
			SHOWN_ID(g));
	else
		round->offsets_problem =
			task_note(t, MIRROR_NOTE_PROBLEM, STR("source groups"),
				  "the source does not return the offsets of group %.*s: %s",
				  SHOWN_ID(g), kerr_name(code));
}

void groups_note_skipped(struct mirror_task *t, const struct source_group *g)
{
	if (g->is_refused_here)
		task_note(t, MIRROR_NOTE_CAUTION, g->id,
			  "the progress of share group %.*s is not copied: in this cluster a "
			  "consumer group has its id, share groups are disabled, or a broker "
			  "still runs 0.3.0",
			  SHOWN_ID(g));
	else if (g->is_used_here)
		task_note(t, MIRROR_NOTE_CAUTION, g->id,
			  "the offsets of group %.*s are not copied for the topics that its "
			  "members read here",
			  SHOWN_ID(g));
	else if (g->is_ahead_here)
		task_note(t, MIRROR_NOTE_CAUTION, g->id,
			  "group %.*s keeps offsets that it has committed here, beyond those at "
			  "the source. If that was only a test, it will skip records: correct "
			  "them with weir groups reset-offsets",
			  SHOWN_ID(g));
	else if (g->is_behind_here)
		task_note(t, MIRROR_NOTE_CAUTION, g->id,
			  "group %.*s has read a promoted topic further at the source than here. "
			  "Unless you rewound or deleted it here, correct its offsets with weir "
			  "groups reset-offsets",
			  SHOWN_ID(g));
}

static void queue_fetch(struct mirror_task *t, int32_t coordinator, struct source_group *g)
{
	struct mirror_round *round = t->round;

	task_enqueue(t, g->is_share ? &round->share_queues : &round->source_queues, coordinator, g);
}

/* ---- which groups there are ------------------------------------------------------------------ */

static void on_brokers(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;
	struct mirror_round *round = c->task->round;

	if (!mirror_note_brokers(c->task, r)) {
		round->reads_groups = false;
		return;
	}
	for (int32_t i = 0; r->n_topics > 0 && i < r->topics->n_partitions; i++)
		if (r->topics->partitions[i].leader_id < 0)
			round->offsets_problem = "a partition of the source's " GROUP_TOPIC_NAME
						 " has no leader, so groups may be hidden";
}

void groups_list_brokers(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;

	if (round->reads_groups)
		mirror_request_metadata(task_call_new(t, on_brokers, NULL),
					mirror_pick_broker(t->manager), &COORD_TOPIC,
					round->n_promoting > 0);
}

static void take_listed(struct mirror_task *t, int32_t broker,
			const struct list_groups_response_group *in)
{
	struct mirror_manager *m = t->manager;
	struct source_group *g = strmap_find(&m->source_groups, in->group_id);
	struct mirror_round *round = t->round;

	if (!g && !topic_pattern_matches(m->groups, in->group_id))
		return;
	if (!g && m->source_groups.n >= GROUPS_MAX) {
		round->offsets_problem =
			task_note(t, MIRROR_NOTE_PROBLEM, STR("source groups"),
				  "more than %d groups match: narrow the pattern", GROUPS_MAX);
		return;
	}
	if (!g) {
		g = mem_alloc(sizeof(*g) + in->group_id.n);
		g->id = (struct str){ memcpy(g + 1, in->group_id.at, in->group_id.n),
				      in->group_id.n };
		strmap_put(&m->source_groups, g->id, g);
	}
	if (g->is_share != str_eq(in->protocol_type, STR("share"))) {
		g->is_share = !g->is_share;
		mirror_offsets_fini(&g->offsets);
	}
	g->is_listed = true;
	g->has_members = !str_eq(in->group_state, STR("Empty"));
	queue_fetch(t, broker, g);
}

static void on_groups(struct task_call *c, const void *response)
{
	const struct list_groups_response *r = response;
	struct mirror_round *round = c->task->round;

	if (r && r->error_code != KERR_NONE)
		round->offsets_problem =
			task_note(c->task, MIRROR_NOTE_PROBLEM, STR("source groups"),
				  "broker %d of the source does not list its groups: %s",
				  c->source.broker, kerr_name(r->error_code));
	for (int32_t i = 0; r && i < r->n_groups; i++)
		take_listed(c->task, c->source.broker, &r->groups[i]);
}

static void forget_groups(struct mirror_task *t)
{
	struct mirror_manager *m = t->manager;
	struct task_list forgotten = { 0 };

	STRMAP_FOR (slot, &m->source_groups) {
		struct source_group *g = slot->value;

		/* A failover's round may hold the group in a queue. */
		if (!g->is_listed && g->offsets.n == 0 && !m->tasks[TASK_FAILOVER].image)
			task_list_add(&t->arena, &forgotten, g);
		g->is_listed = false;
	}
	for (int32_t i = 0; i < forgotten.n; i++)
		free_group(strmap_remove(&m->source_groups,
					 ((const struct source_group *)forgotten.v[i])->id));
}

void groups_list(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;
	struct mirror_manager *m = t->manager;

	if (!round->reads_groups)
		return;
	forget_groups(t);
	for (int32_t i = 0; i < m->n_brokers; i++) {
		struct task_call *c;

		if (!m->brokers[i].is_listed)
			continue;
		c = task_call_new(t, on_groups, NULL);
		task_send_source(c, m->brokers[i].id, API_LIST_GROUPS, 0, 5,
				 TASK_NEW(c, list_groups_request, 1));
	}
}

struct lookup {
	struct task_queue *queue;
	struct source_group *group;
};

static void find_next_coordinator(struct mirror_task *, struct task_queue *);

static void on_coordinator(struct task_call *c, const void *response)
{
	const struct find_coordinator_response *r = response;
	struct lookup *lookup = c->arg;

	if (!r)
		return;
	if (r->error_code != KERR_NONE)
		note_failure(c->task, lookup->group, r->error_code);
	else
		queue_fetch(c->task, r->node_id, lookup->group);
	find_next_coordinator(c->task, lookup->queue);
}

static void find_next_coordinator(struct mirror_task *t, struct task_queue *queue)
{
	struct source_group *g = task_dequeue(queue);
	struct find_coordinator_request *request;
	struct task_call *c;

	if (!g)
		return;
	c = task_call_new(t, on_coordinator, NULL);
	c->arg = memcpy(arena_must(&c->arena, sizeof(struct lookup)), &(struct lookup){ queue, g },
			sizeof(struct lookup));
	request = TASK_NEW(c, find_coordinator_request, 1);
	request->key = g->id;
	task_send_source(c, queue->key, API_FIND_COORDINATOR, 1, 3, request);
}

void groups_find_unlisted(struct mirror_task *t)
{
	struct task_queue *queue = arena_must(&t->arena, sizeof(*queue));
	const struct mirror_round *round = t->round;

	/* After a failure, the groups of the broker that failed would only fail again. */
	if (!round->reads_groups || t->source_problem)
		return;
	queue->key = mirror_pick_broker(t->manager);
	STRMAP_FOR (slot, &t->manager->source_groups) {
		struct source_group *g = slot->value;

		if (!g->is_listed && g->offsets.n > 0)
			task_list_add(&t->arena, &queue->items, g);
	}
	for (int i = 0; i < PIPELINED; i++)
		find_next_coordinator(t, queue);
}

/* ---- their offsets --------------------------------------------------------------------------- */

/* A group moves with its last topic, so that promotion also waits for the topics before it. */
static bool moves_in_promoted_topic(const struct mirror_task *t, const struct source_group *g)
{
	for (const struct mirror_offset *o = g->offsets.v; o && o < g->offsets.v + g->offsets.n;
	     o++) {
		const struct image_topic *copy = image_topic_by_id(t->image, o->topic_id);

		if (copy && mirror_topic_is_promoted(copy) &&
		    mirror_offset_is_moving(o, g->has_members, env_mono_ms(t->manager->env)))
			return true;
	}
	return false;
}

static void queue_due_offsets(struct mirror_task *t, struct source_group *g)
{
	int64_t now_ms = env_mono_ms(t->manager->env);
	const struct mirror_round *round = t->round;
	bool is_moving = round->n_promoting > 0 && moves_in_promoted_topic(t, g);
	bool is_due = g->is_gone;

	for (int32_t i = 0; i < g->offsets.n; i++) {
		const struct mirror_offset *o = &g->offsets.v[i];
		const struct image_topic *copy = image_topic_by_id(t->image, o->topic_id);
		struct round_topic *topic;

		if (!mirror_owns_topic(t->manager, copy))
			continue;
		topic = round_get_topic(t, copy);
		if (g->is_gone) {
			round_need_topic(t, topic);
			continue;
		}
		if (mirror_topic_is_promoting(copy) &&
		    (is_moving || mirror_offset_is_moving(o, g->has_members, now_ms)))
			topic->moving_group = g->id;
		if (!round_sends_offset(t, topic, g, o))
			continue;
		round_need_topic(t, topic);
		topic->n_unstored++;
		is_due = true;
	}
	if (is_due)
		round_queue_group(t, g);
}

void groups_queue_clamped(struct mirror_task *t)
{
	STRMAP_FOR (slot, &t->manager->source_groups)
		if (!((const struct source_group *)slot->value)->is_gone)
			queue_due_offsets(t, slot->value);
}

/* Returns the number of entries that it has written to `out`. */
static int32_t read_topic(struct mirror_task *t, const struct source_group *g,
			  const struct offset_fetch_response_group_topic *in,
			  struct mirror_offset *out)
{
	const struct image_topic *copy = image_topic_named(t->image, in->name);
	bool is_promoted = copy && mirror_topic_is_promoted(copy);
	/* After a complete round, an offset that is seen for the first time is a new commit. */
	bool has_moved = is_promoted && t->manager->offsets_ms >= 0;
	int32_t n = 0;

	if (!copy || !mirror_owns_topic(t->manager, copy) ||
	    !(is_promoted || mirror_topic_is_read_only(copy)))
		return 0;
	for (int32_t i = 0; i < in->n_partitions; i++) {
		const struct offset_fetch_response_group_partition *p = &in->partitions[i];
		bool is_known = p->error_code == KERR_NONE &&
				(is_promoted || mirror_state_follows(copy->mirror->state));

		if (p->error_code != KERR_NONE && p->error_code != KERR_UNSTABLE_OFFSET_COMMIT)
			note_failure(t, g, p->error_code);
		if (p->partition_index < 0 ||
		    (p->error_code == KERR_NONE && p->committed_offset < 0))
			continue;
		out[n++] = (struct mirror_offset){ .topic_id = copy->id,
						   .partition = p->partition_index,
						   .leader_epoch = p->committed_leader_epoch,
						   .offset = is_known ? p->committed_offset : -1,
						   .metadata = p->metadata,
						   .has_moved = has_moved };
	}
	return n;
}

static void take_offsets(struct task_call *c, const struct offset_fetch_response_group *in)
{
	struct mirror_task *t = c->task;
	struct source_group *g = strmap_find(&t->manager->source_groups, in->group_id);
	int64_t now_ms = env_mono_ms(t->manager->env);
	struct mirror_offset *fetched;
	int32_t n = 0;

	if (!g)
		return;
	if (in->error_code != KERR_NONE && in->error_code != KERR_GROUP_ID_NOT_FOUND) {
		note_failure(t, g, in->error_code);
		return;
	}
	g->is_gone = !g->is_listed && in->n_topics <= 0;
	if (g->is_gone) {
		queue_due_offsets(t, g);
		return;
	}
	for (int32_t i = 0; i < in->n_topics; i++)
		n += in->topics[i].n_partitions;
	fetched = mem_alloc(sizeof(*fetched) * ((size_t)n + 1));
	n = 0;
	for (int32_t i = 0; i < in->n_topics; i++)
		n += read_topic(t, g, &in->topics[i], fetched + n);
	mirror_offsets_update(&g->offsets, fetched, n, now_ms);
	mem_free(fetched);
	for (int32_t i = 0; i < g->offsets.n && now_ms >= g->resend_ms; i++)
		g->offsets.v[i].stored_for = 0;
	if (g->offsets.n > 0)
		groups_note_skipped(t, g);
	queue_due_offsets(t, g);
}

/* Before version 8 the response is that of one group, in structs of other names. */
static struct offset_fetch_response_group convert_response(struct task_call *c,
							   const struct offset_fetch_response *r)
{
	const struct offset_fetch_request *request = c->request;
	struct offset_fetch_response_group out = {
		.group_id = request->group_id,
		.error_code = r->error_code,
		.topics = TASK_NEW(c, offset_fetch_response_group_topic, r->n_topics),
		.n_topics = r->n_topics,
	};

	for (int32_t i = 0; i < r->n_topics; i++) {
		const struct offset_fetch_response_topic *from = &r->topics[i];
		struct offset_fetch_response_group_topic *to = &out.topics[i];

		to->name = from->name;
		to->n_partitions = from->n_partitions;
		to->partitions =
			TASK_NEW(c, offset_fetch_response_group_partition, to->n_partitions);
		for (int32_t j = 0; j < from->n_partitions; j++)
			to->partitions[j] = (struct offset_fetch_response_group_partition){
				.partition_index = from->partitions[j].partition_index,
				.committed_offset = from->partitions[j].committed_offset,
				.committed_leader_epoch =
					from->partitions[j].committed_leader_epoch,
				.metadata = from->partitions[j].metadata,
				.error_code = from->partitions[j].error_code,
			};
	}
	return out;
}

static void fetch_next_offsets(struct mirror_task *, struct task_queue *);

static void on_offsets(struct task_call *c, const void *response)
{
	const struct offset_fetch_request *request = c->request;
	const struct offset_fetch_response *r = response;
	struct mirror_round *round = c->task->round;
	struct offset_fetch_response_group one;

	if (!r)
		return;
	if (c->source.version < 8) {
		one = convert_response(c, r);
		take_offsets(c, &one);
	} else if (r->n_groups != request->n_groups) {
		round->offsets_problem = "the source leaves groups out of its OffsetFetch response";
	}
	for (int32_t i = 0; i < r->n_groups; i++)
		take_offsets(c, &r->groups[i]);
	fetch_next_offsets(c->task, c->arg);
}

static const void *build_fetch(struct source_call *call, int16_t version)
{
	struct task_call *c = CONTAINER_OF(call, struct task_call, source);
	struct offset_fetch_request *request = (void *)(uintptr_t)c->request;
	const struct source_group *g;

	while (version >= 8 && request->n_groups < FETCHED_MAX && (g = task_dequeue(c->arg)))
		request->groups[request->n_groups++].group_id = g->id;
	for (int32_t i = 0; i < request->n_groups; i++)
		request->groups[i].n_topics = -1;
	return request;
}

static void fetch_next_offsets(struct mirror_task *t, struct task_queue *queue)
{
	const struct source_group *g = task_dequeue(queue);
	struct offset_fetch_request *request;
	struct task_call *c;

	if (!g)
		return;
	c = task_call_new(t, on_offsets, queue);
	request = TASK_NEW(c, offset_fetch_request, 1);
	request->require_stable = true;
	request->n_topics = -1;
	request->groups = TASK_NEW(c, offset_fetch_request_group, FETCHED_MAX);
	request->groups[request->n_groups++].group_id = request->group_id = g->id;
	c->source.build = build_fetch;
	task_send_source(c, queue->key, API_OFFSET_FETCH, 7, 9, request);
}

/* ---- share groups ---------------------------------------------------------------------------- */

/* From here on, start offsets are handled as committed offsets without an epoch. */
static void take_start_offsets(struct task_call *c, struct source_group *g,
			       const struct describe_share_group_offsets_response_group *in)
{
	struct mirror_task *t = c->task;
	struct mirror_round *round = t->round;
	struct offset_fetch_response_group out = {
		.group_id = g->id,
		.error_code = in->error_code,
		.topics = TASK_NEW(c, offset_fetch_response_group_topic, in->n_topics),
		.n_topics = in->n_topics,
	};

	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct describe_share_group_offsets_response_topic *from = &in->topics[i];
		const struct image_topic *copy = image_topic_named(t->image, from->topic_name);
		struct offset_fetch_response_group_topic *to = &out.topics[i];

		if (mirror_owns_topic(t->manager, copy) &&
		    mirror_state_follows(copy->mirror->state))
			task_enqueue(t, &round->config_queues, c->source.broker, g);
		to->name = from->topic_name;
		to->n_partitions = from->n_partitions;
		to->partitions =
			TASK_NEW(c, offset_fetch_response_group_partition, to->n_partitions);
		for (int32_t j = 0; j < from->n_partitions; j++)
			to->partitions[j] = (struct offset_fetch_response_group_partition){
				.partition_index = from->partitions[j].partition_index,
				.committed_offset = from->partitions[j].start_offset,
				.committed_leader_epoch = -1,
				.error_code = from->partitions[j].error_code,
			};
	}
	take_offsets(c, &out);
}

static void fetch_next_start_offsets(struct mirror_task *, struct task_queue *);

static void on_start_offsets(struct task_call *c, const void *response)
{
	const struct describe_share_group_offsets_request *request = c->request;
	const struct describe_share_group_offsets_response *r = response;
	struct source_group *g =
		strmap_find(&c->task->manager->source_groups, request->groups->group_id);

	if (!r)
		return;
	if (r->n_groups != 1)
		note_failure(c->task, g, KERR_UNKNOWN_SERVER_ERROR);
	else if (r->groups->error_code == KERR_UNSUPPORTED_VERSION)
		task_note(c->task, MIRROR_NOTE_CAUTION, g->id,
			  "the progress of share group %.*s is not copied: share groups are "
			  "disabled at the source",
			  SHOWN_ID(g));
	else
		take_start_offsets(c, g, r->groups);
	fetch_next_start_offsets(c->task, c->arg);
}

/* One group at a time, because a source limits the partitions of a response. */
static void fetch_next_start_offsets(struct mirror_task *t, struct task_queue *queue)
{
	const struct source_group *g = task_dequeue(queue);
	struct describe_share_group_offsets_request *request;
	struct task_call *c;

	if (!g)
		return;
	c = task_call_new(t, on_start_offsets, queue);
	request = TASK_NEW(c, describe_share_group_offsets_request, 1);
	request->groups = TASK_NEW(c, describe_share_group_offsets_request_group, 1);
	request->n_groups = 1;
	request->groups->group_id = g->id;
	request->groups->n_topics = -1;
	task_send_source(c, queue->key, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, 1, request);
}

void groups_fetch_offsets(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;

	for (int32_t i = 0; i < round->source_queues.n; i++)
		for (int j = 0; j < PIPELINED; j++)
			fetch_next_offsets(t, round->source_queues.v[i]);
	for (int32_t i = 0; i < round->share_queues.n; i++)
		for (int j = 0; j < PIPELINED; j++)
			fetch_next_start_offsets(t, round->share_queues.v[i]);
}
