/* The share partitions of one shard, on a real log.  The test plays the share coordinator and the
 * dead-letter writer, so it decides when and how each of their operations ends. */
#include "broker/share/leaders.h"

#include "broker/coord/share/state_client.h"
#include "broker/log/holes.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "broker/share/dead_letters.h"
#include "broker/share/share_call.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/meta/image_priv.h"
#include "tests/lib/fakefiles.h"
#include "tests/lib/test.h"
#include "tests/unit/log/logkit.h"
#include "tests/unit/shard/fake_env.h"

enum { LOCK_MS = 1000, PRODUCER = 7, CALLS_MAX = 32 };

struct request {
	struct share_call call;
	struct share_op op;
	struct share_budget budget;
	struct ack_range range;
	int8_t type;
	bool is_done, is_cancelled;
};

static struct rig {
	struct fake_env fake;
	struct env_ops ops;
	struct fakefs fs;
	struct broker_conf conf;
	struct broker broker;
	struct shard shard;
	struct partition p;
	struct image image;
	struct image_feature feature;
	struct image_group group;
	struct meta_rows groups;
	struct image_config config;
	struct request requests[CALLS_MAX];
	int n_requests;
	struct job *job;
	struct dead_letter_op *dead_letter;
	/* the coordinator; it keeps the ranges of the last write only */
	struct share_state_op *op, stored;
	struct state_range ranges[8];
} r;

/* ---- the other parts of the broker ----------------------------------------------------------- */

void share_state_send(struct shard *s, struct share_state_op *op)
{
	EXPECT(s == &r.shard && !r.op);
	r.op = op;
}

void share_state_cancel(struct share_state_op *op)
{
	EXPECT(r.op == op);
	r.op = NULL;
}

void dead_letters_write(struct dead_letter_op *op)
{
	EXPECT(!r.dead_letter);
	r.dead_letter = op;
}

void dead_letters_cancel(struct dead_letter_op *op)
{
	EXPECT(r.dead_letter == op);
	r.dead_letter = NULL;
}

static void keep_job(struct env *env, struct job *job)
{
	EXPECT(env == &r.fake.env && !r.job);
	r.job = job;
}

static void reset_stored(int32_t state_epoch, int64_t start_offset)
{
	r.stored = (struct share_state_op){ .state_epoch = state_epoch,
					    .leader_epoch = -1,
					    .start_offset = start_offset,
					    .ranges = r.ranges };
}

static void apply_op(struct share_state_op *op)
{
	if (op->verb == SHARE_STATE_INITIALIZE && op->state_epoch > r.stored.state_epoch)
		reset_stored(op->state_epoch, op->start_offset);
	if (op->verb == SHARE_STATE_READ || op->verb == SHARE_STATE_WRITE)
		r.stored.leader_epoch = op->leader_epoch;
	if (op->verb == SHARE_STATE_WRITE) {
		EXPECT_EQ(op->state_epoch, r.stored.state_epoch);
		r.stored.start_offset = i64_max(r.stored.start_offset, op->start_offset);
		r.stored.n_ranges = op->n_ranges;
		for (int32_t i = 0; i < op->n_ranges; i++)
			r.ranges[i] = op->ranges[i];
	}
	op->state_epoch = r.stored.state_epoch;
	op->leader_epoch = r.stored.leader_epoch;
	op->start_offset = r.stored.start_offset;
	op->ranges = r.ranges;
	op->n_ranges = r.stored.n_ranges;
}

static void finish_op(enum kerr e)
{
	struct share_state_op *op;

	fake_env_mail(&r.fake);
	op = r.op;
	if (!op) {
		FAIL("no operation is in flight");
		return;
	}
	r.op = NULL;
	op->error = e;
	if (!e)
		apply_op(op);
	op->done(op);
	fake_env_mail(&r.fake);
}

static void run(void)
{
	fake_env_mail(&r.fake);
	for (int i = 0; i < 20 && r.op; i++)
		finish_op(KERR_NONE);
	EXPECT(!r.op);
}

static void pass(int64_t ms)
{
	fake_env_pass(&r.fake, ms);
	fake_env_mail(&r.fake);
}

/* ---- the partition --------------------------------------------------------------------------- */

