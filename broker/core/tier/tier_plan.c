/* tier_plan.c - see tier_plan.h. */
#include "broker/core/tier/tier_plan.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/meta/topic_names.h"

#define READER_GRACE_TICKS 10   /* a download may have begun just before the start was raised */
#define CHECKPOINT_WAIT_TICKS 2 /* a segment may follow, which describes the log as well */
#define CHECKPOINT_RATE_TICKS 60
#define CHECKPOINT_BURST 5
#define BACKOFF_DOUBLINGS 5
#define BACKOFF_DOUBLINGS_MAX 20
#define EXPIRED_MAX 1000 /* remote segments in one request */
#define GARBAGE_SCAN_MAX 1024

bool tier_is_enabled(struct str topic, const struct topic_conf *conf)
{
	return conf->remote_storage && !conf->is_compacted && !topic_name_internal(topic);
}

/* Without the second option nothing has asked for a deletion, so copying merely stops. */
bool tier_is_ending(const struct tier_facts *f)
{
	return !f->topic || (!f->conf->remote_storage && f->conf->remote_delete_on_disable);
}

struct str tier_get_topic_name(const struct tier_facts *f)
{
	return f->topic ? f->topic->name : f->remote->deleted_name;
}

bool tier_owns_upload(const struct tier_state *s, const struct remote_log *remote)
{
	return s->nonce != 0 && (uint32_t)remote->upload_id == s->nonce;
}

static bool is_copying(const struct tier_facts *f)
{
	return f->topic && tier_is_enabled(f->topic->name, f->conf) &&
	       !f->conf->remote_copy_disabled;
}

/* If the local log starts above the remote end, the metadata may have been rolled back, and the
 * store may have the only copy of the records in between. */
static bool may_use_store(const struct tier_facts *f)
{
	return f->store_id != 0 && f->store_id == f->remote->store_id &&
	       (!f->remote->is_open || f->local.start <= f->remote->end);
}

/* A follower that starts above the first segment would lead with a gap. */
static int64_t find_first_offset(const struct tier_facts *f)
{
	return f->remote->n_segments > 0 ? 0 : i64_max(f->local.start, f->local.isr_start);
}

static struct tier_local_segment get_local(const struct tier_facts *f, int32_t place)
{
	return f->local.get_segment(f->local.arg, place);
}

static int64_t count_local_bytes(const struct tier_facts *f, int32_t from)
{
	int64_t bytes = 0;

	for (int32_t i = from; i < f->local.n; i++)
		bytes += get_local(f, i).bytes;
	return bytes;
}

/* ---- the description in the store ------------------------------------------------------------ */

static uint32_t hash_number(uint32_t hash, int64_t number)
{
	uint8_t bytes[8];

	store_be64(bytes, (uint64_t)number);
	return crc32c(hash, bytes, sizeof(bytes));
}

static uint32_t hash_text(uint32_t hash, struct str text)
{
	hash = hash_number(hash, (int64_t)text.n);
	return text.n > 0 ? crc32c(hash, text.at, text.n) : hash;
}

uint32_t tier_hash_description(const struct tier_facts *f, int64_t end)
{
	const struct image_topic *t = f->topic;
	uint32_t hash = hash_number(hash_number(0, f->remote->start), end);

	if (!tier_is_ending(f)) {
		hash = hash_number(hash_text(hash, t->name), t->n_partitions);
		hash = hash_number(hash, f->replication_factor);
		for (int32_t i = 0; i < t->n_configs; i++)
			hash = hash_text(hash_text(hash, t->configs[i].name), t->configs[i].value);
	}
	return hash ? hash : 1;
}

static bool is_described(const struct tier_facts *f)
{
	return f->remote->description == tier_hash_description(f, f->remote->end);
}

/* ---- the state ------------------------------------------------------------------------------- */

/* A former leader may have been behind with its last upload, so the time of its records counts. */
static int64_t guess_last_flush(const struct remote_log *r)
{
	if (r->n_segments == 0)
		return r->uploaded_ms;
	return i64_min(r->uploaded_ms,
		       remote_log_get_segment(r, r->n_segments - 1).max_timestamp_ms);
}

