/* site_faults.c - see site_faults.h. */
#include "tests/sim/mirror/site_faults.h"

#include "tests/sim/faults/strike.h"

#define STOP_POLL_US (300 * MS)
#define ALONE_US (3 * SECOND)

typedef void site_fault(struct site *, struct sim_node *, int64_t for_us);

static void after(struct machine *m, int64_t us, happen *fn, void *a, void *b)
{
	world_at(m->world, m->world->now_us + us, fn, a, b);
}

/* ---- processes ------------------------------------------------------------------------------- */

void site_kill(struct sim_node *n, int64_t for_us)
{
	if (!sim_node_runs(n))
		return;
	nemesis_tell(n->machine, "is killed");
	sim_node_kill(n);
	after(n->machine, for_us, nemesis_bring_up, n, NULL);
}

static void resume(void *machine, void *unused)
{
	struct machine *m = machine;

	(void)unused;
	if (m->state == MACHINE_PAUSED)
		machine_resume(m);
}

void site_pause(struct sim_node *n, int64_t for_us)
{
	if (n->machine->state != MACHINE_UP)
		return;
	nemesis_tell(n->machine, "is paused");
	machine_pause(n->machine);
	after(n->machine, for_us, resume, n->machine, NULL);
}

static void kill_node(struct site *s, struct sim_node *n, int64_t for_us)
{
	(void)s;
	site_kill(n, for_us);
}

static void pause_node(struct site *s, struct sim_node *n, int64_t for_us)
{
	(void)s;
	site_pause(n, for_us);
}

static void start_when_stopped(void *node, void *unused)
{
	struct sim_node *n = node;

	if (n->is_stopping && sim_node_runs(n))
		after(n->machine, STOP_POLL_US, start_when_stopped, n, unused);
	else
		nemesis_bring_up(n, NULL);
}

static void stop_node(struct site *s, struct sim_node *n, int64_t for_us)
{
	(void)s;
	if (n->machine->state != MACHINE_UP || n->is_stopping)
		return;
	nemesis_tell(n->machine, "is asked to stop");
	sim_node_stop(n);
	after(n->machine, for_us, start_when_stopped, n, NULL);
}

/* With min.insync.replicas=2, one broker of a site may lack what it had. */
static bool may_lose_data(const struct site *s)
{
	const struct image *im = s->cluster->decided;

	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++) {
			const struct image_partition *at =
				image_partition(image_topic_at(im, i), p);

			if (at->replicas.n < SITE_BROKERS ||
			    (s->lossy >= 0 && !image_ids_has(&at->isr, s->lossy + 1)))
				return false;
		}
	return s->lossy < 0 || image_broker(im, s->lossy + 1)->epoch > s->lossy_epoch;
}

static void cut_power(struct site *s, struct sim_node *n, int64_t for_us)
{
	if (!sim_node_runs(n) || (!n->is_controller && !may_lose_data(s)))
		return;
	if (!n->is_controller) {
		s->lossy = n->id - 1;
		s->lossy_epoch = image_broker(s->cluster->decided, n->id)->epoch;
	}
	nemesis_tell(n->machine, "loses its power");
	sim_node_power_off(n);
	after(n->machine, for_us, nemesis_bring_up, n, NULL);
}

/* ---- the network ----------------------------------------------------------------------------- */

static void heal(void *from, void *to)
{
	const struct machine *a = from, *b = to;

	a->world->route[a->id][b->id].is_cut = a->world->route[b->id][a->id].is_cut = false;
	net_heal(a->world, a->id, b->id);
	net_heal(a->world, b->id, a->id);
}

static void cut(struct machine *a, struct machine *b, int64_t for_us)
{
	if (a == b)
		return;
	a->world->route[a->id][b->id].is_cut = a->world->route[b->id][a->id].is_cut = true;
	after(a, for_us, heal, a, b);
}

static void cut_from_brokers(struct sim_node *n, struct site *s, int64_t for_us)
{
	for (int i = 0; i < SITE_BROKERS; i++)
		cut(n->machine, s->cluster->broker[i]->machine, for_us);
}

void site_cut_link(struct sites *all, int64_t for_us)
{
	story_tell(all->world, "---- the link is cut for %lld ms ----", (long long)for_us / MS);
	for (int i = 0; i < SITE_BROKERS; i++)
		cut_from_brokers(all->source->cluster->broker[i], all->copy, for_us);
}

