/* ctl_topic.c - topics: create, delete, grow.
 *
 * Every topic of a request is decided by itself and answered by itself; a refused one leaves no
 * record.  The records of one topic are together in the log: topic, configs, partitions.
 *
 *   decide_create_topics -> create_topic -> check_*, plan_topic -> emit topic, configs, partitions
 *   decide_create_partitions -> grow_topic -> plan_placed | plan_assigned -> partitions
 *   decide_delete_topics -> one record
 *
 * Messages follow Kafka's wording where clients and their tests look at it. */
#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/base/uuid_pb.h"
#include "common/meta/demotion.h"
#include "common/meta/placement/placer.h"
#include "controller/core/ctl_cuts.h"
#include "controller/core/ctl_internal.h"
#include "controller/core/ctl_mirror.h"
#include "controller/core/ctl_tier.h"
#include "controller/core/decide.h"
#include "common/meta/remote_log.h"
#include "common/meta/restoring.h"
#include "common/meta/topic_names.h"

struct plan { /* what a new topic, or its growth, will get */
	struct image_ids *replicas;
	const Weir__RestoredTopic *restored; /* NULL: the partitions begin empty */
	int32_t n;
};
static struct kerr_why check_restored(struct ctl_result *, const struct plan *, struct uuid *id);
static struct image_ids first_isr(const struct ctl_result *, const struct plan *, int32_t i);
static void write_safe_default(struct ctl_result *, const Weir__CreateTopic *, int32_t rf);
static struct kerr_why check_name(struct ctl_result *, struct str name);
static struct kerr_why check_free(struct ctl_result *, const struct image *, struct str name);
static struct kerr_why plan_topic(struct ctl_result *, const Weir__CreateTopic *, struct placer *,
				  struct plan *);
static struct kerr_why plan_assigned(struct ctl_result *, Weir__BrokerIds *const *, size_t n,
				     int32_t rf, struct plan *);
static struct kerr_why plan_placed(struct ctl_result *, const struct image_topic *, int32_t more,
				   int32_t rf, struct placer *, struct plan *);
static void place(struct ctl_result *, const struct image_topic *, int32_t rf, struct placer *,
		  struct plan *);
static struct kerr_why too_few_brokers(struct ctl_result *, int32_t rf, int32_t usable);
static void write_partitions(struct ctl_result *, struct uuid topic, int32_t from,
			     const struct plan *);

static const struct kerr_why fine = { KERR_NONE, NULL };

#define WHY(...) because(r, __VA_ARGS__)

static Weir__TopicResults *results(struct ctl_result *r, size_t n)
{
	Weir__TopicResults *out = arena_must(r->arena, sizeof(*out));

	*out = (Weir__TopicResults)WEIR__TOPIC_RESULTS__INIT;
	out->topics = arena_must(r->arena, n * sizeof(*out->topics) + 1);
	for (size_t i = 0; i < n; i++) {
		out->topics[i] = arena_must(r->arena, sizeof(*out->topics[i]));
		*out->topics[i] = (Weir__TopicResult)WEIR__TOPIC_RESULT__INIT;
	}
	out->n_topics = n;
	r->reply.body_case = WEIR__RESPONSE__BODY_TOPICS;
	r->reply.topics = out;
	return out;
}

static void fail(Weir__TopicResult *out, struct kerr_why w)
{
	out->code = (int32_t)w.code;
	out->message = w.message;
}

static void fail_duplicates(struct ctl_result *r, Weir__TopicResults *out)
{
	struct str *names = arena_must(r->arena, out->n_topics * sizeof(*names));
	const bool *is_duplicate;

	for (size_t i = 0; i < out->n_topics; i++)
		names[i] = str_of(out->topics[i]->name);
	is_duplicate = find_duplicates(r, names, out->n_topics);
	for (size_t i = 0; i < out->n_topics; i++)
		if (is_duplicate[i])
			fail(out->topics[i], WHY(KERR_INVALID_REQUEST, "Duplicate topic name."));
}

/* Validation is deciding for real and then forgetting the records. */
static void only_validate(struct ctl_result *r, bool yes)
{
	if (yes)
		r->n_records = 0;
}

/* ---- create ---------------------------------------------------------------------------------- */

/* A topic from the trash or a backup keeps the configs that it had.  So does a mirror's copy, which
 * does not pass here. */