static void note_copy_interval(struct tier_state *s, const struct tier_facts *f)
{
	int64_t interval_ms = f->conf->remote_copy_interval_ms;

	if (s->flushed_ms == 0)
		s->flushed_ms = i64_max(guess_last_flush(f->remote), 1);
	s->flushed_ms = i64_min(s->flushed_ms, f->wall_ms);
	if (interval_ms < 0 || f->local.last_stable <= f->remote->end ||
	    f->wall_ms - s->flushed_ms < i64_max(interval_ms, f->tick_ms))
		return;
	s->flush_to = f->local.last_stable;
	s->flushed_ms = f->wall_ms;
}

void tier_note_facts(struct tier_state *s, const struct tier_facts *f)
{
	const struct remote_log *r = f->remote;
	bool is_current;

	if (!r->is_open) {
		*s = (struct tier_state){ .trim_to = tier_is_ending(f) ? 0 : s->trim_to,
					  .deletions = s->deletions };
		return;
	}
	if (s->trim_to <= r->start) /* or it would apply again to metadata that is rolled back */
		s->trim_to = 0;
	is_current = is_described(f);
	if (is_current)
		s->needed_from = r->n_segments ? remote_log_get_segment(r, 0).id : r->checkpoint_id;
	/* An unfinished upload may have left the newest index.  If no segment will finish it, a
	 * checkpoint does. */
	if (is_current && r->upload_id == 0)
		s->outdated_ms = 0;
	else if (s->outdated_ms == 0 && !(is_current && tier_owns_upload(s, r) && is_copying(f)))
		s->outdated_ms = i64_max(f->mono_ms, 1);
	if (f->topic)
		note_copy_interval(s, f);
}

void tier_note_commit(struct tier_state *s, const struct tier_facts *f, uint64_t needed_from)
{
	s->needed_from = needed_from;
	s->outdated_ms = 0;
	s->uploads.n_failures = 0;
	if (f->remote->checkpoint_id == 0)
		s->reads.n_failures = 0;
	else
		s->checkpoint_ms =
			i64_max(s->checkpoint_ms, f->mono_ms) + CHECKPOINT_RATE_TICKS * f->tick_ms;
}

void tier_note_failure(struct tier_backoff *b, int64_t mono_ms)
{
	b->n_failures = i32_min(b->n_failures, BACKOFF_DOUBLINGS_MAX) + 1;
	b->failed_ms = mono_ms;
}

static bool is_backing_off(struct tier_backoff b, const struct tier_facts *f, int32_t doublings)
{
	return b.n_failures > 0 &&
	       f->mono_ms - b.failed_ms < f->tick_ms << i32_min(b.n_failures - 1, doublings);
}

/* ---- uploads --------------------------------------------------------------------------------- */

/* A lag of -1 stands for the local retention, whose -2 stands for the total one. */
static int64_t resolve_lag(int64_t lag, int64_t local, int64_t total)
{
	if (lag >= 0)
		return lag;
	return local == -2 ? total : local;
}

static bool has_lagged(const struct tier_facts *f, struct tier_local_segment segment)
{
	const struct topic_conf *c = f->conf;
	int64_t ms = resolve_lag(c->remote_copy_lag_ms, c->local_retention_ms, c->retention_ms);
	int64_t bytes =
		resolve_lag(c->remote_copy_lag_bytes, c->local_retention_bytes, c->retention_bytes);

	if (ms == 0 || bytes == 0 || (ms < 0 && bytes < 0))
		return true;
	return (ms > 0 && segment.newest_ms <= f->wall_ms - ms) ||
	       (bytes > 0 && count_local_bytes(f, f->local.first + 1) >= bytes);
}

static bool is_segment_due(const struct tier_state *s, const struct tier_facts *f)
{
	const struct tier_local_log *l = &f->local;
	struct tier_local_segment segment;

	if (!is_copying(f) || l->last_stable <= f->remote->end || l->first == l->n)
		return false;
	if (s->flush_to > f->remote->end)
		return true;
	segment = get_local(f, l->first);
	return (l->has_full_object || (l->first + 1 < l->n && segment.end <= l->last_stable)) &&
	       has_lagged(f, segment);
}

