/* repair.c - rewrites a corrupt segment: intact batches are copied, and the others come from
 * another replica.
 *
 *   good batch              copied, piece by piece
 *   anything else           a gap: up to the next good batch, or the segment's end -> SCRUB_WANTS
 *     scrub_give            batches of another replica, each checked as our own
 *     scrub_give_up         the bytes stay, behind a header that says how long they are, so that
 *                           readers find their way past them; its checksum does not match
 *
 * Both indexes are made anew on the way.  Memory is one window, whatever the size of a batch. */
#include "broker/log/check/scrub_priv.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/mark.h"

#define WINDOW_BYTES ((int64_t)256 << 10)
#define PAGE_BYTES (WINDOW_BYTES / 64)
#define CRC_FROM 21

static void next_place(struct scrub_round *);
static enum err gap_from(struct scrub_round *, int64_t at);
static enum err heal(struct scrub_round *, bool *is_good);
static void gap_closed(struct scrub_round *);
static bool header_for(struct scrub_round *, uint8_t *head, enum err *);
static enum err write_with(struct scrub_round *, const uint8_t *head);
static void finish(struct scrub_round *);

/* A sector that the device cannot read any more is rot like any other: it reads as zeros, which are
 * never copied.  If nothing around it can be read, either, it is the device. */
static enum err read_window(struct scrub_round *r, size_t n, int64_t at, size_t *got)
{
	struct file *f = r->file[SEGMENT_LOG];
	enum err e = f->ops->read(f, r->window, n, at, got);
	bool is_any = false;

	r->unread = 0;
	if (e != ERR_IO)
		return e;
	for (size_t i = 0; i < n; i += (size_t)PAGE_BYTES) {
		size_t piece = size_min((size_t)PAGE_BYTES, n - i);

		e = f->ops->read(f, r->window + i, piece, at + (int64_t)i, got);
		if (e != ERR_OK) {
			memset(r->window + i, 0, piece);
			r->unread |= (uint64_t)1 << i / (size_t)PAGE_BYTES;
		}
		is_any |= e == ERR_OK;
	}
	*got = n;
	return is_any ? ERR_OK : ERR_IO;
}

/* Up to n bytes at `at`, good until the next look; ERR_CORRUPT: the file ends before. */
static enum err look(struct scrub_round *r, int64_t at, int64_t n, const uint8_t **out)
{
	size_t got = 0;
	enum err e;

	ASSERT(n <= WINDOW_BYTES && at + n <= r->bytes);
	if (at < r->window_at || at + n > r->window_at + r->window_n) {
		if ((e = compact_write_flush(&r->out)) != ERR_OK)
			return e;
		e = read_window(r, (size_t)i64_min(WINDOW_BYTES, r->bytes - at), at, &got);
		r->window_at = at;
		r->window_n = (int64_t)got;
		r->is.read_bytes += (int64_t)got;
		if (e != ERR_OK || r->window_n < n)
			return e != ERR_OK ? e : ERR_CORRUPT;
	}
	*out = r->window + (at - r->window_at);
	return ERR_OK;
}

/* The same for what is to be written: ERR_IO where the window has zeros instead of bytes. */
static enum err look_well(struct scrub_round *r, int64_t at, int64_t n, const uint8_t **out)
{
	enum err e = look(r, at, n, out);
	int64_t from = at - r->window_at;
	uint64_t pages;

	if (e != ERR_OK)
		return e;
	pages = UINT64_MAX << from / PAGE_BYTES & UINT64_MAX >> (63 - (from + n - 1) / PAGE_BYTES);
	return (r->unread & pages) != 0 ? ERR_IO : ERR_OK;
}

/* Nothing is written yet: compaction may be at work under the same names. */
void mend_begin(struct scrub_round *r)
{
	char path[SEGMENT_PATH_MAX];
	enum err e;

	r->window = mem_alloc((size_t)WINDOW_BYTES);
	compact_write_init(&r->out, &r->home, BATCH_HEADER_BYTES);
	segment_path(path, &r->home, r->is.base, ".log");
	r->next_offset = r->is.base;
	e = r->env->files->open(r->env, path, FILE_READ, &r->file[SEGMENT_LOG]);
	if (e == ERR_OK && r->is_log_rotten) {
		/* Up to the first bad batch the check found all well. */
		r->is.from = r->next_offset = r->facts.next_offset;
		e = gap_from(r, r->facts.valid_bytes);
		r->is.from = i64_min(r->is.from, r->is.to); /* after a raised base offset */
		r->next_offset = r->is.base;
	}
	scrub_fail(r, e);
}

