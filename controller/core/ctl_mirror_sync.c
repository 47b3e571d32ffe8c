/* ctl_mirror_sync.c - SyncMirror: the requests of a mirror's manager and of partition leaders.
 *
 * Each change is checked before its first record, and succeeds or fails alone:
 *
 *   NOT_COORDINATOR             the sender is not the manager
 *   INVALID_UPDATE_VERSION      the topic's generation is another one by now
 *   FENCED_LEADER_EPOCH         a partition has another leader epoch by now
 *   THROTTLING_QUOTA_EXCEEDED   the earlier changes fill a batch: send this one again */
#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/meta/placement/placer.h"
#include "common/meta/producer_id_range.h"
#include "controller/core/ctl_mirror.h"

#define KIND(name) WEIR__MIRROR_TOPIC_CHANGE__KIND__##name
#define STATE_BIT(name) (1u << MIRROR_STATE(name))
#define FOLLOWING_STATES                                                                           \
	(STATE_BIT(ACTIVE) | STATE_BIT(PAUSED) | STATE_BIT(DRAINING) | STATE_BIT(STOPPING))
#define SOURCE_EPOCH_MAX (INT32_MAX / 2)
#define REASON_MAX 500

struct sync {
	struct ctl_result *r;
	const Weir__SyncMirror *request;
	const Weir__MirrorRecord *mirror;
	bool is_manager;
	struct prng prng;
	struct placer *placer; /* made at the first need */
	const Weir__MirrorTopicChange *change;
	const struct image_topic *topic;
};

static const struct kerr_why fine = { KERR_NONE, NULL };

#define WHY(...) because(s->r, __VA_ARGS__)

static bool is_among(Weir__MirrorTopicState state, uint32_t states)
{
	return (uint32_t)state < 32 && (states >> state & 1) != 0;
}

static struct kerr_why refuse_state(struct sync *s)
{
	return WHY(KERR_INVALID_REQUEST, "the change is not possible while the topic is %s",
		   mirror_state_name(s->topic->mirror->state));
}

/* ---- topics, partitions and configs ---------------------------------------------------------- */

static struct placer *get_placer(struct sync *s)
{
	if (s->placer == NULL)
		s->placer = placer_new(s->r->arena, s->r->ctl->image, prng_u64(&s->prng));
	return s->placer;
}

/* A new topic may lack the offsets below the source's log starts, which the manager lists as ends.
 * One of 0.3.0 lists none. */
static int64_t choose_gap_end(const Weir__MirrorTopicChange *c, int32_t partition)
{
	if (c->kind == KIND(GROW))
		return MIRROR_NO_GAP;
	if ((size_t)partition >= c->n_partitions)
		return 0;
	return c->partitions[partition]->end > 0 ? c->partitions[partition]->end : MIRROR_NO_GAP;
}

/* Makes copies of the partitions that the records from `first` on create. */
static void mark_copies(struct sync *s, int32_t first)
{
	struct ctl_result *r = s->r;
	struct image_mirroring to = { .is_copy = true, .began_ms = r->cmd->wall_ms };

	for (int32_t i = first; i < r->n_records; i++)
		if (r->records[i]->body_case == WEIR__METADATA_RECORD__BODY_PARTITION) {
			to.gap_end = choose_gap_end(s->change, r->records[i]->partition->partition);
			r->records[i]->partition->mirroring = mirroring_dup(r, &to);
			r->records[i]->partition->leader_epoch = MIRROR_EPOCH_HEADROOM;
		}
}

/* Returns the name, counts and copied configs of the change. */
static Weir__CreateTopic read_template(struct sync *s)
{
	const Weir__CreateTopic *from = s->change->create;
	Weir__CreateTopic m = WEIR__CREATE_TOPIC__INIT;

	m.name = from->name;
	m.partitions = from->partitions;
	m.replication_factor = s->mirror->replication_factor > 0 ? s->mirror->replication_factor
								 : from->replication_factor;
	m.configs = arena_must(s->r->arena, from->n_configs * sizeof(Weir__Config *) + 1);
	for (size_t i = 0; i < from->n_configs; i++)
		if (mirror_copies_config(str_of(from->configs[i]->name)) ||
		    strcmp(from->configs[i]->name, MIRROR_FLUSH_ACK) == 0)
			m.configs[m.n_configs++] = from->configs[i];
	return m;
}

