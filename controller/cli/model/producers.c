/* producers.c - see producers.h. */
#include "controller/cli/model/producers.h"

#include <stdlib.h>

#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"

static bool next_wanted(struct view_walk *w, const struct producers_search *s)
{
	while (view_walk_partition(w))
		if (s->partition >= 0
			    ? w->number == s->partition
			    : s->broker < 0 || image_ids_has(&w->partition->replicas, s->broker))
			return true;
	return false;
}

static int by_place(const void *x, const void *y)
{
	const struct known_producer *a = x, *b = y;
	int by_topic = str_cmp(a->topic, b->topic);

	if (by_topic || a->partition != b->partition)
		return by_topic ? by_topic : a->partition - b->partition;
	return (a->said.producer_id > b->said.producer_id) -
	       (a->said.producer_id < b->said.producer_id);
}

int producers_ask(struct cli *cli, const struct view *v, const struct producers_search *s,
		  struct known_producers *found)
{
	struct partition_tasks tasks = { 0 };
	int n_failed = 0, error = KERR_NONE;
	struct view_walk w;

	*found = (struct known_producers){ 0 };
	for (view_walk_init(&w, v, s->topics, s->n_topics); next_wanted(&w, s);)
		dispatch_add_task(cli, &tasks, w.topic->name, w.number,
				  s->broker < 0 ? DISPATCH_LEADER : s->broker, 0);
	dispatch_describe_producers(cli, &tasks);
	for (int i = 0; i < tasks.n; i++) {
		const struct partition_task *t = &tasks.v[i];
		const struct describe_producers_response_partition *p = t->result;

		n_failed += !p;
		if (!p && t->error != KERR_NETWORK_EXCEPTION && t->broker >= 0)
			error = t->error;
		for (int32_t k = 0; p && k < p->n_active_producers; k++) {
			found->v = cli_grow_array(cli, found->v, found->n, sizeof(*found->v));
			found->v[found->n++] =
				(struct known_producer){ t->query.topic, p->partition_index,
							 p->active_producers[k] };
		}
	}
	if (found->n > 0)
		qsort(found->v, (size_t)found->n, sizeof(found->v[0]), by_place);
	if (n_failed == 0)
		return CLI_OK;
	return cli_fail(cli, error == KERR_TOPIC_AUTHORIZATION_FAILED ? CLI_DENIED : CLI_PARTLY,
			"the producers of %d of %d partitions are unknown: %s", n_failed, tasks.n,
			error ? kerr_text(error)
			      : "no broker responds for them; see weir cluster health");
}
