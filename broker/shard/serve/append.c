/* append.c - the leader's part of a Produce, on the shard that owns the partition.
 *
 *   append_call_work -> append_one, per batch:
 *     admit        leadership, and that the topic is no mirror's copy
 *     ask_order    is it there already, and may it come now?  batch_order.h; barred: for
 *                  acks=all, are min.insync.replicas in sync?
 *     validate     common/wire/validate.c: framing, size, CRC, records, timestamps
 *     write_batch  stamp base offset and leader epoch, append_queue_write, replica_step(APPENDED)
 *     park_or_finish   acks=all below the high watermark parks in delayed_produce.c until woken()
 *
 * A batch that must wait for the disk parks in append_queue.c, and then starts over.
 * Nothing is written before all checks have passed, so every error but
 * NOT_ENOUGH_REPLICAS_AFTER_APPEND and a timeout means that the batch is not in the log. */
#include "broker/shard/serve/append.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>

#include "broker/core/partition/batch_order.h"
#include "broker/shard/base/agreement.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/dirty_bytes.h"
#include "broker/shard/partition/flushing.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/serve/read.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/space.h"
#include "broker/shard/replication/contact.h"
#include "broker/shard/replication/succession.h"
#include "broker/shard/serve/retry_check.h"
#include "broker/shard/serve/txn_orphans.h"
#include "common/base/mark.h"
#include "common/wire/codec.h"

#define PRODUCE_KNOWS_ABORTABLE 11 /* version of Produce */
#define PRODUCE_ADDS_PARTITIONS 12
#define UNREPLICATED_WAIT_MS 30000 /* the timeout of a request is meant for acks=all */

static void append_one(struct append_call *, struct append_op *);
static void refuse(struct append_op *);
static bool waits_at_gate(struct append_op *, struct partition *);
static void passed(struct txn_verify_waiter *, enum kerr);
static enum kerr admit(struct append_op *, struct partition *);
static enum kerr ask_order(const struct append_call *, struct append_op *, struct partition *,
			   struct order_answer *);
static enum kerr barred_by(const struct append_call *, const struct partition *);
static enum kerr refuse_barred(struct append_op *, struct partition *, enum kerr);
static enum kerr refuse_full(struct append_op *, struct partition *);
static enum kerr refuse_full_follower(struct append_op *, struct partition *);
static enum kerr refuse_short(struct append_op *, struct partition *);
static enum kerr refuse_read_only(struct append_op *, const struct partition *);
static enum kerr explain(struct append_op *, enum kerr, const char *fmt, ...) printf_like(3, 4);
static enum kerr validate(struct append_call *, struct append_op *, struct partition *,
			  struct validate_result *);
static enum kerr follow_order(struct append_op *, struct partition *, struct validate_result *,
			      struct order_answer *);
static enum kerr append_new(struct append_op *, struct partition *, struct validate_result *,
			    int64_t *end);
static enum err write_batch(struct partition *, struct validate_result *,
			    const struct producer_append *);
static void park_or_finish(struct append_call *, struct append_op *, struct partition *,
			   int64_t required);
static void woken(struct delayed_produce *, enum kerr);
static void op_done(struct append_call *);

static bool is_stalled(const struct partition *p)
{
	return dirs_is_stalled(p->shard->broker->dirs, p->dir);
}

static enum kerr refuse_stalled(struct append_op *op, struct partition *p)
{
	suspects_note_refusal(p, OUTAGE_HUNG_DISK);
	return explain(op, KERR_KAFKA_STORAGE_ERROR,
		       "the disk of %s does not respond; nothing was written",
		       p->shard->broker->dirs->v[p->dir].path);
}

static void retry_queued(struct append_waiter *w, struct str unused)
{
	struct append_op *op = CONTAINER_OF(w, struct append_op, queued);

	(void)unused;
	op->disk_wait_us = w->waited_us;
	append_one(op->call, op);
}

