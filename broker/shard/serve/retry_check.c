/* retry_check.c - see retry_check.h. */
#include "broker/shard/serve/retry_check.h"

#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/meta/mirrors.h"
#include "common/meta/producer_id_range.h"
#include "common/meta/restoring.h"

#define HEADERS_MAX 4096 /* the search may run on the event loop */
#define CHUNK_BYTES 16384

enum likeness { NOT_FOUND, INCOMPARABLE, DIFFERENT, EQUAL };

struct search {
	const struct batch *batch;
	const char *body;
	enum likeness result;
	int64_t base_timestamp_ms; /* of the stored batch */
	int32_t n_headers;
};

static enum err compare_bodies(struct search *s, const struct log_walk *w)
{
	const char *body = s->body;
	not_zeroed uint8_t chunk[CHUNK_BYTES];

	s->result = w->batch.size == s->batch->size ? EQUAL : DIFFERENT;
	for (int64_t at = w->at + BATCH_HEADER_BYTES; s->result == EQUAL && at < w->next;
	     at += CHUNK_BYTES) {
		size_t n = (size_t)i64_min(CHUNK_BYTES, w->next - at);
		enum err e = log_walk_read(w, chunk, n, at);

		if (e)
			return e;
		if (memcmp(chunk, body, n) != 0)
			s->result = DIFFERENT;
		body += n;
	}
	return ERR_OK;
}

/* Does nothing unless the stored batch has the first sequence number of the new one. */
static enum err compare_batch(struct search *s, const struct log_walk *w)
{
	const struct batch *stored = &w->batch, *b = s->batch;
	uint32_t ahead = ((uint32_t)b->base_sequence - (uint32_t)stored->base_sequence) & INT32_MAX;

	if (stored->producer_id != b->producer_id || stored->producer_epoch != b->producer_epoch ||
	    stored->base_sequence < 0 || ahead > (uint32_t)stored->last_offset_delta)
		return ERR_OK;
	s->base_timestamp_ms = stored->base_timestamp_ms;
	if (ahead > 0 || stored->last_offset_delta != b->last_offset_delta)
		s->result = DIFFERENT;
	else if (stored->crc == b->crc)
		s->result = EQUAL;
	else if (stored->n_records != b->n_records || stored->attributes & BATCH_DELETE_HORIZON)
		s->result = INCOMPARABLE; /* compaction has rewritten it */
	else
		return compare_bodies(s, w);
	return ERR_OK;
}

static bool is_searching(const struct search *s)
{
	return s->result == NOT_FOUND && s->n_headers < HEADERS_MAX;
}

static enum err search_range(struct search *s, struct plog *log, int64_t from, int64_t to)
{
	enum err e = ERR_OK;

	while (!e && from < to && is_searching(s)) {
		struct plog_read span;
		struct log_walk w;

		if ((e = plog_locate(log, from, to, INT32_MAX, &span)) || span.n == 0)
			return e;
		plog_walk_span(log, &span, &w);
		for (; !e && is_searching(s) && log_walk_next(&w) == LOG_WALK_BATCH; s->n_headers++)
			e = compare_batch(s, &w);
		e = e ? e : w.err;
		file_put(span.file);
		from = span.next_offset;
	}
	return e;
}

/* Backwards in growing steps: a retry's original is recent, and usually ends right at `end`. */
static enum err search_log(struct search *s, struct plog *log, int64_t end)
{
	int64_t start = plog_start(log), to = end;
	enum err e = ERR_OK;

	for (int64_t step = 1; !e && to > start && step < INT32_MAX && is_searching(s); step *= 2) {
		int64_t from = i64_max(start, to - step);

		e = search_range(s, log, from, to);
		to = from;
	}
	return e;
}

static enum err run_search(struct plog *log, struct log_lookup *q)
{
	struct search s = { .batch = &q->in.batch, .body = q->data.at };
	enum err e = search_log(&s, log, q->key[0]);

	q->out.numbers[0] = s.result;
	q->out.numbers[1] = s.base_timestamp_ms;
	q->out.numbers[2] = s.n_headers;
	return e;
}

/* The CRC as it was sent identifies the batch: each validation may set another append time. */
static enum err find_original(struct plog *log, const struct validate_result *r, uint32_t sent_crc,
			      int64_t end, struct search *s)
{
	struct log_lookup q = {
		.run = run_search,
		.key = { end, r->batch.producer_id, sent_crc },
		.in.batch = r->batch,
		.data = { (const char *)r->body, (size_t)(r->batch.size - BATCH_HEADER_BYTES) },
	};
	enum err e = plog_look_up(log, &q);

	*s = (struct search){ .result = (enum likeness)q.out.numbers[0],
			      .base_timestamp_ms = q.out.numbers[1],
			      .n_headers = (int32_t)q.out.numbers[2] };
	return e;
}

/* A restore from the trash shows as a jump of the leader epoch. */
static bool may_predate_restore(const struct partition *p, int64_t offset)
{
	return epoch_cache_at(&p->epochs, offset) <= p->replica.leader_epoch - TRASH_EPOCH_GAP;
}

/* Some clients give a retry new timestamps, so those count only where a mirror or a restore makes a
 * collision likely.  A batch that cannot be compared is no retry if it was made after the last one
 * with its id was stored. */
enum err retry_check(struct partition *p, struct str sent, const struct validate_result *r,
		     int64_t end, bool *is_retry)
{
	const struct producer_entry *known = producers_find(&p->producers, r->batch.producer_id);
	struct search s;
	bool is_restored = may_predate_restore(p, end - 1), has_other_time;
	struct batch b;
	enum err e;

	*is_retry = !is_restored &&
		    producer_id_is_local(str_of(p->shard->broker->cluster_id), known->id);
	if (*is_retry)
		return ERR_OK;
	(void)batch_view(&b, (const uint8_t *)sent.at, (int64_t)sent.n);
	if ((e = find_original(p->log, r, b.crc, end, &s)) || s.result == DIFFERENT)
		return e;
	has_other_time = s.result == EQUAL ? s.base_timestamp_ms != r->batch.base_timestamp_ms
					   : b.max_timestamp_ms > known->last_timestamp_ms;
	/* An original that the search has not reached is too old for any retry. */
	*is_retry = s.n_headers < HEADERS_MAX &&
		    !(has_other_time && (is_restored || mirrors_are_in_use(p->shard->image)));
	return ERR_OK;
}
