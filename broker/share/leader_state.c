/* leader_state.c - loads, checks and stores a share partition, and sends its dead letters.
 *
 * One operation is in flight at a time.  A failed one rolls back the acknowledgements that wait,
 * and is retried after a pause.  Until then consumers get no records, because records that cannot
 * be acknowledged would use up their deliveries. */
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/share/dead_letters.h"
#include "broker/share/leader.h"
#include "common/base/log.h"
#include "common/meta/history.h"
#include "common/meta/mirrors.h"

#define RETRY_MS 100
#define RETRY_DOUBLINGS_MAX 4
#define DEAD_LETTER_OPS_MAX 256

struct dead_letter_job {
	struct dead_letter_op op;
	struct list node;
	struct share_leader *leader;
};

static int64_t get_now_ms(const struct share_leader *l)
{
	return env_mono_ms(l->home->shard->env);
}

/* The topic may have left the image a moment before its partitions are closed. */
static const struct image_partition *get_metadata(const struct share_leader *l)
{
	static const struct image_partition none;
	const struct partition *p = l->partition;
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	const struct image_partition *now = t ? image_partition(t, p->number) : NULL;

	return now ? now : &none;
}

/* ---- settings -------------------------------------------------------------------------------- */

static struct delivery_rules make_rules(const struct share_conf *c)
{
	return (struct delivery_rules){ .lock_ms = c->lock_ms,
					.deliveries_max = c->deliveries_max,
					.locks_max = c->locks_max,
					.may_renew = c->may_renew,
					.has_dead_letters = c->dead_letter_topic.n > 0 };
}

void leader_apply_conf(struct share_leader *l)
{
	struct delivery_rules rules;

	l->conf = share_conf_resolve(l->home->shard, l->group);
	leader_mark_due(l); /* a load may have waited for this image */
	if (!leader_has_state(l))
		return;
	rules = make_rules(&l->conf);
	deliveries_set_rules(&l->deliveries, &rules);
	if (l->home->shard->broker->object_store) /* the image has the start of a remote log */
		deliveries_set_log_start(&l->deliveries, partition_get_start(l->partition));
}

/* ---- loading --------------------------------------------------------------------------------- */

/* `latest` is taken now, so that records which arrive during the load are delivered.  A new
 * leader's high watermark may still be behind that of its predecessor. */
void leader_begin_load(struct share_leader *l)
{
	const struct replica *r = &l->partition->replica;

	l->stage = r->leader_epoch > 0 ? STAGE_SUMMARIZE : STAGE_READ;
	l->former_epoch = -1;
	l->load = ++l->home->n_loads;
	l->began_wall_ms = env_wall_ms(l->home->shard->env);
	l->latest_offset = leader_get_bound(l);
	if (l->latest_offset == r->high_watermark)
		l->latest_offset = i64_max(l->latest_offset, r->epoch_start);
	leader_mark_due(l);
}

void leader_drop_state(struct share_leader *l)
{
	if (l->is_busy)
		share_state_cancel(&l->op);
	l->is_busy = false;
	LIST_FOR (job, &l->dead_letters, struct dead_letter_job, node) {
		dead_letters_cancel(&job->op);
		mem_free(job);
	}
	list_init(&l->dead_letters);
	l->n_dead_letter_ops = 0;
	l->n_dead_letters = 0;
	deliveries_fini(&l->deliveries);
	l->stage = STAGE_SUMMARIZE;
}

/* Offsets were reset, or the group was deleted.  Waiting consumers get the new state. */
static void reload(struct share_leader *l)
{
	static const char message[] = "the offsets of the share group were reset or deleted";

	log_info("share", "the stored state has changed; loading it again",
		 F_STR("group", l->group), F_Z("partition", l->partition->dir_name));
	calls_complete(&l->acks_writing, KERR_NOT_LEADER_OR_FOLLOWER, message);
	calls_complete(&l->acks_queued, KERR_NOT_LEADER_OR_FOLLOWER, message);
	leader_withdraw_unconfirmed(l, KERR_NONE, NULL);
	leader_drop_state(l);
	leader_begin_load(l);
}