static struct kerr_why check_new_copy(struct sync *s, struct str name)
{
	if (s->topic != NULL && s->topic->mirror != NULL &&
	    !is_in_mirror(s->topic, s->mirror->name))
		return WHY(KERR_TOPIC_ALREADY_EXISTS, "the topic belongs to mirror '%s'",
			   s->topic->mirror->mirror.at);
	if (s->topic != NULL)
		return WHY(KERR_TOPIC_ALREADY_EXISTS, "a topic of this name exists here already");
	if (mirror_skips_topic(name))
		return WHY(KERR_INVALID_TOPIC_EXCEPTION, "internal topics are never mirrored");
	if (s->mirror->is_ended || s->mirror->is_paused)
		return WHY(KERR_INVALID_REQUEST, "the mirror is paused or switched");
	if (mirror_has_deleted(s->mirror, name))
		return WHY(KERR_POLICY_VIOLATION, "its copy was deleted here");
	if (s->change->create->partitions < 1)
		return WHY(KERR_INVALID_PARTITIONS, "a copy needs the source's partition count");
	return fine;
}

static struct kerr_why create_copy(struct sync *s)
{
	Weir__TopicResult created = WEIR__TOPIC_RESULT__INIT;
	Weir__CreateTopic m = read_template(s);
	struct uuid id, source = { { 0 } };
	struct ctl_result *r = s->r;
	int32_t first = r->n_records;
	Weir__MetadataRecord *role;
	struct kerr_why why;

	if (s->change->has_source_topic_id && !uuid_of(&s->change->source_topic_id, &source))
		return WHY(KERR_INVALID_REQUEST, "a topic id has 16 bytes");
	if (s->topic != NULL && is_in_mirror(s->topic, s->mirror->name) &&
	    is_among(s->topic->mirror->state, FOLLOWING_STATES) &&
	    uuid_eq(source, s->topic->mirror->source_topic_id))
		return fine; /* the manager has yet to see its earlier request */
	if ((why = check_new_copy(s, str_of(m.name))).code != KERR_NONE ||
	    (why = create_topic(r, &m, &s->prng, get_placer(s), &created)).code != KERR_NONE)
		return why;
	mark_copies(s, first);
	ASSERT(uuid_of(&created.id, &id));
	(void)emit_mirror_role(r, id, s->mirror->name, MIRROR_STATE(ACTIVE));
	role = r->records[r->n_records - 1];
	role->mirror_topic->has_source_topic_id = !uuid_is_zero(source);
	role->mirror_topic->source_topic_id = uuid_dup(r, source);
	/* The topic is read-only before it has a partition. */
	for (int32_t i = r->n_records - 1; i > first + 1; i--)
		r->records[i] = r->records[i - 1];
	r->records[first + 1] = role;
	return fine;
}

static struct kerr_why grow_copy(struct sync *s)
{
	Weir__CreatePartitionsTopic m = WEIR__CREATE_PARTITIONS_TOPIC__INIT;
	int32_t first = s->r->n_records;
	struct kerr_why why;

	if (!is_among(s->topic->mirror->state, FOLLOWING_STATES))
		return refuse_state(s);
	m.name = zdup(s->r, s->topic->name);
	m.count = s->change->create->partitions;
	if (m.count <= s->topic->n_partitions)
		return fine;
	why = grow_topic(s->r, &m, get_placer(s));
	mark_copies(s, first);
	return why;
}

static struct kerr_why configure_copy(struct sync *s)
{
	struct topic_conf conf = s->r->ctl->options->topic;
	Weir__CreateTopic m = read_template(s);
	struct kerr_why why;

