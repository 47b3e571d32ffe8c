/* reconcile.c - see reconcile.h. */
#include "broker/shard/replication/reconcile.h"

#include "broker/core/partition/divergence.h"
#include "broker/log/holes.h"
#include "broker/shard/base/ctl.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/tier/remote_lookup.h"
#include "common/base/log.h"
#include "common/base/mark.h"
#include "common/base/uuid_pb.h"

#define CALL_TIMEOUT_MS 5000
#define CALL_ARENA_MAX ((size_t)64 << 10)
#define RETRY_MS 100

struct reconcile_call {
	struct partition *p;
	struct ctl_call call;
	struct timer retry;
	bool is_resting; /* until the retry */
	struct arena arena;
	Weir__Request request;
	Weir__ReportDivergence body;
};

static const struct image_topic *topic_of(const struct partition *p)
{
	return image_topic_by_id(p->shard->image, p->topic_id);
}

static struct divergence_facts gather_facts(const struct partition *p)
{
	return (struct divergence_facts){ &p->replica, &p->epochs,
					  image_partition(topic_of(p), p->number),
					  p->reconcile.checkpointed_high_watermark };
}

static bool has_resigned(const struct partition *p)
{
	return p->reconcile.resigned_epoch == p->replica.leader_epoch &&
	       p->reconcile.resigned_epoch > 0;
}

static bool is_unsupported(const struct partition *p)
{
	return p->reconcile.unsupported_epoch == p->replica.leader_epoch &&
	       p->reconcile.unsupported_epoch > 0;
}

static void end_call(struct reconcile_call *c)
{
	struct partition *p = c->p;

	p->reconcile.call = NULL;
	arena_fini(&c->arena);
	mem_free(c);
	partition_job_back(p);
}

/* A call that is in flight belongs to the link. */
void reconcile_free(struct partition *p)
{
	struct reconcile_call *c = p->reconcile.call;

	if (!c || !c->is_resting)
		return;
	timer_clear(p->shard->env, &c->retry);
	arena_fini(&c->arena);
	mem_free(c);
}

/* A follower reports again after its next fetch, with fresh offsets.  A leader that has resigned
 * retries: only a new epoch proves that its report can no longer take effect. */
static void on_response(struct ctl_call *call)
{
	struct reconcile_call *c = CONTAINER_OF(call, struct reconcile_call, call);
	struct partition *p = c->p;
	bool is_current = !p->is_dropped && !p->shard->is_stopping && p->state == PARTITION_OPEN &&
			  p->replica.leader_epoch == c->body.leader_epoch;

	if (is_current && call->code == KERR_UNSUPPORTED_VERSION) {
		p->reconcile.unsupported_epoch = c->body.leader_epoch;
		p->reconcile.resigned_epoch = 0;
		partition_assign(p->shard, topic_of(p), p->number);
	} else if (is_current && call->code != KERR_NONE && has_resigned(p)) {
		c->is_resting = true;
		timer_after_ms(p->shard->env, &c->retry, RETRY_MS);
		return;
	}
	end_call(c);
}

static void send_report(void *call)
{
	struct reconcile_call *c = call;
	struct shard *s = c->p->shard;
	const struct image_broker *self = image_broker(s->image, c->body.broker);

	c->is_resting = false;
	if (s->is_stopping) {
		end_call(c);
		return;
	}
	c->body.broker_epoch = self ? self->epoch : -1;
	if (c->body.replica == c->body.broker)
		c->body.replica_epoch = c->body.broker_epoch;
	arena_reset(&c->arena);
	c->call = (struct ctl_call){ .request = &c->request,
				     .timeout_ms = CALL_TIMEOUT_MS,
				     .arena = &c->arena,
				     .done = on_response };
	ctl_ask(s, &c->call);
}

static struct reconcile_call *begin_call(struct partition *p, int32_t replica, int64_t offset)
{
	struct reconcile_call *c = p->reconcile.call = mem_alloc(sizeof(*c));

