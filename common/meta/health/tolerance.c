/* tolerance.c - see tolerance.h. */
#include "common/meta/health/tolerance.h"

#include "common/base/text.h"
#include "common/meta/demotion.h"
#include "common/meta/health/census.h"

/* The working members of a quorum or an ISR, counted by host. */
struct spread {
	struct host_count {
		struct str name;
		int32_t members;
	} *hosts;
	int32_t n_hosts, members;
};

static void add_member(struct spread *s, struct str host)
{
	int32_t i = 0;

	if (host.n == 0 || str_eq(host, STR("::1")) ||
	    (host.n > 4 && memcmp(host.at, "127.", 4) == 0))
		host = STR("localhost");
	while (i < s->n_hosts && !str_same(s->hosts[i].name, host))
		i++;
	if (i == s->n_hosts)
		s->hosts[s->n_hosts++] = (struct host_count){ host, 0 };
	s->hosts[i].members++;
	s->members++;
}

static void add_broker(struct spread *s, const struct image *im, int32_t id)
{
	const struct image_broker *b = image_broker(im, id);

	if (b && image_broker_active(im, id))
		add_member(s, b->n_endpoints > 0 ? b->endpoints[0].host : STR(""));
}

/* Fails the fullest hosts first, which is the worst case.  Empties the spread. */
static int32_t count_spare_hosts(struct spread *s, int32_t needed)
{
	int32_t spare = 0;

	for (; spare < s->n_hosts; spare++) {
		struct host_count *fullest = s->hosts;

		for (int32_t i = 1; i < s->n_hosts; i++)
			if (s->hosts[i].members > fullest->members)
				fullest = &s->hosts[i];
		s->members -= fullest->members;
		fullest->members = 0;
		if (s->members < i32_max(needed, 1))
			break;
	}
	s->n_hosts = s->members = 0;
	return spare;
}

static int32_t count_spare_voters(struct spread *s, const struct image *im,
				  const Weir__ControllerState *c)
{
	for (int32_t i = 0; i < im->n_voters; i++) {
		bool is_silent = false;

		for (size_t k = 0; k < c->n_silent_voters; k++)
			is_silent |= c->silent_voters[k] == im->voters[i].id;
		if (!is_silent)
			add_member(s, str_of(im->voters[i].host));
	}
	return count_spare_hosts(s, im->n_voters / 2 + 1);
}

/* Lowers *spare to that of the weakest partitions, and returns their number. */
static int32_t find_weakest_partitions(struct spread *s, const struct image *im, int32_t *spare)
{
	int32_t n = 0;

	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);
		int32_t min_isr = census_min_isr(im, t);

		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct image_partition *p = image_partition(t, k);
			int32_t own;

			for (int32_t r = 0; r < p->isr.n; r++)
				if (demotion_of_replica(im, p, p->isr.v[r]) != DEMOTION_HUNG &&
				    !demotion_is_replica_full(im, p, p->isr.v[r]))
					add_broker(s, im, p->isr.v[r]);
			own = count_spare_hosts(s, i32_min(min_isr, p->replicas.n));
			n = own < *spare ? 1 : n + (own == *spare);
			*spare = i32_min(*spare, own);
		}
	}
	return n;
}

struct tolerance tolerance_compute(struct arena *mem, const struct image *im,
				   const Weir__ControllerState *c)
{
	size_t cap = (size_t)im->n_brokers + (size_t)im->n_voters + 1;
	struct spread s = { .hosts = arena_must(mem, cap * sizeof(*s.hosts)) };
	int32_t of_voters = count_spare_voters(&s, im, c), spare, n_weakest;
	const char *limit = "the brokers' hosts";

	for (int32_t i = 0; i < im->n_brokers; i++)
		add_broker(&s, im, im->brokers[i]->id);
	if (s.n_hosts == 1)
		return (struct tolerance){ 0, "0 can fail: all running brokers share one host" };
	spare = count_spare_hosts(&s, 1);
	n_weakest = find_weakest_partitions(&s, im, &spare);
	if (of_voters < spare || (of_voters == spare && n_weakest == 0))
		limit = "the controller quorum";
	else if (n_weakest > 0)
		limit = arena_printf(mem, "%sthe in-sync replicas of %d partition%s",
				     of_voters == spare ? "the controller quorum and " : "",
				     n_weakest, n_weakest == 1 ? "" : "s")
				.at;
	spare = i32_min(spare, of_voters);
	return (struct tolerance){
		spare, arena_printf(mem, "%d can fail, limited by %s", spare, limit).at
	};
}
