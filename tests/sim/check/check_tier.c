/* check_tier.c - which records may leave both tiers (94), and which must (98). */
#include "tests/sim/check/check_tier.h"

#define POLL_US 100000
#define LEAP_MS (INT64_C(6) * 3600000) /* longer than any finite retention of a run */

bool cluster_may_tier(const struct cluster *c, const struct sim_topic *t)
{
	return c->world->bucket && !t->is_internal;
}

static const struct remote_log *find_open(const struct image *image, const struct sim_topic *t,
					  int partition)
{
	const struct remote_log *r =
		image && image->remote_logs ? remote_log_find(image, t->id, partition) : NULL;

	return r && r->is_open ? r : NULL;
}

const struct remote_log *cluster_get_remote(const struct cluster *c, const struct sim_topic *t,
					    int partition)
{
	return find_open(c->decided, t, partition);
}

int64_t spot_get_start(const struct spot *s)
{
	const struct remote_log *r = cluster_get_remote(s->c, s->topic, s->number);
	int64_t local_start = s->p->replica.log_start;

	return r && (r->n_segments > 0 || r->start > local_start) ? r->start : local_start;
}

static bool is_set(const struct image_topic *t, const char *config)
{
	return str_eq(image_topic_config(t, str_of(config)), STR("true"));
}

/* INT64_MAX: there is no limit. */
static int64_t get_limit(const struct image_topic *t, const char *config, int64_t fallback)
{
	struct str value = image_topic_config(t, str_of(config));
	int64_t limit;

	if (str_null(value) || parse_i64(value, &limit))
		limit = fallback;
	return limit < 0 ? INT64_MAX : limit;
}

/* ---- rule 94 -------------------------------------------------------------------------------- */

/* An upper bound, because a leader also counts batches that are never committed. */
static int64_t count_bytes_after(const struct truth *truth, int64_t offset)
{
	int64_t bytes = truth->appended_bytes;

	for (int64_t at = truth->base; at <= offset; at++)
		if (truth_at(truth, at)->base_offset == at)
			bytes -= truth_at(truth, at)->batch_bytes;
	return bytes;
}

/* Returns an offset in [from, to) that nothing allows to be deleted, or -1. */
static int64_t find_retained(const struct cluster *c, const struct sim_topic *t, int partition,
			     int64_t from, int64_t to)
{
	const struct truth *truth = &t->truth[partition];
	int64_t now_ms = c->world->wall_base_ms + c->world->now_us / 1000 + c->retention_slack_ms;

	from = i64_max(from, i64_max(t->trims[partition].offset, truth->switched_off_end));
	from = i64_max(from, truth->base);
	if (from >= to || t->trims[partition].n_unbounded > 0 ||
	    (t->is_retained_by_files && !c->watches_retention))
		return -1;
	if (t->is_unclean) /* the records' times and sizes differ between replicas */
		return i64_min(truth->strictest_ms, truth->strictest_bytes) < INT64_MAX ? -1 : from;
	for (int64_t at = i64_min(to, truth->n) - 1; at >= from; at--)
		if (truth_at(truth, at)->base_offset != UNSEEN &&
		    now_ms - truth_at(truth, at)->timestamp_ms < truth->strictest_ms)
			return count_bytes_after(truth, at) < truth->strictest_bytes ? at : -1;
	return -1;
}

/* A log that is opened with its start from before an unclean election has deleted none of the
 * records that have those offsets now. */
static int64_t get_previous_start(const struct spot *s)
{
	bool is_reopened = s->view->log_end < 0;

	return is_reopened && epoch_cache_latest(&s->p->epochs) < s->truth->lowering_epoch
		       ? s->truth->former_start
		       : s->view->log_start;
}

void check_local_start(const struct spot *s)
{
	const struct remote_log *r = cluster_get_remote(s->c, s->topic, s->number);
	int64_t from = i64_max(get_previous_start(s), r ? r->end : 0);
	int64_t lost = find_retained(s->c, s->topic, s->number, from, s->p->replica.log_start);

	if (lost >= 0)
		spot_broken(s, 94, "offset %lld is deleted, and the remote log ends at %lld",
			    (long long)lost, r ? (long long)r->end : -1);
}

