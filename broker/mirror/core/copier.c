/* copier.c - see copier.h. */
#include "broker/mirror/core/copier.h"

#include "common/base/mark.h"
#include "common/wire/kerr.h"

#define NO_DIFFERENCE INT64_MAX
#define MAGIC_AT 16 /* in every message format */
#define SAMPLE_BYTES_MAX ((int64_t)64 << 20)

enum likeness { BATCH_EQUAL, BATCH_DIFFERENT, BATCH_UNKNOWN };

/* A timestamp in the future says nothing. */
static int64_t to_monotonic(const struct copy_view *v, int64_t wall_ms)
{
	return wall_ms <= 0 || wall_ms > v->wall_ms ? COPIER_NEVER
						    : v->now_ms - (v->wall_ms - wall_ms);
}

static int32_t get_last_epoch(const struct copy_view *v)
{
	return v->start < v->end ? epoch_cache_at(v->epochs, v->end - 1) : EPOCH_NONE;
}

void copier_init(struct copier *c, const struct copy_view *v)
{
	*c = (struct copier){ .verdict = MIRROR_PARTITION_COPYING,
			      .wait = COPIER_WAITS_FOR_RESPONSE,
			      .waits_since_ms = v->now_ms,
			      .broker = -1,
			      .source_epoch = -1,
			      .regressed_ms = COPIER_NEVER,
			      .source_start = -1,
			      .source_end = -1,
			      .source_stable = -1,
			      .contact_ms = COPIER_NEVER,
			      .hole_end = -1,
			      .complete_ms = COPIER_NEVER,
			      .mark_ms = COPIER_NEVER,
			      .tombstones_ms = to_monotonic(v, v->began_wall_ms),
			      .newest_ms = COPIER_NEVER,
			      .copied_end = v->end };
}

/* ---- the source's leader --------------------------------------------------------------------- */

void copier_note_wait(struct copier *c, enum copier_wait wait, int64_t now_ms)
{
	if (c->wait == COPIER_WAITS_NOT)
		c->waits_since_ms = now_ms;
	c->wait = wait;
}

void copier_recheck(struct copier *c)
{
	c->phase = COPIER_UNCHECKED;
	c->trusts_retention = false;
}

void copier_lose_leader(struct copier *c, enum copier_wait wait, int64_t now_ms)
{
	c->broker = -1;
	copier_recheck(c);
	copier_note_wait(c, wait, now_ms);
}

static enum copier_wait classify_error(int16_t error)
{
	switch (error) {
	case KERR_NOT_LEADER_OR_FOLLOWER:
	case KERR_LEADER_NOT_AVAILABLE:
	case KERR_REPLICA_NOT_AVAILABLE:
	case KERR_FENCED_LEADER_EPOCH:
	case KERR_UNKNOWN_LEADER_EPOCH:
	case KERR_OFFSET_NOT_AVAILABLE: return COPIER_WAITS_FOR_LEADER;
	case KERR_UNKNOWN_TOPIC_OR_PARTITION:
	case KERR_UNKNOWN_TOPIC_ID:
	case KERR_INCONSISTENT_TOPIC_ID: return COPIER_WAITS_FOR_TOPIC;
	case KERR_TOPIC_AUTHORIZATION_FAILED: return COPIER_WAITS_FOR_PERMISSION;
	default: return COPIER_WAITS_AFTER_ERROR;
	}
}

void copier_take_error(struct copier *c, int16_t error, int64_t now_ms)
{
	c->error = error;
	copier_lose_leader(c, classify_error(error), now_ms);
}

/* A broker that is cut off from its controller names a deposed leader, which lacks the newest
 * records.  Only an epoch that stays low means that the source was restored or recreated. */