	if (!is_among(s->topic->mirror->state, FOLLOWING_STATES))
		return refuse_state(s);
	if ((why = check_configs(s->r, m.configs, m.n_configs)).code != KERR_NONE)
		return why;
	for (size_t i = 0; i < m.n_configs; i++)
		topic_conf_set(&conf, str_of(m.configs[i]->name), str_of(m.configs[i]->value));
	if ((why = check_together(s->r, &conf)).code != KERR_NONE)
		return why;
	for (int i = 0; i < topic_conf_n_rows; i++) {
		const char *name = topic_conf_rows[i].name,
			   *value = find_requested_config(&m, name);

		if (mirror_copies_config(str_of(name)) &&
		    !str_eq(str_of(value), image_topic_config(s->topic, str_of(name))))
			emit_topic_config(s->r, s->topic->name.at, name, value);
	}
	return fine;
}

static struct kerr_why delete_copy(struct sync *s)
{
	if (!is_among(s->topic->mirror->state, STATE_BIT(ACTIVE) | STATE_BIT(DETACHED)))
		return refuse_state(s);
	if (!s->mirror->follows_deletions || s->mirror->is_paused || s->mirror->is_ended)
		return WHY(KERR_POLICY_VIOLATION, "the mirror does not follow deletions");
	if (!s->r->ctl->options->delete_topic_enable)
		return WHY(KERR_TOPIC_DELETION_DISABLED,
			   "topic deletion is disabled here by delete.topic.enable=false");
	emit_topic_remove(s->r, s->topic);
	return fine;
}

/* ---- leader epochs --------------------------------------------------------------------------- */

/* Checks that each partition is named once, and was seen in its present leader epoch. */
static struct kerr_why check_partitions(struct sync *s, bool must_lead)
{
	bool *is_named = arena_must(s->r->arena, (size_t)s->topic->n_partitions + 1);

	for (size_t i = 0; i < s->change->n_partitions; i++) {
		const Weir__MirrorPartitionEnd *e = s->change->partitions[i];
		const struct image_partition *p = image_partition(s->topic, e->partition);

		if (p == NULL || is_named[e->partition])
			return WHY(KERR_INVALID_REQUEST, "partition %d is unknown or named twice",
				   e->partition);
		is_named[e->partition] = true;
		if (p->leader_epoch != e->leader_epoch || p->leader < 0 ||
		    (must_lead && p->leader != s->request->broker))
			return WHY(KERR_FENCED_LEADER_EPOCH,
				   "the leader of partition %d has changed", e->partition);
		if (e->source_epoch > SOURCE_EPOCH_MAX)
			return WHY(
				KERR_INVALID_REQUEST,
				"partition %d has leader epoch %d at the source; the limit is %d",
				e->partition, e->source_epoch, SOURCE_EPOCH_MAX);
	}
	return fine;
}

static struct kerr_why raise_epochs(struct sync *s)
{
	struct kerr_why why = check_partitions(s, true);

	for (size_t i = 0; why.code == KERR_NONE && i < s->change->n_partitions; i++) {
		const Weir__MirrorPartitionEnd *e = s->change->partitions[i];
		const struct image_partition *p = image_partition(s->topic, e->partition);

		if (p->mirroring.is_copy && p->leader_epoch <= e->source_epoch)
			emit_mirroring(s->r, s->topic, e->partition, NULL,
				       e->source_epoch + MIRROR_EPOCH_HEADROOM,
				       "mirror: the source's leader epoch has grown");
	}
	return why;
}

/* ---- states ---------------------------------------------------------------------------------- */

static struct kerr_why check_ends(struct sync *s)
{
	struct kerr_why why = check_partitions(s, false);

