/* census.c - see census.h. */
#include "common/meta/health/census.h"

#include "common/base/text.h"

void census_add(struct census *c, const struct image_partition *p, int32_t min_isr)
{
	int32_t min = i32_min(min_isr, p->replicas.n);

	c->partitions++;
	c->recovering += p->is_recovering;
	c->conflicts += p->has_conflict;
	if (p->leader < 0) {
		c->offline++;
		return;
	}
	c->under_min += p->isr.n < min;
	c->at_min += p->isr.n == min && p->isr.n < p->replicas.n;
	c->under_replicated += p->isr.n < p->replicas.n;
	c->copying += p->adding.n > 0 && p->isr.n < p->replicas.n &&
		      p->replicas.n - p->isr.n == image_ids_without(&p->adding, &p->isr).n;
	c->not_preferred += !census_is_preferred(p);
}

struct census census_count_topic(const struct image *im, struct str name)
{
	const struct image_topic *t = image_topic_named(im, name);
	struct census c = { 0 };

	for (int32_t i = 0; t && i < t->n_partitions; i++)
		census_add(&c, image_partition(t, i), census_min_isr(im, t));
	return c;
}

/* The three places where records have it, as topic_conf_of reads them; what a broker's file says
 * has no effect.  Without any of them it is Kafka's default. */
int32_t census_min_isr(const struct image *im, const struct image_topic *t)
{
	struct str name = STR("min.insync.replicas"), v = image_topic_config(t, name);
	int32_t min = 1;

	if (str_null(v))
		v = image_topic_default(t, name);
	for (int32_t i = 0; str_null(v) && i < im->n_broker_configs; i++)
		if (str_eq(im->broker_configs[i].name, name))
			v = im->broker_configs[i].value;
	return str_null(v) || parse_i32(v, &min) ? 1 : min;
}

bool census_is_preferred(const struct image_partition *p)
{
	return p->replicas.n > 0 && p->leader == p->replicas.v[0];
}

const char *census_broker_text(const struct image_broker *b)
{
	return b->is_held                  ? "held"
	       : b->is_fenced              ? "fenced"
	       : b->in_controlled_shutdown ? "stopping"
	       : b->is_drained             ? "drained"
					   : "up";
}

const char *census_config_kind(int type)
{
	return type == IMAGE_TOPIC            ? "topics"
	       : type == IMAGE_GROUP          ? "groups"
	       : type == IMAGE_CLIENT_METRICS ? "client-metrics"
					      : "brokers";
}

const char *census_ids_text(struct arena *mem, const int32_t *v, int n)
{
	size_t cap = 12 * (size_t)n + 1;
	struct text t;

	text_init(&t, arena_must(mem, cap), cap);
	for (int i = 0; i < n; i++)
		text_printf(&t, "%s%d", i ? "," : "", v[i]);
	return t.at;
}
