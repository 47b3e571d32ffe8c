/* quorum_reach.c - see quorum_reach.h. */
#include "controller/server/quorum/quorum_reach.h"

#include "common/base/log.h"
#include "controller/server/quorum/quorum_priv.h"

#define UNREACHED_US 3000000 /* a third of the default session */
#define GAP_US 2500000       /* a longer gap between pulses starts the count again */

void quorum_relay_pulse(struct quorum *q, const Weir__Request *m)
{
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->has_hello && p->hello.self.who.id == quorum_leader(q) &&
		    rpc_pending(p->rpc) == 0)
			(void)rpc_push(p->rpc, &m->base);
}

void quorum_take_relayed_pulse(struct quorum *q, struct visitor *from, int64_t contact_us)
{
	struct raft_event ev = { .kind = RAFT_EV_TRANSFER, .peer = from->hello.self.who.id };
	int64_t now_us = env_mono_us(q->env);

	if (now_us - from->relayed_us > GAP_US)
		from->relaying_since_us = now_us;
	from->relayed_us = now_us;
	if (now_us - i64_max(from->relaying_since_us, contact_us) < UNREACHED_US ||
	    quorum_is_foreign(q, &from->hello))
		return;
	from->relaying_since_us = now_us;
	if (quorum_step(q, &ev) == RAFT_OK)
		log_warn("controller",
			 "brokers reach a standby, but none reaches this controller: handing over",
			 F_I64("to", ev.peer));
}
