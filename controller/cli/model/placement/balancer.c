/* balancer.c - see balancer.h. */
#include "controller/cli/model/placement/balancer.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/link.h"

#define REPORTS_WAIT_MS 10000 /* without --timeout */
#define RETRY_MS 200

/* An older broker refuses an unknown request with the code that the balancer uses for bad input.
 * A request that cannot be bad tells the two apart. */
static bool has_balancer(struct cli *cli)
{
	Weir__DescribeBalancer describe = WEIR__DESCRIBE_BALANCER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	bool is_known;

	describe.has_moves_max = true;
	describe.moves_max = 0;
	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_BALANCER;
	request.describe_balancer = &describe;
	return link_try(cli, &request, "describe the balancer", &is_known, &response) || is_known;
}

static int send_request(struct cli *cli, const Weir__Request *request, const char *what,
			Weir__Response **out)
{
	const Weir__Status *status;
	bool is_known;
	int code = link_try(cli, request, what, &is_known, out);

	if (code || is_known)
		return code;
	status = (*out)->status;
	if (status->code == KERR_INVALID_REQUEST && status->message && has_balancer(cli))
		return cli_fail(cli, CLI_USAGE, "%s: %s", what, text_of_user(cli, status->message));
	return cli_fail(cli, CLI_FAILED,
			"%s: the active controller, or the broker that forwards the request, runs "
			"a release without the balancer; upgrade all nodes first",
			what);
}

int balancer_describe(struct cli *cli, Weir__DescribeBalancer *describe,
		      const Weir__BalancerState **out)
{
	const char *what = describe->replans ? "plan moves" : "describe the balancer";
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	int code;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_BALANCER;
	request.describe_balancer = describe;
	if ((code = send_request(cli, &request, what, &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_BALANCER)
		return link_fail_unexpected(cli, what);
	*out = response->balancer;
	return CLI_OK;
}

int balancer_request_plan(struct cli *cli, Weir__DescribeBalancer *describe,
			  const Weir__BalancerState **out)
{
	int64_t deadline_ms =
		cli_now_ms() + (cli_flag(cli, "timeout") ? cli->timeout_ms : REPORTS_WAIT_MS);
	int code;

	describe->has_replans = describe->replans = true;
	while (!(code = balancer_describe(cli, describe, out)) && !(*out)->plan) {
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(cli, CLI_UNREACHABLE, "the balancer cannot plan yet: %s",
					(*out)->waits_for ? text_of_user(cli, (*out)->waits_for)
							  : "brokers have not reported their load");
		cli_sleep_ms(RETRY_MS);
	}
	return code;
}

int balancer_alter(struct cli *cli, Weir__AlterBalancer__Action action, const char *what)
{
	Weir__AlterBalancer alter = WEIR__ALTER_BALANCER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	alter.action = action;
	request.body_case = WEIR__REQUEST__BODY_ALTER_BALANCER;
	request.alter_balancer = &alter;
	return send_request(cli, &request, what, &response);
}

const Weir__BalancedBroker *balancer_find_broker(const Weir__BalancerPlan *plan, int32_t id)
{
	for (size_t i = 0; i < plan->n_brokers; i++)
		if (plan->brokers[i]->id == id)
			return plan->brokers[i];
	return NULL;
}
