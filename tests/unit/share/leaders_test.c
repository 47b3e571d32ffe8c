/* Loading, delivering and storing on a share partition's leader. */
#include "broker/shard/serve/cold_read.h"
#include "tests/unit/share/leaders_rig.h"

/* ---- loading --------------------------------------------------------------------------------- */

TEST(latest_is_the_end_at_the_first_fetch_and_is_stored_before_a_delivery)
{
	struct request *q;

	begin();
	reset_stored(1, -1);
	append(5);
	q = send_fetch("ann", 10);
	append(2);
	finish_op(KERR_NONE);
	finish_op(KERR_NONE);
	EXPECT(r.op && r.op->verb == SHARE_STATE_WRITE && r.op->start_offset == 5);
	EXPECT_Z(show(q), "waits");
	EXPECT_Z(complete(q), "5-6:1");
	end();
}

TEST(by_duration_starts_at_the_first_record_that_is_young_enough)
{
	begin();
	reset_stored(1, -1);
	configure("share.auto.offset.reset", "by_duration:PT1M");
	append(3);
	pass(61000);
	append(2);
	EXPECT_Z(complete(send_fetch("ann", 10)), "3-4:1");
	end();
}

TEST(a_coordinator_that_is_away_makes_fetches_wait_and_acknowledgements_fail)
{
	struct request *q, *ack;

	begin();
	append(4);
	q = send_fetch("ann", 2);
	finish_op(KERR_COORDINATOR_NOT_AVAILABLE);
	EXPECT_Z(complete(q), "waits");
	pass(100);
	EXPECT_Z(complete(q), "0-1:1");
	ack = send_ack("ann", 0, 1, ACK_ACCEPT);
	finish_op(KERR_COORDINATOR_NOT_AVAILABLE);
	EXPECT_Z(show(ack), "COORDINATOR_NOT_AVAILABLE");
	q = send_fetch("ann", 2);
	ack = send_ack("ann", 0, 1, ACK_ACCEPT);
	EXPECT_Z(complete(q), "waits");
	pass(100);
	EXPECT_Z(complete(ack), "");
	EXPECT_Z(show(q), "2-3:1");
	end();
}

TEST(a_group_without_state_and_a_fenced_leader_give_retriable_errors)
{
	struct request *q;

	begin();
	q = send_fetch("ann", 1);
	finish_op(KERR_INVALID_REQUEST);
	EXPECT_Z(show(q), "UNKNOWN_TOPIC_OR_PARTITION");
	q = send_fetch("ann", 1);
	finish_op(KERR_NONE);
	finish_op(KERR_FENCED_LEADER_EPOCH);
	EXPECT_Z(show(q), "NOT_LEADER_OR_FOLLOWER");
	EXPECT(!r.p.share);
	end();
}

/* The log was cut at 4 in epoch 2, and has grown past the stored offset again. */
static void begin_behind_cut(const struct image_partition *metadata)
{
	struct image_topic *topic;

	begin();
	topic = topic_new(r.p.topic_id, STR("t"));
	meta_rows_insert(&r.image.topics, 0, &topic->row);
	meta_rows_insert(&r.image.topics_by_id, 0, meta_row_get(&topic->row));
	image_set_partition(&r.image, 0, 0, metadata);
	r.image.n_topics = 1;
	append(4);
	elect(2);
	append(10);
	reset_stored(1, 9);
}

static void end_with_topic(void)
{
	end();
	meta_rows_put(r.image.topics);
	meta_rows_put(r.image.topics_by_id);
}

static void end_behind_cut(void)
{
	EXPECT(r.stored.start_offset == 4 && r.stored.leader_epoch == r.p.replica.leader_epoch);
	end_with_topic();
}

/* No cut is recorded; only the epochs show the truncation. */
TEST(after_an_unclean_election_the_group_goes_back_to_the_truncation)
{
	begin_behind_cut(&(struct image_partition){ .leader_epoch = 2, .loss_epoch = 2 });
	r.stored.leader_epoch = 1;
	EXPECT_Z(complete(send_fetch("ann", 3)), "4-6:1");
	end_behind_cut();
}

