/* node.c - submit, commit, park; snapshots and timers around them.
 *
 *   request -> node_submit -> ctl_decide -> append: replay into ctl.image, mlog_append
 *                          -> parked until mlog says on_committed(end >= its end)
 *   commit  -> follow: apply to `stable` -> release: replies leave, or wait in `applying` until
 *              every broker has applied them -> link_pump: brokers get the records
 *
 * ctl.image runs ahead of stable by what is being written.  Decisions are made on the former, so
 * two commands in one round see each other; everything shown or answered comes from the latter, so
 * nobody ever learns of a record that a crash could take back. */
#include "controller/server/node.h"

#include "common/base/log.h"
#include "common/wire/kerr.h"
#include "controller/server/balancer/balancer.h"
#include "controller/server/balancer/load_store.h"
#include "controller/server/first_user.h"
#include "controller/server/link.h"
#include "controller/server/mlog/mlog_erase.h"
#include "controller/server/mlog/mlog_disk.h"

/* One command's records and reply; a request of the largest allowed size stays far below it. */
#define REPLY_ARENA_MAX ((size_t)256 << 20)
#define BATCH_BYTES (1 << 20)
#define REQUESTER_OVERHEAD 8 /* the tags and lengths of `by` and `by_host` */

static void settle(struct parked *);
static void reply(struct parked *);
static void parked_free(struct parked *);
static void on_deadline(void *arg);
static void on_decision_progress(void *quorum);
static void on_kick(struct nudge *);
static void dump_stable(void *state, void (*each)(void *arg, const Weir__MetadataRecord *),
			void *arg);
static void snapshot_freed(struct mlog_snapshot *);
static void on_rebalance(void *arg);
static void on_leaderless(void *arg);

/* ---- life ------------------------------------------------------------------------------------ */

/* The state is that of the newest snapshot; the log behind it is applied as the quorum says that it
 * is committed. */
enum err node_new(struct env *env, const struct node_options *o, struct node **out, char *why,
		  size_t cap)
{
	struct node *n = mem_alloc(sizeof(*n));
	enum err e;

	n->env = env;
	n->options = o;
	n->started_us = env_mono_us(env);
	ctl_init(&n->ctl, &o->ctl);
	list_init(&n->sessions);
	list_init(&n->parked);
	list_init(&n->applying);
	list_init(&n->undecided);
	list_init(&n->waiting);
	n->stable = image_new();
	nudge_init(&n->kick, on_kick);
	map_init(&n->links, prng_u64(&env->prng));
	arena_init(&n->scratch, REPLY_ARENA_MAX);
	stale_log_init(n);
	first_user_open(n);
	timer_init(&n->rebalance, on_rebalance, n);
	timer_init(&n->leaderless, on_leaderless, n);
	timer_init(&n->leaving, node_on_leaving, n);
	timer_init(&n->forget_reads, node_forget_reads, n);
	n->self = (struct rpc_self){ &n->secret, o->id, .is_controller = true };
	e = secret_open(env, o->secret_file, o->secret_required, &n->secret, why, cap);
	if (o->sasl_secret.n > 0)
		n->secret = o->sasl_secret;
	if (e == ERR_OK)
		e = quorum_new(env, &o->quorum, &node_quorum_events, n, &n->quorum, why, cap);
	if (e != ERR_OK) {
		node_free(n);
		return e;
	}
	n->log = quorum_log(n->quorum);
	n->stable->offset = mlog_start(n->log);
	image_check(n->stable);
	*out = n;
	return ERR_OK;
}

void node_start(struct node *n)
{
	quorum_start(n->quorum);
}