static bool is_metadata_stale(struct copier *c, const struct copy_view *v, int32_t epoch)
{
	if (epoch < 0 || epoch == c->source_epoch ||
	    epoch >= i32_max(c->source_epoch, get_last_epoch(v))) {
		c->regressed_ms = COPIER_NEVER;
		return false;
	}
	if (c->regressed_ms == COPIER_NEVER)
		c->regressed_ms = v->now_ms;
	if (v->now_ms - c->regressed_ms < COPIER_STALE_METADATA_MS)
		return true;
	MARK(mirror_source_epoch_went_back);
	c->regressed_ms = COPIER_NEVER;
	return false;
}

bool copier_take_leader(struct copier *c, const struct copy_view *v, int32_t leader, int32_t epoch)
{
	if (leader < 0 || is_metadata_stale(c, v, epoch)) {
		if (c->broker < 0)
			copier_note_wait(
				c, leader < 0 ? COPIER_WAITS_FOR_LEADER : COPIER_WAITS_FOR_METADATA,
				v->now_ms);
		return false;
	}
	if (leader == c->broker && epoch == c->source_epoch)
		return false;
	c->broker = leader;
	c->source_epoch = epoch;
	c->ignores_epochs = false;
	copier_recheck(c);
	return true;
}

/* ---- progress -------------------------------------------------------------------------------- */

/* A response that a cut link has held up tells the source's end from before the cut. */
static void note_complete(struct copier *c, int64_t at_ms, int64_t age_ms)
{
	c->complete_ms = at_ms;
	c->tombstones_ms = i64_max(c->tombstones_ms, at_ms - age_ms);
}

static void note_contact(struct copier *c, const struct copy_view *v, int64_t at_ms)
{
	c->contact_ms = at_ms;
	c->contact_age_ms = v->response_age_ms;
}

/* A paused copy is complete while the ends are equal: if the records differ, it will stop. */
static void note_progress(struct copier *c, const struct copy_view *v)
{
	c->copied_end = v->end;
	if (c->contact_ms == COPIER_NEVER ||
	    (c->phase != COPIER_COPYING && v->end != c->source_end))
		return;
	if (c->mark_ms != COPIER_NEVER && v->end >= c->mark_end) {
		note_complete(c, c->mark_ms, c->mark_age_ms);
		c->mark_ms = COPIER_NEVER;
	}
	if (v->end >= c->source_end) {
		note_complete(c, c->contact_ms, c->contact_age_ms);
	} else if (c->mark_ms == COPIER_NEVER) {
		c->mark_ms = c->contact_ms;
		c->mark_age_ms = c->contact_age_ms;
		c->mark_end = c->source_end;
	}
}

void copier_note_range(struct copier *c, const struct copy_view *v, int64_t start, int64_t end,
		       int64_t at_ms)
{
	if (end < 0 || at_ms < c->contact_ms)
		return;
	c->source_start = start;
	c->source_end = end;
	note_contact(c, v, at_ms);
	note_progress(c, v);
}

void copier_note_append(struct copier *c, const struct copy_view *v, int64_t bytes, int64_t offsets,
			int64_t newest_wall_ms)
{
	if (bytes == 0)
		return;
	c->verdict = MIRROR_PARTITION_COPYING;
	c->newest_ms = i64_max(c->newest_ms, to_monotonic(v, newest_wall_ms));
	if (c->sample_bytes > SAMPLE_BYTES_MAX) {
		c->sample_bytes /= 2;
		c->sample_offsets /= 2;
	}
	c->sample_bytes += bytes;
	c->sample_offsets += offsets;
	note_progress(c, v);
}

void copier_note_skip(struct copier *c, const struct copy_view *v)
{
	c->verdict = MIRROR_PARTITION_COPYING;
	c->hole_end = v->end;
	note_progress(c, v);
}

int64_t copier_get_trim(const struct copier *c, const struct copy_view *v)
{
	if (!v->follows_deletions || c->phase != COPIER_COPYING)
		return -1;
	return i64_min(c->source_start, v->end);
}