/* No election and no cut tell of it. */
TEST(after_a_rollback_without_a_trace_the_group_goes_back_to_the_end_of_its_epoch)
{
	begin_behind_cut(&(struct image_partition){ .leader_epoch = 2 });
	r.stored.leader_epoch = 1;
	EXPECT_Z(complete(send_fetch("ann", 3)), "4-6:1");
	end_behind_cut();
}

/* The group sat out the epoch in which the lost offsets were written again. */
TEST(a_rollback_without_a_trace_is_found_after_further_elections)
{
	for (int32_t stored_epoch = 0; stored_epoch <= 1; stored_epoch++) {
		begin();
		epoch_cache_truncate_end(&r.p.epochs, 0);
		elect(stored_epoch);
		append(4);
		elect(2);
		append(10);
		elect(3);
		reset_stored(1, 9);
		r.stored.leader_epoch = stored_epoch;
		EXPECT_Z(complete(send_fetch("ann", 3)), "4-6:1");
		end();
	}
}

TEST(a_rollback_is_found_if_the_log_grows_during_the_load)
{
	struct request *fetch;

	begin();
	append(4);
	elect(2);
	reset_stored(1, 9);
	r.stored.leader_epoch = 1;
	fetch = send_fetch("ann", 3);
	finish_op(KERR_NONE); /* the summary */
	append(10);
	EXPECT_Z(complete(fetch), "4-6:1");
	end();
}

/* Each new leader has recorded its cut, and the group has sat out the first one's epoch. */
TEST(after_two_unclean_elections_the_group_goes_back_to_the_lower_cut)
{
	struct image_partition metadata = { .leader_epoch = 3, .loss_epoch = 3 };

	log_cuts_add(&metadata.cuts, 2, 4, 0);
	log_cuts_add(&metadata.cuts, 3, 14, 0);
	begin_behind_cut(&metadata);
	elect(3);
	r.stored.leader_epoch = 1;
	EXPECT_Z(complete(send_fetch("ann", 3)), "4-6:1");
	end_behind_cut();
}

TEST(a_reset_during_an_inspection_is_not_taken_for_a_rollback)
{
	struct request *fetch;

	begin();
	append(4);
	elect(2);
	append(10);
	reset_stored(1, 9);
	r.stored.leader_epoch = 1;
	fetch = send_fetch("ann", 1);
	finish_op(KERR_NONE); /* the summary */
	reset_stored(2, 12);
	EXPECT_Z(complete(fetch), "12-12:1");
	end();
}

enum { ADOPTED = HISTORY_RECOVERY_EPOCHS + 3 }; /* the first leader epoch after an adoption */

static void adopt(void)
{
	r.image.controller_epoch = HISTORY_RECOVERY_EPOCHS + 1;
	r.image.history.recovered.highest_epoch = ADOPTED;
}

/* Offsets 0 to 3 are of epoch `first`, and 4 to 13 of `second`; another election follows. */
static void expect_delivery(int32_t first, int32_t second, int32_t stored_epoch, const char *want)
{
	epoch_cache_truncate_end(&r.p.epochs, 0);
	elect(first);
	append(4);
	elect(second);
	append(10);
	elect(i32_max(second, stored_epoch) + 1);
	reset_stored(1, 9);
	r.stored.leader_epoch = stored_epoch;
	EXPECT_Z(complete(send_fetch("ann", 1)), want);
	end();
}

/* Kafka's leader was elected again, or a reset stored epoch 0. */
TEST(progress_in_the_epochs_of_other_leaders_is_kept)
{
	for (int32_t stored_epoch = 0; stored_epoch <= 1; stored_epoch++) {
		begin();
		adopt();
		append(4);
		elect(2);
		append(6);
		elect(ADOPTED);
		append(4);
		reset_stored(1, 9);
		r.stored.leader_epoch = stored_epoch;
		EXPECT_Z(complete(send_fetch("ann", 1)), "9-9:1");
		end();
	}
}

