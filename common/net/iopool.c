/* iopool.c - see iopool.h.  One mutex guards all queues: it costs far less than a job. */
#include "common/net/iopool.h"
#include <pthread.h>
#include <sys/resource.h>

#define BACKGROUND_NICE 15
#define EXTRA_THREADS_MAX 64
#define FILES_PER_EXTRA_THREAD 64 /* of the process's limit; a job opens four at most */

struct lane {
	struct job *first, **last;
	int n_running;
};
struct queue {
	struct iopool *pool;
	int disk;
	enum job_priority priority;
	pthread_cond_t work;
	struct lane lanes[JOB_LANES];
	enum job_lane last_lane; /* of the job that started last */
	int n_queued, n_running, n_threads;
	int64_t running_bytes;
};
struct iopool {
	pthread_mutex_t lock;
	pthread_cond_t idle;
	struct queue queues[DISKS_MAX + 1][JOB_PRIORITIES];
	int queue_threads_max;
	int n_jobs; /* queued or running */
	bool is_stopping;
	pthread_t *threads;
	int n_threads;
};

static struct queue *get_general_queue(struct iopool *p)
{
	return &p->queues[DISK_NONE][JOB_URGENT];
}

static bool uses_store(enum job_priority priority)
{
	return priority == JOB_UPLOAD || priority == JOB_DOWNLOAD;
}

/* ---- the threads; all of this runs under the lock, except for run_job ------------------------ */

static bool must_yield(const struct queue *q)
{
	for (int higher = 0; q->disk != DISK_NONE && higher < (int)q->priority; higher++)
		if (q->pool->queues[q->disk][higher].n_running > 0)
			return true;
	return false;
}

/* The lanes share the threads, not the starts: many quick jobs would each wait for a slow one. */
static struct job *peek_job(const struct queue *q)
{
	const struct lane *best = NULL;

	for (unsigned i = 1; i <= JOB_LANES; i++) {
		const struct lane *lane = &q->lanes[(q->last_lane + i) % JOB_LANES];

		if (lane->first && (!best || lane->n_running < best->n_running))
			best = lane;
	}
	ASSERT(best);
	return best->first;
}

static bool may_start_job(const struct queue *q)
{
	if (q->n_queued == 0)
		return false;
	if (q->priority == JOB_URGENT || uses_store(q->priority) || q->n_running == 0)
		return true;
	if (q->priority == JOB_BACKGROUND)
		return q->n_running < IOPOOL_BACKGROUND_JOBS_YIELDING || !must_yield(q);
	return q->running_bytes + peek_job(q)->bytes <=
	       (must_yield(q) ? IOPOOL_READ_BYTES_YIELDING : IOPOOL_READ_BYTES);
}

static void wake_thread(struct queue *q)
{
	if (may_start_job(q))
		pthread_cond_signal(&q->work);
}

static void finish_job(struct mail *m)
{
	struct job *j = CONTAINER_OF(m, struct job, mail);

	j->done(j);
}

static void run_job(struct job *j)
{
	bool is_awaited = j->done != NULL;

	j->work(j);
	if (!is_awaited)
		return; /* iopool_work_all */
	j->mail.fn = finish_job;
	env_post(j->home, &j->mail); /* from here on the job is the submitter's again */
}

static void run_first_job(struct queue *q)
{
	struct iopool *p = q->pool;
	struct job *j = peek_job(q);
	struct lane *lane = &q->lanes[j->lane];
	int64_t bytes = j->bytes;

	lane->first = j->next;
	if (!lane->first)
		lane->last = &lane->first;
	q->last_lane = j->lane;
	q->n_queued--;
	q->n_running++;
	lane->n_running++;
	q->running_bytes += bytes;
	wake_thread(q); /* the end of one large job may have made room for several */
	pthread_mutex_unlock(&p->lock);
	run_job(j);
	pthread_mutex_lock(&p->lock);
	q->n_running--;
	lane->n_running--;
	q->running_bytes -= bytes;
	for (int lower = (int)q->priority + 1; lower < JOB_PRIORITIES; lower++)
		wake_thread(&p->queues[q->disk][lower]);
	if (--p->n_jobs == 0)
		pthread_cond_broadcast(&p->idle);
}

static void *serve_queue(void *arg)
{
	static const char *const names[JOB_PRIORITIES] = { "io",       "io-read", "io-patient",
							   "io-probe", "decode",  "upload",
							   "download" };
	struct queue *q = arg;

	pthread_setname_np(pthread_self(), names[q->priority]);
	/* On Linux this affects only the calling thread. */
	if (q->priority == JOB_BACKGROUND || q->priority == JOB_DECODE || uses_store(q->priority))
		(void)setpriority(PRIO_PROCESS, 0, BACKGROUND_NICE);
	pthread_mutex_lock(&q->pool->lock);
	while (!q->pool->is_stopping) {
		if (may_start_job(q))
			run_first_job(q);
		else
			pthread_cond_wait(&q->work, &q->pool->lock);
	}
	pthread_mutex_unlock(&q->pool->lock);
	return NULL;
}

