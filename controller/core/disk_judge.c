/* disk_judge.c - see disk_judge.h. */
#include "controller/core/disk_judge.h"

#include <stdio.h>

#define FRESH_MS 2500  /* of a report, and of a probe that serves as evidence */
#define SUSPECT_MS 500 /* a wait that makes all brokers probe more often */
#define PAUSE_MS 1000  /* so long a gap between two updates is a pause of the controller */
#define OUTLIER_RATIO 5
#define SLOW_HANG_TIMES 3
#define LONG_HANG_TIMES 5
#define BUSY_MARGIN_KIB 4096 /* per second, beyond twice the traffic of the others */
#define QUIET_MS INT64_C(10000)
#define QUIET_DOUBLINGS_MAX 6
#define FORGIVEN_MS 3600000

struct evidence {
	int32_t n_peers, n_faster; /* other brokers that report; those with a far faster disk */
	int64_t kib_per_second;    /* of the busiest of these disks */
};

void disk_judge_adopt_broker(struct judged_broker *b, const struct image_broker *row)
{
	b->id = row->id;
	b->epoch = row->epoch;
	b->n_disks = i32_min(row->n_log_dirs, DEMOTION_DIRS_MAX);
	b->reported_ms = -1;
	b->blocked_ms = 0;
	b->is_blocked = false;
	for (int32_t i = 0; i < b->n_disks; i++) {
		enum demotion state = demotion_of_dir(row, i);
		int32_t n = i32_max(b->disks[i].n_demotions, state != DEMOTION_NONE);

		b->disks[i] = (struct judged_disk){ .state = state, .n_demotions = n };
	}
}

bool disk_judge_take_report(struct judged_broker *b, const Weir__DiskReport *m, int64_t now_ms)
{
	if (m->broker_epoch != b->epoch || m->n_dirs != (size_t)b->n_disks)
		return false;
	b->reported_ms = now_ms;
	b->blocked_ms = m->blocked_ms;
	for (int32_t i = 0; i < b->n_disks; i++) {
		struct judged_disk *d = &b->disks[i];

		(void)snprintf(d->path, sizeof(d->path), "%s", m->dirs[i]->path);
		d->reading = m->dirs[i]->is_offline ? (Weir__DiskReading){ .is_offline = true }
						    : *m->dirs[i];
		d->reading.path = NULL;
	}
	return true;
}

bool disk_judge_has_fresh_report(const struct disk_judge *j, const struct judged_broker *b)
{
	return b->reported_ms >= 0 && j->now_ms - b->reported_ms <= FRESH_MS;
}

bool disk_judge_is_long_wait(const struct disk_judge *j, int64_t ms)
{
	return ms >= LONG_HANG_TIMES * j->hang_ms;
}

uint32_t disk_judge_select_disks(const struct judged_broker *b, enum demotion at_least)
{
	uint32_t bits = 0;

	for (int32_t i = 0; i < b->n_disks; i++)
		bits |= (uint32_t)(b->disks[i].state >= at_least) << i;
	return bits;
}

/* Looks for disks that are far below this latency, by a probe that began within age_ms. */
static struct evidence gather_evidence(const struct disk_judge *j, const struct judged_broker *self,
				       int64_t latency_us, int64_t age_ms)
{
	struct evidence e = { 0 };

	for (int32_t i = 0; i < j->n_brokers; i++) {
		const struct judged_broker *b = j->brokers[i];
		bool is_faster = false;

		if (b == self || !disk_judge_has_fresh_report(j, b))
			continue;
		for (int32_t k = 0; k < b->n_disks && b->blocked_ms < j->hang_ms / 2; k++) {
			const Weir__DiskReading *r = &b->disks[k].reading;
			int64_t its_us = i64_max(r->last_us, (int64_t)r->hung_ms * 1000);

			if (!r->has_last_age_ms || its_us * OUTLIER_RATIO > latency_us ||
			    r->last_age_ms + j->now_ms - b->reported_ms > age_ms)
				continue;
			is_faster = true;
			e.kib_per_second = i64_max(e.kib_per_second, r->kib_per_second);
		}
		e.n_peers++;
		e.n_faster += is_faster;
	}
	return e;
}

static bool is_outlier(const struct judged_disk *d, struct evidence e)
{
	return 2 * e.n_faster > e.n_peers &&
	       d->reading.kib_per_second <= 2 * e.kib_per_second + BUSY_MARGIN_KIB;
}

/* Only probes that began well into the wait show that it is not common to all disks.  They must
 * also precede the report: a common wait may have ended since. */
static bool is_hung(const struct disk_judge *j, const struct judged_broker *b,
		    struct judged_disk *d)
{
	int64_t ms = d->reading.hung_ms;
	struct evidence e = { 0 };

