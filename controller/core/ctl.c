/* ctl.c - the controller's state machine: dispatches each command to its family.
 *
 *   node_submit -> ctl_decide -> families[kind] -> emit_*, refuse, reply   reads ctl->image
 *   node        -> ctl_replay -> image_apply                               the only writer
 *
 * A decision of several parts (create ten topics) folds its own records on a private clone of the
 * image, view(), so part two sees part one.  Time stamps are added by the node: a core has no
 * clock. */
#include "controller/core/ctl.h"

#include "common/meta/producer_id_range.h"
#include "controller/core/ctl_bypass.h"
#include "controller/core/ctl_demote.h"
#include "controller/core/ctl_dirs.h"
#include "controller/core/ctl_mirror.h"
#include "controller/core/ctl_tier.h"
#include "controller/core/decide.h"

static void decide_activate(struct ctl_result *, const struct ctl_cmd *);
static void decide_set_voters(struct ctl_result *, const struct ctl_cmd *);
static void decide_producer_ids(struct ctl_result *, const struct ctl_cmd *);

static void (*const families[])(struct ctl_result *, const struct ctl_cmd *) = {
	[CTL_ACTIVATE] = decide_activate,
	[CTL_REGISTER] = decide_register,
	[CTL_UNREGISTER] = decide_unregister,
	[CTL_HOLD] = decide_hold,
	[CTL_DRAIN] = decide_drain,
	[CTL_DEMOTE_DIRS] = decide_demote_dirs,
	[CTL_MARK_FULL_DIRS] = decide_mark_full_dirs,
	[CTL_RELIEVE_DEMOTED] = decide_relieve_demoted,
	[CTL_FENCE] = decide_fence,
	[CTL_UNFENCE] = decide_unfence,
	[CTL_BEGIN_SHUTDOWN] = decide_begin_shutdown,
	[CTL_ALTER_PARTITION] = decide_alter_partition,
	[CTL_PRODUCER_IDS] = decide_producer_ids,
	[CTL_CREATE_TOPICS] = decide_create_topics,
	[CTL_DELETE_TOPICS] = decide_delete_topics,
	[CTL_CREATE_PARTITIONS] = decide_create_partitions,
	[CTL_ALTER_CONFIGS] = decide_alter_configs,
	[CTL_ELECT_LEADERS] = decide_elect_leaders,
	[CTL_REASSIGN] = decide_reassign,
	[CTL_ASSIGN_DIRS] = decide_assign_dirs,
	[CTL_REPORT_LOST] = decide_report_lost,
	[CTL_REPORT_DIVERGENCE] = decide_report_divergence,
	[CTL_UPDATE_FEATURES] = decide_update_features,
	[CTL_ALTER_USERS] = decide_alter_users,
	[CTL_ALTER_ACLS] = decide_alter_acls,
	[CTL_ALTER_QUOTAS] = decide_alter_quotas,
	[CTL_ALTER_DELEGATION] = decide_alter_delegation,
	[CTL_ALTER_HOSTS] = decide_alter_hosts,
	[CTL_ALTER_MIRROR] = decide_alter_mirror,
	[CTL_ALTER_MIRROR_TOPICS] = decide_alter_mirror_topics,
	[CTL_SYNC_MIRROR] = decide_sync_mirror,
	[CTL_ALTER_TIER] = decide_alter_tier,
	[CTL_PURGE_TIER] = decide_purge_tier,
	[CTL_ALTER_BALANCER] = decide_alter_balancer,
	[CTL_BALANCE] = decide_balance,
	[CTL_REBALANCE] = decide_rebalance,
	[CTL_ELECT_LEADERLESS] = decide_elect_leaderless,
	[CTL_BYPASS] = decide_bypass,
	[CTL_SET_VOTERS] = decide_set_voters,
};

void ctl_init(struct ctl *c, const struct ctl_options *o)
{
	*c = (struct ctl){ o, image_new() };
}

void ctl_fini(struct ctl *c)
{
	image_put(c->image);
	c->image = NULL;
}

