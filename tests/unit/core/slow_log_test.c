/* slow_log_test.c - the parts of a request's time, and which slow requests are kept. */
#include "broker/core/request/slow_log.h"

#include "broker/core/partition/replica.h"
#include "tests/lib/test.h"

static void add_request(struct slow_log *log, int64_t slot, enum request_part cause, int64_t us)
{
	struct slow_request r = { .arrived_ms = slot * SLOW_SLOT_MS };

	r.parts_us[cause] = us;
	slow_log_add(log, &r, r.arrived_ms);
}

static bool has_request(const struct slow_log *log, enum request_part cause, int64_t us)
{
	for (int i = 0; i < log->n_slots; i++)
		for (int k = 0; k < log->slots[i].n; k++)
			if (log->slots[i].v[k].parts_us[cause] == us)
				return true;
	return false;
}

TEST(a_storm_evicts_neither_another_cause_nor_another_slot)
{
	struct slow_log *log = mem_alloc(sizeof(*log));

	add_request(log, 1, REQUEST_QUEUE, 1);
	for (int us = 100; us <= 200; us++) {
		add_request(log, 2, REQUEST_QUEUE, us);
		if (us == 150)
			add_request(log, 2, REQUEST_DISK, 2);
	}
	add_request(log, 2, REQUEST_QUEUE, 3);
	EXPECT(has_request(log, REQUEST_QUEUE, 1) && has_request(log, REQUEST_DISK, 2));
	for (int i = 0; i < SLOW_PER_SLOT - 1; i++)
		EXPECT(has_request(log, REQUEST_QUEUE, 200 - i));
	mem_free(log);
}

TEST(a_full_log_evicts_its_oldest_slot)
{
	struct slow_log *log = mem_alloc(sizeof(*log));

	for (int64_t i = 1; i <= SLOW_SLOTS + 1; i++) {
		EXPECT_EQ(log->evicted_until_ms, 0);
		add_request(log, 10 * i, REQUEST_DISK, i);
	}
	EXPECT(!has_request(log, REQUEST_DISK, 1) && has_request(log, REQUEST_DISK, 2));
	EXPECT_EQ(log->evicted_until_ms, (int64_t)11 * SLOW_SLOT_MS);
	mem_free(log);
}

TEST(a_long_poll_counts_only_with_its_disk_wait_and_its_lateness)
{
	struct request_timing t = {
		.started_us = 10, .handled_us = 11, .idle_max_us = 500, .is_local = true
	};
	int64_t parts[REQUEST_PARTS];

	request_time_split(&t, 10, 511, parts);
	EXPECT_EQ(request_time_sum_delays(parts), 1);
	t.last.disk_us = 100;
	request_time_split(&t, 10, 651, parts);
	EXPECT_EQ(parts[REQUEST_DISK], 100);
	EXPECT_EQ(parts[REQUEST_LOCAL], 41);
}

TEST(the_parts_add_up)
{
	struct request_timing t = { .started_us = 20,
				    .handled_us = 25,
				    .done_us = 100,
				    .throttled_us = 4,
				    .last = { .disk_us = 30, .remote_us = 48 } };
	const int64_t expected[REQUEST_PARTS] = { 6, 5, 30, 45, 4, 7, 0, 0 };
	int64_t parts[REQUEST_PARTS];

	request_time_split(&t, 10, 107, parts);
	for (int i = 0; i < REQUEST_PARTS; i++)
		EXPECT_EQ(parts[i], expected[i]);
	request_time_split(&(struct request_timing){ 0 }, 10, 107, parts);
	EXPECT_EQ(parts[REQUEST_QUEUE], 97);
}

TEST(the_laggard_is_the_in_sync_replica_with_the_least)
{
	struct replica r = {
		.role = REPLICA_LEADER,
		.self = 1,
		.log_end = 9,
		.flushed = INT64_MAX,
		.n_peers = 3,
		.isr = 7,
		.near = { { .id = 1 }, { .id = 2, .log_end = 7 }, { .id = 3, .log_end = 5 } }
	};

	EXPECT_EQ(replica_find_laggard(&r, 0), 3);
	r.isr = 3;
	EXPECT_EQ(replica_find_laggard(&r, 0), 2);
	r.flushed = 6;
	EXPECT_EQ(replica_find_laggard(&r, 0), 1);
}
