/* shard_image.c - from one image to the next: which partitions come, go or change.
 *
 * Both images share the topics and partitions that did not change, and these are skipped: the cost
 * is that of the change.
 *
 * A replica that the new image lacks was removed by a record, unless a break lies between the two
 * images (metadata_stream.c).  Only then does the gate get evidence. */
#include "broker/shard/shard_image.h"

#include <stdatomic.h>

#include "broker/log/format/logdir.h"
#include "broker/shard/base/agreement.h"
#include "broker/shard/dirs/dir_assignments.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/replication/follow.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/tier/local_log.h"
#include "broker/shard/tls/tls_overrides.h"
#include "broker/shard/tier/tier_task.h"
#include "common/meta/demotion.h"
#include "common/meta/replica_dirs.h"
#include "common/meta/topic_diff.h"

static void drop_topic(struct shard *, const struct image_topic *, unsigned evidence);
static void adopt_topic(struct shard *, const struct image_topic *was, const struct image_topic *,
			unsigned evidence);
static bool is_as_it_was(const struct image_topic *was, const struct image_topic *, int32_t n,
			 int32_t self);
static void remove_moved(struct shard *, unsigned evidence);
static void put_strays_aside(struct shard *);
static void remove_futures(struct shard *);
static bool brokers_differ(const struct image *, const struct image *);
static bool configs_differ(const struct image *, const struct image *, int32_t self);
static void take_dynamic(struct shard *);
static bool take_retention(struct shard *, const struct image *);
static void refresh(struct shard *, bool brokers, bool configs);
static void refresh_mirrors(struct shard *, const struct image *was);

/* All drops come first: a topic that is adopted may have the name, or the id, of one that went. */
static void adopt_topics(struct shard *s, const struct image *was, unsigned evidence)
{
	const struct topic_diff all = { .before = was ? was->topics : NULL,
					.after = s->image->topics };

	for (struct topic_diff d = all; topic_diff_next(&d);)
		if (!d.is)
			drop_topic(s, d.was, evidence);
	for (struct topic_diff d = all; topic_diff_next(&d);)
		if (d.is)
			adopt_topic(s, d.was, d.is, evidence);
}

static bool assigns_dirs(const struct shard *s, const struct image *im)
{
	const struct image_broker *self = image_broker(im, s->broker->conf->node_id);

	return self && self->assigns_dirs;
}

void shard_adopt_image(struct shard *s, struct image *im)
{
	struct image *was = s->image;
	unsigned evidence = im->n_breaks == (was ? was->n_breaks : 0) ? EVIDENCE_REMOVAL_RECORD : 0;
	bool is_retention_new = take_retention(s, im);

	s->image = im;
	s->image_before = was ? was->offset : 0;
	adopt_topics(s, was, evidence);
	if (was && !assigns_dirs(s, was) && assigns_dirs(s, im)) /* the controller was upgraded */
		dir_assignments_schedule(s);
	if (!was)
		take_dynamic(s);
	refresh(s, was && brokers_differ(was, im),
		was && (is_retention_new || configs_differ(was, im, s->broker->conf->node_id)));
	if (was && (was->users != im->users || was->delegations != im->delegations) &&
	    s->users_changed)
		s->users_changed(s);
	local_logs_note_image(s, was);
	refresh_mirrors(s, was);
	if (s->share_hooks)
		s->share_hooks->image_adopted(s->share_hooks);
	tier_tasks_note_image(s, was);
	image_put(was);
	if (!was)
		remove_moved(s, evidence);
	if (s->id == 0 && !s->has_no_strays && shard_is_in_service(s)) {
		put_strays_aside(s);
		remove_futures(s);
	}
	shard_note_applied(s);
	if (!was && s->image_adopted)
		s->image_adopted(s);
}

static struct discard note_removal(struct shard *s, enum discard_reason reason, unsigned evidence)
{
	if (!evidence)
		atomic_store(&s->broker->has_unexplained_replicas, true);
	return (struct discard){ reason, evidence };
}

static void drop_topic(struct shard *s, const struct image_topic *t, unsigned evidence)
{
	for (int32_t n = 0; n < t->n_partitions; n++) {
		struct partition *p = partition_find(s, t->id, n);
		if (p)
			discard_replica(p, t, note_removal(s, DISCARD_TOPIC_DELETED, evidence),
					KERR_UNKNOWN_TOPIC_OR_PARTITION);
	}
	metric_row_give(&s->counts.topics, t->name);
	if (s->coord_hooks)
		s->coord_hooks->topic_gone(s->coord_hooks, t);
}

static bool same_configs(const struct image_config *a, int32_t n_a, const struct image_config *b,
			 int32_t n_b)
{
	for (int32_t i = 0; n_a == n_b && i < n_a; i++)
		if (!str_eq(a[i].name, b[i].name) || !str_eq(a[i].value, b[i].value))
			return false;
	return n_a == n_b;
}

