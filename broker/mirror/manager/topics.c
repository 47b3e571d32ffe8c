/* topics.c - a round lists the source's topics, and then makes two kinds of inquiry.
 *
 * Configs come from the leader of a topic's first partition, so that brokers with different
 * defaults do not take turns.  Before they are used, the same broker confirms the topic's id: the
 * configs of a recreated topic could delete the copy's records.
 *
 * A topic that seems deleted or replaced is looked up at every broker (topic_rules.h). */
#include "broker/mirror/manager/topics.h"

#include "broker/mirror/core/config_rules.h"
#include "broker/mirror/core/topic_rules.h"
#include "broker/mirror/manager/late_writes.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/source_offsets.h"
#include "common/base/uuid_pb.h"
#include "common/client/routes.h"
#include "common/meta/mirror_coverage.h"
#include "common/meta/topic_names.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"

#define TOPICS_MAX 1000000 /* of the source, selected or not */
#define DESCRIBED_MAX 100  /* topics in one DescribeConfigs */
/* Polls get rarer as they get larger, which keeps their share of shard 0 small. */
#define PAUSE_MIN_MS 1000
#define PAUSE_MAX_MS 5000
#define CONFIGS_MS_PER_TOPIC 10
#define CONFIGS_MAX_MS 60000
#define SURVEY_MS 10000
#define SURVEY_TIMEOUT_MS 2000

struct source_topic {
	bool is_selected;
	bool is_listed; /* in this round; then the next four fields hold */
	struct uuid id;
	int32_t n_partitions, leader;
	int64_t epoch_sum;
	enum mirror_sighting sighting; /* if there is a copy */
	int32_t n_sightings[SIGHTINGS];
	struct mirror_doubt doubt;
	int64_t seen_disconnects; /* their count when the source last had the topic; or -1 */
	int64_t configs_due_ms;
	int64_t described_generation;
	struct str name;
};
struct topics_round {
	struct task_list queues;   /* of source_topic, by broker, for their configs */
	struct task_list doubted;  /* source_topic */
	struct task_list degraded; /* source_topic: the broker of a replica is not listed */
	struct task_list changes, config_changes;
	struct late_writes late_writes;
	struct task_list start_queues; /* source_offsets.h */
	bool has_known_topic;          /* the source lists the id of a mirrored topic */
	const struct str *defaults;
	int32_t n_copies, n_asked_brokers;
};
/* A topic whose configs were read, and which has to be created or changed. */
struct description {
	struct source_topic *topic;
	struct mirror_configs configs;
};

static const struct image_topic *find_copy(const struct mirror_task *t, struct str name)
{
	const struct image_topic *copy = image_topic_named(t->image, name);

	return mirror_owns_topic(t->manager, copy) ? copy : NULL;
}

/* NULL: there are too many. */
static struct source_topic *get_topic(struct mirror_manager *m, struct str name)
{
	struct source_topic *s = strmap_find(&m->source_topics, name);

	if (s || m->source_topics.n >= TOPICS_MAX)
		return s;
	s = mem_alloc(sizeof(*s) + name.n + 1);
	s->name = (struct str){ memcpy(s + 1, name.at, name.n), name.n };
	s->is_selected = mirror_selects_topic(m, name);
	s->described_generation = s->seen_disconnects = -1;
	strmap_put(&m->source_topics, s->name, s);
	return s;
}

void mirror_topics_free(struct mirror_manager *m)
{
	STRMAP_FOR (slot, &m->source_topics)
		mem_free(slot->value);
	strmap_fini(&m->source_topics);
}

bool mirror_topic_is_described(const struct mirror_manager *m, const struct image_topic *copy)
{
	const struct source_topic *s = strmap_find(&m->source_topics, copy->name);

	return s && s->described_generation == copy->mirror->generation;
}

/* ---- the list -------------------------------------------------------------------------------- */

