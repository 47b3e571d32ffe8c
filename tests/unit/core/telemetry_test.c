/* telemetry_test.c - subscriptions, the checks on a push, and the limits of the stored series. */
#include "broker/core/telemetry/registry.h"

#include <math.h>
#include <stdio.h>

#include "cluster/otlp.pb-c.h"
#include "common/base/endian.h"
#include "common/base/text.h"
#include "common/wire/codec.h"
#include "tests/lib/test.h"

#define BYTES_MAX 100000
#define LATENCY "org.apache.kafka.producer.request.latency.avg"

enum kind { GAUGE, DELTA, CUMULATIVE };
struct point {
	const char *name;
	enum kind kind;
	double value;
	const char *labels[2 * TELEMETRY_LABELS_MAX + 3]; /* name, value, ..., NULL */
};
struct rig {
	struct image *image;
	struct telemetry_registry registry;
	struct arena mem;
	struct telemetry_client client;
	struct metrics_order order; /* of the last subscribe() */
	int64_t now_ms;
};

static char *copy_text(struct rig *r, const char *text)
{
	return (char *)(uintptr_t)arena_str(&r->mem, str_of(text)).at;
}

static void set_config(struct rig *r, const char *subscription, const char *name, const char *value)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__ConfigRecord c = WEIR__CONFIG_RECORD__INIT;

	c.resource_type = IMAGE_CLIENT_METRICS;
	c.resource = copy_text(r, subscription);
	c.name = copy_text(r, name);
	c.value = copy_text(r, value);
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &c;
	EXPECT_OK(image_apply(r->image, &m));
	registry_refresh(&r->registry, r->image);
}

static void become_client(struct rig *r, uint32_t number)
{
	r->client.instance_id = (struct uuid){ { 7 } };
	store_be32(r->client.instance_id.b + 4, number);
}

/* With `metrics` there is a subscription with an interval of one second. */
static void begin_rig(struct rig *r, const char *metrics)
{
	*r = (struct rig){ .image = image_new(), .now_ms = 1000000 };
	arena_init(&r->mem, SIZE_MAX);
	registry_init(&r->registry, BYTES_MAX, 1);
	r->client.principal = STR("User:alice");
	r->client.selectors[SELECTOR_CLIENT_ID] = STR("billing-1");
	become_client(r, 0);
	if (metrics) {
		set_config(r, "s", "metrics", metrics);
		set_config(r, "s", "interval.ms", "1000");
	}
}

static void end_rig(struct rig *r)
{
	registry_fini(&r->registry);
	image_put(r->image);
	arena_fini(&r->mem);
}

static enum kerr subscribe(struct rig *r)
{
	return registry_subscribe(&r->registry, &r->client, r->now_ms, &r->mem, &r->order);
}

static const char *list_prefixes(struct rig *r)
{
	struct text t;

	text_init(&t, arena_must(&r->mem, 200), 200);
	r->order = subscriptions_resolve(&r->registry.subscriptions, &r->client, &r->mem);
	for (int32_t i = 0; i < r->order.n_prefixes; i++)
		text_printf(&t, "%s%.*s", i ? " " : "", (int)r->order.prefixes[i].n,
			    r->order.prefixes[i].at);
	return t.at;
}

/* ---- payloads -------------------------------------------------------------------------------- */

/* Returns an array of one message. */
static void *new_message(struct rig *r, const ProtobufCMessageDescriptor *type)
{
	void *message = arena_must(&r->mem, type->sizeof_message);

	protobuf_c_message_init(type, message);
	return memcpy(arena_must(&r->mem, sizeof(message)), &message, sizeof(message));
}