static bool is_checkpoint_due(const struct tier_state *s, const struct tier_facts *f)
{
	if (s->outdated_ms == 0)
		return false;
	return tier_is_ending(f) ||
	       (f->mono_ms - s->outdated_ms >= CHECKPOINT_WAIT_TICKS * f->tick_ms &&
		s->checkpoint_ms - f->mono_ms <
			f->tick_ms * CHECKPOINT_BURST * CHECKPOINT_RATE_TICKS);
}

/* Each failed upload leaves garbage in the metadata.  While that cannot be deleted either, the
 * pauses keep doubling. */
enum tier_upload tier_plan_upload(const struct tier_state *s, const struct tier_facts *f)
{
	int32_t doublings = s->deletions.n_failures ? BACKOFF_DOUBLINGS_MAX : BACKOFF_DOUBLINGS;

	if (!f->remote->is_open || !may_use_store(f) ||
	    i64_max(s->trim_to, find_first_offset(f)) > f->remote->end ||
	    is_backing_off(s->uploads, f, doublings))
		return TIER_UPLOAD_NONE;
	if (is_segment_due(s, f) && !is_backing_off(s->reads, f, BACKOFF_DOUBLINGS))
		return TIER_UPLOAD_SEGMENT;
	return is_checkpoint_due(s, f) ? TIER_UPLOAD_CHECKPOINT : TIER_UPLOAD_NONE;
}

/* ---- garbage --------------------------------------------------------------------------------- */

/* Ids ascend, and within a leader epoch segments leave only at the start.  So garbage above the
 * first segment was no segment when the newest index was written. */
static bool is_needed(const struct tier_state *s, const struct remote_log *r,
		      struct remote_garbage g)
{
	if (!r->is_open || g.is_abandoned)
		return false;
	if (s->needed_from == 0)
		return true;
	return g.id >= s->needed_from &&
	       (r->n_segments == 0 || g.id < remote_log_get_segment(r, 0).id);
}

int32_t tier_plan_deletion(const struct tier_state *s, const struct tier_facts *f,
			   uint64_t ids[TIER_DELETE_BATCH])
{
	int32_t n = 0, n_scanned = i32_min(f->remote->n_garbage, GARBAGE_SCAN_MAX);

	if (!f->may_delete || !may_use_store(f) ||
	    is_backing_off(s->deletions, f, BACKOFF_DOUBLINGS))
		return 0;
	for (int32_t i = 0; i < n_scanned && n < TIER_DELETE_BATCH; i++) {
		struct remote_garbage g = remote_log_get_garbage(f->remote, i);

		if (g.due_ms > f->wall_ms)
			break;
		if (!is_needed(s, f->remote, g))
			ids[n++] = g.id;
	}
	return n;
}

/* ---- total retention ------------------------------------------------------------------------- */

static bool is_expired(const struct tier_facts *f, struct tier_limits limits, int64_t newest_ms,
		       int64_t bytes_after)
{
	return (limits.ms >= 0 && newest_ms < f->wall_ms - limits.ms) ||
	       (limits.bytes >= 0 && bytes_after >= limits.bytes);
}

/* A local segment that is partly uploaded counts only with that part.  The size of its rest is not
 * known without a read, and a guess that is too high would delete retained records. */
static int64_t find_retained_start(const struct tier_state *s, const struct tier_facts *f,
				   struct tier_limits limits)
{
	const struct remote_log *r = f->remote;
	const struct tier_local_log *l = &f->local;
	int32_t counted = l->first + (l->first < l->n && get_local(f, l->first).base < r->end);
	int64_t start = r->start;
	int64_t bytes = r->bytes + (limits.bytes >= 0 ? count_local_bytes(f, counted) : 0);

