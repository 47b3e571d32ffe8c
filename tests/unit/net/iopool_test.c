/* Jobs that hang, or are less urgent, must not hold up other jobs. */
#include "common/net/iopool.h"
#include "tests/lib/test.h"

#include <semaphore.h>
#include <stdatomic.h>

#define THREADS 4

struct held_job {
	struct job job;
	sem_t started, released;
	atomic_bool is_released;
	struct held_job *after; /* must be released before this job starts; may be NULL */
	enum job_lane lane;
	bool was_early;
};

static void wait_for_release(struct job *job)
{
	struct held_job *j = CONTAINER_OF(job, struct held_job, job);

	j->was_early = j->after && !atomic_load(&j->after->is_released);
	sem_post(&j->started);
	sem_wait(&j->released);
}

static void submit_job(struct iopool *p, struct held_job *j, int disk, enum job_priority priority,
		       int64_t bytes)
{
	j->job = (struct job){ .work = wait_for_release,
			       .disk = disk,
			       .priority = priority,
			       .bytes = bytes,
			       .lane = j->lane };
	sem_init(&j->started, 0, 0);
	sem_init(&j->released, 0, 0);
	iopool_submit(p, NULL, &j->job);
}

static void start_job(struct iopool *p, struct held_job *j, int disk, enum job_priority priority,
		      int64_t bytes)
{
	submit_job(p, j, disk, priority, bytes);
	sem_wait(&j->started);
}

static void release_job(struct held_job *j)
{
	atomic_store(&j->is_released, true);
	sem_post(&j->released);
}

static struct iopool *make_pool(void)
{
	struct iopool *p = NULL;

	ASSERT(iopool_new(THREADS, &p) == ERR_OK);
	return p;
}

static void finish_jobs(struct iopool *p, struct held_job *v, int n)
{
	for (int i = 0; i < n; i++)
		release_job(&v[i]);
	iopool_free(p);
	for (int i = 0; i < n; i++)
		EXPECT(!v[i].was_early);
}

TEST(a_full_queue_holds_up_no_other_disk_or_priority)
{
	enum { PER_QUEUE = 2 * IOPOOL_BACKGROUND_JOBS };
	static struct held_job v[3 * JOB_PRIORITIES * PER_QUEUE];
	struct iopool *p = make_pool();
	int n = 0;

	for (int disk = 2; disk >= DISK_NONE; disk--)
		for (int i = JOB_BACKGROUND; i >= JOB_URGENT; i--) {
			start_job(p, &v[n++], disk, (enum job_priority)i, 0);
			while (n % PER_QUEUE != 0)
				submit_job(p, &v[n++], disk, (enum job_priority)i, 0);
		}
	finish_jobs(p, v, n);
}

TEST(a_flood_of_bulk_jobs_or_of_other_jobs_leaves_threads_to_the_rest)
{
	enum { FLOOD = 3 * THREADS, LATE = 5 };

	for (int pair = 0; pair < JOB_LANES * (JOB_LANES - 1); pair++) {
		enum job_lane flooded = (enum job_lane)(pair % JOB_LANES);
		enum job_lane other = (enum job_lane)((pair + 1 + pair / JOB_LANES) % JOB_LANES);
		struct held_job v[FLOOD + LATE] = { 0 }, *late = v + FLOOD;
		struct iopool *p = make_pool();

		for (int i = 0; i < FLOOD; i++) {
			v[i].lane = flooded;
			v[i].after = i < THREADS ? NULL : &late[LATE - 1];
			(i < THREADS ? start_job : submit_job)(p, &v[i], 1, JOB_URGENT, 0);
		}
		for (int i = 0; i < LATE; i++) {
			late[i].lane = other;
			submit_job(p, &late[i], 1, JOB_URGENT, 0);
		}
		release_job(&v[0]);
		for (int i = 0; i < LATE; i++) {
			sem_wait(&late[i].started);
			release_job(&late[i]);
		}
		finish_jobs(p, v, FLOOD + LATE);
	}
}

TEST(running_reads_are_limited_by_their_bytes)
{
	struct held_job v[4] = { [1].after = &v[0], [2].after = &v[0] };
	struct iopool *p = make_pool();

	start_job(p, &v[0], 1, JOB_READ, IOPOOL_READ_BYTES + 1);
	submit_job(p, &v[1], 1, JOB_READ, 1);
	submit_job(p, &v[2], 1, JOB_READ, 1);
	start_job(p, &v[3], 2, JOB_READ, 1);
	release_job(&v[0]);
	sem_wait(&v[1].started);
	sem_wait(&v[2].started);
	finish_jobs(p, v, 4);
}

TEST(reads_and_background_jobs_yield_to_a_sync_without_starving)
{
	struct held_job v[7] = { [2].after = &v[0], [5].after = &v[2] };
	struct iopool *p = make_pool();

	start_job(p, &v[0], 1, JOB_URGENT, 0);
	start_job(p, &v[1], 1, JOB_READ, IOPOOL_READ_BYTES_YIELDING);
	submit_job(p, &v[2], 1, JOB_READ, 1);
	start_job(p, &v[3], 1, JOB_BACKGROUND, 0);
	start_job(p, &v[4], 1, JOB_BACKGROUND, 0);
	submit_job(p, &v[5], 1, JOB_BACKGROUND, 0);
	start_job(p, &v[6], 2, JOB_BACKGROUND, 0);
	release_job(&v[0]);
	sem_wait(&v[2].started);
	release_job(&v[1]);
	release_job(&v[2]);
	sem_wait(&v[5].started);
	finish_jobs(p, v, 7);
}