static struct kerr_why check_effects(struct ctl_result *r, const Weir__CreateTopic *m)
{
	struct topic_conf conf;
	struct kerr_why w;

	if (m->restored || find_requested_config(m, RESTORE_CONFIG) ||
	    !find_requested_config(m, "remote.storage.enable"))
		return fine;
	topic_conf_of(&r->ctl->options->topic, r->ctl->image, -1, NULL, &conf);
	w = check_configs(r, m->configs, m->n_configs);
	for (size_t i = 0; i < m->n_configs && w.code == KERR_NONE; i++) {
		struct str name = str_of(m->configs[i]->name), value = str_of(m->configs[i]->value);

		topic_conf_set(&conf, name, value);
		w = check_tier_switch(r, name, value);
	}
	return w.code == KERR_NONE ? check_tier_configs(r, NULL, &conf) : w;
}

/* A name asked for twice is refused both times, as Kafka does: nobody can tell which was meant. */
void decide_create_topics(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__CreateTopics *m = cmd->create_topics;
	Weir__TopicResults *out;
	struct placer *placer;
	struct prng prng;

	if (refuse_too_many(r, m->n_topics, REQUEST_RESOURCES_MAX, "topics"))
		return;
	out = results(r, m->n_topics);
	prng_seed(&prng, cmd->seed);
	placer = placer_new(r->arena, r->ctl->image, prng_u64(&prng));
	for (size_t i = 0; i < m->n_topics; i++)
		out->topics[i]->name = zdup(r, str_of(m->topics[i]->name));
	fail_duplicates(r, out);
	for (size_t i = 0; i < m->n_topics; i++) {
		struct kerr_why w = fine;

		if (out->topics[i]->code != KERR_NONE)
			continue;
		/* Applications create their topics at every start, and expect "already exists". */
		if (!image_topic_named(r->ctl->image, str_of(m->topics[i]->name)))
			w = check_effects(r, m->topics[i]);
		if (w.code == KERR_NONE)
			w = create_topic(r, m->topics[i], &prng, placer, out->topics[i]);
		fail(out->topics[i], w);
		if (refuse_too_large(r))
			return;
	}
	only_validate(r, m->has_validate_only && m->validate_only);
}

const char *find_requested_config(const Weir__CreateTopic *m, const char *name)
{
	for (size_t i = m->n_configs; i > 0; i--)
		if (strcmp(m->configs[i - 1]->name, name) == 0)
			return m->configs[i - 1]->value;
	return NULL;
}

static struct kerr_why check_required_configs(struct ctl_result *r, const Weir__CreateTopic *m)
{
	struct kerr_why w = fine;

	for (const struct required_config *c = get_required_configs(str_of(m->name));
	     c->name && w.code == KERR_NONE; c++)
		if (find_requested_config(m, c->name))
			w = check_internal_config(r, str_of(m->name), str_of(c->name),
						  str_of(find_requested_config(m, c->name)));
	return w;
}

/* Everything is checked before the first record is emitted.  Placement is costly, so it comes
 * after the configs. */
struct kerr_why create_topic(struct ctl_result *r, const Weir__CreateTopic *m, struct prng *prng,
			     struct placer *placer, Weir__TopicResult *out)
{
	struct uuid id = prng_uuid(prng);
	struct topic_conf conf = r->ctl->options->topic;
	struct plan plan = { .restored = m->restored };
	struct kerr_why w;
	Weir__TopicRecord *topic;