/* 0.3.0 left only the steps of the epochs.  Offsets from 4 on are Kafka's, or replaced them. */
TEST(an_adoption_is_recognised_without_a_record)
{
	for (int is_rolled_back = 0; is_rolled_back <= 1; is_rolled_back++) {
		begin();
		r.image.controller_epoch = HISTORY_RECOVERY_EPOCHS + 1;
		append(4);
		elect(is_rolled_back ? ADOPTED : 2);
		append(10);
		elect(ADOPTED + 1);
		reset_stored(1, 9);
		r.stored.leader_epoch = 1;
		EXPECT_Z(complete(send_fetch("ann", 1)), is_rolled_back ? "4-4:1" : "9-9:1");
		end();
	}
}

/* The state is Kafka's, or was stored after the adoption, or the topic was created after it. */
TEST(a_rollback_is_found_after_an_adoption)
{
	static const int32_t epochs[][2] = { { 1, ADOPTED }, { ADOPTED, ADOPTED + 1 }, { 0, 1 } };

	for (size_t i = 0; i < ARRAY_LEN(epochs); i++) {
		begin();
		adopt();
		expect_delivery(epochs[i][0], epochs[i][1], epochs[i][0], "4-4:1");
	}
}

/* The recovery has saved that the partition was never Kafka's, or when it was adopted. */
TEST(a_recovery_is_not_taken_for_an_adoption)
{
	for (int is_adopted = 0; is_adopted <= 1; is_adopted++) {
		struct image_partition metadata = { .adoption_epoch = is_adopted ? ADOPTED : -1 };

		begin_behind_cut(&metadata);
		r.image.history.recovered.highest_epoch = ADOPTED + HISTORY_RECOVERY_EPOCHS;
		elect(ADOPTED + HISTORY_RECOVERY_EPOCHS);
		r.stored.leader_epoch = 1;
		EXPECT_Z(complete(send_fetch("ann", 1)), is_adopted ? "9-9:1" : "4-4:1");
		end_with_topic();
	}
}

/* The mirror copied the start offset, or the group read in the copy, or after the promotion. */
TEST(a_rollback_is_found_after_a_promotion)
{
	static const int32_t stored_epochs[] = { -1, 100, 1100 };

	for (size_t i = 0; i < ARRAY_LEN(stored_epochs); i++) {
		begin();
		r.p.mirroring = (struct image_mirroring){ .was_copy = true, .copied_end = 11 };
		expect_delivery(1, 1101, stored_epochs[i], "4-4:1");
	}
}

/* The cut was made in the group's last epoch, or lies above the rollback. */
TEST(a_rollback_is_found_beside_a_cut)
{
	for (int32_t cut_epoch = 1; cut_epoch <= 3; cut_epoch += 2) {
		struct image_partition metadata = { .leader_epoch = 3, .loss_epoch = cut_epoch };

		log_cuts_add(&metadata.cuts, cut_epoch, cut_epoch == 1 ? 0 : 14, 0);
		begin_behind_cut(&metadata);
		elect(3);
		r.stored.leader_epoch = 1;
		EXPECT_Z(complete(send_fetch("ann", 3)), "4-6:1");
		end_behind_cut();
	}
}

/* It has the epoch of the copy's last cut, which the source's epochs have passed since. */
TEST(a_start_offset_that_a_mirror_copied_is_kept)
{
	struct image_partition metadata = { .leader_epoch = 2 };

	log_cuts_add(&metadata.cuts, 1, 0, 0);
	begin_behind_cut(&metadata);
	r.p.mirroring = (struct image_mirroring){ .was_copy = true, .copied_end = 14 };
	elect(1100);
	r.stored.leader_epoch = 1;
	EXPECT_Z(complete(send_fetch("ann", 1)), "9-9:1");
	end_with_topic();
}

/* The leader may fail after any step. */
TEST(a_state_gets_the_epoch_of_a_cut_only_after_its_rewind)
{
	struct image_partition metadata = { .leader_epoch = 2, .is_recovering = true };
	struct request *fetch;

	begin_behind_cut(&metadata);
	fetch = send_fetch("ann", 3);
	pass(1);
	EXPECT(!r.op);
	metadata.is_recovering = false;
	log_cuts_add(&metadata.cuts, 2, 4, 0);
	image_set_partition(&r.image, 0, 0, &metadata);
	r.shard.share_hooks->image_adopted(r.shard.share_hooks);
	for (int i = 0; i < 10 && r.stored.start_offset > 4; i++) {
		EXPECT(r.stored.leader_epoch < 2);
		finish_op(KERR_NONE);
	}
	EXPECT_Z(complete(fetch), "4-6:1");
	end_behind_cut();
}

