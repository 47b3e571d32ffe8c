/* move.c - the steps of a move; everything but jobs runs on the partition's shard.
 *
 *   pump   chooses the next job; chunks are paced by replica.alter.log.dirs.io.max.bytes.per.second
 *   swap   nearly caught up, flushed, and no job on the present log: holds that log, pumps the
 *          rest, and renames the directories (move_swap.c)
 *
 * Without a free file descriptor the step that wanted one is done again a little later. */
#include "broker/shard/tasks/move_priv.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/holes.h"
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/dirs/removal.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/serve/cold_read.h"
#include "common/base/log.h"
#include "common/base/mark.h"

#define CHUNK_BYTES (1 << 20)
#define SWAP_BYTES CHUNK_BYTES /* the most that is copied while appends wait */
#define PENDING_AGAIN_MS 1
#define AGAIN_MS 5
#define WAITS_PER_FLUSH 20
#define WAIT_MS_MAX 500
#define SHORT_AGAIN_MS 500

static struct move *move_new(struct partition *, int dir, const char *name);
static void move_free(struct move *);
static void on_timer(void *arg);
static void pump(struct move *);

static void request_move(struct partition *p, int dir, bool is_paced)
{
	struct move *m = p->move;

	if (m) {
		m->is_paced = is_paced;
		m->is_resumed = false;
	}
	if (m && m->dir == dir && !m->is_ending)
		return;
	move_end(p);
	if (p->move) {
		p->move->next_dir = dir;
		return;
	}
	if (dir == p->dir)
		return;
	char name[LOGDIR_NAME_MAX];
	logdir_future_name(p->dir_name, prng_uuid(&p->shard->env->prng), name);
	m = move_new(p, dir, name);
	m->is_new = true;
	m->is_paced = is_paced;
	log_info("move", "log directory move started", F_Z("partition", p->dir_name),
		 F_Z("to", m->future.path));
	pump(m);
}

void move_request(struct partition *p, int dir)
{
	request_move(p, dir, false);
}

/* The disk does not record who began a resumed move.  It counts as the balancer's if the balancer
 * asks for the same directory. */
void move_request_paced(struct partition *p, int dir)
{
	const struct move *m = p->move;

	if (!m || m->is_paced || (m->is_resumed && m->dir == dir))
		request_move(p, dir, true);
}

/* What the replica holds now may be less than what was copied before the start.  A power loss, or a
 * device that failed, leaves of the copy what it likes: that one is begun again.  So is the copy of
 * a compacted log, which may hold records whose tombstones have been removed since. */
void move_resume(struct partition *p)
{
	struct dirs *dirs = p->shard->broker->dirs;
	struct dirs_row *row = strmap_find(&dirs->futures, str_of(p->dir_name));
	struct move *m;

	if (!row || atomic_exchange(&row->taken, true) || p->move)
		return;
	if (row->dir == p->dir || atomic_load(&dirs->v[row->dir].offline)) {
		removal_of_future(p->shard, row->dir, row->text);
		return;
	}
	m = move_new(p, row->dir, row->text);
	m->is_resumed = true;
	m->cut = dirs_are_unsure(dirs) || plog_was_compacted(p->log) || p->compacted_to > 0
			 ? 0
			 : plog_end(p->log);
	log_info("move", "log directory move resumed after a restart",
		 F_Z("partition", p->dir_name), F_Z("to", m->future.path));
	pump(m);
}

static void discard_copy(struct move *m)
{
	if (m->work || !m->is_new) /* else nothing was created */
		removal_of_future(m->shard, m->dir, m->name);
	move_free(m);
}

void move_end(struct partition *p)
{
	struct move *m = p->move;

	if (!m)
		return;
	if (m->has_swap) {
		m->is_ending = true;
		return;
	}
	log_info("move", "log directory move aborted before completion",
		 F_Z("partition", p->dir_name));
	timer_clear(p->shard->env, &m->timer);
	p->move = NULL;
	m->p = NULL;
	if (m->is_next && p->state == PARTITION_OPEN && !p->is_dropped)
		flushing_due(p); /* flushes had waited for the swap */
	if (m->holds_loads && cold_read_is_served(p))
		cold_read_wake(p);
	PARTITION_NOTIFY(move_ending, p);
	if (!m->is_busy)
		discard_copy(m);
}

