/* disk_judge.h - finds the slow and hung disks in the reports of the brokers' watchdogs.  Pure.
 *
 *   well --far slower than most brokers' disks, for three hang times--> slow
 *   any  --a probe waits for the hang time, while most brokers complete later ones--> hung
 *   hung --a probe completes in time--> slow --no outlier for its quiet period--> well
 *
 * A disk that carries far more traffic than all of the faster ones is busy, not slow.  After the
 * long hang time that is no excuse, and one faster broker is evidence enough.  Without a fresh
 * report, a broker is no evidence and its own state stays as it is. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/demotion.h"

#define JUDGED_PATH_BYTES 256

struct judged_disk {
	char path[JUDGED_PATH_BYTES];
	Weir__DiskReading reading; /* only its numbers; zeroed for an offline disk */
	enum demotion state;
	int64_t outlier_at_ms; /* its hung_ms when others were first seen to be well; 0: not yet */
	int64_t slow_ms;  /* grows while it is an outlier, and shrinks otherwise */
	int64_t quiet_ms; /* of its quiet period so far, or since it was restored */
	int32_t n_demotions;
};
struct judged_broker {
	int32_t id, n_disks;
	int64_t epoch;
	int64_t reported_ms; /* -1: never in this epoch */
	int64_t blocked_ms;
	bool is_blocked; /* a shard is: all of its disks count as hung */
	struct judged_disk disks[DEMOTION_DIRS_MAX];
};
struct disk_judge {
	int64_t hang_ms, slow_min_us;
	int64_t now_ms, deaf_until_ms;
	struct judged_broker **brokers; /* the caller's */
	int32_t n_brokers;
};

/* Starts an epoch of the broker with the demotions that the metadata has. */
void disk_judge_adopt_broker(struct judged_broker *, const struct image_broker *);
/* False: the report does not fit the registration. */
must_check bool disk_judge_take_report(struct judged_broker *, const Weir__DiskReport *,
				       int64_t now_ms);
/* Call it several times a second.  True: something is suspect, so all should probe more often. */
bool disk_judge_update_states(struct disk_judge *, int64_t now_ms);
/* The bits of the disks that are at least in this state. */
uint32_t disk_judge_select_disks(const struct judged_broker *, enum demotion);
bool disk_judge_has_fresh_report(const struct disk_judge *, const struct judged_broker *);
/* Is a wait of this length a hang, whatever the other brokers do? */
bool disk_judge_is_long_wait(const struct disk_judge *, int64_t ms);
