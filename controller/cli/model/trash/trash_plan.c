/* trash_plan.c - see trash_plan.h. */
#include "controller/cli/model/trash/trash_plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/crc32c.h"
#include "common/meta/deleted_cuts.h"
#include "common/meta/remote_log.h"

#define FALLBACK_REPLICAS 3
#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

struct copies {
	const struct trash_copy *v;
	int32_t n;
};

static enum trash_kind kind_of(const Weir__TrashEntry *e)
{
	if (e->reason == WEIR__TRASH_REASON__TRASH_STRAY ||
	    e->reason == WEIR__TRASH_REASON__TRASH_TOPIC_DELETED)
		return TRASH_KIND_TOPIC;
	return e->reason == WEIR__TRASH_REASON__TRASH_TRUNCATED ? TRASH_KIND_TAIL
								: TRASH_KIND_START;
}

static struct uuid topic_id_of(const Weir__TrashEntry *e)
{
	struct uuid id = { { 0 } };

	if (e->topic_id.len == sizeof(id.b))
		memcpy(id.b, e->topic_id.data, sizeof(id.b));
	return id;
}

/* The same for all entries of an item. */
struct item_key {
	struct uuid topic_id;
	int64_t kind, name_crc, partition, start;
	/* Two truncations at one offset may have removed different records.  0: no epoch. */
	int64_t history;
};
static struct item_key key_of(const Weir__TrashEntry *e)
{
	struct item_key key = { .topic_id = topic_id_of(e), .kind = kind_of(e) };

	if (uuid_is_zero(key.topic_id))
		key.name_crc = crc32c(0, e->topic, strlen(e->topic));
	if (key.kind == TRASH_KIND_TAIL) {
		key.partition = e->partition;
		key.start = e->start;
		key.history = e->has_log_epoch ? (int64_t)e->log_epoch + 1 : 0;
	}
	return key;
}

/* Entries without a history keep the IDs that they had in 0.3.0. */
static uint32_t hash_key(const struct item_key *key)
{
	return crc32c(0, key, key->history ? sizeof(*key) : offsetof(struct item_key, history));
}

static int compare_items(const struct trash_copy *a, const struct trash_copy *b)
{
	struct item_key x = key_of(a->entry), y = key_of(b->entry);

	return memcmp(&x, &y, sizeof(x));
}

static int compare_copies(const void *x, const void *y)
{
	const struct trash_copy *a = x, *b = y;
	int order = compare_items(a, b);

	order = order ? order : ORDER(a->entry->partition, b->entry->partition);
	order = order ? order : ORDER(a->broker, b->broker);
	order = order ? order : ORDER(a->entry->start, b->entry->start);
	return order ? order : strcmp(a->entry->directory, b->entry->directory);
}

static int compare_ages(const void *x, const void *y)
{
	const struct trash_item *a = x, *b = y;
	int order = ORDER(a->newest->time_ms, b->newest->time_ms);

	return order ? order : strcmp(a->id, b->id);
}

/* It was made while the broker knew the topic's metadata. */
static bool is_described(const Weir__TrashEntry *e)
{
	return e->n_replicas > 0;
}

static bool is_newer(const Weir__TrashEntry *e, const Weir__TrashEntry *than)
{
	return is_described(e) != is_described(than) ? is_described(e) : e->time_ms > than->time_ms;
}

int32_t trash_plan_items(struct arena *mem, struct trash_copy *v, int32_t n,
			 struct trash_item **out)
{
	struct trash_item *item = NULL;
	int32_t n_items = 0;

