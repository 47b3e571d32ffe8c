/* share_job.c - see share_job.h.
 *
 * An operation that timed out may still take effect later.  Every round of initializations
 * therefore has a new, committed state epoch, with which the share coordinator rejects those of
 * earlier rounds.  A deletion names the epoch of the state that it is meant for. */
#include "broker/coord/group/share_job.h"

#include "broker/coord/share/share_conf.h"
#include "broker/coord/share/state_client.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/audit/audit.h"
#include "common/base/log.h"

#define EPOCH_FLOOR_LIMIT (1 << 30) /* leaves room for the epochs that follow */

struct item {
	struct share_state_op op; /* its error stays for the rest of the job */
	struct coord_share_job *job;
	int64_t start_offset;
	int16_t *error_code;
	bool is_kept; /* it has progress, and is not initialized again */
};
struct coord_share_job {
	enum coord_share_job_kind kind;
	struct coord_group *group;
	struct coord_request *request; /* NULL: there is none, or it has timed out */
	struct list waiting;           /* struct coord_request */
	struct item *items;
	int32_t n_items, n_pending;
	int32_t state_epoch;
	void (*next)(struct coord_share_job *); /* after the operations in flight */
	coord_share_job_filter *filter;
	bool needs_empty_group, is_late;
};

static struct share_group *get_core(const struct coord_share_job *job)
{
	return share_of(job->group)->core;
}

static const struct image *get_image(const struct coord_share_job *job)
{
	return job->group->at->p->shard->image;
}

struct coord_share_job *coord_share_job_new(struct coord_group *g, enum coord_share_job_kind kind,
					    struct coord_request *request)
{
	struct coord_share_job *job = mem_alloc(sizeof(*job));

	ASSERT(!share_of(g)->job);
	*job = (struct coord_share_job){
		.kind = kind, .group = g, .request = request, .needs_empty_group = request != NULL
	};
	job->items = mem_alloc(sizeof(*job->items));
	list_init(&job->waiting);
	return share_of(g)->job = job;
}

void coord_share_job_add_partition(struct coord_share_job *job, struct uuid topic,
				   int32_t partition, int64_t start_offset, int16_t *error_code)
{
	int32_t n = job->n_items++;

	if ((n & (n - 1)) == 0) /* full at every power of two */
		job->items = mem_grow(job->items, sizeof(*job->items) * (size_t)i32_max(2 * n, 1));
	job->items[n] = (struct item){
		.op = { .group = job->group->id, .topic_id = topic, .partition = partition },
		.job = job,
		.start_offset = start_offset,
	};
	job->items[n].error_code = error_code;
}

/* Kafka's record of a deleting topic has no partitions, so those of the metadata count too. */
void coord_share_job_add_deletion(struct coord_share_job *job, struct share_group_entry *t,
				  int16_t *error_code)
{
	int32_t n = i32_max(i32_max(t->n_stages, t->n_partitions), 1);

	if (!t->is_deleting)
		share_group_begin_deletion(get_core(job), t);
	for (int32_t p = 0; p < n; p++)
		coord_share_job_add_partition(job, t->id, p, -1, error_code);
}

void coord_share_job_set_filter(struct coord_share_job *job, coord_share_job_filter *filter)
{
	job->filter = filter;
}

/* ---- the end of a job ------------------------------------------------------------------------ */

bool coord_share_job_delays(struct coord_group *g, struct coord_request *a, bool is_join)
{
	struct coord_share_job *job = share_of(g)->job;

	if (!job || (is_join && !job->needs_empty_group))
		return false;
	if (job->is_late)
		coord_respond(a, KERR_COORDINATOR_NOT_AVAILABLE);
	else
		list_push_back(&job->waiting, &a->node);
	return true;
}

static void fail_requests(struct coord_share_job *job, enum kerr e)
{
	struct coord_request *request = job->request;

	job->is_late = true;
	job->request = NULL;
	coord_respond_all(&job->waiting, e);
	if (request)
		coord_respond(request, e);
}

void coord_share_job_time_out(struct coord_group *g)
{
	fail_requests(share_of(g)->job, KERR_COORDINATOR_NOT_AVAILABLE);
}

static void free_job(struct coord_share_job *job)
{
	mem_free(job->items);
	mem_free(job);
}

void coord_share_job_cancel(struct coord_group *g)
{
	struct coord_share_job *job = share_of(g)->job;

	if (!job)
		return;
	for (struct item *item = job->items; item < job->items + job->n_items; item++)
		if (item->op.pending)
			share_state_cancel(&item->op);
	fail_requests(job, KERR_NOT_COORDINATOR);
	share_of(g)->job = NULL;
	free_job(job);
}

