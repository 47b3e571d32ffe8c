/* fetch_schedule.c - gives each partition its next place, and carries out its copier's decisions.
 *
 * A change of the log may fail the partition, which then leaves: mp->partition is NULL. */
#include <stdio.h>

#include "broker/log/holes.h"
#include "broker/mirror/fetch_priv.h"
#include "broker/shard/partition/epoch_list.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/serve/append_mirrored.h"
#include "broker/shard/tier/remote_lookup.h"
#include "common/base/log.h"

#define BACKOFF_MIN_MS 2
#define BACKOFF_MAX_MS 256
#define OUTAGE_MS 30000 /* from then on the backoff may grow further */
#define OUTAGE_BACKOFF_MAX_MS 2048
#define SURVEY_MS 4096 /* how often the lag of a partition that does not fetch is measured */
#define INVALID_RETRY_MS 32768
#define TRIM_RETRY_MS 250

/* ---- what a partition is ------------------------------------------------------------------- */

static enum err read_header(void *arg, int64_t offset, struct batch *b)
{
	return remote_lookup_read_header(arg, offset, b);
}

/* After a kill, or on a former follower, compacted_to may be too low. */
static int64_t find_compaction_bound(const struct partition *p)
{
	return plog_was_compacted(p->log) ? plog_segment_base(p->log, plog_end(p->log))
					  : p->compacted_to;
}

struct copy_view fetch_make_view(struct mirror_partition *mp)
{
	struct partition *p = mp->partition;
	const struct image_mirroring *m = &p->mirroring;
	int64_t start = partition_get_start(p), end = mirrored_get_position(p);
	bool is_source_compacted = p->conf.is_compacted || p->conf.ignores_compaction;

	return (struct copy_view){
		.start = i64_min(start, plog_start(p->log)),
		.local_start = plog_start(p->log),
		.n_missing = partition_count_missing(p),
		.end = end,
		.high_watermark = p->replica.high_watermark,
		.compacted_to = find_compaction_bound(p),
		.epochs = &p->epochs,
		.last_epoch = epoch_list_get_last(p),
		.delete_retention_ms = is_source_compacted ? p->conf.delete_retention_ms : -1,
		.gap_end = m->gap_end,
		.is_new = end == 0 || (start == end && m->has_truncation &&
				       m->truncate_offset == end && m->gap_end <= end),
		.follows_deletions = mp->fetcher->follows_deletions,
		.now_ms = env_mono_ms(p->shard->env),
		.wall_ms = env_wall_ms(p->shard->env),
		.began_wall_ms = m->began_ms,
		.read_header = read_header,
		.arg = p,
	};
}

bool fetch_is_idle(const struct mirror_partition *mp)
{
	return mp->fetcher->is_paused || !mp->is_copy ||
	       (mp->state != WEIR__MIRROR_TOPIC_STATE__MIRROR_ACTIVE &&
		mp->state != WEIR__MIRROR_TOPIC_STATE__MIRROR_DRAINING);
}

bool fetch_needs_source(const struct mirror_partition *mp)
{
	return mp->is_copy && mp->state != WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED;
}

struct copier_report fetch_describe(struct mirror_partition *mp)
{
	struct copy_view view = fetch_make_view(mp);
	struct copier_report r;

	link_note_silence(mp, &view);
	r = copier_describe(&mp->copier, &view, fetch_is_idle(mp));
	if (!fetch_needs_source(mp)) /* nothing is left for an operator to decide */
		r.state = MIRROR_PARTITION_IDLE;
	return r;
}

void fetch_explain(struct mirror_partition *mp, char *out, size_t cap)
{
	struct copy_view view = fetch_make_view(mp);
	bool is_invalid = mp->copier.verdict == MIRROR_PARTITION_INVALID;

	copier_explain(&mp->copier, &view, mp->fetcher->name,
		       is_invalid ? mp->detail : mp->fetcher->problem, out, cap);
}

/* ---- places ---------------------------------------------------------------------------------- */