	*out = arena_must(mem, sizeof(**out) * (size_t)(n + 1));
	if (n > 0)
		qsort(v, (size_t)n, sizeof(*v), compare_copies);
	for (int32_t i = 0; i < n; i++) {
		const Weir__TrashEntry *e = v[i].entry;

		if (!item || compare_items(&v[i - 1], &v[i]) != 0) {
			struct item_key key = key_of(e);

			item = &(*out)[n_items++];
			*item = (struct trash_item){ .kind = kind_of(e),
						     .topic_id = key.topic_id,
						     .newest = e,
						     .copies = &v[i] };
			snprintf(item->id, sizeof(item->id), "%08x", hash_key(&key));
		}
		item->n_copies++;
		item->metadata_offset = i64_max(item->metadata_offset, e->metadata_offset);
		item->newest = is_newer(e, item->newest) ? e : item->newest;
		item->n_partitions =
			i32_max(item->n_partitions,
				i32_max(e->partitions, i32_min(e->partition, INT32_MAX - 1) + 1));
	}
	qsort(*out, (size_t)n_items, sizeof(**out), compare_ages);
	return n_items;
}

bool trash_plan_has_records(const struct trash_item *item)
{
	for (int32_t i = 0; i < item->n_copies; i++)
		if (item->copies[i].entry->end > 0)
			return true;
	return false;
}

static struct copies copies_of(const struct trash_item *item, int32_t partition)
{
	int32_t low = 0, high = item->n_copies;

	while (low < high) {
		int32_t at = low + (high - low) / 2;

		if (item->copies[at].entry->partition < partition)
			low = at + 1;
		else
			high = at;
	}
	while (high < item->n_copies && item->copies[high].entry->partition == partition)
		high++;
	return (struct copies){ item->copies + low, high - low };
}

/* The one with the latest metadata; NULL: none has any. */
static const Weir__TrashEntry *find_latest(struct copies all)
{
	const Weir__TrashEntry *latest = NULL;

	for (int32_t i = 0; i < all.n; i++) {
		const Weir__TrashEntry *e = all.v[i].entry;

		if (is_described(e) &&
		    (!latest || e->epoch > latest->epoch ||
		     (e->epoch == latest->epoch && e->high_watermark > latest->high_watermark)))
			latest = e;
	}
	return latest;
}

/* An epoch far below the latest is that of an earlier deletion of the same topic id. */
static bool is_complete(const struct trash_copy *c, const Weir__TrashEntry *latest)
{
	bool is_listed = false;

	for (size_t i = 0; i < latest->n_complete; i++)
		is_listed |= latest->complete[i] == c->broker;
	return is_listed && is_described(c->entry) && c->entry->end >= latest->high_watermark &&
	       latest->epoch - c->entry->epoch < TRASH_EPOCH_GAP;
}

/* The newest entry within reach may be that of a broker which missed an ISR change or a restore. */
static bool is_outdated(const struct trash_copy *c, const struct deleted_cuts *deleted)
{
	return deleted && (!image_ids_has(&deleted->complete, c->broker) ||
			   c->entry->epoch < log_cuts_get_epoch(&deleted->cuts));
}

static struct trash_holder holder_of(struct arena *mem, const struct trash_copy *c, size_t n_max)
{
	struct trash_holder h = { .broker = c->broker,
				  .directories = arena_must(mem, sizeof(char *) * n_max),
				  .n_directories = 1,
				  .start = c->entry->start,
				  .end = c->entry->end,
				  .cut = INT64_MAX,
				  .damaged_from = -1,
				  .doubtful_from = -1,
				  .end_min = c->entry->end };

	h.directories[0] = c->entry->directory;
	return h;
}

/* One for each broker. */
static void add_holder(struct trash_partition_plan *plan, struct trash_holder h)
{
	int32_t at = plan->n_holders;

	for (int32_t i = 0; i < plan->n_holders; i++)
		if (plan->holders[i].broker == h.broker)
			return;
	if (at == IMAGE_REPLICAS_MAX)
		return;
	for (plan->n_holders++; at > 0 && plan->holders[at - 1].end < h.end; at--)
		plan->holders[at] = plan->holders[at - 1];
	plan->holders[at] = h;
}

/* Logs of one deletion are ranked by their own epochs: a broker with the latest metadata may have
 * an empty replica.  A log without an epoch has no records, and counts by its end. */