void move_stop(struct partition *p)
{
	if (p->move)
		timer_clear(p->shard->env, &p->move->timer);
}

void move_close(struct partition *p)
{
	struct move *m = p->move;

	if (!m)
		return;
	if (m->future.log)
		(void)!plog_close(m->future.log); /* the next start scans it in any case */
	m->future.log = NULL;
	move_free(m);
}

void move_truncated(struct partition *p, int64_t offset)
{
	if (p->move)
		p->move->cut = i64_min(p->move->cut, offset);
}

void move_restart(struct partition *p)
{
	move_truncated(p, 0);
}

struct move_state move_state_of(const struct partition *p)
{
	const struct move *m = p->move;
	int64_t end;

	if (!m || m->is_ending)
		return (struct move_state){ .dir = -1 };
	end = m->end < 0 ? plog_start(p->log) : m->end;
	return (struct move_state){ m->dir, m->bytes, i64_max(0, plog_end(p->log) - end) };
}

static struct move *move_new(struct partition *p, int dir, const char *name)
{
	struct move *m = mem_alloc(sizeof(*m));

	m->p = p;
	m->dir = dir;
	m->next_dir = -1;
	m->cut = INT64_MAX;
	m->end = -1;
	m->shard = p->shard;
	m->future.env = p->shard->env;
	m->future.topic_id = p->topic_id;
	snprintf(m->name, sizeof(m->name), "%s", name);
	snprintf(m->future.path, sizeof(m->future.path), "%s/%s",
		 p->shard->broker->dirs->v[dir].path, name);
	timer_init(&m->timer, on_timer, m);
	p->move = m;
	p->disk_backlog = (struct copy_backlog){ 0 };
	return m;
}

