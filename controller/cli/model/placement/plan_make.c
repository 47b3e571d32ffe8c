/* plan_make.c - plans made from an image: onto brokers, off a broker, more or fewer replicas, even.
 *
 * Every partition is a row of common/meta/placement/placer.h, with the replicas that it is to have:
 * what a move under way takes away does not count, or the next plan would keep it for good.  A
 * command opens places, or lets all of them move; the placer does the rest, and what differs is the
 * plan. Partitions that move already and are asked for again are in it, too: so they are waited
 * for, and a new throttle holds for them. */
#include "common/meta/demotion.h"
#include "common/meta/placement/placer.h"
#include "controller/cli/model/placement/plan.h"

#define SEED 1 /* the same image, the same plan */

struct table {
	struct cli *cli;
	const struct image *image;
	struct placer *placer;
	struct placer_row *rows; /* by topic and partition */
	bool *is_asked;
	int32_t n;
};

static struct table table_of(struct cli *cli, const struct image *im)
{
	struct table t = { .cli = cli, .image = im, .placer = placer_new(&cli->mem, im, SEED) };
	size_t n = 1;

	for (int32_t i = 0; i < im->n_topics; i++)
		n += (size_t)image_topic_at(im, i)->n_partitions;
	t.rows = arena_must(&cli->mem, n * sizeof(*t.rows));
	t.is_asked = arena_must(&cli->mem, n);
	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++)
			t.rows[t.n++] = (struct placer_row){
				.topic = i,
				.replicas =
					image_targets(image_partition(image_topic_at(im, i), p)),
			};
	placer_living(t.placer);
	return t;
}

static bool same(const struct image_ids *a, const struct image_ids *b)
{
	return a->n == b->n && memcmp(a->v, b->v, (size_t)a->n * sizeof(a->v[0])) == 0;
}

static bool place(struct table *t, enum placer_care care, struct plan *out)
{
	int32_t row = 0;

	if (!placer_place(t->placer, t->rows, t->n, care))
		return false;
	for (int32_t i = 0; i < t->image->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(t->image, i)->n_partitions; p++, row++) {
			const struct image_partition *now =
				image_partition(image_topic_at(t->image, i), p);
			struct image_ids targets = image_targets(now);

			if (!same(&t->rows[row].replicas, &targets) ||
			    (t->is_asked[row] && image_is_moving(now)))
				plan_add(t->cli, out, image_topic_at(t->image, i)->name, p, now,
					 &t->rows[row].replicas);
		}
	return true;
}

static bool is_named(const struct image_topic *t, const char *const *names, int n)
{
	for (int i = 0; i < n; i++)
		if (str_eq(t->name, str_of(names[i])))
			return true;
	return false;
}

bool plan_onto(struct cli *cli, const struct image *im, const char *const *topics, int n,
	       const struct image_ids *brokers, struct plan *out)
{
	struct table t = table_of(cli, im);

	out->kind = PLAN_LISTED;
	placer_only(t.placer, brokers);
	for (int32_t i = 0; i < t.n; i++) {
		struct image_ids *r = &t.rows[i].replicas;

		t.is_asked[i] = is_named(image_topic_at(im, t.rows[i].topic), topics, n);
		for (int32_t k = 0; t.is_asked[i] && k < r->n; k++)
			if (!image_ids_has(brokers, r->v[k]))
				r->v[k] = PLACER_OPEN;
	}
	return place(&t, PLACER_FILL, out);
}

bool plan_drain(struct cli *cli, const struct image *im, int32_t broker, struct plan *out)
{
	struct table t = table_of(cli, im);
	int32_t row = 0;

	placer_close(t.placer, broker);
	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++, row++) {
			struct image_ids *r = &t.rows[row].replicas;

			t.is_asked[row] = image_ids_has(
				&image_partition(image_topic_at(im, i), p)->replicas, broker);
			for (int32_t k = 0; k < r->n; k++)
				if (r->v[k] == broker)
					r->v[k] = PLACER_OPEN;
		}
	return place(&t, PLACER_FILL, out);
}