static void fail_queued(struct append_waiter *w, struct partition *p, enum kerr e)
{
	struct append_op *op = CONTAINER_OF(w, struct append_op, queued);

	op->disk_wait_us = w->waited_us;
	op->leader = p->replica.leader;
	op->leader_epoch = p->replica.leader_epoch;
	if (e == KERR_REQUEST_TIMED_OUT)
		e = explain(op, e, "waited %lld ms for the disk of %s; nothing was written",
			    (long long)w->waited_us / 1000, p->shard->broker->dirs->v[p->dir].path);
	op->error = e == KERR_KAFKA_STORAGE_ERROR && is_stalled(p) ? refuse_stalled(op, p) : e;
	refuse(op);
}

/* The error only ends the checks; a parked batch is not refused. */
static enum kerr queue_batch(struct append_op *op, struct partition *p)
{
	const struct append_call *c = op->call;

	if (p->shard->is_stopping)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	if (c->is_throttled && dirty_bytes_must_wait(p))
		atomic_store(c->is_throttled, true);
	op->queued.retry = retry_queued;
	op->queued.fail = fail_queued;
	append_queue_park(p, &op->queued,
			  i32_max(c->timeout_ms, c->acks == -1 ? 0 : UNREPLICATED_WAIT_MS));
	return KERR_REQUEST_TIMED_OUT;
}

/* n_left counts one more than there are ops: the call cannot return while this loop still runs. */
void append_call_work(struct call *call)
{
	struct append_call *c = CONTAINER_OF(call, struct append_call, call);

	c->n_left = c->n + 1;
	for (struct append_op *op = c->ops; op; op = op->next) {
		op->call = c;
		append_one(c, op);
	}
	op_done(c);
}

static void append_one(struct append_call *c, struct append_op *op)
{
	struct shard *s = c->call.to;
	struct partition *p = partition_find_for_append(s, op->topic_id, op->partition);
	struct order_answer order = { .verdict = ORDER_REFUSED };
	struct validate_result r;

	op->base_offset = op->append_time_ms = op->log_start = -1;
	op->leader = op->leader_epoch = -1;
	op->is_unsure = op->is_long_ago = false;
	op->refused = NULL;
	op->error = admit(op, p);
	if (op->error == KERR_NONE && !str_null(c->transactional_id) && waits_at_gate(op, p))
		return;
	if (op->error == KERR_NONE && (op->error = ask_order(c, op, p, &order)) == KERR_NONE &&
	    (op->error = validate(c, op, p, &r)) == KERR_NONE)
		op->error = follow_order(op, p, &r, &order);
	if (op->queued.p)
		return;
	if (op->error != KERR_NONE) {
		refuse(op);
		return;
	}
	order_note(&s->refused, partition_key(op->topic_id, op->partition), op->records, KERR_NONE,
		   env_mono_ms(s->env));
	counts_add(&s->counts, p->counts, COUNT_ASKED_IN, 1);
	op->append_time_ms =
		p->conf.timestamp_type == TOPIC_LOG_APPEND_TIME ? r.batch.max_timestamp_ms : -1;
	op->log_start = partition_get_start(p);
	park_or_finish(c, op, p, order.end);
}

static void refuse(struct append_op *op)
{
	struct shard *s = op->call->call.to;
	const struct partition *p = partition_find(s, op->topic_id, op->partition);

	order_note(&s->refused, partition_key(op->topic_id, op->partition), op->records, op->error,
		   env_mono_ms(s->env));
	counts_add(&s->counts, p ? p->counts : NULL, COUNT_ASKED_IN, 1);
	counts_add(&s->counts, p ? p->counts : NULL, COUNT_REFUSED_IN, 1);
	op->base_offset = -1;
	op_done(op->call);
}