static enum err resolve_start(struct share_leader *l, int64_t *start)
{
	const struct partition *p = l->partition;
	int64_t since_ms = l->began_wall_ms - l->conf.reset_duration_ms;
	struct plog_time found = { .offset = -1 };
	enum err e = ERR_OK;

	if (l->conf.reset == SHARE_RESET_BY_DURATION)
		e = remote_lookup_find_time(p, &l->start_search, i64_max(since_ms, 0),
					    p->replica.log_end, &found);
	if (e != ERR_PENDING)
		l->start_search = (struct time_search){ 0 };
	if (l->conf.reset == SHARE_RESET_EARLIEST)
		found.offset = partition_get_start(p);
	*start = i64_max(found.offset >= 0 ? found.offset : l->latest_offset,
			 partition_get_start(p));
	return e;
}

/* Returns the newest leader epoch whose records the stored state can know, or -1 if any may be.
 * That is the stored epoch, with two exceptions, each of which ends with a jump of the epochs. */
static int32_t find_newest_known_epoch(const struct share_leader *l)
{
	const struct partition *p = l->partition;
	int32_t stored = l->former_epoch, present = p->replica.leader_epoch, newest = stored;
	int32_t adopted = history_find_adoption_epoch(p->shard->image,
						      get_metadata(l)->adoption_epoch, present);

	/* Kafka stores progress under an older epoch, and a reset under 0. */
	if (stored >= 0 && adopted > 0 && stored <= adopted - HISTORY_RECOVERY_EPOCHS)
		newest = adopted - HISTORY_RECOVERY_EPOCHS;
	/* A start offset among copied records has the epoch of the last cut, or none. */
	if (p->mirroring.was_copy && stored <= log_cuts_get_epoch(&get_metadata(l)->cuts) &&
	    (stored >= 0 || l->op.start_offset <= p->mirroring.copied_end))
		newest = i32_max(newest, present - MIRROR_EPOCH_JUMP);
	return newest;
}

/* A leader's disk may have been rolled back without a trace, so that there is no cut.  Returns
 * where the records that the stored state can know end in the log, or -1 if nothing shows that. */
static int64_t find_former_end(const struct share_leader *l)
{
	const struct partition *p = l->partition;
	int32_t epoch = find_newest_known_epoch(l);

	if (epoch < 0 || epoch >= p->replica.leader_epoch || p->mirroring.is_copy)
		return -1;
	return partition_find_epoch_end(p, epoch).start_offset;
}

/* Returns the offset from which the log may have other records than the stored state knows.
 *
 * Earlier releases recorded no cut for an election, so the log's epochs have to tell.  Without such
 * an election the former epoch counts only in an inspection, which fails if a write of a later one
 * has arrived since the summary.  Kafka also stores epoch 0 with a reset, so that epoch counts only
 * after an accepted loss. */
static int64_t find_valid_end(const struct share_leader *l)
{
	const struct partition *p = l->partition;
	const struct image_partition *now = get_metadata(l);
	int32_t known_epoch = i32_max(l->former_epoch, log_cuts_get_epoch(&now->cuts));
	int64_t former_end = l->stage == STAGE_INSPECT ? find_former_end(l) : -1;
	struct epoch_entry end = { .start_offset = -1 };

	if (l->former_epoch >= 0 && now->loss_epoch > known_epoch)
		end = partition_find_epoch_end(p, l->former_epoch);
	else if (l->former_epoch > 0 && now->unverified_epoch > known_epoch)
		end = partition_find_epoch_end(p, now->unverified_epoch - 1);
	if (former_end >= 0 && (end.start_offset < 0 || former_end < end.start_offset))
		end.start_offset = former_end;
	return mirror_lower_position(now, l->former_epoch,
				     end.start_offset < 0 ? p->replica.log_end : end.start_offset);
}

static bool is_state_ahead(const struct share_leader *l)
{
	const struct share_state_op *op = &l->op;
	int64_t valid_end = find_valid_end(l);

	return op->start_offset > valid_end ||
	       (op->n_ranges > 0 && op->ranges[op->n_ranges - 1].last >= valid_end);
}

