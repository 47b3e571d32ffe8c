/* WeirMirrorStatus(10020): `weir mirror` and the mirrors' managers ask each broker about the
 * mirrored partitions that it leads. */
#include "broker/api/handlers.h"
#include "broker/api/security/visibility.h"
#include "broker/client/authz.h"
#include "broker/mirror/status.h"

static void finish_request(void *arg)
{
	struct req *q = arg;
	int *n_running = q->work;

	if (!authz_allows(q, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_THE_CLUSTER))
		visibility_filter_mirror_status(q, q->out);
	if (--*n_running == 0)
		req_done(q);
}

enum api_ret handle_weir_mirror_status(struct req *q)
{
	int *n_running = q->work = ARENA_NEW(q, int, 1);

	*n_running = 2; /* this function and the collection, which may end inside it */
	mirror_status_collect(q->shard, &q->arena, q->in, q->out, finish_request, q);
	return --*n_running == 0 ? API_DONE : API_WAIT;
}
