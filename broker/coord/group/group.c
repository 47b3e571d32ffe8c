/* group.c - what a coordinator knows of each group, from the first that is heard of it until it is
 * forgotten. */
#include "broker/coord/group/conf.h"
#include "broker/coord/group/stalled_rebalance.h"
#include "broker/coord/group/consumer_state.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "kafka/group_record.h"

#define GROUP_RECORD_VERSION 3               /* as Kafka writes it */
#define RECORD_BYTES_MAX ((size_t)256 << 20) /* a group's record, taken apart */

static void on_wake(void *arg);

struct coord_group *coord_group(struct coord *c, struct str id)
{
	if (!c->last || !str_eq(c->last->id, id))
		c->last = strmap_find(&c->groups, id);
	return c->last;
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
	g->keyed_for = c->state == COORD_READY ? coord_topics_hash(c) : 0;
	classic_init(&g->core, g->id, &c->home->rules, c->groups.seed);
	offsets_init(&g->offsets, c->groups.seed);
	timer_init(&g->wake, on_wake, g);
	timer_init(&g->held, coord_held_look, g);
	list_init(&g->beats);
	strmap_put(&c->groups, g->id, g);
	return g;
}

/* Nothing but offsets is known of it. */
static bool is_blank(const struct coord_group *g)
{
	return !g->is_stored && classic_is_blank(&g->core) &&
	       (!g->next || consumer_is_blank(g->next));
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

void coord_group_look(struct coord_group *g)
{
	if (!g->is_gone && !g->is_waking && g->n_writes == 0 && g->offsets.n == 0 &&
	    str_null(g->loaded) && is_blank(g))
		coord_group_drop(g);
}

bool coord_group_is_empty(const struct coord_group *g)
{
	return g->core.state == CLASSIC_EMPTY && (!g->next || g->next->by_id.n == 0);
}

void coord_group_reset_core(struct coord_group *g, struct list *asks)
{
	coord_group_dismiss(g, KERR_REBALANCE_IN_PROGRESS, asks);
	classic_init(&g->core, g->id, &g->at->home->rules, g->at->groups.seed);
}

void coord_group_clear(struct coord_group *g)
{
	struct list asks;

	list_init(&asks);
	coord_group_reset_core(g, &asks);
	coord_next_dismiss(g, KERR_NOT_COORDINATOR, &asks);
	coord_next_forget(g);
	g->is_stored = false;
	g->rebalance_ms = 0;
	timer_clear(g->at->env, &g->wake);
	timer_clear(g->at->env, &g->held);
	coord_answer_all(&asks);
}

void coord_group_drop(struct coord_group *g)
{
	struct list asks;

	list_init(&asks);
	strmap_remove(&g->at->groups, g->id);
	g->at->last = NULL;
	timer_clear(g->at->env, &g->wake);
	timer_clear(g->at->env, &g->held);
	coord_group_dismiss(g, KERR_NOT_COORDINATOR, &asks);
	coord_next_dismiss(g, KERR_NOT_COORDINATOR, &asks);
	coord_next_forget(g);
	offsets_fini(&g->offsets);
	mem_free((void *)(uintptr_t)g->loaded.at);
	g->loaded = (struct str){ 0 };
	g->is_gone = true;
	if (g->n_writes == 0)
		mem_free(g);
	coord_answer_all(&asks);
}

void coord_group_unpin(struct coord_group *g)
{
	g->n_writes--;
	if (g->is_gone && g->n_writes == 0)
		mem_free(g);
	else if (!g->is_gone)
		coord_group_look(g);
}

void coord_group_restore(struct coord_group *g)
{
	struct group_record_value v;
	struct reader r;
	struct arena a;
	int16_t version;

	if (g->next)
		coord_next_restore(g);
	arena_init(&a, RECORD_BYTES_MAX);
	reader_init(&r, g->loaded.at, g->loaded.n);
	version = str_null(g->loaded) ? 0 : reader_i16(&r);
	if (str_null(g->loaded)) {
		/* only offsets */
	} else if (version < 0 || version > 4 ||
		   schema_decode(&group_record_value_schema, version, &r, &a, &v)) {
		log_warn("group", "its last rebalance cannot be read: its members join again",
			 F_STR("group", g->id));
	} else {
		classic_load(&g->core, &v, env_mono_ms(g->at->env));
		g->is_stored = true;
	}
	arena_fini(&a);
	mem_free((void *)(uintptr_t)g->loaded.at);
	g->loaded = (struct str){ 0 };
	coord_group_set_clock(g);
	coord_group_look(g);
}

/* Compared in milliseconds: the timer is up to one behind what it was asked for. */
void coord_group_set_clock(struct coord_group *g)
{
	int64_t wake_ms = g->next ? g->next->wake_ms : g->core.wake_ms;

	if (wake_ms != INT64_MAX && (!g->wake.set || wake_ms + 1 < g->wake.at_us / 1000))
		timer_after_ms(g->at->env, &g->wake, i64_max(wake_ms - env_mono_ms(g->at->env), 0));
}

static void on_wake(void *arg)
{
	struct coord_group *g = arg;

	if (g->next)
		coord_next_tick(g);
	else
		(void)coord_group_step(g, &(struct classic_event){ .kind = CLASSIC_EV_TICK });
}

void coord_group_record(struct coord_group *g)
{
	struct group_record_value v;
	struct arena a;

	arena_init(&a, RECORD_BYTES_MAX);
	classic_save(&g->core, &a, &v);
	coord_add(g->at, RECORD_GROUP, &group_record_key_schema,
		  &(struct group_record_key){ .group = g->id }, GROUP_RECORD_VERSION,
		  &group_record_value_schema, &v);
	arena_fini(&a);
}
