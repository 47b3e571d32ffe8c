#include "tests/sim/scenes/lib/scene_txn.h"

#include <stdio.h>

#include "broker/coord/coord_priv.h"
#include "broker/shard/partition/partition.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/workload/txn_client.h"

#define TIMEOUT_MS 20000

static struct txn_client *writer(const struct stage *s, int who)
{
	char name[16];

	snprintf(name, sizeof(name), "w%d", who - W0);
	return txn_client_find(s->cluster, name);
}

struct machine *stage_writer(const struct stage *s, int who)
{
	return writer(s, who)->client.machine;
}

/* ---- writers --------------------------------------------------------------------------------- */

void open_txns(struct stage *s, const struct writing *how)
{
	struct cluster *c = s->cluster;

	(void)cluster_offsets_topic(c, 1, s->topic->min_isr);
	(void)cluster_txns_topic(c, 1, s->topic->min_isr);
	c->has_true_clocks = true;
	s->writing = how->generation == 1 ? 1 : 2;
	(void)sim_id_new(c, how->moves, (int32_t)(how->timeout_ms ? how->timeout_ms : TIMEOUT_MS));
	(void)committed_reader_new(c, "committed", false);
	writer_comes(s);
	wait_txn_committed(s);
}

void writer_comes(struct stage *s)
{
	(void)txn_client_new(s->cluster, s->cluster->txn_id[0], s->writing);
}

static void tell(struct stage *s, int who, const char *what)
{
	story_tell(s->cluster->world, "---- W%d %s ----", who - W0, what);
}

void writer_dies(struct stage *s, int who)
{
	tell(s, who, "dies");
	txn_client_kill(writer(s, who));
}

void writer_returns(struct stage *s, int who)
{
	tell(s, who, "is back");
	txn_client_start(writer(s, who));
}

void writer_dozes(struct stage *s, int who)
{
	tell(s, who, "stands still");
	machine_pause(stage_writer(s, who));
}

void writer_goes_on(struct stage *s, int who)
{
	tell(s, who, "goes on");
	machine_resume(stage_writer(s, who));
}

static bool knows_coordinator(const struct stage *s, const char *unused)
{
	(void)unused;
	return writer(s, (int)s->asked)->coordinator >= 0;
}

void wait_before_init(struct stage *s, int name)
{
	s->asked = name;
	writer(s, name)->client.patience_us = INT64_C(60000000);
	stage_wait(s, knows_coordinator, "", "a producer to find its coordinator");
}

static bool has_response(const struct stage *s, const char *unused)
{
	(void)unused;
	return !writer(s, (int)s->asked)->is_asking;
}

void wait_init_response(struct stage *s, int name)
{
	s->asked = name;
	stage_wait(s, has_response, "", "a response to InitProducerId");
}

/* ---- transactions ---------------------------------------------------------------------------- */

static bool is_at_work(const struct stage *s, const char *unused)
{
	const struct txn_client *w = writer(s, W0);
	bool has_sent = w->is_asking;

	(void)unused;
	for (int i = 0; i < w->n_parcels; i++)
		has_sent |= w->parcel[i].is_in_flight;
	return w->txn >= s->asked && has_sent;
}

void wait_in_txn(struct stage *s, int64_t after_us)
{
	s->asked = s->cluster->txn_id[0]->n;
	stage_wait(s, is_at_work, "", "a transaction to begin");
	world_run(s->cluster->world, after_us);
}

static bool is_committing(const struct stage *s, const char *unused)
{
	const struct txn_client *w = writer(s, W0);

	(void)unused;
	return w->txn >= s->asked && w->step == STEP_END && w->commits && w->is_asking;
}

void wait_committing(struct stage *s)
{
	s->asked = s->cluster->txn_id[0]->n;
	stage_wait(s, is_committing, "", "a commit to be asked for");
}

static bool has_committed(const struct stage *s, const char *unused)
{
	const struct sim_id *id = s->cluster->txn_id[0];

	(void)unused;
	for (int i = (int)s->asked; i < id->n; i++)
		if (id->v[i].fate == FATE_COMMITTED)
			return true;
	return false;
}

void wait_txn_committed(struct stage *s)
{
	s->asked = s->cluster->txn_id[0]->n;
	stage_wait(s, has_committed, "", "a transaction to be committed");
}

/* ---- its coordinator ------------------------------------------------------------------------- */

static const struct image_partition *home(const struct stage *s)
{
	return cluster_decided(s->cluster, &s->cluster->topic[s->cluster->n_topics - 1], 0);
}

static bool is_coordinated(const struct stage *s, const char *unused)
{
	const struct sim_topic *t = &s->cluster->topic[s->cluster->n_topics - 1];
	const struct image_partition *d = home(s);
	const struct partition *p;

	(void)unused;
	if (!d || d->leader < 1 || !cluster_leads(s->cluster, d->leader - 1, t, 0))
		return false;
	p = cluster_replica(s->cluster, d->leader - 1, t, 0);
	return p->coord && ((const struct coord *)p->coord)->state == COORD_READY;
}

int txn_coordinator(struct stage *s)
{
	stage_wait(s, is_coordinated, "", "a coordinator of transactions");
	return home(s)->leader - 1;
}

static bool is_on(const struct stage *s, const char *unused)
{
	const struct image_partition *d = home(s);

	(void)unused;
	return d && d->replicas.n == s->asked && d->isr.n == s->asked;
}

void wait_txns_on(struct stage *s, int n_brokers)
{
	s->asked = n_brokers;
	stage_wait(s, is_on, "", "replicas of __transaction_state");
}

void expect_all_stable(struct stage *s)
{
	for (int i = 0; i < s->topic->n_partitions; i++) {
		const struct partition *p = cluster_replica(s->cluster, leader(s), s->topic, i);

		expect(s, p && partition_last_stable(p) == p->replica.high_watermark,
		       "all that is committed to be stable");
	}
}

/* ---- the end --------------------------------------------------------------------------------- */

static bool are_done(const struct stage *s, const char *unused)
{
	char why[160];

	(void)unused;
	for (int i = 0; i < s->cluster->n_clients; i++)
		if (!s->cluster->client[i]->is_idle(s->cluster->client[i]->arg, why, sizeof(why)))
			return false;
	return true;
}

void close_txns(struct stage *s)
{
	s->cluster->is_quiet = true;
	wait_whole(s);
	stage_wait(s, are_done, "", "all transactions to be decided");
	(void)committed_reader_new(s->cluster, "last", true);
	stage_wait(s, are_done, "", "all that is committed to be read");
	sim_txns_check_end(s->cluster);
}
