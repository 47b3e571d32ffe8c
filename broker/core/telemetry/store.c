/* store.c - see store.h. */
#include "broker/core/telemetry/store.h"

#include <math.h>

#include "common/base/text.h"

struct metric_name {
	int32_t n_series;
	struct str prometheus_name, name; /* the latter as the first client had it */
	char text[];
};
struct series {
	struct metric_name *name;
	struct str key; /* of struct telemetry_sample */
	double value;
	int64_t updated_ms, expires_ms;
	char text[];
};

static struct str copy_text(char **to, struct str s)
{
	struct str copy = { *to, s.n };

	if (s.n > 0)
		memcpy(*to, s.at, s.n);
	*to += s.n;
	return copy;
}

/* ---- series ---------------------------------------------------------------------------------- */

static struct metric_name *open_name(struct metrics_store *store, const struct telemetry_sample *s)
{
	struct str prometheus_name = str_of(s->key.at);
	struct metric_name *name = strmap_find(&store->names, prometheus_name);
	char *to;

	if (name || store->names.n >= TELEMETRY_NAMES_MAX)
		return name;
	name = mem_alloc(sizeof(*name) + prometheus_name.n + s->name.n);
	to = name->text;
	name->prometheus_name = copy_text(&to, prometheus_name);
	name->name = copy_text(&to, s->name);
	strmap_put(&store->names, name->prometheus_name, name);
	return name;
}

/* Each line of /metrics repeats the client's labels. */
static size_t count_bytes(const struct client_instance *in, struct str key)
{
	return key.n + in->principal.n + in->client_id.n + UUID_TEXT;
}

static void file_instance(struct metrics_store *store, struct client_instance *in)
{
	list_remove(&in->node);
	list_push_back(in->series.n > 0 ? &store->active : &store->empty, &in->node);
}

static struct series *add_series(struct metrics_store *store, struct client_instance *in,
				 const struct telemetry_sample *sample)
{
	size_t bytes = count_bytes(in, sample->key);
	struct metric_name *name;
	struct series *s;
	char *to;

	if (in->series.n >= TELEMETRY_CLIENT_SERIES_MAX ||
	    store->n_series >= TELEMETRY_SERIES_MAX || store->bytes + bytes > TELEMETRY_BYTES_MAX) {
		store->dropped[DROP_SERIES]++;
		return NULL;
	}
	if (!(name = open_name(store, sample))) {
		store->dropped[DROP_NAMES]++;
		return NULL;
	}
	s = mem_alloc(sizeof(*s) + sample->key.n);
	to = s->text;
	s->key = copy_text(&to, sample->key);
	s->name = name;
	strmap_put(&in->series, s->key, s);
	name->n_series++;
	store->n_series++;
	store->bytes += bytes;
	return s;
}

/* The caller takes the series out of the instance's map. */
static void free_series(struct metrics_store *store, const struct client_instance *in,
			struct series *s)
{
	if (--s->name->n_series == 0)
		mem_free(strmap_remove(&store->names, s->name->prometheus_name));
	store->n_series--;
	store->bytes -= count_bytes(in, s->key);
	mem_free(s);
}

static void add_sample(struct metrics_store *store, struct client_instance *in,
		       const struct telemetry_sample *sample, int64_t now_ms)
{
	struct series *s = strmap_find(&in->series, sample->key);
	double value = sample->value + (s && sample->is_delta ? s->value : 0);

	if (!isfinite(value)) { /* such as the average latency of no requests */
		if (s && !sample->is_delta)
			free_series(store, in, strmap_remove(&in->series, sample->key));
		return;
	}
	if (!s && !(s = add_series(store, in, sample)))
		return;
	s->value = value;
	s->updated_ms = now_ms;
	s->expires_ms = in->expires_ms;
}

/* Builds a new map, so that its memory shrinks with the number of series. */
static void expire_series(struct metrics_store *store, struct client_instance *in, int64_t now_ms)
{
	struct strmap old = in->series;
	bool has_expired = false;

	STRMAP_FOR (slot, &old)
		has_expired |= ((struct series *)slot->value)->expires_ms <= now_ms;
	if (!has_expired && old.n >= old.cap / 16)
		return;
	strmap_init(&in->series, old.seed);
	STRMAP_FOR (slot, &old) {
		struct series *s = slot->value;

		if (s->expires_ms <= now_ms)
			free_series(store, in, s);
		else
			strmap_put(&in->series, s->key, s);
	}
	strmap_fini(&old);
}

