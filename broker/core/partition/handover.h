/* handover.h - a partition's previous leaders, and whether a batch may still be in flight through
 * them.
 *
 * A client may have sent a batch to a leader that does not answer, hear of the next one, and go on
 * there with the batch behind it, as the Java client does.  Taken, that would shut the first one
 * out.  So a new leader asks whoever comes too early to come again, while a leader of before
 *
 *   passes on what it gets   in a controlled shutdown, until it has ended
 *   may be silent            for HANDOVER_MS, a client's patience with it (request.timeout.ms)
 *
 * but not when it is known to follow, or to be another process by now: whatever it had is refused,
 * or its connections are closed.  What was refused there is sent again within HANDOVER_QUIET_MS.
 *
 * Only a machine that lost its power closes nothing: see handover_doubt.
 *
 * Pure. */
#pragma once
#include "common/base/base.h"

#define HANDOVER_MS 30000
#define HANDOVER_QUIET_MS 1000
#define HANDOVER_MAX 4 /* leaders in so short a time; of more the last are remembered */

enum former_state { FORMER_SILENT, FORMER_PASSES_ON, FORMER_OVER };
struct former {
	int32_t id;
	int64_t broker_epoch; /* of the process that led */
	int64_t until_ms;     /* it led at most so long */
};
struct handover { /* zero: nobody led before */
	int32_t n;
	struct former v[HANDOVER_MAX];
	int64_t quiet_until_ms;
	int64_t recent_until_ms; /* a client whose connection lost its way may not know yet */
};

void handover_note(struct handover *, const struct former *);
/* An unclean election, where they are allowed: what was on its way may be lost like the rest, and
 * nobody waits for it. */
void handover_give_up(struct handover *, int64_t now_ms);
/* A leader of before, this broker too, may have lost its power: its clients hear nothing until
 * their patience ends, whatever runs there by now. */
void handover_doubt(struct handover *, int64_t now_ms);
/* May something be on its way?  state[i] is v[i]'s of now. */
bool handover_waits(struct handover *, const enum former_state *state, int64_t now_ms);
