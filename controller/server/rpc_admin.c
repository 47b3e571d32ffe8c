/* rpc_admin.c - administration, forwarded by brokers or asked by the CLI.
 *
 * Each is answered when it is committed and every broker in service has applied it, or its time is
 * up; so whoever is answered may go to any broker and find the topic there. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/server/balancer/balancer.h"
#include "controller/server/host_status.h"
#include "controller/server/link.h"

#define MIRROR_APPLIED_MS 10000

/* A tool that asks a controller itself has nobody to say who it is. */
static struct who who_asks(const struct session *s, const Weir__Request *q)
{
	if (s->link == NULL || q->caller == NULL)
		return (struct who){ STR("User:ANONYMOUS"), { NULL, 0 } };
	return (struct who){ str_of(q->caller->principal), str_of(q->caller->host) };
}

static struct asked_by make_requester(const struct session *s, uint64_t id, struct who who)
{
	return (struct asked_by){ .who = who, .rpc = s->rpc, .id = id, .is_direct = !s->link };
}

/* Who may do what, and how much. */
static void take_access(const Weir__Request *q, struct ctl_cmd *cmd, struct asked_by *by)
{
	if (q->body_case == WEIR__REQUEST__BODY_ALTER_USERS) {
		cmd->kind = CTL_ALTER_USERS;
		cmd->alter_users = q->alter_users;
		by->applied_timeout_ms = q->alter_users->timeout_ms;
	} else if (q->body_case == WEIR__REQUEST__BODY_ALTER_ACLS) {
		cmd->kind = CTL_ALTER_ACLS;
		cmd->alter_acls = q->alter_acls;
		by->applied_timeout_ms = q->alter_acls->timeout_ms;
	} else if (q->body_case == WEIR__REQUEST__BODY_ALTER_DELEGATION) {
		cmd->kind = CTL_ALTER_DELEGATION;
		cmd->alter_delegation = q->alter_delegation;
		by->applied_timeout_ms = q->alter_delegation->timeout_ms;
	} else {
		cmd->kind = CTL_ALTER_QUOTAS;
		cmd->alter_quotas = q->alter_quotas;
		by->applied_timeout_ms = q->alter_quotas->timeout_ms;
	}
}

/* These dry runs have bodies of their own: an older controller would ignore a flag, and act. */
static void take_check(const Weir__Request *q, struct ctl_cmd *cmd)
{
	cmd->is_check = true;
	if (q->body_case == WEIR__REQUEST__BODY_CHECK_DELETE_TOPICS) {
		cmd->kind = CTL_DELETE_TOPICS;
		cmd->delete_topics = q->check_delete_topics;
	} else {
		cmd->kind = CTL_REASSIGN;
		cmd->reassign = q->check_reassignment;
	}
}

void rpc_admin_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct ctl_cmd cmd = { .seed = prng_u64(&s->node->env->prng) };
	struct asked_by by = make_requester(s, id, who_asks(s, q));

	link_asks(s, q, &cmd);
	switch ((int)q->body_case) {
	case WEIR__REQUEST__BODY_CREATE_TOPICS:
		cmd.kind = CTL_CREATE_TOPICS;
		cmd.create_topics = q->create_topics;
		by.applied_timeout_ms = q->create_topics->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_DELETE_TOPICS:
		cmd.kind = CTL_DELETE_TOPICS;
		cmd.delete_topics = q->delete_topics;
		by.applied_timeout_ms = q->delete_topics->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_CREATE_PARTITIONS:
		cmd.kind = CTL_CREATE_PARTITIONS;
		cmd.create_partitions = q->create_partitions;
		by.applied_timeout_ms = q->create_partitions->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_ALTER_CONFIGS:
		cmd.kind = CTL_ALTER_CONFIGS;
		cmd.alter_configs = q->alter_configs;
		by.applied_timeout_ms = q->alter_configs->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_ELECT_LEADERS:
		if (consent_is_missing(s, q->elect_leaders)) {
			node_reply_error(s->rpc, id, KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE,
					 "a partition lost its last leader during this request, "
					 "and the loss of the records that only that leader had "
					 "was not confirmed; review what would be lost, and retry");
			return;
		}
		cmd.kind = CTL_ELECT_LEADERS;
		cmd.elect_leaders = q->elect_leaders;
		by.applied_timeout_ms = q->elect_leaders->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_REASSIGN_PARTITIONS:
		cmd.kind = CTL_REASSIGN;
		cmd.reassign = q->reassign_partitions;
		by.applied_timeout_ms = q->reassign_partitions->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_CHECK_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_CHECK_REASSIGNMENT: take_check(q, &cmd); break;
	case WEIR__REQUEST__BODY_UPDATE_FEATURES:
		cmd.kind = CTL_UPDATE_FEATURES;
		cmd.update_features = q->update_features;
		by.applied_timeout_ms = q->update_features->timeout_ms;
		break;
	case WEIR__REQUEST__BODY_ALTER_BALANCER:
		cmd.kind = CTL_ALTER_BALANCER;
		cmd.alter_balancer = q->alter_balancer;
		if (q->alter_balancer->action == WEIR__ALTER_BALANCER__ACTION__CANCEL)
			balancer_cancel_disk_moves(s->node);
		break;
	case WEIR__REQUEST__BODY_ALTER_HOSTS:
		host_status_make_command(s->node, q->alter_hosts, &cmd);
		break;
	case WEIR__REQUEST__BODY_ALTER_USERS:
	case WEIR__REQUEST__BODY_ALTER_ACLS:
	case WEIR__REQUEST__BODY_ALTER_DELEGATION:
	case WEIR__REQUEST__BODY_ALTER_QUOTAS: take_access(q, &cmd, &by); break;
	default: UNREACHABLE();
	}
	cmd.wall_ms = env_wall_ms(s->node->env);
	(void)node_submit(s->node, &cmd, &by);
}

