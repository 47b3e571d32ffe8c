/* cold_reads.c - what happens to a fetch, with max.wait 0, while its records are being loaded. */
#include "broker/log/lookup.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/cold_read.h"
#include "kafka/fetch.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_silent.h"
#include "tests/sim/scenes/lib/stage.h"

#define FETCH_VERSION 13

static struct {
	int n_partitions;
	bool is_done;
	int32_t bytes[2];
	int16_t code; /* of partition 0 */
} fetched;

static void note_response(void *stage, enum err e, const void *reply)
{
	const struct fetch_response *r = reply;

	(void)stage;
	fetched.is_done = true;
	fetched.code = e ? KERR_NETWORK_EXCEPTION : r->responses[0].partitions[0].error_code;
	for (int i = 0; i < fetched.n_partitions && !e; i++)
		fetched.bytes[i] = r->responses[0].partitions[i].records.n;
}

static void send_fetch(void *stage, void *unused)
{
	struct stage *s = stage;
	struct fetch_request q;
	struct fetch_request_topic topic;
	struct fetch_request_partition parts[2];

	(void)unused;
	schema_init(&fetch_request_schema, &q);
	schema_init(&fetch_request_topic_schema, &topic);
	for (int i = 0; i < 2; i++) {
		schema_init(&fetch_request_partition_schema, &parts[i]);
		parts[i].partition = i;
		parts[i].partition_max_bytes = 4096;
	}
	topic.topic_id = s->topic->id;
	topic.partitions = parts;
	topic.n_partitions = fetched.n_partitions;
	q.topics = &topic;
	q.n_topics = 1;
	client_ask(&s->reader, X, API_FETCH, FETCH_VERSION, &q, note_response, s);
}

static bool has_response(const struct stage *s, const char *unused)
{
	(void)s, (void)unused;
	return fetched.is_done;
}

static bool is_loading(const struct stage *s, const char *unused)
{
	(void)unused;
	return fetched.is_done ||
	       !list_empty(&cluster_replica(s->cluster, X, s->topic, 0)->cold_loads);
}

/* Partition 0 is cold, and partition 1 is not. */
static void begin_cold_fetch(struct stage *s, int n_partitions)
{
	s->cluster->world->cache_us = (int64_t)2 * SECOND;
	open_stage(s, &(struct staging){ .partitions = 2 });
	acked(s, "M1", ALL);
	pass_ms(s, 3000);
	(void)acked_in(s, "N1", 1);
	memset(&fetched, 0, sizeof(fetched));
	fetched.n_partitions = n_partitions;
	stage_machine(s, X)->job_us_more = SECOND / 2;
	actor_do(&s->reader.machine->actor[0], send_fetch, s, NULL);
	stage_wait(s, is_loading, "", "a load to begin");
	stage_machine(s, X)->job_us_more = 0;
}

static void wait_response(struct stage *s)
{
	stage_wait(s, has_response, "", "the response to the fetch");
}

static void a_fetch_of_only_cold_records_waits_for_them(struct stage *s)
{
	begin_cold_fetch(s, 1);
	wait_response(s);
	expect(s, fetched.code == KERR_NONE && fetched.bytes[0] > 0, "the cold record");
}

static void a_cold_partition_holds_back_no_other(struct stage *s)
{
	begin_cold_fetch(s, 2);
	wait_response(s);
	expect(s, fetched.code == KERR_NONE && fetched.bytes[0] <= 0 && fetched.bytes[1] > 0,
	       "only the cached record");
}

static void a_topic_is_deleted_during_a_cold_read(struct stage *s)
{
	begin_cold_fetch(s, 1);
	replace_topic(s);
	wait_response(s);
	expect(s, fetched.code == KERR_NOT_LEADER_OR_FOLLOWER || fetched.bytes[0] > 0,
	       "the record or a retriable error");
	pass_ms(s, 1000);
	acked(s, "M2", ALL);
}

static void restart_and_read(struct stage *s)
{
	start_node(s, X);
	wait_whole(s);
	read_on(s, X);
	wait_read(s, "M1");
}

static void a_leader_stops_during_a_cold_read(struct stage *s)
{
	begin_cold_fetch(s, 1);
	stop_node(s, X);
	wait_response(s);
	restart_and_read(s);
}

static void a_leader_loses_power_during_a_cold_read(struct stage *s)
{
	begin_cold_fetch(s, 1);
	power_off_node(s, X);
	wait_response(s);
	restart_and_read(s);
}

/* It begins its next load as soon as the last one ends. */
static struct {
	struct partition *p;
	struct disk_waiter waiter;
	int64_t n_reads;
	bool is_ending;
} steady;

