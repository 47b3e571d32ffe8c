/* checkpoints.c - collected shard by shard; each log directory has its own rounds and job.
 *
 *   on_timer -> ask_work on shard 0, 1, ... (gather) -> ask_done -> write_work (job) -> write_done
 *            -> tell_shard on shard 0, 1, ..., if a log start waits for this round
 *
 * Only files whose rows changed are written: a digest of the rows is compared with the one on disk.
 * A crash loses at most one interval, which costs scanning and never a record: see checkpoint.h. */
#include "broker/shard/dirs/checkpoints.h"

#include <stdatomic.h>

#include "broker/log/format/checked_file.h"
#include "broker/log/format/checkpoint.h"
#include "broker/log/format/logdir.h"
#include "broker/shard/base/call.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/durable_start.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/base/shard.h"
#include "common/base/arena.h"

#define ARENA_BYTES_MAX ((size_t)256 << 20)
#define START_DELAY_MS 10 /* lets the partitions of one trim share a round */
enum { RECOVERY_POINT, HIGH_WATERMARK, LOG_START, COMPACTED, TOMBSTONES, LOSS_EPOCH, KINDS };

static const char *const names[KINDS] = { CHECKPOINT_RECOVERY_POINT, CHECKPOINT_HIGH_WATERMARK,
					  CHECKPOINT_LOG_START,      CHECKPOINT_COMPACTED,
					  CHECKPOINT_TOMBSTONES,     CHECKPOINT_LOSS_EPOCH };

struct rows {
	struct checkpoint_row *v; /* heap */
	int32_t n, cap;
	uint64_t digest, written; /* of the rows; of those on disk */
	enum err err;
};
struct dir_writer { /* of one log directory */
	int dir;
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer, start_timer;
	struct call call;
	struct job job;
	int at; /* shard being asked */
	int64_t began_ms;
	struct nudge hurry, start_moved;
	bool is_busy, is_wanted_again, is_stopped;
	bool has_only_starts, has_new_starts; /* this round */
	bool has_inexact_starts;              /* this round: a log may start above its row */
	struct arena text;                    /* topic names, copied: partitions may go meanwhile */
	struct rows rows[KINDS];
};
struct checkpoints {
	int n;
	struct dir_writer writers[BROKER_DIRS_MAX];
};

static void on_timer(void *arg);
static void hurry(struct nudge *);
static void schedule_starts(struct nudge *);
static void on_start_timer(void *arg);
static void start(struct dir_writer *, bool has_only_starts);
static void begin(struct dir_writer *);
static void ask_work(struct call *);
static void ask_done(struct call *);
static void gather(struct partition *, void *writer);
static void gather_unopened(struct dir_writer *);
static void add(struct dir_writer *, int kind, struct str topic, int32_t number, int64_t offset);
static void write_work(struct job *);
static void write_done(struct job *);
static void tell_next_shard(struct call *);

struct checkpoints *checkpoints_new(struct broker *b)
{
	struct checkpoints *all = mem_alloc(sizeof(*all));

	all->n = b->dirs->n;
	for (int i = 0; i < all->n; i++) {
		struct dir_writer *c = &all->writers[i];

		c->dir = i;
		c->broker = b;
		c->env = b->shards[0]->env;
		timer_init(&c->timer, on_timer, c);
		nudge_init(&c->hurry, hurry);
		timer_init(&c->start_timer, on_start_timer, c);
		nudge_init(&c->start_moved, schedule_starts);
		arena_init(&c->text, ARENA_BYTES_MAX);
	}
	b->checkpoints = all;
	return all;
}

void checkpoints_free(struct checkpoints *all)
{
	for (struct dir_writer *c = all->writers; c < all->writers + all->n; c++) {
		for (int k = 0; k < KINDS; k++)
			mem_free(c->rows[k].v);
		arena_fini(&c->text);
	}
	mem_free(all);
}

void checkpoints_start(struct checkpoints *all)
{
	for (struct dir_writer *c = all->writers; c < all->writers + all->n; c++)
		timer_after_ms(c->env, &c->timer, c->broker->conf->hw_checkpoint_ms);
}

