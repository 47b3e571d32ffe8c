/* downgrade.c - see downgrade.h. */
#include "broker/coord/group/downgrade.h"

#include "broker/coord/group/consumer_type.h"
#include "broker/core/group/consumer_record.h"

struct downgrade {
	struct coord_write write;
	struct list node; /* in coord_group.failed_downgrades */
	struct coord_group *group;
	struct consumer_group *state;
};

static void free_downgrade(struct downgrade *d)
{
	consumer_group_free(d->state);
	mem_free(d);
}

/* is_stored keeps the group, and makes a new consumer group begin with the classic tombstone,
 * which brings the retry.  That deletes keys of the new group too, so all of it must follow. */
static void end_write(struct coord_write *w, enum kerr e)
{
	struct downgrade *d = CONTAINER_OF(w, struct downgrade, write);
	struct coord_group *g = d->group;

	if (e == KERR_NONE || g->is_gone) {
		free_downgrade(d);
	} else {
		list_push_back(&g->failed_downgrades, &d->node);
		g->is_stored = g->is_unsaved = true;
		if (consumer_of(g))
			consumer_not_saved(g->state);
	}
	coord_group_unpin(g);
}

static void add_tombstone(void *coord, int16_t type, const struct schema *key_schema,
			  const void *key, const struct schema *value_schema, const void *value)
{
	coord_add(coord, type, key_schema, key, 0, value_schema, value);
}

static void start_write(struct downgrade *d)
{
	consumer_bury(d->state, &(struct consumer_writer){ add_tombstone, d->group->at });
	d->group->n_writes++;
	coord_write(d->group->at, &d->write);
}

void coord_downgrade_write(struct coord_group *g, struct consumer_group *state)
{
	struct downgrade *d = mem_alloc(sizeof(*d));

	*d = (struct downgrade){ .write = { .done = end_write }, .group = g, .state = state };
	start_write(d);
}

void coord_downgrade_retry(struct coord_group *g)
{
	LIST_FOR (d, &g->failed_downgrades, struct downgrade, node) {
		list_remove(&d->node);
		start_write(d);
	}
}

void coord_downgrade_close(struct coord_group *g)
{
	LIST_FOR (d, &g->failed_downgrades, struct downgrade, node) {
		list_remove(&d->node);
		free_downgrade(d);
	}
}
