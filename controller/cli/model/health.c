/* health.c - see health.h. */
#include "controller/cli/model/health.h"
#include "controller/cli/model/quorum_view.h"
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

/* A report that stays out becomes a gap by itself, so the wait for a fresh one ends. */
static bool awaits_reports(const struct cli *cli, struct view *v, int64_t waited_ms,
			   bool must_be_fresh)
{
	struct health_facts facts = health_get_facts(cli, v);
	struct evidence brokers = evidence_assess_brokers(&v->mem, &facts, -1);

	if (cli_flag(cli, "saved") || waited_ms >= cli->timeout_ms ||
	    evidence_assess_controller(&v->mem, &facts).gap)
		return false;
	return brokers.gap ? waited_ms < SETTLE_MS : must_be_fresh && brokers.age_ms >= waited_ms;
}

static int load_view(struct cli *cli, enum metadata_need need, struct view *v, bool must_be_fresh)
{
	int64_t began_ms = cli_now_ms(), waited_ms = 0;
	int code;

	while (!(code = view_load_with_need(cli, need, v)) &&
	       awaits_reports(cli, v, waited_ms, must_be_fresh)) {
		view_fini(v);
		cli_sleep_ms(SETTLE_STEP_MS);
		waited_ms = cli_now_ms() - began_ms;
	}
	return code;
}

int health_load_view(struct cli *cli, enum metadata_need need, struct view *v)
{
	return load_view(cli, need, v, false);
}

int health_load_fresh_view(struct cli *cli, enum metadata_need need, struct view *v)
{
	int code = load_view(cli, need, v, true);
	bool has_changed;

	if (code || !view_is_current(v) || v->controller->n_voters < 2 || cli->only_part ||
	    cli_flag(cli, "saved"))
		return code;
	code = quorum_await_responses(cli, &has_changed);
	if (!code && !has_changed)
		return CLI_OK;
	view_fini(v);
	return code ? code : load_view(cli, need, v, true);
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
	for (int i = 0; i < h->n && !view_is_complete(v) && link_refusal(cli); i++)
		if (strcmp(h->v[i].check, "controllers") == 0)
			h->v[i].detail = cli_z(cli, str_of(link_refusal(cli)));
}
