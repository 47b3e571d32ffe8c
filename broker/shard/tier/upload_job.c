/* upload_job.c - see upload_job.h.  The records pass through one small buffer, whatever the size of
 * their batches. */
#include "broker/shard/tier/upload_job.h"

#include <stdatomic.h>

#include "broker/shard/tier/open_txns.h"
#include "broker/shard/tier/store_id.h"
#include "common/base/crc32c.h"

#define BUFFER_BYTES (128 << 10)
#define BATCH_CRC_FROM 21

struct scan {
	struct upload *upload;
	int64_t at;                    /* within the span, like the next two */
	int64_t buffer_at, buffer_end; /* the bytes in the buffer */
	int64_t next_offset;
	size_t n_epochs_begun; /* at or below the last batch */
	struct open_txns txns;
	uint32_t checked_crc,
		sent_crc; /* of the span, as it was checked and as the store reads it */
	uint8_t buffer[];
};

static enum err read_span(struct upload *u, void *to, size_t n, int64_t at)
{
	size_t got = 0;
	enum err e;

	if (atomic_load(&u->is_cancelled))
		return ERR_CLOSED;
	e = u->span.file->ops->read(u->span.file, to, n, u->span.at + at, &got);
	return !e && got < n ? ERR_CORRUPT : e;
}

/* Afterwards the buffer has at least n bytes from s->at on. */
static enum err fill_buffer(struct scan *s, int64_t n)
{
	int64_t kept = s->buffer_end - s->at;
	int64_t more = i64_min(BUFFER_BYTES - kept, s->upload->span.n - s->buffer_end);
	enum err e;

	if (kept >= n)
		return ERR_OK;
	if (kept + more < n)
		return ERR_CORRUPT;
	memmove(s->buffer, s->buffer + (s->at - s->buffer_at), (size_t)kept);
	if ((e = read_span(s->upload, s->buffer + kept, (size_t)more, s->buffer_end)))
		return e;
	s->checked_crc = crc32c(s->checked_crc, s->buffer + kept, (size_t)more);
	s->buffer_at = s->at;
	s->buffer_end += more;
	return ERR_OK;
}

static enum err check_crc(struct scan *s, const struct batch *b, uint32_t *chunk_crc)
{
	int64_t end = s->at + b->size;
	uint32_t crc = 0;

	*chunk_crc = crc32c(*chunk_crc, b->at, BATCH_CRC_FROM);
	for (s->at += BATCH_CRC_FROM; s->at < end;) {
		enum err e = fill_buffer(s, 1);
		const uint8_t *bytes = s->buffer + (s->at - s->buffer_at);
		int64_t n = i64_min(end, s->buffer_end) - s->at;

		if (e)
			return e;
		crc = crc32c(crc, bytes, (size_t)n);
		*chunk_crc = crc32c(*chunk_crc, bytes, (size_t)n);
		s->at += n;
	}
	return crc == b->crc ? ERR_OK : ERR_CORRUPT;
}

/* The CRC does not cover a batch's leader epoch, and the store's copy is never repaired. */
static bool has_known_epoch(struct scan *s, const struct batch *b)
{
	const Weir__TierRecords *r = &s->upload->records;

	while (s->n_epochs_begun < r->n_epochs &&
	       r->epoch_starts[s->n_epochs_begun] <= b->base_offset)
		s->n_epochs_begun++;
	return b->leader_epoch == -1 || s->n_epochs_begun == 0 ||
	       b->leader_epoch == r->epochs[s->n_epochs_begun - 1];
}

static enum err index_batch(struct scan *s)
{
	struct upload *u = s->upload;
	Weir__TierRecords *r = &u->records;
	size_t n = r->n_chunk_ends;
	struct batch b;
	enum err e = fill_buffer(s, BATCH_HEADER_BYTES);

	if (e)
		return e;
	if (batch_view(&b, s->buffer + (s->at - s->buffer_at), BATCH_HEADER_BYTES) == BATCH_BAD ||
	    b.size > u->span.n - s->at || b.base_offset < s->next_offset ||
	    batch_last_offset(&b) >= r->end || !has_known_epoch(s, &b))
		return ERR_CORRUPT;
	if (n == 0 || r->chunk_bytes[n - 1] + b.size > TIER_CHUNK_BYTES) {
		r->chunk_max_timestamps[n++] = -1;
		r->n_chunk_ends = r->n_chunk_bytes = r->n_chunk_max_timestamps = r->n_chunk_crcs =
			n;
	}
	if ((e = check_crc(s, &b, &r->chunk_crcs[n - 1])))
		return e;
	open_txns_note(&s->txns, &b);
	s->next_offset = batch_last_offset(&b) + 1;
	r->chunk_ends[n - 1] = s->at < u->span.n ? s->next_offset : r->end;
	r->chunk_bytes[n - 1] += (int32_t)b.size;
	r->chunk_max_timestamps[n - 1] =
		i64_max(r->chunk_max_timestamps[n - 1], batch_newest_ms(&b));
	u->max_timestamp_ms = i64_max(u->max_timestamp_ms, batch_newest_ms(&b));
	return ERR_OK;
}