	if (why.code == KERR_NONE && s->change->n_partitions != (size_t)s->topic->n_partitions)
		return WHY(KERR_INVALID_REQUEST, "the switch needs the end of every partition");
	for (size_t i = 0; why.code == KERR_NONE && i < s->change->n_partitions; i++) {
		const Weir__MirrorPartitionEnd *e = s->change->partitions[i];

		if (!e->has_end || e->end < 0)
			return WHY(KERR_INVALID_REQUEST, "partition %d lacks its end",
				   e->partition);
		if (s->change->state == MIRROR_STATE(FAILED_OVER) &&
		    image_partition(s->topic, e->partition)->mirroring.is_copy)
			return WHY(KERR_INVALID_REQUEST,
				   "partition %d is still a copy: run `weir mirror failover` again",
				   e->partition);
	}
	return why;
}

/* For a controller of an older release that may take over.  Following a higher id would lead into
 * the source's own range. */
static void raise_producer_ids(struct sync *s, int64_t next)
{
	int64_t highest = -1;
	Weir__ProducerIdsRecord *m;

	for (size_t i = 0; i < s->change->n_partitions; i++)
		if (s->change->partitions[i]->highest_producer_id < PRODUCER_ID_RANGES_START)
			highest = i64_max(highest, s->change->partitions[i]->highest_producer_id);
	if (highest < next)
		return;
	m = arena_must(s->r->arena, sizeof(*m));
	weir__producer_ids_record__init(m);
	m->broker = -1;
	m->broker_epoch = -1;
	m->next_producer_id = (highest / PRODUCER_ID_BLOCK + 1) * PRODUCER_ID_BLOCK;
	emit(s->r, WEIR__METADATA_RECORD__BODY_PRODUCER_IDS)->producer_ids = m;
}

/* Records where each copy ends, in a leader epoch that the source will not reach. */
static void end_copies(struct sync *s)
{
	raise_producer_ids(s, view(s->r)->next_producer_id);
	for (size_t i = 0; i < s->change->n_partitions; i++) {
		const Weir__MirrorPartitionEnd *e = s->change->partitions[i];
		const struct image_partition *p = image_partition(s->topic, e->partition);
		struct image_mirroring to = p->mirroring;
		int32_t seen = i32_max(e->source_epoch, to.is_copy ? p->leader_epoch : 0);

		to.is_copy = false;
		to.copied_end = e->end;
		emit_mirroring(s->r, s->topic, e->partition, &to, jump_epoch(seen),
			       "mirror: the topic becomes writable");
	}
}

/* Returns the states from which the manager may go to this one. */
static uint32_t find_origins(Weir__MirrorTopicState to)
{
	switch ((int)to) {
	case MIRROR_STATE(ACTIVE):
		return STATE_BIT(DRAINING) | STATE_BIT(STOPPING) | STATE_BIT(DETACHED);
	case MIRROR_STATE(DRAINING): return STATE_BIT(STOPPING);
	case MIRROR_STATE(STOPPING): return STATE_BIT(DRAINING);
	case MIRROR_STATE(PROMOTED): return STATE_BIT(STOPPING);
	case MIRROR_STATE(FAILED_OVER): return STATE_BIT(FAILING_OVER);
	case MIRROR_STATE(DETACHED): return FOLLOWING_STATES;
	default: return 0;
	}
}

/* The reason may quote the source. */
static char *clean_reason(struct ctl_result *r, const char *reason)
{
	char shown[REASON_MAX];
	struct text text;

	if (reason == NULL)
		return NULL;
	text_init(&text, shown, sizeof(shown));
	text_shown(&text, str_of(reason));
	return zdup(r, str_of(shown));
}

static struct kerr_why set_state(struct sync *s)
{
	Weir__MirrorTopicState from = s->topic->mirror->state, to = s->change->state;
	struct kerr_why why;

