/* txn_verify.c - one line of waiting batches for each producer that begins a transaction. */
#include "broker/shard/serve/txn_verify.h"

#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/serve/txn_orphans.h"
#include "common/base/mark.h"

struct gate { /* freed with the answer to its question */
	struct txn_verify_request question;
	struct list node;    /* of the partition */
	struct partition *p; /* NULL: closed */
	struct list line;    /* struct txn_verify_waiter, in the order in which they came */
	bool is_stale;       /* the producer's transaction was ended meanwhile */
	int64_t asked_ms;
	size_t id_n, id_cap;
	char *id; /* the transactional id */
	char topic[256];
};

static bool needs_no_question(const struct partition *, const struct producer_append *);
static struct gate *find(const struct partition *, int64_t producer_id);
static struct gate *make(struct partition *, int64_t producer_id);
static void ask(struct gate *);
static void answered(struct txn_verify_request *, enum kerr);
static void pass_line(struct gate *, enum kerr);
static void gone(struct gate *);

/* Also while a line passes: its responses may bring the connection's next request here, whose epoch
 * and verdict can be other ones. */
bool txn_verify_holds(const struct partition *p, const struct producer_append *by)
{
	if (txn_orphans_block(p, by->id))
		return true;
	return p->shard->txn_verifier && (find(p, by->id) || !needs_no_question(p, by));
}

void txn_verify_wait(struct partition *p, int64_t producer_id, struct txn_verify_waiter *w)
{
	struct gate *g = find(p, producer_id);

	if (txn_orphans_block(p, producer_id)) {
		w->pass(w, KERR_COORDINATOR_LOAD_IN_PROGRESS);
		return;
	}
	if (g) {
		list_push_back(&g->line, &w->node);
		return;
	}
	g = make(p, producer_id);
	list_push_back(&g->line, &w->node);
	ask(g);
}

/* Verified with an earlier batch; or it will not be appended whatever the answer is. */
static bool needs_no_question(const struct partition *p, const struct producer_append *by)
{
	const struct producer_entry *e = producers_find(&p->producers, by->id);
	struct producer_batch was;

	if (!e)
		return false;
	return (e->txn_first_offset >= 0 && e->epoch == by->epoch) || by->epoch < e->epoch ||
	       producers_check(&p->producers, by, &was) == PRODUCER_DUPLICATE;
}

static struct gate *find(const struct partition *p, int64_t producer_id)
{
	LIST_FOR (g, &p->gates, struct gate, node)
		if (g->question.producer_id == producer_id)
			return g;
	return NULL;
}

static struct gate *make(struct partition *p, int64_t producer_id)
{
	struct gate *g = mem_alloc(sizeof(*g));

	*g = (struct gate){ .p = p };
	g->question.producer_id = producer_id;
	list_init(&g->line);
	list_push_back(&p->gates, &g->node);
	memcpy(g->topic, p->topic.at, size_min(p->topic.n, sizeof(g->topic)));
	return g;
}

/* The request that the id came with may be answered before this question is. */
static void ask(struct gate *g)
{
	const struct txn_verify_waiter *w = LIST_FIRST(&g->line, struct txn_verify_waiter, node);
	struct str id = w->transactional_id;
	struct txn_verifier *keeper = g->p->shard->txn_verifier;

	if (id.n > g->id_cap) {
		g->id = mem_grow(g->id, id.n);
		g->id_cap = id.n;
	}
	if (id.n > 0)
		memcpy(g->id, id.at, id.n);
	g->id_n = id.n;
	g->is_stale = false;
	g->asked_ms = env_mono_ms(g->p->shard->env);
	g->question =
		(struct txn_verify_request){ .transactional_id = { g->id ? g->id : "", g->id_n },
					     .topic = { g->topic, g->p->topic.n },
					     .topic_id = g->p->topic_id,
					     .partition = g->p->number,
					     .log_end = g->p->replica.log_end,
					     .producer_id = g->question.producer_id,
					     .producer_epoch = w->epoch,
					     .adds = w->adds,
					     .answered = answered };
	keeper->ask(keeper, &g->question);
}

static void answered(struct txn_verify_request *q, enum kerr e)
{
	struct gate *g = CONTAINER_OF(q, struct gate, question);

	if (g->p && g->is_stale && e == KERR_NONE) {
		MARK(transaction_ended_at_the_gate);
		ask(g);
		return;
	}
	if (g->p)
		pass_line(g, e);
	if (g->p && !list_empty(&g->line))
		ask(g); /* for another epoch, or after a marker */
	else
		gone(g);
}

/* Without the coordinators' topic, the client cannot have begun a transaction. */
static bool is_coordinator_at_fault(const struct gate *g, enum kerr e)
{
	return (e == KERR_COORDINATOR_NOT_AVAILABLE || e == KERR_NOT_COORDINATOR ||
		e == KERR_COORDINATOR_LOAD_IN_PROGRESS) &&
	       image_topic_named(g->p->shard->image, STR("__transaction_state"));
}

/* An append may fail, and with it the partition be let go: then txn_verify_close has emptied the
 * line. */
static void pass_line(struct gate *g, enum kerr e)
{
	int16_t epoch = g->question.producer_epoch;
	struct txn_verify_waiter *w;

	if (is_coordinator_at_fault(g, e))
		suspects_note_failure(
			g->p, (struct outage){ OUTAGE_UNVERIFIED, .since_ms = g->asked_ms });
	while ((w = LIST_FIRST(&g->line, struct txn_verify_waiter, node)) && w->epoch == epoch &&
	       (e != KERR_NONE || !g->is_stale)) {
		list_remove(&w->node);
		w->pass(w, e);
	}
}

static void gone(struct gate *g)
{
	list_remove(&g->node);
	mem_free(g->id);
	mem_free(g);
}

void txn_verify_recheck(struct partition *p, int64_t producer_id)
{
	struct gate *g = find(p, producer_id);

	p->n_rechecks++;
	if (g)
		g->is_stale = true;
}

/* The questions are on their way still, and free what is left. */
void txn_verify_close(struct partition *p, enum kerr e)
{
	struct gate *g;

	while ((g = LIST_FIRST(&p->gates, struct gate, node))) {
		struct txn_verify_waiter *w;
		list_remove(&g->node);
		g->p = NULL;
		while ((w = LIST_FIRST(&g->line, struct txn_verify_waiter, node))) {
			list_remove(&w->node);
			w->pass(w, e);
		}
	}
}
