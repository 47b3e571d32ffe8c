/* audit_writer.c - see audit_writer.h. */
#include "common/net/audit_writer.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/random.h>

#include "common/audit/files.h"
#include "common/audit/search.h"
#include "common/base/log.h"
#include "common/net/clock.h"

#define SYNC_MS 1000
#define MERGE_MS 60000
#define SEARCH_FLUSH_MS (AUDIT_SEARCH_MS * 3 / 4)
#define STOP_FLUSH_MS 2000
#define HUNG_MS 10000
#define GAP_REPORTED_MS 86400000
#define SEARCHES_MAX 8

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t queued = PTHREAD_COND_INITIALIZER, written = PTHREAD_COND_INITIALIZER;
static struct audit_files files; /* the writer's, apart from its constant names */
static struct {
	struct audit_queue queue;
	int64_t n_flushes_wanted, n_flushes_done;
	int64_t busy_since_ms; /* 0: the writer is idle */
	int64_t n_lost, n_gaps, gap_ms;
	int error, n_searches;
	bool is_stopping;
} state;

static bool wait_until(pthread_cond_t *condition, int64_t ms)
{
	struct timespec at = { .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };

	return pthread_cond_clockwait(condition, &lock, CLOCK_MONOTONIC, &at) == 0;
}

static bool start_thread(void *(*run)(void *), void *arg)
{
	sigset_t all, before;
	pthread_t thread;
	bool is_started;

	sigfillset(&all); /* signals are for the event loop's signalfd */
	pthread_sigmask(SIG_BLOCK, &all, &before);
	is_started = pthread_create(&thread, NULL, run, arg) == 0;
	if (is_started)
		pthread_detach(thread);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return is_started;
}

static void append_event(struct str json, bool may_merge)
{
	pthread_mutex_lock(&lock);
	if (!state.is_stopping)
		audit_queue_add(&state.queue, json, clock_read_ms(CLOCK_REALTIME), may_merge);
	if (state.queue.batch.first)
		pthread_cond_signal(&queued);
	pthread_mutex_unlock(&lock);
}

/* Under the lock, which it releases meanwhile. */
static void write_batch(bool syncs)
{
	struct audit_batch batch = audit_queue_take(&state.queue);
	int64_t n_flushes = state.n_flushes_wanted, n_lost = files.n_lost;
	bool had_error = files.error != 0;

	state.busy_since_ms = clock_read_ms(CLOCK_MONOTONIC);
	pthread_mutex_unlock(&lock);
	audit_files_write(&files, &batch, clock_read_ms(CLOCK_REALTIME));
	arena_fini(&batch.mem);
	if (syncs)
		audit_files_sync(&files);
	if (files.n_lost > n_lost && !had_error)
		log_warn("files", "audit events were lost", F_Z("audit.log.dir", files.dir),
			 F_Z("why", files.error ? strerror(files.error) : "the disk was too slow"));
	pthread_mutex_lock(&lock);
	if (files.n_gaps > state.n_gaps)
		state.gap_ms = clock_read_ms(CLOCK_MONOTONIC);
	state.n_gaps = files.n_gaps;
	state.n_lost = files.n_lost;
	state.error = files.error;
	state.busy_since_ms = 0;
	state.n_flushes_done = n_flushes;
	pthread_cond_broadcast(&written);
}

static void *run_writer(void *unused)
{
	int64_t sync_ms = clock_read_ms(CLOCK_MONOTONIC) + SYNC_MS, merge_ms = sync_ms + MERGE_MS;

	pthread_setname_np(pthread_self(), "audit");
	pthread_mutex_lock(&lock);
	while (!state.is_stopping) {
		int64_t now_ms = clock_read_ms(CLOCK_MONOTONIC);

		if (now_ms >= merge_ms) {
			audit_queue_flush_repeats(&state.queue);
			merge_ms = now_ms + MERGE_MS;
		}
		write_batch(now_ms >= sync_ms);
		if (now_ms >= sync_ms)
			sync_ms = clock_read_ms(CLOCK_MONOTONIC) + SYNC_MS;
		if (!state.queue.batch.first && state.n_flushes_done == state.n_flushes_wanted)
			(void)wait_until(&queued, sync_ms);
	}
	write_batch(true);
	pthread_mutex_unlock(&lock);
	return unused;
}