static Otlp__Metric *build_metric(struct rig *r, const struct point *p)
{
	Otlp__Metric *m = *(Otlp__Metric **)new_message(r, &otlp__metric__descriptor);
	Otlp__NumberData **data = new_message(r, &otlp__number_data__descriptor);
	Otlp__NumberDataPoint *point;

	m->name = copy_text(r, p->name);
	*(p->kind == GAUGE ? &m->gauge : &m->sum) = data;
	*(p->kind == GAUGE ? &m->n_gauge : &m->n_sum) = 1;
	data[0]->has_aggregation_temporality = data[0]->has_is_monotonic = p->kind != GAUGE;
	data[0]->aggregation_temporality = (int32_t)p->kind;
	data[0]->is_monotonic = true;
	data[0]->data_points = new_message(r, &otlp__number_data_point__descriptor);
	data[0]->n_data_points = 1;
	point = data[0]->data_points[0];
	point->has_as_double = true;
	point->as_double = p->value;
	point->attributes = arena_must(&r->mem, sizeof(p->labels));
	for (const char *const *label = p->labels; *label; label += 2) {
		Otlp__KeyValue *pair =
			*(Otlp__KeyValue **)new_message(r, &otlp__key_value__descriptor);

		pair->key = copy_text(r, label[0]);
		pair->value = new_message(r, &otlp__any_value__descriptor);
		pair->n_value = 1;
		pair->value[0]->string_value = copy_text(r, label[1]);
		point->attributes[point->n_attributes++] = pair;
	}
	return m;
}

static struct str encode_points(struct rig *r, const struct point *points, size_t n)
{
	Otlp__MetricsData data = OTLP__METRICS_DATA__INIT;
	Otlp__ScopeMetrics **scope = new_message(r, &otlp__scope_metrics__descriptor);
	uint8_t *bytes;

	data.resource_metrics = new_message(r, &otlp__resource_metrics__descriptor);
	data.n_resource_metrics = data.resource_metrics[0]->n_scope_metrics = 1;
	data.resource_metrics[0]->scope_metrics = scope;
	scope[0]->metrics = arena_must(&r->mem, n * sizeof(void *));
	for (size_t i = 0; i < n; i++)
		scope[0]->metrics[scope[0]->n_metrics++] = build_metric(r, &points[i]);
	bytes = arena_must(&r->mem, otlp__metrics_data__get_packed_size(&data));
	return (struct str){ (const char *)bytes, otlp__metrics_data__pack(&data, bytes) };
}

static struct str compress_bytes(struct rig *r, int codec, struct str plain)
{
	struct codec_state *state = codec_state_new();
	struct codec_buf packed;
	struct str copy;

	codec_buf_init(&packed, SIZE_MAX);
	EXPECT_OK(codec_compress(state, codec, CODEC_LEVEL_DEFAULT, plain, &packed));
	copy = arena_str(&r->mem, (struct str){ (const char *)packed.at, packed.n });
	codec_buf_fini(&packed);
	codec_state_free(state);
	return copy;
}

static enum kerr send_push(struct rig *r, struct push_telemetry_request request)
{
	struct telemetry_payload payload = { request.metrics, request.compression_type, BYTES_MAX };
	struct telemetry_samples samples;
	struct metrics_order order;
	enum kerr e;

	request.subscription_id += r->order.subscription_id;
	e = registry_admit_push(&r->registry, &r->client, &request, r->now_ms, &r->mem, &order);
	if (e)
		return e;
	e = samples_decode(&payload, &order, &r->mem, &samples);
	registry_finish_push(&r->registry, &r->client, e ? NULL : &samples, r->now_ms);
	return e;
}

#define SEND(r, ...) send_push(r, (struct push_telemetry_request){ __VA_ARGS__ })
#define PUSH(r, ...)                                                                               \
	push_points(r, (const struct point[]){ __VA_ARGS__ },                                      \
		    ARRAY_LEN(((const struct point[]){ __VA_ARGS__ })))

/* One interval later. */
static void push_points(struct rig *r, const struct point *points, size_t n)
{
	r->now_ms += 1000;
	(void)list_prefixes(r);
	EXPECT_OK(SEND(r, .metrics = encode_points(r, points, n)));
}

/* The only series whose name contains the text, as NAME{LABEL=VALUE,}=NUMBER. */
static const char *show_series(struct rig *r, const char *metric)
{
	struct weir_client_metrics_request filter = { r->client.principal, { 0 }, str_of(metric) };
	const struct weir_client_metrics_response_sample *s;
	struct weir_client_metrics_response copy;
	struct text t;

	metrics_store_copy(&r->registry.store, &filter, r->now_ms, &r->mem, &copy);
	if (copy.n_clients == 0)
		return "none";
	EXPECT(copy.n_clients == 1 && copy.clients[0].n_samples == 1);
	s = &copy.clients[0].samples[0];
	text_init(&t, arena_must(&r->mem, 1000), 1000);
	text_printf(&t, "%s{", s->prometheus_name.at);
	for (int32_t i = 0; i < s->n_labels; i++)
		text_printf(&t, "%s=%s,", s->labels[i].name.at, s->labels[i].value.at);
	text_printf(&t, "}=%g", s->value);
	return t.at;
}