void scrub_begin_trial(struct scrub *s)
{
	struct scrub_round *r = CONTAINER_OF(s, struct scrub_round, is);

	ASSERT(s->state == SCRUB_ROTTEN && !r->is_writing);
	s->is_trial = true;
	r->at = r->facts.valid_bytes;
	r->next_offset = r->facts.next_offset;
}

/* A new segment would be better, so the repair starts from the segment's beginning. */
static void end_trial(struct scrub_round *r)
{
	r->is.is_trial = r->has_changed = false;
	r->is.n_mended = r->is.n_lost = r->at = 0;
	r->next_offset = r->is.base;
	r->is.state = SCRUB_ROTTEN;
}

static void continue_trial(struct scrub_round *r, int64_t bytes)
{
	int64_t until = r->at + bytes;

	while (r->is.state == SCRUB_ON && r->at < until)
		if (r->has_changed || r->are_indexes_rotten)
			end_trial(r);
		else
			next_place(r);
}

void mend_some(struct scrub_round *r, int64_t bytes)
{
	int64_t until = r->out.written_bytes + bytes;

	if (r->is.is_trial) {
		continue_trial(r, bytes);
		return;
	}
	if (!r->is_writing) {
		r->is_writing = true;
		plog_exchange_forget(r->env, r->dir, r->is.base);
		scrub_fail(r, compact_write_begin(&r->out, r->is.base, r->interval_bytes));
	}
	while (r->is.state == SCRUB_ON && r->out.written_bytes < until)
		next_place(r);
	r->is.written_bytes = r->out.written_bytes;
}

/* ---- what is there --------------------------------------------------------------------------- */

static enum err crc_at(struct scrub_round *r, int64_t at, const struct batch *b, bool *is_good)
{
	int64_t end = at + b->size;
	uint32_t crc = 0;

	for (at += CRC_FROM; at < end;) {
		int64_t n = i64_min(end - at, WINDOW_BYTES / 2);
		const uint8_t *bytes;
		enum err e = look(r, at, n, &bytes);

		if (e != ERR_OK)
			return e;
		crc = crc32c(crc, bytes, (size_t)n);
		at += n;
	}
	*is_good = crc == b->crc;
	return ERR_OK;
}

static bool is_in_place(const struct scrub_round *r, const struct batch *b)
{
	return b->base_offset >= r->next_offset && batch_last_offset(b) < r->is.end &&
	       (b->leader_epoch == -1 ||
		scrub_epoch_of(r, b->base_offset, b->leader_epoch) == b->leader_epoch);
}

static enum err good_at(struct scrub_round *r, int64_t at, struct batch *b, bool *is_good)
{
	const uint8_t *head;
	enum err e;

	*is_good = false;
	if (r->bytes - at < BATCH_HEADER_BYTES)
		return ERR_OK;
	if ((e = look(r, at, BATCH_HEADER_BYTES, &head)) != ERR_OK)
		return e;
	if (head[16] != 2 || batch_view(b, head, BATCH_HEADER_BYTES) != BATCH_OK ||
	    b->size > r->bytes - at || !is_in_place(r, b))
		return ERR_OK;
	return crc_at(r, at, b, is_good);
}

/* Where offsets may be missing, a wrong base offset shows only in that two batches overlap.  Either
 * of them may be the damaged one. */
static enum err is_overtaken(struct scrub_round *r, int64_t at, const struct batch *b, bool *out)
{
	struct batch next;
	const uint8_t *head;
	enum err e;

	*out = false;
	if (r->is_dense || r->bytes - at - b->size < BATCH_HEADER_BYTES)
		return ERR_OK;
	if ((e = look(r, at + b->size, BATCH_HEADER_BYTES, &head)) != ERR_OK)
		return e;
	*out = batch_view(&next, head, BATCH_HEADER_BYTES) == BATCH_OK &&
	       next.base_offset >= r->next_offset && next.base_offset <= batch_last_offset(b);
	return ERR_OK;
}

/* After a gap no predecessor confirms a batch's base offset, so its successor must not deny it. */
static enum err check_resumption(struct scrub_round *r, int64_t at, struct batch *b, bool *is_good)
{
	bool is_wrong = false;
	struct batch next;
	const uint8_t *head;
	enum err e = good_at(r, at, b, is_good);

