#include "tests/sim/workload/txn_client.h"

#include <stdio.h>

#include "broker/coord/coord.h"
#include "tests/sim/check/rules.h"

#define REST_MS 4000
#define PAUSE_MS 100
#define ABORT_ODDS 4 /* one transaction in so many */

static void on_start(void *writer, void *unused);
static void on_pulse(void *writer);
static void on_news(void *writer);
static bool is_idle(const void *writer, char *why, size_t cap);
static void begin(struct txn_client *);
static void begin_anew(struct txn_client *, int64_t ms);

static struct prng *chance(struct txn_client *w)
{
	return &w->client.env->prng;
}

/* ---- the process ---------------------------------------------------------------------------- */

struct client *txn_client_new(struct cluster *c, struct sim_id *id, int generation)
{
	struct txn_client *w = mem_alloc(sizeof(*w));
	char name[16];
	int n = 0;

	while (txn_client_find(c, (snprintf(name, sizeof(name), "w%d", n), name)))
		n++;
	w->id = id;
	w->generation = generation;
	client_init(&w->client, c, name);
	w->client.produce_version = generation == 1 ? 3 + (int)prng_below(chance(w), 9)
						    : 12 + (int)prng_below(chance(w), 2);
	w->client.on_news = on_news;
	w->client.arg = w;
	w->client.is_idle = is_idle;
	machine_kill(w->client.machine);
	txn_client_start(w);
	return &w->client;
}

struct txn_client *txn_client_find(const struct cluster *c, const char *name)
{
	for (int i = 0; i < c->n_clients; i++)
		if (c->client[i]->is_idle == is_idle &&
		    strcmp(c->client[i]->machine->name, name) == 0)
			return CONTAINER_OF(c->client[i], struct txn_client, client);
	return NULL;
}

void txn_client_start(struct txn_client *w)
{
	if (machine_runs(w->client.machine))
		return;
	if (w->step == STEP_INIT && w->is_asking && w->coordinator >= 0 && w->producer_id < 0) {
		w->id->n_open--;
		w->id->n_lost++;
	}
	machine_start(w->client.machine);
	client_forget(&w->client);
	w->client.patience_us = ASK_TIMEOUT_US;
	w->coordinator = w->group = -1;
	w->is_asking = w->is_settled = w->is_doubtful = w->is_fresh = false;
	w->producer_id = w->txn = -1;
	w->n_parcels = 0;
	w->round++;
	w->step = STEP_RESTS;
	timer_init(&w->pulse, on_pulse, w);
	actor_do(&w->client.machine->actor[0], on_start, w, NULL);
}

static void on_start(void *arg, void *unused)
{
	struct txn_client *w = arg;

	(void)unused;
	client_start(&w->client);
	txn_client_later(w, (int64_t)prng_below(chance(w), REST_MS));
}

void txn_client_kill(struct txn_client *w)
{
	if (machine_runs(w->client.machine))
		machine_kill(w->client.machine);
}

static bool is_idle(const void *arg, char *why, size_t cap)
{
	const struct txn_client *w = arg;

	if (!w->is_settled)
		snprintf(why, cap, "%s is at step %d of transaction %d of %s",
			 w->client.machine->name, w->step, w->txn, w->id->name);
	return w->is_settled;
}

void txn_client_tell(const struct txn_client *w, const char *what)
{
	story_tell(w->client.cluster->world,
		   "%-4s TXN  %s %s: producer %lld epoch %d transaction %d, tape at %lld",
		   w->client.machine->name, w->id->name, what, (long long)w->producer_id, w->epoch,
		   w->txn, (long long)w->place);
}

/* ---- steps ---------------------------------------------------------------------------------- */

void txn_client_later(struct txn_client *w, int64_t ms)
{
	timer_after_ms(w->client.env, &w->pulse, ms);
}

void txn_client_go(struct txn_client *w, enum txn_step step)
{
	w->step = step;
	txn_client_later(w, 0);
}

static void on_pulse(void *arg)
{
	struct txn_client *w = arg;

	if (w->is_asking || w->is_settled)
		return;
	if (w->step == STEP_RESTS)
		txn_client_go(w, STEP_INIT);
	else if (w->step == STEP_BEGIN)
		begin(w);
	else if (w->step == STEP_SEND)
		txn_client_send(w);
	else
		txn_client_ask_step(w);
}

static void on_news(void *arg)
{
	struct txn_client *w = arg;

	if (w->step == STEP_SEND)
		txn_client_send(w);
}

