/* cold_read.c - see cold_read.h.
 *
 *   a miss -> LOAD_QUEUED -> LOAD_RUNNING -> LOAD_DONE -> the retry frees it
 *
 * A queued load holds no file.  A miss that finds its disk's queue full adds nothing; the readers
 * of that partition retry when the queue has room. */
#include "broker/shard/serve/cold_read.h"

#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/log_change.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/tasks/move.h"
#include "common/env/files_posix.h"

#define QUEUE_BYTES_MAX (32 << 20) /* of one shard and disk, running loads included */
#define LOOKUP_BYTES (16 << 10)    /* indexes and headers */
#define JOBS_MAX 8
#define FILES_PER_JOB 16      /* a small budget of open files allows fewer jobs */
#define PARTITION_LOADS_MAX 8 /* in any state */
#define RESULT_US 10000000    /* how long a result waits for the retry */
#define FAILURE_US 1000000    /* the same for a lack of descriptors, which passes */
#define SPAN_CACHED_US 500000
#define STALL_CHECK_MS 100

struct load_queue {
	struct list loads;   /* LOAD_QUEUED */
	struct list refused; /* partitions */
	int64_t bytes;
	int32_t n_running;
};

struct cold_reads {
	struct log_loader loader;
	struct load_queue queues[DISKS_MAX + 1];
	uint32_t stamp;
};

enum load_state { LOAD_QUEUED, LOAD_RUNNING, LOAD_DONE };

struct cold_load {
	struct job job;
	struct partition *p;
	struct load_queue *queue;
	struct list in_queue, in_partition;
	enum load_state state;
	struct log_lookup lookup; /* the job changes neither `run` nor the key */
	char *data;
	struct log_snapshot *snapshot;
	enum err err;
	bool has_met_change;
	int64_t expires_us;
};

struct reload {
	struct job job;
	struct timer timer;
	struct shard *shard;
	struct plog_read span;
	void (*done)(void *request, void *op, bool is_loaded); /* NULL: it has run */
	void *request, *op;
};

static void start_loads(struct shard *, struct load_queue *);

static struct cold_reads *get_reads(const struct shard *s)
{
	return CONTAINER_OF(s->files.loader, struct cold_reads, loader);
}

static bool is_stalled(const struct shard *s, int disk)
{
	return disk != DISK_NONE && dirs_is_stalled(s->broker->dirs, disk - dirs_get_disk(0));
}

/* ---- waiting --------------------------------------------------------------------------------- */

bool cold_read_is_served(const struct partition *p)
{
	return p->state == PARTITION_OPEN && !p->is_dropped && !p->shard->is_stopping;
}

enum kerr cold_read_check_wait(const struct partition *p)
{
	if (!cold_read_is_served(p))
		return KERR_NOT_LEADER_OR_FOLLOWER;
	return is_stalled(p->shard, dirs_get_disk(p->dir)) ? KERR_KAFKA_STORAGE_ERROR : KERR_NONE;
}

void cold_read_wait(struct partition *p, struct disk_waiter *w,
		    void (*resume)(struct disk_waiter *))
{
	ASSERT(cold_read_is_served(p));
	if (w->resume)
		return;
	w->resume = resume;
	w->since_us = env_mono_us(p->shard->env);
	list_push_back(&p->disk_waiters, &w->node);
}

void cold_read_cancel(struct disk_waiter *w)
{
	if (w->resume)
		list_remove(&w->node);
	w->resume = NULL;
}

static void take_list(struct list *to, struct list *from)
{
	list_insert_before(from, to);
	list_remove(from);
}

void cold_read_wake(struct partition *p)
{
	struct disk_waiter *w;
	struct list due;

	read_wake_cold(p);
	take_list(&due, &p->disk_waiters);
	while ((w = LIST_FIRST(&due, struct disk_waiter, node))) {
		void (*resume)(struct disk_waiter *) = w->resume;

		cold_read_cancel(w);
		w->disk_wait_us += env_mono_us(p->shard->env) - w->since_us;
		resume(w);
	}
}

void cold_read_interrupt(struct partition *p, enum kerr e)
{
	(void)e;
	cold_read_wake(p);
}

static void wake_refused(struct load_queue *queue)
{
	struct partition *p;
	struct list due;

	take_list(&due, &queue->refused);
	while ((p = LIST_FIRST(&due, struct partition, in_refused_reads))) {
		list_remove(&p->in_refused_reads);
		cold_read_wake(p);
	}
}

