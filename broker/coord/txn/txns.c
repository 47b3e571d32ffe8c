/* txns.c - the transaction coordinator: handles one request at a time for each id.
 *
 *   coord_txn_ask -> asks -> turn: decide -> write -> written -> answer, turn
 *                                                     or, decided: markers -> ended -> write */
#include "broker/coord/txn/txns_priv.h"

#include "broker/coord/txn/marker_channel.h"
#include "broker/coord/txn/orphan_resolver.h"
#include "broker/coord/txn/verifier.h"
#include "broker/shard/partition/discard.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/base/mark.h"

#define PATIENCE_MS 5000 /* of a question, while another one is worked on */
#define IN_LINE_MS 50    /* an id that stands still for longer holds no others up */
#define AGAIN_MS 100     /* a record that could not be written */
#define LOOK_MS 1000     /* for transactions that are open for too long */
#define EXPIRED_MAX 1000 /* at a look: their records go out in one batch */

static struct txn_answer decide(const struct coord_txn *, const struct txn_question *);
static void add_with_those_behind(struct coord_txn *, const struct txn_question *);
static void write_next(struct coord_txn *, const struct txn_answer *, struct coord_request *);
static void go_on(void *arg);
static void on_look(void *arg);

/* ---- ids ------------------------------------------------------------------------------------- */

struct coord_txn *coord_txn_make(struct coord *c, struct str id)
{
	struct coord_txn *t = strmap_find(&txns_of(c)->by_id, id);

	if (t)
		return t;
	t = mem_alloc(size_max(sizeof(*t), offsetof(struct coord_txn, text) + id.n));
	memcpy(t->text, id.at, id.n);
	t->text_n = (uint32_t)id.n;
	t->at = c;
	t->work = NULL;
	txn_begin(&t->core);
	txn_history_reset(&t->history, &t->core.now);
	strmap_put(&txns_of(c)->by_id, coord_txn_id(t), t);
	return t;
}

void coord_txn_forget(struct coord_txn *t)
{
	strmap_remove(&txns_of(t->at)->by_id, coord_txn_id(t));
	txn_history_fini(&t->history);
	txn_fini(&t->core);
	mem_free(t);
}

static struct txn_work *work_of(struct coord_txn *t)
{
	if (t->work)
		return t->work;
	t->work = mem_alloc(sizeof(*t->work));
	*t->work = (struct txn_work){ .of = t };
	list_init(&t->work->open);
	list_init(&t->work->asks);
	timer_init(&t->work->again, go_on, t);
	return t->work;
}

static void rest(struct coord_txn *t)
{
	struct txn_work *w = t->work;

	if (!w || w->is_writing || w->is_turning || w->ending || w->again.set ||
	    !list_empty(&w->asks) || t->core.now.state == TXN_ONGOING)
		return;
	list_remove(&w->open);
	mem_free(w);
	t->work = NULL;
	if (t->core.now.producer_id < 0)
		coord_txn_forget(t); /* it has no record */
}

/* ---- questions ------------------------------------------------------------------------------- */

/* Clients take a refusal for final.  Who was deposed and does not know it would refuse what its
 * successor has begun: so it is told when the same state, written once more, is committed.  Of
 * an id that it does not know that is a tombstone. */
static void refuse(struct coord_txn *t, struct txn_answer *d, struct coord_request *a)
{
	static const char *const wants[] = { [TXN_ASK_INIT] = "InitProducerId",
					     [TXN_ASK_ADD] = "AddPartitionsToTxn",
					     [TXN_ASK_VERIFY] = "Produce",
					     [TXN_ASK_END] = "EndTxn" };
	const struct txn_question *q = a->in;

	log_info("txn", "a producer is refused", F_STR("id", coord_txn_id(t)),
		 F_Z("wants", wants[q->kind]), F_Z("why", kerr_text(d->error)),
		 F_I64("its_epoch", q->kind == TXN_ASK_INIT ? q->init.epoch : q->who.epoch),
		 F_I64("epoch", t->core.now.epoch),
		 F_Z("state", txn_state_name(t->core.now.state)));
	t->work->buries = t->core.now.producer_id < 0;
	d->next = t->core.now;
	d->last_epoch = t->core.last_epoch;
	write_next(t, d, a);
}

static void fill(struct txn_question *q, const struct txn_answer *d)
{
	q->needs_id = d->verdict == TXN_NEEDS_ID;
	q->error = d->error;
	q->producer_id = d->producer_id;
	q->epoch = d->epoch;
}