/* A push beyond the limit was cut short, so the series that it lacks may have had new values. */
static void remove_unconfirmed(struct metrics_store *store, struct client_instance *in,
			       const struct telemetry_samples *samples, int64_t now_ms)
{
	STRMAP_FOR (slot, &in->series)
		((struct series *)slot->value)->expires_ms = now_ms;
	for (int32_t i = 0; i < samples->n; i++) {
		struct series *s = strmap_find(&in->series, samples->v[i].key);

		if (s)
			s->expires_ms = in->expires_ms;
	}
	expire_series(store, in, now_ms);
}

/* ---- instances ------------------------------------------------------------------------------- */

static struct client_instance *find_instance(const struct metrics_store *store,
					     const struct telemetry_client *c)
{
	char *key = mem_alloc(sizeof(c->instance_id) + c->principal.n), *to = key;
	struct client_instance *in;

	(void)copy_text(&to,
			(struct str){ (const char *)c->instance_id.b, sizeof(c->instance_id) });
	(void)copy_text(&to, c->principal);
	in = strmap_find(&store->instances, (struct str){ key, (size_t)(to - key) });
	mem_free(key);
	return in;
}

static struct str truncate_selector(const struct telemetry_client *c, enum client_selector k)
{
	return (struct str){ c->selectors[k].at,
			     size_min(c->selectors[k].n, TELEMETRY_TEXT_BYTES_MAX) };
}

static struct client_instance *add_instance(struct metrics_store *store,
					    const struct telemetry_client *c)
{
	size_t bytes = sizeof(c->instance_id) + c->principal.n;
	struct client_instance *in;
	char *to;

	for (int k = 0; k < CLIENT_SELECTORS; k++)
		bytes += truncate_selector(c, (enum client_selector)k).n;
	in = mem_alloc(sizeof(*in) + bytes);
	to = in->text;
	in->key = copy_text(&to,
			    (struct str){ (const char *)c->instance_id.b, sizeof(c->instance_id) });
	in->principal = copy_text(&to, c->principal);
	in->key.n += in->principal.n;
	in->client_id = copy_text(&to, truncate_selector(c, SELECTOR_CLIENT_ID));
	in->host = copy_text(&to, truncate_selector(c, SELECTOR_SOURCE_ADDRESS));
	in->software_name = copy_text(&to, truncate_selector(c, SELECTOR_SOFTWARE_NAME));
	in->software_version = copy_text(&to, truncate_selector(c, SELECTOR_SOFTWARE_VERSION));
	in->group_id = STR("");
	strmap_init(&in->series, store->instances.seed);
	strmap_put(&store->instances, in->key, in);
	list_push_back(&store->empty, &in->node);
	return in;
}

static void remove_instance(struct metrics_store *store, struct client_instance *in)
{
	STRMAP_FOR (slot, &in->series)
		free_series(store, in, slot->value);
	strmap_fini(&in->series);
	list_remove(&in->node);
	mem_free(strmap_remove(&store->instances, in->key));
}

void metrics_store_init(struct metrics_store *store, uint64_t seed)
{
	*store = (struct metrics_store){ 0 };
	strmap_init(&store->instances, seed);
	strmap_init(&store->names, seed);
	list_init(&store->active);
	list_init(&store->empty);
}

void metrics_store_fini(struct metrics_store *store)
{
	metrics_store_expire(store, INT64_MAX);
	ASSERT(store->n_series == 0 && store->bytes == 0 && store->names.n == 0);
	strmap_fini(&store->instances);
	strmap_fini(&store->names);
}

struct client_instance *metrics_store_open(struct metrics_store *store,
					   const struct telemetry_client *c)
{
	struct client_instance *in = find_instance(store, c);

	if (in)
		return in;
	if (store->instances.n >= TELEMETRY_CLIENTS_MAX) {
		if (list_empty(&store->empty)) {
			store->dropped[DROP_CLIENTS]++;
			return NULL;
		}
		remove_instance(store,
				CONTAINER_OF(store->empty.next, struct client_instance, node));
	}
	return add_instance(store, c);
}

