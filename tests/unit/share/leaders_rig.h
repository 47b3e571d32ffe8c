/* leaders_rig.h - the share partitions of one shard, on a real log.  A test plays the share
 * coordinator and the dead-letter writer, so it decides when and how each of their operations ends.
 * It is a header because its stand-ins must not be linked into other tests. */
#pragma once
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

static inline void keep_job(struct env *env, struct job *job)
{
	EXPECT(env == &r.fake.env && !r.job);
	r.job = job;
}

static inline void reset_stored(int32_t state_epoch, int64_t start_offset)
{
	r.stored = (struct share_state_op){ .state_epoch = state_epoch,
					    .leader_epoch = -1,
					    .start_offset = start_offset,
					    .ranges = r.ranges };
}

static inline void apply_op(struct share_state_op *op)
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

static inline void finish_op(enum kerr e)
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

static inline void run(void)
{
	fake_env_mail(&r.fake);
	for (int i = 0; i < 20 && r.op; i++)
		finish_op(KERR_NONE);
	EXPECT(!r.op);
}

static inline void pass(int64_t ms)
{
	fake_env_pass(&r.fake, ms);
	fake_env_mail(&r.fake);
}

/* ---- the partition --------------------------------------------------------------------------- */

static inline void open_log(void)
{
	struct plog_options options = { .dir = "/t-0", .config = kit_config() };
	struct plog_recovery recovery;

	EXPECT_OK(plog_open(&r.fs.env, &options, &r.p.log, &recovery));
}

static inline void append_at(int64_t base, int records, uint16_t attributes)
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

static inline void append(int records)
{
	append_at(plog_end(r.p.log), records, 0);
}

static inline void configure(const char *name, const char *value)
{
	r.config = (struct image_config){ .name = str_of(name), .value = str_of(value) };
	r.group.n_configs = 1;
	r.shard.share_hooks->image_adopted(r.shard.share_hooks);
}

static inline void elect(int32_t epoch)
{
	r.p.replica.leader_epoch = epoch;
	epoch_cache_assign(&r.p.epochs, epoch, r.p.replica.log_end);
	if (r.p.share)
		r.shard.share_hooks->reelected(&r.p);
}

static inline void drop_line(void *arg, const char *line, size_t n)
{
	(void)arg, (void)line, (void)n;
}

static inline void begin_shard(void)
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
static inline void begin(void)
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

static inline void end(void)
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

static inline struct share_member get_member(const char *id)
{
	return (struct share_member){ STR("g"), str_of(id), 1 };
}

static inline void on_done(struct call *call)
{
	struct request *q = CONTAINER_OF(call, struct request, call.call);

	EXPECT(!q->is_done);
	q->is_done = true;
}

static inline void on_cancelled(struct share_call *call)
{
	struct request *q = CONTAINER_OF(call, struct request, call);

	q->is_cancelled = q->is_done;
}

static inline struct request *make_request(const char *id, enum share_verb verb, int32_t records)
{
	struct request *q = &r.requests[r.n_requests++];

	ASSERT(r.n_requests <= CALLS_MAX);
	q->call =
		(struct share_call){ .call = { .from = &r.shard, .to = &r.shard, .done = on_done },
				     .verb = verb,
				     .member = get_member(id),
				     .arrived_us = env_mono_us(&r.fake.env),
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

static inline struct request *send_fetch(const char *id, int32_t records)
{
	struct request *q = make_request(id, SHARE_ACQUIRE, records);

	share_call_send(&q->call);
	return q;
}

static inline struct request *send_ack(const char *id, int64_t first, int64_t last,
				       enum ack_type type)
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
static inline const char *show(const struct request *q)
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

static inline const char *complete(const struct request *q)
{
	run();
	return show(q);
}

static inline void end_session(const char *id)
{
	struct share_member member = get_member(id);

	share_session_ended(&r.shard, &member);
}
