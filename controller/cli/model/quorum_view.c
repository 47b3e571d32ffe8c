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

static bool awaits_voter(const Weir__Quorum *q, int64_t since_ms)
{
	for (size_t i = 0; i < q->n_members; i++) {
		const Weir__QuorumMember *m = q->members[i];

		if (m->is_voter && m->id != q->leader && quorum_is_up(q, m) &&
		    m->last_fetch_ms <= since_ms)
			return true;
	}
	return false;
}

int quorum_await_responses(struct cli *cli, bool *has_changed)
{
	int64_t deadline_ms = cli_now_ms() + 2 * SILENT_MS; /* the leader's clock may jump */
	const Weir__Quorum *first, *q;
	int code = quorum_load(cli, &first);

	*has_changed = true;
	if (code || !leader_of(first))
		return code;
	for (q = first;
	     awaits_voter(q, leader_of(first)->last_fetch_ms) && cli_now_ms() < deadline_ms;) {
		cli_sleep_ms(POLL_MS);
		if ((code = quorum_load(cli, &q)))
			return code;
	}
	*has_changed = q->epoch != first->epoch || quorum_alive(q) < quorum_voters(q);
	return CLI_OK;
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
