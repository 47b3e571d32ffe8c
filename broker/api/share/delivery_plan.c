#include "broker/api/share/delivery_plan.h"

#include <stdlib.h>

#include "broker/client/authz.h"
#include "broker/coord/share/share_conf.h"
#include "broker/core/share/ack_syntax.h"

#define MEMBER_ID_MAX 36
#define ACQUIRE_MODE_MAX 1

static bool has_acks(const struct delivery_request *r)
{
	for (int32_t i = 0; i < r->n_named; i++)
		if (r->named[i].n_acks > 0)
			return true;
	return false;
}

/* Returns why the whole request is invalid, or NULL. */
static const char *check_request(const struct delivery_request *r)
{
	if (r->group.n == 0)
		return "The group id must not be empty.";
	if (r->member.n == 0 || r->member.n > MEMBER_ID_MAX)
		return "The member id must have 1 to 36 characters.";
	if (r->n_forgotten > SHARE_SESSION_PARTITIONS_MAX ||
	    (!r->is_fetch && r->n_named > SHARE_SESSION_PARTITIONS_MAX))
		return "The request names more partitions than a share session can have.";
	if (!r->is_fetch)
		return NULL;
	if (r->acquire_mode < 0 || r->acquire_mode > ACQUIRE_MODE_MAX)
		return "The acquire mode must be 0 (batch_optimized) or 1 (record_limit).";
	if (r->is_renew_ack && (r->max_wait_ms || r->min_bytes || r->max_bytes || r->max_records))
		return "With IsRenewAck, MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0.";
	if (r->epoch == SHARE_EPOCH_OPEN && has_acks(r))
		return "A request that opens a share session must not acknowledge records.";
	return NULL;
}

/* Sorts them, and joins the entries of a partition that is named more than once. */
static void sort_named(struct delivery_request *r)
{
	int32_t n = 0;

	qsort(r->named, (size_t)r->n_named, sizeof(*r->named), session_partition_compare);
	for (int32_t i = 0; i < r->n_named; i++) {
		struct named_partition next = r->named[i];

		if (n == 0 || session_partition_compare(&r->named[n - 1].id, &next.id) != 0)
			r->named[n++] = next;
		else if (r->named[n - 1].n_acks == 0)
			r->named[n - 1] = next;
		else if (next.n_acks > 0)
			r->named[n - 1].is_ambiguous = true;
	}
	r->n_named = n;
}

static enum kerr enter_session(struct delivery_plan *plan, struct req *q,
			       struct delivery_request *r)
{
	struct share_session_request *s = &plan->use.request;
	struct session_partition *added;

	*s = (struct share_session_request){
		.group = r->group, .member = r->member, .epoch = r->epoch, .is_fetch = r->is_fetch
	};
	if (r->n_named > SHARE_SESSION_PARTITIONS_MAX) {
		s->message =
			"The share session would have too many partitions: subscribe to fewer.";
		return KERR_SHARE_SESSION_LIMIT_REACHED;
	}
	sort_named(r);
	if (r->is_fetch) {
		added = ARENA_NEW(q, struct session_partition, r->n_named);
		for (int32_t i = 0; i < r->n_named; i++)
			added[i] = r->named[i].id;
		qsort(r->forgotten, (size_t)r->n_forgotten, sizeof(*r->forgotten),
		      session_partition_compare);
		s->added = added;
		s->n_added = r->n_named;
		s->forgotten = r->forgotten;
		s->n_forgotten = r->n_forgotten;
	}
	return session_use_begin(q, &plan->use);
}

static void take_acks(struct delivery_slot *slot, const struct named_partition *named,
		      bool is_renew_ack)
{
	slot->is_named = true;
	slot->ack.acks = named->acks;
	slot->ack.n_acks = named->n_acks;
	slot->ack.message = named->is_ambiguous
				    ? "The request acknowledges this partition more than once."
				    : ack_syntax_check(named->acks, named->n_acks, is_renew_ack);
	if (slot->ack.message)
		slot->ack.error = KERR_INVALID_REQUEST;
}

