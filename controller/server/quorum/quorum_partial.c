/* quorum_partial.c - tells Raft about messages that take long to arrive.
 *
 * An append or a snapshot chunk of 1 MiB takes longer than the default election timeout below
 * 17 Mbit/s.  Connections report only complete messages, so they are polled. */
#include "controller/server/quorum/quorum_priv.h"

#define CHECKS_PER_TIMEOUT 5

/* Updates *heard_us, so that the response takes the same connection.  If the peer switched to the
 * other one, its later messages would overtake this one and be rejected. */
static bool note_partial_message(const struct quorum *q, const struct rpc *rpc,
				 const struct hello *sender, int64_t *heard_us)
{
	int64_t partial_us = rpc_get_partial_us(rpc);

	if (partial_us <= q->partial_checked_us || quorum_is_foreign(q, sender))
		return false;
	*heard_us = partial_us;
	return true;
}

void quorum_check_partial_messages(void *quorum)
{
	struct quorum *q = quorum;
	int32_t senders[RAFT_PEERS_MAX], n = 0;

	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (n < RAFT_PEERS_MAX && p->has_hello &&
		    note_partial_message(q, p->rpc, &p->hello, &p->heard_us))
			senders[n++] = p->hello.self.who.id;
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum)
		if (n < RAFT_PEERS_MAX && note_partial_message(q, v->rpc, &v->hello, &v->heard_us))
			senders[n++] = v->hello.self.who.id;
	q->partial_checked_us = env_mono_us(q->env);
	timer_after_ms(q->env, &q->partial_check,
		       i64_max(1, q->o->election_ms / CHECKS_PER_TIMEOUT));
	for (int32_t i = 0; i < n; i++) {
		struct raft_event ev = { .kind = RAFT_EV_PARTIAL_MESSAGE, .peer = senders[i] };

		(void)quorum_step(q, &ev);
	}
}
