/* switches.c - gathers the facts for switch_rules.h, and sends its decisions to the controller. */
#include "broker/mirror/core/topic_rules.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/round.h"
#include "broker/mirror/manager/topics.h"
#include "common/client/routes.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/list_offsets.h"
#include "kafka/weir_mirror_status.h"

#define PAUSE_MS 1000
#define PAUSE_SWITCHING_MS 300
#define PAUSE_MAX_MS 10000
#define SECOND_OPINION_MS 5000 /* a dead host delays a promotion by this much */
#define LATEST_OFFSET (-1)
#define CONSUMER (-1) /* as a replica id: ListOffsets returns the high watermark */
#define DEBUGGER (-2) /* it returns the log's end */

/* Of a topic that is or was being switched, or that was truncated. */
struct topic_memory {
	struct uuid id;
	struct switch_memory rules;
	uint64_t limited_version;
};

static struct topic_memory *get_memory(struct mirror_manager *m, struct uuid id)
{
	struct topic_memory *memory = map_find(&m->switches, partition_key(id, 0));

	if (!memory) {
		memory = mem_alloc(sizeof(*memory));
		memory->id = id;
		map_put(&m->switches, partition_key(id, 0), memory);
	}
	return memory;
}

static void forget_topics(struct mirror_task *t)
{
	struct mirror_manager *m = t->manager;
	struct task_list keys = { 0 };

	MAP_FOR (slot, &m->switches) {
		struct topic_memory *memory = slot->value;
		const struct image_topic *copy = image_topic_by_id(t->image, memory->id);

		if (!copy || !mirror_topic_is_read_only(copy))
			task_list_add(&t->arena, &keys, &memory->id);
	}
	for (int32_t i = 0; i < keys.n; i++)
		mem_free(map_remove(&m->switches, partition_key(*(struct uuid *)keys.v[i], 0)));
}

void switches_free(struct mirror_manager *m)
{
	MAP_FOR (slot, &m->switches)
		mem_free(slot->value);
	map_fini(&m->switches);
}

/* ---- the topics of a round ------------------------------------------------------------------- */

static struct mirror_round *begin_round(struct mirror_task *t)
{
	struct mirror_round *round = t->round = arena_must(&t->arena, sizeof(*round));

	round->by_index = (struct round_topic **)arena_must(
		&t->arena, sizeof(struct round_topic *) * ((size_t)t->image->n_topics + 1));
	return round;
}

static void add_switch(struct mirror_task *t, const struct image_topic *copy)
{
	struct round_topic *topic = round_get_topic(t, copy);

	topic->is_switching = true;
	round_need_topic(t, topic);
}

/* Whether offsets here may still lie beyond the end that a truncation has left. */
static bool is_newly_truncated(struct mirror_task *t, const struct image_topic *copy)
{
	for (int32_t i = 0; i < copy->n_partitions; i++)
		if (image_partition(copy, i)->mirroring.has_truncation)
			return get_memory(t->manager, copy->id)->limited_version !=
			       round_get_topic(t, copy)->version;
	return false;
}

static void begin_offsets(struct mirror_task *t)
{
	struct mirror_round *round = begin_round(t);
	struct mirror_manager *m = t->manager;

	forget_topics(t);
	for (int32_t i = 0; i < t->image->n_topics; i++) {
		const struct image_topic *copy = image_topic_at(t->image, i);

		if (!mirror_owns_topic(m, copy) || !mirror_state_follows(copy->mirror->state))
			continue;
		round->reads_groups = m->groups && !t->mirror->is_paused;
		round->n_promoting += mirror_topic_is_promoting(copy);
		if (mirror_topic_is_promoting(copy))
			add_switch(t, copy);
		else if (is_newly_truncated(t, copy))
			round_need_topic(t, round_get_topic(t, copy));
	}
	if (t->mirror->is_paused)
		t->source_problem = "the mirror is paused";
	if (m->pattern_problem[0])
		round->offsets_problem = m->pattern_problem;
	t->pause_ms = i64_min((round->n_promoting ? PAUSE_SWITCHING_MS : PAUSE_MS) +
				      ((int64_t)m->source_groups.n + round->n_promoting) / 4,
			      PAUSE_MAX_MS);
}