	if (e || !*is_good)
		return e;
	if (!r->is_dense)
		e = is_overtaken(r, at, b, &is_wrong);
	else if (r->bytes - at - b->size < BATCH_HEADER_BYTES)
		is_wrong = at + b->size == r->bytes && batch_last_offset(b) + 1 != r->is.end;
	else if (!(e = look(r, at + b->size, BATCH_HEADER_BYTES, &head)))
		is_wrong = batch_view(&next, head, BATCH_HEADER_BYTES) == BATCH_OK &&
			   next.base_offset != batch_last_offset(b) + 1;
	*is_good = !is_wrong;
	return e;
}

/* The next good batch lies where the header says that this one ends, or anywhere: then every byte
 * is tried. */
static enum err gap_from(struct scrub_round *r, int64_t at)
{
	const uint8_t *head;
	struct batch b;
	bool is_good = false;
	enum err e = ERR_OK;

	r->is.to = r->is.end;
	r->gap_end = r->bytes;
	if (r->bytes - at >= BATCH_HEADER_BYTES &&
	    (e = look(r, at, BATCH_HEADER_BYTES, &head)) == ERR_OK &&
	    batch_view(&b, head, BATCH_HEADER_BYTES) == BATCH_OK && b.size <= r->bytes - at) {
		if (at + b.size == r->bytes)
			return ERR_OK;
		r->gap_end = at + b.size;
		e = check_resumption(r, r->gap_end, &b, &is_good);
	}
	for (at++; e == ERR_OK && !is_good && r->bytes - at >= BATCH_HEADER_BYTES; at++) {
		r->gap_end = at;
		e = check_resumption(r, at, &b, &is_good);
	}
	if (is_good)
		r->is.to = b.base_offset;
	else
		r->gap_end = r->bytes;
	return e;
}

/* ---- copying --------------------------------------------------------------------------------- */

static enum err copy(struct scrub_round *r, int64_t at, int64_t end)
{
	enum err e = ERR_OK;

	while (at < end && e == ERR_OK) {
		int64_t n = i64_min(end - at, WINDOW_BYTES / 2);
		const uint8_t *bytes;

		e = look_well(r, at, n, &bytes);
		if (e == ERR_OK && !r->is.is_trial)
			e = compact_write_piece(&r->out, bytes, (size_t)n);
		at += n;
	}
	return e;
}

static void next_place(struct scrub_round *r)
{
	bool is_good = false, is_wrong = false;
	struct batch b;
	enum err e;

	if (r->at >= r->bytes && (r->next_offset == r->is.end || !r->is_whole)) {
		finish(r);
		return;
	}
	e = good_at(r, r->at, &b, &is_good);
	if (e == ERR_OK && is_good)
		e = is_overtaken(r, r->at, &b, &is_wrong);
	if (e == ERR_OK && is_good && !is_wrong &&
	    (!r->is_dense || b.base_offset == r->next_offset)) {
		if (!r->is.is_trial)
			compact_write_note(&r->out, &b);
		e = copy(r, r->at, r->at + b.size);
		r->at += b.size;
		r->next_offset = batch_last_offset(&b) + 1;
	} else if (e == ERR_OK) {
		r->is.from = r->next_offset;
		if ((e = gap_from(r, is_wrong ? r->at + b.size : r->at)) == ERR_OK &&
		    r->is.from < r->is.to)
			e = heal(r, &is_good);
		if (e == ERR_OK && (is_good || r->is.from == r->is.to))
			gap_closed(r);
		else
			r->is.state = SCRUB_WANTS;
	}
	scrub_fail(r, e);
}

/* Offset, length, epoch and version lie outside the checksum, and all of them are known.  If
 * nothing else is wrong, nobody need be asked. */
static enum err heal(struct scrub_round *r, bool *is_good)
{
	uint8_t head[BATCH_HEADER_BYTES];
	struct batch b;
	enum err e = ERR_OK;

	*is_good = false;
	if (!r->is_dense || !header_for(r, head, &e))
		return e == ERR_IO ? ERR_OK : e; /* another one may have it */
	(void)batch_view(&b, head, sizeof(head));
	if (batch_last_offset(&b) != r->is.to - 1 ||
	    (e = crc_at(r, r->at, &b, is_good)) != ERR_OK || !*is_good)
		return e;
	return write_with(r, head);
}

/* ---- from another replica -------------------------------------------------------------------- */

/* Another replica may have removed a tombstone whose key still has a value here. */
static bool must_be_whole(const struct scrub_round *r)
{
	bool is_clean = r->is.to <= r->order.clean_to && !r->is.doubts_source;

	return r->is_dense || (!is_clean && !r->is.accepts_holes);
}

