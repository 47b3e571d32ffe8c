/* txn.c - see txn.h; the partitions of a transaction are few, and kept in order. */
#include "broker/core/txn/txn.h"

#include "common/base/mark.h"

static struct txn_answer refuse(enum kerr);
static struct txn_answer later(void);
static struct txn_answer fence(const struct txn *, int64_t now_ms);
static struct txn_answer write_next(const struct txn *, struct txn_status next, int64_t now_ms);

void txn_begin(struct txn *t)
{
	*t = (struct txn){ .now = { .producer_id = -1,
				    .previous_id = -1,
				    .next_id = -1,
				    .epoch = -1,
				    .updated_ms = -1,
				    .started_ms = -1 },
			   .last_epoch = -1 };
}

static void forget_partitions(struct txn *t)
{
	for (int32_t i = 0; i < t->n; i++)
		mem_free((void *)(uintptr_t)t->v[i].topic.at);
	mem_free(t->v);
	t->v = NULL;
	t->n = t->cap = 0;
}

void txn_fini(struct txn *t)
{
	forget_partitions(t);
}

/* ---- who writes ------------------------------------------------------------------------------ */

static struct txn_answer with_id(const struct txn *t, const struct txn_init *in, int64_t now_ms)
{
	const struct txn_status *s = &t->now;
	bool is_current = in->epoch < 0 || in->epoch == s->epoch;
	struct txn_status next = *s;
	struct txn_answer a;

	next.timeout_ms = in->timeout_ms;
	next.state = TXN_EMPTY;
	next.started_ms = next.next_id = -1;
	if (s->producer_id < 0 || (s->epoch >= TXN_EPOCH_LAST && is_current)) {
		if (in->fresh_id < 0)
			return (struct txn_answer){ .verdict = TXN_NEEDS_ID };
		next.previous_id = s->producer_id;
		next.producer_id = in->fresh_id;
		next.epoch = 0;
	} else if (is_current) {
		next.epoch++;
	} else if (in->epoch == t->last_epoch && t->last_epoch >= 0) {
		/* Its answer was lost: it gets the same again. */
		return (struct txn_answer){ .verdict = TXN_DONE,
					    .producer_id = s->producer_id,
					    .epoch = s->epoch };
	} else {
		return refuse(KERR_PRODUCER_FENCED);
	}
	a = write_next(t, next, now_ms);
	a.last_epoch = in->epoch < 0 ? -1 : s->epoch;
	return a;
}

/* A new instance of the client takes over: whatever the old one left open is aborted first.  One
 * that names its producer id and epoch wants a new epoch for itself (KIP-360); if that epoch is of
 * the past, what is open is another's.  Kafka aborts it all the same. */
struct txn_answer txn_init_producer(const struct txn *t, const struct txn_init *in, int64_t now_ms)
{
	const struct txn_status *s = &t->now;
	bool is_same = in->producer_id == s->producer_id ||
		       (in->producer_id == s->previous_id && in->epoch >= TXN_EPOCH_LAST);

	if (in->producer_id >= 0 && s->epoch >= 0 && !is_same)
		return refuse(KERR_PRODUCER_FENCED);
	if (txn_is_ending(s->state))
		return later();
	if (s->state == TXN_ONGOING && (in->epoch < 0 || in->epoch == s->epoch)) {
		MARK(txn_taken_over);
		return fence(t, now_ms);
	}
	return with_id(t, in, now_ms);
}

static enum kerr check(const struct txn *t, const struct txn_who *who)
{
	if (who->producer_id != t->now.producer_id || who->producer_id < 0)
		return KERR_INVALID_PRODUCER_ID_MAPPING;
	return who->epoch == t->now.epoch ? KERR_NONE : KERR_PRODUCER_FENCED;
}

/* ---- what it writes to ----------------------------------------------------------------------- */

struct txn_answer txn_add(const struct txn *t, const struct txn_who *who, bool has_all,
			  int64_t now_ms)
{
	struct txn_status next = t->now;
	enum kerr e = check(t, who);

	if (txn_is_ending(t->now.state))
		return later(); /* the client has its answer already, and perhaps its next epoch */
	if (e != KERR_NONE)
		return refuse(e);
	if (t->now.state == TXN_ONGOING && has_all)
		return (struct txn_answer){ .verdict = TXN_DONE };
	if (t->now.state != TXN_ONGOING)
		next.started_ms = now_ms;
	next.state = TXN_ONGOING;
	next.version = who->version;
	return write_next(t, next, now_ms);
}