static void begin_failover(struct mirror_task *t)
{
	struct mirror_round *round = begin_round(t);

	round->is_failover = true;
	for (int32_t i = 0; i < t->image->n_topics; i++) {
		const struct image_topic *copy = image_topic_at(t->image, i);

		if (!mirror_owns_topic(t->manager, copy) ||
		    copy->mirror->state != TOPIC_STATE(FAILING_OVER))
			continue;
		add_switch(t, copy);
		round_get_topic(t, copy)->is_confirmed = true;
	}
	if (round->topics.n > 0)
		t->pause_ms = PAUSE_SWITCHING_MS;
	else
		task_skip_steps(t);
}

static void on_confirmation(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;
	struct mirror_round *round = c->task->round;

	if (!mirror_note_brokers(c->task, r))
		return;
	for (int32_t i = 0; i < r->n_topics; i++) {
		const struct metadata_response_topic *in = &r->topics[i];
		struct round_topic *topic = round_find_named(c->task, in->name);

		if (!topic || mirror_sight_topic(topic->copy, in) != SIGHTING_SAME)
			continue;
		topic->is_confirmed = true;
		topic->has_source_partitions = in->n_partitions == topic->copy->n_partitions;
		for (int32_t j = 0; j < topic->copy->n_partitions; j++)
			topic->source_leaders[j] = -1;
		for (int32_t j = 0; j < in->n_partitions; j++) {
			int32_t index = in->partitions[j].partition_index;

			if (!image_partition(topic->copy, index))
				continue;
			topic->source_leaders[index] = in->partitions[j].leader_id;
			topic->source_epochs[index] = in->partitions[j].leader_epoch;
		}
		if (topic->copy->mirror->state == TOPIC_STATE(STOPPING))
			round->doubts_leaders |= routes_omits_replica(r, in);
	}
}

static void request_round_topics(struct task_call *c, int32_t broker)
{
	const struct mirror_round *round = c->task->round;
	struct str *names = arena_must(&c->arena, sizeof(*names) * (size_t)round->topics.n);

	for (int32_t i = 0; i < round->topics.n; i++)
		names[i] = ((const struct round_topic *)round->topics.v[i])->copy->name;
	mirror_request_metadata(c, broker, names, round->topics.n);
}

/* Offsets are read by the topic's name: they might be those of a recreated topic. */
static void confirm_topics(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;

	if (round->topics.n == 0 || t->mirror->is_paused ||
	    (t->source_problem && round->local_queues.n == 0))
		return;
	request_round_topics(task_call_new(t, on_confirmation, NULL),
			     mirror_pick_broker(t->manager));
}

/* ---- the ends here --------------------------------------------------------------------------- */

/* After an election at the source, its offsets may name other records than the copy's.  A topic
 * that no longer fetches was compared before it stopped. */
static bool may_have_diverged(const struct round_topic *topic,
			      const struct weir_mirror_status_response_partition *in)
{
	Weir__MirrorTopicState state = topic->copy->mirror->state;

	if (state != TOPIC_STATE(ACTIVE) && state != TOPIC_STATE(DRAINING))
		return false;
	return in->is_unchecked || in->state == MIRROR_PARTITION_IDLE ||
	       in->source_epoch < topic->source_epochs[in->partition];
}

static void take_status(struct mirror_task *t, struct round_topic *topic,
			const struct weir_mirror_status_response_partition *in)
{
	const struct image_partition *known = image_partition(topic->copy, in->partition);

	if (!known || known->leader_epoch != in->leader_epoch)
		return;
	topic->partitions[in->partition] = (struct switch_partition){
		.has_status = true,
		.is_settled = in->is_settled,
		.state = (enum mirror_partition_state)(uint8_t)in->state,
		.reason = in->reason.n ? arena_str(&t->arena, in->reason) : STR(""),
		.leader_epoch = in->leader_epoch,
		.source_epoch = in->source_epoch,
		.high_watermark = in->high_watermark,
		.last_stable = in->last_stable,
		.log_end = in->log_end,
		.highest_producer_id = in->highest_producer_id,
		.fetched_end = in->source_end,
		.truncate_offset = in->truncate_offset,
		.is_unchecked = may_have_diverged(topic, in),
	};
}