void checkpoints_stop(struct checkpoints *all)
{
	for (struct dir_writer *c = all->writers; c < all->writers + all->n; c++) {
		timer_clear(c->env, &c->timer);
		timer_clear(c->env, &c->start_timer);
		c->is_stopped = true;
	}
}

void checkpoints_hurry(struct broker *b)
{
	struct checkpoints *all = b->checkpoints;

	for (int i = 0; all && i < all->n; i++)
		nudge_send(all->writers[i].env, &all->writers[i].hurry);
}

/* The round under way may have asked some shards already. */
static void hurry(struct nudge *n)
{
	struct dir_writer *c = CONTAINER_OF(n, struct dir_writer, hurry);

	c->is_wanted_again = c->is_busy;
	if (!c->is_busy && !c->is_stopped)
		start(c, false);
}

void checkpoints_note_range(struct partition *p)
{
	struct checkpoints *all = p->shard->broker->checkpoints;

	if (durable_start_note_change(p) && all)
		nudge_send(all->writers[p->dir].env, &all->writers[p->dir].start_moved);
}

static void schedule_starts(struct nudge *n)
{
	struct dir_writer *c = CONTAINER_OF(n, struct dir_writer, start_moved);

	if (!c->is_stopped && !c->start_timer.set)
		timer_after_ms(c->env, &c->start_timer, START_DELAY_MS);
}

static void on_start_timer(void *arg)
{
	struct dir_writer *c = arg;

	if (c->is_busy)
		timer_after_ms(c->env, &c->start_timer, START_DELAY_MS);
	else
		start(c, true);
}

static void on_timer(void *arg)
{
	struct dir_writer *c = arg;

	timer_after_ms(c->env, &c->timer, c->broker->conf->hw_checkpoint_ms);
	if (!c->is_busy)
		start(c, false);
	else if (c->has_only_starts)
		c->is_wanted_again = true;
}

static void start(struct dir_writer *c, bool has_only_starts)
{
	c->has_only_starts = has_only_starts;
	c->has_new_starts = false;
	c->is_busy = true;
	c->began_ms = env_mono_ms(c->env);
	begin(c);
	c->at = 0;
	c->call = (struct call){ .from = c->broker->shards[0],
				 .to = c->broker->shards[0],
				 .work = ask_work,
				 .done = ask_done };
	call_send(&c->call);
}

static void begin(struct dir_writer *c)
{
	arena_reset(&c->text);
	c->has_inexact_starts = false;
	for (int k = 0; k < KINDS; k++) {
		c->rows[k].n = 0;
		c->rows[k].digest = 1;
	}
	gather_unopened(c);
}

static void ask_work(struct call *call)
{
	pass_all(call->to, gather, CONTAINER_OF(call, struct dir_writer, call));
	call_return(call);
}

static void ask_done(struct call *call)
{
	struct dir_writer *c = CONTAINER_OF(call, struct dir_writer, call);

	if (++c->at < c->broker->n_shards) {
		call->to = c->broker->shards[c->at];
		call_send(call);
		return;
	}
	c->job = (struct job){ .work = write_work,
			       .done = write_done,
			       .disk = dirs_get_disk(c->dir) };
	env_submit(c->env, &c->job);
}

/* Open logs have offsets of their own; others keep what they had. */
static void gather(struct partition *p, void *arg)
{
	struct dir_writer *c = arg;
	int64_t log_start;
	struct str topic;

	if (p->dir != c->dir)
		return;
	log_start = durable_start_begin_checkpoint(p);
	topic = arena_str(&c->text, p->topic);
	c->has_new_starts |= log_start > p->durable_start.offset || p->durable_start.was_refused;
	if (log_start > 0)
		add(c, LOG_START, topic, p->number, log_start);
	c->has_inexact_starts |= p->state == PARTITION_OFFLINE;
	if (p->state != PARTITION_OPEN)
		return;
	add(c, RECOVERY_POINT, topic, p->number, persist_recovery_point(p));
	add(c, HIGH_WATERMARK, topic, p->number, p->replica.high_watermark);
	/* Only the checkpoint of a clean stop is trusted. */
	if ((p->shard->is_stopping ? partition_get_clean_end(p) : p->compacted_to) > 0)
		add(c, COMPACTED, topic, p->number, p->compacted_to);
	if (p->reconcile.tombstones_removed_to > 0)
		add(c, TOMBSTONES, topic, p->number, p->reconcile.tombstones_removed_to);
	if (p->reconcile.passed_loss_epoch > 0)
		add(c, LOSS_EPOCH, topic, p->number, p->reconcile.passed_loss_epoch);
}