void site_isolate(struct site *s, struct sim_node *n, int64_t for_us)
{
	story_tell(s->sites->world, "---- %s is cut off from its cluster for %lld ms ----",
		   n->machine->name, (long long)for_us / MS);
	cut_from_brokers(n, s, for_us);
	for (int i = 0; i < s->cluster->n_controllers; i++)
		cut(n->machine, s->cluster->controllers[i]->machine, for_us);
}

void site_cut_from_controllers(struct site *s, struct sim_node *n, int64_t for_us)
{
	nemesis_tell(n->machine, "is cut off from the controllers");
	for (int i = 0; i < s->cluster->n_controllers; i++)
		cut(n->machine, s->cluster->controllers[i]->machine, for_us);
}

static void cut_link(struct site *s, struct sim_node *n, int64_t for_us)
{
	(void)n;
	site_cut_link(s->sites, for_us);
}

void site_cut_from_peers(struct site *s, struct sim_node *n, int64_t for_us)
{
	nemesis_tell(n->machine, "is cut off from the other brokers");
	cut_from_brokers(n, s, for_us);
}

void site_cut_from_link(struct site *s, struct sim_node *n, int64_t for_us)
{
	nemesis_tell(n->machine, "is cut off from the other site");
	cut_from_brokers(n, s->other, for_us);
}

static void reset_link(struct site *s, struct sim_node *n, int64_t for_us)
{
	(void)for_us;
	nemesis_tell(n->machine, "loses its connections to the other site");
	for (int i = 0; i < SITE_BROKERS; i++)
		net_break(n->machine, s->other->cluster->broker[i]->machine,
			  sites_draw(s->sites, 0, 3) == 0);
}

/* ---- unclean elections ----------------------------------------------------------------------- */

static void kill_lone_leader(void *node, void *unused)
{
	(void)unused;
	site_kill(node, SITE_LOSS_US - ALONE_US);
}

void site_lose_records(struct site_log *l)
{
	struct sim_node *n;

	if (!site_log_leader(l))
		return;
	n = l->site->cluster->broker[site_log_decided(l)->leader - 1];
	nemesis_tell(n->machine, "is cut off from its followers");
	cut_from_brokers(n, l->site, ALONE_US + MS);
	after(n->machine, ALONE_US, kill_lone_leader, n, NULL);
}

static void lose_records(struct site *s, struct sim_node *n, int64_t for_us)
{
	(void)for_us;
	site_lose_records(&s->log[UNCLEAN * SITE_PARTITIONS + n->id % SITE_PARTITIONS]);
}

/* ---- by chance ------------------------------------------------------------------------------- */

static void on_fault_due(void *sites, void *unused)
{
	static site_fault *const faults[] = { kill_node,          pause_node,
					      stop_node,          cut_power,
					      site_isolate,       cut_link,
					      reset_link,         site_cut_from_controllers,
					      site_cut_from_link, lose_records };
	struct sites *all = sites;
	struct site *s = &all->site[sites_draw(all, 0, 1)];
	struct cluster *c = s->cluster;
	int64_t kind = sites_draw(all, 0, ARRAY_LEN(faults) - 1);
	int64_t node = sites_draw(all, 0, 2 * SITE_BROKERS);
	int64_t longest_ms = sites_draw(all, 0, 3) ? 2500 : 10000;

	if (all->world->now_us >= all->faults_until_us)
		return;
	if (all->fault_kinds & 1u << kind) {
		faults[kind](s,
			     node < 2 * SITE_BROKERS
				     ? c->broker[node % SITE_BROKERS]
				     : c->controllers[sites_draw(all, 0, c->n_controllers - 1)],
			     sites_draw(all, 10, longest_ms) * MS);
		all->n_faults++;
	}
	world_at(all->world, all->world->now_us + sites_draw(all, 1, 2 * all->fault_pause_us),
		 on_fault_due, all, unused);
}

void site_faults_begin(struct sites *all, int64_t for_us)
{
	if (all->world->now_us >= all->faults_until_us)
		world_at(all->world, all->world->now_us, on_fault_due, all, NULL);
	all->faults_until_us = i64_max(all->faults_until_us, all->world->now_us + for_us);
}
