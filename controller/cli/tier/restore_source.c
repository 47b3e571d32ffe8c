/* restore_source.c - see restore_source.h. */
#include "controller/cli/tier/restore_source.h"

#include "common/base/order.h"
#include "common/wire/marker.h"

#include <stdlib.h>

#define DOWNLOADED_MAX (4 * BUCKET_THREADS) /* beyond it, nothing is read ahead */

struct extent_plan {
	bool is_gap;
	int64_t bytes_before; /* in the earlier extents */
	int64_t stable_bytes; /* those of them before the first open transaction */
};

struct producer { /* a transactional one */
	int16_t epoch;
	int32_t next_sequence;
	int n_gaps;           /* before its last batch */
	int64_t bytes_before; /* its open transaction */
	bool is_cut;          /* that transaction may not be whole */
};

struct planner {
	struct restore_source *source;
	struct partition_plan *plan;
	struct map producers, open; /* by producer id */
	int n_gaps;
};

/* Moves `b`, which is zeroed at first, to the next batch that counts. */
static bool find_next_batch(const struct extent *e, struct batch *b)
{
	size_t at = b->at ? (size_t)(b->at + b->size - e->batches) : 0;

	for (; at < e->bytes; at += (size_t)b->size) {
		(void)batch_view(b, e->batches + at, (int64_t)(e->bytes - at));
		if (batch_last_offset(b) >= e->base)
			return batch_last_offset(b) < e->end;
	}
	return false;
}

static void download_extent(struct restore_source *s, int place)
{
	struct restore_context *context = s->context;
	struct extent *e = &s->extents.v[place];
	int n = context->n_downloaded < DOWNLOADED_MAX
			? i32_min(s->extents.n - place, BUCKET_THREADS)
			: 1;

	if (e->batches || e->problem)
		return;
	for (int i = 0; i < n; i++)
		context->n_downloaded -= e[i].batches != NULL;
	bucket_run_each(&context->bucket, extent_download, e, n, sizeof(*e));
	for (int i = 0; i < n; i++)
		context->n_downloaded += e[i].batches != NULL;
}

static void release_extent(struct restore_source *s, int place)
{
	s->context->n_downloaded -= s->extents.v[place].batches != NULL;
	extent_release(&s->extents.v[place]);
}

void restore_source_fini(struct restore_source *s)
{
	for (int i = 0; i < s->extents.n; i++)
		release_extent(s, i);
}

static void put_bytes(struct codec_buf *to, const void *at, size_t n)
{
	bool has_room = codec_buf_room(to, n);

	ASSERT(has_room);
	memcpy(to->at + to->n, at, n);
	to->n += n;
}

static void put_abort_marker(struct codec_buf *to, const struct batch *like)
{
	uint8_t marker[MARKER_BYTES_MAX];
	size_t n = marker_write(marker, &(struct marker){ .is_commit = false }, like->producer_id,
				like->producer_epoch, like->max_timestamp_ms);

	batch_stamp(marker, marker, like->base_offset, 0);
	put_bytes(to, marker, n);
}

/* ---- appending ------------------------------------------------------------------------------- */