void fetch_leave_place(struct mirror_partition *mp)
{
	if (mp->place == PLACE_FETCHING)
		link_leave(mp);
	append_queue_cancel(&mp->queued);
	list_remove(&mp->queue);
	mp->place = PLACE_NONE;
	mp->link = NULL;
	mp->is_out_of_range = false;
}

static void enter_place(struct mirror_partition *mp, enum fetch_place place, struct list *queue)
{
	fetch_leave_place(mp);
	mp->place = place;
	list_push_back(queue, &mp->queue);
}

/* Rests end at multiples of their length, so that many partitions share a wakeup and a request. */
void fetch_rest(struct mirror_partition *mp, int64_t ms)
{
	struct fetcher *f = mp->fetcher;

	enter_place(mp, PLACE_RESTING, &f->resting);
	mp->wake_ms = ms > 0 ? (env_mono_ms(f->shard->env) / ms + 1) * ms : 0;
	f->wake_ms = i64_min(f->wake_ms, mp->wake_ms);
}

void fetch_wake(struct mirror_partition *mp)
{
	mp->backoff_ms = 0;
	fetch_rest(mp, 0);
	fetcher_wake_at(mp->fetcher, 0);
}

void fetch_back_off(struct mirror_partition *mp)
{
	const struct copier *c = &mp->copier;
	bool is_outage = c->wait != COPIER_WAITS_NOT &&
			 env_mono_ms(mp->fetcher->shard->env) - c->waits_since_ms > OUTAGE_MS;

	mp->backoff_ms = i64_min(i64_max(2 * mp->backoff_ms, BACKOFF_MIN_MS),
				 is_outage ? OUTAGE_BACKOFF_MAX_MS : BACKOFF_MAX_MS);
	fetch_rest(mp, mp->backoff_ms);
}

static void ask_range(struct mirror_partition *mp, bool is_out_of_range)
{
	struct source_link *link = link_of(mp->fetcher, mp->copier.broker);

	enter_place(mp, PLACE_RANGING, &link->ranging);
	mp->link = link;
	mp->is_out_of_range = is_out_of_range;
	mp->ranged_ms = env_mono_ms(mp->fetcher->shard->env);
}

static void request_retention(struct mirror_partition *mp)
{
	struct source_link *link = link_of(mp->fetcher, mp->copier.broker);

	enter_place(mp, PLACE_DESCRIBING, &link->describing);
	mp->link = link;
}

void fetcher_fail_queue(struct fetcher *f, struct list *queue, const char *problem)
{
	(void)snprintf(f->problem, sizeof(f->problem), "%s", problem);
	LIST_FOR (mp, queue, struct mirror_partition, queue) {
		fetch_back_off(mp);
		copier_lose_leader(&mp->copier, COPIER_WAITS_FOR_CONNECTION,
				   env_mono_ms(f->shard->env));
	}
}

/* ---- changing the log ------------------------------------------------------------------------ */

static void resume_copying(struct append_waiter *, struct str records);

/* The log did not take the change now. */
static void wait_for_log(struct mirror_partition *mp, enum mirrored_result result)
{
	if (!mp->partition)
		return;
	if (result == MIRRORED_PENDING) {
		fetch_rest(mp, SURVEY_MS);
		mp->queued.retry = resume_copying;
		append_queue_park(mp->partition, &mp->queued, 0);
		return;
	}
	copier_note_wait(&mp->copier,
			 result == MIRRORED_BUSY   ? COPIER_WAITS_FOR_REPLICAS
			 : result == MIRRORED_FULL ? COPIER_WAITS_FOR_SPACE
						   : COPIER_WAITS_FOR_LOG,
			 env_mono_ms(mp->fetcher->shard->env));
	fetch_back_off(mp);
}

/* The log trims only what is committed here, and an idle partition gets no further response: so
 * the timer retries. */
