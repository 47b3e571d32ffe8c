/* group.c - creates, finds and frees the groups of a coordinator, whatever their type. */
#include "broker/coord/group/group.h"

#include "broker/coord/group/conf.h"
#include "broker/coord/group/stalled_rebalance.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"

static void on_wake(void *arg)
{
	struct coord_group *g = arg;

	g->type->on_timer(g);
}

struct coord_group *coord_group(struct coord *c, struct str id)
{
	if (!groups_of(c)->last || !str_eq(groups_of(c)->last->id, id))
		groups_of(c)->last = strmap_find(&groups_of(c)->by_id, id);
	return groups_of(c)->last;
}

struct coord_group *coord_group_make(struct coord *c, struct str id)
{
	struct coord_group *g = coord_group(c, id);

	if (g)
		return g;
	g = mem_alloc(sizeof(*g) + id.n + 1);
	memcpy(g->text, id.at, id.n);
	g->id = (struct str){ g->text, id.n };
	g->at = c;
	g->type = group_shard_of(c)->types[0];
	g->keyed_for = c->state == COORD_READY ? coord_topics_version(c) : 0;
	classic_init(&g->classic, g->id, &group_shard_of(c)->rules, groups_of(c)->by_id.seed);
	offsets_init(&g->offsets, groups_of(c)->by_id.seed);
	timer_init(&g->wake, on_wake, g);
	timer_init(&g->stall, coord_stall_check, g);
	list_init(&g->parked);
	list_init(&g->failed_downgrades);
	strmap_put(&groups_of(c)->by_id, g->id, g);
	return g;
}

/* Nothing but offsets is known of it. */
static bool is_blank(const struct coord_group *g)
{
	return !g->is_stored && g->type->is_blank(g);
}

bool coord_group_is_hidden(const struct coord_group *g)
{
	return g->offsets.n > 0 && is_blank(g) &&
	       !offsets_have_topic(&g->offsets, g->at->p->shard->image);
}

struct coord_group *coord_group_visible(struct coord *c, struct str id)
{
	struct coord_group *g = coord_group(c, id);

	return g && !coord_group_is_hidden(g) ? g : NULL;
}

bool coord_group_is_uncommitted(const struct coord_group *g)
{
	return (g->n_writes > 0 || coord_is_taking_over(g->at)) && coord_is_behind(g->at);
}

void coord_group_drop_if_unused(struct coord_group *g)
{
	if (!g->is_gone && !g->is_waking && g->n_writes == 0 && g->offsets.n == 0 &&
	    str_null(g->loaded) && is_blank(g))
		coord_group_drop(g);
}

static void close_types(struct coord_group *g, struct list *failed)
{
	list_init(failed);
	for (const struct group_type *const *t = group_shard_of(g->at)->types; *t; t++)
		(*t)->close(g, failed);
	timer_clear(g->at->env, &g->wake);
	timer_clear(g->at->env, &g->stall);
}

void coord_group_clear(struct coord_group *g)
{
	struct list asks;

	close_types(g, &asks);
	g->is_stored = g->is_unsaved = false;
	g->rebalance_ms = 0;
	coord_respond_all(&asks, KERR_NONE);
}

void coord_group_drop(struct coord_group *g)
{
	struct list asks;

	strmap_remove(&groups_of(g->at)->by_id, g->id);
	groups_of(g->at)->last = NULL;
	close_types(g, &asks);
	offsets_fini(&g->offsets);
	mem_free((void *)(uintptr_t)g->loaded.at);
	g->loaded = (struct str){ 0 };
	g->is_gone = true;
	if (g->n_writes == 0)
		mem_free(g);
	coord_respond_all(&asks, KERR_NONE);
}

void coord_group_unpin(struct coord_group *g)
{
	g->n_writes--;
	if (g->is_gone && g->n_writes == 0)
		mem_free(g);
	else if (!g->is_gone)
		coord_group_drop_if_unused(g);
}

/* Compared in milliseconds: the timer is up to one behind what it was asked for. */
void coord_group_set_clock(struct coord_group *g)
{
	int64_t wake_ms = g->type->get_wake_ms(g);

	if (wake_ms != INT64_MAX && (!g->wake.set || wake_ms + 1 < g->wake.at_us / 1000))
		timer_after_ms(g->at->env, &g->wake, i64_max(wake_ms - env_mono_ms(g->at->env), 0));
}