static void note_start(struct coord_txn *t, const struct txn_question *q)
{
	if (q->is_from_leader && q->n > 0)
		txn_history_note_start(&t->history,
				       &(struct txn_position){ q->topic_id, q->who.producer_id,
							       q->n == 1 ? q->log_end : -1,
							       q->v[0].number, q->who.epoch });
}

/* One record serves all verifications that wait. */
static void save_starts(struct coord_txn *t, struct txn_answer *d, struct coord_request *a)
{
	LIST_FOR (behind, &t->work->asks, struct coord_request, node) {
		const struct txn_question *q = behind->in;

		if (!q->is_from_leader || decide(t, q).verdict != TXN_DONE)
			break;
		note_start(t, q);
	}
	d->next = t->core.now;
	d->last_epoch = t->core.last_epoch;
	write_next(t, d, a);
}

/* The new number counts only when the transaction ends, so that a retry gets the old one too. */
static void track_group_epochs(struct coord_txn *t, struct txn_question *q)
{
	if (q->swaps_epochs)
		t->next_group_epochs = q->group_epochs;
	if (q->kind == TXN_ASK_END || (q->kind == TXN_ASK_INIT && q->swaps_epochs))
		t->group_epochs = t->next_group_epochs;
	if (q->swaps_epochs)
		q->group_epochs = t->group_epochs;
	q->swaps_epochs = false;
}

/* False: this question waits. */
static bool step(struct coord_txn *t, struct coord_request *a, struct list *answered)
{
	struct txn_question *q = a->out;
	struct txn_answer d = decide(t, q);

	if (d.verdict == TXN_LATER)
		return false;
	if (d.verdict == TXN_FENCE) {
		log_info("txn",
			 "aborting an open transaction, because a new producer uses its "
			 "transactional id",
			 F_STR("id", coord_txn_id(t)),
			 F_I64("producer_id", t->core.now.producer_id));
		write_next(t, &d, NULL);
		return false;
	}
	list_remove(&a->node);
	timer_clear(t->at->env, &a->patience);
	if (d.verdict == TXN_REFUSED) {
		refuse(t, &d, a);
		return false;
	}
	track_group_epochs(t, q);
	note_start(t, q);
	if (d.verdict == TXN_DONE && q->is_from_leader && t->history.is_unsaved) {
		save_starts(t, &d, a);
		return false;
	}
	if (d.verdict == TXN_WRITE) {
		if (q->kind == TXN_ASK_ADD)
			add_with_those_behind(t, q);
		write_next(t, &d, a);
		return false;
	}
	if (d.verdict == TXN_EARLY) {
		log_info("txn",
			 "a commit arrived before any record of its transaction; the producer must "
			 "retry",
			 F_STR("id", coord_txn_id(t)));
		t->core.was_early = true;
	}
	fill(q, &d);
	list_push_back(answered, &a->node);
	return true;
}

/* Answers may bring the next question in here before they return: they leave at the end. */
static void turn(struct coord_txn *t)
{
	struct txn_work *w = work_of(t);
	struct list answered;
	struct coord_request *a;

	if (w->is_turning)
		return;
	w->is_turning = true;
	list_init(&answered);
	while (!w->is_writing && !w->ending && !w->again.set &&
	       (a = LIST_FIRST(&w->asks, struct coord_request, node)) && step(t, a, &answered))
		;
	w->is_turning = false;
	rest(t);
	coord_respond_all(&answered, KERR_NONE);
}

/* What it waits for may take as long as a partition is without a leader. */
static void out_of_patience(void *arg)
{
	struct coord_request *a = arg;

	MARK(txn_question_out_of_patience);
	list_remove(&a->node);
	rest(strmap_find(&txns_of(a->at)->by_id, a->group));
	((struct txn_question *)a->out)->error = KERR_CONCURRENT_TRANSACTIONS;
	coord_respond(a, KERR_NONE);
}

/* A leader may know a partition earlier than this broker.  markers.c would take it for deleted and
 * write no marker, which leaves the transaction open there. */
static bool knows_partitions(const struct coord *c, const struct txn_question *q)
{
	for (int32_t i = 0; i < q->n; i++) {
		const struct image_topic *t = image_topic_named(c->p->shard->image, q->v[i].topic);

		if (!t || q->v[i].number >= t->n_partitions ||
		    (q->n == 1 && !uuid_is_zero(q->topic_id) && !uuid_eq(q->topic_id, t->id)))
			return false;
	}
	return true;
}