static void trim_log(struct mirror_partition *mp)
{
	struct fetcher *f = mp->fetcher;
	struct copy_view view;
	int64_t to;

	mp->partition->copy.source_start = i64_max(mp->copier.source_start, 0);
	if (!f->follows_deletions || fetch_is_idle(mp))
		return;
	view = fetch_make_view(mp);
	to = copier_get_trim(&mp->copier, &view);
	if (to <= partition_get_start(mp->partition))
		return;
	if (mirrored_trim(mp->partition, to) != MIRRORED_OK)
		f->trim_ms = i64_min(f->trim_ms, view.now_ms + TRIM_RETRY_MS);
}

static void raise_epoch(struct mirror_partition *mp, int32_t above)
{
	mp->epoch_needed = above;
	copier_note_wait(&mp->copier, COPIER_WAITS_FOR_EPOCH, env_mono_ms(mp->fetcher->shard->env));
	enter_place(mp, PLACE_RAISING, &mp->fetcher->raising);
}

static void stop_partition(struct mirror_partition *mp)
{
	char reason[COPIER_REASON_MAX];

	fetch_rest(mp, SURVEY_MS);
	mp->stopped_ms = env_mono_ms(mp->fetcher->shard->env);
	if (mp->logged == mp->copier.verdict)
		return;
	mp->logged = mp->copier.verdict;
	/* The log of a leader that was replaced unnoticed looks like a loss at the source. */
	if (mp->copier.verdict == MIRROR_PARTITION_DIVERGED) {
		lookup_doubt_broker(mp->fetcher, mp->copier.broker);
		fetcher_wake_at(mp->fetcher, 0);
	}
	fetch_explain(mp, reason, sizeof(reason));
	log_error("mirror", "a partition has stopped copying", F_Z("mirror", mp->fetcher->name),
		  F_Z("partition", mp->partition->dir_name), F_Z("reason", reason));
}

static void stop_at_narrow_gap(struct mirror_partition *mp)
{
	copier_note_narrow_gap(&mp->copier, producers_first_open(&mp->partition->producers));
	stop_partition(mp);
}

static void skip_offsets(struct mirror_partition *mp)
{
	struct copy_view before = fetch_make_view(mp), after;
	enum mirrored_result result =
		mirrored_skip_to(mp->partition, mp->copier.source_start, mp->copier.source_end,
				 mp->copier.source_epoch);

	if (!mp->partition)
		return;
	if (result == MIRRORED_NARROW_GAP) {
		stop_at_narrow_gap(mp);
		return;
	}
	if (result == MIRRORED_OK || mp->partition->discarding.is_cutting)
		log_warn_if(
			!before.is_new, "mirror", "the copy continues after offsets that it lacks",
			F_Z("mirror", mp->fetcher->name), F_Z("partition", mp->partition->dir_name),
			F_I64("from", before.end), F_I64("to", mp->copier.source_start));
	if (result != MIRRORED_OK) {
		wait_for_log(mp, result);
		return;
	}
	after = fetch_make_view(mp);
	copier_note_skip(&mp->copier, &after);
	fetch_wake(mp);
}

static void refuse_batch(struct mirror_partition *mp, struct str records, const char *why)
{
	size_t n = strlen(why) + 1;

	mp->detail = memcpy(mem_grow(mp->detail, n), why, n);
	copier_note_refusal(&mp->copier, records);
	stop_partition(mp);
}

/* True: the partition goes on fetching. */
static bool append_records(struct mirror_partition *mp, struct str records)
{
	int64_t end = mirrored_get_position(mp->partition);
	struct mirrored_append done = { .result = MIRRORED_PENDING, .newest_timestamp_ms = -1 };
	struct copy_view view;

	if (append_queue_admits(mp->partition, &mp->queued))
		mirrored_append(mp->partition, records, &done);
	mp->fetcher->copied_bytes += done.bytes;
	if (!mp->partition)
		return false;
	view = fetch_make_view(mp);
	copier_note_append(&mp->copier, &view, done.bytes, view.end - end,
			   done.newest_timestamp_ms);
	/* Records that are fetched without room for them would have to be fetched again. */
	if (done.result == MIRRORED_OK && done.bytes > 0) {
		mp->backoff_ms = 0;
		done.result = mirrored_check_room(mp->partition);
	}
	if (done.result == MIRRORED_NEEDS_EPOCH)
		raise_epoch(mp, done.epoch);
	else if (done.result == MIRRORED_INVALID)
		refuse_batch(mp, records, done.text);
	else if (done.result == MIRRORED_NARROW_GAP)
		stop_at_narrow_gap(mp);
	else if (done.result != MIRRORED_OK)
		wait_for_log(mp, done.result);
	if (mp->queued.p)
		append_queue_keep(&mp->queued, records);
	return done.result == MIRRORED_OK;
}