static bool same_mirror_role(const struct image_mirror_topic *a, const struct image_mirror_topic *b)
{
	if (!a || !b)
		return a == b;
	return a->state == b->state && a->generation == b->generation &&
	       str_eq(a->mirror, b->mirror) && uuid_eq(a->source_topic_id, b->source_topic_id);
}

static int32_t skip_shared(const struct meta_rows *before, const struct meta_rows *after,
			   int32_t at)
{
	for (int32_t n; (n = meta_rows_count_shared(before, at, after, at)) > 0;)
		at += n;
	return at;
}

/* A replica that is assigned to another log directory may gain or lose a demotion. */
static void refresh_demotions(struct shard *s, const struct image_topic *t, int32_t n)
{
	struct partition *p = partition_find(s, t->id, n);

	if (p && p->state == PARTITION_OPEN && demotion_affects_cluster(s->image))
		partition_refresh_brokers(p);
}

static void adopt_topic(struct shard *s, const struct image_topic *was, const struct image_topic *t,
			unsigned evidence)
{
	bool has_confs = was && same_mirror_role(was->mirror, t->mirror) &&
			 same_configs(was->configs, was->n_configs, t->configs, t->n_configs) &&
			 same_configs(was->defaults, was->n_defaults, t->defaults, t->n_defaults);
	const struct meta_rows *known = has_confs ? was->partitions : NULL;

	for (int32_t n = 0; (n = skip_shared(known, t->partitions, n)) < t->n_partitions; n++) {
		struct partition *p;
		if (broker_shard(s->broker, t->id, n) != s)
			continue;
		if (has_confs && is_as_it_was(was, t, n, s->broker->conf->node_id))
			refresh_demotions(s, t, n);
		else if (image_ids_has(&image_partition(t, n)->replicas, s->broker->conf->node_id))
			partition_assign(s, t, n);
		else if ((p = partition_find(s, t->id, n)))
			discard_replica(p, t, note_removal(s, DISCARD_REPLICA_MOVED, evidence),
					KERR_NOT_LEADER_OR_FOLLOWER);
	}
	/* No record removes a partition from its topic, but recovered metadata may lack one. */
	for (int32_t n = t->n_partitions; was && n < was->n_partitions; n++) {
		struct partition *p = partition_find(s, t->id, n);

		if (p)
			discard_replica(p, was, note_removal(s, DISCARD_TOPIC_DELETED, 0),
					KERR_UNKNOWN_TOPIC_OR_PARTITION);
	}
}

/* Every change counts in the epochs, except that of a replica's log directory. */
static bool is_as_it_was(const struct image_topic *was, const struct image_topic *t, int32_t n,
			 int32_t self)
{
	return n < was->n_partitions &&
	       uuid_eq(replica_dirs_get(image_partition(was, n), self),
		       replica_dirs_get(image_partition(t, n), self)) &&
	       image_partition(was, n)->partition_epoch == image_partition(t, n)->partition_epoch &&
	       image_partition(was, n)->leader_epoch == image_partition(t, n)->leader_epoch;
}

/* What the metadata says of the partition that a directory is named after. */
struct named {
	const struct image_topic *topic; /* NULL: it knows no such partition */
	int32_t number;
	bool is_ours;
};

/* False: it is not named like a partition. */
static bool look_up(const struct shard *s, const struct dirs_row *row, struct named *out)
{
	const struct image_topic *t;
	const struct image_partition *p;
	struct str topic;

	if (!logdir_parse(row->name, &topic, &out->number))
		return false;
	t = image_topic_named(s->image, topic);
	p = t ? image_partition(t, out->number) : NULL;
	out->topic = p ? t : NULL;
	out->is_ours = p && image_ids_has(&p->replicas, s->broker->conf->node_id);
	return true;
}

static bool is_of_now(const struct shard *s, const struct dirs_row *row, const struct named *n)
{
	return n->topic && row == dirs_found(s->broker->dirs, row->name, n->topic->id);
}

/* What was found at start and is another broker's by now. */
static void remove_moved(struct shard *s, unsigned evidence)
{
	STRMAP_FOR (slot, &s->broker->dirs->found) {
		struct dirs_row *row = slot->value;
		struct named n;

		if (look_up(s, row, &n) && !n.is_ours && is_of_now(s, row, &n) &&
		    broker_shard(s->broker, n.topic->id, n.number) == s)
			discard_found_replica(s, row, n.topic, n.number,
					      note_removal(s, DISCARD_REPLICA_MOVED, evidence));
	}
}

/* Topics that were deleted while this broker was down.  Only in service: earlier metadata may not
 * know all topics yet.  If other brokers have a partition of that name, only the directory's topic
 * id tells whether it is a stray; remove_moved has taken care of it otherwise. */
static void put_strays_aside(struct shard *s)
{
	s->has_no_strays = true;
	STRMAP_FOR (slot, &s->broker->dirs->found) {
		struct dirs_row *row = slot->value;
		struct named n;

		if (!look_up(s, row, &n))
			continue;
		if (!is_of_now(s, row, &n))
			removal_put_aside(s, row, (struct uuid){ 0 });
		else if (!n.is_ours)
			removal_put_aside(s, row, n.topic->id);
	}
}