static void on_status(struct task_call *c, const void *response)
{
	const struct weir_mirror_status_response *r = response;
	const struct task_queue *queue = c->arg;

	if (!r || r->error_code != KERR_NONE) {
		task_note(c->task, MIRROR_NOTE_PROBLEM, STR("leaders"),
			  "broker %d does not report the ends of its copies: %s", queue->key,
			  kerr_name(r ? r->error_code : KERR_NETWORK_EXCEPTION));
		return;
	}
	for (int32_t i = 0; i < r->n_topics; i++) {
		const struct weir_mirror_status_response_topic *in = &r->topics[i];
		struct round_topic *topic = round_find_topic(c->task, in->topic_id);

		if (!topic || in->generation != topic->copy->mirror->generation)
			continue;
		for (int32_t j = 0; j < in->n_partitions; j++)
			take_status(c->task, topic, &in->partitions[j]);
	}
}

static void ask_leaders(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;
	struct task_list queues = { 0 };

	for (int32_t i = 0; i < round->topics.n; i++) {
		struct round_topic *topic = round->topics.v[i];

		if (mirror_topic_is_promoted(topic->copy))
			continue;
		for (int32_t j = 0; j < topic->copy->n_partitions; j++)
			if (image_partition(topic->copy, j)->leader >= 0)
				task_enqueue(t, &queues, image_partition(topic->copy, j)->leader,
					     topic);
	}
	for (int32_t i = 0; i < queues.n; i++) {
		struct task_queue *queue = queues.v[i];
		struct task_call *c = task_call_new(t, on_status, queue);
		struct weir_mirror_status_request *request =
			TASK_NEW(c, weir_mirror_status_request, 1);

		request->mirror = str_of(t->mirror->name);
		request->n_topics = queue->items.n;
		request->topics = TASK_NEW(c, weir_mirror_status_request_topic, request->n_topics);
		for (int32_t j = 0; j < request->n_topics; j++)
			request->topics[j].name =
				((const struct round_topic *)queue->items.v[j])->copy->name;
		task_send_broker(c, queue->key, API_WEIR_MIRROR_STATUS, request);
	}
}

static void choose_limited(struct mirror_task *t)
{
	struct mirror_round *round = t->round;

	for (int32_t i = 0; i < round->topics.n; i++) {
		struct round_topic *topic = round->topics.v[i];
		bool is_final =
			topic->is_switching && topic->copy->mirror->state != TOPIC_STATE(DRAINING);
		bool is_due = is_final || is_newly_truncated(t, topic->copy);

		for (int32_t j = 0; is_due && j < topic->copy->n_partitions; j++)
			is_due = is_final ? topic->partitions[j].is_settled
					  : topic->partitions[j].has_status;
		if (is_due)
			task_list_add(&t->arena, &round->limited, topic);
	}
}

/* ---- the ends at the source ------------------------------------------------------------------ */

static bool has_later_leader(const struct round_topic *topic,
			     const struct metadata_response_topic *in)
{
	for (int32_t i = 0; i < in->n_partitions; i++) {
		const struct metadata_response_partition *p = &in->partitions[i];

		if (image_partition(topic->copy, p->partition_index) &&
		    p->leader_epoch > topic->source_epochs[p->partition_index])
			return true;
	}
	return false;
}

static void on_second_opinion(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;
	struct mirror_task *t = c->task;

	for (int32_t i = 0; r && i < r->n_topics; i++) {
		const struct metadata_response_topic *in = &r->topics[i];
		const struct round_topic *topic = round_find_named(t, in->name);

		if (!topic || !topic->is_confirmed ||
		    mirror_sight_topic(topic->copy, in) != SIGHTING_SAME ||
		    !has_later_leader(topic, in))
			continue;
		t->source_problem = "the source's brokers disagree about its leaders";
		(void)mirror_note_brokers(t, r);
		return;
	}
}