static void load_ranges(struct share_leader *l, const struct delivery_rules *rules)
{
	struct stored_deliveries stored = { l->op.start_offset, l->op.ranges, l->op.n_ranges, 0 };
	int64_t valid_end = find_valid_end(l);

	l->stage = STAGE_READY;
	if (!deliveries_load(&l->deliveries, rules, &stored, valid_end))
		return;
	log_warn("share",
		 "the share group is ahead of the log, which was truncated or restored; it "
		 "continues where the lost records began",
		 F_STR("group", l->group), F_Z("partition", l->partition->dir_name),
		 F_I64("start_offset", stored.start_offset), F_I64("offset", valid_end));
	l->state_epoch++; /* a reset needs a new one, which also fences delayed writes */
	l->stage = STAGE_REWIND;
}

static void finish_read(struct share_leader *l)
{
	struct delivery_rules rules = make_rules(&l->conf);
	int64_t start;
	enum err e;

	/* A reset between the two operations makes the former leader epoch meaningless.  An
	 * inspection that no cut has fenced has even stored it with the new state. */
	if (l->op.state_epoch != l->state_epoch && l->stage == STAGE_INSPECT &&
	    find_former_end(l) >= 0) {
		l->former_epoch = log_cuts_get_epoch(&get_metadata(l)->cuts);
		l->state_epoch = l->op.state_epoch;
		l->stage = STAGE_READ;
		return;
	}
	if (l->op.state_epoch != l->state_epoch && get_metadata(l)->cuts.n > 0) {
		l->stage = STAGE_SUMMARIZE;
		return;
	}
	if (l->stage == STAGE_INSPECT && !is_state_ahead(l)) {
		l->stage = STAGE_READ;
		return;
	}
	if (l->op.state_epoch != l->state_epoch)
		l->former_epoch = -1;
	l->state_epoch = l->op.state_epoch;
	l->checks_passed = l->checks_begun;
	if (l->op.start_offset >= 0) {
		load_ranges(l, &rules);
	} else if ((e = resolve_start(l, &start)) == ERR_OK) {
		deliveries_init(&l->deliveries, &rules, start);
		l->stage = STAGE_STORE_START;
	} else if (e == ERR_PENDING && leader_wait_for_disk(l) == KERR_NONE) {
		return; /* the state is read again then */
	} else {
		leader_close(l, KERR_KAFKA_STORAGE_ERROR,
			     "the log cannot be searched for share.auto.offset.reset");
		return;
	}
	deliveries_set_log_start(&l->deliveries, partition_get_start(l->partition));
}

/* ---- checking -------------------------------------------------------------------------------- */

uint64_t leader_request_check(struct share_leader *l)
{
	l->checks_wanted = l->checks_begun + 1;
	leader_mark_due(l);
	return l->checks_wanted;
}

/* A consumer can leave the group, and return after a reset, without ending its session. */
void leader_check_if_old(struct share_leader *l)
{
	if (l->stage == STAGE_READY && !l->is_busy &&
	    get_now_ms(l) - l->confirmed_ms >= CHECK_INTERVAL_MS)
		leader_request_check(l);
}

static void close_fenced(struct share_leader *l)
{
	log_info("share", "a newer leader has loaded the share partition", F_STR("group", l->group),
		 F_Z("partition", l->partition->dir_name),
		 F_I64("leader_epoch", l->partition->replica.leader_epoch));
	leader_close(l, KERR_NOT_LEADER_OR_FOLLOWER,
		     "a newer leader has loaded the share partition");
}

/* The summary does not say where the finished records above the start offset are. */
static bool needs_inspection(const struct share_leader *l)
{
	int64_t former_end = find_former_end(l);

	return log_cuts_get_epoch(&get_metadata(l)->cuts) > i32_max(l->former_epoch, 0) ||
	       (former_end >= 0 && (l->op.start_offset > former_end || l->op.n_complete > 0));
}

/* A group that 0.3.0 created again may have the same state epoch, but not our leader epoch. */
static void finish_summary(struct share_leader *l)
{
	const struct share_state_op *op = &l->op;

	if (l->stage == STAGE_SUMMARIZE) {
		l->former_epoch = op->leader_epoch;
		l->state_epoch = op->state_epoch;
		l->stage = needs_inspection(l) ? STAGE_INSPECT : STAGE_READ;
	} else if (op->leader_epoch > l->partition->replica.leader_epoch) {
		close_fenced(l);
	} else if (op->state_epoch != l->state_epoch || op->leader_epoch < l->read_epoch ||
		   op->start_offset < deliveries_start(&l->deliveries)) {
		reload(l);
	} else {
		l->checks_passed = l->checks_begun;
	}
}