static void take_listed(struct mirror_task *t, const struct metadata_response *r,
			const struct metadata_response_topic *in)
{
	struct topics_round *round = t->round;
	const struct image_topic *copy;
	struct source_topic *s;

	if (in->error_code != KERR_NONE || in->n_partitions <= 0 || in->is_internal ||
	    !topic_name_ok(in->name) || !(s = get_topic(t->manager, in->name)))
		return;
	copy = find_copy(t, in->name);
	s->is_listed = true;
	s->id = in->topic_id;
	s->n_partitions = in->n_partitions;
	s->epoch_sum = routes_sum_epochs(in);
	if (s->is_selected && routes_omits_replica(r, in))
		task_list_add(&t->arena, &round->degraded, s);
	s->sighting = copy ? mirror_sight_topic(copy, in) : SIGHTING_UNKNOWN;
	if (!copy || s->sighting == SIGHTING_SAME)
		s->seen_disconnects = source_count_disconnects(t->manager->source);
	if (copy && !uuid_is_zero(s->id) && uuid_eq(s->id, copy->mirror->source_topic_id))
		round->has_known_topic = true;
	if (copy && s->sighting == SIGHTING_SAME)
		late_writes_add_topic(t, &round->late_writes, copy, in);
	s->leader = SOURCE_ANY_BROKER;
	for (int32_t i = 0; i < in->n_partitions; i++)
		if (in->partitions[i].partition_index == 0 && in->partitions[i].leader_id >= 0)
			s->leader = in->partitions[i].leader_id;
}

static void on_list(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;
	struct mirror_task *t = c->task;
	int64_t n_partitions = 0;

	if (!mirror_note_brokers(t, r)) {
		task_skip_steps(t);
		return;
	}
	STRMAP_FOR (slot, &t->manager->source_topics) {
		struct source_topic *s = slot->value;

		s->is_listed = false;
		s->sighting = SIGHTING_UNKNOWN;
	}
	for (int32_t i = 0; i < r->n_topics; i++) {
		take_listed(t, r, &r->topics[i]);
		n_partitions += r->topics[i].n_partitions;
	}
	t->pause_ms = i64_min(PAUSE_MIN_MS + n_partitions, PAUSE_MAX_MS);
}

/* Takes a selected topic, and notes why it gets no copy if that is so. */
static enum mirror_coverage note_coverage(struct mirror_task *t, const struct source_topic *s)
{
	enum mirror_coverage coverage = mirror_coverage_find(t->image, t->mirror, s->name);

	if (coverage != COVERAGE_COPY && coverage != COVERAGE_DUE)
		task_note(t,
			  mirror_coverage_is_missing(coverage) ? MIRROR_NOTE_NO_COPY
							       : MIRROR_NOTE_NOT_COPIED,
			  s->name, "topic %s is not copied: %s", s->name.at,
			  mirror_coverage_explain(coverage));
	return coverage;
}

/* The last list still tells which topics a switch has left behind. */
static void renew_notes(struct mirror_task *t)
{
	STRMAP_FOR (slot, &t->manager->source_topics) {
		const struct source_topic *s = slot->value;

		if (s->is_listed && s->is_selected)
			(void)note_coverage(t, s);
	}
}

static void list_topics(struct mirror_task *t)
{
	struct topics_round *round = t->round = arena_must(&t->arena, sizeof(*round));
	struct mirror_manager *m = t->manager;

	for (int32_t i = 0; i < t->image->n_topics; i++) {
		const struct image_topic *copy = image_topic_at(t->image, i);

		if (!mirror_owns_topic(m, copy) || !image_partition(copy, 0)->mirroring.is_copy)
			continue;
		round->n_copies++;
		(void)get_topic(m, copy->name);
	}
	if (m->pattern_problem[0])
		task_note(t, MIRROR_NOTE_PROBLEM, STR("pattern"), "%s", m->pattern_problem);
	t->pause_ms = PAUSE_MIN_MS;
	if (t->mirror->is_paused || (t->mirror->is_ended && round->n_copies == 0)) {
		renew_notes(t);
		task_skip_steps(t);
		return;
	}
	mirror_request_metadata(task_call_new(t, on_list, NULL), mirror_pick_broker(m), NULL, -1);
}

