/* consume_watch.c - notices that a log was replaced or truncated while it is being read.
 *
 * librdkafka 2.0 knows neither topic ids nor leader epochs: if a log has grown again, it continues
 * at the old offset and skips the new records below it.  So the topic ids are compared here, and
 * after a change of leader the last record that was read is read again. */
#include "common/base/crc32c.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/records/consume.h"
#include "controller/cli/records/record_lookup.h"

#include <inttypes.h>
#include <stdio.h>

#define METADATA_MS 2000
#define LOOKUP_MS 5000
#define PROBES_MAX 8

struct consume_watch {
	const char **topics;
	uint32_t turn;     /* chooses the broker */
	bool has_metadata; /* the cluster supports the request */
	struct record_lookup lookup;
};

/* ---- records --------------------------------------------------------------------------------- */

static uint32_t hash_record(const rd_kafka_message_t *m)
{
	int64_t timestamp_ms = rd_kafka_message_timestamp(m, NULL);
	uint32_t crc = crc32c(0, &timestamp_ms, sizeof(timestamp_ms));

	crc = m->key_len ? crc32c(crc, m->key, m->key_len) : crc;
	return m->len ? crc32c(crc, m->payload, m->len) : crc;
}

/* False: the leader did not respond.  A missing record proves nothing, because retention and
 * compaction remove records too. */
static bool compare_last_record(struct consume *c, struct consume_partition *p)
{
	rd_kafka_message_t *m;
	rd_kafka_resp_err_t e = record_lookup_read(&c->watch->lookup, p->topic->name, p->id,
						   p->last.offset, LOOKUP_MS, &m);

	if (e)
		return !record_client_is_transient(e);
	if (hash_record(m) != p->last.hash) {
		p->is_stale = true;
		c->code = cli_fail(
			c->cli, CLI_FAILED,
			"%s-%d was truncated or replaced: offset %" PRId64 " now holds another "
			"record than the one that was read, so new records may lie before it; "
			"see weir partitions epochs %s-%d, and read again from there",
			p->topic->name, p->id, p->last.offset, p->topic->name, p->id);
	}
	rd_kafka_message_destroy(m);
	return true;
}

void consume_watch_note_record(struct consume *c, struct consume_partition *p,
			       const rd_kafka_message_t *m)
{
	int32_t broker = rd_kafka_message_broker_id(m);

	if (p->last.offset >= 0 && broker != p->last.broker && !compare_last_record(c, p))
		fprintf(stderr,
			"warning: %s-%d has a new leader, which did not confirm the records up to "
			"offset %" PRId64 "\n",
			p->topic->name, p->id, p->last.offset);
	p->last.offset = m->offset;
	p->last.hash = hash_record(m);
	p->last.broker = broker;
}

/* ---- stalls ---------------------------------------------------------------------------------- */

/* Returns the offset that the partition waits for; -1: it is known to be at its end. */
static int64_t find_awaited_offset(const struct consume *c, const struct consume_partition *p)
{
	int64_t offset = i64_max(p->from, p->last.offset + 1), start, end = -1;

	(void)rd_kafka_get_watermark_offsets(c->client, p->topic->name, p->id, &start, &end);
	return p->is_reading && (end <= 0 || offset < end) ? offset : -1;
}

/* True: the leader can read at that offset. */
static bool probe_partition(struct cli *cli, const struct consume_partition *p, int64_t offset)
{
	struct partition_query query = { .topic = str_of(p->topic->name),
					 .partition = p->id,
					 .position = offset,
					 .leader_epoch = -1 };
	int32_t leader = cluster_find_leader(cli, query.topic, p->id);
	struct fetch_response out;
	struct kafka_call call = requests_build_fetch(
		&cli->mem, &query, 1, (struct fetch_limits){ .partition_bytes = 1 }, &out);

	if (leader < 0 || cluster_request(cli, leader, call, LOOKUP_MS) || out.n_responses != 1 ||
	    out.responses->n_partitions != 1)
		return false;
	if (out.responses->partitions->error_code == KERR_KAFKA_STORAGE_ERROR)
		fprintf(stderr,
			"warning: broker %d cannot read %s-%d at offset %" PRId64
			" from its disk or "
			"from the object store; weir cluster check names the cause\n",
			leader, p->topic->name, p->id, offset);
	return out.responses->partitions->error_code == KERR_NONE;
}

