/* restart.c - see restart.h. */
#include "controller/cli/model/restart.h"

#include "common/meta/demotion.h"
#include "controller/cli/model/health.h"

enum partition_harm restart_judge_partition(const struct view_walk *w, const int32_t *brokers,
					    int n)
{
	const struct image_partition *p = w->partition;
	const struct image *im = w->view->image;
	int32_t needed = i32_min(census_min_isr(im, w->topic), p->replicas.n);
	int32_t stopped = 0, left = 0, with_space = 0, left_with_space = 0;

	for (int32_t i = 0; i < p->isr.n; i++) {
		bool works = demotion_of_replica(im, p, p->isr.v[i]) != DEMOTION_HUNG;
		bool has_space = works && !demotion_is_replica_full(im, p, p->isr.v[i]);
		bool stops = false;

		for (int k = 0; k < n; k++)
			stops |= brokers[k] == p->isr.v[i];
		stopped += stops;
		left += !stops && works;
		with_space += has_space;
		left_with_space += !stops && has_space;
	}
	if (stopped == 0)
		return HARM_NONE;
	if (left == 0)
		return HARM_OFFLINE;
	/* If full disks block the writes already, a restart may be the way to more space. */
	return (with_space >= needed ? left_with_space : left) < needed ? HARM_BELOW : HARM_NONE;
}

struct restart_harm restart_harm(const struct view *v, int32_t broker)
{
	struct restart_harm h = { 0 };
	struct view_walk w;

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		enum partition_harm harm = restart_judge_partition(&w, &broker, 1);

		h.below += harm == HARM_BELOW;
		h.offline += harm == HARM_OFFLINE;
	}
	return h;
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