/* ---- results --------------------------------------------------------------------------------- */

static void retry_later(struct share_leader *l)
{
	static const char message[] = "the share coordinator did not store the acknowledgement";

	if (l->n_failures == 0)
		log_warn("share", "the share coordinator is unavailable; deliveries are paused",
			 F_STR("group", l->group), F_Z("partition", l->partition->dir_name),
			 F_Z("error", kerr_name(l->op.error)));
	l->retry_ms = get_now_ms(l) + (RETRY_MS << l->n_failures);
	l->n_failures = i32_min(l->n_failures + 1, RETRY_DOUBLINGS_MAX);
	if (leader_has_state(l))
		deliveries_roll_back(&l->deliveries);
	leader_withdraw_unconfirmed(l, KERR_NONE, NULL);
	calls_complete(&l->acks_writing, KERR_COORDINATOR_NOT_AVAILABLE, message);
	calls_complete(&l->acks_queued, KERR_COORDINATOR_NOT_AVAILABLE, message);
}

static void handle_error(struct share_leader *l)
{
	enum kerr e = l->op.error;
	bool is_missing = e == KERR_INVALID_REQUEST || e == KERR_GROUP_ID_NOT_FOUND;

	if (e == KERR_FENCED_LEADER_EPOCH)
		close_fenced(l);
	else if (leader_has_state(l) && (is_missing || e == KERR_FENCED_STATE_EPOCH))
		reload(l);
	else if (is_missing)
		leader_close(l, KERR_UNKNOWN_TOPIC_OR_PARTITION,
			     "the share group has no state for this partition: join the group with "
			     "a subscription to the topic");
	else
		retry_later(l);
}

static void finish_write(struct share_leader *l)
{
	deliveries_commit_write(&l->deliveries);
	l->stage = STAGE_READY;
	calls_complete(&l->acks_writing, KERR_NONE, NULL);
}

static void on_state_done(struct share_state_op *op)
{
	struct share_leader *l = CONTAINER_OF(op, struct share_leader, op);

	l->is_busy = false;
	leader_mark_due(l);
	if (op->error) {
		handle_error(l);
		return;
	}
	l->confirmed_ms = get_now_ms(l);
	/* A coordinator that can be read may still be unable to write. */
	if (op->verb != SHARE_STATE_SUMMARIZE || !l->deliveries.needs_write)
		l->n_failures = 0;
	if (op->verb == SHARE_STATE_READ || op->verb == SHARE_STATE_WRITE)
		leader_note_stored(l);
	switch (op->verb) {
	case SHARE_STATE_SUMMARIZE: finish_summary(l); break;
	case SHARE_STATE_READ: finish_read(l); break;
	case SHARE_STATE_INITIALIZE: l->stage = STAGE_STORE_START; break;
	case SHARE_STATE_WRITE: finish_write(l); break;
	case SHARE_STATE_DELETE: UNREACHABLE();
	}
}

/* ---- sending --------------------------------------------------------------------------------- */

static void begin_write(struct share_leader *l)
{
	struct stored_deliveries w = deliveries_begin_write(&l->deliveries);

	l->op.start_offset = w.start_offset;
	l->op.n_complete = w.n_complete;
	l->op.ranges = w.ranges;
	l->op.n_ranges = w.n_ranges;
	LIST_FOR (ack, &l->acks_queued, struct share_op, waiting) {
		list_remove(&ack->waiting);
		list_push_back(&l->acks_writing, &ack->waiting);
	}
}