/* Under the lock.  Returns whether the queued events were written in time. */
static bool flush_events(int64_t timeout_ms)
{
	int64_t until_ms = clock_read_ms(CLOCK_MONOTONIC) + timeout_ms;
	int64_t wanted = ++state.n_flushes_wanted;

	pthread_cond_signal(&queued);
	while (state.n_flushes_done < wanted)
		if (!wait_until(&written, until_ms))
			return false;
	return state.error == 0;
}

static void *run_search(void *search)
{
	bool is_current;

	pthread_setname_np(pthread_self(), "audit-search");
	pthread_mutex_lock(&lock);
	audit_queue_flush_repeats(&state.queue);
	is_current = flush_events(SEARCH_FLUSH_MS);
	pthread_mutex_unlock(&lock);
	audit_search_run(search, is_current);
	pthread_mutex_lock(&lock);
	state.n_searches--;
	pthread_mutex_unlock(&lock);
	return NULL;
}

static bool start_search(struct audit_search *search)
{
	bool is_started;

	pthread_mutex_lock(&lock);
	is_started = state.n_searches < SEARCHES_MAX && start_thread(run_search, search);
	state.n_searches += is_started;
	pthread_mutex_unlock(&lock);
	return is_started;
}

static struct str describe_problem(struct arena *mem)
{
	int64_t now_ms = clock_read_ms(CLOCK_MONOTONIC);
	struct str problem = { 0 };
	long long n_lost;

	pthread_mutex_lock(&lock);
	n_lost = state.n_lost + state.queue.batch.n_dropped;
	if (state.error || n_lost > state.n_lost ||
	    (state.busy_since_ms > 0 && now_ms - state.busy_since_ms > HUNG_MS))
		problem = arena_printf(
			mem, "%s cannot write to its audit.log.dir %s: %s; events lost: %lld",
			files.node, files.dir,
			state.error ? strerror(state.error) : "the disk is too slow", n_lost);
	else if (state.n_gaps > 0 && now_ms - state.gap_ms < GAP_REPORTED_MS)
		problem = arena_printf(mem, "%s has a gap in its audit log", files.node);
	pthread_mutex_unlock(&lock);
	return problem;
}

void audit_writer_start(const struct audit_conf *conf, const char *node)
{
	static const struct audit_sink sink = { files.dir, files.node, append_event, start_search,
						describe_problem };
	uint64_t seed;

	if (conf->dir.n == 0)
		return;
	if (getrandom(&seed, sizeof(seed), GRND_NONBLOCK) < 0)
		seed = (uint64_t)clock_read_ms(CLOCK_MONOTONIC);
	audit_files_init(&files, conf, node);
	audit_queue_init(&state.queue, seed);
	append_event(STR(AUDIT_START), false);
	audit_sink = &sink;
	if (!start_thread(run_writer, NULL))
		state.error = EAGAIN;
}

void audit_writer_stop(void)
{
	bool is_written;

	if (!audit_is_on())
		return;
	pthread_mutex_lock(&lock);
	audit_queue_flush_repeats(&state.queue);
	audit_queue_add(&state.queue, STR(AUDIT_STOP), clock_read_ms(CLOCK_REALTIME), false);
	state.is_stopping = true;
	is_written = flush_events(STOP_FLUSH_MS);
	pthread_mutex_unlock(&lock);
	if (!is_written)
		log_warn("files", "the last audit events may not have been written",
			 F_Z("audit.log.dir", files.dir));
}