/* ---- subscriptions --------------------------------------------------------------------------- */

TEST(configs_are_checked)
{
	static const struct {
		const char *name, *value;
		enum err want;
	} cases[] = {
		{ "metrics", "*", ERR_OK },
		{ "metrics", "", ERR_OK },
		{ "interval.ms", " 100", ERR_OK },
		{ "interval.ms", "99", ERR_LIMIT },
		{ "interval.ms", "3600001", ERR_LIMIT },
		{ "interval.ms", "soon", ERR_INVALID },
		{ "match", "client_id = a=.*, client_source_port=\\d+,", ERR_OK },
		{ "match", "client_id=a,client_software_name=(", ERR_INVALID },
		{ "match", "client_id=a{1,2}", ERR_INVALID },
		{ "match", "client_id", ERR_INVALID },
		{ "match", "user=alice", ERR_INVALID },
		{ "metric", "*", ERR_NOT_FOUND },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char why[400] = "";
		enum err e = client_metrics_check(str_of(cases[i].name), str_of(cases[i].value),
						  why, sizeof(why));

		if (e != cases[i].want || (e && !strstr(why, cases[i].name)))
			FAIL("%s=%s: %s; %s", cases[i].name, cases[i].value, err_text(e), why);
	}
}

TEST(a_client_gets_the_union_of_the_matching_subscriptions)
{
	struct rig r;
	int32_t id;

	begin_rig(&r, "b.x, a.long ,,c");
	set_config(&r, "billing", "match", "client_id=billing-\\d");
	set_config(&r, "billing", "metrics", "a.,c");
	set_config(&r, "billing", "interval.ms", "500");
	set_config(&r, "java", "match", "client_id=.*,client_software_name=.*");
	set_config(&r, "java", "metrics", "*");
	EXPECT_Z(list_prefixes(&r), "a. b.x c");
	EXPECT_EQ(r.order.interval_ms, 500);
	EXPECT(metrics_order_includes(&r.order, STR("a.1")));
	EXPECT(metrics_order_includes(&r.order, STR("c")));
	EXPECT(!metrics_order_includes(&r.order, STR("b.")));
	id = r.order.subscription_id;
	r.client.selectors[SELECTOR_CLIENT_ID] = STR("billing-12"); /* the whole value must match */
	EXPECT_Z(list_prefixes(&r), "a.long b.x c");
	EXPECT(r.order.interval_ms == 1000 && r.order.subscription_id != id);
	r.client.selectors[SELECTOR_SOFTWARE_NAME] = STR("librdkafka");
	EXPECT_Z(list_prefixes(&r), "*");
	r.client.selectors[SELECTOR_SOFTWARE_VERSION] = STR("2.5.0");
	EXPECT_Z(list_prefixes(&r), "");
	end_rig(&r);
}

TEST(without_a_subscription_nothing_is_stored)
{
	struct rig r;

	begin_rig(&r, "*");
	PUSH(&r, { LATENCY, GAUGE, 1, { NULL } });
	set_config(&r, "s", "metrics", NULL);
	set_config(&r, "s", "interval.ms", NULL);
	EXPECT_EQ(SEND(&r, .terminating = false), KERR_UNKNOWN_SUBSCRIPTION_ID);
	EXPECT_OK(subscribe(&r));
	EXPECT_OK(subscribe(&r));
	EXPECT(r.order.n_prefixes == 0 && r.order.interval_ms == 300000);
	EXPECT_OK(SEND(&r, .metrics = encode_points(&r, &(struct point){ .name = LATENCY }, 1)));
	EXPECT(r.registry.store.instances.n == 0 && r.registry.store.n_series == 0);
	end_rig(&r);
}

/* ---- checks ---------------------------------------------------------------------------------- */