static const struct item *find_failure(const struct coord_share_job *job)
{
	for (struct item *item = job->items; item < job->items + job->n_items; item++)
		if (item->op.error != KERR_NONE)
			return item;
	return NULL;
}

/* Only a failure that has lasted for several attempts is a warning. */
static void log_failure(const struct coord_share_job *job, const struct item *failed)
{
	log_warn_if(job->request || share_of(job->group)->backoff_ms > 500, "share",
		    job->kind == SHARE_JOB_RESET  ? "the start offsets could not be reset"
		    : job->kind == SHARE_JOB_COPY ? "mirrored start offsets could not be stored"
		    : job->kind == SHARE_JOB_INITIALIZE
			    ? "share partitions could not be initialized; retrying"
			    : "share partitions could not be deleted; retrying",
		    F_STR("group", job->group->id), F_UUID("topic_id", failed->op.topic_id),
		    F_Z("error", kerr_name(failed->op.error)));
}

/* `e` is the outcome of the job's last write. */
static void finish_job(struct coord_group *g, enum kerr e)
{
	struct coord_share_job *job = share_of(g)->job;
	const struct item *failed = find_failure(job);
	struct coord *c = g->at;
	struct coord_request *a;

	if (c->state == COORD_GONE) {
		coord_share_job_cancel(g);
		return;
	}
	share_of(g)->job = NULL;
	if (failed)
		log_failure(job, failed);
	coord_share_set_retry(g, failed ? failed->op.error : e);
	if (job->kind == SHARE_JOB_DELETE_GROUP && !failed && e == KERR_NONE) {
		log_info("share", "group deleted", F_STR("group", g->id));
		coord_group_clear(g);
		coord_group_drop_if_unused(g);
	}
	for (struct item *item = job->items; item < job->items + job->n_items; item++)
		if (job->request && item->op.error != KERR_NONE)
			*item->error_code = (int16_t)item->op.error;
	while ((a = LIST_FIRST(&job->waiting, struct coord_request, node))) {
		list_remove(&a->node);
		a->work(c, a);
	}
	if (job->request)
		coord_respond(job->request, e);
	free_job(job);
}

/* ---- operations ------------------------------------------------------------------------------ */

/* Returns the first item after `first` that has another topic. */
static int32_t find_topic_end(const struct coord_share_job *job, int32_t first)
{
	int32_t end = first + 1;

	while (end < job->n_items &&
	       uuid_eq(job->items[end].op.topic_id, job->items[first].op.topic_id))
		end++;
	return end;
}

/* A topic that is initialized in part would start its other partitions at 0, like added ones. */
static void fail_whole_topics(struct coord_share_job *job)
{
	for (int32_t first = 0, end; first < job->n_items; first = end) {
		enum kerr e = KERR_NONE;

		end = find_topic_end(job, first);
		for (int32_t i = first; i < end && e == KERR_NONE; i++)
			e = job->items[i].op.error;
		for (int32_t i = first; i < end; i++)
			job->items[i].op.error = e;
	}
}

static bool is_deletion(const struct coord_share_job *job)
{
	return job->kind == SHARE_JOB_DELETE_TOPICS || job->kind == SHARE_JOB_DELETE_GROUP;
}

static void on_operation_done(struct share_state_op *op)
{
	struct coord_share_job *job = CONTAINER_OF(op, struct item, op)->job;

	if (is_deletion(job) && op->error == KERR_UNKNOWN_TOPIC_OR_PARTITION &&
	    !image_topic_by_id(get_image(job), op->topic_id))
		op->error = KERR_NONE;
	if (--job->n_pending > 0)
		return;
	fail_whole_topics(job);
	job->next(job);
}

/* Without the share coordinators' topic there is no state to summarize or to delete. */
static void send_operations(struct coord_share_job *job, enum share_state_verb verb,
			    void (*next)(struct coord_share_job *))
{
	bool is_needed =
		verb == SHARE_STATE_INITIALIZE || image_topic_named(get_image(job), SHARE_TOPIC);

	job->next = next;
	job->is_late = false;
	for (struct item *item = job->items; item < job->items + job->n_items; item++) {
		if (item->op.error != KERR_NONE || item->is_kept)
			continue;
		item->op.verb = verb;
		if (verb != SHARE_STATE_DELETE) /* that keeps the summary's */
			item->op.state_epoch = job->state_epoch;
		item->op.leader_epoch = item->op.n_complete = -1;
		item->op.start_offset = verb == SHARE_STATE_INITIALIZE ? item->start_offset : -1;
		item->op.done = on_operation_done;
		if (!is_needed)
			continue;
		job->n_pending++;
		share_state_send(job->group->at->p->shard, &item->op);
	}
	if (job->n_pending == 0)
		next(job);
}