	if ((w = check_name(r, str_of(m->name))).code != KERR_NONE ||
	    (w = check_free(r, view(r), str_of(m->name))).code != KERR_NONE ||
	    (w = check_configs(r, m->configs, m->n_configs)).code != KERR_NONE)
		return w;
	for (size_t i = 0; i < m->n_configs; i++)
		topic_conf_set(&conf, str_of(m->configs[i]->name), str_of(m->configs[i]->value));
	if ((w = check_together(r, &conf)).code != KERR_NONE ||
	    (w = check_required_configs(r, m)).code != KERR_NONE ||
	    (w = plan_topic(r, m, placer, &plan)).code != KERR_NONE)
		return w;
	if (m->restored && (w = check_restored(r, &plan, &id)).code != KERR_NONE)
		return w;
	if (m->n_restored_ends > 0 && m->n_restored_ends != (size_t)plan.n)
		return WHY(KERR_INVALID_REQUEST,
			   "A restored topic needs one end for each partition.");
	/* An id comes back only with its records (brokers keep and delete files by it); zero means
	 * "no id" in requests. */
	while (image_topic_by_id(view(r), id) != NULL || uuid_is_zero(id))
		id = prng_uuid(prng);
	emit_remote_undeletion(r, id);
	topic = emit_topic(r);
	topic->name = zdup(r, str_of(m->name));
	topic->id = uuid_dup(r, id);
	for (size_t i = 0; i < m->n_configs; i++) /* of one given twice the last counts */
		emit_topic_config(r, m->name, m->configs[i]->name, m->configs[i]->value);
	for (const struct required_config *c = get_required_configs(str_of(m->name)); c->name; c++)
		if (!find_requested_config(m, c->name))
			emit_topic_config(r, m->name, c->name, c->value);
	write_safe_default(r, m, plan.replicas[0].n);
	write_partitions(r, id, 0, &plan);
	record_restore_cuts(r, m, id, plan.n);
	out->has_id = out->has_partitions = out->has_replication_factor = true;
	out->id = topic->id;
	out->partitions = plan.n;
	out->replication_factor = plan.replicas[0].n;
	return (struct kerr_why){ KERR_NONE, config_warning(r, &conf, plan.replicas[0].n) };
}

static struct kerr_why check_restored(struct ctl_result *r, const struct plan *plan,
				      struct uuid *id)
{
	const Weir__RestoredTopic *m = plan->restored;
	const struct image_topic *other;
	const char *old;

	if (!uuid_of(&m->id, id) || uuid_is_zero(*id) || m->n_holders != (size_t)plan->n ||
	    (m->n_copied_ends > 0 && m->n_copied_ends != m->n_holders) || m->epoch < 0 ||
	    m->epoch > INT32_MAX / 2)
		return WHY(KERR_INVALID_REQUEST, "A restored topic needs an id, an epoch, and the "
						 "brokers that hold each partition.");
	if ((other = image_topic_by_id(view(r), *id)) != NULL)
		return WHY(KERR_TOPIC_ALREADY_EXISTS, "It was restored already, as '%.*s'.",
			   (int)other->name.n, other->name.at);
	if (remote_log_find_next(r->ctl->image, *id, plan->n))
		return WHY(KERR_INVALID_PARTITIONS,
			   "The topic has more than %d partitions in tiered storage.", plan->n);
	if (m->n_copied_ends > 0 && (old = explain_old_node(r)) != NULL)
		return WHY(KERR_UNSUPPORTED_VERSION, "The topic was a mirror's copy, and %s.", old);
	for (int32_t i = 0; i < plan->n; i++)
		if (first_isr(r, plan, i).n == 0)
			return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
				   "No broker that has the records of partition %d is in service: "
				   "start one, and try again.",
				   i);
	return fine;
}

void emit_topic_config(struct ctl_result *r, const char *topic, const char *name, const char *value)
{
	Weir__ConfigRecord *c = emit_config(r);

	c->resource_type = IMAGE_TOPIC;
	c->resource = zdup(r, str_of(topic));
	c->name = zdup(r, str_of(name));
	c->value = zdup(r, str_of(value));
}

static void write_safe_default(struct ctl_result *r, const Weir__CreateTopic *m, int32_t rf)
{
	int32_t want = has_cluster_min_isr(r->ctl->image) ? 1 : safe_min_isr(r, rf);

	for (size_t i = 0; i < m->n_configs; i++)
		if (strcmp(m->configs[i]->name, "min.insync.replicas") == 0)
			return;
	if (want > 1)
		emit_min_isr_default(r, str_of(m->name), want);
}

/* Names become directory names, so the alphabet is a file system's; Kafka's Topic.validate. */
static struct kerr_why check_name(struct ctl_result *r, struct str name)
{
	enum topic_name_fault fault = topic_name_check(name);

	if (fault == TOPIC_NAME_EMPTY)
		return WHY(KERR_INVALID_TOPIC_EXCEPTION, "Topic name is invalid: it is empty");
	if (fault == TOPIC_NAME_DOTS)
		return WHY(KERR_INVALID_TOPIC_EXCEPTION,
			   "Topic name is invalid: it cannot be '.' or '..'");
	if (str_eq(name, STR("__cluster_metadata"))) /* Kafka's own log has that name */
		return WHY(KERR_INVALID_REQUEST,
			   "Creation of internal topic __cluster_metadata is prohibited.");
	if (fault == TOPIC_NAME_TOO_LONG)
		return WHY(KERR_INVALID_TOPIC_EXCEPTION,
			   "Topic name is invalid: it has %zu characters, the most is %d", name.n,
			   TOPIC_NAME_MAX);
	if (fault == TOPIC_NAME_BAD_CHARACTER)
		return WHY(KERR_INVALID_TOPIC_EXCEPTION,
			   "Topic name is invalid: '%.*s' has a character other than ASCII "
			   "letters, digits, '.', '_' and '-'",
			   (int)name.n, name.at);
	return fine;
}