/* The step is repeated at once, while the log is prepared or its shortage is known. */
static void resume_copying(struct append_waiter *w, struct str records)
{
	struct mirror_partition *mp = CONTAINER_OF(w, struct mirror_partition, queued);

	fetcher_wake_at(mp->fetcher, 0);
	if (records.n == 0 && mp->partition->appends.shortage)
		wait_for_log(mp, MIRRORED_FULL);
	else if (records.n == 0 || fetch_is_idle(mp) || append_records(mp, records))
		fetch_schedule(mp);
}

static bool lacks_marker(const struct mirror_partition *mp)
{
	const struct partition *p = mp->partition;

	return !p->doubts_producers &&
	       copier_lacks_marker(&mp->copier, partition_get_start(p), plog_end(p->log),
				   producers_first_open(&p->producers));
}

static void continue_fetching(struct mirror_partition *mp)
{
	trim_log(mp);
	if (!mp->partition)
		return;
	if (lacks_marker(mp)) {
		stop_at_narrow_gap(mp);
		return;
	}
	if (mp->place != PLACE_FETCHING)
		link_join(link_of(mp->fetcher, mp->copier.broker), mp);
	else
		link_note_position(mp);
	if (mp->copier.wait != COPIER_WAITS_NOT)
		return;
	mp->backoff_ms = 0;
	if (mp->logged == MIRROR_PARTITION_COPYING ||
	    mp->copier.verdict != MIRROR_PARTITION_COPYING)
		return;
	mp->logged = MIRROR_PARTITION_COPYING;
	log_info("mirror", "a stopped partition is copying again", F_Z("mirror", mp->fetcher->name),
		 F_Z("partition", mp->partition->dir_name));
}

void fetch_carry_out(struct mirror_partition *mp, enum copier_action action, struct str records)
{
	switch (action) {
	case COPIER_APPEND:
		if (append_records(mp, records))
			continue_fetching(mp);
		break;
	case COPIER_FETCH: continue_fetching(mp); break;
	case COPIER_SKIP: skip_offsets(mp); break;
	case COPIER_GET_RANGE: ask_range(mp, true); break;
	case COPIER_GET_RETENTION: request_retention(mp); break;
	case COPIER_RETRY: fetch_back_off(mp); break;
	case COPIER_STOP: stop_partition(mp); break;
	}
}

/* ---- the next place -------------------------------------------------------------------------- */

static void note_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
	struct mirror_partition *mp = arg;

	mp->aborted = mem_grow(mp->aborted, ((size_t)mp->n_aborted + 1) * sizeof(*mp->aborted));
	mp->aborted[mp->n_aborted++] = (struct aborted_at_failover){ producer_id, first_offset };
}

static void abort_transactions(struct mirror_partition *mp)
{
	enum mirrored_result result;

	mp->n_aborted = 0;
	result = mirrored_abort_open(mp->partition, note_aborted, mp);
	if (result != MIRRORED_OK)
		wait_for_log(mp, result);
}

static bool is_survey_due(const struct mirror_partition *mp, int64_t now_ms)
{
	return i64_max(mp->ranged_ms, mp->copier.contact_ms) < now_ms - SURVEY_MS / 2;
}