static void check_remote_change(struct cluster *c, struct sim_topic *t,
				const struct remote_log *was, const struct remote_log *r)
{
	struct truth *truth = &t->truth[r->partition];
	int64_t lost = find_retained(c, t, r->partition, was ? was->start : 0, r->start);
	int64_t end = r->start;

	if (lost >= 0)
		rule_broken(94, "%s-%d: the remote log starts at %lld, above offset %lld", t->name,
			    r->partition, (long long)r->start, (long long)lost);
	for (int32_t i = 0; i < r->n_segments; i++) {
		struct remote_segment s = remote_log_get_segment(r, i);

		if (i == 0 ? s.base > end : s.base != end)
			break;
		end = s.end;
		if (s.id <= truth->newest_segment_id)
			continue;
		check_segment(c, truth, r, s);
		truth->newest_segment_id = s.id;
		c->n_uploads++;
	}
	if (end != r->end || (was && end < was->end))
		rule_broken(94, "%s-%d: no remote segment has offset %lld", t->name, r->partition,
			    (long long)end);
	truth->log_start = i64_max(truth->log_start, r->start);
}

static void check_remote_log(struct cluster *c, const struct image *before, struct sim_topic *t,
			     int partition)
{
	const struct image_topic *topic = image_topic_by_id(c->decided, t->id);
	const struct remote_log *was = find_open(before, t, partition);
	const struct remote_log *r = cluster_get_remote(c, t, partition);
	struct truth *truth = &t->truth[partition];

	if (topic) {
		truth->strictest_ms = i64_min(truth->strictest_ms,
					      get_limit(topic, "retention.ms", t->retention_ms));
		truth->strictest_bytes =
			i64_min(truth->strictest_bytes, get_limit(topic, "retention.bytes", -1));
	}
	if (r && r != was)
		check_remote_change(c, t, was, r);
	if (was && !r) {
		if (topic && is_set(topic, "remote.storage.enable"))
			rule_broken(94, "%s-%d is tiered, but its remote log is closed", t->name,
				    partition);
		truth->switched_off_end = i64_max(truth->switched_off_end, was->end);
		truth->log_start = i64_max(truth->log_start, truth->local_start);
	}
	truth->highest_start = i64_max(truth->highest_start, truth->log_start);
}

void check_tier_decisions(struct cluster *c, const struct image *before)
{
	for (struct sim_topic *t = c->topic; t < c->topic + c->n_topics; t++)
		for (int i = 0; cluster_may_tier(c, t) && i < t->n_partitions; i++)
			check_remote_log(c, before, t, i);
	for (int32_t i = 0; before && i < meta_rows_n(before->remote_logs); i++) {
		const struct remote_log *was = meta_rows_at(before->remote_logs, i);

		if (was != remote_log_find(c->decided, was->topic_id, was->partition))
			check_forgotten_objects(c, was);
	}
}

/* ---- rule 98 -------------------------------------------------------------------------------- */

/* Returns what has yet to happen in the partition, or NULL. */
typedef const char *find_work_fn(const struct cluster *, const struct sim_topic *, int partition);

static const char *find_upload(const struct cluster *c, const struct sim_topic *t, int partition)
{
	const struct image_topic *topic = image_topic_by_id(c->decided, t->id);
	const struct remote_log *r = cluster_get_remote(c, t, partition);

	if (!topic || !is_set(topic, "remote.storage.enable"))
		return r ? "its remote log is still open" : NULL;
	if (!is_set(topic, "remote.log.copy.disable") && (!r || r->end < t->truth[partition].n))
		return "records are not uploaded";
	return NULL;
}

static const char *find_cleanup(const struct cluster *c, const struct sim_topic *t, int partition)
{
	const struct image_topic *topic = image_topic_by_id(c->decided, t->id);
	const struct remote_log *r = cluster_get_remote(c, t, partition);
	const char *upload = find_upload(c, t, partition);

	if (upload || !r)
		return upload;
	if (get_limit(topic, "retention.ms", t->retention_ms) < LEAP_MS &&
	    r->start < t->truth[partition].n)
		return "retention.ms is not enforced";
	if (r->n_segments > 0 &&
	    r->bytes - remote_log_get_segment(r, 0).bytes > get_limit(topic, "retention.bytes", -1))
		return "retention.bytes is not enforced";
	for (int b = 0; b < c->n_brokers; b++) {
		const struct partition *p = cluster_replica(c, b, t, partition);

		if (p && p->replica.log_start < r->start)
			return "a replica keeps records below the log start";
		if (p && get_limit(topic, "local.retention.ms", -1) < LEAP_MS &&
		    p->replica.log_start < r->end)
			return "local.retention.ms is not enforced";
	}
	if (r->upload_id) /* a new leader would make garbage of it after the clocks' last leap */
		return "an upload is neither committed nor abandoned";
	return check_is_described(c, r) ? NULL : "the newest index does not describe it";
}