/* The first topic whose name begins with these bytes, or NULL. */
static const struct image_topic *find_by_prefix(const struct image *im, struct str prefix)
{
	const struct image_topic *t;
	int32_t at;

	(void)image_locate_topic(im, prefix, &at);
	t = at < im->n_topics ? image_topic_at(im, at) : NULL;
	return t && t->name.n >= prefix.n && memcmp(t->name.at, prefix.at, prefix.n) == 0 ? t
											  : NULL;
}

/* Kafka's Topic.hasCollision: tries '.' and '_' for each of the two from `at` on, as long as some
 * topic begins that way. */
static const struct image_topic *find_collision(const struct image *im, char *name, size_t n,
						size_t at)
{
	const struct image_topic *t = NULL;

	while (at < n && name[at] != '.' && name[at] != '_')
		at++;
	if (at == n)
		return image_topic_named(im, (struct str){ name, n });
	for (const char *separator = "._"; *separator && !t; separator++) {
		name[at] = *separator;
		if (find_by_prefix(im, (struct str){ name, at + 1 }))
			t = find_collision(im, name, n, at + 1);
	}
	return t;
}

/* Two names that differ only in '.' and '_' would share their metrics.  The name is valid. */
static struct kerr_why check_free(struct ctl_result *r, const struct image *im, struct str name)
{
	char spelling[TOPIC_NAME_MAX];
	const struct image_topic *t;

	if (image_topic_named(im, name) != NULL)
		return WHY(KERR_TOPIC_ALREADY_EXISTS, "Topic '%.*s' already exists.", (int)name.n,
			   name.at);
	ASSERT(name.n <= sizeof(spelling));
	memcpy(spelling, name.at, name.n);
	if ((t = find_collision(im, spelling, name.n, 0)))
		return WHY(KERR_INVALID_TOPIC_EXCEPTION,
			   "Topic '%.*s' collides with existing topic: %.*s ('.' and '_' "
			   "count as the same)",
			   (int)name.n, name.at, (int)t->name.n, t->name.at);
	return fine;
}

/* Assigned by the client or placed by us; -1 asks for the defaults. */
static struct kerr_why plan_topic(struct ctl_result *r, const Weir__CreateTopic *m,
				  struct placer *placer, struct plan *plan)
{
	const struct ctl_options *o = r->ctl->options;
	int32_t partitions = m->partitions, rf = m->replication_factor;

	if (m->n_assignments > 0 && (partitions != -1 || rf != -1))
		return WHY(KERR_INVALID_REQUEST,
			   "A manual partition assignment was specified, so the numbers of "
			   "partitions and replicas must be -1.");
	if (m->n_assignments > 0)
		return plan_assigned(r, m->assignments, m->n_assignments, m->restored ? -1 : 0,
				     plan);
	if (partitions == 0 || partitions < -1)
		return WHY(KERR_INVALID_PARTITIONS,
			   "The number of partitions must be positive, or -1 for the default; it "
			   "was %d.",
			   partitions);
	if (rf == 0 || rf < -1)
		return WHY(KERR_INVALID_REPLICATION_FACTOR,
			   "Replication factor must be larger than 0, or -1 to use the default "
			   "value; it was %d.",
			   rf);
	return plan_placed(r, NULL, partitions == -1 ? o->default_partitions : partitions,
			   rf == -1 ? o->default_replication_factor : rf, placer, plan);
}

/* The limit is for the whole request, so the records of its earlier topics count. */
static struct kerr_why check_partition_count(struct ctl_result *r, int64_t n)
{
	if (n > REQUEST_PARTITIONS_MAX)
		return WHY(KERR_POLICY_VIOLATION,
			   "%lld partitions at once are too many: the limit is %d.", (long long)n,
			   REQUEST_PARTITIONS_MAX);
	if (i32_max(r->n_records, r->n_placed) + n > REQUEST_PARTITIONS_MAX)
		return WHY(KERR_POLICY_VIOLATION,
			   "One request may create %d topics, partitions and configs in all: send "
			   "this topic in another request.",
			   REQUEST_PARTITIONS_MAX);
	return fine;
}