TEST(a_reset_offset_is_kept_unless_it_is_beyond_the_log)
{
	begin();
	append(4);
	elect(2);
	append(10);
	reset_stored(1, 9);
	EXPECT_Z(complete(send_fetch("ann", 1)), "9-9:1");
	reset_stored(2, 500);
	send_fetch("bob", 1);
	run();
	append(1);
	EXPECT_Z(complete(&r.requests[1]), "14-14:1");
	end();
}

TEST(a_group_that_was_created_again_is_noticed_by_new_and_old_sessions)
{
	struct request *q;

	begin();
	append(4);
	EXPECT_Z(complete(send_fetch("ann", 2)), "0-1:1");
	reset_stored(1, 0);
	EXPECT_Z(complete(send_fetch("bob", 4)), "0-3:1");
	EXPECT_Z(complete(send_ack("bob", 0, 3, ACK_ACCEPT)), "");
	reset_stored(1, 1);
	pass(5000);
	q = send_fetch("bob", 4);
	EXPECT_Z(complete(q), "1-3:1");
	end();
}

TEST(a_fenced_write_fails_its_acknowledgement_and_loads_the_new_state)
{
	struct request *ack, *q;

	begin();
	append(2);
	EXPECT_Z(complete(send_fetch("ann", 2)), "0-1:1");
	q = send_fetch("ann", 2);
	ack = send_ack("ann", 0, 1, ACK_ACCEPT);
	reset_stored(2, 1);
	finish_op(KERR_FENCED_STATE_EPOCH);
	EXPECT_Z(show(ack), "NOT_LEADER_OR_FOLLOWER");
	EXPECT_Z(complete(q), "1-1:1");
	end();
}

TEST(locks_survive_a_reelection_unless_an_epoch_lies_between)
{
	struct request *q;

	begin();
	append(2);
	EXPECT_Z(complete(send_fetch("ann", 2)), "0-1:1");
	elect(2);
	EXPECT_Z(complete(send_ack("ann", 0, 0, ACK_ACCEPT)), "");
	EXPECT_EQ(r.stored.leader_epoch, 2);
	q = send_fetch("ann", 2);
	elect(4);
	EXPECT_Z(complete(q), "NOT_LEADER_OR_FOLLOWER");
	EXPECT_Z(complete(send_ack("ann", 1, 1, ACK_ACCEPT)), "INVALID_RECORD_STATE");
	EXPECT_Z(complete(send_fetch("bob", 2)), "1-1:1");
	end();
}

TEST(a_share_partition_is_unloaded_when_its_sessions_have_ended_or_are_idle)
{
	begin();
	append(2);
	EXPECT_Z(complete(send_fetch("ann", 2)), "0-1:1");
	end_session("ann");
	fake_env_mail(&r.fake);
	EXPECT(r.p.share);
	run();
	EXPECT(!r.p.share);
	EXPECT_Z(complete(send_fetch("bob", 2)), "0-1:2");
	EXPECT_Z(complete(send_ack("bob", 0, 1, ACK_ACCEPT)), "");
	pass(60000);
	EXPECT(!r.p.share);
	end();
}

/* ---- waiting --------------------------------------------------------------------------------- */

TEST(waiting_consumers_are_served_in_order_and_before_a_newcomer)
{
	struct request *ann, *bob, *cat, *late;

	begin();
	ann = send_fetch("ann", 1);
	bob = send_fetch("bob", 1);
	cat = send_fetch("cat", 1);
	run();
	append(1);
	EXPECT_Z(complete(ann), "0-0:1");
	EXPECT(!bob->is_done && !cat->is_done);
	append(2);
	late = send_fetch("ann", 1);
	EXPECT_Z(complete(bob), "1-1:1");
	EXPECT_Z(show(cat), "2-2:1");
	EXPECT_Z(show(late), "waits");
	share_call_cancel(&late->call);
	EXPECT(late->is_cancelled);
	end();
}