static enum copier_action stop_copying(struct copier *c, enum mirror_partition_state verdict)
{
	c->phase = COPIER_STOPPED;
	c->verdict = verdict;
	c->is_gap_narrow = false;
	c->wait = COPIER_WAITS_NOT;
	return COPIER_STOP;
}

/* ---- comparing the copy with the source ------------------------------------------------------ */

static enum copier_action retry_check(struct copier *c, const struct copy_view *v)
{
	copier_recheck(c);
	copier_note_wait(c, COPIER_WAITS_FOR_LOG, v->now_ms);
	return COPIER_RETRY;
}

static enum copier_action begin_check(struct copier *c, const struct copy_view *v)
{
	enum err e =
		v->start < v->end ? v->read_header(v->arg, v->end - 1, &c->probe) : ERR_NOT_FOUND;

	c->equal_end = v->start;
	c->differs_from = NO_DIFFERENCE;
	c->is_bisecting = false;
	/* An accepted gap is no reason any more, however long the source takes to respond. */
	if (c->verdict == MIRROR_PARTITION_GAP && v->gap_end >= c->source_start)
		c->verdict = MIRROR_PARTITION_COPYING;
	if (e == ERR_NOT_FOUND) {
		c->hole_end = v->end;
		c->phase = COPIER_COPYING;
		return COPIER_FETCH;
	}
	if (e == ERR_PENDING) {
		copier_recheck(c);
		return COPIER_RETRY;
	}
	if (e)
		return retry_check(c, v);
	/* After a restart only the last batch tells how old the copy is. */
	if (c->sample_bytes == 0) {
		c->newest_ms = to_monotonic(v, c->probe.max_timestamp_ms);
		c->tombstones_ms = i64_max(c->tombstones_ms, c->newest_ms);
		c->sample_bytes = c->probe.size;
		c->sample_offsets = (int64_t)c->probe.last_offset_delta + 1;
	}
	c->phase = COPIER_COMPARING;
	return COPIER_FETCH;
}

/* Chooses the next batch to compare.  The first guess is the one before the known difference,
 * because epochs and ends usually give the exact place; after that the range is halved. */
static enum copier_action continue_search(struct copier *c, const struct copy_view *v)
{
	while (c->equal_end < c->differs_from) {
		int64_t offset = c->is_bisecting
					 ? c->equal_end + (c->differs_from - c->equal_end) / 2
					 : c->differs_from - 1;
		enum err e = v->read_header(v->arg, offset, &c->probe);

		if (e == ERR_PENDING) {
			c->phase = COPIER_LOADING;
			return COPIER_RETRY;
		}
		if (e && e != ERR_NOT_FOUND)
			return retry_check(c, v);
		if (!e && batch_last_offset(&c->probe) < c->differs_from) {
			c->phase = COPIER_COMPARING;
			return COPIER_FETCH;
		}
		c->differs_from = e ? offset : i64_min(offset, c->probe.base_offset);
		c->is_bisecting = true;
	}
	/* Compaction here may have dropped values that only the records to be removed replaced.
	 * And if nothing agrees, the source's records below the copy's start may be new too. */
	c->diverged_at = c->differs_from < v->compacted_to || c->differs_from <= v->start
				 ? 0
				 : c->differs_from;
	MARK(mirror_diverged);
	return stop_copying(c, MIRROR_PARTITION_DIVERGED);
}

static enum copier_action note_difference(struct copier *c, const struct copy_view *v,
					  int64_t offset)
{
	if (c->phase != COPIER_COMPARING) {
		c->equal_end = v->start;
		c->differs_from = NO_DIFFERENCE;
	} else {
		offset = i64_min(offset, c->probe.base_offset);
	}
	c->is_bisecting = c->differs_from != NO_DIFFERENCE;
	c->differs_from = i64_min(c->differs_from, offset);
	c->equal_end = i64_max(c->equal_end, v->start); /* retention went on meanwhile */
	return continue_search(c, v);
}