static enum err miss_on_shard(struct plog *log, struct log_lookup *q)
{
	(void)q;
	return log == steady.p->log ? ERR_PENDING : ERR_OK;
}

static void read_again(struct disk_waiter *w)
{
	struct log_lookup q = { .run = miss_on_shard, .key = { steady.n_reads++ } };

	if (!steady.is_ending && plog_look_up(steady.p->log, &q) == ERR_PENDING)
		cold_read_wait(steady.p, w, read_again);
}

static void begin_steady_reads(void *waiter, void *unused)
{
	(void)unused;
	read_again(waiter);
}

static void steady_cold_reads_let_a_move_finish(struct stage *s)
{
	int64_t n_reads;
	int to;

	open_stage(s, &(struct staging){ .log_dirs = 2 });
	acked(s, "M1", ALL);
	slow_jobs(s, 200);
	memset(&steady, 0, sizeof(steady));
	steady.p = (struct partition *)cluster_replica(s->cluster, X, s->topic, 0);
	actor_do(actor_of(steady.p->shard->env), begin_steady_reads, &steady.waiter, NULL);
	to = 1 - dir_of(s, X);
	begin_dir_move(s, X, to);
	wait_moved(s, X, to);
	n_reads = steady.n_reads;
	pass_ms(s, 1000);
	expect(s, steady.n_reads > n_reads + 1, "the reads to go on");
	steady.is_ending = true;
	pass_ms(s, 1000);
}

/* X has written the record itself, and verifies it only because it comes from the disk. */
static void damage_in_evicted_records_is_repaired_before_they_are_read(struct stage *s)
{
	s->cluster->world->cache_us = (int64_t)2 * SECOND;
	open_stage(s, &(struct staging){ .min_isr = 3 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	acked(s, "M3", ALL);
	pass_ms(s, 6000);
	flip_byte(s, X, "M2");
	read_on(s, X);
	wait_read(s, "M3");
	expect_everywhere(s, "M1 M2 M3");
	expect(s, leader(s) == X, "X to lead still");
}

/* As if another process had read the file after an eviction. */
static void damage_in_cached_records_is_found_once_they_are_old(struct stage *s)
{
	s->cluster->world->cache_us = (int64_t)1000 * SECOND;
	open_stage(s, &(struct staging){ .min_isr = 3 });
	acked(s, "M1", ALL);
	acked(s, "M2", ALL);
	acked(s, "M3", ALL);
	pass_ms(s, 32000);
	flip_byte(s, X, "M2");
	read_on(s, X);
	wait_read(s, "M3");
	expect_everywhere(s, "M1 M2 M3");
}

/* Its followers could never commit the record, so X must not wait for a repair. */
static void a_leader_with_a_damaged_uncommitted_record_is_replaced(struct stage *s)
{
	s->cluster->world->cache_us = (int64_t)2 * SECOND;
	open_stage(s, &(struct staging){ .min_isr = 2, .is_synced = true });
	acked(s, "M1", ALL);
	cut_off(s, X, Y);
	cut_off(s, X, Z);
	acked(s, "M2", 1); /* the waiting fetches take it along */
	acked(s, "M3", 1);
	pass_ms(s, 4000);
	flip_byte(s, X, "M3");
	expect_isr(s, "XYZ");
	mend_all(s);
	(void)wait_new_leader(s, X);
	acked(s, "M4", ALL);
	expect_log(s, Y, "M1 M2 M4");
}

const struct scene cold_read_scenes[] = {
	{ "damage_in_evicted_records_is_repaired_before_they_are_read",
	  damage_in_evicted_records_is_repaired_before_they_are_read },
	{ "damage_in_cached_records_is_found_once_they_are_old",
	  damage_in_cached_records_is_found_once_they_are_old },
	{ "a_leader_with_a_damaged_uncommitted_record_is_replaced",
	  a_leader_with_a_damaged_uncommitted_record_is_replaced },
	{ "a_fetch_of_only_cold_records_waits_for_them",
	  a_fetch_of_only_cold_records_waits_for_them },
	{ "a_cold_partition_holds_back_no_other", a_cold_partition_holds_back_no_other },
	{ "a_topic_is_deleted_during_a_cold_read", a_topic_is_deleted_during_a_cold_read },
	{ "a_leader_stops_during_a_cold_read", a_leader_stops_during_a_cold_read },
	{ "a_leader_loses_power_during_a_cold_read", a_leader_loses_power_during_a_cold_read },
	{ "steady_cold_reads_let_a_move_finish", steady_cold_reads_let_a_move_finish },
	{ NULL, NULL },
};