void coord_txn_ask(struct coord *c, struct coord_request *a)
{
	const struct txn_question *q = a->in;
	struct coord_txn *t;
	int64_t in_line_ms;

	a->at = c;
	if (q->is_from_leader && !knows_partitions(c, q)) {
		((struct txn_question *)a->out)->error =
			KERR_CONCURRENT_TRANSACTIONS; /* retriable */
		coord_respond(a, KERR_NONE);
		return;
	}
	t = coord_txn_make(c, a->group);
	in_line_ms = work_of(t)->written_ms + IN_LINE_MS - env_mono_ms(c->env);
	timer_init(&a->patience, out_of_patience, a);
	timer_after_ms(c->env, &a->patience, q->is_in_line ? i64_max(in_line_ms, 0) : PATIENCE_MS);
	list_push_back(&work_of(t)->asks, &a->node);
	turn(t);
}

static bool has_all(const struct txn *t, const struct txn_question *q)
{
	for (int32_t i = 0; i < q->n; i++)
		if (!txn_has(t, q->v[i].topic, q->v[i].number))
			return false;
	return true;
}

static struct txn_answer decide(const struct coord_txn *t, const struct txn_question *q)
{
	int64_t now_ms = env_wall_ms(t->at->env);

	switch (q->kind) {
	case TXN_ASK_INIT: return txn_init_producer(&t->core, &q->init, now_ms);
	case TXN_ASK_ADD: return txn_add(&t->core, &q->who, has_all(&t->core, q), now_ms);
	case TXN_ASK_VERIFY: return txn_verify(&t->core, &q->who, has_all(&t->core, q));
	case TXN_ASK_END: return txn_end(&t->core, &q->who, q->commits, q->fresh_id, now_ms);
	}
	UNREACHABLE();
}

/* ---- records --------------------------------------------------------------------------------- */

/* Into the core at once, so that the record has them; nobody decides by it before the record is
 * committed, and out again if it is not. */
static void add(struct coord_txn *t, const struct txn_question *q)
{
	struct txn_work *w = t->work;

	w->added = mem_grow(w->added, sizeof(w->added[0]) * (size_t)(w->n_added + q->n) + 1);
	for (int32_t i = 0; i < q->n; i++) {
		const struct txn_partition *p = txn_put(&t->core, q->v[i].topic, q->v[i].number);
		if (p)
			w->added[w->n_added++] = *p;
	}
}

/* Each leader of a transaction's partitions asks for its own.  One record serves all that wait:
 * they find theirs there when it is their turn. */
static void add_with_those_behind(struct coord_txn *t, const struct txn_question *q)
{
	add(t, q);
	LIST_FOR (a, &t->work->asks, struct coord_request, node) {
		const struct txn_question *next = a->in;

		if (next->kind != TXN_ASK_ADD || next->who.producer_id != q->who.producer_id ||
		    next->who.epoch != q->who.epoch || next->who.version != q->who.version)
			break;
		add(t, next);
	}
}

/* It is decided: every partition is told. */
static void end(struct coord_txn *t)
{
	(void)work_of(t);
	coord_txn_end(t);
}

static void take(struct coord_txn *t, enum kerr e)
{
	struct txn_work *w = t->work;
	bool was_ending = txn_is_ending(t->core.now.state);

	for (int32_t i = 0; i < w->n_added && e != KERR_NONE; i++)
		txn_drop(&t->core, w->added[i].topic, w->added[i].number);
	mem_free(w->added);
	w->added = NULL;
	w->n_added = 0;
	if (e == KERR_NONE)
		txn_take(&t->core, &w->next.next, w->next.last_epoch);
	list_remove(&w->open);
	if (t->core.now.state == TXN_ONGOING)
		list_push_back(&txns_of(t->at)->open, &w->open);
	if (t->at->state == COORD_READY && txn_is_ending(t->core.now.state) && !was_ending)
		end(t);
}

/* An error: the record is not in the log, or this coordinator is one no more. */
static void written(struct coord_write *write, enum kerr e)
{
	struct txn_work *w = CONTAINER_OF(write, struct txn_work, write);
	struct coord_txn *t = w->of;
	struct coord_request *a = w->asking;
	bool is_gone = w->buries && e == KERR_NONE;

	w->is_writing = w->buries = false;
	t->history.is_unsaved &= e != KERR_NONE;
	w->asking = NULL;
	if (a) {
		fill(a->out, &w->next);
		if (e != KERR_NONE)
			((struct txn_question *)a->out)->error = e;
	}
	if (is_gone)
		txn_begin(&t->core);
	else
		take(t, e);
	if (t->at->state == COORD_READY && e != KERR_NONE)
		timer_after_ms(t->at->env, &w->again, AGAIN_MS);
	if (t->at->state == COORD_READY)
		turn(t); /* it may be gone afterwards */
	if (a)
		coord_respond(a, KERR_NONE);
}

