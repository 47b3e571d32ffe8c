/* quorum_view.c - see quorum_view.h.  Times are the leader's: its own last contact is its now. */
#include "controller/cli/model/quorum_view.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/link.h"

#define SILENT_MS 2000 /* several heartbeats */
#define POLL_MS 25

int quorum_load(struct cli *cli, const Weir__Quorum **out)
{
	Weir__DescribeQuorum describe = WEIR__DESCRIBE_QUORUM__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *response;
	int code;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_QUORUM;
	request.describe_quorum = &describe;
	if ((code = link_call(cli, &request, "describe the quorum", &response)))
		return code;
	if (response->body_case != WEIR__RESPONSE__BODY_QUORUM)
		return link_fail_unexpected(cli, "describe the quorum");
	*out = response->quorum;
	return CLI_OK;
}

bool quorum_is_from_leader(const Weir__Quorum *q)
{
	return q->leader >= 0 && q->leader == q->answered_by;
}

int quorum_fail_without_leader(struct cli *cli, const Weir__Quorum *q)
{
	return cli_fail(cli, CLI_UNREACHABLE,
			"it is unknown which voters respond: only the leader knows that, and "
			"controller %d is not the leader; see: weir quorum describe",
			q->answered_by);
}

/* NULL unless the leader responded: a standby has no times or offsets of the others. */
static const Weir__QuorumMember *leader_of(const Weir__Quorum *q)
{
	for (size_t i = 0; quorum_is_from_leader(q) && i < q->n_members; i++)
		if (q->members[i]->id == q->leader)
			return q->members[i];
	return NULL;
}

int32_t quorum_voters(const Weir__Quorum *q)
{
	int32_t n = 0;

	for (size_t i = 0; i < q->n_members; i++)
		n += q->members[i]->is_voter;
	return n;
}

int32_t quorum_alive(const Weir__Quorum *q)
{
	int32_t n = 0;

	for (size_t i = 0; i < q->n_members; i++)
		n += q->members[i]->is_voter && quorum_is_up(q, q->members[i]);
	return n;
}

bool quorum_is_up(const Weir__Quorum *q, const Weir__QuorumMember *m)
{
	const Weir__QuorumMember *leader = leader_of(q);

	return leader && (m == leader || m->last_fetch_ms + SILENT_MS >= leader->last_fetch_ms);
}

int64_t quorum_lag(const Weir__Quorum *q)
{
	const Weir__QuorumMember *leader = leader_of(q);
	int64_t lag = leader ? 0 : -1;

	for (size_t i = 0; leader && i < q->n_members; i++)
		if (q->members[i]->is_voter)
			lag = i64_max(lag, leader->log_end - i64_max(0, q->members[i]->log_end));
	return lag;
}

/* A new leader assumes contact with every member, so the period must lie within its epoch.  Ages
 * are compared, because the leader's clock may jump. */
static bool has_responded(const Weir__Quorum *q, const Weir__QuorumMember *m, int64_t within_ms)
{
	const Weir__QuorumMember *leader = leader_of(q);

	return m == leader || leader->last_fetch_ms - m->last_fetch_ms < within_ms;
}

static bool awaits_member(const Weir__Quorum *q, int64_t waited_ms)
{
	for (size_t i = 0; i < q->n_members; i++)
		if (quorum_is_up(q, q->members[i]) && !has_responded(q, q->members[i], waited_ms))
			return true;
	return false;
}

/* An epoch ends the wait within SILENT_MS: each member has then responded, or is silent. */
int quorum_load_fresh(struct cli *cli, const Weir__Quorum **out)
{
	int64_t epoch = -1, since_ms = 0, waited_ms = 0;
	int n_epochs = 0, code;

	while (!(code = quorum_load(cli, out))) {
		if ((*out)->epoch != epoch) {
			if (n_epochs++ == QUORUM_ATTEMPTS)
				return quorum_fail_unsettled(cli);
			epoch = (*out)->epoch;
			since_ms = cli_now_ms();
			waited_ms = 0;
		}
		if (!awaits_member(*out, waited_ms))
			break;
		cli_sleep_ms(POLL_MS);
		waited_ms = cli_now_ms() - since_ms;
	}
	return code;
}

static bool counts_as_up(const Weir__ControllerState *c, int32_t id)
{
	bool is_up = false;

	for (size_t i = 0; i < c->n_voters; i++)
		is_up |= c->voters[i] == id;
	for (size_t i = 0; i < c->n_silent_voters; i++)
		is_up &= c->silent_voters[i] != id;
	return is_up;
}

bool quorum_confirm_voters(struct cli *cli, const Weir__ControllerState *c)
{
	Weir__DescribeQuorum describe = WEIR__DESCRIBE_QUORUM__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	int64_t since_ms = cli_now_ms();

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_QUORUM;
	request.describe_quorum = &describe;
	for (int64_t waited_ms = 0;; waited_ms = cli_now_ms() - since_ms) {
		Weir__Response *response;
		const Weir__Quorum *q;
		bool is_confirmed = true;

		if (link_poll(cli, &request, &response) ||
		    response->body_case != WEIR__RESPONSE__BODY_QUORUM)
			return false;
		q = response->quorum;
		if (!leader_of(q) || q->leader != c->id || q->epoch != c->epoch)
			return false;
		for (size_t i = 0; i < q->n_members; i++) {
			const Weir__QuorumMember *m = q->members[i];

			if (!m->is_voter || !counts_as_up(c, m->id))
				continue;
			if (!quorum_is_up(q, m))
				return false;
			is_confirmed &= has_responded(q, m, waited_ms);
		}
		if (is_confirmed)
			return true;
		cli_sleep_ms(POLL_MS);
	}
}

int quorum_fail_unsettled(struct cli *cli)
{
	return cli_fail(cli, CLI_UNREACHABLE,
			"it is unknown which voters respond: the quorum changed during each of %d "
			"attempts to check them; see: weir events",
			QUORUM_ATTEMPTS);
}

int quorum_await_leader(struct cli *cli, int32_t id, int64_t after_epoch, int64_t wait_ms)
{
	int64_t deadline_ms = cli_now_ms() + wait_ms;
	const Weir__Quorum *q;
	int code;

	while (!(code = quorum_load(cli, &q)) && (q->epoch <= after_epoch || q->leader < 0) &&
	       cli_now_ms() < deadline_ms)
		cli_sleep_ms(POLL_MS);
	if (code)
		return code;
	if (q->epoch <= after_epoch || q->leader < 0)
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"no other controller has taken over within %s; see: weir quorum describe",
			text_of_duration(cli, wait_ms));
	if (id >= 0 && q->leader != id)
		return cli_fail(cli, CLI_FAILED, "controller %d was elected instead of %d",
				q->leader, id);
	return CLI_OK;
}