/* Merges the named partitions with those of the session. */
static void add_slots(struct delivery_plan *plan, struct req *q, const struct delivery_request *r)
{
	const struct share_session_request *s = &plan->use.request;
	int32_t named = 0, kept = 0;

	plan->slots = ARENA_NEW(q, struct delivery_slot, r->n_named + s->n_partitions);
	while (named < r->n_named || kept < s->n_partitions) {
		struct delivery_slot *slot = &plan->slots[plan->n_slots];
		int order = kept == s->n_partitions ? -1 : 1;

		if (named < r->n_named && kept < s->n_partitions)
			order = session_partition_compare(&r->named[named], &s->partitions[kept]);
		slot->id = order <= 0 ? r->named[named].id : s->partitions[kept];
		slot->ack = slot->acquire = (struct share_op){ .topic_id = slot->id.topic_id,
							       .partition = slot->id.partition,
							       .slot = slot,
							       .leader = -1,
							       .leader_epoch = -1 };
		if (order <= 0)
			take_acks(slot, &r->named[named++], r->is_renew_ack);
		slot->is_in_session = order >= 0;
		if (slot->is_in_session && kept++ == s->first)
			plan->first = plan->n_slots;
		plan->n_slots++;
	}
}

int32_t delivery_plan_count_topic(const struct delivery_plan *plan, int32_t from)
{
	int32_t to = from + 1;

	while (to < plan->n_slots &&
	       uuid_eq(plan->slots[to].id.topic_id, plan->slots[from].id.topic_id))
		to++;
	return to - from;
}

/* Every request checks the ACLs again, because they may have changed since the session began. */
static void check_topic(struct req *q, struct delivery_slot *slots, int32_t n)
{
	const struct image_topic *t = api_topic(q, (struct str){ 0 }, slots[0].id.topic_id);
	struct refusal denial = { 0 };

	if (t && authz_applies(q) && !authz_authorize(q, ACL_READ, ACL_TOPIC, t->name))
		denial = authz_refusal(q, ACL_READ, ACL_TOPIC, (struct str){ 0 });
	for (int32_t i = 0; i < n; i++) {
		slots[i].refusal = denial;
		if (!denial.error)
			slots[i].refusal.error =
				(int16_t)api_partition_known(t, slots[i].id.partition, true);
	}
}

struct refusal delivery_plan_open(struct delivery_plan *plan, struct req *q,
				  struct delivery_request *r)
{
	struct share_conf conf = share_conf_resolve(q->shard, r->group.n ? r->group : STR(""));
	const char *why = check_request(r);
	enum kerr e;

	if (!conf.is_enabled)
		return (struct refusal){ KERR_UNSUPPORTED_VERSION, STR(SHARE_GROUPS_DISABLED) };
	if (why)
		return (struct refusal){ KERR_INVALID_REQUEST, str_of(why) };
	if ((e = enter_session(plan, q, r)) != KERR_NONE)
		return (struct refusal){ (int16_t)e, str_of(plan->use.request.message) };
	plan->lock_ms = conf.lock_ms;
	add_slots(plan, q, r);
	for (int32_t i = 0, n; i < plan->n_slots; i += n) {
		n = delivery_plan_count_topic(plan, i);
		check_topic(q, &plan->slots[i], n);
	}
	return (struct refusal){ 0 };
}

struct refusal delivery_slot_result(const struct delivery_slot *slot, const struct share_op *op)
{
	if (slot->refusal.error)
		return slot->refusal;
	return (struct refusal){ (int16_t)op->error, str_of(op->error ? op->message : NULL) };
}

static bool knows_leader(const struct share_op *op)
{
	return op->leader >= 0 &&
	       (op->error == KERR_NOT_LEADER_OR_FOLLOWER || op->error == KERR_FENCED_LEADER_EPOCH);
}

const struct share_op *delivery_slot_redirect(const struct delivery_slot *slot)
{
	if (knows_leader(&slot->acquire))
		return &slot->acquire;
	return knows_leader(&slot->ack) ? &slot->ack : NULL;
}
