/* leader_confirm.c - holds acquired records back until this broker is known to lead.
 *
 * A leader that was replaced without knowing it would deliver records that its successor has
 * finished.  The successor stores its leader epoch before it delivers, which fences our writes.  So
 * a stored write that began after a request arrived proves that no successor had confirmed anything
 * before that request.  Acknowledgements usually supply such a write; otherwise an empty one is
 * sent.  No clock of another broker is involved, and a new leader waits for nothing. */
#include "broker/share/leader.h"

/* A record that was appended after the request arrived cannot have been finished before. */
bool leader_must_confirm(const struct share_leader *l, const struct share_op *op)
{
	return op->n_acquired > 0 && op->acquired[0].first < op->log_end_at_arrival &&
	       l->led_at_us < op->call->arrived_us;
}

void leader_queue_confirmation(struct share_leader *l, struct share_op *op)
{
	list_push_back(&l->unconfirmed, &op->waiting);
	op->call->n_pending++;
	leader_mark_due(l);
}

static void complete_op(struct share_op *op, enum kerr e, const char *message)
{
	struct list one;

	list_init(&one);
	list_remove(&op->waiting);
	list_push_back(&one, &op->waiting);
	calls_complete(&one, e, message);
}

void leader_note_stored(struct share_leader *l)
{
	l->led_at_us = l->op_sent_us;
	LIST_FOR (op, &l->unconfirmed, struct share_op, waiting)
		if (!leader_must_confirm(l, op))
			complete_op(op, KERR_NONE, NULL);
}

void leader_withdraw_unconfirmed(struct share_leader *l, enum kerr e, const char *message)
{
	LIST_FOR (op, &l->unconfirmed, struct share_op, waiting) {
		const struct share_user *u = strmap_find(&l->users_by_id, op->call->member.id);

		if (u)
			deliveries_withdraw(&l->deliveries, u->holder.member, op->acquired,
					    op->n_acquired);
		share_op_release(op);
	}
	calls_complete(&l->unconfirmed, e, message);
}

int64_t leader_get_expiry_limit_ms(const struct share_leader *l)
{
	int64_t limit_ms = INT64_MAX;

	LIST_FOR (op, &l->unconfirmed, struct share_op, waiting)
		limit_ms = i64_min(limit_ms, op->locked_until_ms - 1);
	return limit_ms;
}