/* topic: one that grows; NULL: a new one.  rf -1: three, or as many as there are brokers. */
static struct kerr_why plan_placed(struct ctl_result *r, const struct image_topic *topic,
				   int32_t partitions, int32_t rf, struct placer *placer,
				   struct plan *plan)
{
	struct kerr_why w = check_partition_count(r, partitions);
	int32_t usable = placer_usable(placer);

	if (w.code != KERR_NONE)
		return w;
	if (rf == -1)
		rf = i32_max(1, i32_min(3, usable));
	if (rf > usable || rf > IMAGE_REPLICAS_MAX)
		return too_few_brokers(r, rf, usable);
	/* Replicas may lie on fenced brokers, but somebody must be in sync and lead from the
	 * start. */
	if (placer_alive(placer) == 0)
		return WHY(KERR_INVALID_REPLICATION_FACTOR,
			   "Unable to replicate the partition %d time(s): All brokers are "
			   "currently fenced.",
			   rf);
	r->n_placed += partitions;
	plan->n = partitions;
	plan->replicas = arena_must(r->arena, (size_t)partitions * sizeof(*plan->replicas));
	place(r, topic, rf, placer, plan);
	return fine;
}

/* The partitions that are there already count, and stay as they are. */
static void place(struct ctl_result *r, const struct image_topic *topic, int32_t rf,
		  struct placer *placer, struct plan *plan)
{
	int32_t have = topic != NULL ? topic->n_partitions : 0;
	struct placer_row *rows = arena_must(r->arena, (size_t)(have + plan->n) * sizeof(*rows));

	for (int32_t i = 0; i < have; i++)
		rows[i].replicas = image_targets(image_partition(topic, i));
	for (int32_t i = have; i < have + plan->n; i++)
		for (int32_t k = 0; k < rf; k++)
			rows[i].replicas.v[rows[i].replicas.n++] = PLACER_OPEN;
	ASSERT(placer_place(placer, rows, have + plan->n, PLACER_FILL));
	for (int32_t i = 0; i < plan->n; i++) {
		plan->replicas[i] = rows[have + i].replicas;
		placer_knows(placer, &plan->replicas[i]); /* for the request's next topic */
	}
}

static struct kerr_why too_few_brokers(struct ctl_result *r, int32_t rf, int32_t usable)
{
	const struct image *im = r->ctl->image;
	struct text drained;
	char ids[64];

	text_init(&drained, ids, sizeof(ids));
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (im->brokers[i]->is_drained)
			text_printf(&drained, "%s%d", drained.n > 0 ? ", " : "",
				    im->brokers[i]->id);
	if (drained.n > 0 && rf <= IMAGE_REPLICAS_MAX)
		return WHY(
			KERR_INVALID_REPLICATION_FACTOR,
			"Unable to replicate the partition %d time(s): The target replication "
			"factor of %d cannot be reached because only %d broker(s) take replicas; "
			"drained: %s. To use one again: weir brokers undrain ID",
			rf, rf, usable, ids);
	return WHY(KERR_INVALID_REPLICATION_FACTOR,
		   "Unable to replicate the partition %d time(s): The target replication factor of "
		   "%d cannot be reached because only %d broker(s) are registered.",
		   rf, rf, usable);
}

/* rf 0: whatever the first one has, for all of them; -1: they may differ. */
static struct kerr_why plan_assigned(struct ctl_result *r, Weir__BrokerIds *const *v, size_t n,
				     int32_t rf, struct plan *plan)
{
	const struct image *im = r->ctl->image;
	struct kerr_why w = check_partition_count(r, (int64_t)n);

	if (w.code != KERR_NONE)
		return w;
	plan->n = (int32_t)n;
	plan->replicas = arena_must(r->arena, n * sizeof(*plan->replicas));
	for (size_t i = 0; i < n; i++) {
		struct image_ids *to = &plan->replicas[i];
		bool is_alive = false;

		if ((w = check_assignment(r, v[i], to)).code != KERR_NONE)
			return w;
		for (int32_t k = 0; k < to->n; k++)
			is_alive |= image_broker_active(im, to->v[k]);
		if (rf == 0)
			rf = to->n;
		if (rf > 0 && to->n != rf)
			return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
				   "The manual partition assignment includes a partition with %d "
				   "replica(s), but others have %d.",
				   to->n, rf);
		if (!is_alive)
			return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
				   "All brokers specified in the manual partition assignment for "
				   "partition %zu are fenced or in controlled shutdown.",
				   i);
	}
	return fine;
}