static void *drain_queue(void *arg)
{
	struct queue *q = arg;

	pthread_setname_np(pthread_self(), "io");
	pthread_mutex_lock(&q->pool->lock);
	while (q->n_queued > 0)
		run_first_job(q);
	pthread_mutex_unlock(&q->pool->lock);
	return NULL;
}

static enum err add_thread(struct queue *q)
{
	struct iopool *p = q->pool;
	int code;

	p->threads = mem_grow(p->threads, (size_t)(p->n_threads + 1) * sizeof(*p->threads));
	if ((code = pthread_create(&p->threads[p->n_threads], NULL, serve_queue, q)))
		return err_of_errno(code);
	p->n_threads++;
	q->n_threads++;
	return ERR_OK;
}

/* A process at its limit of threads falls back on the general queue, which always has one. */
static struct queue *choose_queue(struct iopool *p, const struct job *j)
{
	struct queue *q = &p->queues[j->disk][j->priority];
	int n_max = j->priority == JOB_BACKGROUND ? IOPOOL_BACKGROUND_JOBS : p->queue_threads_max;

	if (j->priority == JOB_PROBE || j->priority == JOB_DECODE)
		n_max = 1;
	if (uses_store(j->priority))
		n_max = IOPOOL_STORE_JOBS;
	if (q->n_threads <= q->n_queued + q->n_running && q->n_threads < n_max)
		(void)add_thread(q);
	return q->n_threads > 0 ? q : get_general_queue(p);
}

/* ---- the pool -------------------------------------------------------------------------------- */

enum err iopool_new(int n_threads, struct iopool **out)
{
	struct iopool *p = mem_alloc(sizeof(*p));
	enum err e;

	ASSERT(n_threads > 0);
	p->queue_threads_max = n_threads;
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->idle, NULL);
	for (int disk = 0; disk <= DISKS_MAX; disk++)
		for (enum job_priority i = JOB_URGENT; i < JOB_PRIORITIES; i++) {
			struct queue *q = &p->queues[disk][i];

			*q = (struct queue){ .pool = p, .disk = disk, .priority = i };
			for (size_t k = 0; k < ARRAY_LEN(q->lanes); k++)
				q->lanes[k].last = &q->lanes[k].first;
			pthread_cond_init(&q->work, NULL);
		}
	if ((e = add_thread(get_general_queue(p))))
		iopool_free(p);
	else
		*out = p;
	return e;
}

static void visit_conditions(struct iopool *p, int (*fn)(pthread_cond_t *))
{
	for (int disk = 0; disk <= DISKS_MAX; disk++)
		for (int i = 0; i < JOB_PRIORITIES; i++)
			fn(&p->queues[disk][i].work);
}

void iopool_free(struct iopool *p)
{
	if (!p)
		return;
	iopool_settle(p);
	pthread_mutex_lock(&p->lock);
	p->is_stopping = true;
	visit_conditions(p, pthread_cond_broadcast);
	pthread_mutex_unlock(&p->lock);
	for (int i = 0; i < p->n_threads; i++)
		pthread_join(p->threads[i], NULL);
	visit_conditions(p, pthread_cond_destroy);
	pthread_cond_destroy(&p->idle);
	pthread_mutex_destroy(&p->lock);
	mem_free(p->threads);
	mem_free(p);
}

void iopool_submit(struct iopool *p, struct env *home, struct job *j)
{
	struct queue *q;

	ASSERT(j->disk >= DISK_NONE && j->disk <= DISKS_MAX);
	j->home = home;
	j->next = NULL;
	pthread_mutex_lock(&p->lock);
	ASSERT(!p->is_stopping);
	q = choose_queue(p, j);
	*q->lanes[j->lane].last = j;
	q->lanes[j->lane].last = &j->next;
	q->n_queued++;
	p->n_jobs++;
	wake_thread(q);
	pthread_mutex_unlock(&p->lock);
}

void iopool_settle(struct iopool *p)
{
	pthread_mutex_lock(&p->lock);
	while (p->n_jobs > 0)
		pthread_cond_wait(&p->idle, &p->lock);
	pthread_mutex_unlock(&p->lock);
}

/* How many threads may work at once without running out of descriptors. */
static int count_allowed_threads(void)
{
	struct rlimit r;
	rlim_t n = getrlimit(RLIMIT_NOFILE, &r) == 0 ? r.rlim_cur / FILES_PER_EXTRA_THREAD : 0;

	return n < EXTRA_THREADS_MAX ? (int)n : EXTRA_THREADS_MAX;
}

/* These jobs wait for syncs, and a device serves many of those with one flush. */
void iopool_work_all(struct iopool *p, struct env *home, struct job *first)
{
	pthread_t extra[EXTRA_THREADS_MAX];
	int n_jobs = 0, n_extra = 0, n_wanted;

	for (; first; n_jobs++) {
		struct job *j = first;

		ASSERT(!j->done);
		first = j->next;
		iopool_submit(p, home, j);
	}
	n_wanted = i32_min(n_jobs, count_allowed_threads()) - p->queue_threads_max;
	while (n_extra < n_wanted &&
	       pthread_create(&extra[n_extra], NULL, drain_queue, get_general_queue(p)) == 0)
		n_extra++;
	while (n_extra > 0)
		pthread_join(extra[--n_extra], NULL);
	iopool_settle(p);
}
