/* InitializeShareGroupState(83), ReadShareGroupState(84), WriteShareGroupState(85),
 * DeleteShareGroupState(86) and ReadShareGroupStateSummary(87): from other brokers to the share
 * coordinators on this one. */
#include "broker/api/handlers.h"

#include "broker/coord/share/state_wire.h"
#include "kafka/apis.h"

#define PARTITIONS_MAX 10000
#define RESPONSE_RANGES_MAX 1000000

struct state_work {
	struct share_state_op *results;
	int32_t n, n_left, n_ranges;
};
struct state_part {
	struct share_state_op op;
	struct req *q;
	struct share_state_op *result;
};

static void on_done(struct share_state_op *op)
{
	struct state_part *part = CONTAINER_OF(op, struct state_part, op);
	struct share_state_op *result = part->result;
	struct req *q = part->q;
	struct state_work *w = q->work;

	*result = *op;
	result->n_ranges = 0;
	if (op->verb == SHARE_STATE_READ && op->error == KERR_NONE && op->n_ranges > 0) {
		if (w->n_ranges < RESPONSE_RANGES_MAX) {
			result->ranges =
				memcpy(ARENA_NEW(q, struct state_range, op->n_ranges), op->ranges,
				       sizeof(*op->ranges) * (size_t)op->n_ranges);
			result->n_ranges = op->n_ranges;
			w->n_ranges += op->n_ranges;
		} else {
			result->error = KERR_COORDINATOR_LOAD_IN_PROGRESS;
			result->message = "The response is full: read this partition again.";
		}
	}
	if (--w->n_left > 0)
		return;
	state_wire_fill(q->wire->response, q->out, w->results, w->n, &q->arena);
	req_done(q);
}

enum api_ret handle_share_group_state(struct req *q)
{
	struct state_work *w = q->work = ARENA_NEW(q, struct state_work, 1);
	struct state_part *parts;

	w->results = state_wire_read(q->wire->request, q->in, PARTITIONS_MAX, &q->arena, &w->n);
	if (!w->results) /* these responses have no error of their own */
		q->answer = ANSWER_BY_CLOSING;
	w->n_left = w->n;
	parts = ARENA_NEW(q, struct state_part, w->n);
	for (int32_t i = 0; w->results && i < w->n; i++) {
		parts[i] = (struct state_part){ w->results[i], q, &w->results[i] };
		parts[i].op.verb = state_wire_get_verb(q->head.api_key);
		parts[i].op.done = on_done;
		share_state_send_local(q->shard, &parts[i].op);
	}
	return w->n > 0 ? API_WAIT : API_DONE;
}
