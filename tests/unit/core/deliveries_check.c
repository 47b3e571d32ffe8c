/* deliveries_check.c - see deliveries_check.h. */
#include "tests/unit/core/deliveries_check.h"

static void check_run(const struct deliveries *d, const struct record_run *r)
{
	bool is_acquired = r->state == RECORD_ACQUIRED;
	bool is_exhausted = r->delivery_count > 0 && r->delivery_count >= d->rules.deliveries_max;

	ASSERT(r->first <= r->last && r->state <= RECORD_ARCHIVED && r->delivery_count >= 0);
	ASSERT(is_acquired == (r->holder.member != 0));
	ASSERT(is_acquired ? r->delivery_count > 0 : r->ack_phase == ACK_PHASE_NONE);
	ASSERT(r->expiry_ms != EXPIRY_SESSION_ENDED || r->ack_phase != ACK_PHASE_NONE);
	ASSERT(!r->is_dead_letter_sent || r->state == RECORD_ARCHIVING);
	ASSERT(d->writing_start >= 0 || (!r->is_writing && r->ack_phase != ACK_PHASE_WRITING));
	ASSERT(r->state != RECORD_AVAILABLE || (r->first >= d->log_start && !is_exhausted));
	if (is_acquired && r->ack_phase == ACK_PHASE_NONE)
		ASSERT(d->next_expiry_ms <= r->expiry_ms);
	if (r->is_dirty || r->ack_phase == ACK_PHASE_QUEUED)
		ASSERT(d->needs_write);
}

void deliveries_check(const struct deliveries *d)
{
	const struct record_run *v = d->runs.v, *tail = &v[d->runs.n - 1];

	ASSERT(tail->last == INT64_MAX && record_run_is_new(tail) && !tail->is_dirty);
	for (const struct record_run *r = v; r <= tail; r++) {
		check_run(d, r);
		if (r == v)
			continue;
		ASSERT(r->first == r[-1].last + 1);
		ASSERT(!record_state_is_final(r->state) || !record_state_is_final(r[-1].state));
	}
}
