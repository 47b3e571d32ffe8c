/* subscriptions.c - see subscriptions.h. */
#include "broker/core/telemetry/subscriptions.h"

#include <stdlib.h>

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/order.h"
#include "common/base/text.h"

#define ALL_METRICS STR("*")

struct compiled_subscription {
	struct arena mem;
	struct str configs[CLIENT_METRICS_CONFIGS];
	struct client_match match;
	int32_t interval_ms;
	bool is_valid; /* false: a later release has written what this one cannot read */
};

static struct str read_config(const struct image *im, int32_t at, int config)
{
	const struct conf_row *row = &client_metrics_rows[config];
	struct str value = image_subscription_config(im, image_subscription_at(im, at)->name,
						     str_of(row->name));

	return str_null(value) ? str_of(row->def) : value;
}

static bool is_current(const struct subscriptions *all, const struct image *im)
{
	if (all->n != (im ? im->n_subscriptions : 0))
		return false;
	for (int32_t i = 0; i < all->n; i++)
		for (int k = 0; k < CLIENT_METRICS_CONFIGS; k++)
			if (!str_eq(all->v[i].configs[k], read_config(im, i, k)))
				return false;
	return true;
}

static void compile_subscription(struct compiled_subscription *s, const struct image *im,
				 int32_t at)
{
	char why[256];

	arena_init(&s->mem, SIZE_MAX);
	for (int k = 0; k < CLIENT_METRICS_CONFIGS; k++)
		s->configs[k] = arena_str(&s->mem, read_config(im, at, k));
	s->is_valid = !parse_i32(str_trim(s->configs[CLIENT_METRICS_INTERVAL]), &s->interval_ms) &&
		      s->interval_ms > 0 &&
		      !client_match_compile(&s->match, s->configs[CLIENT_METRICS_MATCH], why,
					    sizeof(why));
}

void subscriptions_refresh(struct subscriptions *all, const struct image *im)
{
	if (is_current(all, im))
		return;
	for (int32_t i = 0; i < all->n; i++) {
		client_match_fini(&all->v[i].match);
		arena_fini(&all->v[i].mem);
	}
	mem_free(all->v);
	all->n = im ? im->n_subscriptions : 0;
	all->v = all->n > 0 ? mem_alloc((size_t)all->n * sizeof(*all->v)) : NULL;
	for (int32_t i = 0; i < all->n; i++)
		compile_subscription(&all->v[i], im, i);
}

/* ---- the order of one client ----------------------------------------------------------------- */

static void add_prefixes(struct metrics_order *order, struct str list)
{
	struct str prefix;

	while (str_cut(&list, ',', &prefix))
		if (str_trim(prefix).n > 0)
			order->prefixes[order->n_prefixes++] = str_trim(prefix);
}

/* librdkafka pushes a metric once for each prefix that it has, so a delta would count twice. */
static void merge_prefixes(struct metrics_order *order)
{
	int32_t kept = 0;

	qsort(order->prefixes, (size_t)order->n_prefixes, sizeof(struct str), compare_strs);
	for (int32_t i = 0; i < order->n_prefixes; i++) {
		if (str_eq(order->prefixes[i], ALL_METRICS)) {
			order->prefixes[0] = ALL_METRICS;
			order->n_prefixes = 1;
			return;
		}
		if (kept == 0 || !str_has_prefix(order->prefixes[i], order->prefixes[kept - 1]))
			order->prefixes[kept++] = order->prefixes[i];
	}
	order->n_prefixes = kept;
}

/* librdkafka 2.5.0 aborts its process if it has none of the requested metrics.  Its bindings report
 * versions such as 2.5.0-rdkafka-2.5.0. */
static bool may_abort(const struct telemetry_client *c)
{
	struct str version = c->selectors[SELECTOR_SOFTWARE_VERSION];

	return str_has_suffix(version, STR("rdkafka-2.5.0")) ||
	       (str_eq(c->selectors[SELECTOR_SOFTWARE_NAME], STR("librdkafka")) &&
		str_eq(version, STR("2.5.0")));
}

static int32_t compute_id(const struct metrics_order *order, struct uuid instance_id)
{
	uint8_t interval[4];
	uint32_t crc;

	store_be32(interval, (uint32_t)order->interval_ms);
	crc = crc32c(0, interval, sizeof(interval));
	for (int32_t i = 0; i < order->n_prefixes; i++)
		crc = crc32c(crc32c(crc, ",", 1), order->prefixes[i].at, order->prefixes[i].n);
	return (int32_t)(crc ^ crc32c(0, instance_id.b, sizeof(instance_id.b)));
}

struct metrics_order subscriptions_resolve(const struct subscriptions *all,
					   const struct telemetry_client *c, struct arena *mem)
{
	struct metrics_order order = { .interval_ms = CLIENT_METRICS_INTERVAL_MS };
	struct str *lists = arena_must(mem, ((size_t)all->n + 1) * sizeof(*lists));
	size_t n_lists = 0, capacity = 1;

	for (int32_t i = 0; i < all->n && !may_abort(c); i++) {
		const struct compiled_subscription *s = &all->v[i];
		struct str list = s->configs[CLIENT_METRICS_PREFIXES];

		if (!s->is_valid || !client_match_test(&s->match, c->selectors))
			continue;
		order.interval_ms = i32_min(order.interval_ms, s->interval_ms);
		lists[n_lists++] = arena_str(mem, list);
		capacity++;
		for (size_t k = 0; k < list.n; k++)
			capacity += list.at[k] == ',';
	}
	order.prefixes = arena_must(mem, capacity * sizeof(*order.prefixes));
	for (size_t i = 0; i < n_lists; i++)
		add_prefixes(&order, lists[i]);
	merge_prefixes(&order);
	order.subscription_id = compute_id(&order, c->instance_id);
	return order;
}

static int compare_to_prefix(const void *name, const void *prefix)
{
	const struct str *n = name, *p = prefix;

	return str_has_prefix(*n, *p) ? 0 : str_cmp(*n, *p);
}

bool metrics_order_includes(const struct metrics_order *order, struct str metric_name)
{
	return order->n_prefixes > 0 &&
	       (str_eq(order->prefixes[0], ALL_METRICS) ||
		bsearch(&metric_name, order->prefixes, (size_t)order->n_prefixes,
			sizeof(struct str), compare_to_prefix));
}