void rpc_purge_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct ctl_cmd cmd = { .kind = CTL_PURGE_TIER, .purge_tier = q->purge_tier };
	struct asked_by by = make_requester(s, id, who_asks(s, q));

	link_asks(s, q, &cmd);
	(void)node_submit(s->node, &cmd, &by);
}

/* A voter that does not know mirrors would drop them from its snapshots. */
static const char *find_old_voter(const struct node *n, struct text *why)
{
	const struct image *im = n->ctl.image;

	for (int32_t i = 0; i < im->n_voters; i++)
		if (!quorum_knows(n->quorum, im->voters[i].id, QUORUM_MIRRORS, why))
			return why->at;
	return NULL;
}

/* A broker's SyncMirror does not wait for the other brokers: it is fenced by generations. */
void rpc_mirror_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct ctl_cmd cmd = { .seed = prng_u64(&s->node->env->prng),
			       .wall_ms = env_wall_ms(s->node->env) };
	struct asked_by by = make_requester(s, id, (struct who){ 0 });
	char text[256];
	struct text why;

	link_asks(s, q, &cmd);
	if (q->body_case == WEIR__REQUEST__BODY_SYNC_MIRROR) {
		cmd.kind = CTL_SYNC_MIRROR;
		cmd.sync_mirror = q->sync_mirror;
		(void)node_submit(s->node, &cmd, &by);
		return;
	}
	if (q->body_case == WEIR__REQUEST__BODY_ALTER_MIRROR) {
		cmd.kind = CTL_ALTER_MIRROR;
		cmd.alter_mirror = q->alter_mirror;
	} else {
		cmd.kind = CTL_ALTER_MIRROR_TOPICS;
		cmd.alter_mirror_topics = q->alter_mirror_topics;
	}
	text_init(&why, text, sizeof(text));
	cmd.old_voter = find_old_voter(s->node, &why);
	by.who = who_asks(s, q);
	by.applied_timeout_ms = MIRROR_APPLIED_MS;
	(void)node_submit(s->node, &cmd, &by);
}

/* Which brokers serve.  Holding and draining are the same however often they are said: who asked
 * need not be remembered. */
void rpc_service_call(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct ctl_cmd cmd = { 0 };
	struct asked_by by = make_requester(s, id, (struct who){ 0 });

	switch ((int)q->body_case) {
	case WEIR__REQUEST__BODY_UNREGISTER_BROKER:
		link_asks(s, q, &cmd);
		cmd.kind = CTL_UNREGISTER;
		cmd.unregister = q->unregister_broker;
		break;
	case WEIR__REQUEST__BODY_HOLD_BROKER:
		cmd.kind = CTL_HOLD;
		cmd.hold = q->hold_broker;
		break;
	case WEIR__REQUEST__BODY_DRAIN_BROKER:
		cmd.kind = CTL_DRAIN;
		cmd.drain = q->drain_broker;
		break;
	default: UNREACHABLE();
	}
	(void)node_submit(s->node, &cmd, &by);
}