	c->p = p;
	p->n_jobs++;
	arena_init(&c->arena, CALL_ARENA_MAX);
	timer_init(&c->retry, send_report, c);
	weir__request__init(&c->request);
	weir__report_divergence__init(&c->body);
	c->request.body_case = WEIR__REQUEST__BODY_REPORT_DIVERGENCE;
	c->request.report_divergence = &c->body;
	c->body.broker = p->replica.self;
	c->body.topic_id = uuid_bytes(&p->topic_id);
	c->body.partition = p->number;
	c->body.leader_epoch = p->replica.leader_epoch;
	c->body.replica = replica;
	c->body.offset = offset;
	return c;
}

/* A controller of an earlier release neither keeps unclean elections in its snapshots nor can
 * resolve a divergence.  The follower then truncates as that release did, but into the trash. */
struct discard reconcile_truncation(const struct partition *p, int64_t offset)
{
	struct divergence_facts f = gather_facts(p);
	unsigned evidence = divergence_evidence(&f, offset);

	if (evidence == 0 && is_unsupported(p))
		evidence = EVIDENCE_UNCLEAN_ELECTION;
	return (struct discard){ DISCARD_DIVERGED, evidence };
}

bool reconcile_offer_log(struct partition *p, int64_t offset)
{
	struct divergence_facts f = gather_facts(p);
	int32_t epoch = divergence_epoch_to_offer(&f, offset);

	if (epoch < 0 || p->reconcile.offered_in_epoch == p->replica.leader_epoch)
		return false;
	p->reconcile.offered_in_epoch = p->replica.leader_epoch;
	p->reconcile.offered_epoch = epoch;
	return true;
}

void reconcile_end_offer(struct partition *p)
{
	p->reconcile.offered_epoch = -1;
}

int32_t reconcile_fetch_epoch(const struct partition *p)
{
	bool is_offering = p->reconcile.offered_in_epoch == p->replica.leader_epoch &&
			   p->reconcile.offered_in_epoch > 0 && p->reconcile.offered_epoch >= 0;

	return is_offering ? p->reconcile.offered_epoch : epoch_cache_latest(&p->epochs);
}

void reconcile_report_refusal(struct partition *p, int64_t offset, int64_t leader_start,
			      int64_t leader_high_watermark)
{
	struct divergence_facts f = gather_facts(p);
	int64_t committed = divergence_committed_end(&f);
	struct reconcile_call *c;

	MARK(follower_keeps_committed_records);
	offset = divergence_find_start(&f, offset, leader_start);
	if (p->reconcile.logged_epoch != p->replica.leader_epoch)
		log_error("follow",
			  "the leader lacks committed records: keeping them and reporting to the "
			  "controller; was the leader restored from a backup?",
			  F_Z("partition", p->dir_name), F_I64("leader", p->replica.leader),
			  F_I64("from", offset), F_I64("to", committed));
	p->reconcile.logged_epoch = p->replica.leader_epoch;
	if (p->reconcile.call || f.metadata->has_conflict)
		return;
	c = begin_call(p, p->replica.self, offset);
	c->body.replica_end = committed;
	c->body.has_replica_log_end = true;
	c->body.replica_log_end = p->replica.log_end;
	c->body.leader_high_watermark = leader_high_watermark;
	send_report(c);
}

bool reconcile_is_in_conflict(const struct partition *p)
{
	return gather_facts(p).metadata->has_conflict;
}

bool reconcile_is_in_elr(const struct partition *p)
{
	return image_ids_has(&gather_facts(p).metadata->elr, p->replica.self);
}

void reconcile_pass_loss(struct partition *p)
{
	p->reconcile.passed_loss_epoch = p->reconcile.loss_epoch;
}

void reconcile_adopt_loss(struct partition *p)
{
	struct divergence_facts f = gather_facts(p);

	p->reconcile.loss_epoch = f.metadata->loss_epoch;
	if (!plog_has_holes(p->log) || !divergence_predates_loss(&f))
		reconcile_pass_loss(p);
}

bool reconcile_missed_tombstones(const struct partition *p, int64_t leaders)
{
	struct divergence_facts f = gather_facts(p);

	return divergence_missed_tombstones(&f, leaders, p->reconcile.tombstones_removed_to);
}

bool reconcile_missed_source_tombstones(const struct partition *p, int64_t leader_start,
					int64_t leader_high_watermark)
{
	struct divergence_facts f = gather_facts(p);

	return divergence_missed_source_tombstones(&f, leader_start, leader_high_watermark);
}

/* The bound may exceed the log after a truncation, or if an unclean election interrupts a copy.
 * A follower at the leader's end would then empty its log while it is added to the ISR. */
