/* rollback.c - see rollback.h.
 *
 *   rollback_strike -> for_us -> try_restore, until the cluster is ready for it
 *                   -> one: await_catch_up;  all: REFUSED_US -> recover_all
 *
 * From try_restore on no other fault begins: a restore together with the loss of the brokers'
 * memory, or of a second controller, may lose metadata for good. */
#include "tests/sim/faults/rollback.h"

#include "controller/server/quorum/quorum_priv.h"
#include "controller/server/recover.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/workload/voters.h"

#define POLL_US 50000
#define POLLS_MAX 100
#define REFUSED_US 2500000
#define WHY_BYTES 512

static struct node *node_of(const struct cluster *c, int controller)
{
	const struct controller_boot *b = c->controllers[controller]->controller;

	return b ? b->node : NULL;
}

struct controller_copy rollback_copy(struct cluster *c, int controller, bool is_stopped)
{
	struct sim_node *n = c->controllers[controller];
	const struct node *node = node_of(c, controller);
	struct controller_copy copy = { NULL, mlog_end(node->log),
					node->options->quorum.directory };

	nemesis_tell(n->machine, is_stopped ? "is killed and copied" : "is copied while it runs");
	if (is_stopped)
		sim_node_kill(n);
	copy.disk = disk_copy(n->machine->disk);
	if (is_stopped)
		sim_node_start(n);
	return copy;
}

void rollback_restore(struct cluster *c, int controller, struct controller_copy copy,
		      bool is_forked)
{
	struct sim_node *n = c->controllers[controller];
	struct witness *w = &c->witness[controller];

	nemesis_tell(n->machine, "is restored from its copy");
	if (sim_node_runs(n))
		sim_node_kill(n);
	disk_restore(n->machine->disk, copy.disk);
	disk_free(copy.disk);
	w->promised_term = 0;
	w->voted.id = -1;
	w->is_forked = is_forked;
}

/* ---- the operator ---------------------------------------------------------------------------- */

static void apply_record(void *image, const Weir__MetadataRecord *m)
{
	enum err e = image_apply(image, m);

	ASSERT(!e);
}

/* Through records, as over the network: recovery changes rows that a clone would share. */
static struct image *copy_image(const struct image *from)
{
	struct image *im = image_new();

	image_dump(from, apply_record, im);
	im->offset = from->offset;
	return im;
}

static void recover_first(void *cluster, void *source)
{
	struct cluster *c = cluster;
	struct sim_node *n = c->controllers[0];
	const struct broker *from = source;
	char why[WHY_BYTES] = "";
	struct recover r;

	if (recover_open(&n->machine->actor[0].env, n->resolved->dir, &r, why, sizeof(why)))
		story_fail(EXIT_SAFETY, "the restored directory cannot be recovered: %s", why);
	for (int i = 0; i < c->n_brokers; i++) {
		const struct broker *b = &c->broker[i]->broker->broker;
		const struct image *im = b->shards[0]->image;

		r.seen = history_position_max(r.seen,
					      im ? history_position_of(im) : b->seen_at_start);
	}
	if (from)
		recover_replace(&r, copy_image(from->shards[0]->image), from->cluster_id);
	if (recover_write(&r, why, sizeof(why)))
		story_fail(EXIT_SAFETY, "the recovery fails: %s", why);
	image_put(c->folded);
	c->folded = copy_image(r.image);
	recover_close(&r);
}

void rollback_recover(struct cluster *c, int broker)
{
	struct sim_node *first = c->controllers[0];

	nemesis_tell(first->machine, broker < 0 ? "is recovered, and the loss accepted"
						: "is recovered from the brokers");
	for (int i = 0; i < c->n_controllers; i++) {
		if (sim_node_runs(c->controllers[i]))
			sim_node_kill(c->controllers[i]);
		if (i > 0)
			voters_wipe(c, c->controllers[i]);
		c->witness[i].is_forked = false;
	}
	machine_start(first->machine);
	actor_run(&first->machine->actor[0], recover_first, c,
		  broker < 0 ? NULL : &c->broker[broker]->broker->broker);
	machine_kill(first->machine);
	image_put(c->decided); /* epochs jump: the step is no decision of a controller */
	c->decided = NULL;
	check_from(c, c->folded);
	for (int i = 0; i < c->n_controllers; i++)
		sim_node_start(c->controllers[i]);
}

/* ---- the fault ------------------------------------------------------------------------------- */

struct rollback {
	struct nemesis *nemesis;
	int from, to; /* the controllers that are copied */
	struct controller_copy copies[SIM_CONTROLLERS_MAX];
	int n_polls;
};

static bool is_undisturbed(const struct sim_node *n)
{
	return n->machine->state == MACHINE_UP && !n->is_stopping &&
	       disk_is_sound(n->machine->disk);
}

static bool is_all(const struct rollback *r)
{
	return r->to - r->from == r->nemesis->cluster->n_controllers;
}

/* Every controller votes and has every committed record, in the active one's term. */
static bool is_quorum_whole(const struct cluster *c)
{
	const struct sim_node *active = cluster_active(c);
	char why[WHY_BYTES];

	for (int i = 0; active && i < c->n_controllers; i++)
		if (!is_undisturbed(c->controllers[i]) ||
		    node_of(c, i)->stable->offset != c->n_decrees ||
		    quorum_term(node_of(c, i)->quorum) !=
			    quorum_term(active->controller->node->quorum))
			return false;
	return active && voters_are_whole(c, why, sizeof(why));
}

