/* ctl.c - a question's way to shard 0, where the controller is known, and back. */
#include "broker/shard/base/ctl.h"

#include "broker/shard/base/shard.h"
#include "common/base/arena_pb.h"
#include "common/wire/kerr.h"

static void arrives(struct call *);
static void comes_back(struct call *);

void ctl_ask(struct shard *from, struct ctl_call *c)
{
	c->call = (struct call){
		.from = from, .to = from->broker->shards[0], .work = arrives, .done = comes_back
	};
	c->code = KERR_NONE;
	c->why[0] = '\0';
	c->undecided_by = -1;
	c->n_broken = 0;
	c->message = (struct str){ NULL, 0 };
	c->response = NULL;
	c->reply = NULL;
	list_init(&c->node);
	call_send(&c->call);
}

static void arrives(struct call *call)
{
	struct ctl_line *ctl = call->to->broker->ctl;

	ctl->ask(ctl, CONTAINER_OF(call, struct ctl_call, call));
}

/* On the asker's shard: unpacked into its own arena, so that nothing of shard 0's is shared. */
static void comes_back(struct call *call)
{
	struct ctl_call *c = CONTAINER_OF(call, struct ctl_call, call);

	if (c->reply) {
		c->response = ctl_unpack(&weir__response__descriptor, c->arena, c->reply->at,
					 c->reply->len);
		c->code = c->response ? c->response->status->code : KERR_UNKNOWN_SERVER_ERROR;
		if (c->response && c->response->status->message)
			c->message = str_of(c->response->status->message);
	} else if (c->why[0]) {
		c->message = arena_str(c->arena, str_of(c->why));
	} else {
		c->message = c->code == KERR_NOT_CONTROLLER
				     ? STR("this broker has no connection to the controller")
				     : STR("the controller did not answer in time");
	}
	struct buf *reply = c->reply;
	c->done(c);
	buf_put(reply);
}

void *ctl_unpack(const ProtobufCMessageDescriptor *d, struct arena *a, const uint8_t *at, size_t n)
{
	ProtobufCAllocator from = arena_pb(a);

	return protobuf_c_message_unpack(d, &from, n, at);
}
