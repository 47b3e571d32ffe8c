/* tier.c - tiered storage: crashes during uploads, a failing store, retention in two tiers, and
 * leaders that do not continue the remote log.  check_tier.h watches every step. */
#include "tests/sim/check/check_tier.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/scene_txn.h"
#include "tests/sim/scenes/lib/stage.h"

#define WAIT_US (INT64_C(30) * SECOND)
#define PADDING_BYTES 1000 /* so a batch has between 1,000 and 1,100 bytes */

static struct bucket *get_bucket(const struct stage *s)
{
	return s->cluster->world->bucket;
}

static const struct remote_log *get_remote(const struct stage *s)
{
	return cluster_get_remote(s->cluster, s->topic, 0);
}

static bool is_uploaded(const struct stage *s, const char *unused)
{
	const struct remote_log *r = get_remote(s);

	(void)unused;
	return r && r->end == s->topic->truth[0].n && !r->upload_id && r->description;
}

static void wait_uploaded(struct stage *s)
{
	stage_wait(s, is_uploaded, "", "the upload");
}

static void open_tiered(struct stage *s, struct staging how)
{
	how.has_store = true;
	how.roll_ms = 1;
	s->cluster->topic_conf[0] = "remote.storage.enable=true";
	s->cluster->topic_conf[1] = "remote.copy.interval.ms=100";
	s->padding_bytes = PADDING_BYTES;
	open_stage(s, &how);
}

static void upload_record(struct stage *s, const char *record)
{
	acked(s, record, ALL);
	wait_uploaded(s);
}

/* M1 and M2 are only in the store. */
static void open_with_remote_records(struct stage *s, struct staging how)
{
	open_tiered(s, how);
	set_topic_config(s, "local.retention.ms", "1");
	upload_record(s, "M1");
	upload_record(s, "M2");
	for (int broker = X; broker <= Z; broker++)
		wait_log(s, broker, "");
}

static bool has_replayed(const struct stage *s, const char *unused)
{
	const struct client *consumer = s->cluster->client[s->cluster->n_clients - 1];
	char why[128];

	(void)unused;
	return consumer->is_idle(consumer->arg, why, sizeof(why));
}

static void wait_replayed(struct stage *s, int64_t start)
{
	stage_wait(s, has_replayed, "", "the replay");
	expect(s, s->topic->truth[0].log_start == start, "another log start");
}

/* A new consumer reads every record from `start` on; then no garbage may stay. */
static void close_tiered(struct stage *s, int64_t start)
{
	(void)consumer_new(s->cluster, "last");
	wait_replayed(s, start);
	check_await_cleanup(s->cluster, WAIT_US, false);
}

static void begin_outage(struct stage *s)
{
	bucket_fail(get_bucket(s), NULL, 1, 10 * WAIT_US);
}

static void end_outage(struct stage *s)
{
	bucket_fail(get_bucket(s), NULL, 1, 0);
}

/* ---- uploads -------------------------------------------------------------------------------- */

static void kill_leader(void *stage, void *machine)
{
	(void)machine;
	kill_node(stage, X);
}

static void a_leader_dies_after_each_put(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	get_bucket(s)->writes_to_crash = s->step + 1;
	get_bucket(s)->crash = kill_leader;
	get_bucket(s)->crash_arg = s;
	acked(s, "M3", ALL);
	wait_new_leader(s, X);
	upload_record(s, "M4");
	start_node(s, X);
	close_tiered(s, 0);
	s->has_reached_step = s->step == 0;
}

static bool has_late_write(const struct stage *s, const char *unused)
{
	(void)unused;
	return get_bucket(s)->n_late > 0;
}

static void a_put_completes_after_its_leader_has_died(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ .session_ms = 500 });
	get_bucket(s)->are_puts_late = true;
	acked(s, "M3", ALL);
	stage_wait(s, has_late_write, "", "a put that times out");
	get_bucket(s)->are_puts_late = false;
	kill_node(s, X);
	wait_uploaded(s);
	expect(s, has_late_write(s, ""), "the put to be still in flight");
	start_node(s, X);
	close_tiered(s, 0);
}

static bool is_uploading(const struct stage *s, const char *unused)
{
	(void)unused;
	return get_remote(s)->upload_id != 0;
}