static void await_partitions(struct cluster *c, find_work_fn *find_work, int64_t for_us)
{
	int64_t until_us = c->world->now_us + for_us;
	const char *work;

	for (const struct sim_topic *t = c->topic; t < c->topic + c->n_topics; t++)
		for (int i = 0; cluster_may_tier(c, t) && i < t->n_partitions; i++)
			while ((work = find_work(c, t, i))) {
				if (c->world->now_us >= until_us)
					rule_broken(98, "%s-%d: %s", t->name, i, work);
				world_run(c->world, POLL_US);
			}
}

void check_await_uploads(struct cluster *c, int64_t for_us)
{
	await_partitions(c, find_upload, for_us);
}

/* By rule 97, the bucket has no garbage that the metadata does not name. */
static const struct remote_log *find_garbage(const struct image *image)
{
	for (int32_t i = 0; i < meta_rows_n(image->remote_logs); i++) {
		const struct remote_log *r = meta_rows_at(image->remote_logs, i);

		if (r->n_garbage > 0 || r->upload_id || (!r->is_open && r->checkpoint_id) ||
		    !image_topic_by_id(image, r->topic_id))
			return r;
	}
	return NULL;
}

/* The store's requests end within minutes, so none may be in flight across the leap. */
static void advance_clocks(struct cluster *c)
{
	if (c->world->bucket->n_late > 0)
		world_run(c->world, c->world->bucket->late_us);
	story_tell(c->world, "---- hours pass ----");
	c->world->wall_base_ms += LEAP_MS;
}

/* Without a majority of clocks the controller takes the later time, which may be far ahead. */
static void advance_clocks_to_last_due(struct cluster *c)
{
	int64_t now_ms = c->world->wall_base_ms + c->world->now_us / 1000, last_ms = now_ms;

	for (int32_t i = 0; i < meta_rows_n(c->decided->remote_logs); i++) {
		const struct remote_log *r = meta_rows_at(c->decided->remote_logs, i);

		if (r->n_garbage > 0)
			last_ms = i64_max(last_ms,
					  remote_log_get_garbage(r, r->n_garbage - 1).due_ms);
	}
	c->world->wall_base_ms += last_ms - now_ms;
}

/* A leader stamps records with that time too, and retention counts from their timestamps. */
static int64_t find_timestamp_lead_ms(const struct cluster *c)
{
	int64_t now_ms = c->world->wall_base_ms + c->world->now_us / 1000, last_ms = now_ms;

	for (const struct sim_topic *t = c->topic; t < c->topic + c->n_topics; t++)
		for (int i = 0; cluster_may_tier(c, t) && i < t->n_partitions; i++) {
			const struct truth *truth = &t->truth[i];

			for (int64_t at = truth->base; at < truth->n; at++)
				last_ms = i64_max(last_ms, truth_at(truth, at)->timestamp_ms);
		}
	return last_ms - now_ms;
}

void check_await_cleanup(struct cluster *c, int64_t for_us, bool had_wrong_clocks)
{
	int64_t lead_ms = had_wrong_clocks ? find_timestamp_lead_ms(c) : 0;
	const struct remote_log *r;

	advance_clocks(c);
	c->world->wall_base_ms += lead_ms;
	await_partitions(c, find_cleanup, for_us);
	advance_clocks(c); /* for the garbage that this has made */
	if (had_wrong_clocks)
		advance_clocks_to_last_due(c);
	for (int64_t waited_us = 0; (r = find_garbage(c->decided)); waited_us += POLL_US) {
		if (waited_us >= for_us)
			rule_broken(98, "partition %d of %s topic: %d garbage, upload %llx",
				    r->partition, r->deleted_ms ? "a deleted" : "a", r->n_garbage,
				    (unsigned long long)r->upload_id);
		world_run(c->world, POLL_US);
	}
	await_partitions(c, find_cleanup, for_us);
}