/* Unfinished copies that no move resumes: the replica is no longer ours, or has another one. */
static void remove_futures(struct shard *s)
{
	STRMAP_FOR (slot, &s->broker->dirs->futures) {
		struct dirs_row *row = slot->value;
		struct named n;

		if (look_up(s, row, &n) && (!n.is_ours || !str_eq(slot->key, row->name)) &&
		    !atomic_exchange(&row->taken, true))
			removal_of_future(s, row->dir, row->text);
	}
}

bool shard_is_in_service(const struct shard *s)
{
	const struct image_broker *b =
		s->image ? image_broker(s->image, s->broker->conf->node_id) : NULL;

	return b && !b->is_fenced && uuid_eq(b->incarnation, s->broker->incarnation);
}

/* A row also changes with the responses that it remembers, which concern no partition. */
static bool is_same_broker(const struct image_broker *a, const struct image_broker *b)
{
	return a->id == b->id && a->epoch == b->epoch && uuid_eq(a->incarnation, b->incarnation) &&
	       a->is_fenced == b->is_fenced && a->demoted_dirs == b->demoted_dirs &&
	       a->hung_dirs == b->hung_dirs &&
	       a->in_controlled_shutdown == b->in_controlled_shutdown;
}

static bool brokers_differ(const struct image *a, const struct image *b)
{
	for (int32_t i = 0; a->n_brokers == b->n_brokers && i < a->n_brokers; i++)
		if (!is_same_broker(a->brokers[i], b->brokers[i]))
			return true;
	return a->n_brokers != b->n_brokers;
}

/* Those of every broker, and our own. */
static bool configs_differ(const struct image *a, const struct image *b, int32_t self)
{
	const struct image_broker *was = image_broker(a, self), *now = image_broker(b, self);

	return !same_configs(a->broker_configs, a->n_broker_configs, b->broker_configs,
			     b->n_broker_configs) ||
	       !same_configs(was ? was->configs : NULL, was ? was->n_configs : 0,
			     now ? now->configs : NULL, now ? now->n_configs : 0);
}

/* True: the effective values have changed, perhaps by another broker's file or configs. */
static bool take_retention(struct shard *s, const struct image *im)
{
	struct retention_conf was = s->retention, own = agreement_own_retention(s->broker);

	s->retention = retention_conf_effective(&own, im, s->broker->conf->node_id);
	return !retention_conf_equal(&was, &s->retention);
}

/* What the shards share is shard 0's to change. */
static void take_dynamic(struct shard *s)
{
	struct broker *b = s->broker;
	struct dynamic_conf was = s->dynamic;

	dynamic_conf_of(&b->conf->dynamic, s->image, b->conf->node_id, &s->dynamic);
	if (s->id != 0)
		return;
	tls_overrides_apply(b);
	atomic_store(&b->free_bytes_min, s->dynamic.free_bytes_min);
	if (b->log_level)
		b->log_level(s->dynamic.log_level);
	s->dynamic.log_level =
		(struct str){ 0 }; /* the image may go before the next one is taken */
	if (was.leader_throttle != s->dynamic.leader_throttle)
		throttle_reset(&b->leader_throttle);
	if (was.follower_throttle != s->dynamic.follower_throttle)
		throttle_reset(&b->follower_throttle);
	if (was.dirs_throttle != s->dynamic.dirs_throttle)
		throttle_reset(&b->dirs_throttle);
	if (was.cleaner_rate < s->dynamic.cleaner_rate ||
	    was.cleaner_rate > s->dynamic.cleaner_rate)
		throttle_reset(&b->cleaner_throttle);
	if (was.scrub_rate != s->dynamic.scrub_rate)
		throttle_reset(&b->scrub_throttle);
}

static void refresh_mirrors(struct shard *s, const struct image *was)
{
	if (!s->mirror_hooks)
		return;
	if (was && was->mirrors != s->image->mirrors)
		MAP_FOR (slot, &s->partitions)
			copy_state_notify(slot->value);
	s->mirror_hooks->image_adopted(s->mirror_hooks);
}

/* Eligibility of peers and defaults of topics reach partitions whose own topic did not change. */
static void refresh(struct shard *s, bool brokers, bool configs)
{
	if (configs)
		take_dynamic(s);
	if (!brokers && !configs)
		return;
	MAP_FOR (slot, &s->partitions) {
		struct partition *p = slot->value;
		const struct image_topic *t = image_topic_by_id(s->image, p->topic_id);
		if (brokers && p->state == PARTITION_OPEN)
			partition_refresh_brokers(p);
		if (configs && t && p->state == PARTITION_OPEN)
			partition_refresh_conf(p, t);
	}
	if (brokers)
		follow_refresh_brokers(s);
}
