/* lost_start.c - see lost_start.h. */
#include "broker/shard/replication/lost_start.h"

#include "broker/log/dir_listing.h"
#include "broker/log/format/small_file.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition_open_priv.h"
#include "common/base/log.h"

struct forgetting {
	struct log_change change;
	struct env *env;
	char path[PARTITION_PATH_MAX];
};

/* -1: there is no segment.  One that has lost only its .log is repaired (recover.c). */
static int64_t find_first_base(const struct plog_names *names)
{
	for (int32_t i = 0; i < names->n; i++)
		if (found_is(&names->v[i], ".log") ||
		    plog_names_shows_lost_log(names, &names->v[i]))
			return names->v[i].base;
	return -1;
}

/* The log starts here or earlier, as far as the broker has recorded it: a log without a valid row
 * in the checkpoint has a marker, or starts at 0.  INT64_MAX: unknown. */
static int64_t find_recorded_start(const struct open_job *j, const struct plog_names *names)
{
	int64_t start = i64_max(j->options.start_offset, j->remote_end);
	const struct found *marker = plog_names_last(names, ".start", INT64_MAX);

	if (!j->found || j->is_staged || (j->options.clean && !j->found->is_checkpointed) ||
	    !j->p->shard->broker->dirs->v[j->p->dir].has_checked_starts)
		return INT64_MAX;
	return marker && !j->options.clean ? i64_max(start, marker->base) : start;
}

/* Retention renames a segment, and unlinks it once the new start is recorded. */
static bool has_expired_segment(const struct plog_names *names, int64_t from, int64_t to)
{
	const struct found *last = plog_names_last(names, ".log.deleted", to - 1);

	return last && last->base >= from;
}

/* The file is empty, so that a disk without a free block takes it. */
enum err lost_start_write(struct env *env, const char *dir, bool is_certain)
{
	return small_file_write(env, dir, is_certain ? LOST_START_FILE : DOUBTED_START_FILE, "", 0);
}

static void report_gap(const struct open_job *j, int64_t from, int64_t to)
{
	const char *name = j->p->dir_name;

	if (!j->has_other_replicas)
		log_warn("partition", "the oldest segments are gone, and the log starts later",
			 F_Z("partition", name), F_I64("from", from), F_I64("to", to));
	else if (!j->options.clean)
		log_warn("partition",
			 "the log starts later than its checkpoint: if a leader has the older "
			 "records, the replica fetches its log anew",
			 F_Z("partition", name), F_I64("from", from), F_I64("to", to));
	else
		log_error(
			"partition",
			"the oldest segments are gone: the replica fetches its log anew before it "
			"may lead. If no leader is left, see weir leaders elect --unclean",
			F_Z("partition", name), F_I64("from", from), F_I64("to", to));
}

enum err lost_start_detect(struct open_job *j, const struct plog_names *names)
{
	struct partition *p = j->p;
	int64_t first = find_first_base(names), recorded = find_recorded_start(j, names);
	enum err e;

	p->reconcile.has_lost_start = names->has_lost_start || names->has_doubted_start;
	/* An older release keeps the file, also after an election or a new copy. */
	p->reconcile.is_loss_certain =
		names->has_lost_start && !p->shard->broker->dirs->v[p->dir].had_old_release;
	if (first <= recorded || (!j->options.clean && has_expired_segment(names, recorded, first)))
		return ERR_OK;
	report_gap(j, recorded, first);
	if (!j->has_other_replicas)
		return ERR_OK;
	p->reconcile.has_lost_start = true;
	p->reconcile.is_loss_certain |= j->options.clean;
	e = lost_start_write(j->job.home, j->path, p->reconcile.is_loss_certain);
	return e == ERR_NOSPACE ? ERR_OK : e; /* a broker starts on any full disk */
}

static bool begin_forgetting(struct log_change *c)
{
	partition_path(c->p, CONTAINER_OF(c, struct forgetting, change)->path);
	return true;
}

static enum err remove_file(struct log_change *c, struct plog *log)
{
	const struct forgetting *f = CONTAINER_OF(c, struct forgetting, change);
	enum err e = small_file_remove(f->env, f->path, LOST_START_FILE);

	(void)log;
	if (!e)
		e = small_file_remove(f->env, f->path, DOUBTED_START_FILE);
	return e ? e : f->env->files->sync_dir(f->env, f->path);
}

/* A file that stays only makes the next start report the replica again. */
static void end_forgetting(struct log_change *c, enum err e)
{
	struct partition *p = c->p;

	mem_free(CONTAINER_OF(c, struct forgetting, change));
	p->reconcile.has_lost_start = p->reconcile.is_forgetting_start = false;
	if (e && e != ERR_CLOSED && !plog_is_shortage(e))
		partition_fail(p, e);
}

void lost_start_forget(struct partition *p)
{
	struct forgetting *f;

	if (!p->reconcile.has_lost_start || p->reconcile.is_forgetting_start)
		return;
	p->reconcile.is_forgetting_start = true;
	f = mem_alloc(sizeof(*f));
	f->change = (struct log_change){ .begin = begin_forgetting,
					 .work = remove_file,
					 .end = end_forgetting };
	f->env = p->shard->env;
	log_change_submit(p, &f->change);
}
