/* replica_places.c - see replica_places.h. */
#include "controller/cli/model/placement/replica_places.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/wire/kerr.h"
#include "controller/cli/model/broker_dirs.h"

typedef struct describe_log_dirs_response_result dir_result;
typedef struct describe_log_dirs_response_topic topic_result;

static int compare_places(const void *a, const void *b)
{
	const struct replica_place *x = a, *y = b;
	int order = str_cmp(x->topic, y->topic);

	return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

void replica_places_add(struct cli *cli, struct replica_places *all, const struct replica_place *p)
{
	if (all->n == all->cap) {
		struct replica_place *v;

		all->cap = 2 * all->cap + 8;
		v = arena_must(&cli->mem, (size_t)all->cap * sizeof(*v));
		if (all->n > 0)
			memcpy(v, all->v, (size_t)all->n * sizeof(*v));
		all->v = v;
	}
	all->v[all->n++] = *p;
}

static void fill_from_topic(struct replica_place *v, size_t n, const dir_result *d,
			    const topic_result *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++) {
		struct replica_place key = { .topic = t->name,
					     .partition = t->partitions[i].partition_index };
		struct replica_place *p = bsearch(&key, v, n, sizeof(*v), compare_places);

		if (p && t->partitions[i].is_future_key) {
			p->future = d->log_dir;
			p->lag = t->partitions[i].offset_lag;
		} else if (p) {
			p->dir = d->log_dir;
		}
	}
}

/* The n places are all of the broker that responded. */
static void fill_places(struct replica_place *v, size_t n,
			const struct describe_log_dirs_response *dirs)
{
	bool has_failed_dir = false;

	qsort(v, n, sizeof(*v), compare_places);
	for (const dir_result *d = dirs->results; d < dirs->results + dirs->n_results; d++) {
		has_failed_dir |= d->error_code != 0;
		for (int32_t i = 0; i < d->n_topics; i++)
			fill_from_topic(v, n, d, &d->topics[i]);
	}
	for (size_t i = 0; i < n; i++) {
		v[i].is_unknown = false;
		v[i].has_failed_dir = has_failed_dir;
	}
}

static enum kerr describe_dirs(struct cli *cli, const struct image_broker *b,
			       struct describe_log_dirs_response *out)
{
	return broker_dirs_ask(cli, b, out) ? KERR_NETWORK_EXCEPTION : (enum kerr)out->error_code;
}

static void add_planned(struct cli *cli, struct replica_places *all, const struct plan_item *item,
			int32_t broker)
{
	for (int32_t k = 0; item->dirs && k < item->replicas.n; k++) {
		struct replica_place p = { .topic = item->topic,
					   .partition = item->partition,
					   .broker = broker,
					   .planned = item->dirs[k],
					   .is_unknown = true };

		if (item->replicas.v[k] != broker || str_null(p.planned))
			continue;
		while (p.planned.n > 1 && p.planned.at[p.planned.n - 1] == '/')
			p.planned.n--;
		replica_places_add(cli, all, &p);
	}
}

struct replica_places replica_places_find_planned(struct cli *cli, const struct image *im,
						  const struct plan *plan)
{
	struct replica_places all = { 0 };

	for (int32_t b = 0; b < im->n_brokers; b++) {
		struct describe_log_dirs_response dirs;
		int first = all.n;

		for (int i = 0; i < plan->n; i++)
			add_planned(cli, &all, &plan->v[i], im->brokers[b]->id);
		if (all.n > first && describe_dirs(cli, im->brokers[b], &dirs) == KERR_NONE)
			fill_places(all.v + first, (size_t)(all.n - first), &dirs);
	}
	return all;
}

/* The image lacks the topics that the caller may not describe. */
static void add_futures(struct cli *cli, const struct image *im, struct replica_places *all,
			const dir_result *d, int32_t broker)
{
	for (const topic_result *t = d->topics; t && t < d->topics + d->n_topics; t++)
		for (int32_t i = 0; i < t->n_partitions; i++) {
			struct replica_place p = { .topic = t->name,
						   .partition = t->partitions[i].partition_index,
						   .broker = broker };

			if (t->partitions[i].is_future_key && image_topic_named(im, t->name))
				replica_places_add(cli, all, &p);
		}
}

struct replica_places replica_places_find_moving(struct cli *cli, const struct image *im)
{
	struct replica_places all = { 0 };

	for (int32_t i = 0; i < im->n_brokers && !cli_flag(cli, "saved"); i++) {
		const struct image_broker *b = im->brokers[i];
		struct describe_log_dirs_response dirs;
		int first = all.n;
		enum kerr e;

		if (b->n_log_dirs < 2)
			continue;
		if ((e = describe_dirs(cli, b, &dirs)) != KERR_NONE) {
			fprintf(stderr,
				"warning: broker %d may have moves between its log directories, "
				"which are left out: %s\n",
				b->id,
				e == KERR_NETWORK_EXCEPTION ? "it does not respond" : kerr_text(e));
			continue;
		}
		for (int32_t d = 0; d < dirs.n_results; d++)
			add_futures(cli, im, &all, &dirs.results[d], b->id);
		if (all.n > first)
			fill_places(all.v + first, (size_t)(all.n - first), &dirs);
	}
	return all;
}

bool replica_place_is_as_planned(const struct replica_place *p)
{
	return !str_null(p->dir) && str_eq(p->dir, p->planned) && str_null(p->future);
}

bool replica_place_is_moving_as_planned(const struct replica_place *p)
{
	return !str_null(p->future) && str_eq(p->future, p->planned);
}