static bool is_better(const Weir__TrashEntry *e, const Weir__TrashEntry *than)
{
	if (e->has_log_epoch && than->has_log_epoch &&
	    llabs((long long)e->epoch - than->epoch) < TRASH_EPOCH_GAP) {
		if (e->log_epoch != than->log_epoch && i32_min(e->log_epoch, than->log_epoch) >= 0)
			return e->log_epoch > than->log_epoch;
		if (e->end != than->end)
			return e->end > than->end;
	}
	if (is_described(e) != is_described(than) && e->end != than->end)
		return e->end > than->end; /* their epochs are not of one kind */
	return e->epoch != than->epoch ? e->epoch > than->epoch : e->end > than->end;
}

static void plan_whole(struct arena *mem, struct copies all, const Weir__TrashEntry *latest,
		       const struct image *im, struct trash_partition_plan *plan)
{
	const struct deleted_cuts *deleted =
		all.n > 0 ? deleted_cuts_find(im->deleted_cuts, topic_id_of(all.v->entry),
					      all.v->entry->partition)
			  : NULL;
	const struct trash_copy *best = NULL;

	/* In the order of the assignment, so that the preferred leader leads again. */
	for (size_t k = 0; latest && k <= latest->n_replicas; k++)
		for (const struct trash_copy *c = all.v; c < all.v + all.n; c++)
			if ((k == latest->n_replicas || c->broker == latest->replicas[k]) &&
			    image_broker_active(im, c->broker) && is_complete(c, latest) &&
			    !is_outdated(c, deleted))
				add_holder(plan, holder_of(mem, c, 1));
	if (plan->n_holders > 0)
		return;
	plan->may_lack_records = true;
	for (const struct trash_copy *c = all.v; c < all.v + all.n; c++)
		if (image_broker_active(im, c->broker) &&
		    (!best || is_better(c->entry, best->entry)))
			best = c;
	if (best)
		add_holder(plan, holder_of(mem, best, 1));
	/* A replica that missed a cut still has the old records behind it, even if its broker has
	 * seen newer metadata. */
	if (best && deleted)
		plan->holders[0].cut =
			log_cuts_lower(&deleted->cuts, best->entry->log_epoch, INT64_MAX);
}

static const struct image_partition *find_partition(const struct image *im,
						    const Weir__TrashEntry *e)
{
	const struct image_topic *t = image_topic_by_id(im, topic_id_of(e));

	return t ? image_partition(t, e->partition) : NULL;
}

/* Cuts with a higher epoch came after the entry's records.  The epochs in a mirror's copy are its
 * source's, and an entry of 0.3.0 has only an upper bound. */
static int32_t find_valid_epoch(const Weir__TrashEntry *e)
{
	if (e->has_log_epoch && e->log_epoch >= 0 && e->end > e->copied_end)
		return e->log_epoch;
	return e->has_leader_epoch ? e->leader_epoch : e->epoch;
}

/* A replica that was behind its leader's log start could not compare its uncommitted tail.  And an
 * unclean election may have given up records that were already trimmed. */
static int64_t find_valid_end(const struct image *im, const Weir__TrashEntry *e)
{
	const struct deleted_cuts *deleted =
		deleted_cuts_find(im->deleted_cuts, topic_id_of(e), e->partition);
	const struct image_partition *p = find_partition(im, e);
	int64_t end = e->end;

	if (kind_of(e) != TRASH_KIND_START || e->staged)
		return end;
	if (e->reason == WEIR__TRASH_REASON__TRASH_LEADER_LOG_START)
		end = i64_min(end, e->high_watermark);
	if (p || deleted)
		end = log_cuts_lower(p ? &p->cuts : &deleted->cuts, find_valid_epoch(e), end);
	return i64_max(end, e->start);
}

static bool is_doubtful_at(const struct trash_holder *h, int64_t offset)
{
	return h->doubtful_from >= 0 && h->doubtful_from <= offset && offset < h->end;
}