static void open_log(void)
{
	struct plog_options options = { .dir = "/t-0", .config = kit_config() };
	struct plog_recovery recovery;

	EXPECT_OK(plog_open(&r.fs.env, &options, &r.p.log, &recovery));
}

static void append_at(int64_t base, int records, uint16_t attributes)
{
	uint8_t bytes[2048];
	struct batch_builder builder;
	struct plog_batch batch = { .header = bytes, .body = bytes + BATCH_HEADER_BYTES };
	struct plog_appended appended;
	struct record record = { .timestamp_ms = env_wall_ms(&r.fake.env), .value = STR("v") };

	batch_builder_init(&builder, bytes, sizeof(bytes));
	builder.head.base_offset = base;
	builder.head.attributes = attributes;
	builder.head.producer_id = attributes ? PRODUCER : -1;
	for (int i = 0; i < records; i++)
		batch_builder_add(&builder, &record);
	EXPECT_EQ(batch_view(&batch.view, bytes, (int64_t)batch_builder_finish(&builder)),
		  BATCH_OK);
	EXPECT_OK(plog_append(r.p.log, &batch, 1, record.timestamp_ms, &appended));
	r.p.replica.log_end = r.p.replica.high_watermark = plog_end(r.p.log);
	if (r.p.share)
		r.shard.share_hooks->moved(&r.p);
}

static void append(int records)
{
	append_at(plog_end(r.p.log), records, 0);
}

static void configure(const char *name, const char *value)
{
	r.config = (struct image_config){ .name = str_of(name), .value = str_of(value) };
	r.group.n_configs = 1;
	r.shard.share_hooks->image_adopted(r.shard.share_hooks);
}

static void elect(int32_t epoch)
{
	r.p.replica.leader_epoch = epoch;
	epoch_cache_assign(&r.p.epochs, epoch, r.p.replica.log_end);
	if (r.p.share)
		r.shard.share_hooks->reelected(&r.p);
}

static void drop_line(void *arg, const char *line, size_t n)
{
	(void)arg, (void)line, (void)n;
}

static void begin_shard(void)
{
	r.conf.share =
		(struct share_limits){ .lock_ms = LOCK_MS, .deliveries_max = 5, .locks_max = 100 };
	r.conf.share_max = (struct share_limits){ .deliveries_max = 10, .locks_max = 1000 };
	r.broker = (struct broker){ .conf = &r.conf, .n_shards = 1, .shards = { &r.shard } };
	r.feature = (struct image_feature){ STR("share.version"), 2 };
	r.group = (struct image_group){ .name = STR("g"), .configs = &r.config };
	r.groups = (struct meta_rows){ .n = 1, .n_items = 1, .items = { &r.group } };
	r.image = (struct image){
		.features = &r.feature, .n_features = 1, .groups = &r.groups, .n_groups = 1
	};
	r.shard.broker = &r.broker;
	r.shard.env = &r.fake.env;
	r.shard.image = &r.image;
	map_init(&r.shard.partitions, 1);
	share_leaders_start(&r.shard);
}

/* The stored start offset is 0. */
static void begin(void)
{
	static char name[] = "t-0";

	memset(&r, 0, sizeof(r));
	log_set_sink(drop_line, NULL);
	fake_env_init(&r.fake);
	r.ops = *r.fake.env.ops;
	r.ops.submit = keep_job;
	r.fake.env.ops = &r.ops;
	fakefs_init(&r.fs, 1);
	begin_shard();
	r.p = (struct partition){
		.shard = &r.shard, .state = PARTITION_OPEN, .dir = -1, .dir_name = name
	};
	r.p.replica.role = REPLICA_LEADER;
	producers_init(&r.p.producers, 1);
	epoch_cache_init(&r.p.epochs);
	open_log();
	map_put(&r.shard.partitions, partition_key(r.p.topic_id, 0), &r.p);
	elect(1);
	reset_stored(1, 0);
}

static void end(void)
{
	r.shard.is_stopping = true;
	if (r.p.share)
		r.shard.share_hooks->leave(&r.p, KERR_NOT_LEADER_OR_FOLLOWER);
	r.shard.share_hooks->stop(r.shard.share_hooks);
	EXPECT(!r.op && !r.dead_letter);
	for (int i = 0; i < r.n_requests; i++) {
		EXPECT(r.requests[i].is_done);
		share_op_release(&r.requests[i].op);
	}
	fake_env_fini(&r.fake);
	share_leaders_free(&r.shard);
	plog_drop(r.p.log);
	producers_fini(&r.p.producers);
	epoch_cache_fini(&r.p.epochs);
	aborted_fini(&r.p.aborted);
	map_fini(&r.shard.partitions);
	fakefs_fini(&r.fs);
}