/* ---- initializing and resetting -------------------------------------------------------------- */

static void confirm_partitions(struct coord_share_job *job)
{
	int32_t n = 0, n_kept = 0;

	for (struct item *item = job->items; item < job->items + job->n_items; item++) {
		if (item->op.error != KERR_NONE || (job->filter && item->is_kept))
			continue;
		share_group_confirm_state(get_core(job), item->op.topic_id, item->op.partition);
		n++;
		n_kept += item->is_kept;
	}
	if (n > 0 && job->kind != SHARE_JOB_COPY)
		log_info("share",
			 job->kind == SHARE_JOB_RESET ? "start offsets reset"
						      : "share partitions initialized",
			 F_STR("group", job->group->id), F_I64("partitions", n),
			 F_I64("with_progress", n_kept));
	coord_share_save(job->group, NULL, finish_job);
}

static void initialize_partitions(struct coord_group *g, enum kerr e)
{
	if (e == KERR_NONE)
		send_operations(share_of(g)->job, SHARE_STATE_INITIALIZE, confirm_partitions);
	else
		finish_job(g, e);
}

/* State that only an earlier round has written is initialized again, to fence the other rounds. */
static bool has_progress(const struct item *summary)
{
	return summary->op.start_offset >= 0 &&
	       (summary->op.start_offset != summary->start_offset || summary->op.n_complete > 0);
}

/* All partitions of an undeleted topic are initializing, so only the stored progress shows that the
 * topic is not new to the group, and that a partition without state was added to it. */
static void start_added_partitions_at_zero(struct coord_share_job *job)
{
	for (int32_t first = 0, end; first < job->n_items; first = end) {
		bool is_known = false;

		end = find_topic_end(job, first);
		for (int32_t i = first; i < end; i++)
			is_known |= has_progress(&job->items[i]);
		for (int32_t i = first; is_known && i < end; i++)
			if (job->items[i].op.state_epoch <= 0 && job->items[i].op.start_offset < 0)
				job->items[i].start_offset = 0;
	}
}

/* A deleted group leaves no epoch behind, and its last writes may still arrive.  A new group of
 * that name must not repeat the epoch, or it would accept them and skip records.  The coordinator's
 * log outlives both groups and grows faster than their epochs. */
static int32_t get_epoch_floor(const struct coord_share_job *job)
{
	return (int32_t)(coord_get_next_offset(job->group->at) % EPOCH_FLOOR_LIMIT);
}

/* A leader that rewinds its share partition takes the epoch behind the stored one, so that epoch is
 * skipped: an initialization that repeats the stored epoch has no effect. */
static void choose_state_epoch(struct coord_share_job *job)
{
	int32_t highest = -1;

	if (job->kind == SHARE_JOB_INITIALIZE)
		start_added_partitions_at_zero(job);
	for (struct item *item = job->items; item < job->items + job->n_items; item++) {
		const struct image_topic *t = image_topic_by_id(get_image(job), item->op.topic_id);

		if (!t)
			item->op.error = KERR_UNKNOWN_TOPIC_OR_PARTITION;
		if (item->op.error != KERR_NONE)
			continue;
		if (job->filter &&
		    !job->filter(job->request, (int32_t)(item - job->items), &item->op)) {
			item->is_kept = true;
			continue;
		}
		if (job->kind == SHARE_JOB_RESET && job->request && job->request->audit)
			audit_add_offset(job->request->audit,
					 (struct audit_offset){ .topic = t->name,
								.topic_id = t->id,
								.partition = item->op.partition,
								.from = item->op.start_offset,
								.to = item->start_offset,
								.error = item->error_code });
		share_group_request_state(get_core(job), t, item->op.partition);
		item->is_kept = job->kind == SHARE_JOB_INITIALIZE && has_progress(item);
		if (!item->is_kept)
			highest = i32_max(highest, i32_max(item->op.state_epoch, 0));
	}
	if (highest > 0 && highest < INT32_MAX)
		highest++;
	if (highest >= 0)
		job->state_epoch = share_group_raise_epoch(get_core(job),
							   i32_max(highest, get_epoch_floor(job)));
	coord_share_save(job->group, NULL, initialize_partitions);
}

/* ---- deleting -------------------------------------------------------------------------------- */

