/* storage.c - see storage.h. */
#include "broker/http/storage.h"

#include "broker/api/security/visibility.h"
#include "broker/client/authz.h"
#include "common/meta/health/census.h"
#include "common/meta/mirrors.h"
#include "common/meta/config/topic_conf.h"
#include "common/web/json_write.h"
#include "kafka/apis.h"
#include "kafka/weir_storage.h"

struct storage_query {
	struct web_call **calls;
	const struct image_topic *topic; /* NULL: all */
	int64_t now_ms;
};
struct topic_usage {
	const struct image_topic *topic;
	int64_t *bytes;     /* of each partition's largest replica; -1: none was reported */
	int64_t disk_bytes; /* of all replicas */
	int64_t bytes_in, records_in, bytes_out;
};

static const struct weir_storage_response *get_response(const struct web_call *call)
{
	const struct weir_storage_response *out = call->response;

	return out && out->error_code == KERR_NONE ? out : NULL;
}

static void ask_brokers(struct web_request *v, const struct image_topic *topic, bool only_topics,
			void (*then)(struct web_request *))
{
	struct storage_query *q = v->work = WEB_REQUEST_NEW(v, struct storage_query);
	struct weir_storage_request *in = WEB_SCHEMA_NEW(v, weir_storage_request, 1);

	in->only_topics = only_topics;
	if (topic)
		in->topic_name = topic->name;
	q->topic = topic;
	q->now_ms = env_wall_ms(v->ask->env);
	q->calls = web_call_brokers(v, API_WEIR_STORAGE, 0, in);
	web_await_calls(v, then);
}

/* ---- topics ---------------------------------------------------------------------------------- */

static void add_usage(struct topic_usage *u, const struct weir_storage_response_topic *t)
{
	u->bytes_in += i64_max(t->bytes_in, 0);
	u->records_in += i64_max(t->records_in, 0);
	u->bytes_out += i64_max(t->bytes_out, 0);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct weir_storage_response_partition *p = &t->partitions[i];

		if (p->error_code != KERR_NONE || !image_partition(u->topic, p->partition_index))
			continue;
		u->bytes[p->partition_index] = i64_max(u->bytes[p->partition_index], p->bytes);
		u->disk_bytes += p->bytes;
	}
}

/* Returns the usage of the wanted topics that the caller may describe; the last has no topic. */
static struct topic_usage *sum_usage(struct web_request *v, const struct storage_query *q)
{
	const struct image *im = v->q->image;
	struct arena *mem = &v->ask->mem;
	struct topic_usage *all = arena_must(mem, ((size_t)im->n_topics + 1) * sizeof(*all));
	struct topic_usage *u = all;
	struct strmap by_name;

	strmap_init(&by_name, 1);
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		if ((q->topic && t != q->topic) ||
		    !authz_allows(v->q, ACL_DESCRIBE, ACL_TOPIC, t->name))
			continue;
		u->topic = t;
		u->bytes = arena_must(mem, (size_t)t->n_partitions * sizeof(*u->bytes));
		for (int32_t k = 0; k < t->n_partitions; k++)
			u->bytes[k] = -1;
		strmap_put(&by_name, t->name, u++);
	}
	for (struct web_call **call = q->calls; *call; call++) {
		const struct weir_storage_response *out = get_response(*call);

		for (int32_t i = 0; out && i < out->n_topics; i++)
			if ((u = strmap_find(&by_name, out->topics[i].name)))
				add_usage(u, &out->topics[i]);
	}
	strmap_fini(&by_name);
	return all;
}

static void put_retention(struct json *j, const struct web_request *v, const struct image_topic *t)
{
	const struct broker_conf *broker = v->shard->broker->conf;
	struct topic_conf c;

	if (!authz_allows(v->q, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, t->name))
		return;
	topic_conf_of(&broker->topic, v->q->image, broker->node_id, t, &c);
	json_object(j, "retention");
	json_bool(j, "delete", c.is_deleted);
	json_bool(j, "compact", c.is_compacted);
	json_i64(j, "ms", c.retention_ms);
	json_i64(j, "bytes", c.retention_bytes);
	json_close(j);
}

static void put_topic(struct json *j, const struct web_request *v, const struct topic_usage *u)
{
	const struct image_topic *t = u->topic;
	int32_t min_isr = census_min_isr(v->q->image, t), n_unsized = 0;
	struct census census = { 0 };
	int64_t bytes = 0;

	for (int32_t i = 0; i < t->n_partitions; i++) {
		census_add(&census, image_partition(t, i), min_isr);
		bytes += i64_max(u->bytes[i], 0);
		n_unsized += u->bytes[i] < 0;
	}
	json_str(j, "name", t->name);
	json_i64(j, "partition_count", t->n_partitions);
	json_i64(j, "replication_factor", image_factor(t));
	json_i64(j, "without_leader", census.offline);
	json_i64(j, "under_replicated", census.under_replicated);
	json_i64(j, "without_size", n_unsized);
	json_i64(j, "bytes", bytes);
	json_i64(j, "disk_bytes", u->disk_bytes);
	json_i64(j, "bytes_in", u->bytes_in);
	json_i64(j, "records_in", u->records_in);
	json_i64(j, "bytes_out", u->bytes_out);
	if (mirror_topic_is_read_only(t))
		json_str(j, "read_only_in", t->mirror->mirror);
	put_retention(j, v, t);
}