struct txn_answer txn_verify(const struct txn *t, const struct txn_who *who, bool has_all)
{
	enum kerr e = check(t, who);

	if (e != KERR_NONE)
		return refuse(e);
	if (t->now.state != TXN_ONGOING || !has_all)
		return refuse(KERR_TRANSACTION_ABORTABLE);
	return (struct txn_answer){ .verdict = TXN_DONE };
}

/* ---- how it ends ----------------------------------------------------------------------------- */

/* In the second generation the client knows its next epoch only from the answer: with the epoch of
 * before it repeats a question whose answer was lost.  Where a client of the first has ended the
 * last transaction, that epoch is a predecessor's. */
static bool is_repeated(const struct txn_status *s, const struct txn_who *who)
{
	if (who->version < 2 || s->version < 2)
		return false;
	return (who->producer_id == s->producer_id && who->epoch == s->epoch - 1) ||
	       (who->producer_id == s->previous_id && who->epoch >= TXN_EPOCH_LAST &&
		s->epoch == 0);
}

static struct txn_answer prepare(const struct txn *t, bool commits, int64_t now_ms)
{
	struct txn_status next = t->now;

	next.state = commits ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
	return write_next(t, next, now_ms);
}

static struct txn_answer end_again(const struct txn *t, bool commits)
{
	const struct txn_status *s = &t->now;
	bool was_commit = s->state == TXN_PREPARE_COMMIT || s->state == TXN_COMPLETE_COMMIT;

	if (s->state == TXN_EMPTY || s->state == TXN_ONGOING)
		return refuse(KERR_PRODUCER_FENCED);
	if (was_commit != commits)
		return refuse(KERR_INVALID_TXN_STATE);
	if (txn_is_ending(s->state))
		return later();
	return (struct txn_answer){ .verdict = TXN_DONE,
				    .producer_id = s->producer_id,
				    .epoch = s->epoch };
}

/* Nothing was added.  To abort that is no error, whatever the last transaction came to: the first
 * record may never have left the client. */
static struct txn_answer end_none(const struct txn *t, const struct txn_who *who, bool commits)
{
	if (commits && t->now.state != TXN_COMPLETE_COMMIT)
		return refuse(KERR_INVALID_TXN_STATE);
	return (struct txn_answer){ .verdict = TXN_DONE,
				    .producer_id = who->producer_id,
				    .epoch = who->epoch };
}

struct txn_answer txn_end(const struct txn *t, const struct txn_who *who, bool commits,
			  int64_t fresh_id, int64_t now_ms)
{
	const struct txn_status *s = &t->now;
	bool runs_out = who->version >= 2 && s->epoch >= TXN_EPOCH_LAST;
	struct txn_answer a;
	enum kerr e;

	/* Nobody repeats an abort as a commit: it was the timeout (KAFKA-20785). */
	if (is_repeated(s, who) && commits &&
	    (s->state == TXN_PREPARE_ABORT || s->state == TXN_COMPLETE_ABORT))
		return refuse(KERR_PRODUCER_FENCED);
	if (is_repeated(s, who))
		return end_again(t, commits);
	if ((e = check(t, who)) != KERR_NONE)
		return refuse(e);
	if (s->state != TXN_ONGOING && who->version < 2)
		return txn_is_ending(s->state) ? end_again(t, commits) : end_none(t, who, commits);
	/* The Java client now and then sends a commit before the transaction's first batch, and a
	 * refusal is its end.  Asked to come again, it sends its batches first. */
	if (s->state != TXN_ONGOING && commits && !t->was_early)
		return (struct txn_answer){ .verdict = TXN_EARLY,
					    .error = KERR_COORDINATOR_LOAD_IN_PROGRESS };
	if (s->state != TXN_ONGOING && (commits || txn_is_ending(s->state)))
		return refuse(commits ? KERR_INVALID_TXN_STATE : KERR_PRODUCER_FENCED);
	if (runs_out && fresh_id < 0)
		return (struct txn_answer){ .verdict = TXN_NEEDS_ID };
	a = prepare(t, commits, now_ms);
	a.next.version = who->version;
	if (who->version >= 2) {
		a.next.epoch++;
		a.next.next_id = runs_out ? fresh_id : -1;
		a.producer_id = runs_out ? fresh_id : s->producer_id;
		a.epoch = runs_out ? 0 : a.next.epoch;
	}
	return a;
}