/* A deposed leader that is cut off reports ends that do not move.  Rounds ask the listed brokers at
 * random, but its list may lack all those that know better. */
static void seek_later_leaders(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;
	int32_t n = source_count_addresses(t->manager->source);

	for (int32_t i = 0; round->doubts_leaders && i < n; i++) {
		struct task_call *c = task_call_new(t, on_second_opinion, NULL);

		c->is_optional = true;
		c->source.timeout_ms = SECOND_OPINION_MS;
		request_round_topics(c, SOURCE_ADDRESS(i));
	}
}

static void on_source_ends(struct task_call *c, const void *response)
{
	const struct list_offsets_request *request = c->request;
	const struct list_offsets_response *r = response;

	for (int32_t i = 0; r && i < r->n_topics; i++) {
		struct round_topic *topic = round_find_named(c->task, r->topics[i].name);

		for (int32_t j = 0; topic && j < r->topics[i].n_partitions; j++) {
			const struct list_offsets_response_partition *in =
				&r->topics[i].partitions[j];
			struct switch_partition *p;

			if (in->error_code != KERR_NONE || in->offset < 0 ||
			    !image_partition(topic->copy, in->partition_index))
				continue;
			p = &topic->partitions[in->partition_index];
			p->has_source_end |= request->replica_id == CONSUMER;
			p->source_end = i64_max(p->source_end, in->offset);
		}
	}
}

static void request_source_ends(struct mirror_task *t, const struct task_queue *queue,
				int32_t replica_id)
{
	struct task_call *c = task_call_new(t, on_source_ends, NULL);
	struct list_offsets_request *request = TASK_NEW(c, list_offsets_request, 1);

	request->replica_id = replica_id;
	request->n_topics = queue->items.n;
	request->topics = TASK_NEW(c, list_offsets_request_topic, request->n_topics);
	for (int32_t i = 0; i < request->n_topics; i++) {
		const struct round_topic *topic = queue->items.v[i];
		struct list_offsets_request_topic *to = &request->topics[i];

		to->name = topic->copy->name;
		to->partitions =
			TASK_NEW(c, list_offsets_request_partition, topic->copy->n_partitions);
		for (int32_t j = 0; j < topic->copy->n_partitions; j++) {
			if (topic->source_leaders[j] != queue->key)
				continue;
			to->partitions[to->n_partitions].partition_index = j;
			to->partitions[to->n_partitions++].timestamp = LATEST_OFFSET;
		}
	}
	task_send_source(c, queue->key, API_LIST_OFFSETS, 2, 7, request);
}

/* Only a leader reports its high watermark.  But records above it may yet be acknowledged, as when
 * a follower has stalled, so the log's end counts too. */
static void ask_source_leaders(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;
	struct task_list queues = { 0 };

	for (int32_t i = 0; i < round->topics.n; i++) {
		struct round_topic *topic = round->topics.v[i];

		if (!topic->is_switching || !topic->is_confirmed)
			continue;
		for (int32_t j = 0; j < topic->copy->n_partitions; j++)
			if (topic->source_leaders[j] >= 0)
				task_enqueue(t, &queues, topic->source_leaders[j], topic);
	}
	for (int32_t i = 0; i < queues.n; i++) {
		request_source_ends(t, queues.v[i], CONSUMER);
		request_source_ends(t, queues.v[i], DEBUGGER);
	}
}

/* ---- decisions ------------------------------------------------------------------------------- */

static void add_ends(struct mirror_task *t, Weir__MirrorTopicChange *c,
		     const struct round_topic *topic)
{
	c->n_partitions = (size_t)topic->copy->n_partitions;
	c->partitions = (Weir__MirrorPartitionEnd **)arena_must(
		&t->arena, sizeof(Weir__MirrorPartitionEnd *) * c->n_partitions);
	for (int32_t i = 0; i < topic->copy->n_partitions; i++) {
		const struct switch_partition *p = &topic->partitions[i];
		Weir__MirrorPartitionEnd *end = c->partitions[i] =
			arena_must(&t->arena, sizeof(*end));

		weir__mirror_partition_end__init(end);
		end->partition = i;
		end->leader_epoch = p->leader_epoch;
		end->has_end = end->has_source_epoch = end->has_highest_producer_id = true;
		end->end = p->log_end;
		end->source_epoch = p->source_epoch;
		end->highest_producer_id = p->highest_producer_id;
	}
}