	for (int32_t i = 0; i < r->n_segments; i++) {
		struct remote_segment segment = remote_log_get_segment(r, i);

		bytes -= segment.bytes;
		if (i == EXPIRED_MAX || segment.end > l->high_watermark ||
		    !is_expired(f, limits, segment.max_timestamp_ms, bytes))
			return start;
		start = segment.end;
	}
	for (int32_t i = l->first; s->is_tail_due && i < l->n; i++) {
		struct tier_local_segment segment = get_local(f, i);

		bytes -= i >= counted ? segment.bytes : 0;
		if (segment.end > l->high_watermark ||
		    !is_expired(f, limits, segment.newest_ms, bytes))
			break;
		start = segment.end;
	}
	return start;
}

/* ---- requests -------------------------------------------------------------------------------- */

static int64_t add_grace(const struct tier_facts *f, int64_t keep_ms)
{
	return i64_max(keep_ms, READER_GRACE_TICKS * f->tick_ms);
}

static struct tier_request make_raise(const struct tier_facts *f, int64_t offset, int64_t keep_ms,
				      const char *reason)
{
	return (struct tier_request){ TIER_RAISE_START, offset, add_grace(f, keep_ms), reason };
}

static struct tier_request plan_start(const struct tier_state *s, const struct tier_facts *f)
{
	const struct remote_log *r = f->remote;
	int64_t start, routine;

	if (s->trim_to > r->start)
		return make_raise(f, s->trim_to, f->trash_ms, "trimmed");
	if (find_first_offset(f) > r->end)
		return make_raise(f, find_first_offset(f), f->trash_ms,
				  "deleted before tiering began");
	if ((start = find_retained_start(s, f, f->retention)) == r->start)
		return (struct tier_request){ 0 };
	routine = i64_min(start, find_retained_start(s, f, f->former_retention));
	return routine > r->start ? make_raise(f, routine, 0, "retention")
				  : make_raise(f, start, f->trash_ms, "shortened retention");
}

/* A working store learns of the end first.  A failing one does not delay it, because switching off
 * is a way out of an outage.  Trimmed records that are still local would become visible again. */
static struct tier_request plan_close(const struct tier_state *s, const struct tier_facts *f)
{
	struct tier_request none = { 0 };

	if (!is_described(f) && may_use_store(f) && !f->is_store_failing && !s->uploads.n_failures)
		return none;
	if (f->topic ? f->local.start < i64_min(f->remote->start, f->local.high_watermark)
		     : !f->may_delete || f->wall_ms - f->remote->deleted_ms < f->trash_ms)
		return none;
	return (struct tier_request){ .action = TIER_CLOSE,
				      .offset = f->remote->end,
				      .keep_ms = add_grace(f, f->topic ? f->trash_ms : 0),
				      .reason = f->topic ? "switched off" : "topic deleted" };
}

/* As with a local entry, a retention that is lowered after the deletion does not apply. */
static bool needs_trash_floor(const struct tier_facts *f)
{
	const struct remote_log *r = f->remote;

	return r->is_open && r->deleted_ms && r->trash_ms < 0 && r->trash_floor_ms == 0 &&
	       f->trash_ms > 0;
}

/* Requests that hold a slot go first, so that frequent trims cannot starve them. */
struct tier_request tier_plan_request(const struct tier_state *s, const struct tier_facts *f)
{
	struct tier_request q = { 0 };

	if (f->is_uploaded) {
		q.action = TIER_COMMIT;
		q.keep_ms = add_grace(f, 0);
	} else if (f->has_deleted) {
		q.action = TIER_FORGET;
	} else if (f->has_upload_slot && !tier_owns_upload(s, f->remote)) {
		q.action = TIER_BEGIN;
		q.keep_ms = f->abandoned_ms;
	} else if (needs_trash_floor(f)) {
		q.action = TIER_KEEP;
		q.keep_ms = f->trash_ms;
	} else if (f->remote->is_open) {
		if (f->topic)
			q = plan_start(s, f);
		if (!q.action && tier_is_ending(f))
			q = plan_close(s, f);
	} else if (is_copying(f) && f->store_id != 0 && !f->local.is_changing) {
		q.action = TIER_OPEN;
		q.offset = f->local.start;
	}
	return q;
}
