/* health.c - see health.h. */
#include "controller/cli/model/health.h"
#include "controller/cli/model/broker_condition.h"
#include "controller/cli/client/link.h"

/* What is wrong with a part is wrong; whether the rest is well nobody could see. */
static void judge_part(const struct cli *cli, struct health *h)
{
	for (int i = 0; i < h->n; i++)
		if (h->v[i].grade == GRADE_OK)
			h->v[i].grade = GRADE_UNKNOWN;
	health_find(h, (struct finding){ .check = "rights",
					 .grade = GRADE_UNKNOWN,
					 .can_wait = true,
					 .detail = cli->only_part });
	if (h->worst != GRADE_CRITICAL)
		h->worst = GRADE_UNKNOWN;
}

struct asking {
	struct cli *cli;
	const struct view *view;
};

static const Weir__BrokerCondition *ask(void *arg, const struct image_broker *b)
{
	struct asking *a = arg;

	return broker_condition(a->cli, a->view, b);
}

void health_judge(struct cli *cli, const struct view *v, struct health *h)
{
	struct asking asking = { cli, v };

	health_of_cluster(&cli->mem,
			  &(struct health_facts){ v->image, v->controller, ask, &asking,
						  health_check_clients(cli, v) },
			  h);
	/* The controllers' own words have the cause and the way out. */
	for (int i = 0; i < h->n && v->controller->id < 0 && link_refusal(cli); i++)
		if (strcmp(h->v[i].check, "controllers") == 0)
			h->v[i].detail = cli_z(cli, str_of(link_refusal(cli)));
	if (cli->only_part)
		judge_part(cli, h);
	h->is_well = h->worst == GRADE_OK;
}