/* Returns the place of the first extent that ends above the offset, or their number. */
static int find_extent(const struct restore_source *s, int64_t offset)
{
	int low = 0, high = s->extents.n;

	while (low < high) {
		int middle = low + (high - low) / 2;

		if (s->extents.v[middle].end <= offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void put_batch(const struct restore_source *s, const struct batch *b, struct codec_buf *to)
{
	if (s->n_cut_commits > 0 &&
	    bsearch(&b->base_offset, s->cut_commits, (size_t)s->n_cut_commits, sizeof(int64_t),
		    compare_i64s))
		put_abort_marker(to, b);
	else
		put_bytes(to, b->at, (size_t)b->size);
}

static int read_batches(const struct append_task *t, int64_t offset, struct codec_buf *to)
{
	struct restore_source *s = CONTAINER_OF(t->reader, struct restore_source, append);
	struct bucket *bucket = &s->context->bucket;

	for (int i = find_extent(s, offset); to->n == 0 && i < s->extents.n; i++) {
		const struct extent *e = &s->extents.v[i];

		download_extent(s, i);
		if (bucket->failure)
			return bucket_report_failure(bucket);
		if (e->problem && !s->plans[i].is_gap)
			return cli_fail(bucket->cli, CLI_FAILED,
					"%s-%d changed during the restore: %s", t->source->name,
					t->task.number, extent_describe_gap(bucket, e));
		for (struct batch b = { 0 }; find_next_batch(e, &b);)
			if (batch_last_offset(&b) >= offset)
				put_batch(s, &b, to);
		release_extent(s, i);
	}
	return CLI_OK;
}

/* An open transaction cannot be uploaded, so waiting for it would never end. */
static bool must_wait_for_uploads(const struct append_task *t)
{
	struct restore_source *s = CONTAINER_OF(t->reader, struct restore_source, append);
	struct backup_cluster *c = s->context->cluster;
	const struct remote_log *log =
		remote_log_find(c->view.image, t->task.topic_id, t->task.number);
	int next = find_extent(s, t->log_end), uploaded = find_extent(s, log ? log->end : 0);

	if (!s->is_paced || next == s->extents.n || uploaded + 1 >= next ||
	    s->plans[next].stable_bytes - s->plans[uploaded + 1].bytes_before <=
		    s->context->backlog_bytes)
		return false;
	backup_note_problem(c, "%s-%d waits for this cluster's uploads (--backlog)", t->task.topic,
			    t->task.number);
	return true;
}

/* ---- planning -------------------------------------------------------------------------------- */

static void track_transaction(struct planner *p, const struct batch *b)
{
	struct restore_source *s = p->source;
	uint64_t id = (uint64_t)b->producer_id;
	struct producer *producer = map_find(&p->producers, id);
	bool is_open = map_find(&p->open, id), is_marker = b->attributes & BATCH_CONTROL;
	struct marker marker;

	if (!producer) {
		producer = bucket_alloc(&s->context->bucket, sizeof(*producer));
		map_put(&p->producers, id, producer);
	}
	if (producer->epoch != b->producer_epoch)
		producer->next_sequence = 0;
	if (producer->n_gaps < p->n_gaps)
		producer->is_cut =
			is_open || (!is_marker && b->base_sequence != producer->next_sequence);
	producer->n_gaps = p->n_gaps;
	producer->epoch = b->producer_epoch;
	if (!is_marker) {
		producer->next_sequence =
			(int32_t)((batch_last_sequence(b) + INT64_C(1)) & INT32_MAX);
		producer->bytes_before = is_open ? producer->bytes_before : p->plan->bytes;
		map_put(&p->open, id, producer);
		return;
	}
	if (producer->is_cut && marker_read(b, &marker) && marker.is_commit)
		BUCKET_PUSH(&s->context->bucket, s->cut_commits, s->n_cut_commits, b->base_offset);
	producer->is_cut = false;
	map_remove(&p->open, id);
}

static void plan_extent(struct planner *p, const struct extent *e, struct extent_plan *out)
{
	struct partition_plan *plan = p->plan;

	*out = (struct extent_plan){ e->problem != NULL, plan->bytes, plan->bytes };
	MAP_FOR (slot, &p->open) {
		const struct producer *producer = slot->value;

		out->stable_bytes = i64_min(out->stable_bytes, producer->bytes_before);
	}
	p->n_gaps += out->is_gap;
	for (struct batch b = { 0 }; find_next_batch(e, &b);) {
		if (b.attributes & BATCH_TRANSACTIONAL)
			track_transaction(p, &b);
		if (batch_newest_ms(&b) >= 0)
			plan->oldest_ms = i64_min(plan->oldest_ms, b.max_timestamp_ms);
		if (!(b.attributes & BATCH_CONTROL))
			p->source->newest_ms = i64_max(p->source->newest_ms, batch_newest_ms(&b));
		plan->bytes += b.size;
		plan->files_end = batch_last_offset(&b) + 1;
	}
}

/* A batch without records moves the log end, so that no offset is used twice. */
static void plan_tail(struct planner *p)
{
	struct partition_plan *plan = p->plan;
	struct batch b = { .size = BATCH_HEADER_BYTES,
			   .base_offset = plan->end - 1,
			   .magic = 2,
			   .base_timestamp_ms = -1,
			   .max_timestamp_ms = -1,
			   .producer_id = -1,
			   .producer_epoch = -1,
			   .base_sequence = -1 };
	uint8_t header[BATCH_HEADER_BYTES] = { 0 };
	struct codec_buf tail;

	codec_buf_init(&tail, SIZE_MAX / 4);
	if (plan->files_end < plan->end) {
		batch_seal(header, &b, (const uint8_t *)"", 0);
		put_bytes(&tail, header, sizeof(header));
	}
	MAP_FOR (slot, &p->open) {
		const struct producer *producer = slot->value;

		b.base_offset = plan->end++;
		b.producer_id = (int64_t)slot->key;
		b.producer_epoch = producer->epoch;
		b.max_timestamp_ms = i64_max(p->source->newest_ms, 0);
		put_abort_marker(&tail, &b);
		plan->n_open++;
	}
	plan->tail = arena_str(&p->source->context->bucket.mem,
			       (struct str){ (const char *)tail.at, tail.n });
	codec_buf_fini(&tail);
}

void restore_source_plan(struct restore_source *s, struct partition_plan *plan,
			 struct backup_progress *progress)
{
	struct bucket *bucket = &s->context->bucket;
	struct planner p = { .source = s, .plan = plan };

	*plan = (struct partition_plan){ .records_end = s->end,
					 .end = s->end,
					 .oldest_ms = INT64_MAX };
	s->append = (struct append_reader){ read_batches, must_wait_for_uploads };
	s->plans = bucket_alloc(bucket, (size_t)s->extents.n * sizeof(*s->plans));
	s->newest_ms = -1;
	map_init(&p.producers, 0);
	map_init(&p.open, 0);
	for (int i = 0; i < s->extents.n && !bucket->failure; i++) {
		download_extent(s, i);
		plan_extent(&p, &s->extents.v[i], &s->plans[i]);
		progress->done = progress->bytes += (int64_t)s->extents.v[i].bytes;
		release_extent(s, i);
		backup_progress_show(progress);
	}
	plan_tail(&p);
	s->has_transactions = p.producers.n > 0;
	map_fini(&p.producers);
	map_fini(&p.open);
}