static void plan_copy(struct mirror_task *t, struct source_topic *s, const struct image_topic *copy)
{
	bool is_detached = copy->mirror->state == TOPIC_STATE(DETACHED);
	struct topics_round *round = t->round;

	if (is_detached)
		task_note(t, MIRROR_NOTE_PROBLEM, s->name,
			  "topic %s no longer follows: %.*s. Fail over to keep the copy, or delete "
			  "it",
			  s->name.at, STR_ARG(copy->mirror->reason));
	else if (!mirror_state_follows(copy->mirror->state))
		return;
	if (is_detached == (s->sighting == SIGHTING_SAME)) {
		memset(s->n_sightings, 0, sizeof(s->n_sightings));
		task_list_add(&t->arena, &round->doubted, s);
		return;
	}
	s->doubt = (struct mirror_doubt){ 0 };
	if (!is_detached &&
	    (env_mono_ms(t->manager->env) >= s->configs_due_ms ||
	     s->n_partitions > copy->n_partitions ||
	     (mirror_topic_is_promoting(copy) && !mirror_topic_is_described(t->manager, copy))))
		task_enqueue(t, &round->queues, s->leader, s);
}

static void plan_topics(struct mirror_task *t)
{
	struct mirror_manager *m = t->manager;
	struct topics_round *round = t->round;
	struct task_list forgotten = { 0 };

	STRMAP_FOR (slot, &m->source_topics) {
		struct source_topic *s = slot->value;
		const struct image_topic *copy = find_copy(t, s->name);

		if (copy)
			plan_copy(t, s, copy);
		else if (!s->is_listed)
			task_list_add(&t->arena, &forgotten, s);
		else if (s->is_selected && note_coverage(t, s) == COVERAGE_DUE)
			task_enqueue(t, &round->queues, s->leader, s);
	}
	for (int32_t i = 0; i < forgotten.n; i++) {
		struct source_topic *s = forgotten.v[i];

		mirror_notes_remove(&m->config_notes, s->name);
		mem_free(strmap_remove(&m->source_topics, s->name));
	}
}

/* ---- configs --------------------------------------------------------------------------------- */

static Weir__MirrorTopicChange *add_change(struct mirror_task *t,
					   Weir__MirrorTopicChange__Kind kind,
					   const struct image_topic *copy,
					   const struct description *d)
{
	Weir__MirrorTopicChange *c = mirror_change_new(t, kind, copy);
	struct topics_round *round = t->round;

	c->create = arena_must(&t->arena, sizeof(*c->create));
	weir__create_topic__init(c->create);
	c->create->name = (char *)(uintptr_t)d->topic->name.at;
	c->create->has_partitions = true;
	c->create->partitions = d->topic->n_partitions;
	c->create->configs = d->configs.v;
	c->create->n_configs = d->configs.n;
	c->has_source_topic_id = !copy && !uuid_is_zero(d->topic->id);
	c->source_topic_id = uuid_bytes(&d->topic->id);
	task_list_add(&t->arena, &round->changes, c);
	return c;
}

static bool lacks_fsync(const struct mirror_configs *configs, const struct image_topic *copy)
{
	return configs->needs_fsync && str_null(image_topic_config(copy, STR(MIRROR_FLUSH_ACK)));
}

static void take_confirmed(struct mirror_task *t, const struct description *d,
			   const struct metadata_response_topic *in)
{
	const struct image_topic *copy = find_copy(t, d->topic->name);
	struct topics_round *round = t->round;

	if (in->error_code != KERR_NONE || !uuid_eq(in->topic_id, d->topic->id) ||
	    in->n_partitions != d->topic->n_partitions)
		return;
	if (!copy) {
		Weir__MirrorTopicChange *c =
			add_change(t, WEIR__MIRROR_TOPIC_CHANGE__KIND__CREATE, NULL, d);

		/* A start that cannot be read stays 0, so that no gap is hidden. */
		c->partitions = source_offsets_queue(t, &round->start_queues, in, 0);
		c->n_partitions = (size_t)in->n_partitions;
	}
	if (copy && lacks_fsync(&d->configs, copy))
		mirror_add_config_change(t, &round->config_changes, IMAGE_TOPIC, copy->name,
					 MIRROR_FLUSH_ACK, STR("fsync"));
	if (copy && mirror_configs_differ(&d->configs, copy))
		add_change(t, WEIR__MIRROR_TOPIC_CHANGE__KIND__CONFIGURE, copy, d);
	if (copy && in->n_partitions > copy->n_partitions)
		add_change(t, WEIR__MIRROR_TOPIC_CHANGE__KIND__GROW, copy, d);
}

