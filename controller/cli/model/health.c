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

/* A short --timeout must not let a report from before the command pass for a new one. */
static void discard_old_reports(const Weir__ControllerState *c, int64_t waited_ms)
{
	for (size_t i = 0; i < c->n_brokers; i++)
		if (i64_max(c->brokers[i]->report_age_ms, c->brokers[i]->last_contact_ms) >=
		    waited_ms)
			c->brokers[i]->is_report_late = true;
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
	if (!code && must_be_fresh && waited_ms >= cli->timeout_ms)
		discard_old_reports(v->controller, waited_ms);
	return code;
}

int health_load_view(struct cli *cli, enum metadata_need need, struct view *v)
{
	return load_view(cli, need, v, false);
}

static bool needs_voters(const struct cli *cli, struct view *v)
{
	struct health_facts facts = health_get_facts(cli, v);

	return v->controller->n_voters > 1 && !cli_flag(cli, "saved") &&
	       !evidence_assess_controller(&v->mem, &facts).gap;
}

int health_load_fresh_view(struct cli *cli, enum metadata_need need, struct view *v)
{
	for (int i = 0; i < QUORUM_ATTEMPTS; i++) {
		int code = load_view(cli, need, v, true);

		if (code || !needs_voters(cli, v) || quorum_confirm_voters(cli, v->controller))
			return code;
		view_fini(v);
	}
	return quorum_fail_unsettled(cli);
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
