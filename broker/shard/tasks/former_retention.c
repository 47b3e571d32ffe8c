/* former_retention.c - see former_retention.h.  The file has two lines: milliseconds and bytes.  It
 * is not synced: without it the current limits count. */
#include "broker/shard/tasks/former_retention.h"

#include <stdatomic.h>

#include "broker/log/format/small_file.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

#define FILE_NAME "retention-limits"
#define FILE_BYTES_MAX 64

struct save_job {
	struct job job;
	struct partition *p;
	struct retention_limits limits;
	int dir;
	enum err err;
	char path[];
};

static int64_t longer_limit(int64_t a, int64_t b)
{
	return a < 0 || b < 0 ? -1 : i64_max(a, b);
}

static void extend_limits(struct retention_limits *limits, struct retention_limits by)
{
	limits->ms = longer_limit(limits->ms, by.ms);
	limits->bytes = longer_limit(limits->bytes, by.bytes);
}

static bool are_equal(struct retention_limits a, struct retention_limits b)
{
	return a.ms == b.ms && a.bytes == b.bytes;
}

void former_retention_note(struct partition *p)
{
	struct former_retention *f = &p->former_retention;
	struct plog_config config = partition_log_config(p);
	struct retention_limits current = { config.retention_ms, config.retention_bytes };

	if (!are_equal(current, f->current))
		f->applied_ms = 0;
	f->current = current;
	extend_limits(&f->limits, current);
}

void former_retention_lift_limits(struct partition *p)
{
	p->former_retention.limits = (struct retention_limits){ -1, -1 };
	p->former_retention.applied_ms = 0;
}

enum err former_retention_load(struct partition *p, const char *dir)
{
	struct former_retention *f = &p->former_retention;
	struct retention_limits found;
	struct str rest = { 0 }, ms, bytes;
	char *text;
	enum err e = small_file_read(p->shard->env, dir, FILE_NAME, FILE_BYTES_MAX, &text, &rest.n);

	rest.at = text;
	if (!e && small_file_line(&rest, &ms) && small_file_line(&rest, &bytes) &&
	    !parse_i64(ms, &found.ms) && !parse_i64(bytes, &found.bytes)) {
		extend_limits(&f->limits, found);
		f->saved = found;
		f->saved_dir = p->dir;
		f->has_file = true;
	}
	mem_free(text);
	return e == ERR_NOFILES ? e : ERR_OK;
}

static bool needs_save(const struct partition *p)
{
	const struct former_retention *f = &p->former_retention;

	if (f->is_saving ||
	    (f->has_file && f->saved_dir == p->dir && are_equal(f->saved, f->limits)))
		return false;
	return plog_end(p->log) > 0 && !atomic_load(&p->shard->broker->dirs->v[p->dir].is_full);
}

static enum err write_limits(struct env *env, const char *dir, struct retention_limits limits)
{
	char buf[FILE_BYTES_MAX];
	struct text t;

	text_init(&t, buf, sizeof(buf));
	text_printf(&t, "%lld\n%lld\n", (long long)limits.ms, (long long)limits.bytes);
	return small_file_put(env, dir, FILE_NAME, t.at, t.n);
}

static void run_save(struct job *job)
{
	struct save_job *j = CONTAINER_OF(job, struct save_job, job);

	j->err = write_limits(job->home, j->path, j->limits);
}

static void end_save(struct job *job)
{
	struct save_job *j = CONTAINER_OF(job, struct save_job, job);
	struct former_retention *f = &j->p->former_retention;

	f->is_saving = false;
	f->saved = j->limits;
	f->saved_dir = j->dir;
	/* Any other failure was logged, and is not retried every second. */
	f->has_file = !plog_is_shortage(j->err);
	partition_job_back(j->p);
	mem_free(j);
}

void former_retention_persist(struct partition *p)
{
	char path[PARTITION_PATH_MAX];
	struct save_job *j;

	if (!needs_save(p))
		return;
	partition_path(p, path);
	j = mem_alloc(sizeof(*j) + strlen(path) + 1);
	j->job = (struct job){ .work = run_save, .done = end_save, .lane = LANE_BULK };
	j->p = p;
	j->limits = p->former_retention.limits;
	j->dir = p->dir;
	memcpy(j->path, path, strlen(path) + 1);
	p->former_retention.is_saving = true;
	p->n_jobs++;
	partition_submit(p, &j->job);
}

void former_retention_persist_now(struct partition *p)
{
	char path[PARTITION_PATH_MAX];

	if (!needs_save(p))
		return;
	partition_path(p, path);
	(void)write_limits(p->shard->env, path, p->former_retention.limits);
}

void former_retention_note_run(struct partition *p, bool is_complete)
{
	struct former_retention *f = &p->former_retention;
	int64_t now_ms = i64_max(env_mono_ms(p->shard->env), 1);

	if (!is_complete || are_equal(f->limits, f->current))
		f->applied_ms = 0;
	else if (f->applied_ms == 0)
		f->applied_ms = now_ms;
	else if (now_ms - f->applied_ms >= p->shard->dynamic.trash_retention_ms)
		f->limits = f->current;
}