struct kerr_why check_assignment(struct ctl_result *r, const Weir__BrokerIds *m,
				 struct image_ids *to)
{
	to->n = 0;
	if (m->n_id == 0 || m->n_id > IMAGE_REPLICAS_MAX)
		return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
			   "The manual partition assignment gives a partition %zu "
			   "replicas; between 1 and %d are possible.",
			   m->n_id, IMAGE_REPLICAS_MAX);
	for (size_t k = 0; k < m->n_id; k++) {
		int32_t id = m->id[k];

		/* Fenced is fine, unknown is a mistake: no process would ever hold that replica. */
		if (image_broker(r->ctl->image, id) == NULL)
			return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
				   "The manual partition assignment includes broker %d, "
				   "but no such broker is registered.",
				   id);
		if (image_ids_has(to, id))
			return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
				   "The manual partition assignment includes the broker %d "
				   "more than once.",
				   id);
		to->v[to->n++] = id;
	}
	return fine;
}

/* In sync from the start: every replica that is alive and, in a restored partition, has the
 * records. */
static struct image_ids first_isr(const struct ctl_result *r, const struct plan *plan, int32_t i)
{
	const Weir__BrokerIds *holders = plan->restored ? plan->restored->holders[i] : NULL;
	bool has_holders = holders && holders->n_id > 0;
	const int32_t *ids = has_holders ? holders->id : plan->replicas[i].v;
	size_t n = has_holders ? holders->n_id : (size_t)plan->replicas[i].n;
	struct image_ids isr = { .n = 0 };

	for (size_t k = 0; k < n; k++)
		if (image_broker_active(r->ctl->image, ids[k]) &&
		    image_ids_has(&plan->replicas[i], ids[k]) && !image_ids_has(&isr, ids[k]))
			isr.v[isr.n++] = ids[k];
	return isr;
}

/* The preferred replica, unless its broker is down or has no log directory with space. */
static int32_t choose_first_leader(const struct image *im, const struct image_ids *isr)
{
	for (int32_t i = 0; i < isr->n; i++)
		if (!demotion_is_broker_full(image_broker(im, isr->v[i])))
			return isr->v[i];
	return isr->v[0];
}

static void write_partitions(struct ctl_result *r, struct uuid topic, int32_t from,
			     const struct plan *plan)
{
	for (int32_t i = 0; i < plan->n; i++) {
		Weir__PartitionRecord *m = emit_partition(r);
		struct image_ids isr = first_isr(r, plan, i);

		ASSERT(isr.n > 0);
		m->topic_id = uuid_dup(r, topic);
		m->partition = from + i;
		m->replicas = ids_dup(r, &plan->replicas[i], &m->n_replicas);
		m->isr = ids_dup(r, &isr, &m->n_isr);
		m->leader = choose_first_leader(r->ctl->image, &isr);
		if (plan->restored)
			m->leader_epoch = m->partition_epoch = plan->restored->epoch;
		if (plan->restored && plan->restored->n_copied_ends > 0)
			m->mirroring = mirroring_dup(
				r,
				&(struct image_mirroring){
					.copied_end = i64_max(plan->restored->copied_ends[i], 0) });
	}
}

/* ---- delete ---------------------------------------------------------------------------------- */

