/* health.c - see health.h. */
#include "controller/cli/model/health.h"
#include "controller/cli/model/broker_condition.h"
#include "controller/cli/client/link.h"

#define SETTLE_MS 2000 /* brokers find a new controller within a second */
#define SETTLE_STEP_MS 100

struct asking {
	struct cli *cli;
	const struct view *view;
};

static const Weir__BrokerCondition *ask(void *arg, const struct image_broker *b)
{
	struct asking *a = arg;

	return broker_condition(a->cli, a->view, b);
}

struct health_facts health_get_facts(const struct cli *cli, const struct view *v)
{
	return (struct health_facts){ v->image, v->controller, .hidden = cli->only_part };
}

static bool awaits_reports(const struct cli *cli, struct view *v)
{
	struct health_facts facts = health_get_facts(cli, v);

	return !cli_flag(cli, "saved") && !evidence_assess_controller(&v->mem, &facts).gap &&
	       evidence_assess_brokers(&v->mem, &facts, -1).gap;
}

int health_load_view(struct cli *cli, struct view *v)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(cli->timeout_ms, SETTLE_MS);
	int code;

	while (!(code = view_load(cli, v)) && awaits_reports(cli, v) &&
	       cli_now_ms() < deadline_ms) {
		view_fini(v);
		cli_sleep_ms(SETTLE_STEP_MS);
	}
	return code;
}

void health_judge(struct cli *cli, const struct view *v, struct health *h)
{
	struct health_facts facts = health_get_facts(cli, v);
	struct asking asking = { cli, v };

	facts.ask = ask;
	facts.arg = &asking;
	facts.clients = health_check_clients(cli, v);
	health_of_cluster(&cli->mem, &facts, h);
	/* The controllers' own words have the cause and the way out. */
	for (int i = 0; i < h->n && v->controller->id < 0 && link_refusal(cli); i++)
		if (strcmp(h->v[i].check, "controllers") == 0)
			h->v[i].detail = cli_z(cli, str_of(link_refusal(cli)));
}
