/* samples.c - see samples.h. */
#include "broker/core/telemetry/samples.h"

#include <math.h>
#include <stdlib.h>

#include "cluster/otlp.pb-c.h"
#include "common/base/arena_pb.h"
#include "common/base/text.h"
#include "common/wire/codec.h"

#define DECODED_PER_BYTE 32 /* real payloads take about 10 */
#define DECODED_BYTES_MIN 4096
#define TEMPORALITY_DELTA 1
#define KEY_BYTES (TELEMETRY_TEXT_BYTES_MAX + TELEMETRY_LABEL_BYTES_MAX + 32)

struct decoder {
	const struct metrics_order *order;
	struct arena *mem;
	struct telemetry_samples *out;
};
struct label {
	char name[80], number[32];
	const char *value; /* NULL: the number */
};

static bool is_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/* Appends the text, with an underscore for each byte that a name in Prometheus cannot have. */
static void append_name(struct text *t, struct str s)
{
	size_t from = t->n;

	text_str(t, s);
	for (size_t i = from; i < t->n; i++)
		if (!is_letter(t->at[i]) && (t->at[i] < '0' || t->at[i] > '9'))
			t->at[i] = '_';
}

/* ---- labels ---------------------------------------------------------------------------------- */

/* A client must not set the labels that say where a sample comes from. */
static bool is_reserved(const char *name)
{
	static const char *const reserved[] = { "client_id", "client_instance_id", "principal",
						"instance", "job" };

	for (size_t i = 0; i < ARRAY_LEN(reserved); i++)
		if (strcmp(name, reserved[i]) == 0)
			return true;
	return !is_letter(name[0]);
}

static const char *label_value(const struct label *l)
{
	return l->value ? l->value : l->number;
}

/* A value of another type than these stays empty. */
static bool read_label(const Otlp__KeyValue *pair, struct label *out)
{
	const Otlp__AnyValue *v = pair->n_value > 0 ? pair->value[pair->n_value - 1] : NULL;
	struct str key = str_of(pair->key ? pair->key : "");
	struct text name, number;

	text_init(&name, out->name, sizeof(out->name));
	append_name(&name, key);
	if (is_reserved(out->name)) {
		text_init(&name, out->name, sizeof(out->name));
		text_str(&name, STR("exported_"));
		append_name(&name, key);
	}
	text_init(&number, out->number, sizeof(out->number));
	out->value = v ? v->string_value : NULL;
	if (v && v->has_int_value)
		text_printf(&number, "%lld", (long long)v->int_value);
	else if (v && v->has_double_value)
		text_printf(&number, "%.15g", v->double_value);
	else if (v && v->has_bool_value)
		text_str(&number, v->bool_value ? STR("true") : STR("false"));
	return !name.cut && str_is_utf8(str_of(label_value(out)));
}

static int compare_labels(const void *a, const void *b)
{
	return strcmp(((const struct label *)a)->name, ((const struct label *)b)->name);
}

static void append_field(struct text *key, const char *field)
{
	text_str(key, (struct str){ field, strlen(field) + 1 });
}

/* For Prometheus an empty label is no label, so it is left out. */
static bool append_labels(struct text *key, const Otlp__NumberDataPoint *point)
{
	struct label labels[TELEMETRY_LABELS_MAX];
	size_t from = key->n;

	if (point->n_attributes > TELEMETRY_LABELS_MAX)
		return false;
	for (size_t i = 0; i < point->n_attributes; i++)
		if (!read_label(point->attributes[i], &labels[i]))
			return false;
	qsort(labels, point->n_attributes, sizeof(labels[0]), compare_labels);
	for (size_t i = 0; i < point->n_attributes; i++) {
		if (i > 0 && compare_labels(&labels[i - 1], &labels[i]) == 0)
			return false;
		if (!*label_value(&labels[i]))
			continue;
		append_field(key, labels[i].name);
		append_field(key, label_value(&labels[i]));
	}
	return !key->cut && key->n - from <= TELEMETRY_LABEL_BYTES_MAX;
}

/* ---- metrics --------------------------------------------------------------------------------- */

static void append_metric_name(struct text *key, struct str name, bool is_counter)
{
	(void)str_skip_prefix(&name, STR("org.apache.kafka."));
	text_str(key, STR("kafka_client_"));
	append_name(key, name);
	append_field(key,
		     is_counter && !str_has_suffix(str_of(key->at), STR("_total")) ? "_total" : "");
}