/* Parked commands stay: jobs may still be on their way, node_free lets go of everything. */
void node_stop(struct node *n)
{
	n->is_stopped = true;
	quorum_stop(n->quorum);
	stale_log_end(n);
	balancer_stop(n);
	first_user_close(n);
	timer_clear(n->env, &n->rebalance);
	timer_clear(n->env, &n->leaderless);
	timer_clear(n->env, &n->leaving);
	timer_clear(n->env, &n->forget_reads);
	node_forget_reads(n);
	node_answer_waiting(n, true);
	LIST_FOR (s, &n->sessions, struct session, in_node)
		session_end(s, SESSION_CLOSE);
	links_free(n);
}

void node_free(struct node *n)
{
	if (n == NULL)
		return;
	if (!n->is_stopped)
		node_stop(n);
	LIST_FOR (p, &n->parked, struct parked, in_list)
		parked_free(p);
	LIST_FOR (p, &n->applying, struct parked, in_list)
		parked_free(p);
	LIST_FOR (p, &n->undecided, struct parked, in_list)
		parked_free(p);
	balancer_free(n);
	quorum_free(n->quorum);
	ctl_fini(&n->ctl);
	image_put(n->stable);
	load_store_close(n);
	map_fini(&n->links);
	arena_fini(&n->scratch);
	mem_free(n);
}

/* ---- submit ---------------------------------------------------------------------------------- */

/* The one way in: brokers, the CLI and our own timers all come through here, one
 * after the other. */
int32_t node_submit(struct node *n, const struct ctl_cmd *cmd, const struct asked_by *by)
{
	struct parked *p = mem_alloc(sizeof(*p));
	struct ctl_cmd awaiting;
	int32_t code;

	p->node = n;
	p->rpc = by->rpc != NULL ? rpc_get(by->rpc) : NULL;
	p->id = by->id;
	p->is_direct = by->is_direct;
	p->committed = by->committed;
	p->broker = by->broker;
	p->metadata_offset = by->metadata_offset;
	timer_init(&p->deadline, on_deadline, p);
	arena_init(&p->arena, REPLY_ARENA_MAX);
	ctl_result_init(&p->result, &p->arena);
	p->result.on_progress = on_decision_progress;
	p->result.arg = n->quorum;
	p->result.requester_bytes =
		(int32_t)(by->who.principal.n + by->who.host.n) + REQUESTER_OVERHEAD;
	links_await(n, &p->arena, cmd, &awaiting);
	if (cmd->wall_ms && (n->ctl.image->remote_logs || cmd->kind == CTL_ALTER_TIER))
		awaiting.cluster_ms = clocks_estimate_time(n);
	ctl_decide(&n->ctl, &awaiting, &p->result);
	code = p->result.status.code;
	if (cmd->kind == CTL_REGISTER && code != KERR_NONE)
		controller_note_refusal(n, cmd->reg.m->id, false,
					p->result.status.message ? p->result.status.message
								 : kerr_name(code));
	p->waits_applied =
		by->applied_timeout_ms > 0 && (p->result.n_records > 0 || p->result.is_again);
	p->timeout_ms = by->applied_timeout_ms;
	if (p->result.n_records > 0)
		node_append(n, p->result.records, p->result.n_records, ctl_is_whole(cmd->kind),
			    by->who);
	n->n_unclean += p->result.n_unclean;
	/* Even a refusal may rest on records that are not committed yet, so it waits for them. */
	p->end = mlog_end(n->log);
	p->position = history_position_of(n->ctl.image);
	list_push_back(&n->parked, &p->in_list);
	if (p->end == n->stable->offset)
		nudge_send(n->env, &n->kick);
	return code;
}

static void on_decision_progress(void *quorum)
{
	quorum_keep_alive(quorum);
}

/* Replies that need not wait are sent by a mail to ourselves, because node_submit promises that
 * nothing happens before it returns. */
static void on_kick(struct nudge *kick)
{
	struct node *n = CONTAINER_OF(kick, struct node, kick);

	if (!n->is_stopped)
		node_release(n, n->stable->offset);
}

