/* WeirMirrorOffsets(10021): from a mirror's manager to one group coordinator. */
#include "kafka/weir_mirror_offsets.h"

#include "broker/api/group/find_coordinator.h"
#include "broker/api/group/group_request.h"
#include "broker/api/handlers.h"
#include "broker/coord/group/mirrored_offsets.h"

static void prepare(struct group_request *g)
{
	const struct weir_mirror_offsets_request *in = g->ask.in = g->q->in;

	g->ask.out = g->q->out;
	g->ask.work = coord_store_mirrored;
	g->partition = i32_max(in->partition, 0);
}

static void refuse(struct req *q, enum kerr e)
{
	((struct weir_mirror_offsets_response *)q->out)->error_code = (int16_t)e;
}

static void on_refused(struct group_request *g, enum kerr e)
{
	refuse(g->q, e);
}

/* The manager finds the coordinators in its next round. */
static void on_created(struct forward *f)
{
	coordinator_topic_log_failure(f, COORD_TOPIC);
	refuse(f->q, KERR_COORDINATOR_NOT_AVAILABLE);
}

enum api_ret handle_weir_mirror_offsets(struct req *q)
{
	if (!api_topic(q, COORD_TOPIC, (struct uuid){ { 0 } }))
		return coordinator_topic_create(q, COORD_TOPIC, on_created);
	return group_request_send(group_request_new(q, 1, prepare, on_refused), NULL);
}