static bool waits_at_gate(struct append_op *op, struct partition *p)
{
	struct producer_append by;
	struct batch b;

	if (batch_view(&b, (const uint8_t *)op->records.at, (int64_t)op->records.n) != BATCH_OK ||
	    !(b.attributes & BATCH_TRANSACTIONAL) || b.producer_id < 0)
		return false;
	by = producer_append_of(&b, p->replica.log_end, 0);
	if (p->is_read_only || !txn_verify_holds(p, &by))
		return false;
	/* A verification outlasts a wait for the disk, unless a transaction has ended since. */
	if (op->is_verified && op->n_rechecks == p->n_rechecks && !txn_orphans_block(p, by.id))
		return false;
	op->gate = (struct txn_verify_waiter){ .transactional_id = op->call->transactional_id,
					       .epoch = by.epoch,
					       .adds = op->call->version >= PRODUCE_ADDS_PARTITIONS,
					       .pass = passed };
	txn_verify_wait(p, by.id, &op->gate);
	return true;
}

/* Older clients know fewer errors of a transaction, and repeat a request after none of those that
 * speak of a coordinator. */
static void passed(struct txn_verify_waiter *w, enum kerr e)
{
	struct append_op *op = CONTAINER_OF(w, struct append_op, gate);
	int version = op->call->version;

	if (e == KERR_NONE) {
		op->is_verified = true;
		op->n_rechecks =
			partition_find(op->call->call.to, op->topic_id, op->partition)->n_rechecks;
		append_one(op->call, op);
		return;
	}
	if (e == KERR_PRODUCER_FENCED)
		e = KERR_INVALID_PRODUCER_EPOCH;
	else if (e == KERR_TRANSACTION_ABORTABLE && version < PRODUCE_KNOWS_ABORTABLE)
		e = KERR_INVALID_TXN_STATE;
	else if (e == KERR_COORDINATOR_NOT_AVAILABLE || e == KERR_NOT_COORDINATOR ||
		 e == KERR_COORDINATOR_LOAD_IN_PROGRESS || e == KERR_CONCURRENT_TRANSACTIONS)
		e = KERR_NOT_ENOUGH_REPLICAS;
	op->error = e;
	refuse(op);
}

static enum kerr admit(struct append_op *op, struct partition *p)
{
	enum err e;

	if (!p)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	(void)partition_fail_if_lost(p); /* its refusal says so */
	if (p->state == PARTITION_OPENING)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	op->leader = p->replica.leader;
	op->leader_epoch = p->replica.leader_epoch;
	if (partition_refusal(p) != KERR_NONE)
		return partition_refusal(p);
	/* After an unclean election, no offset is used again before the cut is recorded. */
	if (p->replica.is_recovering) {
		suspects_note_refusal(p, OUTAGE_RECOVERING);
		return KERR_NOT_LEADER_OR_FOLLOWER;
	}
	/* In a copy, a batch that looks like a retry is that of another cluster's producer. */
	if (p->is_read_only && !copy_state_is_sealed(p))
		return refuse_read_only(op, p);
	/* On a stalled disk new batches are barred, and retries are still recognized. */
	if (!append_queue_admits(p, &op->queued) &&
	    (!is_stalled(p) || !list_empty(&p->appends.waiters)))
		return queue_batch(op, p);
	if ((e = partition_know_producers(p)) == ERR_OK)
		return KERR_NONE;
	if (e == ERR_PENDING)
		return queue_batch(op, p);
	if (partition_note_full(p, e))
		return e == ERR_NOFILES ? refuse_short(op, p) : refuse_full(op, p);
	partition_fail(p, e);
	return KERR_KAFKA_STORAGE_ERROR;
}

/* An error only where nothing new is taken.  What was written before waits there: were it refused,
 * a client would believe that it is not here, and one that then begins a new producer epoch would
 * write it twice. */
static enum kerr ask_order(const struct append_call *c, struct append_op *op, struct partition *p,
			   struct order_answer *out)
{
	int64_t now_ms = env_mono_ms(p->shard->env);
	struct order_facts f = {
		.known = &p->producers,
		.refused = &p->shard->refused,
		.where = partition_key(p->topic_id, p->number),
		.before = op->before,
		.barred = barred_by(c, p),
		.may_come = succession_waits(p),
		.is_recent = now_ms < p->handover.recent_until_ms,
		.lost_from = succession_lost_from(p),
		.now_ms = now_ms,
	};