static void a_deposed_leader_resumes_a_forgotten_upload(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	stage_machine(s, X)->store_us = SECOND;
	acked(s, "M3", ALL);
	stage_wait(s, is_uploading, "", "an upload to begin");
	pass_ms(s, 10);
	pause_node(s, X);
	pass_ms(s, 15000);
	resume_node(s, X);
	pass_ms(s, 2000);
	close_tiered(s, 0);
}

static void aborted_records_stay_hidden_in_the_store(struct stage *s)
{
	open_tiered(s, (struct staging){ 0 });
	open_txns(s, &(struct writing){ .moves = true, .timeout_ms = 1000 });
	set_topic_config(s, "local.retention.ms", "1");
	for (int round = 0; round < 3; round++) {
		wait_in_txn(s, 3000);
		writer_dies(s, W0);
		pass_ms(s, 500);
		writer_returns(s, W0);
		wait_txn_committed(s);
	}
	pass_ms(s, 1000);
	close_txns(s);
	expect(s, get_bucket(s)->n_downloads > 0, "reads from the store");
}

/* ---- a failing store ------------------------------------------------------------------------ */

static void an_outage_of_the_store_loses_and_skips_nothing(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	begin_outage(s);
	acked(s, "M3", ALL);
	(void)consumer_new(s->cluster, "replay");
	pass_ms(s, 15000);
	expect_everywhere(s, "M3");
	end_outage(s);
	wait_replayed(s, 0);
	close_tiered(s, 0);
}

static void retention_frees_the_disks_during_an_outage(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ .retention_ms = 3000 });
	begin_outage(s);
	acked(s, "M3", ALL);
	for (int broker = X; broker <= Z; broker++)
		wait_log(s, broker, "");
	end_outage(s);
	close_tiered(s, 3);
}

static void a_new_replica_needs_no_store(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ .brokers = 4 });
	begin_outage(s);
	acked(s, "M3", ALL);
	reassign(s, "WYZ");
	wait_leader(s, W);
	expect_log(s, W, "M3");
	end_outage(s);
	close_tiered(s, 0);
}

/* ---- retention ------------------------------------------------------------------------------ */

/* Records are in both tiers, under two leaders, and beside failed uploads. */
static void retention_by_size_counts_each_record_once(struct stage *s)
{
	open_tiered(s, (struct staging){ 0 });
	set_topic_config(s, "retention.bytes", "3000");
	upload_record(s, "M1");
	upload_record(s, "M2");
	get_bucket(s)->are_puts_late = true;
	acked(s, "M3", ALL);
	stage_wait(s, has_late_write, "", "a put that times out");
	kill_node(s, X);
	get_bucket(s)->are_puts_late = false;
	wait_uploaded(s);
	start_node(s, X);
	pass_ms(s, 1000);
	upload_record(s, "M4");
	upload_record(s, "M5");
	pass_ms(s, 1000);
	close_tiered(s, 2);
}

static void a_trim_overtakes_a_download(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	stage_machine(s, X)->store_us = SECOND;
	(void)consumer_new(s->cluster, "replay");
	pass_ms(s, 100);
	delete_below(s, 1);
	wait_replayed(s, 1);
	pass_ms(s, 10000);
	expect(s, get_bucket(s)->n_removes == 0, "the trimmed segment to stay in the trash");
	close_tiered(s, 1);
	expect(s, get_bucket(s)->n_removes == 1, "the trimmed segment to be deleted");
}

static void switch_off(struct stage *s)
{
	set_topic_config(s, "remote.log.delete.on.disable", "true");
	set_topic_config(s, "remote.storage.enable", "false");
	check_await_uploads(s->cluster, WAIT_US);
}

static void tiering_is_switched_off_and_on(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	switch_off(s);
	acked(s, "M3", ALL);
	pass_ms(s, 2000);
	expect_everywhere(s, "M3");
	set_topic_config(s, "remote.storage.enable", "true");
	upload_record(s, "M4");
	wait_log(s, X, "");
	close_tiered(s, 2);
}

static bool has_segment(const struct stage *s, const char *unused)
{
	(void)unused;
	return get_remote(s) && get_remote(s)->n_segments > 0;
}