void reconcile_limit_removed_tombstones(struct partition *p)
{
	struct reconcile *r = &p->reconcile;

	r->tombstones_removed_to = i64_min(r->tombstones_removed_to, p->replica.log_end);
}

void reconcile_restore_high_watermark(struct partition *p)
{
	struct divergence_facts f = gather_facts(p);

	partition_learn_committed(p, divergence_find_first_high_watermark(&f));
}

/* A leader cannot compare records that it has deleted.  If they are all that this replica has, its
 * last ones may never have been committed, and a restart could bring them back above the log start.
 * The leader's log start cannot pass such records of a replica in the ISR or the ELR.  Such a
 * replica may be elected at any time, so it must not forget its producers. */
bool reconcile_has_uncompared_tail(const struct partition *p, int64_t leader_start,
				   bool is_ineligible)
{
	const struct replica *r = &p->replica;

	return leader_start == r->log_end && r->high_watermark < r->log_end &&
	       epoch_cache_latest(&p->epochs) < r->leader_epoch &&
	       (is_ineligible || (!(r->isr & replica_mask_of(r, &r->self, 1)) &&
				  !image_ids_has(&gather_facts(p).metadata->elr, r->self)));
}

/* The leader learns a new ISR before its metadata has the new ELR, which is empty if the ISR is
 * large enough. */
bool reconcile_is_ineligible(const struct partition *p, int32_t follower)
{
	const struct image_partition *m = gather_facts(p).metadata;
	const struct replica *r = &p->replica;

	if (replica_maximal_isr(r) & replica_mask_of(r, &follower, 1))
		return false;
	return m->partition_epoch >= r->partition_epoch ? !image_ids_has(&m->elr, follower)
							: replica_isr_count(r) >= r->min_isr;
}

/* An empty log has no epoch to compare.  After an accepted loss its start may be that of the lost
 * log, and it would join the ISR without the records that have the lower offsets now. */
bool reconcile_skips_records(const struct partition *p, int32_t follower, int64_t follower_end,
			     int32_t follower_epoch)
{
	return follower_epoch < 0 && follower_end > p->replica.log_start &&
	       gather_facts(p).metadata->loss_epoch > 0 && reconcile_is_ineligible(p, follower);
}

/* The comparison empties the follower's log, so a replica that may be elected is spared it unless
 * its records are known to differ.  Its last epoch may have no records. */
bool reconcile_needs_store(const struct partition *p, int32_t follower, int32_t follower_epoch)
{
	const struct replica *r = &p->replica;
	int32_t epoch;

	if (r->log_start <= partition_get_start(p) || r->log_start > partition_get_remote(p)->end)
		return false;
	epoch = remote_lookup_get_epoch(p, r->log_start - 1);
	if ((replica_maximal_isr(r) & replica_mask_of(r, &follower, 1)) ||
	    image_ids_has(&gather_facts(p).metadata->elr, follower))
		return epoch > follower_epoch;
	return epoch != follower_epoch;
}

/* The leader resigns before it reports, or it could acknowledge a record that the follower lacks.
 * A follower that is still fenced retries its fetch. */
bool reconcile_favour_follower(struct partition *p, int32_t follower, int64_t broker_epoch,
			       int64_t follower_end, int32_t follower_epoch)
{
	struct divergence_facts f = gather_facts(p);
	struct reconcile_call *c;

	if (is_unsupported(p) || !divergence_favours_follower(&f, follower_end, follower_epoch))
		return false;
	if (p->reconcile.call || !replica_peer_of(&p->replica, follower)->eligible)
		return true;
	MARK(leader_resigns_to_a_longer_log);
	log_warn("partition", "a follower has records that this leader may have lost: resigning",
		 F_Z("partition", p->dir_name), F_I64("follower", follower),
		 F_I64("from", p->replica.log_end), F_I64("to", follower_end));
	c = begin_call(p, follower, p->replica.log_end);
	c->body.replica_epoch = broker_epoch;
	c->body.replica_end = follower_end;
	c->body.leader_high_watermark = p->replica.high_watermark;
	p->reconcile.resigned_epoch = p->replica.leader_epoch;
	partition_assign(p->shard, topic_of(p), p->number);
	send_report(c);
	return true;
}