static enum err index_records(struct scan *s)
{
	struct upload *u = s->upload;
	Weir__TierRecords *r = &u->records;
	size_t n_max = 2 * (size_t)(u->span.n / TIER_CHUNK_BYTES + 1); /* any two exceed one size */
	enum err e = ERR_OK;

	r->chunk_ends = arena_must(&u->arena, n_max * sizeof(int64_t));
	r->chunk_bytes = arena_must(&u->arena, n_max * sizeof(int32_t));
	r->chunk_max_timestamps = arena_must(&u->arena, n_max * sizeof(int64_t));
	r->chunk_crcs = arena_must(&u->arena, n_max * sizeof(uint32_t));
	u->max_timestamp_ms = -1;
	open_txns_begin(&s->txns, u->open_txns, u->object.id);
	while (!e && s->at < u->span.n)
		e = index_batch(s);
	u->open_txns = open_txns_end(&s->txns, r, &u->arena, &u->n_omitted_txns);
	if (u->max_timestamp_ms < 0)
		u->max_timestamp_ms = u->index.time_ms;
	u->is_log_error = e != ERR_OK;
	return e;
}

/* The file may have changed since it was checked; the store then never gets its last bytes. */
static enum err read_body(void *arg, void *to, size_t n, int64_t at)
{
	struct scan *s = arg;
	enum err e = read_span(s->upload, to, n, at);

	if (!e)
		s->sent_crc = crc32c(at > 0 ? s->sent_crc : 0, to, n);
	if (!e && at + (int64_t)n == s->upload->span.n && s->sent_crc != s->checked_crc)
		e = ERR_CORRUPT;
	s->upload->is_log_error = e != ERR_OK;
	return e;
}

static enum err begin_put(struct upload *u, enum tier_part part, char key[STORE_KEY_BYTES],
			  struct text *why)
{
	if (atomic_load(&u->is_cancelled))
		return ERR_CLOSED;
	if (env_mono_ms(u->job.home) > u->deadline_ms) {
		text_printf(why,
			    "the upload took more than half of remote.log.abandoned.upload.ms; "
			    "raise that option if the store is this slow");
		return ERR_TIMEOUT;
	}
	tier_format_key(&u->object, part, key);
	u->has_used_store = true;
	return ERR_OK;
}

static enum err put_records(struct upload *u, struct text *why)
{
	struct scan *s = mem_alloc(sizeof(*s) + (size_t)i64_min(BUFFER_BYTES, u->span.n));
	char key[STORE_KEY_BYTES];
	enum err e;

	s->upload = u;
	s->next_offset = u->span.first_offset;
	if (!(e = index_records(s)) && !(e = begin_put(u, TIER_LOG, key, why)))
		e = u->store->put(u->store, key, &(struct store_body){ u->span.n, read_body, s },
				  why);
	mem_free(s);
	return e;
}

/* Local records are deleted on the strength of this index, so readers must be able to decode it. */
static enum err put_index(struct upload *u, struct text *why)
{
	struct str bytes = tier_encode_index(&u->index, &u->arena);
	char key[STORE_KEY_BYTES];
	Weir__TierIndex *decoded;
	enum err e = tier_decode_index(bytes, &u->object, &u->arena, &decoded, why);

	if (e || (e = begin_put(u, TIER_INDEX, key, why)))
		return e;
	return store_put_bytes(u->store, key, bytes, why);
}

void upload_job_run(struct job *job)
{
	struct upload *u = CONTAINER_OF(job, struct upload, job);
	struct text why;

	text_init(&why, u->why, sizeof(u->why));
	if (u->span.n > 0)
		u->error = put_records(u, &why);
	file_put(u->span.file); /* closing a deleted file may block */
	u->span.file = NULL;
	if (!u->error)
		u->error = put_index(u, &why);
	if (!u->error)
		u->error = store_id_check(u->store, u->object.cluster_id, u->store_id, &why);
}