/* X's wrong clock stops its local retention, so only X still has M1 and M2. */
static void tiering_resumes_at_the_start_of_the_followers(struct stage *s)
{
	open_tiered(s, (struct staging){ 0 });
	upload_record(s, "M1");
	upload_record(s, "M2");
	skew_clock(s, X, 3600000);
	set_topic_config(s, "local.retention.ms", "1");
	wait_log(s, Y, "");
	switch_off(s);
	acked(s, "M3", ALL);
	expect_log(s, X, "M1 M2 M3");
	set_topic_config(s, "remote.storage.enable", "true");
	stage_wait(s, has_segment, "", "the first segment");
	kill_node(s, X);
	wait_new_leader(s, X);
	close_tiered(s, 2);
}

/* ---- leaders -------------------------------------------------------------------------------- */

static void remote_records_outlive_a_move_and_a_restart(struct stage *s)
{
	int dir;

	open_with_remote_records(s, (struct staging){ .log_dirs = 2 });
	dir = 1 - dir_of(s, X);
	begin_dir_move(s, X, dir);
	wait_moved(s, X, dir);
	upload_record(s, "M3");
	for (int broker = X; broker <= Z; broker++)
		kill_node(s, broker);
	for (int broker = X; broker <= Z; broker++)
		start_node(s, broker);
	wait_whole(s);
	close_tiered(s, 0);
}

static void a_producer_outlives_its_local_records(struct stage *s)
{
	open_tiered(s, (struct staging){ .rf = 1 });
	set_topic_config(s, "local.retention.ms", "1");
	acked_as(s, "M1", 0);
	wait_log(s, X, "");
	kill_node(s, X);
	start_node(s, X);
	wait_whole(s);
	wait_leader(s, X);
	acked_as(s, "M1", 0);
	expect(s, end_offset(s, X) == 1, "the retry to be a duplicate");
}

/* X has no record at offset 1, or in the second step others than the store. */
static void an_unclean_leader_continues_the_remote_log(struct stage *s)
{
	open_tiered(s, (struct staging){ .rf = 2, .is_unclean = true });
	upload_record(s, "M1");
	cut_off(s, X, Y);
	if (s->step > 0) {
		acked(s, "L1", 1);
		acked(s, "L2", 1);
	}
	kill_node(s, X);
	wait_leader(s, Y);
	upload_record(s, "M2");
	kill_node(s, Y);
	mend_all(s);
	start_node(s, X);
	wait_leader(s, X);
	pass_ms(s, 500);
	upload_record(s, "M3");
	expect_log(s, X, "M3");
	read_on(s, X);
	wait_read(s, "M2");
	expect_unread(s, "L1");
	start_node(s, Y);
	wait_whole(s);
	close_tiered(s, 0);
	s->has_reached_step = s->step == 0;
}

/* X has trimmed its log to offset 3 before tiering began.  Y, which has only M1, is elected. */
static void elect_below_trimmed_start(struct stage *s, bool is_emptied)
{
	open_stage(s, &(struct staging){ .rf = 2, .is_unclean = true, .has_store = true });
	set_topic_config(s, "remote.copy.interval.ms", "100");
	acked(s, "M1", ALL);
	kill_node(s, Y);
	wait_isr(s, "X");
	acked(s, "L1", ALL);
	acked(s, "L2", ALL);
	if (!is_emptied)
		acked(s, "L3", ALL);
	delete_below(s, 3);
	kill_node(s, X);
	start_node(s, Y);
	wait_leader(s, Y);
	set_topic_config(s, "remote.storage.enable", "true");
}

/* X's log starts above the remote end, or in the second step at it, and is older than the store. */
static void an_unclean_leader_starts_above_the_remote_log(struct stage *s)
{
	elect_below_trimmed_start(s, false);
	upload_record(s, "M2");
	if (s->step > 0)
		upload_record(s, "M3");
	kill_node(s, Y);
	start_node(s, X);
	wait_leader(s, X);
	upload_record(s, "M4");
	kill_node(s, X);
	start_node(s, X);
	wait_leader(s, X);
	expect_log(s, X, "M4");
	start_node(s, Y);
	wait_whole(s);
	close_tiered(s, 0);
	s->has_reached_step = s->step == 0;
}