static bool do_brokers_know_all(const struct cluster *c)
{
	for (int i = 0; i < c->n_brokers; i++) {
		const struct image *im = is_undisturbed(c->broker[i])
						 ? c->broker[i]->broker->broker.shards[0]->image
						 : NULL;

		if (!im || im->offset != c->n_decrees)
			return false;
	}
	return true;
}

/* A broker that lacks a log directory is restarted when the directory returns. */
static bool will_a_broker_keep_running(const struct cluster *c)
{
	for (int i = 0; i < c->n_brokers; i++)
		if (!c->broker[i]->unplugged)
			return true;
	return false;
}

static bool is_ready_for_restore(const struct rollback *r)
{
	const struct cluster *c = r->nemesis->cluster;

	return is_quorum_whole(c) &&
	       (!is_all(r) || (do_brokers_know_all(c) && will_a_broker_keep_running(c)));
}

static void finish(struct rollback *r)
{
	for (int i = r->from; i < r->to; i++)
		if (r->copies[i].disk)
			disk_free(r->copies[i].disk);
	r->nemesis->is_suspended = r->nemesis->has_rollback = false;
	mem_free(r);
}

static void call_after(struct rollback *r, int64_t us, happen *fn)
{
	struct world *w = r->nemesis->cluster->world;

	world_at(w, w->now_us + us, fn, r, NULL);
}

/* If it never does, the run fails at its end, where all controllers must have the whole log. */
static void await_catch_up(void *arg, void *unused)
{
	struct rollback *r = arg;

	(void)unused;
	if (r->nemesis->is_over || is_quorum_whole(r->nemesis->cluster))
		finish(r);
	else
		call_after(r, POLL_US, await_catch_up);
}

/* Once in a run: the checks tell leader epochs apart only up to SIM_EPOCHS_MAX. */
static void recover_all(void *arg, void *unused)
{
	struct rollback *r = arg;
	struct nemesis *n = r->nemesis;

	(void)unused;
	for (int i = 0; i < n->cluster->n_brokers; i++)
		if (!n->cluster->broker[i]->broker) {
			call_after(r, POLL_US, recover_all);
			return;
		}
	for (int i = 0; i < n->cluster->n_brokers; i++)
		if (n->cluster->broker[i]->broker->broker.shards[0]->image) {
			rollback_recover(n->cluster, i);
			finish(r);
			n->has_rollback = true;
			return;
		}
	story_fail(EXIT_SAFETY, "no broker has kept its metadata beside restored controllers");
}

/* False: a disk was replaced since.  *has_changed: something was committed since. */
static bool do_copies_fit(const struct rollback *r, bool *has_changed)
{
	const struct cluster *c = r->nemesis->cluster;

	*has_changed = true;
	for (int i = r->from; i < r->to; i++) {
		if (!uuid_eq(r->copies[i].directory, c->witness[i].self.directory))
			return false;
		*has_changed &= c->n_decrees > r->copies[i].log_end;
	}
	return true;
}

static void try_restore(void *arg, void *unused)
{
	struct rollback *r = arg;
	struct cluster *c = r->nemesis->cluster;
	bool has_changed, is_ready = is_ready_for_restore(r);

	(void)unused;
	if (r->nemesis->is_over || r->n_polls++ == POLLS_MAX || !do_copies_fit(r, &has_changed)) {
		finish(r);
		return;
	}
	r->nemesis->is_suspended = true;
	if (c->world->bucket)
		c->world->bucket->writes_to_crash = 0;
	if (is_ready && !has_changed) { /* a new term is a change */
		struct sim_node *active = cluster_active(c);

		sim_node_kill(active);
		sim_node_start(active);
	}
	if (!is_ready || !has_changed) {
		call_after(r, POLL_US, try_restore);
		return;
	}
	for (int i = r->from; i < r->to; i++) {
		rollback_restore(c, i, r->copies[i], is_all(r));
		r->copies[i].disk = NULL;
	}
	for (int i = r->from; i < r->to; i++)
		sim_node_start(c->controllers[i]);
	call_after(r, is_all(r) ? REFUSED_US : POLL_US, is_all(r) ? recover_all : await_catch_up);
}

bool rollback_strike(struct strike *k)
{
	struct cluster *c = k->nemesis->cluster;
	struct rollback plan = { .nemesis = k->nemesis, .to = c->n_controllers }, *r;

	if (!k->node || !k->node->is_controller || k->nemesis->has_rollback)
		return false;
	/* Of two voters neither can be spared. */
	if (!(k->fault->n & ROLLBACK_ALL) && c->n_controllers > 2) {
		plan.from = k->node->id - c->controllers[0]->id;
		plan.to = plan.from + 1;
	}
	for (int i = plan.from; i < plan.to; i++)
		if (!is_undisturbed(c->controllers[i]) || node_of(c, i)->stable->n_voters == 0)
			return false;
	r = mem_alloc(sizeof(*r));
	*r = plan;
	for (int i = r->from; i < r->to; i++)
		r->copies[i] = rollback_copy(c, i, k->fault->n & ROLLBACK_STOPPED);
	k->nemesis->has_rollback = true;
	nemesis_after(k, try_restore, r, NULL);
	return true;
}