static void end_group(struct coord_group *g, enum kerr e)
{
	if (e == KERR_NONE && !find_failure(share_of(g)->job))
		coord_share_save_tombstones(g, finish_job);
	else
		finish_job(g, e);
}

static void forget_topics(struct coord_share_job *job)
{
	for (struct item *item = job->items; item < job->items + job->n_items; item++)
		if (item->op.error == KERR_NONE)
			share_group_end_deletion(get_core(job), item->op.topic_id);
	coord_share_save(job->group, NULL,
			 job->kind == SHARE_JOB_DELETE_GROUP ? end_group : finish_job);
}

static void delete_partitions(struct coord_group *g, enum kerr e)
{
	if (e == KERR_NONE)
		send_operations(share_of(g)->job, SHARE_STATE_DELETE, forget_topics);
	else
		finish_job(g, e);
}

/* A deposed coordinator may have read the epochs of its successor's state.  It cannot commit a
 * write after that, so the record is written again. */
static void confirm_deletion(struct coord_share_job *job)
{
	for (int32_t i = 0; i < job->n_items; i = find_topic_end(job, i)) {
		struct share_group_entry *t =
			share_group_find_topic(get_core(job), job->items[i].op.topic_id);

		if (t && t->is_deleting && job->items[i].op.error == KERR_NONE)
			share_group_begin_deletion(get_core(job), t);
	}
	coord_share_save(job->group, NULL, delete_partitions);
}

static void read_epochs(struct coord_group *g, enum kerr e)
{
	if (e == KERR_NONE)
		send_operations(share_of(g)->job, SHARE_STATE_SUMMARIZE, confirm_deletion);
	else
		finish_job(g, e);
}

/* ---- starting -------------------------------------------------------------------------------- */

void coord_share_job_run(struct coord_share_job *job)
{
	if (!is_deletion(job))
		send_operations(job, SHARE_STATE_SUMMARIZE, choose_state_epoch);
	else
		coord_share_save(job->group, NULL, read_epochs);
}

void coord_share_delete_group(struct coord_group *g, struct coord_request *a, int16_t *error_code)
{
	const struct share_group *core = share_of(g)->core;
	struct coord_share_job *job;

	if (coord_share_job_delays(g, a, false))
		return;
	job = coord_share_job_new(g, SHARE_JOB_DELETE_GROUP, a);
	for (int32_t i = 0; i < core->n_topics; i++)
		if (share_group_has_state(core->topics[i]))
			coord_share_job_add_deletion(job, core->topics[i], error_code);
	coord_share_job_run(job);
}

/* Partitions that were added to a topic of the group start at 0, so that none of their records is
 * skipped.  In a topic that is new to the group, share.auto.offset.reset decides. */
static void add_initializing(struct coord_share_job *job, const struct share_group_entry *t)
{
	for (int32_t p = 0; p < i32_min(t->n_stages, t->n_partitions); p++)
		if (t->stages[p] == SHARE_STAGE_INITIALIZING)
			coord_share_job_add_partition(job, t->id, p, t->n_initialized > 0 ? 0 : -1,
						      NULL);
}

void coord_share_job_start_due(struct coord_group *g)
{
	struct coord_share *share = share_of(g);
	struct share_group *core = share->core;
	bool must_delete = false, must_initialize = false;
	struct coord_share_job *job;

	if (share->job || !core->has_state_work || env_mono_ms(g->at->env) < share->retry_ms)
		return;
	for (int32_t i = 0; i < core->n_topics; i++) {
		const struct share_group_entry *t = core->topics[i];

		must_delete |= t && t->is_deleting;
		must_initialize |= t && t->n_initializing > 0 && t->n_partitions > 0;
	}
	core->has_state_work = must_delete || must_initialize;
	if (!core->has_state_work)
		return;
	if (!share_conf_resolve(g->at->p->shard, g->id).is_enabled) {
		coord_share_set_retry(g, KERR_UNSUPPORTED_VERSION);
		return;
	}
	share->was_deleting = must_delete && !(must_initialize && share->was_deleting);
	job = coord_share_job_new(
		g, share->was_deleting ? SHARE_JOB_DELETE_TOPICS : SHARE_JOB_INITIALIZE, NULL);
	for (int32_t i = 0; i < core->n_topics; i++) {
		struct share_group_entry *t = core->topics[i];

		if (t && t->is_deleting && share->was_deleting)
			coord_share_job_add_deletion(job, t, NULL);
		else if (t && !share->was_deleting)
			add_initializing(job, t);
	}
	coord_share_job_run(job);
}
