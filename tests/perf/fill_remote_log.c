/* fill_remote_log DIR N - gives the first remote log in a stopped controller's directory N
 * segments, which exist in no store, and prints what changes and lookups cost. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "common/env/files_posix.h"
#include "common/meta/remote_log.h"
#include "controller/server/recover.h"

#define LOOKUPS 200

static double get_cpu_us(void)
{
	return (double)clock() * 1e6 / CLOCKS_PER_SEC;
}

static void append_segment(struct image *im)
{
	Weir__RemoteLogRecord m = remote_log_make_record(meta_rows_at(im->remote_logs, 0));

	m.version++;
	m.segments_base = m.end;
	m.segment_ids = &(uint64_t){ (uint64_t)m.version << 32 };
	m.segment_lengths = &(int64_t){ 250000 };
	m.segment_timestamps = &m.uploaded_ms;
	m.segment_bytes = &(int32_t){ 256 << 20 };
	m.segment_epochs = &(int32_t){ 0 };
	m.n_segment_ids = m.n_segment_lengths = m.n_segment_timestamps = 1;
	m.n_segment_bytes = m.n_segment_epochs = 1;
	m.end += m.segment_lengths[0];
	ASSERT(remote_logs_apply(&im->remote_logs, &m) == ERR_OK);
}

static void print_lookups(const struct remote_log *r)
{
	double began_us = get_cpu_us();

	for (int i = 0; i < LOOKUPS; i++)
		ASSERT(remote_log_find_offset(r, r->end / LOOKUPS * i) < r->n_segments);
	printf("%.1f us by offset, ", (get_cpu_us() - began_us) / LOOKUPS);
	began_us = get_cpu_us();
	for (int i = 0; i < LOOKUPS; i++)
		ASSERT(remote_log_find_time(r, i, INT64_MAX) == r->n_segments);
	printf("%.0f us by time at worst\n", (get_cpu_us() - began_us) / LOOKUPS);
}

int main(int argc, char **argv)
{
	struct env env = { .files = &files_posix };
	char why[512] = "usage: fill_remote_log DIR N";
	struct recover r;
	enum err e = argc == 3 ? recover_open(&env, argv[1], &r, why, sizeof(why)) : ERR_INVALID;

	if (!e) {
		int64_t n = strtoll(argv[2], NULL, 10) - remote_logs_count_segments(r.image);
		double began_us = get_cpu_us();

		ASSERT(r.image->remote_logs);
		for (int64_t i = 0; i < n; i++)
			append_segment(r.image);
		printf("%.1f us a change, ", (get_cpu_us() - began_us) / (double)i64_max(n, 1));
		print_lookups(meta_rows_at(r.image->remote_logs, 0));
		e = recover_write(&r, why, sizeof(why));
		recover_close(&r);
	}
	if (e)
		fprintf(stderr, "%s\n", why);
	return e != ERR_OK;
}