	*out = batch_order(&f, op->records);
	if (out->verdict == ORDER_BARRED)
		return refuse_barred(op, p, (enum kerr)out->error);
	/* These errors end a producer, and a successor may have the missing batch or marker. */
	if ((out->error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
	     out->error == KERR_INVALID_TXN_STATE) &&
	    contact_may_be_deposed(p, now_ms)) {
		out->error = KERR_LEADER_NOT_AVAILABLE;
		out->why = "this leader may have been replaced; nothing was written";
	}
	if (f.barred && !p->is_read_only)
		MARK(retry_admitted_below_min_isr);
	return KERR_NONE;
}

/* NOT_ENOUGH_REPLICAS comes before anything is written, as in Kafka; acks 0 and 1 do not ask. */
static enum kerr barred_by(const struct append_call *c, const struct partition *p)
{
	if (p->is_read_only)
		return KERR_READ_ONLY;
	if (c->acks == -1 && !replica_has_enough(&p->replica))
		return KERR_NOT_ENOUGH_REPLICAS;
	if (dirs_is_full(p->shard->broker->dirs, p->dir) || replica_needs_full(&p->replica))
		return KERR_KAFKA_STORAGE_ERROR;
	return is_stalled(p) ? KERR_KAFKA_STORAGE_ERROR : KERR_NONE;
}

static enum kerr refuse_barred(struct append_op *op, struct partition *p, enum kerr e)
{
	if (e == KERR_READ_ONLY)
		return refuse_read_only(op, p);
	if (e == KERR_KAFKA_STORAGE_ERROR && is_stalled(p))
		return refuse_stalled(op, p);
	if (e != KERR_NOT_ENOUGH_REPLICAS) {
		MARK(produce_refused_by_a_full_disk);
		return replica_needs_full(&p->replica) &&
				       !dirs_is_full(p->shard->broker->dirs, p->dir)
			       ? refuse_full_follower(op, p)
			       : refuse_full(op, p);
	}
	MARK(produce_refused_below_min_isr);
	suspects_note_refusal(p, OUTAGE_MIN_ISR);
	return explain(op, e,
		       "%d of %d replicas are in sync, min.insync.replicas asks for %d; "
		       "%snothing was written",
		       replica_isr_count(&p->replica), p->replica.n_peers,
		       replica_min_isr(&p->replica),
		       p->replica.full ? "a follower's disk is full; " : "");
}

static enum kerr refuse_full(struct append_op *op, struct partition *p)
{
	const struct dir *dir = &p->shard->broker->dirs->v[p->dir];

	suspects_note_refusal(p, OUTAGE_FULL_DISK);
	return explain(op, KERR_KAFKA_STORAGE_ERROR,
		       "%s has %lld bytes left: delete topics or records, or add space", dir->path,
		       (long long)atomic_load(&dir->free_bytes));
}

static enum kerr refuse_full_follower(struct append_op *op, struct partition *p)
{
	int32_t ids[REPLICAS_MAX];
	int32_t n = replica_ids_of(&p->replica, p->replica.full, ids);

	suspects_note_refusal(p, OUTAGE_FULL_FOLLOWER);
	return explain(op, KERR_KAFKA_STORAGE_ERROR,
		       "the disk of broker %d is full (%d of %d replicas, min.insync.replicas=%d): "
		       "delete topics or records, or add space",
		       ids[0], n, p->replica.n_peers, replica_min_isr(&p->replica));
}

static enum kerr refuse_short(struct append_op *op, struct partition *p)
{
	suspects_note_refusal(p, OUTAGE_NO_FILES);
	return explain(op, KERR_KAFKA_STORAGE_ERROR,
		       "the broker is out of file descriptors: raise LimitNOFILE, or have fewer "
		       "clients or partitions; nothing was written");
}

