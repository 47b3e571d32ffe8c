/* task_transfer.c - a task's jobs.
 *
 *   slot -> BEGIN -> the image shows its id -> job -> COMMIT -> the image shows the object
 *   slot -> job -> FORGET -> the image lacks the garbage
 *
 * An id is written to by one job only, because a failed request may still complete. */
#include <stdatomic.h>
#include <stdio.h>

#include "broker/shard/partition/discard_objects.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tier/store_monitor.h"
#include "broker/shard/tier/task_priv.h"
#include "common/base/log.h"

#define UPLOAD_TIME_MIN_MS 5000

/* ---- uploads --------------------------------------------------------------------------------- */

static void release_upload(struct tier_task *t)
{
	if (t->upload && t->upload->has_used_store)
		t->state.nonce = 0;
	upload_free(t->upload);
	t->upload = NULL;
	cold_read_cancel(&t->disk_waiter);
	task_release_slot(t, WORK_SEGMENT);
	task_release_slot(t, WORK_CHECKPOINT);
}

void task_cancel_upload(struct tier_task *t)
{
	if (t->is_uploading)
		atomic_store(&t->upload->is_cancelled, true);
	else
		release_upload(t);
}

static void note_read_failure(struct tier_task *t, int64_t offset, enum err e)
{
	char why[STORE_WHY_BYTES];

	tier_note_failure(&t->state.reads, env_mono_ms(t->shard->env));
	if (!e || plog_is_shortage(e))
		return;
	(void)!scrubbing_suspect(t->p, offset);
	(void)snprintf(why, sizeof(why),
		       "the local segment with offset %lld is damaged or unreadable (%s); uploads "
		       "go on when it is repaired or trimmed, or another replica leads",
		       (long long)offset, err_text(e));
	store_monitor_note_result(
		t->shard, &(struct store_result){
				  .use = STORE_UPLOAD, .partition = t->p, .error = e, .why = why });
}

static void note_upload_result(struct tier_task *t, const struct upload *u)
{
	if (u->is_log_error) {
		note_read_failure(t, u->span.first_offset, u->error);
		return;
	}
	store_monitor_note_result(t->shard,
				  &(struct store_result){ STORE_UPLOAD, t->p, u->object.id,
							  u->span.n, u->error, u->why });
	if (u->error) {
		tier_note_failure(&t->state.uploads, env_mono_ms(t->shard->env));
		t->shard->tier_tasks->is_store_failing = true;
	} else if (u->n_omitted_txns > 0) {
		log_warn("tier",
			 "too many transactions span the remote log's end: if the local log is "
			 "lost, some of their markers cannot be written again",
			 F_Z("topic", u->index.topic), F_I64("partition", t->partition),
			 F_I64("omitted", (int64_t)u->n_omitted_txns));
	}
}

static void on_uploaded(struct job *job)
{
	struct upload *u = CONTAINER_OF(job, struct upload, job);
	struct tier_task *t = u->owner;
	bool is_cancelled = atomic_load(&u->is_cancelled) || u->error == ERR_CLOSED;

	t->is_uploading = false;
	if (!is_cancelled)
		note_upload_result(t, u);
	if (is_cancelled || u->error)
		release_upload(t);
	task_schedule(t);
}

static void resume_upload(struct disk_waiter *w)
{
	task_schedule(CONTAINER_OF(w, struct tier_task, disk_waiter));
}

static bool find_records(struct tier_task *t, int64_t offset, struct plog_read *span)
{
	bool is_stalled = cold_read_check_wait(t->p) != KERR_NONE;
	enum err e = is_stalled ? ERR_PENDING : upload_find_span(t->p, offset, span);

	cold_read_cancel(&t->disk_waiter);
	if (!e && span->n > 0)
		return true;
	if (e == ERR_PENDING && !is_stalled) {
		cold_read_wait(t->p, &t->disk_waiter, resume_upload);
	} else {
		note_read_failure(t, offset, e);
		release_upload(t);
	}
	return false;
}

/* A replaced leader may not know that its upload was abandoned, and must not write after the
 * garbage was deleted.  The other half of that time is for the store. */
static int64_t get_upload_time(const struct tier_facts *f)
{
	return i64_max(f->abandoned_ms / 2, UPLOAD_TIME_MIN_MS);
}