static bool is_welcome(const struct scrub_round *r, const struct batch *b)
{
	return b->base_offset >= r->is.from && batch_last_offset(b) < r->is.to &&
	       (b->leader_epoch == -1 ||
		scrub_epoch_of(r, b->base_offset, b->leader_epoch) == b->leader_epoch) &&
	       (!must_be_whole(r) || (b->base_offset == r->is.from &&
				      (r->is_dense || b->n_records == b->last_offset_delta + 1)));
}

struct offer { /* the batches of another replica that belong into the gap */
	int64_t bytes;
	bool is_whole; /* they reach from its start to its end */
	bool has_txn;
};

static struct offer measure_offer(const struct scrub_round *r, const uint8_t *at, int64_t n)
{
	struct offer o = { 0 };
	bool is_closed = false;
	struct batch b;

	for (; !is_closed && batch_view(&b, at, n) == BATCH_OK && b.size <= n;
	     at += b.size, n -= b.size) {
		is_closed = batch_last_offset(&b) + 1 >= r->is.to;
		if (batch_last_offset(&b) < r->is.from || b.base_offset >= r->is.to)
			continue;
		o.bytes += b.size;
		o.has_txn |= (b.attributes & BATCH_TRANSACTIONAL) != 0;
	}
	o.is_whole = is_closed && r->is.from == r->next_offset;
	return o;
}

/* A replica that has compacted less may have records that this log has removed.  A superseded one
 * only needs another compaction.  But a value would outlive its removed tombstone, and an aborted
 * record would be taken for a committed one.  Batches that fit into the gap have no such record. */
static bool may_revive_records(const struct scrub_round *r, struct offer o)
{
	int64_t bound = i64_max(r->order.clean_to, r->order.expired_to);

	if (r->is.from >= bound || r->is.source_compacted_to >= bound || o.bytes == 0 ||
	    (o.is_whole && o.bytes <= r->gap_end - r->at))
		return false;
	return o.has_txn || r->is.from < r->order.expired_to;
}

static void gap_closed(struct scrub_round *r)
{
	MARK(rotten_batch_mended);
	r->is.n_mended++;
	r->has_changed = true;
	r->at = r->gap_end;
	r->next_offset = r->is.to;
	r->is.state = SCRUB_ON;
}

/* The other replica has compacted our last batch away: a bare header says where we end. */
static enum err write_end(struct scrub_round *r)
{
	uint8_t header[BATCH_HEADER_BYTES];
	struct batch b = { .base_offset = r->is.end - 1,
			   .leader_epoch = scrub_epoch_of(r, r->is.end - 1, -1),
			   .size = BATCH_HEADER_BYTES,
			   .base_timestamp_ms = -1,
			   .max_timestamp_ms = -1,
			   .producer_id = -1,
			   .producer_epoch = -1,
			   .base_sequence = -1 };

	batch_seal(header, &b, header, 0);
	return compact_write_new(&r->out, &b, header, STR(""));
}

bool scrub_give(struct scrub *s, const uint8_t *at, size_t n, bool is_all)
{
	struct scrub_round *r = CONTAINER_OF(s, struct scrub_round, is);
	int64_t from = s->from;
	struct offer offer = measure_offer(r, at, (int64_t)n);
	bool is_past;
	enum err e = ERR_OK;
	struct batch b;

	ASSERT(s->state == SCRUB_WANTS);
	if (may_revive_records(r, offer)) {
		s->has_refused_uncompacted = true;
		return false;
	}
	/* Batches of exactly the damaged size lack no record that this log had. */
	s->accepts_holes |= offer.is_whole && offer.bytes > 0 && offer.bytes == r->gap_end - r->at;
	is_past = is_all && !must_be_whole(r);
	while (e == ERR_OK && !is_past && s->from < s->to &&
	       batch_view(&b, at, (int64_t)n) == BATCH_OK && b.size <= (int64_t)n) {
		if (!batch_crc_ok(&b))
			break;
		if (b.base_offset >= s->to) {
			is_past = !must_be_whole(r);
			break;
		}
		if (batch_last_offset(&b) >= s->from) {
			if (!is_welcome(r, &b))
				break;
			if (s->is_trial) {
				end_trial(r);
				return true;
			}
			e = compact_write_same(&r->out, &b);
			s->from = batch_last_offset(&b) + 1;
		}
		at += b.size;
		n -= (size_t)b.size;
	}
	if (e == ERR_OK && is_past && s->from < s->to && s->to == s->end && !s->is_trial)
		e = write_end(r);
	if (e == ERR_OK)
		e = compact_write_flush(&r->out); /* the bytes are the caller's */
	if (e == ERR_OK && (s->from == s->to || is_past))
		gap_closed(r);
	scrub_fail(r, e);
	return s->state != SCRUB_WANTS || s->from > from;
}