void ctl_result_init(struct ctl_result *r, struct arena *a)
{
	*r = (struct ctl_result){ .arena = a };
	r->status = (Weir__Status)WEIR__STATUS__INIT;
	r->reply = (Weir__Response)WEIR__RESPONSE__INIT;
	r->reply.status = &r->status;
}

void ctl_result_fini(struct ctl_result *r)
{
	image_put(r->scratch);
	r->scratch = NULL;
}

/* A refused command has no records: the status and the log cannot contradict each other. */
void ctl_decide(const struct ctl *c, const struct ctl_cmd *cmd, struct ctl_result *r)
{
	ASSERT((size_t)cmd->kind < ARRAY_LEN(families));
	ASSERT(r->n_records == 0);
	r->ctl = c;
	r->cmd = cmd;
	if (!answer_again(r, cmd)) {
		families[cmd->kind](r, cmd);
		if (cmd->is_check)
			r->n_records = r->n_unclean = 0;
		end_throttles(r);
		raise_min_isr(r);
		remember_answer(r, cmd);
	}
	if (ctl_is_whole(cmd->kind))
		(void)refuse_too_large(r);
	r->cmd = NULL;
	ASSERT(r->status.code == KERR_NONE || r->n_records == 0);
}

bool ctl_is_whole(enum ctl_kind kind)
{
	return kind == CTL_CREATE_TOPICS || kind == CTL_CREATE_PARTITIONS ||
	       kind == CTL_ALTER_CONFIGS || kind == CTL_UPDATE_FEATURES ||
	       kind == CTL_ALTER_USERS || kind == CTL_ALTER_ACLS || kind == CTL_ALTER_QUOTAS ||
	       kind == CTL_ALTER_DELEGATION || kind == CTL_SYNC_MIRROR || kind == CTL_ALTER_HOSTS;
}

/* The image keeps one owner: whoever publishes it clones it. */
enum err ctl_replay(struct ctl *c, const Weir__MetadataRecord *record)
{
	enum err e = image_apply(c->image, record);

	c->image->offset++;
	return e;
}

/* The epoch is the term it was elected in, above any in the log, so records of two controllers
 * cannot be confused. */
static void decide_activate(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	Weir__LeaderRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__LeaderRecord)WEIR__LEADER_RECORD__INIT;
	m->controller = cmd->activate.controller;
	m->epoch = i64_max(cmd->activate.epoch, r->ctl->image->controller_epoch + 1);
	history_begin_term(r->ctl->image, cmd->seed, r->arena, m);
	emit(r, WEIR__METADATA_RECORD__BODY_LEADER)->leader = m;
	write_first_features(r);
	renew_demotions(r);
}

static void decide_set_voters(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	emit(r, WEIR__METADATA_RECORD__BODY_VOTERS)->voters = cmd->voters;
}

/* A block is written down before it is handed out: no id is ever handed out twice. */
static void decide_producer_ids(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AllocateProducerIds *m = cmd->producer_ids;
	int64_t first = i64_max(r->ctl->image->next_producer_id,
				producer_id_find_first(r->ctl->options->cluster_id));
	Weir__ProducerIdsRecord *rec;
	Weir__AllocatedProducerIds *out;

	if (sender(r, m->broker, m->broker_epoch) == NULL)
		return;
	rec = arena_must(r->arena, sizeof(*rec));
	*rec = (Weir__ProducerIdsRecord)WEIR__PRODUCER_IDS_RECORD__INIT;
	rec->broker = m->broker;
	rec->broker_epoch = m->broker_epoch;
	rec->next_producer_id = first + PRODUCER_ID_BLOCK;
	emit(r, WEIR__METADATA_RECORD__BODY_PRODUCER_IDS)->producer_ids = rec;
	out = arena_must(r->arena, sizeof(*out));
	*out = (Weir__AllocatedProducerIds)WEIR__ALLOCATED_PRODUCER_IDS__INIT;
	/* Where the block begins that the record above ends.  If the reply is lost the block is,
	 * too. */
	out->first = first;
	out->count = PRODUCER_ID_BLOCK;
	r->reply.body_case = WEIR__RESPONSE__BODY_ALLOCATED_PRODUCER_IDS;
	r->reply.allocated_producer_ids = out;
}