void fetch_schedule(struct mirror_partition *mp)
{
	struct copier *c = &mp->copier;
	struct copy_view view = fetch_make_view(mp);
	enum mirrored_result room = MIRRORED_OK;
	bool is_parked;

	fetch_leave_place(mp);
	if (mp->state == WEIR__MIRROR_TOPIC_STATE__MIRROR_FAILING_OVER && !mp->is_copy)
		abort_transactions(mp);
	if (!mp->partition || !fetch_needs_source(mp))
		return;
	if (c->verdict == MIRROR_PARTITION_INVALID &&
	    view.now_ms - mp->stopped_ms > INVALID_RETRY_MS)
		copier_recheck(c);
	is_parked = fetch_is_idle(mp) || c->phase == COPIER_STOPPED;
	if (c->broker < 0)
		enter_place(mp, PLACE_SEEKING, &mp->fetcher->seeking);
	else if (!is_parked && c->source_epoch >= mp->partition->replica.leader_epoch)
		raise_epoch(mp, c->source_epoch);
	else if (!is_parked && (room = mirrored_check_room(mp->partition)) == MIRRORED_OK)
		fetch_carry_out(mp, copier_start(c, &view), STR(""));
	else if (mp->partition && is_survey_due(mp, view.now_ms))
		ask_range(mp, false);
	else if (is_parked)
		fetch_rest(mp, SURVEY_MS);
	else
		wait_for_log(mp, room);
}

/* ---- the fetcher's turn ---------------------------------------------------------------------- */

void fetcher_wake_at(struct fetcher *f, int64_t at_us)
{
	struct env *env = f->shard->env;

	if (at_us >= f->timer_us)
		return;
	f->timer_us = at_us;
	timer_after_ms(env, &f->timer, (i64_max(0, at_us - env_mono_us(env)) + 999) / 1000);
}

static void wake_resting(struct fetcher *f, int64_t now_ms)
{
	struct mirror_partition *due_first;
	struct list due;

	list_init(&due);
	f->wake_ms = INT64_MAX;
	LIST_FOR (mp, &f->resting, struct mirror_partition, queue) {
		if (mp->wake_ms > now_ms) {
			f->wake_ms = i64_min(f->wake_ms, mp->wake_ms);
			continue;
		}
		list_remove(&mp->queue);
		list_push_back(&due, &mp->queue);
	}
	while ((due_first = LIST_FIRST(&due, struct mirror_partition, queue)))
		fetch_schedule(due_first);
}

/* A trim may fail a directory, and with it any of the partitions. */
static void retry_trims(struct fetcher *f)
{
	struct mirror_partition *mp;
	struct list left;

	f->trim_ms = INT64_MAX;
	list_init(&left);
	list_insert_before(&f->partitions, &left);
	list_remove(&f->partitions);
	while ((mp = LIST_FIRST(&left, struct mirror_partition, node))) {
		list_remove(&mp->node);
		list_push_back(&f->partitions, &mp->node);
		trim_log(mp);
	}
}

void fetcher_on_timer(void *fetcher)
{
	struct fetcher *f = fetcher;
	int64_t now_ms = env_mono_ms(f->shard->env);

	f->timer_us = INT64_MAX;
	fetchers_free_departed(f->all);
	if (f->wake_ms <= now_ms)
		wake_resting(f, now_ms);
	if (f->trim_ms <= now_ms)
		retry_trims(f);
	fetcher_send_due(f);
}

void fetcher_send_due(struct fetcher *f)
{
	int64_t at_ms = i64_min(f->wake_ms, f->trim_ms);

	LIST_FOR (link, &f->links, struct source_link, node) {
		lookup_send_range(link);
		lookup_send_retention(link);
		link_send_fetches(link);
		if (link->n_members > 0)
			lookup_watch_line(&link->lines[LINE_SESSION]);
		if (!list_empty(&link->ranged))
			lookup_watch_line(&link->range);
		if (!list_empty(&link->described))
			lookup_watch_line(&link->retention);
	}
	lookup_send_metadata(f);
	epochs_send_raise(f);
	if (at_ms != INT64_MAX)
		fetcher_wake_at(f, at_ms * 1000);
}