static void on_confirmation(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;
	const struct task_list *descriptions = c->arg;

	for (int32_t i = 0; r && i < r->n_topics; i++)
		for (int32_t j = 0; j < descriptions->n; j++) {
			const struct description *d = descriptions->v[j];

			if (str_eq(d->topic->name, r->topics[i].name))
				take_confirmed(c->task, d, &r->topics[i]);
		}
}

static void confirm_topics(struct mirror_task *t, int32_t broker, struct task_list *descriptions)
{
	struct task_call *c = task_call_new(t, on_confirmation, descriptions);
	struct str names[DESCRIBED_MAX];

	for (int32_t i = 0; i < descriptions->n; i++)
		names[i] = ((const struct description *)descriptions->v[i])->topic->name;
	mirror_request_metadata(c, broker, names, descriptions->n);
}

static void note_skipped(struct task_call *c, struct str topic,
			 const struct mirror_configs *configs)
{
	const struct image_topic *copy = find_copy(c->task, topic);
	enum mirror_note_kind kind = MIRROR_NOTE_CAUTION;
	struct mirror_manager *m = c->task->manager;
	struct str text;

	if (copy && configs->needs_fsync &&
	    str_eq(image_topic_config(copy, STR(MIRROR_FLUSH_ACK)), STR("none"))) {
		text = arena_printf(
			&c->arena,
			"topic %s has flush.ack=fsync at the source, but is set to none here",
			topic.at);
	} else if (configs->unusable) {
		text = arena_printf(&c->arena,
				    "the source reports no %s for topic %s that Weir can use, so "
				    "here it is set to remove no records",
				    configs->unusable, topic.at);
	} else if (configs->skipped[0]) {
		kind = MIRROR_NOTE_NOT_COPIED;
		text = arena_printf(&c->arena,
				    "topic %s has configs that stay local or that Weir refuses: %s",
				    topic.at, configs->skipped);
	} else {
		mirror_notes_remove(&m->config_notes, topic);
		return;
	}
	mirror_notes_put(&m->config_notes, kind, topic, text.at, env_mono_ms(m->env));
}