static enum kerr refuse_read_only(struct append_op *op, const struct partition *p)
{
	bool is_switching = copy_state_is_switching(p->copy.topic_state);
	char why[VALIDATE_TEXT_MAX];

	copy_state_explain(p, why, sizeof(why));
	return explain(op, is_switching ? KERR_LEADER_NOT_AVAILABLE : KERR_READ_ONLY, "%s", why);
}

/* Why, in words, with the numbers: for the reply's error_message. */
static enum kerr explain(struct append_op *op, enum kerr e, const char *fmt, ...)
{
	va_list ap;

	op->refused = mem_alloc(sizeof(*op->refused));
	op->refused->kerr = e;
	va_start(ap, fmt);
	vsnprintf(op->refused->text, sizeof(op->refused->text), fmt, ap);
	va_end(ap);
	return e;
}

/* Of a batch that is compressed here.  As in Kafka LZ4's 9 means its fast method. */
static int32_t level_of(const struct topic_conf *c)
{
	switch (c->compression) {
	case TOPIC_GZIP: return c->gzip_level;
	case TOPIC_LZ4: return c->lz4_level == 9 ? CODEC_LEVEL_DEFAULT : c->lz4_level;
	case TOPIC_ZSTD: return c->zstd_level;
	default: return CODEC_LEVEL_DEFAULT;
	}
}

/* A batch larger than a segment is refused here: plog_append could not place it. */
static enum kerr validate(struct append_call *c, struct append_op *op, struct partition *p,
			  struct validate_result *r)
{
	struct validate_rules rules = {
		.is_compacted = p->conf.is_compacted,
		.log_append_time = p->conf.timestamp_type == TOPIC_LOG_APPEND_TIME,
		.zstd_allowed = c->zstd_allowed,
		.codec =
			(int8_t)(p->conf.compression - TOPIC_UNCOMPRESSED), /* -1: the producer's */
		.codec_level = level_of(&p->conf),
		.message_bytes_max = p->conf.max_message_bytes,
		.decompressed_bytes_max = p->conf.max_decompressed_bytes,
		.before_max_ms = p->conf.timestamp_before_max_ms,
		.after_max_ms = p->conf.timestamp_after_max_ms,
	};

	validate_batch(c->call.to->validator, &rules, op->records, env_wall_ms(c->call.to->env), r);
	/* After a suspend this machine's clock is right, and the cluster's time follows later. */
	if (r->kerr == KERR_INVALID_TIMESTAMP &&
	    !agreement_confirms_clock(p->shard->broker, p->shard->id))
		validate_batch(c->call.to->validator, &rules, op->records,
			       env_machine_wall_ms(c->call.to->env), r);
	if (r->kerr == KERR_NONE && r->batch.attributes & BATCH_TRANSACTIONAL &&
	    str_null(c->transactional_id))
		return KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
	if (r->kerr == KERR_NONE && r->batch.size > p->conf.segment_bytes)
		return KERR_RECORD_LIST_TOO_LARGE;
	if (r->kerr != KERR_NONE) {
		op->refused = mem_alloc(sizeof(*r));
		*op->refused = *r;
	}
	return r->kerr;
}

/* The batch is whole: what the order says of it holds. */
static enum kerr follow_order(struct append_op *op, struct partition *p, struct validate_result *r,
			      struct order_answer *order)
{
	bool is_retry;
	enum err e;

	if (order->verdict == ORDER_APPEND)
		return append_new(op, p, r, &order->end);
	if (order->verdict == ORDER_REFUSED)
		return order->why ? explain(op, (enum kerr)order->error, "%s", order->why)
				  : (enum kerr)order->error;
	if ((e = retry_check(p, op->records, r, order->end, &is_retry)) == ERR_PENDING)
		return queue_batch(op, p);
	if (e)
		return explain(op, KERR_REQUEST_TIMED_OUT,
			       "the log could not be read to confirm that the batch is a retry");
	if (!is_retry)
		return explain(op, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER,
			       "producer id %lld has used these sequence numbers for other "
			       "records; nothing "
			       "was written. Restart the producer after a failover or a restore",
			       (long long)r->batch.producer_id);
	op->base_offset = order->base_offset;
	op->is_long_ago = order->base_offset < 0;
	return KERR_NONE;
}

