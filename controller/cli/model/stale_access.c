/* stale_access.c - see stale_access.h. */
#include "controller/cli/model/stale_access.h"

#include "common/meta/security/acls.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/link.h"
#include "controller/cli/client/requests.h"

#include <stdio.h>

/* A connected broker may only lack a later record, or the change of a command with --no-wait. */
#define POLLS_MAX 10
#define POLL_MS 20

static const Weir__ControllerState *poll_state(struct cli *cli)
{
	Weir__DescribeController describe = WEIR__DESCRIBE_CONTROLLER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	request.describe_controller = &describe;
	if (link_poll(cli, &request, &response) ||
	    response->body_case != WEIR__RESPONSE__BODY_CONTROLLER)
		return NULL;
	return response->controller;
}

static bool is_catching_up(const Weir__ControllerState *state, int64_t end)
{
	for (size_t i = 0; i < state->n_brokers; i++)
		if (state->brokers[i]->connected && state->brokers[i]->metadata_offset < end)
			return true;
	return false;
}

void stale_access_warn_of_brokers(struct cli *cli)
{
	const Weir__ControllerState *state = poll_state(cli);
	int64_t end = state ? state->committed : 0;
	int32_t *ids;
	int n = 0;

	for (int i = 0; state && i < POLLS_MAX && is_catching_up(state, end); i++) {
		cli_sleep_ms(POLL_MS);
		state = poll_state(cli);
	}
	if (!state) {
		fputs("note: could not check that every broker has the change; see: weir brokers "
		      "list\n",
		      stderr);
		return;
	}
	ids = arena_must(&cli->mem, sizeof(*ids) * (state->n_brokers + 1));
	for (size_t i = 0; i < state->n_brokers; i++)
		if (state->brokers[i]->metadata_offset < end)
			ids[n++] = state->brokers[i]->id;
	if (n > 0)
		fprintf(stderr,
			"warning: the change is not confirmed by %s %s. A broker that runs without "
			"it still applies the former users and ACLs; see: weir brokers list\n",
			n == 1 ? "broker" : "brokers", text_of_ids(cli, ids, n));
}

/* Only brokers have these options, and those of 0.3.0 do not tell them. */
static const Weir__AuthzVerdict *poll_exemptions(struct cli *cli, const char *principal,
						 const char *exemption)
{
	const Weir__Request *request = requests_build_check_authz(&cli->mem, principal, ACL_ALL,
								  ACL_CLUSTER, ACL_THE_CLUSTER.at);
	Weir__Response *response;

	if (link_is_to_broker(cli) && !link_poll(cli, request, &response) &&
	    response->body_case == WEIR__RESPONSE__BODY_AUTHZ_VERDICT &&
	    response->authz_verdict->has_is_broker_user)
		return response->authz_verdict;
	fprintf(stderr, "note: could not check whether %s is %s\n", text_of_user(cli, principal),
		exemption);
	return NULL;
}

void stale_access_warn_of_broker_user(struct cli *cli, const char *user)
{
	const Weir__AuthzVerdict *verdict =
		poll_exemptions(cli, arena_printf(&cli->mem, "User:%s", user).at,
				"the brokers' own user, whose JAAS password would stay valid");

	if (verdict && verdict->is_broker_user)
		fprintf(stderr,
			"warning: the brokers authenticate to each other as %s. The inter-broker "
			"listener still accepts the password in their JAAS configuration, with all "
			"permissions; see \"Changing the brokers' password\" in credentials.md\n",
			text_of_user(cli, user));
}

void stale_access_warn_of_super_user(struct cli *cli, const char *principal)
{
	const Weir__AuthzVerdict *verdict =
		poll_exemptions(cli, principal, "a super user, which no ACL restricts");

	if (verdict && verdict->is_super_user)
		fprintf(stderr,
			"warning: %s is in the brokers' super.users, so no ACL restricts it\n",
			text_of_user(cli, principal));
}