/* ---- loads ----------------------------------------------------------------------------------- */

static void free_load(struct cold_load *load)
{
	ASSERT(load->state != LOAD_RUNNING);
	if (load->state == LOAD_QUEUED)
		load->queue->bytes -= load->job.bytes;
	list_remove(&load->in_queue);
	list_remove(&load->in_partition);
	log_snapshot_free(load->snapshot);
	mem_free(load->data);
	mem_free(load);
}

static void run_load(struct job *job)
{
	struct cold_load *load = CONTAINER_OF(job, struct cold_load, job);

	load->err = log_snapshot_run(load->snapshot, &load->lookup);
}

/* A change may have renamed files for a moment, so a failure beside one proves nothing. */
static void merge_load(struct mail *mail)
{
	struct cold_load *load = CONTAINER_OF(mail, struct cold_load, job.mail);
	struct partition *p = load->p;
	bool is_useful = cold_read_is_served(p) && !(load->err && load->has_met_change);
	struct load_queue *queue = load->queue;

	log_snapshot_merge(load->snapshot, is_useful ? p->log : NULL);
	load->state = LOAD_DONE;
	load->expires_us =
		env_mono_us(p->shard->env) + (load->err == ERR_NOFILES ? FAILURE_US : RESULT_US);
	mem_free(load->data);
	load->data = NULL;
	queue->bytes -= load->job.bytes;
	queue->n_running--;
	start_loads(p->shard, queue);
	if (queue->bytes <= QUEUE_BYTES_MAX / 2)
		wake_refused(queue);
	cold_read_wake(p);
	partition_job_back(p);
}

static void finish_load(struct job *job)
{
	job->mail.fn = merge_load;
	if (!log_change_defer(CONTAINER_OF(job, struct cold_load, job)->p, &job->mail))
		merge_load(&job->mail);
}

static void start_loads(struct shard *s, struct load_queue *queue)
{
	int32_t n_max = i32_max(i32_min(JOBS_MAX, s->files.n_max / FILES_PER_JOB), 1);
	struct cold_reads *reads = get_reads(s);

	LIST_FOR (load, &queue->loads, struct cold_load, in_queue) {
		struct partition *p = load->p;

		if (queue->n_running >= n_max)
			return;
		if (!cold_read_is_served(p) || plog_is_lent(p->log) || move_holds_loads(p)) {
			free_load(load); /* the end of the change resumes its readers */
			continue;
		}
		list_remove(&load->in_queue);
		reads->stamp = reads->stamp % UINT32_MAX + 1;
		load->snapshot = log_snapshot_take(p->log, reads->stamp);
		load->state = LOAD_RUNNING;
		queue->n_running++;
		p->n_jobs++;
		partition_submit(p, &load->job);
	}
}

/* False: all of the partition's loads are unfinished, and the end of one resumes its readers. */
static bool make_room(struct partition *p)
{
	struct cold_load *oldest_done = NULL;
	int n = 0;

	LIST_FOR (load, &p->cold_loads, struct cold_load, in_partition) {
		n++;
		if (!oldest_done && load->state == LOAD_DONE)
			oldest_done = load;
	}
	if (n < PARTITION_LOADS_MAX)
		return true;
	if (!oldest_done)
		return false;
	free_load(oldest_done);
	return true;
}

static void queue_load(struct partition *p, const struct log_lookup *q)
{
	struct load_queue *queue = &get_reads(p->shard)->queues[dirs_get_disk(p->dir)];
	struct cold_load *load;

	if (queue->bytes >= QUEUE_BYTES_MAX) {
		if (list_empty(&p->in_refused_reads))
			list_push_back(&queue->refused, &p->in_refused_reads);
		return;
	}
	if (!make_room(p))
		return;
	load = mem_alloc(sizeof(*load));
	*load = (struct cold_load){
		.job = { .priority = JOB_READ,
			 .bytes = LOOKUP_BYTES + i64_max(q->bytes, 0) + (int64_t)q->data.n,
			 .work = run_load,
			 .done = finish_load },
		.p = p,
		.queue = queue,
		.lookup = *q,
	};
	if (q->data.n > 0)
		load->data = memcpy(mem_alloc(q->data.n), q->data.at, q->data.n);
	load->lookup.data.at = load->data;
	queue->bytes += load->job.bytes;
	list_push_back(&queue->loads, &load->in_queue);
	list_push_back(&p->cold_loads, &load->in_partition);
	start_loads(p->shard, queue);
}