static enum copier_action note_agreement(struct copier *c, const struct copy_view *v, int64_t end)
{
	if (c->differs_from == NO_DIFFERENCE) {
		c->phase = COPIER_COPYING;
		return COPIER_FETCH;
	}
	c->equal_end = i64_max(end, v->start);
	return continue_search(c, v);
}

/* Compaction keeps a batch's offsets, epoch and producer, and changes its records. */
static bool is_compacted(const struct batch *b)
{
	return b->n_records <= b->last_offset_delta || (b->attributes & BATCH_DELETE_HORIZON);
}

/* Steps through the whole batches of a response.  False: there is no further one. */
static bool next_batch(struct str *records, struct batch *b)
{
	if (records->n < BATCH_HEADER_BYTES ||
	    batch_view(b, (const uint8_t *)records->at, (int64_t)records->n) != BATCH_OK ||
	    b->size > (int64_t)records->n)
		return false;
	records->at += b->size;
	records->n -= (size_t)b->size;
	return true;
}

/* The header that compaction or a repair leaves of a batch keeps only its end and its epoch. */
static bool is_same_batch(const struct batch *a, const struct batch *b)
{
	if (batch_last_offset(a) != batch_last_offset(b) || a->leader_epoch != b->leader_epoch)
		return false;
	if (a->n_records == 0 || b->n_records == 0)
		return true;
	return a->base_offset == b->base_offset && a->producer_id == b->producer_id &&
	       (a->crc == b->crc || is_compacted(a) || is_compacted(b));
}

static enum likeness compare_probe(const struct batch *own, struct str records)
{
	struct batch b;

	do
		if (!next_batch(&records, &b) || b.base_offset > batch_last_offset(own))
			return BATCH_UNKNOWN;
	while (batch_last_offset(&b) < own->base_offset);
	if (is_same_batch(&b, own))
		return BATCH_EQUAL;
	return batch_crc_ok(&b) ? BATCH_DIFFERENT : BATCH_UNKNOWN;
}

/* A log cannot have had a batch of a later epoch than its leader's. */
static bool is_probe_too_new(const struct copier *c)
{
	return c->source_epoch >= 0 && c->probe.leader_epoch > c->source_epoch;
}

/* ---- responses ------------------------------------------------------------------------------- */

enum copier_action copier_start(struct copier *c, const struct copy_view *v)
{
	if (c->phase == COPIER_STOPPED)
		return COPIER_STOP;
	if (v->n_missing > 0) {
		c->diverged_at = v->local_start - v->n_missing;
		return stop_copying(c, MIRROR_PARTITION_DIVERGED);
	}
	if (c->phase == COPIER_LOADING) {
		c->equal_end = i64_max(c->equal_end, v->start);
		return continue_search(c, v);
	}
	return c->phase == COPIER_UNCHECKED ? begin_check(c, v) : COPIER_FETCH;
}

struct copier_position copier_get_position(const struct copier *c, const struct copy_view *v)
{
	if (c->phase == COPIER_COMPARING)
		return (struct copier_position){ batch_last_offset(&c->probe),
						 c->ignores_epochs ? -1 : c->probe.leader_epoch };
	if (v->start == v->end && !c->ignores_epochs) /* a trim has left no batch to compare */
		return (struct copier_position){ v->end, v->last_epoch };
	return (struct copier_position){ v->end, c->ignores_epochs || c->hole_end == v->end
							 ? -1
							 : get_last_epoch(v) };
}

static bool has_hole(const struct copy_view *v, struct str records)
{
	int64_t next = v->end;
	struct batch b;

	while (v->start < v->end && next_batch(&records, &b)) {
		int64_t end = batch_last_offset(&b) + 1;

		if (end <= next)
			continue;
		if ((b.base_offset > next && b.base_offset > v->gap_end) ||
		    (b.n_records <= b.last_offset_delta && end > v->gap_end))
			return true;
		next = end;
	}
	return false;
}