TEST(a_release_an_expiry_and_the_end_of_a_session_each_wake_a_consumer)
{
	struct request *q;

	begin();
	append(1);
	EXPECT_Z(complete(send_fetch("ann", 1)), "0-0:1");
	q = send_fetch("bob", 1);
	send_ack("ann", 0, 0, ACK_RELEASE);
	EXPECT_Z(complete(q), "0-0:2");
	q = send_fetch("ann", 1);
	pass(LOCK_MS - 1);
	EXPECT_Z(show(send_ack("bob", 0, 0, ACK_RENEW)), "");
	pass(LOCK_MS - 1);
	EXPECT_Z(show(q), "waits");
	pass(1);
	EXPECT_Z(show(q), "0-0:3");
	q = send_fetch("bob", 1);
	end_session("ann");
	fake_env_mail(&r.fake);
	EXPECT_Z(show(q), "0-0:4");
	end();
}

TEST(acknowledgements_that_arrive_during_a_write_share_the_next)
{
	struct request *first, *second, *third;

	begin();
	append(3);
	EXPECT_Z(complete(send_fetch("ann", 3)), "0-2:1");
	first = send_ack("ann", 0, 0, ACK_ACCEPT);
	fake_env_mail(&r.fake);
	second = send_ack("ann", 1, 1, ACK_ACCEPT);
	third = send_ack("ann", 2, 2, ACK_ACCEPT);
	finish_op(KERR_NONE);
	EXPECT(first->is_done && !second->is_done && !third->is_done);
	finish_op(KERR_NONE);
	EXPECT(second->is_done && third->is_done && r.stored.start_offset == 3);
	end();
}

TEST(min_bytes_keeps_records_unlocked_until_the_wait_ends)
{
	struct request *q;
	struct share_progress progress;

	begin();
	append(1);
	q = make_request("ann", SHARE_ACQUIRE, 10);
	q->call.min_bytes = 1000;
	share_call_send(&q->call);
	EXPECT_Z(complete(q), "waits");
	EXPECT(share_leaders_describe(&r.p, STR("g"), &progress) && progress.n_acquired == 0);
	share_call_cancel(&q->call);
	EXPECT_Z(show(q), "0-0:1");
	end();
}

TEST(a_higher_limit_of_locks_wakes_a_waiting_consumer)
{
	struct request *q;

	begin();
	append(120);
	EXPECT_Z(complete(send_fetch("ann", 500)), "0-99:1");
	q = send_fetch("ann", 500);
	EXPECT_Z(complete(q), "waits");
	configure("share.partition.max.record.locks", "110");
	EXPECT_Z(complete(q), "100-109:1");
	end();
}

/* ---- the log --------------------------------------------------------------------------------- */

TEST(holes_markers_and_aborted_batches_are_archived_and_not_delivered)
{
	struct request *q;

	begin();
	configure("share.isolation.level", "read_committed");
	EXPECT_OK(plog_expect_holes(r.p.log));
	append_at(0, 2, BATCH_TRANSACTIONAL);
	append_at(2, 1, BATCH_TRANSACTIONAL | BATCH_CONTROL);
	append_at(3, 1, 0);
	append_at(4, 2, BATCH_TRANSACTIONAL);
	append_at(6, 1, BATCH_TRANSACTIONAL | BATCH_CONTROL);
	append_at(5000, 2, 0);
	aborted_add(&r.p.aborted, &(struct aborted_txn){ PRODUCER, 4, 6, 7 });
	q = send_fetch("ann", 10);
	EXPECT_Z(complete(q), "0-1:1 3-3:1 5000-5001:1");
	EXPECT(q->op.n_spans == 2 && q->op.spans[0].next_offset == 4);
	EXPECT_EQ(q->op.spans[0].n + q->op.spans[1].n, (1 << 20) - atomic_load(&q->budget.bytes));
	send_ack("ann", 0, 1, ACK_ACCEPT);
	EXPECT_Z(complete(send_ack("ann", 3, 3, ACK_ACCEPT)), "");
	EXPECT_EQ(r.stored.start_offset, 5000);
	end();
}

