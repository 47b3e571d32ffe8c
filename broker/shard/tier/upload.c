/* upload.c - prepares an upload on the shard; see upload.h. */
#include "broker/shard/tier/upload.h"

#include "broker/log/loan.h"
#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tier/upload_job.h"
#include "common/base/uuid_pb.h"

#define ARENA_BYTES_MAX ((size_t)1 << 30)

static size_t count_aborted(const struct aborted *a, int64_t from, int64_t to)
{
	int32_t first, n = aborted_within(a, from, to, &first);
	size_t count = 0;

	for (int32_t i = first; i < first + n; i++)
		count += a->v[i].first_offset < to;
	return count;
}

/* A marker is a batch of its own, so an upload can end after any of them. */
static int64_t limit_aborted(const struct aborted *a, int64_t from, int64_t to)
{
	int32_t first = aborted_from(a, from);

	for (int32_t n = TIER_ABORTED_MAX; n > 0 && a->n - first > TIER_ABORTED_MAX; n /= 2) {
		to = i64_min(to, a->v[first + n - 1].last_offset + 1);
		if (count_aborted(a, from, to) <= TIER_ABORTED_MAX)
			break;
	}
	return to;
}

enum err upload_find_span(struct partition *p, int64_t offset, struct plog_read *span)
{
	enum err e = plog_is_lent(p->log) ? ERR_PENDING : partition_know_producers(p);
	int64_t bound;

	if (e)
		return e;
	bound = limit_aborted(&p->aborted, offset, partition_last_stable(p));
	if (scrubbing_admits(p, offset, &bound) != KERR_NONE)
		return ERR_CORRUPT;
	if (!(e = plog_find_span(p->log, offset, bound, TIER_SEGMENT_BYTES, span)))
		cold_read_note_disk(p, span);
	return e;
}

static void describe_topic(struct upload *u, const struct image_topic *t)
{
	Weir__TierIndex *x = &u->index;

	x->partitions = t->n_partitions;
	x->configs = arena_must(&u->arena, (size_t)t->n_configs * sizeof(*x->configs));
	for (int32_t i = 0; i < t->n_configs; i++) {
		Weir__TierConfig *c = arena_must(&u->arena, sizeof(*c));

		weir__tier_config__init(c);
		c->name = arena_c_string(&u->arena, t->configs[i].name);
		c->value = arena_c_string(&u->arena, t->configs[i].value);
		x->configs[x->n_configs++] = c;
	}
}

struct upload *upload_new(struct shard *s, const struct tier_facts *f)
{
	const struct remote_log *r = f->remote;
	struct upload *u = mem_alloc(sizeof(*u));
	Weir__TierIndex *x = &u->index;

	u->job = (struct job){ .work = upload_job_run, .priority = JOB_UPLOAD };
	u->store = s->broker->object_store;
	u->store_id = r->store_id;
	u->object = (struct tier_object){ s->broker->cluster_id, r->topic_id, r->partition,
					  r->upload_id };
	u->description = tier_hash_description(f, r->end);
	u->needed_from = r->n_segments > 0 ? remote_log_get_segment(r, 0).id : r->upload_id;
	arena_init(&u->arena, ARENA_BYTES_MAX);
	weir__tier_index__init(x);
	x->topic_id = uuid_bytes(&u->object.topic_id);
	x->partition = r->partition;
	x->id = r->upload_id;
	x->previous_id = r->n_segments > 0 ? remote_log_get_segment(r, r->n_segments - 1).id : 0;
	x->log_start = r->start;
	x->log_end = r->end;
	x->time_ms = f->wall_ms;
	x->topic = arena_c_string(&u->arena, tier_get_topic_name(f));
	x->replication_factor = f->replication_factor;
	x->has_is_deleted = x->is_deleted = tier_is_ending(f);
	if (f->topic)
		describe_topic(u, f->topic);
	return u;
}

static void copy_aborted(struct upload *u, const struct aborted *a)
{
	Weir__TierRecords *r = &u->records;
	size_t n = count_aborted(a, r->base_offset, r->end), k = 0;

	r->n_aborted_producers = r->n_aborted_firsts = r->n_aborted_markers = n;
	r->aborted_producers = arena_must(&u->arena, n * sizeof(int64_t));
	r->aborted_firsts = arena_must(&u->arena, n * sizeof(int64_t));
	r->aborted_markers = arena_must(&u->arena, n * sizeof(int64_t));
	for (int32_t i = aborted_from(a, r->base_offset); k < n; i++) {
		if (a->v[i].first_offset >= r->end)
			continue;
		r->aborted_producers[k] = a->v[i].producer_id;
		r->aborted_firsts[k] = a->v[i].first_offset;
		r->aborted_markers[k++] = a->v[i].last_offset;
	}
}

static void copy_epochs(struct upload *u, const struct epoch_cache *c)
{
	Weir__TierRecords *r = &u->records;

	r->epochs = arena_must(&u->arena, (size_t)c->n * sizeof(int32_t));
	r->epoch_starts = arena_must(&u->arena, (size_t)c->n * sizeof(int64_t));
	for (int32_t i = 0; i < c->n && c->v[i].start_offset < r->end; i++) {
		if (i + 1 < c->n && c->v[i + 1].start_offset <= r->base_offset)
			continue;
		r->epochs[r->n_epochs++] = c->v[i].epoch;
		r->epoch_starts[r->n_epoch_starts++] =
			i64_max(c->v[i].start_offset, r->base_offset);
	}
	u->last_epoch = epoch_cache_at(c, r->end - 1);
}

void upload_add_records(struct upload *u, const struct tier_facts *f, const struct partition *p,
			const struct plog_read *span)
{
	u->span = *span;
	u->job.disk = span->disk;
	u->description = tier_hash_description(f, span->next_offset);
	weir__tier_records__init(&u->records);
	u->index.records = &u->records;
	u->records.base_offset = f->remote->end;
	u->records.end = u->index.log_end = span->next_offset;
	u->open_txns = remote_txns_copy(f->remote->open_txns, &u->arena);
	copy_aborted(u, &p->aborted);
	copy_epochs(u, &p->epochs);
}

void upload_free(struct upload *u)
{
	if (!u)
		return;
	file_put(u->span.file);
	arena_fini(&u->arena);
	mem_free(u);
}
