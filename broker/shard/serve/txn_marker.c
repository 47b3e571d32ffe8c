/* txn_marker.c - may this coordinator end this transaction here?  Then the marker is appended like
 * any other batch of the broker's own. */
#include "broker/shard/serve/txn_marker.h"

#include "broker/shard/serve/txn_orphans.h"
#include "broker/shard/serve/txn_verify.h"
#include "broker/shard/serve/internal_append.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "common/base/mark.h"

static enum kerr refusal(struct marker_call *, struct partition *);
static enum kerr check_epochs(const struct marker_call *, const struct producer_entry *);
static bool is_written(const struct marker_call *, const struct producer_entry *);
static bool is_needed(const struct marker_call *, const struct partition *);
static void committed(struct delayed_produce *, enum kerr);
static void answer(struct marker_call *, enum kerr);

/* Every coordinator retries after this error; it is not sent if the marker waits here. */
static enum kerr queue_or_refuse(struct marker_call *c, struct partition *p, enum err e)
{
	if (e == ERR_PENDING && !p->shard->is_stopping)
		append_queue_park(p, &c->queued, c->timeout_ms);
	return KERR_NOT_ENOUGH_REPLICAS;
}

static void write_marker(struct append_waiter *w, struct str unused)
{
	struct marker_call *c = CONTAINER_OF(w, struct marker_call, queued);
	struct partition *p = partition_find(c->call.to, c->topic_id, c->partition);
	enum kerr e = refusal(c, p);
	enum err err;

	(void)unused;
	if (e == KERR_NONE)
		txn_verify_recheck(p, c->producer_id);
	if (e == KERR_NONE && is_needed(c, p) &&
	    (err = partition_append_marker(p, &c->marker, c->producer_id, c->producer_epoch)))
		e = queue_or_refuse(c, p, err);
	if (w->p)
		return;
	if (e != KERR_NONE) {
		answer(c, e);
	} else if (p->replica.high_watermark >= p->replica.log_end) {
		answer(c, KERR_NONE);
	} else {
		c->wait.done = committed;
		delayed_produce_park(&c->wait, p, p->replica.log_end, c->timeout_ms);
	}
}

static void fail_queued(struct append_waiter *w, struct partition *p, enum kerr e)
{
	(void)p;
	answer(CONTAINER_OF(w, struct marker_call, queued), e);
}

void marker_work(struct call *call)
{
	struct marker_call *c = CONTAINER_OF(call, struct marker_call, call);

	c->queued = (struct append_waiter){ .retry = write_marker, .fail = fail_queued };
	write_marker(&c->queued, STR(""));
}

static enum kerr refusal(struct marker_call *c, struct partition *p)
{
	const struct producer_entry *e;
	enum kerr why;
	enum err err;

	if (!p || p->state == PARTITION_OPENING)
		return KERR_NOT_LEADER_OR_FOLLOWER;
	(void)partition_fail_if_lost(p); /* its refusal says so */
	if ((why = partition_refusal(p)) != KERR_NONE)
		return why;
	if (p->is_read_only && !copy_state_is_sealed(p))
		return KERR_READ_ONLY;
	if ((err = partition_know_producers(p)))
		return queue_or_refuse(c, p, err);
	if (p->coord && !p->shard->coord_hooks->admits(p))
		return KERR_COORDINATOR_LOAD_IN_PROGRESS;
	if (!c->is_from_operator && txn_orphans_block(p, c->producer_id))
		return KERR_NOT_ENOUGH_REPLICAS;
	e = producers_find(&p->producers, c->producer_id);
	if (e && (why = check_epochs(c, e)) != KERR_NONE)
		return why;
	return replica_has_enough(&p->replica) ? KERR_NONE : KERR_NOT_ENOUGH_REPLICAS;
}

/* In the second generation each transaction has its own epoch, and the marker the one behind it. */
static enum kerr check_epochs(const struct marker_call *c, const struct producer_entry *e)
{
	bool is_again = e->txn_first_offset < 0 || c->producer_epoch == INT16_MAX;

	if (c->producer_epoch < e->epoch ||
	    (c->version >= 2 && c->producer_epoch == e->epoch && !is_again)) {
		MARK(marker_of_an_old_epoch);
		return KERR_INVALID_PRODUCER_EPOCH;
	}
	return c->marker.coordinator_epoch < e->coordinator_epoch
		       ? KERR_TRANSACTION_COORDINATOR_FENCED
		       : KERR_NONE;
}

/* Nothing is open that it could end, and nobody is to be kept out by its epoch. */
static bool is_written(const struct marker_call *c, const struct producer_entry *e)
{
	return e && e->txn_first_offset < 0 && e->epoch == c->producer_epoch &&
	       e->coordinator_epoch == c->marker.coordinator_epoch;
}

/* A sealed log grows only until its open transactions have ended. */
static bool is_needed(const struct marker_call *c, const struct partition *p)
{
	const struct producer_entry *e = producers_find(&p->producers, c->producer_id);

	return p->is_read_only ? e && e->txn_first_offset >= 0 : !is_written(c, e);
}

static void committed(struct delayed_produce *w, enum kerr e)
{
	answer(CONTAINER_OF(w, struct marker_call, wait), e);
}

static void answer(struct marker_call *c, enum kerr e)
{
	c->error = e;
	call_return(&c->call);
}
