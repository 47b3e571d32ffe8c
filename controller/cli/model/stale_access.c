/* stale_access.c - see stale_access.h. */
#include "controller/cli/model/stale_access.h"

#include "controller/cli/base/out.h"
#include "controller/cli/client/link.h"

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

void stale_access_warn(struct cli *cli)
{
	const Weir__ControllerState *state = cli->tool ? NULL : poll_state(cli);
	int64_t end = state ? state->committed : 0;
	int32_t *ids;
	int n = 0;

	for (int i = 0; state && i < POLLS_MAX && is_catching_up(state, end); i++) {
		cli_sleep_ms(POLL_MS);
		state = poll_state(cli);
	}
	if (!state)
		return;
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
