/* extents.c - see extents.h.  Lists are built from the end, and then reversed. */
#include "controller/cli/tier/extents.h"

struct builder {
	struct bucket *bucket;
	const struct stored_partition *partition;
	struct extents list;
	int64_t start, end;     /* the offsets that are still to be covered */
	const char *unfinished; /* describes an upload that may have been meant for the next gap */
};

static void prepend_extent(struct builder *b, struct extent e)
{
	e.base = i64_max(e.base, b->start);
	e.end = b->end;
	if (e.base >= e.end)
		return;
	BUCKET_PUSH(b->bucket, b->list.v, b->list.n, e);
	b->end = e.base;
}

static void prepend_gap(struct builder *b, int64_t base, const char *problem)
{
	struct extent e = { .base = base, .problem = problem, .is_unclaimed = !problem };

	if (e.is_unclaimed)
		e.problem = b->unfinished ? b->unfinished : "no object has them";
	b->unfinished = NULL;
	prepend_extent(b, e);
}

static const char *describe_object(struct builder *b, uint64_t id, enum tier_part part,
				   const char *state)
{
	return bucket_printf(b->bucket, "%s %s",
			     catalog_format_key(b->bucket, b->partition, id, part), state);
}

static int64_t get_indexed_bytes(const struct stored_object *o)
{
	return o->chunks[o->n_chunks - 1].range.at + o->chunks[o->n_chunks - 1].range.bytes;
}

static void prepend_segment(struct builder *b, const struct stored_object *o)
{
	b->list.n_segments++;
	if (o->bytes[TIER_LOG] != get_indexed_bytes(o)) {
		const char *state = "is missing";

		if (o->bytes[TIER_LOG] >= 0)
			state = bucket_printf(b->bucket, "is damaged: it has %lld bytes, not %lld",
					      (long long)o->bytes[TIER_LOG],
					      (long long)get_indexed_bytes(o));
		prepend_gap(b, o->chunks[0].base, describe_object(b, o->name.id, TIER_LOG, state));
		return;
	}
	for (int32_t i = o->n_chunks - 1; i >= 0; i--)
		prepend_extent(b, (struct extent){ .base = o->chunks[i].base,
						   .object = o,
						   .chunk = &o->chunks[i] });
}

static struct extents reverse_list(struct extents list)
{
	for (int i = 0, k = list.n - 1; i < k; i++, k--) {
		struct extent e = list.v[i];

		list.v[i] = list.v[k];
		list.v[k] = e;
	}
	return list;
}

/* Where the chain is broken, it goes on with the next older object.  Only an index that a newer
 * one names must exist: a trim cancels uploads, and brokers delete replaced checkpoints. */
struct extents extents_follow_chain(struct bucket *bucket, const struct stored_partition *p,
				    bool wants_trimmed)
{
	if (!p->head)
		return (struct extents){ 0 };
	struct builder b = { .bucket = bucket,
			     .partition = p,
			     .start = wants_trimmed ? 0 : p->head->log_start,
			     .end = p->head->log_end };
	const struct stored_object *head = catalog_find_object(p, p->head->id);
	uint64_t wanted_id = head->name.id;
	const char *cause = NULL; /* of the next gap */

	for (const struct stored_object *o = head; o < p->objects + p->n_objects && b.end > b.start;
	     o++) {
		if (wanted_id && o->name.id > wanted_id) /* an abandoned upload */
			continue;
		if (o->name.id < wanted_id)
			cause = describe_object(&b, wanted_id, TIER_INDEX, "is missing");
		if (!o->lacks_index || (o != head && o->name.id == wanted_id))
			cause = cause ? cause : o->problem;
		else if (o->bytes[TIER_LOG] >= 0)
			b.unfinished =
				describe_object(&b, o->name.id, TIER_LOG,
						"is an unfinished upload, or its index is lost");
		wanted_id = o == head ? p->head->previous_id : o->previous_id;
		if (o->n_chunks == 0 || o->chunks[0].base >= b.end)
			continue;
		prepend_gap(&b, o->chunks[o->n_chunks - 1].end, cause);
		if (b.end > b.start)
			prepend_segment(&b, o);
		cause = NULL;
	}
	if (wanted_id && !cause)
		cause = describe_object(&b, wanted_id, TIER_INDEX, "is missing");
	prepend_gap(&b, p->head->log_start, cause);
	return reverse_list(b.list);
}