/* The source removes a tombstone delete.retention.ms after it has compacted it.  A copy that is
 * older than that, and finds offsets missing, may keep a key for ever that the source deleted. */
static bool is_too_old(const struct copier *c, const struct copy_view *v, int64_t retention_ms)
{
	return retention_ms >= 0 &&
	       (c->tombstones_ms == COPIER_NEVER || v->now_ms - c->tombstones_ms > retention_ms);
}

static enum copier_action stop_as_stale(struct copier *c)
{
	MARK(mirror_may_miss_tombstones);
	return stop_copying(c, MIRROR_PARTITION_STALE);
}

/* A hole beyond the end of a copy that was complete is new, whatever the policy is by now. */
enum copier_action copier_take_retention(struct copier *c, const struct copy_view *v, bool compacts,
					 int64_t delete_retention_ms)
{
	if ((compacts || c->complete_ms != COPIER_NEVER) && is_too_old(c, v, delete_retention_ms))
		return stop_as_stale(c);
	c->trusts_retention = true;
	return COPIER_FETCH;
}

static enum copier_action take_records(struct copier *c, const struct copy_view *v,
				       struct str records)
{
	note_progress(c, v);
	if (v->start == v->end)
		c->tombstones_ms = v->now_ms;
	if (is_too_old(c, v, v->delete_retention_ms) && has_hole(v, records))
		return stop_as_stale(c);
	if (!c->trusts_retention && has_hole(v, records))
		return COPIER_GET_RETENTION;
	c->wait = COPIER_WAITS_NOT;
	if (v->end >= c->source_end) {
		c->verdict = MIRROR_PARTITION_COPYING;
		c->trusts_retention = true;
	}
	return records.n > 0 ? COPIER_APPEND : COPIER_FETCH;
}

/* A new leader's high watermark may lag.  Meanwhile the fetch asks for the copy's end, so that the
 * source says so if its log is really shorter. */
static enum copier_action wait_for_high_watermark(struct copier *c, const struct copy_view *v)
{
	MARK(mirror_ahead_of_the_source);
	if (c->phase != COPIER_COMPARING || c->differs_from == NO_DIFFERENCE)
		c->phase = COPIER_AHEAD;
	copier_note_wait(c, COPIER_WAITS_FOR_HIGH_WATERMARK, v->now_ms);
	return COPIER_FETCH;
}

static enum copier_action take_probe(struct copier *c, const struct copy_view *v,
				     struct str records)
{
	int64_t end = batch_last_offset(&c->probe) + 1;
	enum likeness likeness;
	enum copier_action next;

	if (records.n == 0)
		return c->source_end < end ? wait_for_high_watermark(c, v) : COPIER_FETCH;
	likeness = compare_probe(&c->probe, records);
	/* Near a known difference, a batch that the source has compacted away is not trusted. */
	if (likeness == BATCH_DIFFERENT ||
	    (likeness == BATCH_UNKNOWN && (c->is_bisecting || is_probe_too_new(c))))
		return note_difference(c, v, c->probe.base_offset);
	next = note_agreement(c, v, end);
	return c->phase == COPIER_COPYING && likeness == BATCH_EQUAL ? take_records(c, v, records)
								     : next;
}

static enum copier_action take_diverging_epoch(struct copier *c, const struct copy_view *v,
					       const struct fetch_response_partition *r)
{
	struct epoch_entry theirs = { r->diverging_epoch.epoch, r->diverging_epoch.end_offset };
	int64_t offset = epoch_cache_truncation_point(v->epochs, theirs, v->end, v->end);

	if (offset < v->end || c->phase == COPIER_COMPARING)
		return note_difference(c, v, offset);
	c->ignores_epochs = true;
	return begin_check(c, v);
}