/* Returns NULL if the topic stays in its state. */
static Weir__MirrorTopicChange *decide_switch(struct mirror_task *t,
					      const struct round_topic *topic)
{
	const struct image_mirror_topic *role = topic->copy->mirror;
	const struct mirror_round *round = t->round;
	struct mirror_manager *m = t->manager;
	struct switch_facts facts = {
		.state = role->state,
		.now_ms = env_mono_ms(m->env),
		.is_overdue = role->deadline_ms > 0 && env_wall_ms(m->env) >= role->deadline_ms,
		.partitions = topic->partitions,
		.n_partitions = topic->copy->n_partitions,
		.source_problem = t->source_problem,
		.is_described =
			topic->has_source_partitions && mirror_topic_is_described(m, topic->copy),
		.offsets_problem = round->offsets_problem,
		.moving_group = topic->moving_group,
		.has_final_offsets = topic->n_unstored <= 0 && topic->is_limited,
	};
	struct switch_decision d;
	Weir__MirrorTopicChange *c;

	if (!facts.source_problem && !topic->is_confirmed)
		facts.source_problem = "the source does not show the topic that was copied";
	if (!facts.source_problem && t->mirror->copies_acls && !m->has_current_acls)
		facts.source_problem = "the source's ACLs are still being copied";
	switch_decide(&get_memory(m, topic->copy->id)->rules, &facts, &d);
	if (d.why[0] && d.state != TOPIC_STATE(ACTIVE))
		task_note(t, MIRROR_NOTE_WAITING, topic->copy->name, "%s", d.why);
	if (d.state == role->state)
		return NULL;
	c = mirror_state_change_new(t, topic->copy, d.state,
				    d.state == TOPIC_STATE(ACTIVE) ? d.why : NULL);
	if (d.state == TOPIC_STATE(PROMOTED) || d.state == TOPIC_STATE(FAILED_OVER))
		add_ends(t, c, topic);
	return c;
}

static void decide_switches(struct mirror_task *t)
{
	const struct mirror_round *round = t->round;
	struct mirror_manager *m = t->manager;
	struct task_list changes = { 0 };
	bool is_complete = round->reads_groups && !t->source_problem && !round->offsets_problem;

	for (int32_t i = 0; i < round->topics.n; i++) {
		const struct round_topic *topic = round->topics.v[i];
		Weir__MirrorTopicChange *c = topic->is_switching ? decide_switch(t, topic) : NULL;

		if (c)
			task_list_add(&t->arena, &changes, c);
		if (topic->is_limited)
			get_memory(m, topic->copy->id)->limited_version = topic->version;
		is_complete &= topic->n_unstored <= 0 || mirror_topic_is_promoted(topic->copy);
	}
	if (is_complete) {
		m->offsets_ms = env_mono_ms(m->env);
		m->groups_image_offset = t->image->offset;
	}
	mirror_send_changes(t, &changes);
}

/* The order matters: offsets are clamped to ends that were read after them, and the source's ends
 * are the last thing that a promotion looks at. */
mirror_step *const mirror_offset_steps[] = {
	begin_offsets,        groups_list_brokers, groups_list,    groups_find_unlisted,
	groups_fetch_offsets, group_configs_copy,  confirm_topics, ask_leaders,
	offsets_store,        choose_limited,      offsets_limit,  seek_later_leaders,
	ask_source_leaders,   decide_switches,     NULL,
};

mirror_step *const mirror_failover_steps[] = {
	begin_failover, groups_queue_clamped, ask_leaders,     offsets_store,
	choose_limited, offsets_limit,        decide_switches, NULL,
};
