/* log_writer.c - see log_writer.h. */
#include "common/net/log_writer.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/log_output.h"

#define WAIT_WINDOW_US 2000000
#define WAIT_US_MAX 200000 /* of one thread in one window */
#define CRASH_S 10
#define FLUSH_US 2000000

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t queued = PTHREAD_COND_INITIALIZER, written = PTHREAD_COND_INITIALIZER;
static struct {
	char buffers[2][LOG_WRITER_BUFFER_BYTES]; /* one fills while the other is written */
	int filling;
	size_t n_filled;
	int64_t n_queued, n_written, n_dropped; /* lines */
	bool is_behind;                         /* a wait has timed out, and lines remain */
} state;
static thread_local int64_t window_end_us, wait_left_us;

static int64_t get_mono_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* Under the lock.  False: the lines queued so far were not written in time. */
static bool wait_for_lines(int64_t until_us)
{
	struct timespec at = { .tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000 };
	int64_t wanted = state.n_queued;

	while (state.n_written < wanted)
		if (pthread_cond_clockwait(&written, &lock, CLOCK_MONOTONIC, &at) != 0)
			break;
	return state.n_written >= wanted;
}

static void wait_within_allowance(void)
{
	int64_t now_us = get_mono_us();

	if (now_us >= window_end_us) {
		window_end_us = now_us + WAIT_WINDOW_US;
		wait_left_us = WAIT_US_MAX;
	}
	if (state.is_behind || wait_left_us <= 0)
		return;
	if (!wait_for_lines(now_us + wait_left_us))
		state.is_behind = true;
	wait_left_us -= get_mono_us() - now_us;
}

static void queue_line(const char *line, size_t n)
{
	pthread_mutex_lock(&lock);
	if (n > LOG_WRITER_BUFFER_BYTES - state.n_filled) {
		state.n_dropped++;
	} else {
		memcpy(state.buffers[state.filling] + state.n_filled, line, n);
		state.n_filled += n;
		state.n_queued++;
		pthread_cond_signal(&queued);
		wait_within_allowance();
	}
	pthread_mutex_unlock(&lock);
}

/* One write for each line: several processes may share a pipe. */
static void write_lines(const char *at, size_t n)
{
	while (n > 0) {
		const char *end = memchr(at, '\n', n);
		ssize_t done = write(STDERR_FILENO, at, end ? (size_t)(end - at) + 1 : n);

		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return;
		at += done;
		n -= (size_t)done;
	}
}

static void write_buffer(void)
{
	int64_t n_queued, n_dropped;
	const char *at;
	size_t n;

	pthread_mutex_lock(&lock);
	while (state.n_filled == 0) {
		state.is_behind = false;
		pthread_cond_wait(&queued, &lock);
	}
	at = state.buffers[state.filling];
	n = state.n_filled;
	n_queued = state.n_queued;
	n_dropped = state.n_dropped;
	state.filling = !state.filling;
	state.n_filled = 0;
	state.n_dropped = 0;
	pthread_mutex_unlock(&lock);
	if (n_dropped > 0)
		log_warn("files", "log lines were dropped because stderr was blocked",
			 F_I64("lines", n_dropped));
	write_lines(at, n);
	pthread_mutex_lock(&lock);
	state.n_written = n_queued;
	pthread_cond_broadcast(&written);
	pthread_mutex_unlock(&lock);
}

static void *run_writer(void *unused)
{
	pthread_setname_np(pthread_self(), "log");
	window_end_us = INT64_MAX; /* it must not wait for its own lines */
	for (;;)
		write_buffer();
	return unused;
}

bool log_writer_flush(void)
{
	int64_t until_us = get_mono_us() + FLUSH_US;
	bool is_written;

	pthread_mutex_lock(&lock);
	(void)wait_for_lines(until_us);
	is_written = wait_for_lines(until_us); /* the warning about dropped lines */
	pthread_mutex_unlock(&lock);
	return is_written;
}

static void flush_at_exit(void)
{
	(void)log_writer_flush();
}

/* A blocked stderr must not keep a broken process alive. */
static void prepare_crash(void)
{
	alarm(CRASH_S);
	(void)log_writer_flush();
}

void log_writer_start(void)
{
	static const struct log_output output = { queue_line, prepare_crash };
	sigset_t all, before;
	pthread_t thread;

	sigfillset(&all); /* signals are for the event loop's signalfd */
	pthread_sigmask(SIG_BLOCK, &all, &before);
	if (atexit(flush_at_exit) == 0 && pthread_create(&thread, NULL, run_writer, NULL) == 0) {
		pthread_detach(thread);
		log_set_output(&output);
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}