static void gather_unopened(struct dir_writer *c)
{
	const struct dir *dir = &c->broker->dirs->v[c->dir];

	STRMAP_FOR (slot, &c->broker->dirs->found) {
		const struct dirs_row *r = slot->value;
		struct str topic;
		int32_t number;
		if (r->dir != c->dir || atomic_load(&r->taken) ||
		    !logdir_parse(r->name, &topic, &number))
			continue;
		/* After a crash, a log that was not opened rules out a clean stop. */
		c->has_inexact_starts |=
			dir->was_clean && !(dir->has_checked_starts && r->is_checkpointed);
		add(c, RECOVERY_POINT, topic, number, r->recovery_point);
		add(c, HIGH_WATERMARK, topic, number, r->high_watermark);
		if (r->log_start > 0)
			add(c, LOG_START, topic, number, r->log_start);
		if (r->compacted_to > 0)
			add(c, COMPACTED, topic, number, r->compacted_to);
		if (r->tombstones_removed_to > 0)
			add(c, TOMBSTONES, topic, number, r->tombstones_removed_to);
		if (r->passed_loss_epoch > 0)
			add(c, LOSS_EPOCH, topic, number, r->passed_loss_epoch);
	}
}

static void add(struct dir_writer *c, int kind, struct str topic, int32_t number, int64_t offset)
{
	struct rows *r = &c->rows[kind];

	if (c->has_only_starts && kind != LOG_START)
		return;
	if (r->n == r->cap) {
		r->cap = r->cap ? 2 * r->cap : 64;
		r->v = mem_grow(r->v, sizeof(*r->v) * (size_t)r->cap);
	}
	r->v[r->n++] = (struct checkpoint_row){ topic, number, offset };
	for (size_t i = 0; i < topic.n; i++)
		r->digest = r->digest * 1099511628211u + (uint8_t)topic.at[i];
	r->digest =
		(r->digest * 1099511628211u + (uint64_t)number) * 1099511628211u + (uint64_t)offset;
}

/* On a thread of the io pool.  A directory that is offline is not written to any more. */
static void write_work(struct job *job)
{
	struct dir_writer *c = CONTAINER_OF(job, struct dir_writer, job);
	struct dirs *dirs = c->broker->dirs;

	for (int k = 0; k < KINDS; k++) {
		struct rows *r = &c->rows[k];
		r->err = ERR_OK;
		if (c->has_only_starts && k != LOG_START)
			continue;
		if (r->digest == r->written || !dirs_check(dirs, c->dir))
			continue;
		if (atomic_load(&dirs->v[c->dir].has_copied_checkpoints))
			r->err = ERR_NOSPACE;
		else if (k == RECOVERY_POINT || k == HIGH_WATERMARK)
			r->err = dirs_remove_clean_marker(dirs, c->dir);
		if (!r->err)
			r->err = checkpoint_write(c->env, dirs->v[c->dir].path, names[k], r->v,
						  r->n);
		r->written = r->err ? 0 : r->digest;
		if (k == HIGH_WATERMARK && !r->err)
			dirs_renew_marker(dirs, c->dir);
	}
}

static void write_done(struct job *job)
{
	struct dir_writer *c = CONTAINER_OF(job, struct dir_writer, job);
	bool is_whole = !c->has_only_starts;

	for (int k = 0; k < KINDS; k++) {
		is_whole &= c->rows[k].err == ERR_OK;
		if (c->rows[k].err == ERR_NOSPACE)
			dirs_fill(c->broker->dirs, c->dir);
		else if (c->rows[k].err && c->rows[k].err != ERR_NOFILES)
			dirs_fail(c->broker->dirs, c->dir);
	}
	if (is_whole)
		atomic_store(&c->broker->dirs->v[c->dir].checkpointed_ms, c->began_ms);
	c->at = 0;
	tell_next_shard(&c->call);
}

