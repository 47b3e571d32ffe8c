/* weir_trash.c - see weir_trash.h. */
#include "broker/api/weir/weir_trash.h"

#include "broker/api/weir/control_authz.h"
#include "broker/shard/trash/trash.h"
#include "kafka/weir_control.h"

struct trash_work {
	struct trash_call call;
	struct req *q;
};

static void send_response(struct call *call)
{
	struct trash_work *w = CONTAINER_OF(call, struct trash_work, call.call);
	struct weir_control_response *out = w->q->out;

	out->error_code = (int16_t)w->call.error;
	out->payload =
		w->call.error ? STR("") : control_show_trash(w->q, w->call.request, w->call.text);
	if (w->call.error)
		out->error_message = w->call.text;
	if (!w->call.error && out->payload.n == 0) {
		out->error_code = KERR_MESSAGE_TOO_LARGE;
		out->error_message =
			STR("The trash has too many entries for one response: name a topic.");
	}
	req_done(w->q);
}

enum api_ret weir_trash_serve(struct req *q, const Weir__TrashRequest *m)
{
	struct trash_work *w = ARENA_NEW(q, struct trash_work, 1);

	w->q = q;
	w->call = (struct trash_call){ .call = { .from = q->shard, .done = send_response },
				       .request = m,
				       .arena = &q->arena };
	trash_send(&w->call);
	return API_WAIT;
}