static void put_partitions(struct json *j, const struct topic_usage *u)
{
	json_array(j, "partitions");
	for (int32_t i = 0; i < u->topic->n_partitions; i++) {
		const struct image_partition *p = image_partition(u->topic, i);

		json_object(j, NULL);
		json_i64(j, "partition", i);
		json_i64(j, "leader", p->leader);
		json_ids(j, "replicas", p->replicas.v, p->replicas.n);
		json_ids(j, "isr", p->isr.v, p->isr.n);
		if (u->bytes[i] >= 0)
			json_i64(j, "bytes", u->bytes[i]);
		json_close(j);
	}
	json_close(j);
}

/* Counters of two responses are comparable only if the same brokers have contributed to them. */
static void put_sources(struct json *j, const struct storage_query *q)
{
	bool is_whole = q->calls[0] != NULL;

	json_i64(j, "time_ms", q->now_ms);
	json_array(j, "brokers");
	for (struct web_call **call = q->calls; *call; call++)
		if (get_response(*call))
			json_i64(j, NULL, (*call)->broker);
		else
			is_whole = false;
	json_close(j);
	json_bool(j, "whole", is_whole);
}

static void fill_topics(void *arg, struct writer *w)
{
	struct web_request *v = arg;
	const struct storage_query *q = v->work;
	const struct topic_usage *u = sum_usage(v, q);
	struct json j = { .w = w };

	json_object(&j, NULL);
	put_sources(&j, q);
	if (q->topic) {
		put_topic(&j, v, u);
		put_partitions(&j, u);
	} else {
		json_array(&j, "topics");
		for (; u->topic; u++) {
			json_object(&j, NULL);
			put_topic(&j, v, u);
			json_close(&j);
		}
		json_close(&j);
		json_bool(&j, "filtered", !visibility_is_complete(v->q, ACL_TOPIC));
	}
	json_close(&j);
}

static void on_topics(struct web_request *v)
{
	web_request_reply(v, JSON_TYPE, fill_topics, v);
}

void storage_get_topics(struct web_request *v)
{
	ask_brokers(v, NULL, true, on_topics);
}

void storage_get_topic(struct web_request *v)
{
	const struct image_topic *t = web_request_topic(v, ACL_DESCRIBE);

	if (t)
		ask_brokers(v, t, true, on_topics);
}

/* ---- brokers --------------------------------------------------------------------------------- */

static int64_t sum_dir_bytes(const struct weir_storage_response *out, int32_t dir)
{
	int64_t bytes = 0;

	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; k < out->topics[i].n_partitions; k++)
			if (out->topics[i].partitions[k].dir == dir)
				bytes += out->topics[i].partitions[k].bytes;
	return bytes;
}

static void put_known(struct json *j, const char *key, int64_t value)
{
	if (value >= 0)
		json_i64(j, key, value);
}

static void put_broker(struct json *j, int32_t id, const struct weir_storage_response *out)
{
	json_object(j, NULL);
	json_i64(j, "id", id);
	put_known(j, "bytes_in", out->bytes_in);
	put_known(j, "records_in", out->records_in);
	put_known(j, "bytes_out", out->bytes_out);
	json_array(j, "dirs");
	for (int32_t i = 0; i < out->n_dirs; i++) {
		const struct weir_storage_response_dir *d = &out->dirs[i];

		json_object(j, NULL);
		json_str(j, "path", d->path);
		json_bool(j, "online", d->error_code == KERR_NONE);
		json_i64(j, "log_bytes", sum_dir_bytes(out, i));
		put_known(j, "total_bytes", d->total_bytes);
		put_known(j, "free_bytes", d->free_bytes);
		put_known(j, "full_in_ms", d->full_in_ms);
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

/* Left out while a broker in service reports no traffic. */
static void put_total_traffic(struct json *j, const struct storage_query *q)
{
	struct topic_usage sum = { 0 };

	for (struct web_call **call = q->calls; *call; call++) {
		const struct weir_storage_response *out = get_response(*call);

		if (!out || out->bytes_in < 0)
			return;
		sum.bytes_in += out->bytes_in;
		sum.records_in += out->records_in;
		sum.bytes_out += out->bytes_out;
	}
	json_i64(j, "bytes_in", sum.bytes_in);
	json_i64(j, "records_in", sum.records_in);
	json_i64(j, "bytes_out", sum.bytes_out);
}

static void fill_brokers(void *arg, struct writer *w)
{
	const struct storage_query *q = arg;
	struct json j = { .w = w };

	json_object(&j, NULL);
	json_i64(&j, "time_ms", q->now_ms);
	put_total_traffic(&j, q);
	json_array(&j, "brokers");
	for (struct web_call **call = q->calls; *call; call++) {
		const struct weir_storage_response *out = get_response(*call);

		if (out)
			put_broker(&j, (*call)->broker, out);
	}
	json_close(&j);
	json_close(&j);
}

static void on_brokers(struct web_request *v)
{
	web_request_reply(v, JSON_TYPE, fill_brokers, v->work);
}

void storage_get_brokers(struct web_request *v)
{
	ask_brokers(v, NULL, false, on_brokers);
}