TEST(a_long_scan_yields_and_continues)
{
	struct request *q;

	begin();
	for (int i = 0; i < 9000; i++)
		append_at(i, 1, BATCH_TRANSACTIONAL | BATCH_CONTROL);
	append(1);
	q = send_fetch("ann", 10);
	EXPECT_Z(complete(q), "waits");
	pass(1);
	EXPECT_Z(complete(q), "9000-9000:1");
	end();
}

TEST(max_bytes_allows_one_batch_and_the_log_start_is_followed)
{
	struct request *q;

	begin();
	append(2);
	append(4);
	q = make_request("ann", SHARE_ACQUIRE, 10);
	atomic_store(&q->budget.bytes, 1);
	share_call_send(&q->call);
	EXPECT_Z(complete(q), "0-1:1");
	EXPECT_EQ(atomic_load(&q->budget.records), 8);
	EXPECT_OK(plog_advance_start(r.p.log, r.p.replica.log_start = 4));
	r.shard.share_hooks->moved(&r.p);
	EXPECT_Z(complete(send_ack("ann", 0, 1, ACK_RELEASE)), "");
	EXPECT_EQ(r.stored.start_offset, 4);
	EXPECT_Z(complete(send_fetch("ann", 10)), "4-5:1");
	end();
}

static bool is_never_warm(struct file *file, int64_t at, int64_t n)
{
	(void)file, (void)at, (void)n;
	return false;
}

static void check_warming(struct file *file, int64_t at, int64_t n)
{
	(void)file, (void)at;
	EXPECT_EQ(n, plog_bytes(r.p.log));
}

static int64_t get_rig_time(struct env *env)
{
	(void)env;
	return r.fake.now_us;
}

static void attach_loader(void)
{
	static const struct env_ops clock = { .mono_us = get_rig_time };

	r.fs.env.ops = &clock;
	list_init(&r.p.watches);
	list_init(&r.p.cold_loads);
	list_init(&r.p.disk_waiters);
	open_files_init(&r.shard.files, FILES_MIN, NULL, NULL);
	cold_read_init(&r.shard);
	plog_share_files(r.p.log, &r.shard.files, &r.p);
}

TEST(cold_data_is_read_by_a_job_before_it_is_acquired)
{
	static struct files_ops cold;
	struct plog_read span;
	struct request *q;

	begin();
	append(2);
	cold = fakefs_ops;
	cold.is_warm = is_never_warm;
	cold.warm = check_warming;
	EXPECT_OK(plog_close(r.p.log));
	open_log();
	EXPECT_OK(plog_read(r.p.log, 0, 2, 0, true, &span));
	span.file->ops = &cold;
	file_put(span.file);
	attach_loader();
	q = send_fetch("ann", 10);
	EXPECT_Z(complete(q), "waits");
	if (r.job) {
		r.job->work(r.job);
		r.job->done(r.job);
	}
	EXPECT_Z(complete(q), "0-1:1");
	cold_read_free(&r.shard);
	end();
}

/* ---- dead letters ---------------------------------------------------------------------------- */

TEST(a_new_leader_resumes_dead_letters_and_archives_only_after_them)
{
	struct dead_letter_op *op;

	begin();
	configure("errors.deadletterqueue.topic.name", "dlq.t");
	append(3);
	EXPECT_Z(complete(send_fetch("ann", 2)), "0-1:1");
	send_ack("ann", 0, 1, ACK_REJECT);
	fake_env_mail(&r.fake);
	EXPECT(!r.dead_letter);
	run();
	EXPECT(r.dead_letter);
	elect(3);
	EXPECT(!r.dead_letter);
	EXPECT_Z(complete(send_fetch("bob", 2)), "2-2:1");
	end_session("bob");
	run();
	op = r.dead_letter;
	EXPECT(op && op->first == 0 && op->last == 1 && op->cause == DEAD_LETTER_REJECTED);
	EXPECT_EQ(r.stored.start_offset, 0);
	r.dead_letter = NULL;
	if (op)
		op->done(op);
	run();
	EXPECT(r.stored.start_offset == 2 && !r.p.share);
	end();
}
