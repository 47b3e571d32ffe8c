/* metric_bench.c - what counting costs a shard for each batch that it appends and answers: ns with
 * nobody looking, and while another thread reads everything without a pause.  Beside it the same
 * with locked additions, which a metric does without. */
#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include "broker/shard/base/counts.h"

#define TURNS 2000000
#define TOPICS 100

static struct counts counts;
static _Atomic int64_t locked[5];
static atomic_bool is_over;

static int64_t now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static void with_metrics(struct metric *row, int i)
{
	counts_add(&counts, row, COUNT_BYTES_IN, 1000 + i);
	counts_add(&counts, row, COUNT_RECORDS_IN, 1);
	metric_time(&counts.requests[API_PRODUCE], i & 4095);
}

static void with_locks(struct metric *row, int i)
{
	(void)row;
	for (size_t j = 0; j < ARRAY_LEN(locked); j++)
		atomic_fetch_add(&locked[j], i);
	atomic_fetch_add(&locked[0], i);
}

static double batch_ns(void (*add)(struct metric *, int), struct metric *row)
{
	int64_t best = INT64_MAX;

	for (int round = 0; round < 9; round++) {
		int64_t from = now_ns();

		for (int i = 0; i < TURNS; i++)
			add(row, i);
		best = i64_min(best, now_ns() - from);
	}
	return (double)best / TURNS;
}

static void look(void *arg, struct str name, const int64_t *v)
{
	(void)name;
	*(int64_t *)arg += v[COUNT_BYTES_IN];
}

static void *reader(void *arg)
{
	int64_t sum = 0;

	while (!atomic_load(&is_over)) {
		metric_table_read(&counts.topics, look, &sum);
		for (size_t j = 0; j < ARRAY_LEN(locked); j++)
			sum += atomic_load(&locked[j]);
	}
	return sum == 1 ? arg : NULL;
}

int main(void)
{
	struct metric *row = NULL;
	char name[16];
	pthread_t thread;

	metric_table_init(&counts.topics, TOPIC_COUNTS, 1);
	for (int i = 0; i < TOPICS; i++)
		row = metric_row_take(
			&counts.topics,
			(struct str){ name, (size_t)snprintf(name, sizeof(name), "t%d", i) });
	printf("ns for each batch     metrics   locked additions\n");
	printf("nobody reads          %7.1f   %16.1f\n", batch_ns(with_metrics, row),
	       batch_ns(with_locks, row));
	ASSERT(pthread_create(&thread, NULL, reader, NULL) == 0);
	printf("somebody always does  %7.1f   %16.1f\n", batch_ns(with_metrics, row),
	       batch_ns(with_locks, row));
	atomic_store(&is_over, true);
	pthread_join(thread, NULL);
	metric_table_fini(&counts.topics);
	return 0;
}