/* Frees expired results on its way. */
static struct cold_load *find_load(struct partition *p, const struct log_lookup *q)
{
	LIST_FOR (load, &p->cold_loads, struct cold_load, in_partition)
		if (load->state == LOAD_DONE && env_mono_us(p->shard->env) > load->expires_us)
			free_load(load);
		else if (load->lookup.run == q->run &&
			 memcmp(load->lookup.key, q->key, sizeof(q->key)) == 0)
			return load;
	return NULL;
}

static enum err complete_lookup(void *partition, struct log_lookup *q, enum err e)
{
	struct partition *p = partition;
	struct cold_load *load = find_load(p, q);

	if (load && load->state != LOAD_DONE)
		return e;
	if (load && e == ERR_PENDING)
		e = log_snapshot_use(load->snapshot, p->log, q, &load->lookup);
	if (load)
		free_load(load);
	if (e == ERR_PENDING)
		queue_load(p, q);
	return e;
}

bool cold_read_is_loading(struct partition *p)
{
	LIST_FOR (load, &p->cold_loads, struct cold_load, in_partition)
		if (load->state == LOAD_RUNNING)
			return true;
	return false;
}

void cold_read_note_changing(struct partition *p)
{
	LIST_FOR (load, &p->cold_loads, struct cold_load, in_partition)
		load->has_met_change |= load->state == LOAD_RUNNING;
}

void cold_read_forget(struct partition *p)
{
	ASSERT(list_empty(&p->disk_waiters));
	list_remove(&p->in_refused_reads);
	LIST_FOR (load, &p->cold_loads, struct cold_load, in_partition)
		free_load(load);
}

void cold_read_init(struct shard *s)
{
	struct cold_reads *reads = mem_alloc(sizeof(*reads));

	reads->loader.complete = complete_lookup;
	for (size_t i = 0; i < ARRAY_LEN(reads->queues); i++) {
		list_init(&reads->queues[i].loads);
		list_init(&reads->queues[i].refused);
	}
	s->files.loader = &reads->loader;
}

void cold_read_free(struct shard *s)
{
	mem_free(get_reads(s));
	s->files.loader = NULL;
}

/* ---- spans of requests that have waited ------------------------------------------------------ */

void cold_read_note_disk(const struct partition *p, struct plog_read *span)
{
	span->disk = dirs_get_disk(p->dir);
	if (span->file)
		files_set_disk(span->file, span->disk);
}

bool cold_read_is_old(const struct plog_read *span, int64_t now_us)
{
	return now_us - span->cached_us > SPAN_CACHED_US;
}

static void run_reload(struct job *job)
{
	const struct plog_read *span = &CONTAINER_OF(job, struct reload, job)->span;

	span->file->ops->warm(span->file, span->at, span->n);
}

static void finish_reload(struct job *job)
{
	struct reload *r = CONTAINER_OF(job, struct reload, job);

	timer_clear(r->shard->env, &r->timer);
	if (r->done)
		r->done(r->request, r->op, true);
	file_put(r->span.file);
	mem_free(r);
}

/* The partition, and so its `stalled` event, may belong to another shard. */
static void check_reload(void *arg)
{
	struct reload *r = arg;

	if (!is_stalled(r->shard, r->span.disk)) {
		timer_after_ms(r->shard->env, &r->timer, STALL_CHECK_MS);
		return;
	}
	r->done(r->request, r->op, false);
	r->done = NULL;
}

bool cold_read_reload(struct shard *s, const struct plog_read *span,
		      void (*done)(void *request, void *op, bool is_loaded), void *request,
		      void *op)
{
	struct reload *r;

	if (!span->file || !cold_read_is_old(span, env_mono_us(s->env)) ||
	    !span->file->ops->is_warm || span->file->ops->is_warm(span->file, span->at, span->n))
		return false;
	r = mem_alloc(sizeof(*r));
	*r = (struct reload){ .job = { .disk = span->disk,
				       .priority = JOB_READ,
				       .bytes = span->n,
				       .work = run_reload,
				       .done = finish_reload },
			      .shard = s,
			      .span = *span,
			      .done = done,
			      .request = request,
			      .op = op };
	file_get(span->file);
	timer_init(&r->timer, check_reload, r);
	timer_after_ms(s->env, &r->timer, STALL_CHECK_MS);
	env_submit(s->env, &r->job);
	return true;
}
