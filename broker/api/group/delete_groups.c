/* delete_groups.c - DeleteGroups(42).
 *
 * A deletion waits for its replication, so the groups are divided among lanes that run
 * concurrently.  That is safe across shards because a deletion allocates nothing in the request. */
#include "broker/api/handlers.h"

#include "broker/api/group/group_request.h"
#include "broker/coord/group/describe.h"
#include "kafka/delete_groups.h"

#include <stdlib.h>

#define LANES_MAX 256

struct deletion {
	struct delete_groups_response_result **results; /* by name */
	int32_t n_running;
};

static void prepare_group(struct group_request *g)
{
	const struct deletion *d = g->arg;

	g->ask.group = d->results[g->i]->group_id;
	g->ask.out = d->results[g->i];
	g->ask.work = coord_delete_group;
}

static void refuse_group(struct group_request *g, enum kerr e)
{
	((struct delete_groups_response_result *)g->ask.out)->error_code = (int16_t)e;
}

static void add_messages(struct delete_groups_response *out)
{
	for (int32_t i = 0; i < out->n_results; i++)
		if (out->results[i].error_code != KERR_NONE)
			out->results[i].error_message =
				str_of(kerr_text(out->results[i].error_code));
}

static void finish_lane(struct group_request *g)
{
	struct deletion *d = g->arg;

	if (--d->n_running > 0)
		return;
	add_messages(g->q->out);
	req_done(g->q);
}

static void start_lane(struct req *q, struct deletion *d, int32_t first, int32_t end)
{
	struct group_request *g = group_request_new(q, end, prepare_group, refuse_group);

	g->i = first;
	g->arg = d;
	g->then = finish_lane;
	g->ask.arena = NULL;
	g->ask.audit = NULL;
	d->n_running++;
	(void)group_request_send(g, NULL);
}

static int compare_results(const void *a, const void *b)
{
	const struct delete_groups_response_result *const *x = a, *const *y = b;
	int order = str_cmp((*x)->group_id, (*y)->group_id);

	return order ? order : (*x > *y) - (*x < *y);
}

enum api_ret handle_delete_groups(struct req *q)
{
	const struct delete_groups_request *in = q->in;
	struct delete_groups_response *out = q->out;
	struct deletion *d = ARENA_NEW(q, struct deletion, 1);
	int32_t n = in->n_groups_names, lane_groups = (n + LANES_MAX - 1) / LANES_MAX;

	if (n <= 0)
		return API_DONE;
	out->n_results = n;
	out->results = schema_new(&delete_groups_response_result_schema, &q->arena, n);
	d->results = ARENA_NEW(q, struct delete_groups_response_result *, n);
	for (int32_t i = 0; i < n; i++) {
		out->results[i].group_id = in->groups_names[i];
		d->results[i] = &out->results[i];
	}
	qsort(d->results, (size_t)n, sizeof(*d->results), compare_results);
	d->n_running = 1; /* lanes on this shard can finish at once */
	for (int32_t first = 0, end; first < n; first = end) {
		/* A repeated name stays in one lane, so that its offsets are deleted once. */
		for (end = i32_min(first + lane_groups, n);
		     end < n && str_eq(d->results[end]->group_id, d->results[end - 1]->group_id);)
			end++;
		start_lane(q, d, first, end);
	}
	if (--d->n_running > 0)
		return API_WAIT;
	add_messages(out);
	return API_DONE;
}