static void tell_partition(struct partition *p, void *arg)
{
	const struct dir_writer *c = arg;

	if (p->dir == c->dir && p->state == PARTITION_OPEN &&
	    !atomic_load(&c->broker->dirs->v[p->dir].offline))
		durable_start_end_checkpoint(p, c->rows[LOG_START].err);
}

static void tell_shard(struct call *call)
{
	pass_all(call->to, tell_partition, CONTAINER_OF(call, struct dir_writer, call));
	call_return(call);
}

/* Ends the round after the last shard. */
static void tell_next_shard(struct call *call)
{
	struct dir_writer *c = CONTAINER_OF(call, struct dir_writer, call);

	if (c->has_new_starts && !c->is_stopped && c->at < c->broker->n_shards) {
		call->to = c->broker->shards[c->at++];
		call->work = tell_shard;
		call->done = tell_next_shard;
		call_send(call);
		return;
	}
	c->is_busy = false;
	if (!c->is_wanted_again || c->is_stopped)
		return;
	c->is_wanted_again = false;
	start(c, false);
}

static bool find_lowered_point(const struct partition *p, const struct dir_writer *c,
			       char path[PARTITION_PATH_MAX])
{
	if (p->dir != c->dir || !p->has_lowered_point || p->state != PARTITION_OPEN)
		return false;
	partition_path(p, path);
	return true;
}

static void remove_lowered_point(struct partition *p, void *arg)
{
	const struct dir_writer *c = arg;
	char path[PARTITION_PATH_MAX];

	if (find_lowered_point(p, c, path))
		(void)!plog_remove_lowered(c->env, path);
}

static void sync_removal(struct partition *p, void *arg)
{
	const struct dir_writer *c = arg;
	char path[PARTITION_PATH_MAX];

	if (find_lowered_point(p, c, path))
		(void)!c->env->files->sync_dir(c->env, path);
}

/* The checkpoints now have the offsets that these files stood in for.  One that stays only makes
 * the next start scan its log.  The syncs come last, so that they share one commit. */
static void remove_lowered_points(struct dir_writer *c)
{
	for (int k = 0; k < KINDS; k++)
		if (c->rows[k].written != c->rows[k].digest)
			return;
	for (int i = 0; i < c->broker->n_shards; i++)
		pass_all(c->broker->shards[i], remove_lowered_point, c);
	for (int i = 0; i < c->broker->n_shards; i++)
		pass_all(c->broker->shards[i], sync_removal, c);
}

/* Beside a clean-shutdown marker, the checksum says that no log starts above its row
 * (lost_start.h).  One of the two must go if that is not certain.  The marker alone makes a start
 * discard the .start files, which hold what a refused checkpoint lacks. */
static void disown_inexact_starts(const struct dir_writer *c)
{
	const struct rows *r = &c->rows[LOG_START];
	struct dirs *dirs = c->broker->dirs;

	if (atomic_load(&dirs->v[c->dir].is_unsettled) || !dirs_check(dirs, c->dir))
		return;
	if (r->written != r->digest ||
	    (c->has_inexact_starts && small_file_remove(c->env, dirs->v[c->dir].path,
							CHECKPOINT_LOG_START CHECKED_FILE_SUFFIX)))
		dirs_unsettle(dirs, c->dir);
}

/* The loops have ended, so every shard's partitions may be read from here. */
void checkpoints_finish(struct checkpoints *all)
{
	for (struct dir_writer *c = all->writers; c < all->writers + all->n; c++) {
		c->is_stopped = true;
		c->has_only_starts = false;
		begin(c);
		for (int i = 0; i < c->broker->n_shards; i++)
			pass_all(c->broker->shards[i], gather, c);
		write_work(&c->job);
		write_done(&c->job);
		disown_inexact_starts(c);
		remove_lowered_points(c);
	}
}