	if (ms >= j->hang_ms - SUSPECT_MS)
		e = gather_evidence(j, b, ms * 1000, i64_min(ms - SUSPECT_MS, FRESH_MS));
	if (disk_judge_is_long_wait(j, ms) ? e.n_faster == 0 : !is_outlier(d, e)) {
		d->outlier_at_ms = 0;
		return false;
	}
	if (d->outlier_at_ms == 0)
		d->outlier_at_ms = ms;
	return ms >= d->outlier_at_ms + SUSPECT_MS;
}

static void demote_disk(struct judged_disk *d, enum demotion state)
{
	if (d->state == DEMOTION_NONE)
		d->n_demotions = i32_min(d->n_demotions, QUIET_DOUBLINGS_MAX) + 1;
	d->state = state;
	d->quiet_ms = d->slow_ms = 0;
}

static void judge_well_disk(const struct disk_judge *j, const struct judged_broker *b,
			    struct judged_disk *d, int64_t passed_ms)
{
	int64_t us = d->reading.median_us;
	bool is_slow = us >= j->slow_min_us && is_outlier(d, gather_evidence(j, b, us, FRESH_MS));

	d->slow_ms = i64_max(d->slow_ms + (is_slow ? passed_ms : -2 * passed_ms), 0);
	if (d->slow_ms >= SLOW_HANG_TIMES * j->hang_ms)
		demote_disk(d, DEMOTION_SLOW);
	else if (d->quiet_ms >= FORGIVEN_MS)
		d->n_demotions = 0;
}

/* The limits are twice as strict as for the demotion, so that a disk near them does not flap.  Good
 * disks pass them now and then, so that only runs the quiet period backwards. */
static void judge_slow_disk(const struct disk_judge *j, const struct judged_broker *b,
			    struct judged_disk *d, int64_t passed_ms)
{
	int64_t us = 2 * (int64_t)d->reading.median_us;
	struct evidence e = gather_evidence(j, b, us, FRESH_MS);

	if (d->reading.hung_ms >= j->hang_ms / 2 ||
	    (us >= j->slow_min_us && 2 * e.n_faster > e.n_peers))
		d->quiet_ms = i64_max(d->quiet_ms - 2 * passed_ms, 0);
	if (d->quiet_ms < QUIET_MS << (d->n_demotions - 1))
		return;
	d->state = DEMOTION_NONE;
	d->quiet_ms = 0;
}

static void judge_disk(const struct disk_judge *j, const struct judged_broker *b,
		       struct judged_disk *d, int64_t passed_ms)
{
	d->quiet_ms += passed_ms;
	if (d->reading.is_offline)
		d->state = DEMOTION_NONE; /* its replicas are offline anyway */
	else if (is_hung(j, b, d))
		demote_disk(d, DEMOTION_HUNG);
	else if (d->state == DEMOTION_NONE)
		judge_well_disk(j, b, d, passed_ms);
	else if (d->state == DEMOTION_SLOW)
		judge_slow_disk(j, b, d, passed_ms);
	else if (i64_max(d->reading.hung_ms, d->reading.last_us / 1000) < j->hang_ms / 2 &&
		 d->reading.last_age_ms < j->hang_ms)
		demote_disk(d, DEMOTION_SLOW);
}

/* Without a hung disk to explain it, the shard may only lack a CPU, and gets more time. */
static bool is_blocked(const struct disk_judge *j, const struct judged_broker *b)
{
	if (b->blocked_ms < j->hang_ms / 2)
		return false;
	return b->is_blocked || disk_judge_select_disks(b, DEMOTION_HUNG) != 0 ||
	       (disk_judge_is_long_wait(j, b->blocked_ms) &&
		gather_evidence(j, b, j->hang_ms * 1000, FRESH_MS).n_faster > 0);
}

bool disk_judge_update_states(struct disk_judge *j, int64_t now_ms)
{
	int64_t passed_ms = now_ms - j->now_ms;
	bool is_suspect = false;

	j->now_ms = now_ms;
	if (passed_ms >= PAUSE_MS) /* the reports that arrive now may be old */
		j->deaf_until_ms = now_ms + PAUSE_MS;
	for (int32_t i = 0; now_ms >= j->deaf_until_ms && i < j->n_brokers; i++) {
		struct judged_broker *b = j->brokers[i];

		if (!disk_judge_has_fresh_report(j, b))
			continue;
		for (struct judged_disk *d = b->disks; d < b->disks + b->n_disks; d++) {
			judge_disk(j, b, d, passed_ms);
			is_suspect |=
				d->state != DEMOTION_NONE || d->reading.hung_ms >= SUSPECT_MS ||
				i64_max(d->reading.last_us, d->reading.median_us) >= j->slow_min_us;
		}
		b->is_blocked = is_blocked(j, b);
		is_suspect |= b->blocked_ms >= SUSPECT_MS;
	}
	return is_suspect;
}