/* ---- consumers ------------------------------------------------------------------------------- */

static struct share_member get_member(const char *id)
{
	return (struct share_member){ STR("g"), str_of(id), 1 };
}

static void on_done(struct call *call)
{
	struct request *q = CONTAINER_OF(call, struct request, call.call);

	EXPECT(!q->is_done);
	q->is_done = true;
}

static void on_cancelled(struct share_call *call)
{
	struct request *q = CONTAINER_OF(call, struct request, call);

	q->is_cancelled = q->is_done;
}

static struct request *make_request(const char *id, enum share_verb verb, int32_t records)
{
	struct request *q = &r.requests[r.n_requests++];

	ASSERT(r.n_requests <= CALLS_MAX);
	q->call =
		(struct share_call){ .call = { .from = &r.shard, .to = &r.shard, .done = on_done },
				     .verb = verb,
				     .member = get_member(id),
				     .budget = &q->budget,
				     .batch_size = 500,
				     .min_bytes = 1,
				     .is_record_limit = true,
				     .may_wait = true,
				     .cancelled = on_cancelled };
	CALL_ADD(&q->call, &q->op);
	atomic_init(&q->budget.records, records);
	atomic_init(&q->budget.bytes, 1 << 20);
	return q;
}

static struct request *send_fetch(const char *id, int32_t records)
{
	struct request *q = make_request(id, SHARE_ACQUIRE, records);

	share_call_send(&q->call);
	return q;
}

static struct request *send_ack(const char *id, int64_t first, int64_t last, enum ack_type type)
{
	struct request *q = make_request(id, SHARE_ACKNOWLEDGE, 0);

	q->type = (int8_t)type;
	q->range = (struct ack_range){ first, last, &q->type, 1 };
	q->op.acks = &q->range;
	q->op.n_acks = 1;
	share_call_send(&q->call);
	return q;
}

/* "waits", the name of the error, or the acquired ranges as "first-last:count". */
static const char *show(const struct request *q)
{
	static char shown[256];
	struct text t;

	if (!q->is_done || q->op.error)
		return q->is_done ? kerr_name(q->op.error) : "waits";
	text_init(&t, shown, sizeof(shown));
	for (int32_t i = 0; i < q->op.n_acquired; i++)
		text_printf(&t, "%s%d-%d:%d", i ? " " : "", (int)q->op.acquired[i].first,
			    (int)q->op.acquired[i].last, q->op.acquired[i].delivery_count);
	return shown;
}

static const char *complete(const struct request *q)
{
	run();
	return show(q);
}

static void end_session(const char *id)
{
	struct share_member member = get_member(id);

	share_session_ended(&r.shard, &member);
}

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

/* The log has grown past the stored offset again; only the epochs show the truncation. */
TEST(after_an_unclean_election_the_group_goes_back_to_the_truncation)
{
	struct image_partition elected = { .leader_epoch = 2, .loss_epoch = 2 };
	struct image_topic *topic;

	begin();
	topic = topic_new(r.p.topic_id, STR("t"));
	meta_rows_insert(&r.image.topics, 0, &topic->row);
	meta_rows_insert(&r.image.topics_by_id, 0, meta_row_get(&topic->row));
	image_set_partition(&r.image, 0, 0, &elected);
	r.image.n_topics = 1;
	append(4);
	elect(2);
	append(10);
	reset_stored(1, 9);
	r.stored.leader_epoch = 1;
	EXPECT_Z(complete(send_fetch("ann", 3)), "4-6:1");
	EXPECT(r.stored.start_offset == 4 && r.stored.leader_epoch == 2);
	end();
	meta_rows_put(r.image.topics);
	meta_rows_put(r.image.topics_by_id);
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
	q = send_fetch("ann", 10);
	EXPECT_Z(complete(q), "waits");
	if (r.job) {
		r.job->work(r.job);
		r.job->done(r.job);
	}
	EXPECT_Z(complete(q), "0-1:1");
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
