/* clocks.c - see clocks.h. */
#include "controller/server/clocks.h"

#include "controller/server/link.h"

#define COMPARE_EVERY_MS 100 /* while there is a majority; otherwise with every heartbeat */

struct tally_of_clocks {
	Weir__NodeClock *v; /* offset_ms: to this controller's monotonic clock */
	int32_t n, n_nodes;
};

static void note_clock(struct node *n, struct peer_clock *c, bool has_clock, int64_t wall_ms)
{
	c->is_heard = true;
	c->heard_ms = env_mono_ms(n->env);
	if (has_clock)
		clock_reading_note(&c->reading, wall_ms, c->heard_ms);
	else
		c->reading = (struct clock_reading){ 0 };
}

static struct peer_clock *find_controller(struct node *n, int32_t id)
{
	for (size_t i = 0; i < ARRAY_LEN(n->clocks.controllers); i++)
		if (n->clocks.controllers[i].is_heard && n->clocks.controllers[i].id == id)
			return &n->clocks.controllers[i];
	return NULL;
}

/* A new controller takes the place of the one that has been silent longest. */
void clocks_note_controller(void *node, const Weir__RaftMessage *m)
{
	struct node *n = node;
	struct peer_clock *all = n->clocks.controllers, *c = find_controller(n, m->from);

	if (c == NULL) {
		c = all;
		for (size_t i = 1; i < ARRAY_LEN(n->clocks.controllers) && c->is_heard; i++)
			if (!all[i].is_heard || all[i].heard_ms < c->heard_ms)
				c = &all[i];
		*c = (struct peer_clock){ .id = m->from };
	}
	note_clock(n, c, m->has_wall_ms, m->wall_ms);
}

void clocks_note_broker(struct node *n, struct peer_clock *c, const Weir__Heartbeat *m)
{
	note_clock(n, c, m->has_wall_ms, m->wall_ms);
}

static void add_clock(struct tally_of_clocks *t, int32_t id, bool is_controller, int64_t offset_ms)
{
	Weir__NodeClock *c = &t->v[t->n++];

	weir__node_clock__init(c);
	c->id = id;
	c->is_controller = is_controller;
	c->offset_ms = offset_ms;
	t->n_nodes++;
}

static void add_peer(struct node *n, struct tally_of_clocks *t, int32_t id, bool is_controller,
		     const struct peer_clock *c)
{
	int64_t silence_ms = n->options->session_timeout_ms + 2 * n->options->quorum.election_ms;

	if (c == NULL || !c->is_heard || env_mono_ms(n->env) - c->heard_ms > silence_ms)
		t->n_nodes++;
	else if (c->reading.is_known)
		add_clock(t, id, is_controller, c->reading.offset_ms);
}

/* Finds the majority anew.  The caller frees the tally's array. */
static struct tally_of_clocks compare_clocks(struct node *n)
{
	const struct image *im = n->stable;
	size_t cap = (size_t)(im->n_voters + im->n_brokers + 1);
	struct tally_of_clocks t = { .v = mem_alloc(cap * sizeof(*t.v)) };
	int64_t *offsets_ms = mem_alloc(cap * sizeof(*offsets_ms)), now_ms = env_mono_ms(n->env);

	add_clock(&t, n->options->id, true, env_machine_wall_ms(n->env) - now_ms);
	for (int32_t i = 0; i < im->n_voters; i++)
		if (im->voters[i].id != n->options->id)
			add_peer(n, &t, im->voters[i].id, true,
				 find_controller(n, im->voters[i].id));
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct link *l = link_of(n, im->brokers[i]->id);

		add_peer(n, &t, im->brokers[i]->id, false,
			 l != NULL && l->session != NULL ? &l->clock : NULL);
	}
	for (int32_t i = 0; i < t.n; i++)
		offsets_ms[i] = t.v[i].offset_ms;
	n->clocks.majority =
		clock_find_majority(offsets_ms, t.n, t.n_nodes, n->options->clock_tolerance_ms);
	n->clocks.compared_ms = now_ms;
	env_set_cluster_time(n->env, n->clocks.majority.offset_ms,
			     n->clocks.majority.is_confirmed ? n->options->clock_tolerance_ms : 0);
	mem_free(offsets_ms);
	return t;
}

void clocks_tell_time(struct node *n, Weir__ClusterTime *m)
{
	int64_t now_ms = env_mono_ms(n->env);

	if (!n->clocks.majority.is_confirmed || now_ms - n->clocks.compared_ms >= COMPARE_EVERY_MS)
		mem_free(compare_clocks(n).v);
	weir__cluster_time__init(m);
	m->wall_ms = now_ms + n->clocks.majority.offset_ms;
	m->is_confirmed = n->clocks.majority.is_confirmed;
	m->tolerance_ms = n->options->clock_tolerance_ms;
	if (m->is_confirmed)
		n->clocks.confirmed = n->clocks.majority;
}

int64_t clocks_estimate_time(struct node *n)
{
	Weir__ClusterTime time;

	clocks_tell_time(n, &time);
	if (n->clocks.confirmed.is_confirmed)
		return env_mono_ms(n->env) + n->clocks.confirmed.offset_ms;
	return i64_max(time.wall_ms, env_wall_ms(n->env));
}

bool clocks_await_majority(struct node *n)
{
	if (n->clocks.awaited_until_ms == 0)
		n->clocks.awaited_until_ms = env_mono_ms(n->env) + n->options->session_timeout_ms;
	return !n->clocks.confirmed.is_confirmed &&
	       env_mono_ms(n->env) < n->clocks.awaited_until_ms;
}

Weir__ClusterClocks *clocks_describe(struct node *n, struct arena *mem)
{
	struct tally_of_clocks t;
	Weir__ClusterClocks *m;

	if (!n->is_active)
		return NULL;
	t = compare_clocks(n);
	m = arena_must(mem, sizeof(*m));
	weir__cluster_clocks__init(m);
	m->is_confirmed = n->clocks.majority.is_confirmed;
	m->tolerance_ms = n->options->clock_tolerance_ms;
	m->n_nodes = (size_t)t.n;
	m->nodes = arena_must(mem, m->n_nodes * sizeof(*m->nodes));
	for (int32_t i = 0; i < t.n; i++) {
		m->nodes[i] = arena_must(mem, sizeof(t.v[i]));
		*m->nodes[i] = t.v[i];
		m->nodes[i]->offset_ms -= n->clocks.majority.offset_ms;
	}
	mem_free(t.v);
	return m;
}

void clocks_forget(struct node *n)
{
	n->clocks.majority = (struct clock_majority){ 0 };
	n->clocks.awaited_until_ms = 0;
	env_set_cluster_time(n->env, 0, 0);
}
