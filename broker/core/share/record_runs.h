/* record_runs.h - the records of a share partition, as runs of offsets in the same condition.
 *
 * The runs are ascending and leave no gap from the start offset on.  The last one, the tail, is
 * endless and has the offsets that no consumer has reached yet.  Pure. */
#pragma once
#include "broker/core/share/record_state.h"

/* A member's session.  The number of a member is never 0, and stays the same across sessions. */
struct lock_holder {
	uint64_t member, session;
};

enum ack_phase {
	ACK_PHASE_NONE,
	ACK_PHASE_QUEUED,  /* it waits for the next write */
	ACK_PHASE_WRITING, /* it is in the write in flight */
};

struct record_run {
	int64_t first, last; /* offsets, both included */
	/* While ACQUIRED; zero otherwise. */
	struct lock_holder holder;
	int64_t expiry_ms;
	uint8_t ack_phase; /* enum ack_phase */
	uint8_t ack;       /* enum ack_type; unless ACK_PHASE_NONE */
	uint8_t outcome;   /* enum record_state: the state once that acknowledgement is stored */

	uint8_t state; /* enum record_state */
	int16_t delivery_count;
	/* The state changed in memory first: no write has it yet; the write in flight has it. */
	bool is_dirty, is_writing;
	bool is_rejected, is_dead_letter_sent; /* while ARCHIVING */
};

struct record_runs {
	struct record_run *v;
	int32_t n, cap;
};

static inline int64_t record_run_size(const struct record_run *r)
{
	return r->last - r->first + 1;
}
/* No delivery of these records is known, so they do not count towards the limit of locks. */
static inline bool record_run_is_new(const struct record_run *r)
{
	return r->state == RECORD_AVAILABLE && r->delivery_count == 0;
}

void record_runs_init(struct record_runs *, int64_t start_offset);
void record_runs_fini(struct record_runs *);
/* The index of the run that has the offset; 0 for one below the start. */
int32_t record_runs_find(const struct record_runs *, int64_t offset);
/* Splits runs so that [first, last] consists of whole ones, and returns the index of the first.
 * `first` is not below the start.  Pointers to runs become invalid. */
int32_t record_runs_split(struct record_runs *, int64_t first, int64_t last);
/* Joins equal neighbours, and final ones whatever their states and delivery counts. */
void record_runs_join(struct record_runs *);
void record_runs_drop_below(struct record_runs *, int64_t offset);
/* Unlocks the run and gives it a state. */
void record_run_set_state(struct record_run *, enum record_state);
/* Makes the available offsets in [first, last] ARCHIVED and dirty. */
void record_runs_archive(struct record_runs *, int64_t first, int64_t last);