/* Returns NULL if there is nothing to change, or if the configs cannot be read. */
static struct description *take_configs(struct task_call *c, struct source_topic *s,
					const struct describe_configs_response_result *in)
{
	struct mirror_task *t = c->task;
	const struct image_topic *copy = find_copy(t, s->name);
	struct topics_round *round = t->round;
	enum mirror_note_kind kind = copy ? MIRROR_NOTE_PROBLEM : MIRROR_NOTE_NO_COPY;
	struct description *d;
	struct mirror_configs configs;

	if (in->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		task_note(t, kind, s->name,
			  "the source denies DESCRIBE_CONFIGS on topic %s to the mirror's user",
			  s->name.at);
	else if (in->error_code != KERR_NONE)
		task_note(t, kind, s->name,
			  "the source does not describe the configs of topic %s: %s", s->name.at,
			  kerr_name(in->error_code));
	if (in->error_code != KERR_NONE)
		return NULL;
	mirror_choose_configs(&c->arena, in, round->defaults, &configs);
	note_skipped(c, s->name, &configs);
	if (copy && s->n_partitions <= copy->n_partitions && !lacks_fsync(&configs, copy) &&
	    !mirror_configs_differ(&configs, copy)) {
		s->described_generation = copy->mirror->generation;
		s->configs_due_ms =
			env_mono_ms(t->manager->env) +
			i64_min((int64_t)round->n_copies * CONFIGS_MS_PER_TOPIC, CONFIGS_MAX_MS);
		return NULL;
	}
	s->described_generation = -1;
	d = arena_must(&t->arena, sizeof(*d));
	d->topic = s;
	mirror_choose_configs(&t->arena, in, round->defaults, &d->configs); /* to last the round */
	return d;
}

static void request_configs(struct mirror_task *, struct task_queue *);

static void on_configs(struct task_call *c, const void *response)
{
	const struct describe_configs_request *request = c->request;
	const struct describe_configs_response *r = response;
	struct task_list *changed = arena_must(&c->task->arena, sizeof(*changed));
	struct task_queue *queue = c->arg;

	if (!r)
		return;
	/* Kafka puts the topics that it denies last. */
	for (int32_t i = 0; i < request->n_resources; i++) {
		struct source_topic *s = queue->items.v[queue->n_taken - request->n_resources + i];
		struct description *d = NULL;

		for (int32_t j = 0; j < r->n_results && !d; j++)
			if (str_eq(r->results[j].resource_name, s->name))
				d = take_configs(c, s, &r->results[j]);
		if (d)
			task_list_add(&c->task->arena, changed, d);
	}
	if (changed->n > 0)
		confirm_topics(c->task, queue->key, changed);
	request_configs(c->task, queue);
}

static void request_configs(struct mirror_task *t, struct task_queue *queue)
{
	int32_t n = i32_min(queue->items.n - queue->n_taken, DESCRIBED_MAX);
	struct describe_configs_request *request;
	struct task_call *c;

	if (n == 0)
		return;
	c = task_call_new(t, on_configs, queue);
	request = TASK_NEW(c, describe_configs_request, 1);
	request->resources = TASK_NEW(c, describe_configs_request_resource, n);
	request->n_resources = n;
	for (int32_t i = 0; i < n; i++) {
		const struct source_topic *s = task_dequeue(queue);

		request->resources[i].resource_type = IMAGE_TOPIC;
		request->resources[i].resource_name = s->name;
	}
	task_send_source(c, queue->key, API_DESCRIBE_CONFIGS, 1, 4, request);
}

static void describe_topics(struct mirror_task *t)
{
	const struct broker_conf *conf = t->manager->shard->broker->conf;
	struct topics_round *round = t->round;
	struct topic_conf defaults;

	if (round->queues.n == 0)
		return;
	topic_conf_of(&conf->topic, t->image, conf->node_id, NULL, &defaults);
	round->defaults = mirror_list_defaults(&t->arena, &defaults);
	for (int32_t i = 0; i < round->queues.n; i++)
		request_configs(t, round->queues.v[i]);
}

/* ---- deleted and replaced topics ------------------------------------------------------------- */

static void on_sightings(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;

	/* A broker that has no metadata yet lists no brokers, and knows no topic. */
	for (int32_t i = 0; r && r->n_brokers > 0 && i < r->n_topics; i++) {
		const struct metadata_response_topic *in = &r->topics[i];
		const struct image_topic *copy = in->name.n ? find_copy(c->task, in->name) : NULL;
		struct source_topic *s =
			copy ? strmap_find(&c->task->manager->source_topics, in->name) : NULL;

		if (s)
			s->n_sightings[mirror_sight_topic(copy, in)]++;
	}
}

static void ask_all_brokers(struct mirror_task *t)
{
	struct topics_round *round = t->round;
	struct mirror_manager *m = t->manager;
	struct str *names;

	if (round->doubted.n == 0)
		return;
	names = arena_must(&t->arena, sizeof(*names) * (size_t)round->doubted.n);
	for (int32_t i = 0; i < round->doubted.n; i++)
		names[i] = ((const struct source_topic *)round->doubted.v[i])->name;
	round->n_asked_brokers = m->n_brokers;
	for (int32_t i = 0; i < m->n_brokers; i++)
		mirror_request_metadata(task_call_new(t, on_sightings, NULL), m->brokers[i].id,
					names, round->doubted.n);
}

static Weir__MirrorTopicChange *judge_topic(struct mirror_task *t, struct source_topic *s)
{
	const struct image_topic *copy = find_copy(t, s->name);
	const struct topics_round *round = t->round;
	int32_t n_silent = round->n_asked_brokers;
	bool is_deletion = mirror_absence_is_deletion((struct mirror_absence){
		.was_seen = s->seen_disconnects >= 0,
		.has_disconnected =
			s->seen_disconnects != source_count_disconnects(t->manager->source),
		.has_other_topics = round->has_known_topic,
	});

	for (int i = 0; i < SIGHTINGS; i++)
		n_silent -= s->n_sightings[i];
	s->n_sightings[SIGHTING_UNKNOWN] += i32_max(n_silent, 0);
	if (s->n_sightings[SIGHTING_DENIED] > 0)
		task_note(t, MIRROR_NOTE_PROBLEM, s->name,
			  "the source denies DESCRIBE on topic %s to the mirror's user",
			  s->name.at);
	switch (mirror_judge_topic(&s->doubt, copy, s->n_sightings,
				   t->mirror->follows_deletions && is_deletion,
				   env_mono_ms(t->manager->env))) {
	case FATE_UNCHANGED: break;
	case FATE_DELETE:
		return mirror_change_new(t, WEIR__MIRROR_TOPIC_CHANGE__KIND__DELETE, copy);
	case FATE_REATTACH: return mirror_state_change_new(t, copy, TOPIC_STATE(ACTIVE), NULL);
	case FATE_DETACH:
		return mirror_state_change_new(
			t, copy, TOPIC_STATE(DETACHED),
			arena_printf(&t->arena, "it was deleted%s at the source%s",
				     s->n_sightings[SIGHTING_REPLACED] > 0 ? " and recreated" : "",
				     is_deletion ? "" : ", or the source has lost it")
				.at);
	}
	return NULL;
}

static void judge_topics(struct mirror_task *t)
{
	struct topics_round *round = t->round;
	struct task_list changes = { 0 };

	for (int32_t i = 0; i < round->doubted.n; i++) {
		Weir__MirrorTopicChange *c = judge_topic(t, round->doubted.v[i]);

		if (c)
			task_list_add(&t->arena, &changes, c);
	}
	mirror_send_changes(t, &changes);
}

static void read_log_starts(struct mirror_task *t)
{
	const struct topics_round *round = t->round;

	source_offsets_read(t, &round->start_queues, SOURCE_LOG_START);
}

static void send_changes(struct mirror_task *t)
{
	struct topics_round *round = t->round;

	if (!t->source_problem)
		t->manager->synced_ms = env_mono_ms(t->manager->env);
	mirror_send_changes(t, &round->changes);
	mirror_alter_configs(t, &round->config_changes);
}

static void read_promoted_ends(struct mirror_task *t)
{
	const struct topics_round *round = t->round;

	late_writes_read_ends(t, &round->late_writes);
}

static void note_late_writes(struct mirror_task *t)
{
	const struct topics_round *round = t->round;

	late_writes_note_problems(t, &round->late_writes);
}

static void on_survey(struct task_call *c, const void *response)
{
	const struct metadata_response *r = response;

	for (int32_t i = 0; r && i < r->n_topics; i++) {
		const struct metadata_response_topic *in = &r->topics[i];
		const struct source_topic *s =
			in->name.n ? strmap_find(&c->task->manager->source_topics, in->name) : NULL;

		if (s && uuid_eq(s->id, in->topic_id) && routes_sum_epochs(in) > s->epoch_sum) {
			(void)mirror_note_brokers(c->task, r);
			return;
		}
	}
}

/* A broker that is cut off may list only itself, and would hide new topics and commits for good.
 * The next rounds use the list of a broker that knows later leaders. */
static void survey_addresses(struct mirror_task *t)
{
	const struct topics_round *round = t->round;
	struct mirror_manager *m = t->manager;
	struct str *names;

	if (round->degraded.n == 0 || env_mono_ms(m->env) < m->survey_ms)
		return;
	m->survey_ms = env_mono_ms(m->env) + SURVEY_MS;
	names = arena_must(&t->arena, sizeof(*names) * (size_t)round->degraded.n);
	for (int32_t i = 0; i < round->degraded.n; i++)
		names[i] = ((const struct source_topic *)round->degraded.v[i])->name;
	for (int32_t i = 0; i < source_count_addresses(m->source); i++) {
		struct task_call *c = task_call_new(t, on_survey, NULL);

		c->is_optional = true;
		c->source.timeout_ms = SURVEY_TIMEOUT_MS;
		mirror_request_metadata(c, SOURCE_ADDRESS(i), names, round->degraded.n);
	}
}

mirror_step *const mirror_topic_steps[] = {
	list_topics,
	plan_topics,
	describe_topics,
	read_log_starts,
	send_changes,
	ask_all_brokers,
	judge_topics,
	read_promoted_ends,
	note_late_writes,
	survey_addresses,
	NULL,
};