/* Its client can write no more, and leaders refuse what is still on its way. */
static struct txn_answer fence(const struct txn *t, int64_t now_ms)
{
	struct txn_answer a = prepare(t, false, now_ms);

	a.verdict = TXN_FENCE;
	a.next.epoch++;
	return a;
}

struct txn_answer txn_complete(const struct txn *t, int64_t now_ms)
{
	struct txn_status next = t->now;

	ASSERT(txn_is_ending(next.state));
	next.state = next.state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT;
	if (next.next_id >= 0) {
		next.previous_id = next.producer_id;
		next.producer_id = next.next_id;
		next.next_id = -1;
		next.epoch = 0;
	}
	return write_next(t, next, now_ms);
}

struct txn_answer txn_time_out(const struct txn *t, int64_t now_ms)
{
	if (t->now.state != TXN_ONGOING || now_ms - t->now.started_ms <= t->now.timeout_ms)
		return (struct txn_answer){ .verdict = TXN_DONE };
	MARK(txn_timed_out);
	return fence(t, now_ms);
}

struct txn_answer txn_force_abort(const struct txn *t, int64_t now_ms)
{
	ASSERT(t->now.state == TXN_ONGOING);
	return fence(t, now_ms);
}

static struct txn_answer write_next(const struct txn *t, struct txn_status next, int64_t now_ms)
{
	next.updated_ms = now_ms;
	return (struct txn_answer){ .verdict = TXN_WRITE,
				    .next = next,
				    .producer_id = next.producer_id,
				    .epoch = next.epoch,
				    .last_epoch = t->last_epoch };
}

static struct txn_answer refuse(enum kerr e)
{
	return (struct txn_answer){ .verdict = TXN_REFUSED, .error = e };
}

static struct txn_answer later(void)
{
	return (struct txn_answer){ .verdict = TXN_LATER };
}

/* ---- the state of now ------------------------------------------------------------------------ */

void txn_take(struct txn *t, const struct txn_status *next, int16_t last_epoch)
{
	t->now = *next;
	t->was_early = false;
	t->last_epoch = last_epoch;
	if (next->state != TXN_ONGOING && !txn_is_ending(next->state))
		forget_partitions(t);
}

static int compare(const struct txn_partition *p, struct str topic, int32_t number)
{
	size_t n = p->topic.n < topic.n ? p->topic.n : topic.n;
	int by_text = memcmp(p->topic.at, topic.at, n);

	if (by_text != 0)
		return by_text;
	if (p->topic.n != topic.n)
		return p->topic.n < topic.n ? -1 : 1;
	return (p->number > number) - (p->number < number);
}

static int32_t place_of(const struct txn *t, struct str topic, int32_t number)
{
	int32_t low = 0, high = t->n;

	while (low < high) {
		int32_t mid = low + (high - low) / 2;

		if (compare(&t->v[mid], topic, number) < 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

const struct txn_partition *txn_put(struct txn *t, struct str topic, int32_t number)
{
	int32_t at = place_of(t, topic, number);
	char *text;

	if (at < t->n && compare(&t->v[at], topic, number) == 0)
		return NULL;
	if (t->n == t->cap) {
		t->cap = t->cap * 2 + 4;
		t->v = mem_grow(t->v, (size_t)t->cap * sizeof(t->v[0]));
	}
	text = mem_alloc(topic.n + 1);
	memcpy(text, topic.at, topic.n);
	memmove(t->v + at + 1, t->v + at, (size_t)(t->n - at) * sizeof(t->v[0]));
	t->v[at] = (struct txn_partition){ { text, topic.n }, number };
	t->n++;
	return &t->v[at];
}

void txn_drop(struct txn *t, struct str topic, int32_t number)
{
	int32_t at = place_of(t, topic, number);

	if (at == t->n || compare(&t->v[at], topic, number) != 0)
		return;
	mem_free((void *)(uintptr_t)t->v[at].topic.at);
	t->n--;
	memmove(t->v + at, t->v + at + 1, (size_t)(t->n - at) * sizeof(t->v[0]));
}

bool txn_has(const struct txn *t, struct str topic, int32_t number)
{
	int32_t at = place_of(t, topic, number);

	return at < t->n && compare(&t->v[at], topic, number) == 0;
}

const char *txn_state_name(enum txn_state s)
{
	static const char *const names[] = { "Empty",        "Ongoing",        "PrepareCommit",
					     "PrepareAbort", "CompleteCommit", "CompleteAbort" };

	return names[s];
}