/* One record takes the topic, its partitions and its configs away. */
void decide_delete_topics(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__DeleteTopics *m = cmd->delete_topics;
	struct mirror_deletions deletions = { .n = 0 };
	Weir__TopicResults *out;

	if (refuse_too_many(r, m->n_topics, REQUEST_RESOURCES_MAX, "topics"))
		return;
	out = results(r, m->n_topics);
	for (size_t i = 0; i < m->n_topics; i++) {
		const Weir__DeleteTopic *d = m->topics[i];
		const struct image_topic *t = NULL;
		struct uuid id;

		out->topics[i]->name = zdup(r, str_of(d->name));
		out->topics[i]->has_id = d->has_id;
		out->topics[i]->id = bytes_dup(r, d->id);
		if (!r->ctl->options->delete_topic_enable) {
			fail(out->topics[i],
			     WHY(KERR_TOPIC_DELETION_DISABLED,
				 "Topic deletion is disabled; set delete.topic.enable=true."));
			continue;
		}
		/* In view(): named twice, or once by name and once by id, the second time it is
		 * gone. */
		if (d->name != NULL)
			t = image_topic_named(view(r), str_of(d->name));
		else if (d->has_id && uuid_of(&d->id, &id))
			t = image_topic_by_id(view(r), id);
		if (t == NULL) {
			fail(out->topics[i], WHY(d->name != NULL ? KERR_UNKNOWN_TOPIC_OR_PARTITION
								 : KERR_UNKNOWN_TOPIC_ID,
						 "There is no such topic."));
			continue;
		}
		out->topics[i]->name = zdup(r, t->name);
		out->topics[i]->has_id = true;
		out->topics[i]->id = uuid_dup(r, t->id);
		if (!d->may_delete_internal)
			fail(out->topics[i], check_internal_deletion(r, t->name));
		if (out->topics[i]->code == KERR_NONE)
			fail(out->topics[i], admit_mirror_deletion(r, &deletions, t));
		if (out->topics[i]->code == KERR_NONE)
			emit_topic_remove(r, t);
	}
	emit_mirror_deletions(r, &deletions);
}

void emit_topic_remove(struct ctl_result *r, const struct image_topic *t)
{
	Weir__TopicRemoveRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__TopicRemoveRecord)WEIR__TOPIC_REMOVE_RECORD__INIT;
	m->id = uuid_dup(r, t->id);
	emit(r, WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE)->topic_remove = m;
	emit_remote_deletion(r, t);
}

/* ---- grow ------------------------------------------------------------------------------------ */

/* Partitions are never taken away, so this only adds. */
void decide_create_partitions(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__CreatePartitions *m = cmd->create_partitions;
	Weir__TopicResults *out;
	struct placer *placer;

	if (refuse_too_many(r, m->n_topics, REQUEST_RESOURCES_MAX, "topics"))
		return;
	out = results(r, m->n_topics);
	placer = placer_new(r->arena, r->ctl->image, cmd->seed);
	for (size_t i = 0; i < m->n_topics; i++)
		out->topics[i]->name = zdup(r, str_of(m->topics[i]->name));
	fail_duplicates(r, out);
	for (size_t i = 0; i < m->n_topics; i++) {
		struct kerr_why w;

		if (out->topics[i]->code != KERR_NONE)
			continue;
		w = check_mirror_growth(r, str_of(m->topics[i]->name));
		if (w.code == KERR_NONE)
			w = grow_topic(r, m->topics[i], placer);
		fail(out->topics[i], w);
	}
	only_validate(r, m->has_validate_only && m->validate_only);
}

/* New partitions get the replication factor of the first one, as it is or will be. */
struct kerr_why grow_topic(struct ctl_result *r, const Weir__CreatePartitionsTopic *m,
			   struct placer *placer)
{
	const struct image_topic *t = image_topic_named(view(r), str_of(m->name));
	struct plan plan = { .n = 0 };
	struct kerr_why w;
	int32_t have, more, rf;

	if (t == NULL)
		return WHY(KERR_UNKNOWN_TOPIC_OR_PARTITION, "There is no such topic.");
	if ((w = check_internal_growth(r, t->name)).code != KERR_NONE)
		return w;
	have = t->n_partitions;
	rf = image_factor(t);
	if (m->count == have)
		return WHY(KERR_INVALID_PARTITIONS, "Topic already has %d partition(s).", have);
	if (m->count < have)
		return WHY(
			KERR_INVALID_PARTITIONS,
			"The topic %s currently has %d partition(s); %d would not be an increase.",
			m->name, have, m->count);
	more = m->count - have;
	if (m->n_assignments > 0 && m->n_assignments != (size_t)more)
		return WHY(KERR_INVALID_REPLICA_ASSIGNMENT,
			   "Attempted to add %d additional partition(s), but %zu assignment(s) "
			   "were specified.",
			   more, m->n_assignments);
	w = m->n_assignments > 0 ? plan_assigned(r, m->assignments, m->n_assignments, rf, &plan)
				 : plan_placed(r, t, more, rf, placer, &plan);
	if (w.code == KERR_NONE)
		write_partitions(r, t->id, have, &plan);
	return w;
}