void consume_watch_explain_stall(struct consume *c)
{
	struct arena_mark mark = arena_mark(&c->cli->mem);
	int n_left = c->watch->has_metadata ? PROBES_MAX : 0;

	for (const struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++)
		for (int32_t id = 0; id < t->cap && n_left > 0; id++) {
			const struct consume_partition *p = t->partitions[id];
			int64_t offset = p ? find_awaited_offset(c, p) : -1;

			if (offset >= 0)
				n_left = probe_partition(c->cli, p, offset) ? n_left - 1 : 0;
		}
	arena_release(&c->cli->mem, mark);
}

/* ---- metadata -------------------------------------------------------------------------------- */

/* Tries only one broker, because records wait meanwhile; the next call tries the next one. */
static bool request_metadata(struct consume *c, int64_t timeout_ms, struct metadata_response *out)
{
	struct routes *routes = cluster_get_routes(c->cli);
	const struct peer_addr *at = routes_get_candidate(routes, c->watch->turn);
	struct cluster_part part = {
		.to = { cli_z(c->cli, str_of(at->host)), at->port },
		.call = requests_build_metadata(&c->cli->mem, c->watch->topics, c->n_topics, false,
						out),
	};

	if (!cluster_send(c->cli, &part, timeout_ms)) {
		(void)routes_learn_leaders(routes, out);
		return routes_learn_brokers(routes, out);
	}
	c->watch->turn++;
	return false;
}

static void check_topic(struct consume *c, struct consume_topic *t,
			const struct metadata_response_topic *now)
{
	if (uuid_is_zero(t->id))
		t->id = now->topic_id;
	if (!uuid_is_zero(now->topic_id) && !uuid_eq(t->id, now->topic_id)) {
		t->is_replaced = true;
		c->code =
			cli_fail(c->cli, CLI_MISSING,
				 "topic %s was deleted and created again; run the command again to "
				 "read the new topic from its start",
				 t->about.name);
		return;
	}
	for (int32_t i = 0; i < now->n_partitions; i++) {
		const struct metadata_response_partition *led = &now->partitions[i];
		struct consume_partition *p =
			led->partition_index >= 0 && led->partition_index < t->cap
				? t->partitions[led->partition_index]
				: NULL;

		if (!p || p->is_stale || led->leader_id < 0 ||
		    led->leader_epoch == p->checked_epoch)
			continue;
		if (p->last.offset >= 0 && !compare_last_record(c, p))
			return; /* the other partitions would wait as long */
		p->checked_epoch = led->leader_epoch;
	}
}

static void check_topics(struct consume *c, const struct metadata_response *now)
{
	for (struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++)
		for (int32_t i = 0; i < now->n_topics && !t->is_replaced; i++)
			if (!now->topics[i].error_code &&
			    str_eq(now->topics[i].name, str_of(t->about.name)))
				check_topic(c, t, &now->topics[i]);
}

void consume_watch_check(struct consume *c)
{
	struct arena_mark mark = arena_mark(&c->cli->mem);
	bool had_client = c->watch->lookup.client != NULL, has_response = false;
	struct metadata_response now;

	/* The first attempt may only find that the broker has stopped. */
	for (int attempt = 0; c->watch->has_metadata && !has_response && attempt < 2; attempt++)
		has_response = request_metadata(c, METADATA_MS, &now);
	if (has_response)
		check_topics(c, &now);
	if (had_client || !c->watch->lookup.client) /* a new client's settings are in the arena */
		arena_release(&c->cli->mem, mark);
}

int consume_watch_start(struct consume *c)
{
	struct consume_watch *w = c->watch = arena_must(&c->cli->mem, sizeof(*w));
	struct metadata_response now = { 0 };
	struct broker_addresses brokers;

	w->lookup.cli = c->cli;
	if (!link_find_brokers(c->cli, NULL, &brokers))
		return CLI_USAGE;
	cluster_set_bootstrap(c->cli, &brokers, 0);
	w->topics = arena_must(&c->cli->mem, (size_t)c->n_topics * sizeof(*w->topics));
	for (int i = 0; i < c->n_topics; i++)
		w->topics[i] = c->topics[i].about.name;
	for (int i = 1, n = cluster_get_routes(c->cli)->n; i <= n && !w->has_metadata; i++)
		w->has_metadata =
			request_metadata(c, i < n ? METADATA_MS : c->cli->timeout_ms, &now);
	if (!w->has_metadata)
		return CLI_OK;
	for (struct consume_topic *t = c->topics; t < c->topics + c->n_topics; t++)
		for (int32_t id = 0; id < t->about.n_partitions; id++)
			consume_range_get_partition(c, t->about.name, id); /* to hold its epoch */
	check_topics(c, &now);
	return c->code;
}

void consume_watch_stop(struct consume *c)
{
	if (c->watch)
		record_lookup_close(&c->watch->lookup);
}