/* It may be committed yet; who asked hears that nobody knows, and asks again. */
static void late(struct coord_write *write)
{
	struct txn_work *w = CONTAINER_OF(write, struct txn_work, write);
	struct coord_request *a = w->asking;

	w->asking = NULL;
	if (!a)
		return;
	((struct txn_question *)a->out)->error = KERR_COORDINATOR_NOT_AVAILABLE;
	coord_respond(a, KERR_NONE);
}

static void write_next(struct coord_txn *t, const struct txn_answer *next, struct coord_request *a)
{
	struct txn_work *w = work_of(t);

	/* A timeout may write during the pause after a failed write, and so ends that pause. */
	timer_clear(t->at->env, &w->again);
	w->next = *next;
	w->asking = a;
	w->is_writing = true;
	w->written_ms = env_mono_ms(t->at->env);
	w->write = (struct coord_write){ .done = written, .late = late };
	if (w->buries)
		coord_txn_bury(t);
	else
		coord_txn_record(t, next);
	coord_write(t->at, &w->write);
}

/* Where the next transaction waits, its first record goes along with the last of this one.  Should
 * both be lost, another coordinator sends markers once more that end nothing. */
static void complete(struct coord_txn *t)
{
	const struct coord_request *a = LIST_FIRST(&t->work->asks, struct coord_request, node);
	struct txn_answer next = txn_complete(&t->core, env_wall_ms(t->at->env));
	struct shard *s = t->at->p->shard;

	txn_history_note_end(
		&t->history, &t->core, s->image,
		i64_max(s->dynamic.trash_retention_ms, s->retention.v[RETENTION_TXN_ID_MS]));
	if (!a || ((const struct txn_question *)a->in)->kind != TXN_ASK_ADD) {
		write_next(t, &next, NULL);
		return;
	}
	coord_txn_record(t, &next);
	txn_take(&t->core, &next.next, next.last_epoch);
	turn(t);
	ASSERT(t->work->is_writing);
}

/* After a record that could not be written. */
static void go_on(void *arg)
{
	struct coord_txn *t = arg;

	if (txn_is_ending(t->core.now.state) && !t->work->ending)
		complete(t);
	else
		turn(t);
}

void coord_txn_ended(struct coord_txn *t)
{
	struct counts *counts = &t->at->p->shard->counts;

	metric_add(t->core.now.state == TXN_PREPARE_COMMIT ? &counts->txns_committed
							   : &counts->txns_aborted,
		   1);
	complete(t);
}

/* ---- with the leadership --------------------------------------------------------------------- */

/* All that was read back is committed: what was decided is carried out. */
static void start(struct coord *c)
{
	struct coord_txn **v = mem_alloc(sizeof(*v) * (txns_of(c)->by_id.n + 1));
	uint32_t n = 0;

	STRMAP_FOR (slot, &txns_of(c)->by_id)
		v[n++] = slot->value;
	for (uint32_t i = 0; i < n; i++) {
		if (v[i]->core.now.state == TXN_ONGOING)
			list_push_back(&txns_of(c)->open, &work_of(v[i])->open);
		else if (txn_is_ending(v[i]->core.now.state))
			end(v[i]);
	}
	mem_free(v);
	timer_init(&txns_of(c)->check, on_look, c);
	timer_after_ms(c->env, &txns_of(c)->check, LOOK_MS);
}

/* Every write has been told by now. */
static void close_coord(struct coord *c)
{
	struct strmap all = txns_of(c)->by_id;
	struct list asks;

	timer_clear(c->env, &txns_of(c)->check);
	list_init(&asks);
	strmap_init(&txns_of(c)->by_id, all.seed);
	STRMAP_FOR (slot, &all) {
		struct coord_txn *t = slot->value;
		struct txn_work *w = t->work;
		struct coord_request *a;

		while (w && (a = LIST_FIRST(&w->asks, struct coord_request, node))) {
			list_remove(&a->node);
			timer_clear(c->env, &a->patience);
			list_push_back(&asks, &a->node);
		}
		if (w) {
			coord_txn_end_stop(t);
			timer_clear(c->env, &w->again);
			list_remove(&w->open);
		}
		mem_free(w);
		txn_history_fini(&t->history);
		txn_fini(&t->core);
		mem_free(t);
	}
	strmap_fini(&all);
	coord_respond_all(&asks, KERR_NOT_COORDINATOR);
}

static void open_coord(struct coord *c)
{
	strmap_init(&txns_of(c)->by_id, prng_u64(&c->env->prng));
	list_init(&txns_of(c)->open);
}