void metrics_store_add(struct metrics_store *store, const struct telemetry_client *c,
		       const struct telemetry_samples *samples, int64_t now_ms)
{
	struct client_instance *in = find_instance(store, c);
	char *to;

	for (int k = 0; k < TELEMETRY_DROPS; k++)
		store->dropped[k] += samples->dropped[k];
	if (!in) { /* it was removed while its push was decoded */
		store->dropped[DROP_CLIENTS] += samples->n > 0;
		return;
	}
	to = in->group_id_text;
	in->group_id = copy_text(&to, samples->group_id);
	if (samples->dropped[DROP_SERIES] > 0)
		remove_unconfirmed(store, in, samples, now_ms);
	for (int32_t i = 0; i < samples->n; i++)
		add_sample(store, in, &samples->v[i], now_ms);
	file_instance(store, in);
}

void metrics_store_expire(struct metrics_store *store, int64_t now_ms)
{
	LIST_FOR (in, &store->empty, struct client_instance, node)
		if (in->expires_ms <= now_ms)
			remove_instance(store, in);
		else
			expire_series(store, in, now_ms);
	LIST_FOR (in, &store->active, struct client_instance, node) {
		if (in->expires_ms <= now_ms) {
			remove_instance(store, in);
			continue;
		}
		expire_series(store, in, now_ms);
		if (in->series.n == 0)
			file_instance(store, in);
	}
}

/* ---- copies for readers ---------------------------------------------------------------------- */

static void copy_series(const struct series *s, int64_t now_ms, struct arena *mem,
			struct weir_client_metrics_response_sample *out)
{
	struct str key = arena_str(mem, s->key);
	struct weir_client_metrics_response_label labels[TELEMETRY_LABELS_MAX];
	size_t bytes;

	out->name = arena_str(mem, s->name->name);
	out->prometheus_name = str_of(key.at);
	out->value = s->value;
	out->age_ms = now_ms - s->updated_ms;
	for (size_t at = out->prometheus_name.n + 1; at < key.n;) {
		struct str name = str_of(key.at + at), value = str_of(name.at + name.n + 1);

		labels[out->n_labels++] =
			(struct weir_client_metrics_response_label){ name, value };
		at += name.n + value.n + 2;
	}
	bytes = (size_t)out->n_labels * sizeof(labels[0]);
	if (bytes > 0)
		out->labels = memcpy(arena_must(mem, bytes), labels, bytes);
}

static bool copy_instance(const struct client_instance *in, struct str metric, int64_t now_ms,
			  struct arena *mem, struct weir_client_metrics_response_client *out)
{
	out->samples =
		schema_new(&weir_client_metrics_response_sample_schema, mem, (int32_t)in->series.n);
	STRMAP_FOR (slot, &in->series) {
		const struct series *s = slot->value;

		if (str_contains(s->name->name, metric))
			copy_series(s, now_ms, mem, &out->samples[out->n_samples++]);
	}
	memcpy(out->instance_id.b, in->key.at, sizeof(out->instance_id.b));
	out->client_id = arena_str(mem, in->client_id);
	out->principal = arena_str(mem, in->principal);
	out->host = arena_str(mem, in->host);
	out->software_name = arena_str(mem, in->software_name);
	out->software_version = arena_str(mem, in->software_version);
	out->group_id = arena_str(mem, in->group_id);
	return out->n_samples > 0;
}

void metrics_store_copy(const struct metrics_store *store,
			const struct weir_client_metrics_request *filter, int64_t now_ms,
			struct arena *mem, struct weir_client_metrics_response *out)
{
	out->n_clients = 0;
	out->clients = schema_new(&weir_client_metrics_response_client_schema, mem,
				  (int32_t)store->instances.n);
	LIST_FOR (in, &store->active, struct client_instance, node)
		if ((str_null(filter->principal) || str_eq(filter->principal, in->principal)) &&
		    str_contains(in->client_id, filter->client_id))
			out->n_clients += copy_instance(in, filter->metric, now_ms, mem,
							&out->clients[out->n_clients]);
}