/* Y's first records are not uploaded yet when X, which starts above them, joins and then leads. */
static void a_follower_starts_above_an_unclean_leader(struct stage *s)
{
	elect_below_trimmed_start(s, false);
	begin_outage(s);
	acked(s, "M2", ALL);
	if (s->step > 0) {
		acked(s, "M3", ALL);
		acked(s, "M4", ALL);
	}
	start_node(s, X);
	wait_whole(s);
	expect_everywhere(s, s->step > 0 ? "M1 M2 M3 M4" : "M1 M2");
	kill_node(s, Y);
	wait_leader(s, X);
	end_outage(s);
	start_node(s, Y);
	wait_uploaded(s);
	close_tiered(s, 0);
	s->has_reached_step = s->step == 0;
}

/* X has trimmed all its records, so its log has no epoch to compare after the restart.  It ends
 * where Y's does, or in the second step below. */
static void an_empty_follower_starts_above_an_unclean_leader(struct stage *s)
{
	elect_below_trimmed_start(s, true);
	begin_outage(s);
	acked(s, "M2", ALL);
	acked(s, "M3", ALL);
	if (s->step > 0)
		acked(s, "M4", ALL);
	start_node(s, X);
	wait_whole(s);
	expect_everywhere(s, s->step > 0 ? "M1 M2 M3 M4" : "M1 M2 M3");
	end_outage(s);
	wait_uploaded(s);
	close_tiered(s, 0);
	s->has_reached_step = s->step == 0;
}

/* ---- deleted topics ------------------------------------------------------------------------- */

static void an_undeleted_topic_has_its_remote_records(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	delete_topic(s);
	pass_ms(s, 10000);
	undelete_topic(s);
	wait_whole(s);
	upload_record(s, "M3");
	close_tiered(s, 0);
}

static void the_index_of_a_deletion_arrives_after_the_undelete(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	get_bucket(s)->are_puts_late = true;
	delete_topic(s);
	stage_wait(s, has_late_write, "", "a put that times out");
	undelete_topic(s);
	get_bucket(s)->are_puts_late = false;
	close_tiered(s, 0);
}

static void a_deleted_topic_leaves_no_object(struct stage *s)
{
	open_with_remote_records(s, (struct staging){ 0 });
	replace_topic(s);
	upload_record(s, "N1");
	close_tiered(s, 0);
	expect(s, get_bucket(s)->n_removes == 2, "both segments to be deleted");
}

const struct scene tier_scenes[] = {
	{ "a_leader_dies_after_each_put", a_leader_dies_after_each_put },
	{ "a_put_completes_after_its_leader_has_died", a_put_completes_after_its_leader_has_died },
	{ "a_deposed_leader_resumes_a_forgotten_upload",
	  a_deposed_leader_resumes_a_forgotten_upload },
	{ "aborted_records_stay_hidden_in_the_store", aborted_records_stay_hidden_in_the_store },
	{ "an_outage_of_the_store_loses_and_skips_nothing",
	  an_outage_of_the_store_loses_and_skips_nothing },
	{ "retention_frees_the_disks_during_an_outage",
	  retention_frees_the_disks_during_an_outage },
	{ "a_new_replica_needs_no_store", a_new_replica_needs_no_store },
	{ "retention_by_size_counts_each_record_once", retention_by_size_counts_each_record_once },
	{ "a_trim_overtakes_a_download", a_trim_overtakes_a_download },
	{ "tiering_is_switched_off_and_on", tiering_is_switched_off_and_on },
	{ "tiering_resumes_at_the_start_of_the_followers",
	  tiering_resumes_at_the_start_of_the_followers },
	{ "remote_records_outlive_a_move_and_a_restart",
	  remote_records_outlive_a_move_and_a_restart },
	{ "a_producer_outlives_its_local_records", a_producer_outlives_its_local_records },
	{ "an_unclean_leader_continues_the_remote_log",
	  an_unclean_leader_continues_the_remote_log },
	{ "an_unclean_leader_starts_above_the_remote_log",
	  an_unclean_leader_starts_above_the_remote_log },
	{ "a_follower_starts_above_an_unclean_leader", a_follower_starts_above_an_unclean_leader },
	{ "an_empty_follower_starts_above_an_unclean_leader",
	  an_empty_follower_starts_above_an_unclean_leader },
	{ "an_undeleted_topic_has_its_remote_records", an_undeleted_topic_has_its_remote_records },
	{ "the_index_of_a_deletion_arrives_after_the_undelete",
	  the_index_of_a_deletion_arrives_after_the_undelete },
	{ "a_deleted_topic_leaves_no_object", a_deleted_topic_leaves_no_object },
	{ NULL, NULL },
};
