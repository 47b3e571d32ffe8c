/* iopool.c - a FIFO of jobs under one mutex, and a few threads that take from it.
 *
 * A lock, not a mailbox: a job costs microseconds at the least, the lock 40 ns, and several threads
 * take. n_busy and `idle` exist for iopool_settle, which the end of a process needs to know that no
 * done() is still to come. */
#include "common/net/iopool.h"
#include <pthread.h>
#include <sys/resource.h>

#define PATIENT_MAX 8
#define PATIENT_NICE 15
#define HANDS_MAX 64
#define FILES_PER_HAND 64 /* of the process's limit; a job opens four at most */

struct queue {
	pthread_cond_t work;
	struct job *first, **last;
	int n_idle; /* threads that wait for work */
};
struct iopool {
	pthread_mutex_t lock;
	pthread_cond_t idle;
	struct queue prompt, patient;
	int n_threads, n_patient, n_busy;
	bool stop;
	pthread_t patients[PATIENT_MAX]; /* started when they are needed */
	pthread_t threads[];
};

static void *prompt_main(void *arg);
static void *patient_main(void *arg);
static void *hand_main(void *arg);
static void take_jobs(struct iopool *, struct queue *);
static void run(struct job *);
static void job_done(struct mail *);

static void queue_init(struct queue *q)
{
	pthread_cond_init(&q->work, NULL);
	q->last = &q->first;
}

enum err iopool_new(int n_threads, struct iopool **out)
{
	ASSERT(n_threads > 0);
	struct iopool *p = mem_alloc(sizeof(*p) + (size_t)n_threads * sizeof(pthread_t));
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->idle, NULL);
	queue_init(&p->prompt);
	queue_init(&p->patient);
	for (; p->n_threads < n_threads; p->n_threads++) {
		int code = pthread_create(&p->threads[p->n_threads], NULL, prompt_main, p);
		if (code) {
			iopool_free(p);
			return err_of_errno(code);
		}
	}
	*out = p;
	return ERR_OK;
}

void iopool_free(struct iopool *p)
{
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	p->stop = true;
	pthread_cond_broadcast(&p->prompt.work);
	pthread_cond_broadcast(&p->patient.work);
	pthread_mutex_unlock(&p->lock);
	for (int i = 0; i < p->n_threads; i++)
		pthread_join(p->threads[i], NULL);
	for (int i = 0; i < p->n_patient; i++)
		pthread_join(p->patients[i], NULL);
	ASSERT(!p->prompt.first && !p->patient.first);
	pthread_cond_destroy(&p->prompt.work);
	pthread_cond_destroy(&p->patient.work);
	pthread_cond_destroy(&p->idle);
	pthread_mutex_destroy(&p->lock);
	mem_free(p);
}

/* Another thread for patient jobs, if all that there are have something to do.  Without any the
 * others do it. */
static struct queue *queue_for(struct iopool *p, const struct job *j)
{
	if (!j->is_patient)
		return &p->prompt;
	if (p->patient.n_idle == 0 && p->n_patient < PATIENT_MAX &&
	    pthread_create(&p->patients[p->n_patient], NULL, patient_main, p) == 0)
		p->n_patient++;
	return p->n_patient > 0 ? &p->patient : &p->prompt;
}

/* No bound here: each submitter has a fixed number of jobs, see iopool.h. */
void iopool_submit(struct iopool *p, struct env *home, struct job *j)
{
	struct queue *q;

	j->home = home;
	j->next = NULL;
	pthread_mutex_lock(&p->lock);
	ASSERT(!p->stop);
	q = queue_for(p, j);
	*q->last = j;
	q->last = &j->next;
	pthread_cond_signal(&q->work);
	pthread_mutex_unlock(&p->lock);
}

void iopool_settle(struct iopool *p)
{
	pthread_mutex_lock(&p->lock);
	while (p->prompt.first || p->patient.first || p->n_busy > 0)
		pthread_cond_wait(&p->idle, &p->lock);
	pthread_mutex_unlock(&p->lock);
}

/* How many threads may work at once without running out of descriptors. */
static int hands_allowed(void)
{
	struct rlimit r;

	if (getrlimit(RLIMIT_NOFILE, &r) != 0)
		return 0;
	return r.rlim_cur / FILES_PER_HAND < HANDS_MAX ? (int)(r.rlim_cur / FILES_PER_HAND)
						       : HANDS_MAX;
}

/* These jobs wait for syncs, and a device serves many of those with one flush: more threads lend a
 * hand.  One that cannot be started is not missed. */
void iopool_work_all(struct iopool *p, struct env *home, struct job *first)
{
	pthread_t hands[HANDS_MAX];
	int n_jobs = 0, n_hands = 0, n_wanted;

	for (; first; n_jobs++) {
		struct job *j = first;

		ASSERT(!j->done);
		first = j->next;
		iopool_submit(p, home, j);
	}
	n_wanted = i32_min(n_jobs, hands_allowed()) - p->n_threads;
	while (n_hands < n_wanted && pthread_create(&hands[n_hands], NULL, hand_main, p) == 0)
		n_hands++;
	while (n_hands > 0)
		pthread_join(hands[--n_hands], NULL);
	iopool_settle(p);
}

/* With the lock, which it lets go meanwhile. */
static void run_first(struct iopool *p, struct queue *q)
{
	struct job *j = q->first;

	q->first = j->next;
	if (!q->first)
		q->last = &q->first;
	p->n_busy++;
	pthread_mutex_unlock(&p->lock);
	run(j);
	pthread_mutex_lock(&p->lock);
	if (--p->n_busy == 0 && !p->prompt.first && !p->patient.first)
		pthread_cond_broadcast(&p->idle);
}

static void *hand_main(void *arg)
{
	struct iopool *p = arg;

	pthread_setname_np(pthread_self(), "io");
	pthread_mutex_lock(&p->lock);
	while (p->prompt.first)
		run_first(p, &p->prompt);
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

static void *prompt_main(void *arg)
{
	struct iopool *p = arg;

	pthread_setname_np(pthread_self(), "io");
	take_jobs(p, &p->prompt);
	return NULL;
}

/* On Linux a priority is a thread's own; without it the work is done all the same. */
static void *patient_main(void *arg)
{
	struct iopool *p = arg;

	pthread_setname_np(pthread_self(), "io-patient");
	(void)setpriority(PRIO_PROCESS, 0, PATIENT_NICE);
	take_jobs(p, &p->patient);
	return NULL;
}

/* Leaves only when told to stop and the queue is empty: every submitted job runs. */
static void take_jobs(struct iopool *p, struct queue *q)
{
	pthread_mutex_lock(&p->lock);
	while (q->first || !p->stop) {
		if (q->first) {
			run_first(p, q);
		} else {
			q->n_idle++;
			pthread_cond_wait(&q->work, &p->lock);
			q->n_idle--;
		}
	}
	pthread_mutex_unlock(&p->lock);
}

static void run(struct job *j)
{
	bool is_awaited = j->done != NULL;

	j->work(j);
	if (!is_awaited)
		return; /* iopool_work_all */
	j->mail.fn = job_done;
	env_post(j->home, &j->mail); /* from here on the job is the submitter's again */
}

static void job_done(struct mail *m)
{
	struct job *j = CONTAINER_OF(m, struct job, mail);
	j->done(j);
}