static void *open_shard(struct shard *s)
{
	struct txn_shard *all = mem_alloc(sizeof(*all));

	all->shard = s;
	all->connections = connections_new(s, "txn", CONNECTIONS_SILENCE_MS);
	all->channels = marker_channels_new(s->env, all->connections);
	all->verifier = verifier_new(s, all->connections);
	s->txn_verifier = verifier_ops(all->verifier);
	s->txn_verifier->orphans = orphan_resolver_new(s);
	return all;
}

static void close_shard(void *shared)
{
	struct txn_shard *all = shared;

	orphan_resolver_free(all->shard->txn_verifier->orphans);
	all->shard->txn_verifier = NULL;
	connections_free(all->connections);
	marker_channels_free(all->channels);
	verifier_free(all->verifier);
	mem_free(all);
}

static int32_t get_replicas(const struct broker_conf *conf)
{
	return conf->txn_replicas;
}

const struct coord_kind txn_coord_kind = {
	.topic = TXN_TOPIC_NAME,
	.data_bytes = sizeof(struct txn_coord),
	.waits_for_commit = true,
	.replicas = get_replicas,
	.open_shard = open_shard,
	.close_shard = close_shard,
	.open = open_coord,
	.replay = coord_txn_replay,
	.start = start,
	.close = close_coord,
};

/* ---- now and then ---------------------------------------------------------------------------- */

/* The time by which a transaction's timeout is judged.  How long this coordinator has seen it open
 * holds by any clock: so a wrong one, here or at its start, neither aborts it early nor lets it
 * block readers for good. */
static int64_t time_for_timeout(struct coord *c, struct txn_work *w)
{
	int64_t started_ms = w->of->core.now.started_ms, at_least_ms;

	if (w->seen_start_ms != started_ms) {
		w->seen_start_ms = started_ms;
		w->seen_ms = env_mono_ms(c->env);
	}
	at_least_ms = started_ms + (env_mono_ms(c->env) - w->seen_ms);
	return discard_is_allowed(c->p, DISCARD_EXPIRED) ? i64_max(at_least_ms, env_wall_ms(c->env))
							 : at_least_ms;
}

static void look_for_expired(struct coord *c)
{
	int64_t before_ms = env_wall_ms(c->env) - c->p->shard->retention.v[RETENTION_TXN_ID_MS];
	int n = 0;

	txns_of(c)->next_expiry_ms =
		env_mono_ms(c->env) + c->p->shard->broker->conf->txn_id_check_ms;
	STRMAP_FOR (slot, &txns_of(c)->by_id) {
		struct coord_txn *t = slot->value;
		if (t->work || t->core.now.updated_ms > before_ms)
			continue;
		if (n++ == EXPIRED_MAX) {
			txns_of(c)->next_expiry_ms = 0; /* the others with the next look */
			return;
		}
		work_of(t)->buries = true;
		write_next(t, &(struct txn_answer){ .next = t->core.now }, NULL);
	}
}

void coord_txn_abort_ambiguous(struct coord_txn *t)
{
	struct txn_answer d = txn_force_abort(&t->core, env_wall_ms(t->at->env));

	if (work_of(t)->is_writing)
		return;
	log_warn("txn",
		 "an open transaction is aborted: a shortened log has records that may belong "
		 "to it or to an aborted one",
		 F_STR("id", coord_txn_id(t)), F_I64("producer_id", t->core.now.producer_id));
	write_next(t, &d, NULL);
}

/* A client that died in the middle holds readers up for its timeout, and no longer. */
static void on_look(void *arg)
{
	struct coord *c = arg;

	LIST_FOR (w, &txns_of(c)->open, struct txn_work, open) {
		struct txn_answer d = txn_time_out(&w->of->core, time_for_timeout(c, w));
		if (d.verdict != TXN_FENCE || w->is_writing)
			continue;
		if (coord_has_large_batch(c)) { /* all together might never fit a batch */
			timer_after_ms(c->env, &txns_of(c)->check, AGAIN_MS);
			return;
		}
		log_warn("txn", "a transaction was open for longer than its timeout and is aborted",
			 F_STR("id", coord_txn_id(w->of)),
			 F_I64("timeout_ms", w->of->core.now.timeout_ms),
			 F_I64("producer_id", w->of->core.now.producer_id));
		metric_add(&c->p->shard->counts.txns_timed_out, 1);
		write_next(w->of, &d, NULL);
	}
	if (env_mono_ms(c->env) >= txns_of(c)->next_expiry_ms &&
	    discard_is_allowed(c->p, DISCARD_EXPIRED))
		look_for_expired(c);
	timer_after_ms(c->env, &txns_of(c)->check, LOOK_MS);
}