static void send_op(struct share_leader *l, enum share_state_verb verb)
{
	const struct partition *p = l->partition;

	l->op = (struct share_state_op){ .verb = verb,
					 .group = l->group,
					 .topic_id = p->topic_id,
					 .partition = p->number,
					 .state_epoch = l->state_epoch,
					 .leader_epoch = p->replica.leader_epoch,
					 .done = on_state_done };
	if (verb == SHARE_STATE_WRITE)
		begin_write(l);
	else if (verb == SHARE_STATE_INITIALIZE)
		l->op.start_offset = deliveries_start(&l->deliveries);
	else
		l->checks_begun++;
	if (verb == SHARE_STATE_READ)
		l->read_epoch = p->replica.leader_epoch;
	l->op_sent_us = env_mono_us(p->shard->env);
	/* With our epoch, the state would look current to the next leader if the rewind fails. */
	if (l->stage == STAGE_INSPECT)
		l->op.leader_epoch = i32_max(l->former_epoch, 0);
	l->is_busy = true;
	share_state_send(p->shard, &l->op);
}

/* Writes and checks alternate when both are wanted.  After a long silence the check comes first,
 * because a group that 0.3.0 created again would accept the write.  Waiting dead letters keep the
 * share partition loaded without consumers, so they have to notice a reset or deletion too. */
static void send_when_ready(struct share_leader *l)
{
	int64_t silence_ms = get_now_ms(l) - l->confirmed_ms;
	bool wants_check = l->checks_wanted > l->checks_passed || l->n_failures > 0 ||
			   (l->n_dead_letter_ops > 0 && silence_ms >= CHECK_INTERVAL_MS);
	bool is_old = silence_ms >= 2 * (int64_t)CHECK_INTERVAL_MS;
	bool checks_first = is_old || (wants_check && l->op.verb == SHARE_STATE_WRITE);
	bool wants_write = l->deliveries.needs_write || !list_empty(&l->unconfirmed);

	if (wants_write && !checks_first)
		send_op(l, SHARE_STATE_WRITE);
	else if (wants_write || wants_check)
		send_op(l, SHARE_STATE_SUMMARIZE);
}

static void send_for_stage(struct share_leader *l)
{
	if (!leader_has_state(l) && get_metadata(l)->is_recovering)
		return; /* the cut of an unclean election is not recorded yet */
	if (!leader_has_state(l) && l->waiter.resume)
		return;
	switch (l->stage) {
	case STAGE_SUMMARIZE: send_op(l, SHARE_STATE_SUMMARIZE); break;
	case STAGE_INSPECT:
	case STAGE_READ: send_op(l, SHARE_STATE_READ); break;
	case STAGE_REWIND: send_op(l, SHARE_STATE_INITIALIZE); break;
	case STAGE_STORE_START: send_op(l, SHARE_STATE_WRITE); break;
	case STAGE_READY: send_when_ready(l); break;
	}
}

static void on_dead_letters_done(struct dead_letter_op *op)
{
	struct dead_letter_job *job = CONTAINER_OF(op, struct dead_letter_job, op);
	struct share_leader *l = job->leader;

	deliveries_finish_dead_letters(&l->deliveries, op->first, op->last);
	l->n_dead_letters += op->n_written;
	l->n_dead_letter_ops--;
	list_remove(&job->node);
	mem_free(job);
	leader_mark_due(l);
}

static void send_dead_letters(struct share_leader *l)
{
	const struct record_run *r;

	while (l->stage == STAGE_READY && l->n_dead_letter_ops < DEAD_LETTER_OPS_MAX &&
	       (r = deliveries_take_dead_letters(&l->deliveries))) {
		struct dead_letter_job *job = mem_alloc(sizeof(*job));

		job->op = (struct dead_letter_op){
			.source = l->partition,
			.group = l->group,
			.first = r->first,
			.last = r->last,
			.delivery_count = r->delivery_count,
			.cause = r->is_rejected ? DEAD_LETTER_REJECTED : DEAD_LETTER_EXHAUSTED,
			.done = on_dead_letters_done,
		};
		job->leader = l;
		list_push_back(&l->dead_letters, &job->node);
		l->n_dead_letter_ops++;
		dead_letters_write(&job->op);
	}
}

void leader_send_next(struct share_leader *l)
{
	if (!l->is_busy && get_now_ms(l) >= l->retry_ms)
		send_for_stage(l);
	send_dead_letters(l);
}

bool leader_has_work(const struct share_leader *l)
{
	return l->is_busy || l->deliveries.needs_write || l->deliveries.n_archiving > 0 ||
	       !list_empty(&l->unconfirmed);
}