TEST(early_requests_are_throttled)
{
	struct rig r;

	begin_rig(&r, "*");
	EXPECT_OK(subscribe(&r));
	EXPECT_EQ(subscribe(&r), KERR_THROTTLING_QUOTA_EXCEEDED);
	EXPECT_OK(SEND(&r, .terminating = false));
	r.now_ms += 899;
	EXPECT_EQ(SEND(&r, .subscription_id = 1), KERR_THROTTLING_QUOTA_EXCEEDED);
	EXPECT_EQ(subscribe(&r), KERR_THROTTLING_QUOTA_EXCEEDED);
	r.now_ms += 1;
	EXPECT_OK(SEND(&r, .terminating = false));
	EXPECT_OK(SEND(&r, .terminating = true));
	r.now_ms += 1000;
	EXPECT_EQ(SEND(&r, .terminating = true), KERR_INVALID_REQUEST);
	EXPECT(r.registry.accepted_pushes == 3 && r.registry.rejected_pushes == 2);
	end_rig(&r);
}

TEST(a_client_may_subscribe_at_once_after_a_stale_id_or_an_unknown_codec)
{
	struct rig r;

	begin_rig(&r, "*");
	EXPECT_OK(subscribe(&r));
	EXPECT_EQ(SEND(&r, .compression_type = 5), KERR_UNSUPPORTED_COMPRESSION_TYPE);
	EXPECT_OK(subscribe(&r));
	EXPECT_OK(SEND(&r, .terminating = false));
	set_config(&r, "s", "metrics", "org.");
	EXPECT_EQ(SEND(&r, .compression_type = -1), KERR_UNKNOWN_SUBSCRIPTION_ID);
	EXPECT_OK(subscribe(&r));
	EXPECT_EQ(SEND(&r, .metrics = { arena_must(&r.mem, BYTES_MAX + 1), BYTES_MAX + 1 }),
		  KERR_TELEMETRY_TOO_LARGE);
	EXPECT_EQ(subscribe(&r), KERR_THROTTLING_QUOTA_EXCEEDED);
	for (uint8_t last = 0; last <= 1; last++) {
		r.client.instance_id = (struct uuid){ { [15] = last } };
		EXPECT_EQ(SEND(&r, .terminating = false), KERR_INVALID_REQUEST);
	}
	end_rig(&r);
}

TEST(every_codec_is_read_and_none_expands_beyond_the_limit)
{
	struct rig r;
	struct str bomb;

	begin_rig(&r, "*");
	bomb = (struct str){ arena_must(&r.mem, 1000000), 1000000 };
	(void)list_prefixes(&r);
	for (int8_t codec = 0; codec < CODECS; codec++) {
		struct str plain = encode_points(&r, &(struct point){ "n", DELTA, 1, { NULL } }, 1);
		struct str payloads[] = { compress_bytes(&r, codec, plain), STR(""),
					  compress_bytes(&r, codec, bomb),
					  compress_bytes(&r, codec, STR("\x0a\x7f")), STR("junk") };
		enum kerr want[] = { KERR_NONE, KERR_NONE, KERR_TELEMETRY_TOO_LARGE,
				     KERR_INVALID_RECORD, KERR_INVALID_RECORD };

		for (size_t i = 0; i < ARRAY_LEN(want); i++) {
			r.now_ms += 1000;
			EXPECT_EQ(SEND(&r, .compression_type = codec, .metrics = payloads[i]),
				  want[i]);
		}
	}
	EXPECT_Z(show_series(&r, "n"), "kafka_client_n_total{}=5");
	end_rig(&r);
}

TEST(a_payload_of_empty_messages_is_rejected)
{
	struct rig r;
	char *bytes;

	begin_rig(&r, "*");
	bytes = arena_must(&r.mem, BYTES_MAX);
	for (size_t i = 0; i < BYTES_MAX; i += 2)
		bytes[i] = '\x0a';
	EXPECT_OK(subscribe(&r));
	EXPECT_EQ(SEND(&r, .metrics = { bytes, BYTES_MAX }), KERR_INVALID_RECORD);
	end_rig(&r);
}

/* ---- series ---------------------------------------------------------------------------------- */