struct extents extents_follow_metadata(struct bucket *bucket, const struct stored_partition *p,
				       const struct remote_log *log)
{
	struct builder b = {
		.bucket = bucket, .partition = p, .start = log->start, .end = log->end
	};

	for (int32_t i = log->n_segments - 1; i >= 0; i--) {
		struct remote_segment s = remote_log_get_segment(log, i);
		const struct stored_object *o = catalog_find_object(p, s.id);

		b.start = i64_max(s.base, log->start);
		if (!o)
			prepend_gap(&b, s.base,
				    describe_object(&b, s.id, TIER_INDEX, "is missing"));
		else if (o->problem)
			prepend_gap(&b, s.base, o->problem);
		else if (o->n_chunks == 0 || o->chunks[0].base > b.start ||
			 o->chunks[o->n_chunks - 1].end < b.end || get_indexed_bytes(o) != s.bytes)
			prepend_gap(
				&b, s.base,
				describe_object(&b, s.id, TIER_INDEX, "differs from the metadata"));
		else
			prepend_segment(&b, o);
	}
	b.list.n_segments = log->n_segments;
	return reverse_list(b.list);
}

static enum err collect_bytes(void *arg, struct str bytes)
{
	struct extent *e = arg;

	if (bytes.n > (size_t)e->chunk->range.bytes - e->bytes)
		return ERR_LIMIT;
	if (bytes.n > 0)
		memcpy(e->batches + e->bytes, bytes.at, bytes.n);
	e->bytes += bytes.n;
	return ERR_OK;
}

/* Offsets may have holes, because the topic may once have been compacted. */
static enum err check_batches(const struct extent *e, struct text *why)
{
	char key[STORE_KEY_BYTES];
	int64_t next = 0;
	struct batch b;

	for (int64_t at = 0; at < (int64_t)e->bytes; at += b.size) {
		int64_t left = (int64_t)e->bytes - at;

		if (batch_view(&b, e->batches + at, left) != BATCH_OK || b.size > left ||
		    !batch_crc_ok(&b) || b.base_offset < next ||
		    batch_last_offset(&b) < e->chunk->base ||
		    batch_last_offset(&b) >= e->chunk->end) {
			tier_format_key(&e->object->name, TIER_LOG, key);
			text_printf(why, "%s is damaged: the batch at byte %lld is invalid", key,
				    (long long)e->chunk->range.at + at);
			return ERR_CORRUPT;
		}
		next = batch_last_offset(&b) + 1;
	}
	return ERR_OK;
}

void extent_download(struct bucket *b, void *element)
{
	struct text why = BUCKET_WHY;
	struct extent *e = element;

	if (e->problem || e->batches)
		return;
	e->batches = mem_grow(NULL, (size_t)e->chunk->range.bytes);
	enum err error = tier_download_chunk(b->store, &e->object->name, e->chunk,
					     (struct store_sink){ collect_bytes, e }, &why);

	e->problem = bucket_note_result(b, error ? error : check_batches(e, &why), &why);
	if (e->problem)
		extent_release(e);
}

void extent_release(struct extent *e)
{
	mem_free(e->batches);
	e->batches = NULL;
	e->bytes = 0;
}

const char *extent_describe_gap(struct bucket *b, const struct extent *e)
{
	return bucket_printf(b, "offsets %lld to %lld: %s", (long long)e->base,
			     (long long)e->end - 1, e->problem);
}