static void start_upload(struct tier_task *t, const struct tier_facts *f, enum task_work kind)
{
	struct broker *b = t->shard->broker;
	struct plog_read span = { 0 };
	struct upload *u;

	if (kind == WORK_SEGMENT && !find_records(t, f->remote->end, &span))
		return;
	u = t->upload = upload_new(t->shard, f);
	if (kind == WORK_SEGMENT) {
		upload_add_records(u, f, t->p, &span);
		throttle_take(&b->upload_throttle, b->conf->tier.upload_rate,
			      env_mono_us(t->shard->env), span.n);
	}
	u->owner = t;
	u->deadline_ms = t->begun_ms + get_upload_time(f);
	u->job.done = on_uploaded;
	t->is_uploading = true;
	env_submit(t->shard->env, &u->job);
}

static uint64_t get_newest_id(const struct remote_log *r)
{
	if (r->checkpoint_id != 0 || r->n_segments == 0)
		return r->checkpoint_id;
	return remote_log_get_segment(r, r->n_segments - 1).id;
}

static void check_upload(struct tier_task *t, const struct tier_facts *f)
{
	const struct upload *u = t->upload;

	if (u && u->object.id != f->remote->upload_id) {
		if (u->object.id == get_newest_id(f->remote))
			tier_note_commit(&t->state, f, u->needed_from);
		task_cancel_upload(t);
	} else if (!u && f->mono_ms - t->begun_ms > get_upload_time(f) / 2) {
		t->state.nonce = 0;
	}
}

void task_step_upload(struct tier_task *t, struct tier_facts *f)
{
	enum tier_upload plan;
	enum task_work kind;

	check_upload(t, f);
	if (t->upload) {
		f->is_uploaded = !t->is_uploading;
		return;
	}
	if ((plan = tier_plan_upload(&t->state, f)) == TIER_UPLOAD_NONE) {
		release_upload(t);
		return;
	}
	kind = plan == TIER_UPLOAD_SEGMENT ? WORK_SEGMENT : WORK_CHECKPOINT;
	task_release_slot(t, kind == WORK_SEGMENT ? WORK_CHECKPOINT : WORK_SEGMENT);
	f->has_upload_slot = task_take_slot(t, kind);
	if (f->has_upload_slot && tier_owns_upload(&t->state, f->remote))
		start_upload(t, f, kind);
}

/* ---- deletions ------------------------------------------------------------------------------- */

void task_drop_removal(struct tier_task *t)
{
	if (t->is_removing)
		return;
	mem_free(t->removal);
	t->removal = NULL;
	task_release_slot(t, WORK_DELETION);
}

static void on_removed(struct job *job)
{
	struct object_removal *r = CONTAINER_OF(job, struct object_removal, job);
	struct tier_task *t = r->owner;
	struct tier_tasks *all = t->shard->tier_tasks;
	int64_t now_ms = env_mono_ms(t->shard->env);

	t->is_removing = false;
	if (r->error != ERR_CLOSED)
		store_monitor_note_result(t->shard,
					  &(struct store_result){ STORE_DELETE, t->p, r->object.id,
								  0, r->error, r->why });
	if (r->n_removed > 0) {
		t->state.deletions.n_failures = 0;
	} else {
		tier_note_failure(&t->state.deletions, now_ms);
		all->next_deletion_ms = now_ms + all->tick_ms;
		task_drop_removal(t);
	}
	task_schedule(t);
}

static void start_removal(struct tier_task *t, const struct tier_facts *f, const uint64_t *ids,
			  int32_t n)
{
	const struct broker *b = t->shard->broker;
	struct object_removal *r = t->removal = mem_alloc(sizeof(*r));

	r->job.done = on_removed;
	r->owner = t;
	r->store = b->object_store;
	r->store_id = f->remote->store_id;
	r->object = (struct tier_object){ b->cluster_id, t->topic_id, t->partition, 0 };
	r->n = n;
	memcpy(r->ids, ids, (size_t)n * sizeof(*ids));
	if (discard_objects(t->shard, r, tier_get_topic_name(f), task_get_evidence(t)))
		task_drop_removal(t);
	else
		t->is_removing = true;
}

void task_step_deletion(struct tier_task *t, struct tier_facts *f)
{
	uint64_t ids[TIER_DELETE_BATCH];
	int32_t n;

	if (t->is_removing)
		return;
	if (t->removal) {
		f->has_deleted = remote_log_find_garbage(f->remote, t->removal->ids[0]) >= 0;
		if (f->has_deleted)
			return;
		task_drop_removal(t);
	}
	if ((n = tier_plan_deletion(&t->state, f, ids)) == 0)
		task_release_slot(t, WORK_DELETION);
	else if (task_take_slot(t, WORK_DELETION))
		start_removal(t, f, ids, n);
}
