/* durable_start.c - see durable_start.h. */
#include "broker/shard/partition/durable_start.h"

#include "broker/log/format/partition_meta.h"
#include "broker/log/start_marker.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"
#include "common/base/log.h"

struct marker_job {
	struct job job;
	struct partition *p;
	char path[PARTITION_PATH_MAX];
	enum err err;
};

struct marker_change {
	struct log_change change;
	struct env *env;
	int64_t start;
	bool is_admitted;
	char path[PARTITION_PATH_MAX];
};

static void write_marker(struct partition *);

bool durable_start_note_change(struct partition *p)
{
	struct durable_start *d = &p->durable_start;
	int64_t start = p->replica.log_start;
	bool differs = d->offset != start || d->checkpointing > start;

	d->offset = i64_min(d->offset, start);
	d->checkpointing = i64_min(d->checkpointing, start);
	d->marking = i64_min(d->marking, start);
	return differs;
}

/* A replica that has gone offline keeps its row. */
int64_t durable_start_begin_checkpoint(struct partition *p)
{
	struct durable_start *d = &p->durable_start;

	d->checkpointing = p->state == PARTITION_OPEN ? p->replica.log_start : d->offset;
	return d->checkpointing;
}

/* A trim is the way out of a full disk, so it succeeds even if the disk refuses to record it.  Each
 * checkpoint retries after that, and after a lack of descriptors. */
static void note_result(struct partition *p, int64_t start, enum err e)
{
	struct durable_start *d = &p->durable_start;

	if (e && !plog_is_shortage(e))
		partition_fail(p, e);
	if ((e && e != ERR_NOSPACE) || start < d->offset)
		return;
	if (e && !d->was_refused)
		log_warn("partition",
			 "the disk is too full to record the new log start: repeat the trim if the "
			 "broker stops before there is space",
			 F_Z("partition", p->dir_name), F_I64("log_start", start));
	d->was_refused = e != ERR_OK;
	d->offset = start;
	PARTITION_NOTIFY(start_saved, p);
}

static bool is_served(const struct partition *p)
{
	return p->state == PARTITION_OPEN && !p->is_dropped && !p->shard->is_stopping;
}

static void sync_marker(struct job *job)
{
	struct marker_job *j = CONTAINER_OF(job, struct marker_job, job);

	j->err = partition_meta_sync(job->home, j->path);
}

static void end_marking(struct partition *p, enum err e)
{
	struct durable_start *d = &p->durable_start;

	d->is_marking = false;
	if (is_served(p))
		note_result(p, d->marking, e);
	if (is_served(p) && (!e || e == ERR_NOSPACE) && d->checkpointing > d->offset)
		write_marker(p);
}

static void finish_marker(struct job *job)
{
	struct marker_job *j = CONTAINER_OF(job, struct marker_job, job);

	end_marking(j->p, j->err);
	partition_job_back(j->p);
	mem_free(j);
}

/* `start` is durable once the partition's directory is. */
static void submit_sync(struct partition *p, int64_t start)
{
	struct marker_job *j = mem_alloc(sizeof(*j));

	*j = (struct marker_job){
		.job = { .work = sync_marker, .done = finish_marker, .lane = LANE_BULK }, .p = p
	};
	partition_path(p, j->path);
	p->durable_start.marking = start;
	p->durable_start.is_marking = true;
	p->n_jobs++;
	partition_submit(p, &j->job);
}

static bool begin_put(struct log_change *c)
{
	struct marker_change *m = CONTAINER_OF(c, struct marker_change, change);

	m->start = c->p->durable_start.marking = c->p->replica.log_start;
	/* A clean-shutdown marker that the disk cannot remove makes a start discard this one. */
	m->is_admitted = space_admits_append(c->p);
	partition_path(c->p, m->path);
	return is_served(c->p);
}

static enum err run_put(struct log_change *c, struct plog *log)
{
	const struct marker_change *m = CONTAINER_OF(c, struct marker_change, change);

	(void)log;
	return m->is_admitted ? start_marker_put(m->env, m->path, m->start) : ERR_NOSPACE;
}

static void end_put(struct log_change *c, enum err e)
{
	struct marker_change *m = CONTAINER_OF(c, struct marker_change, change);

	if (e)
		end_marking(c->p, e);
	else
		submit_sync(c->p, m->start);
	mem_free(m);
}

/* As a change of the log, so that it cannot overtake a truncation. */
static void write_marker(struct partition *p)
{
	struct marker_change *m = mem_alloc(sizeof(*m));

	m->change = (struct log_change){ .begin = begin_put, .work = run_put, .end = end_put };
	m->env = p->shard->env;
	p->durable_start.is_marking = true;
	log_change_submit(p, &m->change);
}

void durable_start_end_checkpoint(struct partition *p, enum err written)
{
	const struct durable_start *d = &p->durable_start;
	bool is_checkpointed;

	if ((d->checkpointing <= d->offset && !d->was_refused) || !is_served(p) || p->is_swapping)
		return;
	is_checkpointed = !written && !start_marker_is_needed(p->log);
	if (is_checkpointed && !start_marker_is_dir_unsynced(p->log))
		note_result(p, d->checkpointing, ERR_OK);
	else if (is_checkpointed && !d->is_marking)
		submit_sync(p, d->checkpointing);
	else if ((!written || written == ERR_NOSPACE) && !d->is_marking)
		write_marker(p);
}