TEST(deltas_accumulate_and_other_values_are_replaced)
{
	struct rig r;

	begin_rig(&r, "org.apache.kafka.");
	for (int i = 1; i <= 3; i++)
		PUSH(&r, { LATENCY, GAUGE, i * 0.5, { NULL } },
		     { "org.apache.kafka.record.error.total", DELTA, i, { "topic", "t", NULL } },
		     { "org.apache.kafka.sent", CUMULATIVE, i, { NULL } },
		     { "not.requested", GAUGE, i, { NULL } });
	EXPECT_Z(show_series(&r, "latency"), "kafka_client_producer_request_latency_avg{}=1.5");
	EXPECT_Z(show_series(&r, "sent"), "kafka_client_sent_total{}=3");
	EXPECT_Z(show_series(&r, "requested"), "none");
	PUSH(&r, { LATENCY, GAUGE, NAN, { NULL } },
	     { "org.apache.kafka.record.error.total", DELTA, -1, { "topic", "t", NULL } },
	     { "org.apache.kafka.record.error.total", DELTA, INFINITY, { "topic", "t", NULL } });
	EXPECT_Z(show_series(&r, "latency"), "none");
	EXPECT_Z(show_series(&r, "error"), "kafka_client_record_error_total{topic=t,}=6");
	EXPECT_EQ(r.registry.store.dropped[DROP_UNSUPPORTED], 4);
	end_rig(&r);
}

TEST(names_and_labels_are_made_valid_or_dropped)
{
	char long_text[600] = "";
	struct rig r;

	memset(long_text, 'x', sizeof(long_text) - 1);
	begin_rig(&r, "*");
	PUSH(&r,
	     { "1 {a}\n",
	       GAUGE,
	       1,
	       { "z-z", "\"", "principal", "User:admin", "__name__", "n", "e", "", NULL } },
	     { "twice", GAUGE, 1, { "a.b", "1", "a-b", "2", NULL } },
	     { "value", GAUGE, 1, { "a", long_text, NULL } },
	     { "label", GAUGE, 1, { long_text, "a", NULL } },
	     { "bytes", GAUGE, 1, { "a", "\xff", NULL } },
	     { "many",
	       GAUGE,
	       1,
	       { "a", "1", "b", "1", "c", "1", "d", "1", "e", "1", "f", "1", "g", "1", "h", "1",
		 "i", "1", NULL } },
	     { long_text, GAUGE, 1, { NULL } }, { "", GAUGE, 1, { NULL } });
	EXPECT_Z(
		show_series(&r, ""),
		"kafka_client_1__a__{exported___name__=n,exported_principal=User:admin,z_z=\",}=1");
	EXPECT_EQ(r.registry.store.dropped[DROP_LABELS], 5);
	EXPECT_EQ(r.registry.store.dropped[DROP_UNSUPPORTED], 2);
	end_rig(&r);
}

TEST(a_user_cannot_change_the_instance_of_another)
{
	struct rig r;

	begin_rig(&r, "*");
	PUSH(&r, { "n", GAUGE, 1, { NULL } });
	r.client.principal = STR("User:mallory");
	PUSH(&r, { "n", GAUGE, 2, { NULL } });
	EXPECT_OK(SEND(&r, .terminating = true));
	r.client.principal = STR("User:alice");
	EXPECT_Z(show_series(&r, "n"), "kafka_client_n{}=1");
	PUSH(&r, { "n", GAUGE, 3, { NULL } });
	end_rig(&r);
}

TEST(series_and_instances_expire)
{
	struct rig r;
	struct metrics_store *store = &r.registry.store;

	begin_rig(&r, "*");
	set_config(&r, "s", "interval.ms", "100000");
	PUSH(&r, { "old", GAUGE, 1, { NULL } }, { "new", GAUGE, 1, { NULL } });
	r.now_ms += 99000;
	PUSH(&r, { "new", GAUGE, 2, { NULL } });
	metrics_store_expire(store, r.now_ms + 199999);
	EXPECT_EQ(store->n_series, 2);
	metrics_store_expire(store, r.now_ms += 200000);
	EXPECT_Z(show_series(&r, ""), "kafka_client_new{}=2");
	EXPECT_EQ(store->names.n, 1);
	EXPECT_OK(SEND(&r, .terminating = true));
	metrics_store_expire(store, r.now_ms + 59999);
	EXPECT_EQ(store->n_series, 1);
	metrics_store_expire(store, r.now_ms + 60000);
	EXPECT(store->instances.n == 0 && store->n_series == 0 && store->bytes == 0);
	end_rig(&r);
}

