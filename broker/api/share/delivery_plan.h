/* delivery_plan.h - the partitions of a ShareFetch or ShareAcknowledge: those that it names and
 * those that its session remembers, each with its acknowledgements and the checks that need no
 * leader. */
#pragma once
#include "broker/api/share/sessions.h"
#include "broker/share/share_call.h"
#include "common/wire/schema_refuse.h"

struct named_partition {
	struct session_partition id; /* first, so that session_partition_compare sorts these */
	struct ack_range *acks;
	int32_t n_acks;
	bool is_ambiguous; /* it was named with acknowledgements more than once */
};

/* The same for both APIs. */
struct delivery_request {
	struct str group, member;
	int32_t epoch;
	bool is_fetch, is_renew_ack;
	struct named_partition *named;
	int32_t n_named;
	/* ShareFetch */
	struct session_partition *forgotten;
	int32_t n_forgotten;
	int32_t max_wait_ms, min_bytes, max_bytes, max_records, batch_size;
	int8_t acquire_mode;
};

/* Fills r->named from the topics of either request, whose types differ only in name. */
#define DELIVERY_NAME_PARTITIONS(q, r, in)                                                         \
	do {                                                                                       \
		int32_t n_ = 0;                                                                    \
		for (int32_t t_ = 0; t_ < (in)->n_topics; t_++)                                    \
			n_ += (in)->topics[t_].n_partitions;                                       \
		(r)->named = ARENA_NEW(q, struct named_partition, n_);                             \
		for (int32_t t_ = 0; t_ < (in)->n_topics; t_++)                                    \
			for (int32_t p_ = 0; p_ < (in)->topics[t_].n_partitions; p_++)             \
				DELIVERY_NAME_PARTITION(q, r, (in)->topics[t_].topic_id,           \
							&(in)->topics[t_].partitions[p_]);         \
	} while (0)
#define DELIVERY_NAME_PARTITION(q, r, topic_id, p)                                                 \
	do {                                                                                       \
		struct named_partition *to_ = &(r)->named[(r)->n_named++];                         \
		to_->id = (struct session_partition){ topic_id, (p)->partition_index };            \
		to_->n_acks = (p)->n_acknowledgement_batches;                                      \
		to_->acks = ARENA_NEW(q, struct ack_range, to_->n_acks);                           \
		for (int32_t b_ = 0; b_ < to_->n_acks; b_++)                                       \
			to_->acks[b_] = (struct ack_range){                                        \
				(p)->acknowledgement_batches[b_].first_offset,                     \
				(p)->acknowledgement_batches[b_].last_offset,                      \
				(p)->acknowledgement_batches[b_].acknowledge_types,                \
				(p)->acknowledgement_batches[b_].n_acknowledge_types               \
			};                                                                         \
	} while (0)

struct delivery_slot {
	struct session_partition id;
	bool is_named, is_in_session;
	struct refusal refusal; /* the partition is unknown or denied */
	struct share_op ack;    /* n_acks is 0 if the request has none */
	struct share_op acquire;
};
struct delivery_plan {
	struct session_use use;
	struct delivery_slot *slots; /* sorted, so the partitions of a topic are adjacent */
	int32_t n_slots;
	int32_t first; /* the slot that is served first */
	int32_t lock_ms;
};

/* Validates the request and enters its session.  After an error the plan is empty, and uses no
 * session. */
must_check struct refusal delivery_plan_open(struct delivery_plan *, struct req *,
					     struct delivery_request *);
/* The result of one of the slot's two operations. */
struct refusal delivery_slot_result(const struct delivery_slot *, const struct share_op *);
/* The operation that knows another leader of the partition, or NULL. */
const struct share_op *delivery_slot_redirect(const struct delivery_slot *);
/* The number of slots from `from` on that have its topic. */
int32_t delivery_plan_count_topic(const struct delivery_plan *, int32_t from);
