/* iopool.h - the threads that run jobs.
 *
 * Each disk has its own queue and threads for each priority, and so have the jobs without a disk.
 * A hung disk therefore holds up only its own jobs, and a sync never waits for a thread that reads.
 * Threads start when they are needed.  The jobs of one queue start in the order of submission,
 * except that its lanes get equal shares of the threads.
 *
 * The device's own queue knows no priorities, so the pool limits the work that reaches it: reads by
 * their bytes, and both reads and background jobs more tightly while more urgent jobs run.  One job
 * of each priority may always run, so none starves.  Submitters bound the number of their jobs. */
#pragma once
#include "common/env/env.h"

#define IOPOOL_READ_BYTES (16 << 20)
#define IOPOOL_READ_BYTES_YIELDING (1 << 20)
#define IOPOOL_BACKGROUND_JOBS 8
#define IOPOOL_BACKGROUND_JOBS_YIELDING 2
#define IOPOOL_STORE_JOBS 64

struct iopool;
/* n_threads: the most for the urgent jobs of one disk, and again for its reads. */
must_check enum err iopool_new(int n_threads, struct iopool **out);
void iopool_free(struct iopool *); /* runs the queued jobs, then joins */
void iopool_submit(struct iopool *, struct env *home, struct job *);
/* Runs urgent jobs without a disk or done(), a list by `next`, and returns when they have ended.
 * Extra threads work on them, as far as the limit of descriptors allows. */
void iopool_work_all(struct iopool *, struct env *home, struct job *first);
void iopool_settle(struct iopool *); /* returns when nothing is queued or running */
