/* persist.c - written by jobs from copies, so the shard goes on; a job that is back writes again if
 * the state has moved meanwhile.  A partition cannot be freed while one is under way (n_jobs). */
#include "broker/shard/partition/persist.h"

#include "broker/log/format/epoch_file.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist_now.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/epoch_list.h"

struct epochs_job {
	struct job job;
	struct partition *p;
	uint32_t version;
	enum err err;
	int32_t n;
	char dir[PARTITION_PATH_MAX];
	struct epoch_entry rows[];
};
struct producers_job {
	struct job job;
	struct list node; /* of the partition's saves; the first is under way */
	struct partition *p;
	struct producers_copy *copy;
	bool is_checksums_only;
	enum err err;
};

static void epochs_work(struct job *);
static void epochs_done(struct job *);
static void producers_work(struct job *);
static void producers_done(struct job *);

/* ---- leader epochs: one write at a time, the newest state each time -------------------------- */

void persist_begin_epoch(struct partition *p)
{
	bool was_saved = persist_is_saved(p);

	epoch_cache_assign(&p->epochs, p->replica.leader_epoch, p->replica.log_end);
	if (was_saved)
		p->epochs_deferred = p->epochs.version;
}

/* Skipped while a write is under way: epochs_done looks again. */
void persist_epochs(struct partition *p)
{
	struct epoch_list rows;
	struct epochs_job *j;

	if (persist_is_saved(p) || p->is_saving_epochs || p->is_swapping)
		return;
	rows = epoch_list_get(p);
	j = mem_alloc(sizeof(*j) + sizeof(j->rows[0]) * (size_t)rows.n);
	j->job = (struct job){ .work = epochs_work, .done = epochs_done, .lane = LANE_BULK };
	j->p = p;
	j->version = p->epochs.version;
	j->n = rows.n;
	for (int32_t i = 0; i < j->n; i++)
		j->rows[i] = rows.v[i];
	partition_path(p, j->dir);
	p->is_saving_epochs = true;
	p->epochs_saving_from = p->epochs.changed_from;
	p->epochs.changed_from = INT64_MAX;
	p->n_jobs++;
	partition_submit(p, &j->job);
}

static void epochs_work(struct job *job)
{
	struct epochs_job *j = CONTAINER_OF(job, struct epochs_job, job);

	j->err = epoch_file_write(job->home, j->dir, j->rows, j->n);
}

static void epochs_done(struct job *job)
{
	struct epochs_job *j = CONTAINER_OF(job, struct epochs_job, job);
	struct partition *p = j->p;

	p->is_saving_epochs = false;
	if (j->err)
		p->epochs.changed_from = i64_min(p->epochs.changed_from, p->epochs_saving_from);
	if (j->err && !p->is_dropped) {
		/* Written with the next change; until then a start finds them in the batches. */
		if (!partition_note_full(p, j->err))
			partition_fail(p, j->err);
	} else if (!p->is_dropped) {
		p->epochs_saved = j->version;
		persist_epochs(p);
	}
	partition_job_back(p);
	mem_free(j);
}

int64_t persist_recovery_point(const struct partition *p)
{
	int64_t from = p->epochs.changed_from;

	if (p->is_saving_epochs)
		from = i64_min(from, p->epochs_saving_from);
	return i64_min(from, p->log ? plog_recovery_point(p->log) : p->recovery_point);
}

/* ---- producers ------------------------------------------------------------------------------- */

/* A job that has the log may write the same files. */
static void submit_save(struct mail *mail)
{
	struct producers_job *j = CONTAINER_OF(mail, struct producers_job, job.mail);

	mail->fn = submit_save;
	if (log_change_defer(j->p, mail))
		return;
	partition_path(j->p, j->copy->dir); /* a move may have changed it */
	if (j->is_checksums_only)
		j->copy->offset = j->p->aborts_saved;
	else
		j->copy->aborts = aborts_unsaved(j->p, j->copy->offset, &j->copy->n_aborts);
	producers_copy_add_checksums(j->copy, j->p, j->p->log);
	partition_submit(j->p, &j->job);
}

static void begin_save(struct partition *p)
{
	struct producers_job *j = LIST_FIRST(&p->saves, struct producers_job, node);

	if (j)
		submit_save(&j->job.mail);
}

/* One after the other: two may write the same .txnindex, and the later one has more rows. */
static void queue_save(struct partition *p, struct producers_copy *copy, bool is_checksums_only)
{
	struct producers_job *j = mem_alloc(sizeof(*j));
	bool is_first = !persist_is_busy(p);

	j->job = (struct job){ .work = producers_work, .done = producers_done, .lane = LANE_BULK };
	j->p = p;
	j->copy = copy;
	j->is_checksums_only = is_checksums_only;
	p->n_jobs++;
	list_push_back(&p->saves, &j->node);
	if (is_first)
		begin_save(p);
}

void persist_producers(struct partition *p, int64_t offset)
{
	queue_save(p, producers_copy(p, offset), false);
}

void persist_abort_checksums(struct partition *p)
{
	struct producers_copy *copy;

	if (!aborts_may_have_checksums(p))
		return;
	copy = mem_alloc(sizeof(*copy));
	copy->offset = p->aborts_saved;
	queue_save(p, copy, true);
}

bool persist_is_busy(const struct partition *p)
{
	return !list_empty(&p->saves);
}

int64_t persist_busy_at(const struct partition *p)
{
	return LIST_FIRST(&p->saves, struct producers_job, node)->copy->offset;
}

static void producers_work(struct job *job)
{
	struct producers_job *j = CONTAINER_OF(job, struct producers_job, job);

	j->err = j->is_checksums_only ? producers_copy_write_aborts(job->home, j->copy)
				      : producers_copy_write(job->home, j->copy);
}

static void end_save(struct producers_job *j)
{
	struct partition *p = j->p;

	list_remove(&j->node);
	producers_copy_free(j->copy);
	mem_free(j);
	partition_job_back(p);
}

/* Those behind it are given up when the log or the process is at its end. */
static void producers_done(struct job *job)
{
	struct producers_job *j = CONTAINER_OF(job, struct producers_job, job);
	struct partition *p = j->p;

	/* Without this snapshot a start has more of the log to read; see retention.c. */
	p->lacks_producers |= j->err != ERR_OK && !j->is_checksums_only;
	if (!j->err && !j->is_checksums_only)
		aborts_saved(p, j->copy->offset);
	if (j->err && !p->is_dropped && !partition_note_full(p, j->err))
		partition_fail(p, j->err);
	list_remove(&j->node);
	if (p->is_dropped || p->state != PARTITION_OPEN || p->shard->is_stopping)
		LIST_FOR (later, &p->saves, struct producers_job, node)
			end_save(later);
	begin_save(p);
	end_save(j);
}
