/* placer_lead.c - who is first of each partition, its preferred leader: as many partitions for one
 * broker as for another, as far as their replicas allow it.
 *
 *   1. an open first place goes to the one of the partition's brokers that is first least often
 *   2. one that is first twice more often than another of the partition changes places with it
 *   3. two brokers that share no partition even out through others:  1 -> 2 in one, 2 -> 3 in
 *      another
 *
 * Nothing is copied for any of it: replicas only change their order. */
#include "common/meta/placement/placer_priv.h"

struct chains {                        /* by seat, but for next_row */
	int32_t *first_row, *next_row; /* partitions that the seat is first of; -1: no more */
	int32_t *via_row, *via_seat;   /* how the search came there */
	int32_t *queue;
	bool *is_seen;
};

static struct seat *least_of(struct placer *, const struct placer_row *, int32_t from);
static bool hand_over(struct placer *, bool also_uneven_topics);
static void put_first(struct placer_row *, int32_t id);
static void chains_init(struct placer *, struct chains *);
static bool hand_along(struct placer *, struct chains *);
static int32_t search(struct placer *, struct chains *, int32_t from);

void placer_lead(struct placer *p)
{
	struct chains c;

	for (int32_t i = 0; i < p->n_rows; i++) {
		struct placer_row *r = &p->rows[i];
		struct seat *first;

		placer_enter(p, i);
		if (r->is_led)
			continue;
		if ((first = least_of(p, r, 0)) == NULL)
			first = seat_of(p, r->replicas.v[0]);
		put_first(r, first->id);
		r->is_led = true;
		first->leads.all++;
		first->leads.topic++;
	}
	while (hand_over(p, false))
		;
	while (hand_over(p, true))
		;
	chains_init(p, &c);
	while (hand_along(p, &c))
		;
}

/* Of those that can lead, from this place on; NULL: none. */
static struct seat *least_of(struct placer *p, const struct placer_row *r, int32_t from)
{
	struct seat *best = NULL;
	int32_t ties = 1;

	for (int32_t k = from; k < r->replicas.n; k++) {
		struct seat *s = seat_of(p, r->replicas.v[k]);
		int32_t d;

		if (s == NULL || !s->can_lead)
			continue;
		d = best == NULL ? -1 : tally_cmp(&s->leads, &best->leads);
		ties = d < 0 ? 1 : ties + (d == 0);
		if (d < 0 || (d == 0 && prng_below(&p->prng, (uint64_t)ties) == 0))
			best = s;
	}
	return best;
}

/* The first replica of some partitions is none of our business. */
static struct seat *first_of(const struct placer *p, const struct placer_row *r)
{
	struct seat *s = seat_of(p, r->replicas.v[0]);

	return s != NULL && (r->is_new & 1 || r->has_lost_first || (p->may_move && s->gives))
		       ? s
		       : NULL;
}

static void put_first(struct placer_row *r, int32_t id)
{
	int32_t k = 0;

	while (r->replicas.v[k] != id)
		k++;
	r->replicas.v[k] = r->replicas.v[0];
	r->replicas.v[0] = id;
}

static bool hand_over(struct placer *p, bool also_uneven_topics)
{
	bool any = false;

	for (int32_t i = 0; i < p->n_rows; i++) {
		struct placer_row *r = &p->rows[i];
		struct seat *from = first_of(p, r), *to;

		placer_enter(p, i);
		if (from == NULL || (to = least_of(p, r, 1)) == NULL ||
		    from->leads.all - to->leads.all < 2 ||
		    (!also_uneven_topics && from->leads.topic - to->leads.topic < 2))
			continue;
		put_first(r, to->id);
		from->leads.all--;
		from->leads.topic--;
		to->leads.all++;
		to->leads.topic++;
		any = true;
	}
	return any;
}

/* ---- chains ---------------------------------------------------------------------------------- */

static void chains_init(struct placer *p, struct chains *c)
{
	size_t n = ((size_t)p->n_seats + 1) * sizeof(int32_t);

	c->first_row = arena_must(p->arena, n);
	c->via_row = arena_must(p->arena, n);
	c->via_seat = arena_must(p->arena, n);
	c->queue = arena_must(p->arena, n);
	c->is_seen = arena_must(p->arena, (size_t)p->n_seats + 1);
	c->next_row = arena_must(p->arena, ((size_t)p->n_rows + 1) * sizeof(int32_t));
}

/* Those that are first most often begin.  Whom a search in vain has met need not be searched from:
 * they reach no one else, and have no more to give. */
static bool hand_along(struct placer *p, struct chains *c)
{
	for (int32_t i = 0; i < p->n_seats; i++) {
		c->first_row[i] = -1;
		c->is_seen[i] = false;
	}
	for (int32_t i = 0; i < p->n_rows; i++) {
		const struct seat *s = first_of(p, &p->rows[i]);

		if (s != NULL) {
			c->next_row[i] = c->first_row[s - p->seats];
			c->first_row[s - p->seats] = i;
		}
	}
	for (;;) {
		int32_t from = -1, to;

		for (int32_t i = 0; i < p->n_seats; i++)
			if (!c->is_seen[i] && c->first_row[i] >= 0 &&
			    (from < 0 || p->seats[i].leads.all > p->seats[from].leads.all))
				from = i;
		if (from < 0)
			return false;
		if ((to = search(p, c, from)) < 0)
			continue;
		p->seats[from].leads.all--;
		p->seats[to].leads.all++;
		for (; to != from; to = c->via_seat[to])
			put_first(&p->rows[c->via_row[to]], p->seats[to].id);
		return true;
	}
}

/* Breadth first, so that few partitions change; somebody who is first two times less often. */
static int32_t search(struct placer *p, struct chains *c, int32_t from)
{
	int32_t n = 0;

	c->queue[n++] = from;
	c->is_seen[from] = true;
	for (int32_t at = 0; at < n; at++)
		for (int32_t i = c->first_row[c->queue[at]]; i >= 0; i = c->next_row[i])
			for (int32_t k = 1; k < p->rows[i].replicas.n; k++) {
				const struct seat *s = seat_of(p, p->rows[i].replicas.v[k]);
				int32_t to = s != NULL ? (int32_t)(s - p->seats) : from;

				if (c->is_seen[to] || !s->can_lead)
					continue;
				c->is_seen[to] = true;
				c->via_row[to] = i;
				c->via_seat[to] = c->queue[at];
				c->queue[n++] = to;
				if (p->seats[from].leads.all - s->leads.all >= 2)
					return to;
			}
	return -1;
}