/* Returns the last leader epoch in which the coordinator's log may have lost records. */
static int32_t get_loss_epoch(const struct txn_client *w)
{
	const struct image_topic *t =
		image_topic_named(w->client.cluster->decided, STR("__transaction_state"));
	const struct image_partition *p =
		t ? image_partition(t, coord_partition_of(str_of(w->id->name), t)) : NULL;

	return p ? i32_max(p->loss_epoch, p->unverified_epoch) : 0;
}

static void begin(struct txn_client *w)
{
	if (w->client.cluster->is_quiet && w->is_fresh) {
		w->is_settled = true;
		w->step = STEP_RESTS;
		return;
	}
	if (w->client.cluster->is_quiet)
		w->producer_id = -1; /* as somebody new, who finds the outcome */
	if (w->client.cluster->is_quiet || w->is_doubtful) {
		txn_client_go(w, STEP_INIT);
		return;
	}
	w->is_fresh = false;
	w->txn = sim_txn_begin(w->id, w->place);
	w->round++;
	w->loss_epoch = get_loss_epoch(w);
	w->begun_us = env_mono_us(w->client.env);
	w->commits = !prng_chance(chance(w), 1, ABORT_ODDS);
	w->is_hasty = !w->commits && prng_chance(chance(w), 1, 2);
	w->had_successor = false;
	txn_client_fill(w);
	txn_client_tell(w, w->commits ? "begins" : "begins, to abort");
	w->step = w->generation == 1 ? STEP_ADD : STEP_SEND;
	if (w->is_hasty && prng_chance(chance(w), 1, 4))
		w->step = STEP_END; /* nobody has heard of it */
	txn_client_later(w, (int64_t)prng_below(chance(w), PAUSE_MS));
}

/* Its id is another's now, or it does not know what became of it. */
static void begin_anew(struct txn_client *w, int64_t ms)
{
	txn_client_tell(w, "is given up");
	if (w->txn >= 0 && w->id->v[w->txn].fate == FATE_OPEN)
		sim_txn_aborted(w->id, w->txn);
	w->txn = -1;
	w->n_parcels = 0;
	w->round++;
	w->producer_id = -1;
	w->is_doubtful = false;
	w->step = STEP_RESTS;
	txn_client_later(w, ms);
}

/* ---- refusals ------------------------------------------------------------------------------- */

bool txn_client_has_successor(const struct txn_client *w)
{
	return sim_id_has_newer(w->id, w->producer_id, w->epoch);
}

bool txn_client_is_last(const struct txn_client *w)
{
	return w->id->n_asked == w->asked_n && !txn_client_has_successor(w);
}

/* 61 */
static void check_sent_away(const struct txn_client *w, int16_t code, const char *what)
{
	int64_t open_us = env_mono_us(w->client.env) - w->begun_us;
	bool is_in_time = w->txn < 0 || open_us < (int64_t)w->id->timeout_ms * 1000;

	/* In the first generation, a coordinator that may have lost records cannot tell the open
	 * transaction from an aborted one of the same epoch, and must abort it. */
	if (w->generation == 1 && w->txn >= 0 && get_loss_epoch(w) > w->loss_epoch)
		return;
	if (txn_client_is_last(w) && w->id->n_open + w->id->n_lost == 0 &&
	    w->id->n_failed == w->failed_n && is_in_time && w->client.cluster->has_true_clocks)
		rule_broken(61, "%s: %s refuses %s: %s", w->id->name, what, w->client.machine->name,
			    kerr_text(code));
}

bool txn_client_is_refused(struct txn_client *w, enum err e, int16_t code, const char *what)
{
	if (!e && code == KERR_NONE)
		return false;
	w->is_doubtful |= e && w->generation == 1;
	switch (e ? KERR_NOT_COORDINATOR : code) {
	case KERR_NOT_COORDINATOR:
	case KERR_COORDINATOR_NOT_AVAILABLE:
		w->coordinator = w->group = -1;
		txn_client_later(w, e ? 0 : RETRY_MS);
		break;
	case KERR_COORDINATOR_LOAD_IN_PROGRESS:
	case KERR_CONCURRENT_TRANSACTIONS:
	case KERR_UNKNOWN_TOPIC_ID:
	case KERR_UNKNOWN_TOPIC_OR_PARTITION: txn_client_later(w, RETRY_MS); break;
	case KERR_PRODUCER_FENCED:
	case KERR_INVALID_PRODUCER_EPOCH:
	case KERR_INVALID_PRODUCER_ID_MAPPING:
	case KERR_INVALID_TXN_STATE:
	case KERR_TRANSACTION_ABORTABLE:
		check_sent_away(w, code, what);
		begin_anew(w, (int64_t)prng_below(chance(w), REST_MS));
		break;
	default:
		story_fail(EXIT_SAFETY, "%s refuses a transactional producer: %s", what,
			   kerr_text(code));
	}
	return true;
}