/* Without a leader, the replicas that the partition waits for have its records. */
static uint32_t stale_places(const struct image_partition *p, const struct image_ids *replicas)
{
	const struct image_ids *current = p->isr.n > 0   ? &p->isr
					  : p->elr.n > 0 ? &p->elr
							 : &p->last_known_elr;
	uint32_t out = 0;

	for (int32_t k = 0; k < replicas->n; k++)
		out |= (uint32_t)!image_ids_has(current, replicas->v[k]) << k;
	return out;
}

bool plan_factor(struct cli *cli, const struct image *im, const struct image_topic *topic,
		 int32_t factor, struct plan *out)
{
	struct table t = table_of(cli, im);

	for (int32_t i = 0, p = 0; i < t.n; i++) {
		struct placer_row *r = &t.rows[i];

		if (image_topic_at(im, r->topic) != topic)
			continue;
		t.is_asked[i] = true;
		r->is_stale = stale_places(image_partition(topic, p++), &r->replicas);
		r->surplus = i32_max(0, r->replicas.n - factor);
		while (r->replicas.n < factor)
			r->replicas.v[r->replicas.n++] = PLACER_OPEN;
	}
	return place(&t, PLACER_FILL, out);
}

void plan_rebalance(struct cli *cli, const struct image *im, struct plan *out)
{
	struct table t = table_of(cli, im);

	memset(t.is_asked, 1, (size_t)t.n);
	ASSERT(place(&t, PLACER_EVEN, out));
}

void plan_fill(struct cli *cli, const struct image *im, int32_t broker, struct plan *out)
{
	struct image_ids only = { .v = { broker }, .n = 1 };
	struct table t = table_of(cli, im);
	int32_t row = 0;

	placer_only(t.placer, &only);
	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++)
			t.is_asked[row++] = image_ids_has(
				&image_partition(image_topic_at(im, i), p)->adding, broker);
	ASSERT(place(&t, PLACER_EVEN, out));
}

/* ---- another leader -------------------------------------------------------------------------- */

/* How many partitions each broker is first of; by its place among the image's brokers. */
static int32_t *firsts_of(const struct table *t)
{
	int32_t *n = arena_must(&t->cli->mem, ((size_t)t->image->n_brokers + 1) * sizeof(*n));

	for (int32_t i = 0; i < t->n; i++)
		for (int32_t b = 0; b < t->image->n_brokers; b++)
			n[b] += t->rows[i].replicas.v[0] == t->image->brokers[b]->id;
	return n;
}

static bool can_take_over(const struct image *im, const struct image_partition *p, int32_t replica,
			  int32_t from)
{
	return replica != from && image_ids_has(&p->isr, replica) &&
	       !demotion_find_obstacle(im, p, replica);
}

/* The position of the in-sync replica that can lead and is preferred least often; 0: none. */
static int32_t successor(const struct table *t, const struct image_partition *now,
			 const struct image_ids *r, int32_t from, int32_t *firsts)
{
	int32_t best = 0, *of_best = NULL;

	for (int32_t k = 1; k < r->n; k++)
		for (int32_t b = 0; b < t->image->n_brokers; b++)
			if (t->image->brokers[b]->id == r->v[k] &&
			    can_take_over(t->image, now, r->v[k], from) &&
			    (of_best == NULL || firsts[b] < *of_best)) {
				best = k;
				of_best = &firsts[b];
			}
	if (of_best != NULL)
		++*of_best;
	return best;
}

void plan_demote(struct cli *cli, const struct image *im, int32_t broker, struct plan *out)
{
	struct table t = table_of(cli, im);
	int32_t *firsts = firsts_of(&t), row = 0;

	for (int32_t i = 0; i < im->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(im, i)->n_partitions; p++, row++) {
			const struct image_partition *now =
				image_partition(image_topic_at(im, i), p);
			struct image_ids *r = &t.rows[row].replicas;
			int32_t first = r->v[0], to = 0;

			if (first != broker && now->leader != broker)
				continue;
			if (!can_take_over(im, now, first, broker) &&
			    (to = successor(&t, now, r, broker, firsts)) == 0)
				continue;
			r->v[0] = r->v[to];
			r->v[to] = first;
			plan_add(cli, out, image_topic_at(im, i)->name, p, now, r);
		}
}