static bool is_better_run(const struct trash_item *item, const struct trash_holder *h,
			  const struct trash_holder *than)
{
	int64_t at = item->at;

	if (item->prefers_doubtful && is_doubtful_at(h, at) != is_doubtful_at(than, at))
		return is_doubtful_at(h, at);
	if (item->has_at && h->end != than->end && i64_min(h->end, than->end) <= at)
		return h->end > than->end;
	if (item->has_at && h->start != than->start && i64_max(h->start, than->start) > at)
		return h->start < than->start;
	if ((h->doubtful_from < 0) != (than->doubtful_from < 0))
		return h->doubtful_from < 0;
	if (h->end - h->start != than->end - than->start)
		return h->end - h->start > than->end - than->start;
	return h->has_remaining_log && !than->has_remaining_log;
}

static void offer_run(const struct trash_item *item, const struct image *im,
		      const Weir__TrashEntry *first, struct trash_holder h,
		      struct trash_partition_plan *plan)
{
	const struct image_partition *p = find_partition(im, first);

	h.has_remaining_log = p && image_ids_has(&p->isr, h.broker);
	if (image_broker_active(im, h.broker) &&
	    (plan->n_holders == 0 || is_better_run(item, &h, &plan->holders[0]))) {
		plan->holders[0] = h;
		plan->n_holders = 1;
	}
}

/* Each entry with doubtful records is a run of its own.  Returns the others. */
static struct copies offer_doubtful(struct arena *mem, const struct trash_item *item,
				    struct copies all, const struct image *im,
				    struct trash_partition_plan *plan)
{
	struct trash_copy *valid = arena_must(mem, sizeof(*valid) * (size_t)(all.n + 1));
	int32_t n = 0;

	for (const struct trash_copy *c = all.v; c < all.v + all.n; c++) {
		int64_t valid_end = find_valid_end(im, c->entry);
		struct trash_holder h;

		if (valid_end >= c->entry->end) {
			valid[n++] = *c;
			continue;
		}
		h = holder_of(mem, c, 1);
		h.doubtful_from = valid_end;
		h.end_min = c->entry->compacted ? h.start : h.end;
		offer_run(item, im, c->entry, h, plan);
		if (image_broker_active(im, c->broker))
			plan->doubtful_at = i64_max(plan->doubtful_at, valid_end);
	}
	return (struct copies){ valid, n };
}

static const Weir__TrashEntry *find_omitted(struct copies all, const struct image *im,
					    const struct trash_holder *h)
{
	const Weir__TrashEntry *last = NULL;

	for (const struct trash_copy *c = all.v; c < all.v + all.n; c++) {
		const Weir__TrashEntry *e = c->entry;

		if (image_broker_active(im, c->broker) && !e->staged && e->start < e->end &&
		    (e->start < h->start || e->end > h->end) && (!last || e->end > last->end))
			last = e;
	}
	return last;
}

/* One run of entries without a gap, on any one broker. */
static void plan_part(struct arena *mem, const struct trash_item *item, struct copies all,
		      const struct image *im, struct trash_partition_plan *plan)
{
	struct copies valid = offer_doubtful(mem, item, all, im, plan);

	for (int32_t i = 0; i < valid.n;) {
		const struct trash_copy *first = &valid.v[i];
		int32_t n = 1;
		int64_t end = first->entry->end;
		struct trash_holder h;

		for (; item->kind != TRASH_KIND_TAIL && i + n < valid.n &&
		       first[n].broker == first->broker && !first->entry->staged &&
		       (first[n].entry->staged || first[n].entry->start <= end);
		     n++)
			end = first[n].entry->staged ? end : i64_max(end, first[n].entry->end);
		h = holder_of(mem, first, (size_t)n);
		for (int32_t k = 1; k < n; k++)
			if (!first[k].entry->staged && first[k].entry->end > h.end) {
				h.directories[h.n_directories++] = first[k].entry->directory;
				h.end = first[k].entry->end;
			}
		h.end_min = first[n - 1].entry->compacted ? h.start : h.end;
		offer_run(item, im, first->entry, h, plan);
		i += n;
	}
	if (plan->n_holders == 0 || plan->holders[0].doubtful_from >= 0)
		plan->doubtful_at = -1;
	if (plan->n_holders > 0)
		plan->omitted = find_omitted(all, im, &plan->holders[0]);
}