/* The change of a remote log stays with the deletion or truncation that it belongs to. */
static size_t get_batch_limit(const Weir__MetadataRecord *last, const Weir__MetadataRecord *next)
{
	bool is_bound = last->body_case == WEIR__METADATA_RECORD__BODY_REMOTE_LOG ||
			next->body_case == WEIR__METADATA_RECORD__BODY_REMOTE_LOG;

	return is_bound ? CTL_WHOLE_BYTES_MAX : BATCH_BYTES;
}

/* So many as followers can be sent well in one frame. */
static int32_t batch_of(Weir__MetadataRecord *const *v, int32_t count)
{
	size_t bytes = 0;
	int32_t n = 0;

	while (n < count && (n == 0 || bytes < get_batch_limit(v[n - 1], v[n])))
		bytes += MLOG_ENTRY + weir__metadata_record__get_packed_size(v[n++]);
	return n;
}

/* The text is the request's, which lives until the record is packed, and ends in a NUL. */
static void name_requester(Weir__MetadataRecord *m, struct who by)
{
	if (!ctl_names_requester(m))
		return;
	m->by = (char *)(uintptr_t)by.principal.at;
	m->by_host = (char *)(uintptr_t)by.host.at;
}

/* The wall clock goes into the records for people; no decision ever reads it. */
void node_append(struct node *n, Weir__MetadataRecord *const *v, int32_t count, bool whole,
		 struct who by)
{
	int64_t now_ms = env_wall_ms(n->env);

	if (n->is_stopped)
		return;
	ASSERT(n->is_active);
	for (int32_t i = 0; i < count; i++) {
		enum err e;

		v[i]->has_time_ms = true;
		v[i]->time_ms = now_ms;
		name_requester(v[i], by);
		node_log_record(n->ctl.image, v[i], by);
		e = ctl_replay(&n->ctl, v[i]);
		ASSERT(e == ERR_OK);
		quorum_keep_alive(n->quorum);
	}
	ASSERT(n->ctl.image->controller_epoch == quorum_term(n->quorum));
	for (int32_t at = 0, k; at < count; at += k) {
		k = whole ? count : batch_of(v + at, count - at);
		(void)mlog_append(n->log, n->ctl.image->controller_epoch, v + at, k);
	}
	ASSERT(mlog_end(n->log) == n->ctl.image->offset);
	quorum_appended(n->quorum);
}

/* ---- answers --------------------------------------------------------------------------------- */

/* Parked commands are in the order of their ends. */
void node_release(struct node *n, int64_t end)
{
	while (!list_empty(&n->parked)) {
		struct parked *p = LIST_FIRST(&n->parked, struct parked, in_list);

		if (p->end > end)
			return;
		list_remove(&p->in_list);
		settle(p);
	}
}

/* Committed; an admin request may still have to wait for the brokers (links_applied). */
static void settle(struct parked *p)
{
	struct node *n = p->node;

	if (p->committed != NULL)
		p->committed(p);
	if (p->waits_applied && !links_applied(n, p->end, -1)) {
		list_push_back(&n->applying, &p->in_list);
		timer_after_ms(n->env, &p->deadline, p->timeout_ms);
		return;
	}
	reply(p);
}

static void reply(struct parked *p)
{
	if (p->rpc != NULL && rpc_reply(p->rpc, p->id, &p->result.reply.base) == ERR_LIMIT)
		node_reply_error(p->rpc, p->id, KERR_UNKNOWN_SERVER_ERROR,
				 "the response exceeds the frame size limit; request less at once");
	parked_free(p);
}

static void parked_free(struct parked *p)
{
	list_remove(&p->in_list);
	timer_clear(p->node->env, &p->deadline);
	rpc_put(p->rpc);
	ctl_result_fini(&p->result);
	arena_fini(&p->arena);
	mem_free(p);
}

/* The change is committed, so the request has succeeded even if a broker is slow to apply it. */
static void stop_waiting(struct parked *p)
{
	list_remove(&p->in_list);
	links_list_lagging(p->node, p->end, &p->arena, &p->result.status);
	reply(p);
}

