/* rpc_tier.c - a broker changes a remote log. */
#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "common/wire/kerr.h"
#include "controller/server/link.h"

#define RECOUNT_MS 1000

/* Counting visits every row, and the maximum need not be exact. */
static int64_t estimate_segments(struct node *n)
{
	if (env_mono_ms(n->env) >= n->recount_segments_ms) {
		n->n_remote_segments = remote_logs_count_segments(n->ctl.image);
		n->recount_segments_ms = env_mono_ms(n->env) + RECOUNT_MS;
	}
	return n->n_remote_segments;
}

void rpc_tier_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct node *n = s->node;
	struct ctl_cmd cmd = { .kind = CTL_ALTER_TIER,
			       .wall_ms = env_wall_ms(n->env),
			       .tier = { q->alter_tier, estimate_segments(n) } };
	char text[256];
	struct text why;

	if (s->link == NULL || s->link->id != q->alter_tier->broker) {
		node_reply_error(
			s->rpc, id, KERR_INVALID_REQUEST,
			"only a broker changes a remote log, on its registered connection");
		return;
	}
	if (clocks_await_majority(n)) { /* a wrong time would decide when objects are deleted */
		node_reply_error(s->rpc, id, KERR_THROTTLING_QUOTA_EXCEEDED,
				 "the controller has not compared the nodes' clocks yet");
		return;
	}
	text_init(&why, text, sizeof(text));
	for (int32_t i = 0; i < n->ctl.image->n_voters && !cmd.old_voter; i++)
		if (!quorum_knows(n->quorum, n->ctl.image->voters[i].id, QUORUM_REMOTE_LOGS, &why))
			cmd.old_voter = text;
	(void)node_submit(n, &cmd, &(struct asked_by){ .rpc = s->rpc, .id = id });
}