static void move_free(struct move *m)
{
	if (m->p)
		m->p->move = NULL;
	if (m->future.log)
		plog_drop(m->future.log);
	mem_free(m->chunk.bytes);
	mem_free(m);
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static bool holds_log(const struct move *m)
{
	return m->swap.log != NULL;
}

static void run_job(struct job *job)
{
	struct move *m = CONTAINER_OF(job, struct move, job);

	m->err = m->work(m);
}

static void finish_job(struct job *job)
{
	struct move *m = CONTAINER_OF(job, struct move, job);

	m->is_busy = false;
	if (m->future.log) {
		m->bytes = plog_bytes(m->future.log);
		m->end = plog_end(m->future.log);
	}
	if (m->p)
		m->done(m, m->err);
	else
		discard_copy(m);
}

void move_submit_job(struct move *m, int dir, enum job_priority priority,
		     enum err (*work)(struct move *), void (*done)(struct move *, enum err))
{
	ASSERT(!m->is_busy);
	m->is_busy = true;
	m->work = work;
	m->done = done;
	m->future.has_holes = plog_was_compacted(m->p->log);
	m->future.config = partition_log_config(m->p);
	if (m->future.log)
		plog_set_config(m->future.log, &m->future.config);
	m->job = (struct job){ .disk = dirs_get_disk(dir),
			       .priority = holds_log(m) ? JOB_URGENT : priority,
			       .bytes = m->chunk.span.n,
			       .work = run_job,
			       .done = finish_job };
	env_submit(m->shard->env, &m->job);
}

static void retry_after(struct move *m, int64_t ms)
{
	ASSERT(!m->has_swap);
	if (!m->shard->is_stopping)
		timer_after_ms(m->shard->env, &m->timer, ms);
}

/* A copy that was left half cut is opened anew, as after a kill: it still has to be cut. */
static void put_off(struct move *m)
{
	if (!m->is_short)
		log_warn("move",
			 "the log directory move waits for a free file descriptor: raise "
			 "LimitNOFILE",
			 F_Z("partition", m->p->dir_name), F_Z("to", m->future.path));
	m->is_short = true;
	if (m->future.log && plog_failed(m->future.log)) {
		plog_drop(m->future.log);
		m->future.log = NULL;
		m->is_flushed = false;
	}
	retry_after(m, SHORT_AGAIN_MS);
}

/* The target cannot be written, or the source cannot be read: the replica stays where it is. */
static void fail(struct move *m, const char *what, enum err e)
{
	if (holds_log(m)) {
		log_change_release(&m->swap, e);
	} else if (e == ERR_PENDING) {
		retry_after(m, PENDING_AGAIN_MS);
	} else if (e == ERR_NOFILES || (m->future.log && plog_ran_out(m->future.log))) {
		put_off(m);
	} else {
		log_error("move", what, F_Z("partition", m->p->dir_name),
			  F_Z("path", m->future.path), F_Z("error", err_text(e)));
		if (e == ERR_NOSPACE)
			dirs_fill(m->shard->broker->dirs, m->dir);
		move_end(m->p);
	}
}

static void end_step(struct move *m, enum err e)
{
	if (e)
		fail(m, "the log cannot be copied", e);
	else
		pump(m);
}

/* ---- opening and truncating ------------------------------------------------------------------ */

static enum err open_copy(struct move *m)
{
	return dirs_check(m->shard->broker->dirs, m->dir) ? future_log_open(&m->future, m->is_new)
							  : ERR_IO;
}

/* The process may have ended between a truncation of the replica's log and that of the copy.  An
 * offset of the same epoch has the same batch in both, and all that is before it; unless the power
 * failed and took the copy's first segments, whose names were not durable yet. */
static bool is_of_now(const struct move *m)
{
	const struct partition *p = m->p;

	if (plog_start(m->future.log) > plog_start(p->log)) {
		MARK(copy_lacks_its_beginning);
		return false;
	}
	return m->future.last_offset < 0 ||
	       (m->future.last_offset < plog_end(p->log) &&
		epoch_cache_at(&p->epochs, m->future.last_offset) == m->future.last_epoch);
}

static void end_open(struct move *m, enum err e)
{
	/* Left by an earlier topic of this name, or by a kill while it was made. */
	if (!m->is_new && (e == ERR_EXISTS || e == ERR_NOT_FOUND)) {
		move_end(m->p);
		return;
	}
	if (e) {
		fail(m, "the destination directory cannot be opened", e);
		return;
	}
	if (!is_of_now(m))
		m->cut = 0;
	pump(m);
}

static enum err truncate_copy(struct move *m)
{
	return future_log_truncate(&m->future, m->fit_to);
}

static enum err restart_copy(struct move *m)
{
	return future_log_restart(&m->future, m->fit_to);
}

static void end_fit(struct move *m, enum err e)
{
	if (e)
		m->cut = m->work == restart_copy ? 0 : i64_min(m->cut, m->fit_to);
	end_step(m, e);
}

/* Follows the truncations and the start of the replica's log.  False: the copy fits already. */
static bool submit_fit(struct move *m)
{
	int64_t start = plog_start(m->p->log), cut = i64_min(m->cut, plog_end(m->p->log));
	bool is_empty = m->end == start && plog_start(m->future.log) == start;
	bool is_void = m->end < start || cut <= plog_start(m->future.log);
	bool fits = is_void ? is_empty && m->cut == INT64_MAX : cut >= m->end;

	m->cut = INT64_MAX;
	if (fits)
		return false;
	m->is_flushed = m->is_caught_up = false;
	m->fit_to = is_void ? start : cut;
	move_submit_job(m, m->dir, JOB_READ, is_void ? restart_copy : truncate_copy, end_fit);
	return true;
}

/* ---- copying ---------------------------------------------------------------------------------
 * In the queue of reads, which is bounded in bytes.  With the CPU priority of background jobs, a
 * move on a busy broker would never catch up. */

static enum err find_chunk(struct move_chunk *c, struct plog *log)
{
	enum err e = plog_read(log, c->from, plog_end(log), c->max_bytes, true, &c->span);

	return !e && c->span.n == 0 ? ERR_PENDING : e;
}

static enum err read_chunk(struct move *m)
{
	struct move_chunk *c = &m->chunk;
	enum err e = holds_log(m) ? find_chunk(c, m->swap.log) : ERR_OK;

	c->n = 0;
	if (e)
		return e;
	if ((size_t)c->span.n > c->cap) {
		c->cap = (size_t)i64_max(c->span.n, CHUNK_BYTES);
		c->bytes = mem_grow(c->bytes, c->cap);
	}
	e = c->span.file->ops->read(c->span.file, c->bytes, (size_t)c->span.n, c->span.at, &c->n);
	file_put(c->span.file);
	return !e && c->n < (size_t)c->span.n ? ERR_CORRUPT : e;
}

/* An error may come from a truncation that is not reported yet, so submit_append judges it. */
static void end_read(struct move *m, enum err e)
{
	(void)e;
	m->has_chunk = true;
	throttle_take(&m->shard->broker->dirs_throttle, m->shard->dynamic.dirs_throttle,
		      env_mono_us(m->shard->env), (int64_t)m->chunk.n);
	pump(m);
}

/* Returns how long the chunk must wait. */
static int64_t pace_chunk(struct move *m)
{
	struct shard *s = m->shard;
	int64_t rate = s->dynamic.dirs_throttle, backlog = plog_end(m->p->log) - m->end;
	int64_t wait_us = throttle_wait_us(&s->broker->dirs_throttle, rate, env_mono_us(s->env));
	int32_t bytes = throttle_piece(rate, CHUNK_BYTES);

	if (m->is_paced) {
		wait_us = i64_max(wait_us,
				  copy_pacing_get_wait_us(m->p, COPY_BETWEEN_DISKS, backlog));
		bytes = copy_pacing_limit_piece(m->p, bytes);
	}
	m->chunk.max_bytes = bytes;
	return wait_us;
}

static void submit_read(struct move *m)
{
	m->chunk.from = m->end;
	m->chunk.max_bytes = CHUNK_BYTES;
	if (!holds_log(m)) {
		int64_t wait_us = pace_chunk(m);
		enum err e;

		if (wait_us > 0) { /* in steps, because the rate may change */
			retry_after(m, i64_min(wait_us / 1000 + 1, WAIT_MS_MAX));
			return;
		}
		if ((e = find_chunk(&m->chunk, m->p->log))) {
			fail(m, "the log cannot be copied", e);
			return;
		}
		m->is_caught_up = m->chunk.span.next_offset == plog_end(m->p->log);
	}
	move_submit_job(m, m->p->dir, JOB_READ, read_chunk, end_read);
}

static enum err append_chunk(struct move *m)
{
	return future_log_append(&m->future, m->chunk.bytes, m->chunk.n, m->chunk.now_ms);
}

static void end_append(struct move *m, enum err e)
{
	m->is_short &= e != ERR_OK;
	m->is_caught_up &= e == ERR_OK;
	space_measure(m->shard, m->dir);
	if (m->is_paced)
		copy_pacing_charge(m->p, COPY_BETWEEN_DISKS,
				   i64_max(plog_end(m->p->log) - m->end, 0), m->end - m->chunk.from,
				   (int64_t)m->chunk.n);
	end_step(m, e);
}

/* False: there is no chunk, or a truncation has made it worthless. */
static bool submit_append(struct move *m)
{
	bool is_valid = m->has_chunk && m->cut == INT64_MAX;

	m->has_chunk = false;
	if (!is_valid)
		return false;
	m->chunk.now_ms = env_wall_ms(m->shard->env);
	if (m->err)
		fail(m, "the log cannot be copied", m->err);
	else
		move_submit_job(m, m->dir, JOB_READ, append_chunk, end_append);
	return true;
}

/* ---- the end --------------------------------------------------------------------------------- */

/* Before the swap, so that its own flush has little to write. */
static enum err flush_copy(struct move *m)
{
	return future_log_flush(&m->future);
}

static void end_flush(struct move *m, enum err e)
{
	m->is_flushed = e == ERR_OK;
	m->is_caught_up = false;
	if (e)
		fail(m, "the copy cannot be flushed", e);
	else
		pump(m);
}

static bool is_stalled(const struct move *m)
{
	const struct dirs *dirs = m->shard->broker->dirs;

	return dirs_is_stalled(dirs, m->dir) || dirs_is_stalled(dirs, m->p->dir);
}

static bool is_ready_to_swap(const struct move *m)
{
	int64_t end = plog_end(m->p->log);

	return m->end == end ||
	       (m->is_caught_up && plog_bytes_between(m->p->log, m->end, end) <= SWAP_BYTES);
}

/* Any other job of the partition may use the old log or its path. */
static bool may_swap(struct log_change *c)
{
	return c->p->n_jobs == 1;
}

static void begin_swap(struct log_change *c)
{
	c->p->is_swapping = true;
	pump(CONTAINER_OF(c, struct move, swap));
}

static void end_swap(struct log_change *c, enum err e)
{
	struct move *m = CONTAINER_OF(c, struct move, swap);
	struct partition *p = m->p;
	bool is_paced = m->is_paced;
	int next = m->next_dir;

	m->is_next = m->holds_loads = false;
	if (p->is_swapping)
		move_swap_finish(m);
	m->has_swap = false;
	PARTITION_NOTIFY(move_ending, p);
	if (m->is_published)
		move_free(m);
	else if (m->is_ending)
		move_end(p);
	else if (e == ERR_CLOSED || e == ERR_PENDING || e == ERR_LOCKED)
		retry_after(m, e == ERR_CLOSED ? AGAIN_MS : SHORT_AGAIN_MS);
	else
		fail(m, "the copy cannot replace the current log", e);
	if (next >= 0 && p->state == PARTITION_OPEN && !p->is_dropped)
		request_move(p, next, is_paced);
}

static void submit_swap(struct move *m)
{
	enum err e = partition_know_producers(m->p);

	if (e) {
		fail(m, "the log cannot be copied", e);
		return;
	}
	m->is_next = m->holds_loads = true;
	if (m->p->n_jobs > 0) {
		/* Other jobs may go on for long, and acknowledgements wait for flushes. */
		m->is_next = ++m->n_waits % WAITS_PER_FLUSH != 0;
		m->holds_loads = m->is_next || cold_read_is_loading(m->p);
		retry_after(m, AGAIN_MS);
		return;
	}
	m->has_swap = true;
	m->swap = (struct log_change){ .begin = may_swap, .hold = begin_swap, .end = end_swap };
	log_change_submit(m->p, &m->swap);
}

/* ---- the next step --------------------------------------------------------------------------- */

/* Ends the move before it fills the target, which would stop the writes to the replicas there.
 * The size of a resumed copy is known only once it is open. */
static bool abort_for_target(struct move *m)
{
	struct dirs *dirs = m->shard->broker->dirs;
	int64_t bytes = plog_bytes(m->p->log) - m->bytes;

	if (atomic_load(&dirs->v[m->dir].offline))
		log_error("move", "the destination directory has failed",
			  F_Z("partition", m->p->dir_name), F_Z("path", m->future.path));
	else if ((m->is_new || m->future.log) && !space_can_take(m->shard->broker, m->dir, bytes))
		log_error("move", "the destination directory lacks the space for the replica",
			  F_Z("partition", m->p->dir_name), F_Z("path", m->future.path),
			  F_I64("bytes_to_copy", i64_max(bytes, 0)),
			  F_I64("free_bytes", atomic_load(&dirs->v[m->dir].free_bytes)),
			  F_I64("log.dir.free.bytes.min", m->shard->dynamic.free_bytes_min));
	else
		return false;
	move_end(m->p);
	return true;
}

static void pump(struct move *m)
{
	if (!m->has_swap && !m->shard->is_stopping && abort_for_target(m))
		return;
	if (m->is_ending || m->shard->is_stopping || is_stalled(m)) {
		if (holds_log(m))
			log_change_release(&m->swap, ERR_CLOSED);
		else
			retry_after(m, WAIT_MS_MAX);
	} else if (!m->future.log) {
		move_submit_job(m, m->dir, JOB_READ, open_copy, end_open);
	} else if (plog_is_lent(m->p->log) && !holds_log(m)) {
		retry_after(m, PENDING_AGAIN_MS);
	} else if (submit_append(m) || submit_fit(m)) {
		return;
	} else if (holds_log(m) && m->end == plog_end(m->p->log)) {
		move_swap_rename(m);
	} else if (holds_log(m) || !is_ready_to_swap(m)) {
		submit_read(m);
	} else if (!m->is_flushed) {
		move_submit_job(m, m->dir, JOB_BACKGROUND, flush_copy, end_flush);
	} else {
		submit_swap(m);
	}
}

bool move_is_next(const struct partition *p)
{
	return p->move && p->move->is_next;
}

bool move_holds_loads(const struct partition *p)
{
	return p->move && p->move->holds_loads;
}

static void on_timer(void *arg)
{
	struct move *m = arg;
	struct partition *p = m->p;
	bool was_next = m->is_next, held_loads = m->holds_loads;

	m->is_next = m->holds_loads = false;
	pump(m);
	if (held_loads && !move_holds_loads(p))
		cold_read_wake(p);
	if (was_next && p->state == PARTITION_OPEN)
		flushing_due(p); /* flushes had waited for the swap */
}