static void add_replica(struct image_ids *ids, const struct image *im, int32_t broker)
{
	if (ids->n < IMAGE_REPLICAS_MAX && image_broker(im, broker) && !image_ids_has(ids, broker))
		ids->v[ids->n++] = broker;
}

static bool is_holder(const struct trash_partition_plan *plan, int32_t broker)
{
	for (int32_t i = 0; i < plan->n_holders; i++)
		if (plan->holders[i].broker == broker)
			return true;
	return false;
}

/* During a move, the records may be on other brokers than those of the assignment.  These take the
 * places of brokers without the records. */
static void limit_replicas(struct trash_partition_plan *plan, int32_t factor)
{
	struct image_ids *ids = &plan->replicas;

	for (int32_t i = ids->n - 1; i >= 0 && ids->n > factor; i--)
		if (!is_holder(plan, ids->v[i]))
			image_ids_drop(ids, ids->v[i]);
	while (ids->n > factor)
		image_ids_drop(ids, plan->holders[--plan->n_holders].broker);
}

/* For a partition of which only the remote log is left. */
static void choose_replicas(struct image_ids *ids, const struct image *im, int32_t partition)
{
	for (int32_t i = 0; i < im->n_brokers && ids->n < FALLBACK_REPLICAS; i++) {
		int32_t broker = im->brokers[(partition % im->n_brokers + i) % im->n_brokers]->id;

		if (image_broker_active(im, broker))
			add_replica(ids, im, broker);
	}
}

struct trash_range trash_plan_get_range(const struct trash_partition_plan *plan,
					const struct remote_log *remote)
{
	struct trash_range range = { 0, 0 };

	if (plan->n_holders > 0)
		range = (struct trash_range){ plan->holders[0].start, plan->holders[0].end };
	if (!remote)
		return range;
	range.start = remote->n_segments > 0 ? remote->start : i64_max(range.start, remote->start);
	/* A log that differs from the remote one restarts at its end. */
	if (plan->n_holders == 0 || i64_min(range.end, plan->holders[0].cut) < remote->end)
		range.end = remote->end;
	return range;
}

struct trash_partition_plan trash_plan_partition(struct arena *mem, const struct trash_item *item,
						 int32_t partition, const struct image *im)
{
	struct copies all = copies_of(item, partition);
	const Weir__TrashEntry *latest = find_latest(all), *shape = latest ? latest : item->newest;
	struct trash_partition_plan plan = { .doubtful_at = -1 };

	if (item->kind == TRASH_KIND_TOPIC)
		plan_whole(mem, all, latest, im, &plan);
	else
		plan_part(mem, item, all, im, &plan);
	for (size_t i = 0; i < shape->n_replicas; i++)
		add_replica(&plan.replicas, im, shape->replicas[i]);
	for (int32_t i = 0; i < plan.n_holders; i++)
		add_replica(&plan.replicas, im, plan.holders[i].broker);
	if (is_described(shape))
		limit_replicas(&plan, (int32_t)shape->n_replicas);
	for (int32_t i = 0; !is_described(shape) && i < all.n; i++)
		add_replica(&plan.replicas, im, all.v[i].broker);
	/* A partition that begins empty needs a leader, too. */
	for (int32_t i = 0; plan.n_holders == 0 && i < plan.replicas.n; i++)
		if (image_broker_active(im, plan.replicas.v[i]))
			return plan;
	if (plan.n_holders == 0 && !image_broker(im, item->copies[0].broker))
		choose_replicas(&plan.replicas, im, partition);
	else if (plan.n_holders == 0)
		add_replica(&plan.replicas, im, item->copies[0].broker);
	return plan;
}