/* Pushes n series that differ in their name or, with a label's value, in that label. */
static void push_many(struct rig *r, int first, int n, const char *value)
{
	struct arena_mark mark = arena_mark(&r->mem);
	struct point *points = arena_must(&r->mem, (size_t)n * sizeof(*points));

	for (int i = 0; i < n; i++) {
		const char *text = arena_printf(&r->mem, "%s%d", value ? value : "", first + i).at;

		points[i] = value ? (struct point){ "n", GAUGE, 1, { "l", text, NULL } }
				  : (struct point){ text, GAUGE, 1, { NULL } };
	}
	push_points(r, points, (size_t)n);
	arena_release(&r->mem, mark);
}

TEST(series_of_a_client_and_names_are_limited)
{
	struct rig r;
	struct metrics_store *store = &r.registry.store;

	begin_rig(&r, "*");
	push_many(&r, 0, 1005, NULL);
	push_many(&r, 999, 3, NULL);
	EXPECT(store->n_series == 1000 && store->dropped[DROP_SERIES] == 7);
	become_client(&r, 1);
	push_many(&r, 1000, 1000, NULL);
	become_client(&r, 2);
	push_many(&r, 1990, 20, NULL);
	EXPECT(store->n_series == 2010 && store->dropped[DROP_NAMES] == 10);
	end_rig(&r);
}

TEST(a_push_beyond_the_limit_leaves_no_stale_value)
{
	struct rig r;

	begin_rig(&r, "*");
	push_many(&r, 5005, 1000, NULL);
	EXPECT_Z(show_series(&r, "6004"), "kafka_client_6004{}=1");
	push_many(&r, 5000, 1005, NULL);
	EXPECT_Z(show_series(&r, "6004"), "none");
	EXPECT_Z(show_series(&r, "5000"), "kafka_client_5000{}=1");
	EXPECT(r.registry.store.n_series == 1000 && r.registry.store.dropped[DROP_SERIES] == 5);
	end_rig(&r);
}

TEST(series_of_a_broker_are_limited_in_number_and_bytes)
{
	char long_text[500] = "";
	struct rig r;

	begin_rig(&r, "*");
	for (uint32_t i = 0; i <= TELEMETRY_SERIES_MAX / 1000; i++) {
		become_client(&r, i);
		push_many(&r, 0, 1000, "");
	}
	EXPECT_EQ(r.registry.store.n_series, TELEMETRY_SERIES_MAX);
	EXPECT_EQ(r.registry.store.dropped[DROP_SERIES], 1000);
	metrics_store_expire(&r.registry.store, INT64_MAX);
	memset(long_text, 'x', sizeof(long_text) - 1);
	for (uint32_t i = 0; i < 220; i++) {
		become_client(&r, i);
		push_many(&r, 0, 150, long_text);
	}
	EXPECT(r.registry.store.bytes <= TELEMETRY_BYTES_MAX);
	EXPECT(r.registry.store.n_series > 25000 && r.registry.store.n_series < 220 * 150);
	end_rig(&r);
}

TEST(a_full_store_evicts_only_instances_without_series)
{
	struct rig r;

	begin_rig(&r, "*");
	EXPECT_OK(subscribe(&r));
	for (uint32_t i = 1; i <= TELEMETRY_CLIENTS_MAX; i++) {
		become_client(&r, i);
		push_many(&r, 0, 1, NULL);
	}
	EXPECT_EQ(r.registry.store.n_series, TELEMETRY_CLIENTS_MAX);
	become_client(&r, 0);
	(void)list_prefixes(&r);
	EXPECT_EQ(SEND(&r, .terminating = false), KERR_UNKNOWN_SUBSCRIPTION_ID);
	EXPECT_OK(subscribe(&r));
	EXPECT_EQ(r.order.n_prefixes, 0);
	EXPECT_EQ(r.registry.store.dropped[DROP_CLIENTS], 2);
	EXPECT_EQ(r.registry.store.instances.n, TELEMETRY_CLIENTS_MAX);
	end_rig(&r);
}