static enum kerr append_new(struct append_op *op, struct partition *p, struct validate_result *r,
			    int64_t *end)
{
	struct producer_append by =
		producer_append_of(&r->batch, p->replica.log_end, env_wall_ms(p->shard->env));
	enum err e = write_batch(p, r, &by);

	if (e == ERR_PENDING)
		return queue_batch(op, p);
	op->base_offset = by.first_offset;
	op->is_unsure = by.id < 0;
	*end = by.last_offset + 1;
	if (partition_note_full(p, e))
		return e == ERR_NOFILES ? refuse_short(op, p) : refuse_full(op, p);
	if (e) {
		partition_fail(p, e);
		return KERR_KAFKA_STORAGE_ERROR;
	}
	return KERR_NONE;
}

/* The 12 bytes that a leader sets lie outside the CRC, so the frame stays as it came and only the
 * header is copied. */
static enum err write_batch(struct partition *p, struct validate_result *r,
			    const struct producer_append *by)
{
	uint8_t header[BATCH_HEADER_BYTES];
	struct plog_batch b = { header, r->body, r->batch };
	enum err e;

	batch_stamp(header, r->header, p->replica.log_end, p->replica.leader_epoch);
	b.view.base_offset = p->replica.log_end;
	b.view.leader_epoch = p->replica.leader_epoch;
	if ((e = append_queue_write(p, &b, 1)))
		return e;
	counts_add(&p->shard->counts, p->counts, COUNT_BYTES_IN, r->batch.size);
	counts_add(&p->shard->counts, p->counts, COUNT_RECORDS_IN, r->batch.n_records);
	space_note_append(p, r->batch.size);
	if (by->id >= 0)
		partition_noted(p, by);
	partition_step(p, &(struct replica_event){ .kind = REPLICA_EV_APPENDED,
						   .now_ms = env_mono_ms(p->shard->env),
						   .appended = { plog_end(p->log), -1, -1 } });
	read_wake(p, READ_APPENDED);
	persist_epochs(p); /* with the first record; see persist_is_saved */
	flushing_due(p);
	return ERR_OK;
}

static void park_or_finish(struct append_call *c, struct append_op *op, struct partition *p,
			   int64_t required)
{
	if (c->acks != -1 || p->replica.high_watermark >= required) {
		/* Another shard may send the response before this turn writes the journal. */
		if (c->acks != -1 && flushing_stop_buffering(p))
			op->error = KERR_KAFKA_STORAGE_ERROR;
		else if (c->acks == -1 && !replica_kept_enough(&p->replica))
			op->error = KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
		else if (op->is_long_ago)
			op->error = KERR_DUPLICATE_SEQUENCE_NUMBER;
		op_done(c);
		return;
	}
	op->wait.done = woken;
	delayed_produce_park(&op->wait, p, required, c->timeout_ms - op->disk_wait_us / 1000);
}

/* The wait is off its list; error NONE means that the high watermark has passed `required`. */
static void woken(struct delayed_produce *w, enum kerr e)
{
	struct append_op *op = CONTAINER_OF(w, struct append_op, wait);

	op->error = e == KERR_NONE && op->is_long_ago ? KERR_DUPLICATE_SEQUENCE_NUMBER : e;
	if (e != KERR_NONE) {
		op->leader = w->partition->replica.leader;
		op->leader_epoch = w->partition->replica.leader_epoch;
		op->base_offset = -1;
	}
	op_done(op->call);
}

static void op_done(struct append_call *c)
{
	if (--c->n_left == 0)
		call_return(&c->call);
}
