/* reply.c - the error response of a controller RPC. */
#include "controller/server/node.h"

void node_reply_error(struct rpc *rpc, uint64_t id, int32_t code, const char *message)
{
	Weir__Response out = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;

	status.code = code;
	status.message = (char *)(uintptr_t)message;
	out.status = &status;
	(void)rpc_reply(rpc, id, &out.base);
}