/* A fenced fetch may name the new leader, which saves a Metadata request. */
static enum copier_action take_fetch_error(struct copier *c, const struct copy_view *v,
					   const struct fetch_response_partition *r)
{
	if (r->error_code == KERR_OFFSET_OUT_OF_RANGE)
		return COPIER_GET_RANGE;
	copier_take_error(c, r->error_code, v->now_ms);
	if (r->current_leader.leader_id >= 0 && r->current_leader.leader_epoch > c->source_epoch)
		(void)copier_take_leader(c, v, r->current_leader.leader_id,
					 r->current_leader.leader_epoch);
	return COPIER_RETRY;
}

enum copier_action copier_take_response(struct copier *c, const struct copy_view *v,
					const struct fetch_response_partition *r)
{
	struct str records = { (const char *)r->records.at, (size_t)i32_max(r->records.n, 0) };

	if (r->error_code != KERR_NONE)
		return take_fetch_error(c, v, r);
	if (r->preferred_read_replica >= 0 && r->preferred_read_replica != c->broker) {
		c->broker = r->preferred_read_replica;
		return COPIER_RETRY;
	}
	c->source_start = r->log_start_offset;
	c->source_end = r->high_watermark;
	c->source_stable = r->last_stable_offset;
	note_contact(c, v, v->now_ms);
	if (r->diverging_epoch.end_offset >= 0)
		return take_diverging_epoch(c, v, r);
	if (c->phase == COPIER_COMPARING)
		return take_probe(c, v, records);
	if (c->source_end < v->end)
		return wait_for_high_watermark(c, v);
	if (c->phase == COPIER_AHEAD && v->start < v->end && c->hole_end != v->end)
		return begin_check(c, v);
	c->phase = COPIER_COPYING;
	return take_records(c, v, records);
}

static enum copier_action take_gap(struct copier *c, const struct copy_view *v)
{
	bool begins_anywhere = v->is_new && (v->end > 0 || v->gap_end == 0);

	if (!begins_anywhere && v->gap_end < c->source_start) {
		MARK(mirror_gap);
		return stop_copying(c, MIRROR_PARTITION_GAP);
	}
	return COPIER_SKIP;
}

enum copier_action copier_take_range(struct copier *c, const struct copy_view *v, int64_t start,
				     int64_t end)
{
	struct copier_position asked = copier_get_position(c, v);

	c->source_start = start;
	c->source_end = end;
	note_contact(c, v, v->now_ms);
	if (asked.offset > end)
		return note_difference(c, v, end);
	if (asked.offset < start && c->phase != COPIER_COMPARING)
		return c->phase == COPIER_AHEAD ? begin_check(c, v) : take_gap(c, v);
	if (asked.offset < start)
		return is_probe_too_new(c) ? note_difference(c, v, c->probe.base_offset)
					   : note_agreement(c, v, start);
	if (asked.last_epoch < 0) { /* the source's log changed between the two requests */
		copier_take_error(c, KERR_OFFSET_OUT_OF_RANGE, v->now_ms);
		return COPIER_RETRY;
	}
	MARK(mirror_source_does_not_know_the_epoch);
	c->ignores_epochs = true;
	return c->phase == COPIER_COMPARING ? COPIER_FETCH : begin_check(c, v);
}

void copier_note_refusal(struct copier *c, struct str records)
{
	struct batch b;

	while (next_batch(&records, &b))
		;
	c->is_old_format =
		records.n > MAGIC_AT && (records.at[MAGIC_AT] == 0 || records.at[MAGIC_AT] == 1);
	(void)stop_copying(c, MIRROR_PARTITION_INVALID);
}

bool copier_lacks_marker(const struct copier *c, int64_t start, int64_t end, int64_t first_open)
{
	return c->phase == COPIER_COPYING && end >= c->source_end && first_open >= 0 &&
	       first_open < start && i64_max(first_open, c->source_start) < c->source_stable;
}

void copier_note_narrow_gap(struct copier *c, int64_t first_open)
{
	(void)stop_copying(c, MIRROR_PARTITION_DIVERGED);
	c->is_gap_narrow = true;
	c->diverged_at = first_open;
}
