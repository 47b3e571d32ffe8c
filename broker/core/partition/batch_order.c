/* batch_order.c - producers_check compares with what is written; what is not in order is judged
 * here, by what else is known. */
#include "broker/core/partition/batch_order.h"

#include "common/base/mark.h"
#include "common/wire/kerr.h"

static struct producer_append view(struct str records);
static struct order_answer judge(const struct order_facts *, const struct producer_append *,
				 enum producer_verdict);
static struct order_answer place(const struct order_facts *, const struct producer_append *);
static int refused_with(const struct order_facts *, const struct producer_append *);
static bool is_lost(const struct producer_entry *, const struct producer_append *, int64_t from);
static struct order_answer there(const struct producer_batch *, bool is_long_ago);
static struct order_answer refuse(int error, const char *why);
static struct refused_batch entry_of(uint64_t where, const struct producer_append *, int error);

struct order_answer batch_order(const struct order_facts *f, struct str records)
{
	struct producer_append a = view(records);
	struct producer_batch was;
	enum producer_verdict v = a.id >= 0 ? producers_check(f->known, &a, &was) : PRODUCER_OK;

	if (v == PRODUCER_DUPLICATE || v == PRODUCER_LONG_AGO)
		return there(&was, v == PRODUCER_LONG_AGO);
	if (f->barred)
		return (struct order_answer){ .verdict = ORDER_BARRED, .error = f->barred };
	return a.id >= 0 ? judge(f, &a, v) : (struct order_answer){ .verdict = ORDER_APPEND };
}

void order_note(struct refused *r, uint64_t where, struct str records, int error, int64_t now_ms)
{
	struct producer_append a;
	struct refused_batch b;

	if (error ? !kerr_retriable((enum kerr)error) : !refused_any(r))
		return; /* it will not come again; or nearly always: nothing was refused */
	a = view(records);
	if (a.id < 0 || a.first_seq < 0)
		return;
	b = entry_of(where, &a, error);
	if (error)
		refused_note(r, &b, now_ms);
	else
		refused_over(r, &b);
}

int order_before(struct refused *r, uint64_t where, struct str records, int64_t now_ms)
{
	struct producer_append a;
	struct refused_batch b;

	if (!refused_any(r))
		return 0;
	a = view(records);
	b = entry_of(where, &a, 0);
	return a.id >= 0 && a.first_seq >= 0 ? refused_before(r, &b, now_ms) : 0;
}

/* id -1: of no idempotent producer, or not a batch at all. */
static struct producer_append view(struct str records)
{
	struct batch b;

	if (batch_view(&b, (const uint8_t *)records.at, (int64_t)records.n) != BATCH_OK ||
	    b.producer_id < 0)
		return (struct producer_append){ .id = -1 };
	return producer_append_of(&b, 0, 0);
}

static struct order_answer judge(const struct order_facts *f, const struct producer_append *a,
				 enum producer_verdict v)
{
	if (v == PRODUCER_FENCED_EPOCH)
		return refuse(KERR_INVALID_PRODUCER_EPOCH, NULL);
	if (v == PRODUCER_TXN_OPEN)
		return refuse(KERR_INVALID_TXN_STATE, NULL);
	return v == PRODUCER_OK && producers_find(f->known, a->id)
		       ? (struct order_answer){ .verdict = ORDER_APPEND }
		       : place(f, a);
}

/* Its first batch may hang in a connection that nobody knows to be dead.  A known producer is safe
 * from that by its sequence. */
static bool may_be_new(const struct order_facts *f, const struct producer_append *a)
{
	return f->is_recent && f->lost_from < 0 && a->id >= f->known->expired_below;
}

/* It is not the next one that we expect: the first of an unknown producer, or out of sequence. */
static struct order_answer place(const struct order_facts *f, const struct producer_append *a)
{
	const struct producer_entry *e = producers_find(f->known, a->id);
	int error = refused_with(f, a);

	if (error) {
		MARK(batch_behind_a_refused_one);
		return refuse(error, "an earlier batch was refused and has not been retried; "
				     "nothing was written");
	}
	if (!e && a->first_seq <= 0)
		return (struct order_answer){ .verdict = ORDER_APPEND };
	if (f->may_come || (!e && may_be_new(f, a))) {
		MARK(batch_overtook_its_leader);
		return refuse(KERR_LEADER_NOT_AVAILABLE,
			      "earlier batches may still arrive from the previous leader; nothing "
			      "was written");
	}
	if (e && !is_lost(e, a, f->lost_from))
		return refuse(KERR_OUT_OF_ORDER_SEQUENCE_NUMBER, NULL);
	return (struct order_answer){ .verdict = ORDER_APPEND };
}

static int refused_with(const struct order_facts *f, const struct producer_append *a)
{
	struct refused_batch b = entry_of(f->where, a, 0);

	if (f->before || !refused_any(f->refused))
		return f->before;
	return refused_before(f->refused, &b, f->now_ms);
}

/* Only what goes on behind the loss; an old batch that comes again would be there twice. */
static bool is_lost(const struct producer_entry *e, const struct producer_append *a, int64_t from)
{
	if (e->n == 0 || e->batches[e->n - 1].last_offset >= from)
		return false;
	return a->epoch > e->epoch ||
	       producer_seq_is_after(a->first_seq, e->batches[e->n - 1].last_seq);
}

/* Of long ago all is known that it was before `was`. */
static struct order_answer there(const struct producer_batch *was, bool is_long_ago)
{
	int64_t first = was->last_offset - was->offset_delta;

	return (struct order_answer){ .verdict = ORDER_THERE,
				      .base_offset = is_long_ago ? -1 : first,
				      .end = is_long_ago ? first : was->last_offset + 1 };
}

static struct order_answer refuse(int error, const char *why)
{
	return (struct order_answer){ .verdict = ORDER_REFUSED, .error = error, .why = why };
}

static struct refused_batch entry_of(uint64_t where, const struct producer_append *a, int error)
{
	return (struct refused_batch){ .where = where,
				       .producer_id = a->id,
				       .epoch = a->epoch,
				       .first_seq = a->first_seq,
				       .error = error };
}
