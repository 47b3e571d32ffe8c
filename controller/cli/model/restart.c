/* restart.c - see restart.h. */
#include "controller/cli/model/restart.h"

#include "controller/cli/model/health.h"

enum partition_harm restart_judge_partition(const struct view_walk *w, const int32_t *brokers,
					    int n)
{
	return stop_harm_judge_partition(w->view->image, w->topic, w->partition, brokers, n);
}

/* A broker's reports about `stopping` do not count: its restart may be the remedy. */
static const char *find_peer_problem(struct cli *cli, const Weir__BrokerState *s, int32_t stopping)
{
	const Weir__NodeFinding *f =
		s && s->condition ? findings_get(s->condition->findings, CHECK_PEERS) : NULL;
	const char *name = arena_printf(&cli->mem, "broker %d ", stopping).at;

	for (size_t i = 0; f && f->grade != GRADE_OK && i < f->n_details; i++)
		if (!strstr(f->details[i], name))
			return f->details[i];
	return NULL;
}

const char *restart_find_doubt(struct cli *cli, const struct view *v, int32_t broker)
{
	struct health_facts facts = health_get_facts(cli, v);
	const char *doubt = evidence_assess_brokers(&cli->mem, &facts, broker).gap;

	for (int32_t i = 0; i < v->image->n_brokers && !doubt; i++) {
		int32_t id = v->image->brokers[i]->id;

		if (id != broker)
			doubt = find_peer_problem(cli, evidence_find_report(v->controller, id),
						  broker);
	}
	return doubt;
}