static void add_sample(struct decoder *d, struct str name, const Otlp__NumberData *data,
		       const Otlp__NumberDataPoint *point)
{
	struct telemetry_samples *out = d->out;
	double value = point->has_as_int      ? (double)point->as_int
		       : point->has_as_double ? point->as_double
					      : (double)NAN;
	char bytes[KEY_BYTES];
	struct text key;

	if (out->n == TELEMETRY_CLIENT_SERIES_MAX) {
		out->dropped[DROP_SERIES]++;
		return;
	}
	if (data->is_monotonic && value < 0) {
		out->dropped[DROP_UNSUPPORTED]++;
		return;
	}
	text_init(&key, bytes, sizeof(bytes));
	append_metric_name(&key, name, data->is_monotonic);
	if (!append_labels(&key, point)) {
		out->dropped[DROP_LABELS]++;
		return;
	}
	out->v[out->n++] = (struct telemetry_sample){
		.name = arena_str(d->mem, name),
		.key = arena_str(d->mem, (struct str){ key.at, key.n }),
		.value = isfinite(value) ? value : (double)NAN,
		.is_delta = data->aggregation_temporality == TEMPORALITY_DELTA,
	};
}

static void add_metric(struct decoder *d, const Otlp__Metric *m)
{
	const Otlp__NumberData *data = m->n_sum > 0     ? m->sum[m->n_sum - 1]
				       : m->n_gauge > 0 ? m->gauge[m->n_gauge - 1]
							: NULL;
	struct str name = str_of(m->name);

	if (!data || name.n == 0 || name.n > TELEMETRY_TEXT_BYTES_MAX || !str_is_utf8(name) ||
	    !metrics_order_includes(d->order, name)) {
		d->out->dropped[DROP_UNSUPPORTED]++;
		return;
	}
	for (size_t i = 0; i < data->n_data_points; i++)
		add_sample(d, name, data, data->data_points[i]);
}

static void find_group_id(struct decoder *d, const Otlp__Resource *resource)
{
	for (size_t i = 0; i < resource->n_attributes && d->out->group_id.n == 0; i++) {
		const Otlp__KeyValue *pair = resource->attributes[i];
		struct str id = str_of(pair->n_value > 0 ? pair->value[0]->string_value : NULL);

		id.n = size_min(id.n, TELEMETRY_TEXT_BYTES_MAX);
		if (id.n > 0 && str_eq(str_of(pair->key), STR("group_id")))
			d->out->group_id = arena_str(d->mem, id);
	}
}

static void add_resource(struct decoder *d, const Otlp__ResourceMetrics *r)
{
	if (r->n_resource > 0)
		find_group_id(d, r->resource[0]);
	for (size_t i = 0; i < r->n_scope_metrics; i++)
		for (size_t k = 0; k < r->scope_metrics[i]->n_metrics; k++)
			add_metric(d, r->scope_metrics[i]->metrics[k]);
}

static enum err decode_plain(struct decoder *d, const struct codec_buf *plain)
{
	const Otlp__MetricsData *data;
	ProtobufCAllocator allocator;
	struct arena scratch;

	if (plain->n == 0)
		return ERR_OK;
	arena_init(&scratch, DECODED_BYTES_MIN + DECODED_PER_BYTE * plain->n);
	allocator = arena_pb(&scratch);
	data = otlp__metrics_data__unpack(&allocator, plain->n, plain->at);
	d->out->v = arena_must(d->mem, TELEMETRY_CLIENT_SERIES_MAX * sizeof(*d->out->v));
	for (size_t i = 0; data && i < data->n_resource_metrics; i++)
		add_resource(d, data->resource_metrics[i]);
	arena_fini(&scratch);
	return data ? ERR_OK : ERR_CORRUPT;
}

enum kerr samples_decode(const struct telemetry_payload *payload, const struct metrics_order *order,
			 struct arena *mem, struct telemetry_samples *out)
{
	struct codec_state *codecs;
	struct codec_buf plain;
	enum err e;

	*out = (struct telemetry_samples){ .group_id = STR("") };
	if (payload->bytes.n == 0) /* clients send no frame if they have no metric */
		return KERR_NONE;
	codecs = codec_state_new();
	codec_buf_init(&plain, (size_t)payload->bytes_max);
	e = codec_decompress(codecs, payload->codec, payload->bytes, &plain);
	if (!e)
		e = decode_plain(&(struct decoder){ order, mem, out }, &plain);
	codec_buf_fini(&plain);
	codec_state_free(codecs);
	return !e ? KERR_NONE : e == ERR_LIMIT ? KERR_TELEMETRY_TOO_LARGE : KERR_INVALID_RECORD;
}
