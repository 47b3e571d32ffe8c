/* queued_acks.c - a share consumer's acknowledgements, from the caller's decision to their result.
 *
 * Each goes to the session that acquired the record, and is sent once: a repetition would be
 * refused if the first had succeeded. */
#include "controller/cli/client/share/share_consumer_priv.h"
#include "kafka/share_acknowledge.h"

#include <stdlib.h>

static void report_result(const struct share_consumer *c, const struct queued_ack *ack,
			  enum share_outcome outcome, int error, int64_t sent_ms)
{
	struct share_result result = { ack->source, ack->first,       ack->action,
				       outcome,     (enum kerr)error, sent_ms };

	if (ack->action != SHARE_GAP)
		c->conf.on_result(c->conf.user, &result);
}

void queued_acks_add(struct share_consumer *c, struct queued_ack ack)
{
	for (int i = 0; i < c->n_brokers; i++) {
		struct share_broker *b = c->brokers[i];

		if (b->session != ack.source.session)
			continue;
		if (b->n_acks == b->acks_cap) {
			b->acks_cap = size_max(64, 2 * b->acks_cap);
			b->acks = mem_grow(b->acks, b->acks_cap * sizeof(*b->acks));
		}
		ack.order = c->n_acks++;
		b->acks[b->n_acks++] = ack;
		return;
	}
	report_result(c, &ack, SHARE_REFUSED, KERR_SHARE_SESSION_NOT_FOUND, cli_now_ms());
}

static uint64_t get_key(const struct queued_ack *ack)
{
	return share_get_partition_key(ack->source.topic, ack->source.partition);
}

static int compare_acks(const void *left, const void *right)
{
	const struct queued_ack *a = left, *b = right;

	if (get_key(a) != get_key(b))
		return get_key(a) < get_key(b) ? -1 : 1;
	if (a->first != b->first)
		return a->first < b->first ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

/* The next free elements of the request's arrays. */
struct request_space {
	struct share_acknowledge_request_partition *partition;
	struct share_acknowledge_request_batch *batch;
	int8_t *type;
};

static void append_ack(const struct share_consumer *c, struct share_acknowledge_request *in,
		       struct request_space *next, const struct queued_ack *previous,
		       const struct queued_ack *ack)
{
	if (!previous || previous->source.topic != ack->source.topic)
		in->topics[in->n_topics++] =
			(struct share_acknowledge_request_topic){ c->topics[ack->source.topic].id,
								  next->partition, 0 };
	if (!previous || get_key(previous) != get_key(ack)) {
		in->topics[in->n_topics - 1].n_partitions++;
		*next->partition++ =
			(struct share_acknowledge_request_partition){ ack->source.partition,
								      next->batch, 0 };
	} else if (previous->action == ack->action && previous->last + 1 == ack->first) {
		next->batch[-1].last_offset = ack->last;
		return;
	}
	next->partition[-1].n_acknowledgement_batches++;
	*next->type = (int8_t)ack->action;
	*next->batch++ =
		(struct share_acknowledge_request_batch){ ack->first, ack->last, next->type++, 1 };
}

/* One refusal fails all of a partition's acknowledgements, so renewals, which a group may forbid,
 * travel alone.  A second acknowledgement of an offset waits for the next request. */
void queued_acks_take(struct share_consumer *c, struct share_broker *b,
		      struct share_acknowledge_request *in)
{
	struct arena *mem = &c->cli.mem;
	struct request_space next = { arena_must(mem, b->n_acks * sizeof(*next.partition)),
				      arena_must(mem, b->n_acks * sizeof(*next.batch)),
				      arena_must(mem, b->n_acks) };
	const struct queued_ack *previous = NULL;

	in->topics = arena_must(mem, (size_t)c->conf.n_topics * sizeof(*in->topics));
	in->is_renew_ack = b->acks[0].action == SHARE_RENEW;
	qsort(b->acks, b->n_acks, sizeof(*b->acks), compare_acks);
	for (struct queued_ack *ack = b->acks; ack < b->acks + b->n_acks; ack++) {
		if ((ack->action == SHARE_RENEW) != in->is_renew_ack ||
		    (previous && get_key(previous) == get_key(ack) && ack->first <= previous->last))
			continue;
		append_ack(c, in, &next, previous, ack);
		ack->is_sent = true;
		previous = ack;
	}
}

static int find_error(const struct share_consumer *c, const struct share_acknowledge_response *out,
		      const struct share_source *source)
{
	if (out->error_code)
		return out->error_code;
	for (int32_t i = 0; i < out->n_responses; i++) {
		const struct share_acknowledge_response_topic *t = &out->responses[i];

		if (!uuid_eq(t->topic_id, c->topics[source->topic].id))
			continue;
		for (int32_t k = 0; k < t->n_partitions; k++)
			if (t->partitions[k].partition_index == source->partition)
				return t->partitions[k].error_code;
	}
	return KERR_UNKNOWN_SERVER_ERROR;
}

/* After any other error, such as that of a former leader, the state may have been written. */
static enum share_outcome classify_error(int error)
{
	switch (error) {
	case KERR_NONE: return SHARE_CONFIRMED;
	case KERR_INVALID_RECORD_STATE:
	case KERR_INVALID_REQUEST:
	case KERR_SHARE_SESSION_NOT_FOUND:
	case KERR_INVALID_SHARE_SESSION_EPOCH:
	case KERR_GROUP_AUTHORIZATION_FAILED:
	case KERR_TOPIC_AUTHORIZATION_FAILED: return SHARE_REFUSED;
	default: return SHARE_UNKNOWN;
	}
}

void queued_acks_finish(struct share_consumer *c, struct share_broker *b,
			const struct share_acknowledge_response *out)
{
	size_t n_left = 0;

	for (size_t i = 0; i < b->n_acks; i++) {
		const struct queued_ack *ack = &b->acks[i];
		int error = ack->is_sent ? find_error(c, out, &ack->source) : KERR_NONE;

		if (ack->is_sent)
			report_result(c, ack, classify_error(error), error, b->link.sent_ms);
		else
			b->acks[n_left++] = *ack;
	}
	b->n_acks = n_left;
}

void queued_acks_abandon(struct share_consumer *c, struct share_broker *b)
{
	for (size_t i = 0; i < b->n_acks; i++) {
		const struct queued_ack *ack = &b->acks[i];

		report_result(c, ack, ack->is_sent ? SHARE_UNKNOWN : SHARE_REFUSED,
			      KERR_NETWORK_EXCEPTION,
			      ack->is_sent ? b->link.sent_ms : cli_now_ms());
	}
	b->n_acks = 0;
}
