/* handover.c - the cost of an append on the calling thread, and of one that another thread makes
 * while the caller waits in poll, as an event loop would.  The handover has no queue and no lock,
 * so it is a lower bound.  Prints the elapsed time and the CPU time of one append. */
#include "tests/perf/lib/args.h"
#include "tests/perf/lib/bare.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#define USAGE "handover DIR BYTES APPENDS IN_FLIGHT    (IN_FLIGHT 0: on the calling thread)"
#define BYTES_MAX (1 << 20)

struct appender {
	int file, requests, completions;
	int32_t bytes, n_appends;
	int64_t end;
};

static void append_batch(struct appender *a)
{
	static char batch[BYTES_MAX];

	a->end = bare_write_at(a->file, batch, (size_t)a->bytes, a->end);
}

static int32_t take_events(int fd)
{
	eventfd_t n;

	if (eventfd_read(fd, &n))
		bare_report_errno("eventfd_read");
	return (int32_t)n;
}

static void post_events(int fd, int32_t n)
{
	if (eventfd_write(fd, (eventfd_t)n))
		bare_report_errno("eventfd_write");
}

static void *serve_appends(void *arg)
{
	struct appender *a = arg;

	for (int32_t done = 0, n; done < a->n_appends; done += n) {
		n = take_events(a->requests);
		for (int32_t i = 0; i < n; i++)
			append_batch(a);
		post_events(a->completions, n);
	}
	return NULL;
}

static void hand_over_appends(struct appender *a, int32_t in_flight)
{
	pthread_t thread;

	ASSERT(pthread_create(&thread, NULL, serve_appends, a) == 0);
	for (int32_t done = 0; done < a->n_appends; done += take_events(a->completions)) {
		post_events(a->requests, i32_min(in_flight, a->n_appends - done));
		poll(&(struct pollfd){ .fd = a->completions, .events = POLLIN }, 1, -1);
	}
	pthread_join(thread, NULL);
}

int main(int argc, char **argv)
{
	if (argc != 5)
		args_usage(USAGE);
	struct appender a = { .file = open(argv[1], O_TMPFILE | O_WRONLY, 0600),
			      .requests = eventfd(0, 0),
			      .completions = eventfd(0, 0),
			      .bytes = args_number(USAGE, argv[2], 1, BYTES_MAX),
			      .n_appends = args_number(USAGE, argv[3], 1, INT32_MAX) };
	int32_t in_flight = args_number(USAGE, argv[4], 0, INT32_MAX);
	int64_t began_us = bare_read_clock_us();
	clock_t began_cpu = clock();

	if (a.file < 0)
		bare_report_errno(argv[1]);
	if (in_flight)
		hand_over_appends(&a, in_flight);
	else
		for (int32_t i = 0; i < a.n_appends; i++)
			append_batch(&a);
	printf("us=%.2f cpu_us=%.2f\n", (double)(bare_read_clock_us() - began_us) / a.n_appends,
	       (double)(clock() - began_cpu) * 1e6 / CLOCKS_PER_SEC / a.n_appends);
	return 0;
}