	if (!s->change->has_state || !is_among(from, find_origins(to)))
		return refuse_state(s);
	if (to == MIRROR_STATE(PROMOTED) || to == MIRROR_STATE(FAILED_OVER)) {
		if ((why = check_ends(s)).code != KERR_NONE)
			return why;
		end_copies(s);
	}
	emit_mirror_state(s->r, s->topic, to)->reason = clean_reason(s->r, s->change->reason);
	/* A promotion of the whole mirror that is given up leaves it copying new topics. */
	if (to == MIRROR_STATE(ACTIVE) && is_being_promoted(from) && s->mirror->is_ended) {
		Weir__MirrorRecord *m = emit_mirror(s->r, s->mirror);

		m->has_is_ended = m->is_ended = false;
	}
	return fine;
}

/* ---- the request ----------------------------------------------------------------------------- */

static const struct kind {
	struct kerr_why (*decide)(struct sync *);
	bool is_for_leaders, needs_template;
} kinds[] = {
	[KIND(CREATE)] = { create_copy, .needs_template = true },
	[KIND(GROW)] = { grow_copy, .needs_template = true },
	[KIND(CONFIGURE)] = { configure_copy, .needs_template = true },
	[KIND(SET_STATE)] = { .decide = set_state },
	[KIND(DELETE)] = { .decide = delete_copy },
	[KIND(RAISE_EPOCHS)] = { raise_epochs, .is_for_leaders = true },
};

/* Leaders are fenced by their leader epochs, the manager by its role and the generation. */
static struct kerr_why decide_change(struct sync *s)
{
	const Weir__MirrorTopicChange *c = s->change;
	const struct kind *kind = (size_t)c->kind < ARRAY_LEN(kinds) ? &kinds[c->kind] : NULL;
	bool creates = c->kind == KIND(CREATE) && c->create != NULL;
	int32_t growth = creates ? c->create->partitions : 0;

	if (kind == NULL || kind->decide == NULL || (kind->needs_template && c->create == NULL))
		return WHY(KERR_INVALID_REQUEST, "the change is unknown or incomplete");
	if (!kind->is_for_leaders && !s->is_manager)
		return WHY(KERR_NOT_COORDINATOR, "broker %d is not the mirror's manager",
			   s->request->broker);
	if (s->r->n_records > 0 && (int64_t)s->r->n_records + growth > REQUEST_PARTITIONS_MAX)
		return WHY(KERR_THROTTLING_QUOTA_EXCEEDED, "it waits for earlier changes");
	if (creates)
		return create_copy(s);
	if (s->topic == NULL || (!kind->is_for_leaders && !is_in_mirror(s->topic, s->mirror->name)))
		return WHY(KERR_UNKNOWN_TOPIC_ID, "the mirror has no such topic");
	if (!kind->is_for_leaders && c->generation != s->topic->mirror->generation)
		return WHY(KERR_INVALID_UPDATE_VERSION, "the topic's state has changed meanwhile");
	return kind->decide(s);
}

void decide_sync_mirror(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__SyncMirror *m = cmd->sync_mirror;
	struct sync s = { .r = r, .request = m };

	if (sender(r, m->broker, m->broker_epoch) == NULL || !require_mirror_name(r, m->mirror) ||
	    refuse_too_many(r, m->n_changes, REQUEST_RESOURCES_MAX, "changes"))
		return;
	if (mirror_find(r->ctl->image, str_of(m->mirror)) == NULL) {
		refuse_unknown_mirror(r, m->mirror);
		return;
	}
	s.is_manager = mirror_find_manager(r->ctl->image, str_of(m->mirror)) == m->broker;
	prng_seed(&s.prng, cmd->seed);
	begin_mirror_results(r, m->n_changes);
	for (size_t i = 0; i < m->n_changes; i++) {
		const struct image *im = view(r);
		const Weir__MirrorTopicChange *c = s.change = m->changes[i];
		struct str name = str_of(c->create != NULL ? c->create->name : "");

		s.mirror = mirror_find(im, str_of(m->mirror));
		s.topic = c->kind == KIND(CREATE) ? image_topic_named(im, name)
						  : find_topic_by_id(im, &c->topic_id);
		add_mirror_result(r, s.topic != NULL ? s.topic->name : name, decide_change(&s));
	}
}