/* What a single batch in the gap must have there.  False: none has room. */
static bool header_for(struct scrub_round *r, uint8_t *head, enum err *e)
{
	int64_t size = r->gap_end - r->at;
	const uint8_t *was;

	*e = ERR_OK;
	if (size < BATCH_HEADER_BYTES || size > INT32_MAX)
		return false;
	if ((*e = look_well(r, r->at, BATCH_HEADER_BYTES, &was)) != ERR_OK)
		return false;
	memcpy(head, was, BATCH_HEADER_BYTES);
	store_be64(head, (uint64_t)r->is.from);
	store_be32(head + 8, (uint32_t)(size - BATCH_OVERHEAD));
	store_be32(head + 12,
		   (uint32_t)scrub_epoch_of(r, r->is.from, (int32_t)load_be32(head + 12)));
	head[16] = 2;
	return true;
}

/* The bytes of the gap behind that header. */
static enum err write_with(struct scrub_round *r, const uint8_t *head)
{
	struct batch b;
	enum err e;

	if (r->is.is_trial) /* it only finds out whether the bytes can be read */
		return copy(r, r->at + BATCH_HEADER_BYTES, r->gap_end);
	(void)batch_view(&b, head, BATCH_HEADER_BYTES);
	compact_write_note(&r->out, &b);
	e = compact_write_piece(&r->out, head, BATCH_HEADER_BYTES);
	if (e == ERR_OK)
		e = compact_write_flush(&r->out);
	return e == ERR_OK ? copy(r, r->at + BATCH_HEADER_BYTES, r->gap_end) : e;
}

/* What was given of it before stays.  What could not be read may be readable again, or at another
 * replica, tomorrow: then the old segment is worth more than a new one without it.  For the same
 * reason a header that leads to the next batch causes no rewrite. */
void scrub_give_up(struct scrub *s)
{
	struct scrub_round *r = CONTAINER_OF(s, struct scrub_round, is);
	uint8_t head[BATCH_HEADER_BYTES];
	const uint8_t *was;
	enum err e;

	if (header_for(r, head, &e)) {
		store_be32(head + 23, (uint32_t)(s->to - s->from - 1));
		head[57] &= 0x7f;
		e = look(r, r->at, BATCH_HEADER_BYTES, &was);
		r->has_changed |= e == ERR_OK && memcmp(head, was, sizeof(head)) != 0;
		store_be64(head + 35, (uint64_t)-1); /* no time that a new index would believe */
		e = e == ERR_OK ? write_with(r, head) : e;
	} else if (e == ERR_OK) {
		e = ERR_CORRUPT;
	}
	s->n_lost++;
	r->at = r->gap_end;
	r->next_offset = s->to;
	s->state = e == ERR_IO ? SCRUB_SOUND : SCRUB_ON;
	if (e == ERR_IO)
		MARK(unreadable_place_kept);
	else
		scrub_fail(r, e);
}

/* ---- the end --------------------------------------------------------------------------------- */

static void finish(struct scrub_round *r)
{
	struct compact_txns txns = { .kept = r->order.aborted, .n_kept = r->order.n_aborted };
	struct plog_exchange *x = &r->exchange;
	enum err e = r->is.is_trial ? ERR_OK
				    : compact_write_end(&r->out, txns.n_kept > 0 ? &txns : NULL);

	scrub_close_files(r);
	if (e != ERR_OK) {
		scrub_fail(r, e);
		return;
	}
	if (!r->has_changed && !r->are_indexes_rotten) {
		r->is.state = SCRUB_SOUND; /* nothing is better than before: the old one stays */
		return;
	}
	x->bytes = r->out.segment.bytes;
	x->max_time_ms = r->out.segment.max_time_ms;
	x->max_time_offset = r->out.segment.max_time_offset;
	r->is.state = SCRUB_READY;
}

void scrub_clear(struct scrub *s)
{
	struct scrub_round *r = CONTAINER_OF(s, struct scrub_round, is);

	if (r->is_writing)
		plog_exchange_forget(r->env, r->dir, r->is.base);
}
