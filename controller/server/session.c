/* session.c - see session.h. */
#include "controller/server/kafka_port.h"
#include "controller/server/link.h"
#include "controller/server/session_audit.h"

void session_end(struct session *s, enum session_end how)
{
	struct visitor *visitor = s->visitor;
	struct node *n = s->node;

	session_audit_end(s);
	kafka_port_end(s);
	if (s->link != NULL)
		link_unbind(s->link);
	if (how == SESSION_CLOSE)
		rpc_close(s->rpc);
	else if (how == SESSION_FINISH)
		rpc_finish(s->rpc);
	list_remove(&s->in_node);
	mem_free(s);
	/* Last: raft may act on it, and who leads may change with that. */
	quorum_leave(n->quorum, visitor);
}

bool session_may_register(const struct session *s, int32_t broker, struct text *why)
{
	if (s->visitor != NULL)
		text_printf(why, "this connection belongs to a controller: broker %d needs its own",
			    broker);
	else if (s->link != NULL && s->link->id != broker)
		text_printf(why, "this connection belongs to broker %d: broker %d needs its own",
			    s->link->id, broker);
	return why->n == 0;
}
