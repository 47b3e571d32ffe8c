/* deliveries.h - the state machine of one share partition on the partition's leader (KIP-932).
 *
 *   AVAILABLE -> ACQUIRED       acquisition.h; never stored
 *   ACQUIRED  -> ACKNOWLEDGED, AVAILABLE, ARCHIVING or ARCHIVED
 *   ARCHIVING -> ARCHIVED       when its dead letter is written
 *
 * An acknowledgement changes nothing until it is stored: its records stay ACQUIRED, with a note of
 * the outcome, and a failed write only removes the note.  All other changes happen in memory first,
 * and are written until a write succeeds.  A lock's expiry is a field of its run, and no timer.  So
 * a rollback cannot undo another change, lose an expiry, or revive a finished record.
 *
 * The start offset moves only when a write has stored it.  Pure. */
#pragma once
#include "broker/core/share/record_runs.h"
#include "common/wire/kerr.h"

/* Completing a producer's batch may exceed the limit of locks by at most this many records. */
#define LOCKS_OVERSHOOT_MAX 10000
#define EXPIRY_SESSION_ENDED INT64_MIN /* of a lock that only awaits a write */

struct delivery_rules {
	int32_t lock_ms, deliveries_max, locks_max;
	bool may_renew, has_dead_letters;
};

struct delivery_counts { /* of records */
	int64_t n_delivered, n_redelivered, n_accepted, n_rejected, n_released, n_expired;
	int64_t n_exhausted;
};

struct deliveries {
	struct record_runs runs;
	struct delivery_rules rules;
	struct delivery_counts counts;
	int64_t log_start;
	bool is_start_dirty;   /* the start offset itself is not stored yet */
	int64_t writing_start; /* of the write in flight; -1: there is none */
	struct state_range *write_ranges;
	int32_t write_cap;

	/* Derived from the runs after every change. */
	int64_t n_unfinished; /* delivered at least once and not final: rules.locks_max bounds it */
	int64_t n_acquired, n_archiving, n_complete;
	int64_t next_expiry_ms; /* when deliveries_expire has work; INT64_MAX: never */
	bool needs_write;
};

/* The state that a share coordinator has stored, or that a write shall store. */
struct stored_deliveries {
	int64_t start_offset;
	const struct state_range *ranges; /* ascending and disjoint */
	int32_t n_ranges, n_complete;
};

/* Starts at an offset that the first write stores. */
void deliveries_init(struct deliveries *, const struct delivery_rules *, int64_t start_offset);
/* The log no longer has the records that the stored state knew from `valid_end` on.  True: the
 * state reached there; the rest of it is dirty, and the caller must reset the stored state. */
bool deliveries_load(struct deliveries *, const struct delivery_rules *,
		     const struct stored_deliveries *, int64_t valid_end);
void deliveries_fini(struct deliveries *);
static inline int64_t deliveries_start(const struct deliveries *d)
{
	return d->runs.v[0].first;
}

void deliveries_set_rules(struct deliveries *, const struct delivery_rules *);
/* Available records below it are archived at once, and acquired ones when they are given back. */
void deliveries_set_log_start(struct deliveries *, int64_t log_start);

struct ack_result {
	enum kerr error;     /* nothing was changed */
	const char *message; /* static text, or NULL */
	bool needs_write;    /* it takes effect with the next write that begins, or not at all */
};
/* The ranges are well-formed, ascending and disjoint.  Member 0 holds no records. */
struct ack_result deliveries_acknowledge(struct deliveries *, uint64_t member,
					 const struct ack_range *, int32_t n, int64_t now_ms);
void deliveries_expire(struct deliveries *, int64_t now_ms);
/* Undoes an acquisition whose records were never sent, so that it uses up no delivery. */
void deliveries_withdraw(struct deliveries *, uint64_t member, const struct acquired_range *,
			 int32_t n);
/* Releases the records that the member acquired in this session or an earlier one. */
void deliveries_end_session(struct deliveries *, struct lock_holder);
bool deliveries_has_locks(const struct deliveries *, uint64_t member);

/* One write at a time; its ranges stay valid until the next one begins. */
struct stored_deliveries deliveries_begin_write(struct deliveries *);
void deliveries_commit_write(struct deliveries *);
/* Abandons the write in flight, if any, and rolls back every acknowledgement that is not stored. */
void deliveries_roll_back(struct deliveries *);

/* The next records that are stored as ARCHIVING and were not returned before, or NULL. */
const struct record_run *deliveries_take_dead_letters(struct deliveries *);
void deliveries_finish_dead_letters(struct deliveries *, int64_t first, int64_t last);

/* Retires the records that may not be delivered again, joins runs and updates the derived fields.
 * Every function here ends with it. */
void deliveries_settle(struct deliveries *);