static void on_deadline(void *arg)
{
	stop_waiting(arg);
}

static void refuse_parked(struct parked *p)
{
	if (p->rpc != NULL)
		node_refuse(p->node, p->rpc, p->id);
	parked_free(p);
}

/* This controller is not active any more; its successor may still commit what is parked.  A broker
 * repeats its request, and the successor recognizes it (ctl_dedup.c).  A tool's repetition would
 * count as a new request, so its response waits until the outcome is known. */
void node_resign_parked(struct node *n)
{
	LIST_FOR (p, &n->parked, struct parked, in_list)
		if (p->is_direct && p->result.n_records > 0 && !n->behind.has_resigned) {
			list_remove(&p->in_list);
			list_push_back(&n->undecided, &p->in_list);
		} else {
			refuse_parked(p);
		}
	LIST_FOR (p, &n->applying, struct parked, in_list)
		stop_waiting(p);
}

/* Once a later term has committed a record, the missing records of an earlier one are lost. */
void node_settle_undecided(struct node *n)
{
	LIST_FOR (p, &n->undecided, struct parked, in_list)
		if (history_judge(n->stable, p->position) == HISTORY_CONTINUES)
			(p->waits_applied ? stop_waiting : reply)(p);
		else if (n->stable->controller_epoch > p->position.epoch)
			refuse_parked(p);
}

/* A broker applied more, or is fenced and counts no longer. */
void node_progress(struct node *n)
{
	LIST_FOR (p, &n->applying, struct parked, in_list)
		if (links_applied(n, p->end, -1)) {
			list_remove(&p->in_list);
			reply(p);
		}
	links_check_shutdowns(n);
}

/* ---- snapshots and timers -------------------------------------------------------------------- */

/* The clone shares its rows with stable, so it costs a pointer per topic; the job only reads it. */
void node_maybe_snapshot(struct node *n)
{
	if (!mlog_wants_snapshot(n->log))
		return;
	n->snapshot = (struct mlog_snapshot){
		.offset = n->stable->offset,
		.epoch = n->stable->controller_epoch,
		.state = image_clone(n->stable),
		.dump = dump_stable,
		.freed = snapshot_freed,
	};
	mlog_snapshot(n->log, &n->snapshot);
}

static void dump_stable(void *state, void (*each)(void *arg, const Weir__MetadataRecord *),
			void *arg)
{
	image_dump(state, each, arg);
}

static void snapshot_freed(struct mlog_snapshot *s)
{
	struct node *n = CONTAINER_OF(s, struct node, snapshot);

	if (s->result == ERR_OK)
		log_info("controller", "wrote a snapshot of the metadata",
			 F_I64("offset", s->offset));
	image_put(s->state);
	if (s->result != ERR_OK)
		return;
	quorum_snapshot_saved(n->quorum);
	if (!n->is_stopped && mlog_is_erasure_due(n->log))
		node_maybe_snapshot(n);
}

static void on_rebalance(void *arg)
{
	struct node *n = arg;
	struct ctl_cmd cmd = { .kind = CTL_REBALANCE };
	struct asked_by nobody = { 0 };
	int64_t end = mlog_end(n->log);

	(void)node_submit(n, &cmd, &nobody);
	/* A full pass is followed by the next one soon, otherwise there is time. */
	timer_after_ms(n->env, &n->rebalance,
		       mlog_end(n->log) - end >= CTL_PREFERRED_PER_PASS
			       ? 100
			       : n->options->rebalance_interval_ms);
}

/* For topics that allow unclean elections and partitions whose last replica has been gone long. */
static void on_leaderless(void *arg)
{
	struct node *n = arg;
	struct ctl_cmd cmd = { .kind = CTL_ELECT_LEADERLESS };
	struct asked_by nobody = { 0 };

	(void)node_submit(n, &cmd, &nobody);
	timer_after_ms(n->env, &n->leaderless, n->options->unclean_interval_ms);
}
