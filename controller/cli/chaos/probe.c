/* probe.c - see probe.h. */
#include "controller/cli/chaos/probe.h"

#include "common/base/prng.h"
#include "common/wire/kerr.h"
#include "controller/cli/mirror/verify_reader.h"
#include "kafka/alter_partition_reassignments.h"
#include "kafka/describe_quorum.h"

#include <stdio.h>

#define RESPONSE_MS 2000
enum { QUORUM_VERSION = 2, REASSIGN_VERSION = 0 };

/* One broker's view of the cluster. */
struct cluster_state {
	struct addr from;
	struct metadata_response metadata;
	struct describe_quorum_response quorum;
};

/* To any broker if `to` is empty; it is then set. */
static bool send_request(struct probe *p, struct addr *to, struct kafka_call call, struct text *why)
{
	struct cluster_part part = { .broker = CLUSTER_ANY_BROKER, .to = *to, .call = call };

	if (cluster_send(p->cli, &part, RESPONSE_MS) && why) {
		text_init(why, why->at, why->cap);
		text_printf(why, "%s", part.problem);
	}
	*to = part.to;
	return !part.err;
}

static bool fetch_metadata(struct probe *p, struct addr from, bool all_topics,
			   struct cluster_state *s, struct text *why)
{
	int n = all_topics ? METADATA_ALL_TOPICS : p->n_topics;

	s->from = from;
	return send_request(
		p, &s->from,
		requests_build_metadata(&p->cli->mem, p->topics, n, false, &s->metadata), why);
}

static bool fetch_from_any(struct probe *p, struct cluster_state *s, struct text *why)
{
	struct broker_addresses bootstrap;

	if (!link_find_brokers(p->cli, p->bootstrap, &bootstrap))
		return false;
	cluster_set_bootstrap(p->cli, &bootstrap, 0);
	if (why)
		text_init(why, why->at, why->cap);
	return fetch_metadata(p, (struct addr){ 0 }, false, s, why);
}

/* NULL: no controller is active, or the request is not permitted. */
static const struct describe_quorum_response_partition *fetch_quorum(struct probe *p,
								     struct cluster_state *s)
{
	struct describe_quorum_request_partition partition = { 0 };
	struct describe_quorum_request_topic topic = { STR("__cluster_metadata"), &partition, 1 };
	struct describe_quorum_request in = { &topic, 1 };
	const struct describe_quorum_response_partition *quorum;

	if (!send_request(p, &s->from,
			  requests_make_call(API_DESCRIBE_QUORUM, QUORUM_VERSION, &in, &s->quorum),
			  NULL) ||
	    s->quorum.error_code || s->quorum.n_topics < 1 || s->quorum.topics->n_partitions < 1)
		return NULL;
	quorum = s->quorum.topics->partitions;
	return quorum->error_code || quorum->leader_id < 0 ? NULL : quorum;
}

/* Only a timeout is retried: a refusal would stay. */
bool probe_start(struct probe *p, struct text *why)
{
	struct arena_mark mark = arena_mark(&p->cli->mem);
	int64_t deadline_ms = cli_now_ms() + p->cli->timeout_ms, began_ms;
	struct cluster_state s;
	bool responds;

	do {
		began_ms = cli_now_ms();
		responds = fetch_from_any(p, &s, why);
	} while (!responds && cli_now_ms() - began_ms >= RESPONSE_MS && cli_now_ms() < deadline_ms);
	if (responds) {
		p->n_brokers = s.metadata.n_brokers;
		p->has_quorum = fetch_quorum(p, &s) != NULL;
	}
	arena_release(&p->cli->mem, mark);
	return responds;
}

/* ---- recovery -------------------------------------------------------------------------------- */

static bool is_in_sync(const struct probe *p, const struct metadata_response *m, struct text *why)
{
	if (m->n_brokers < p->n_brokers) {
		text_printf(why, "%d of %d brokers are in service", m->n_brokers, p->n_brokers);
		return false;
	}
	for (int32_t t = 0; t < m->n_topics; t++) {
		const struct metadata_response_topic *topic = &m->topics[t];

		if (topic->error_code) {
			text_printf(why, "topic %.*s: %s", (int)topic->name.n, topic->name.at,
				    kerr_name(topic->error_code));
			return false;
		}
		for (int32_t i = 0; i < topic->n_partitions; i++) {
			const struct metadata_response_partition *part = &topic->partitions[i];

			if (part->leader_id >= 0 && part->n_isr_nodes >= part->n_replica_nodes)
				continue;
			text_printf(why, "%.*s-%d has %s%d of %d replicas in sync",
				    (int)topic->name.n, topic->name.at, part->partition_index,
				    part->leader_id < 0 ? "no leader and " : "", part->n_isr_nodes,
				    part->n_replica_nodes);
			return false;
		}
	}
	return true;
}

static bool is_quorum_whole(struct probe *p, struct cluster_state *s, struct text *why)
{
	const struct describe_quorum_response_partition *quorum = fetch_quorum(p, s);

	if (!quorum) {
		text_printf(why, "no controller is active");
		return false;
	}
	p->epoch_sum += quorum->leader_epoch;
	for (int32_t i = 0; i < quorum->n_current_voters; i++) {
		if (quorum->current_voters[i].log_end_offset < quorum->high_watermark) {
			text_printf(why, "controller %d is behind",
				    quorum->current_voters[i].replica_id);
			return false;
		}
	}
	return true;
}

/* Every broker must agree: the one that was paused or cut off may still have the old metadata. */
static bool check_recovery(struct probe *p, struct text *why)
{
	struct cluster_state first, other;

	if (!fetch_from_any(p, &first, why) || !is_in_sync(p, &first.metadata, why))
		return false;
	for (int32_t i = 0; i < first.metadata.n_brokers; i++) {
		const struct metadata_response_broker *b = &first.metadata.brokers[i];
		struct addr at = { cli_z(p->cli, b->host), b->port };

		if (!fetch_metadata(p, at, p->checks_all_topics, &other, why) ||
		    !is_in_sync(p, &other.metadata, why))
			return false;
	}
	p->epoch_sum = 0;
	for (int32_t t = 0; t < first.metadata.n_topics; t++)
		for (int32_t i = 0; i < first.metadata.topics[t].n_partitions; i++)
			p->epoch_sum += first.metadata.topics[t].partitions[i].leader_epoch;
	return !p->has_quorum || is_quorum_whole(p, &first, why);
}

bool probe_is_recovered(struct probe *p, struct text *why)
{
	struct arena_mark mark = arena_mark(&p->cli->mem);
	bool is_recovered = check_recovery(p, why);

	arena_release(&p->cli->mem, mark);
	return is_recovered;
}

/* ---- targets --------------------------------------------------------------------------------- */

static const struct metadata_response_topic *find_topic(const struct metadata_response *m,
							const char *name)
{
	for (int32_t i = 0; i < m->n_topics; i++)
		if (str_eq(m->topics[i].name, str_of(name)))
			return &m->topics[i];
	return NULL;
}

static bool has_replica(const struct metadata_response_partition *part, int32_t broker)
{
	for (int32_t i = 0; i < part->n_replica_nodes; i++)
		if (part->replica_nodes[i] == broker)
			return true;
	return false;
}

/* Draws one of the workload's partitions that have a leader, and a replica on the broker unless
 * that is -1.  NULL: there is none. */
static const struct metadata_response_partition *draw_partition(const struct probe *p,
								const struct metadata_response *m,
								int32_t broker, struct prng *random,
								const char **topic_name)
{
	const struct metadata_response_partition *drawn = NULL;
	uint64_t n_candidates = 0;

	for (int t = 0; t < p->n_topics; t++) {
		const struct metadata_response_topic *topic = find_topic(m, p->topics[t]);

		for (int32_t i = 0; topic && i < topic->n_partitions; i++) {
			const struct metadata_response_partition *part = &topic->partitions[i];

			if (part->leader_id < 0 || (broker >= 0 && !has_replica(part, broker)) ||
			    prng_below(random, ++n_candidates) > 0)
				continue;
			drawn = part;
			*topic_name = p->topics[t];
		}
	}
	return drawn;
}

static void set_address(struct probe_target *target, struct str host, int32_t port)
{
	snprintf(target->host, sizeof(target->host), "%.*s", (int)host.n, host.at);
	target->port = port;
}

static void set_controller(const struct describe_quorum_response *quorum, int32_t id,
			   struct probe_target *target)
{
	target->id = id;
	for (int32_t i = 0; i < quorum->n_nodes; i++) {
		const struct describe_quorum_response_node *node = &quorum->nodes[i];

		if (node->node_id == id && node->n_listeners > 0)
			set_address(target, node->listeners->host, node->listeners->port);
	}
}

/* `id` -1: the leader of a random partition. */
static bool set_broker(const struct probe *p, const struct metadata_response *m, int32_t id,
		       struct prng *random, struct probe_target *target)
{
	const struct metadata_response_partition *part =
		draw_partition(p, m, id, random, &target->topic);

	target->is_broker = true;
	target->id = id < 0 && part ? part->leader_id : id;
	target->partition = part ? part->partition_index : -1;
	for (int32_t i = 0; i < m->n_brokers; i++)
		if (m->brokers[i].node_id == target->id)
			set_address(target, m->brokers[i].host, m->brokers[i].port);
	return target->host[0] != '\0';
}

static bool draw_target(struct probe *p, enum target_kind kind, struct prng *random,
			struct probe_target *target, struct text *why)
{
	const struct describe_quorum_response_partition *quorum = NULL;
	const struct metadata_response *m;
	struct cluster_state s;
	int32_t n_nodes, drawn;

	if (!fetch_from_any(p, &s, why))
		return false;
	m = &s.metadata;
	if (kind == TARGET_CONTROLLER || (kind == TARGET_ANY && p->has_quorum))
		quorum = fetch_quorum(p, &s);
	if (kind == TARGET_CONTROLLER) {
		if (quorum)
			set_controller(&s.quorum, quorum->leader_id, target);
		else
			text_printf(why,
				    "DescribeQuorum failed, so the active controller is unknown");
		return quorum != NULL;
	}
	n_nodes = m->n_brokers + (quorum ? quorum->n_current_voters : 0);
	drawn = n_nodes > 0 ? (int32_t)prng_below(random, (uint64_t)n_nodes) : -1;
	if (quorum && drawn >= m->n_brokers) {
		set_controller(&s.quorum, quorum->current_voters[drawn - m->n_brokers].replica_id,
			       target);
		return true;
	}
	if (drawn >= 0 && set_broker(p, m, kind == TARGET_LEADER ? -1 : m->brokers[drawn].node_id,
				     random, target))
		return true;
	text_printf(why, "no broker in service fits the target");
	return false;
}

bool probe_find_target(struct probe *p, enum target_kind kind, uint64_t seed,
		       struct probe_target *target, struct text *why)
{
	struct arena_mark mark = arena_mark(&p->cli->mem);
	struct prng random;
	bool is_found;

	prng_seed(&random, seed);
	*target = (struct probe_target){ .partition = -1 };
	is_found = draw_target(p, kind, &random, target, why);
	arena_release(&p->cli->mem, mark);
	return is_found;
}

static const struct metadata_response_partition *
fetch_partition(struct probe *p, const char *name, int32_t partition, struct cluster_state *s)
{
	const struct metadata_response_topic *topic =
		fetch_from_any(p, s, NULL) ? find_topic(&s->metadata, name) : NULL;

	for (int32_t i = 0; topic && i < topic->n_partitions; i++)
		if (topic->partitions[i].partition_index == partition)
			return &topic->partitions[i];
	return NULL;
}

bool probe_describe_partition(struct probe *p, const char *topic, int32_t partition,
			      struct probe_partition *out)
{
	struct arena_mark mark = arena_mark(&p->cli->mem);
	struct cluster_state s;
	const struct metadata_response_partition *part = fetch_partition(p, topic, partition, &s);

	if (part) {
		out->leader = part->leader_id;
		out->n_in_sync = part->n_isr_nodes;
		out->n_replicas = i32_min(part->n_replica_nodes, (int32_t)ARRAY_LEN(out->replicas));
		for (int32_t r = 0; r < out->n_replicas; r++)
			out->replicas[r] = part->replica_nodes[r];
	}
	arena_release(&p->cli->mem, mark);
	return part != NULL;
}

/* ---- replicas -------------------------------------------------------------------------------- */

/* Since KIP-392 followers serve consumers too. */
static enum history_outcome compare_follower(struct probe *p, const char *topic,
					     const struct metadata_response_partition *part,
					     int32_t follower, struct text *why)
{
	static const struct verify_rules rules = { .end = INT64_MAX, .key_slots_max = 16 };
	const int32_t brokers[VERIFY_SIDES] = { part->leader_id, follower };
	struct verify_session sessions[VERIFY_SIDES];
	struct verify_reader readers[VERIFY_SIDES];
	struct verify_result r;

	for (int i = 0; i < VERIFY_SIDES; i++) {
		verify_session_init(&sessions[i], p->cli,
				    arena_printf(&p->cli->mem, "broker %d", brokers[i]).at);
		sessions[i].topic = str_of(topic);
		sessions[i].tries_once = true;
		verify_reader_init(&readers[i], &sessions[i], part->partition_index);
	}
	readers[VERIFY_COPY].follower = follower;
	r = verify_compare(&readers[VERIFY_SOURCE].log, &readers[VERIFY_COPY].log, &rules);
	for (int i = 0; i < VERIFY_SIDES; i++) {
		if (sessions[i].has_failed)
			text_printf(why, "%s", sessions[i].why);
		verify_reader_fini(&readers[i]);
		verify_session_fini(&sessions[i]);
	}
	if (r.verdict != VERIFY_DIFFERENT)
		return r.verdict == VERIFY_SAME ? HISTORY_OK : HISTORY_UNKNOWN;
	text_printf(why, "offset %lld of %s-%d differs between brokers %d and %d",
		    (long long)r.offset, topic, part->partition_index, part->leader_id, follower);
	return HISTORY_FAILED;
}

enum history_outcome probe_compare_replicas(struct probe *p, const char *topic, int32_t partition,
					    struct text *why)
{
	struct arena_mark mark = arena_mark(&p->cli->mem);
	enum history_outcome outcome = HISTORY_OK;
	struct cluster_state s;
	const struct metadata_response_partition *part = fetch_partition(p, topic, partition, &s);

	if (!part || part->leader_id < 0) {
		text_printf(why, "the partition has no leader");
		outcome = HISTORY_UNKNOWN;
	}
	for (int32_t i = 0; outcome == HISTORY_OK && i < part->n_replica_nodes; i++)
		if (part->replica_nodes[i] != part->leader_id)
			outcome = compare_follower(p, topic, part, part->replica_nodes[i], why);
	arena_release(&p->cli->mem, mark);
	return outcome;
}

static int64_t fetch_local_start(struct probe *p, const struct metadata_response_broker *b,
				 const struct partition_query *query)
{
	struct addr at = { cli_z(p->cli, b->host), b->port };
	struct list_offsets_response out;

	if (!send_request(p, &at,
			  requests_build_list_offsets(&p->cli->mem, query, 1, UP_TO_LOG_END, &out),
			  NULL) ||
	    out.n_topics < 1 || out.topics->n_partitions < 1 || out.topics->partitions->error_code)
		return -1;
	return out.topics->partitions->offset;
}

int64_t probe_get_local_start(struct probe *p, const char *topic, int32_t partition)
{
	struct partition_query query = { str_of(topic), partition, LIST_EARLIEST_LOCAL,
					 .leader_epoch = -1 };
	struct arena_mark mark = arena_mark(&p->cli->mem);
	struct cluster_state s;
	const struct metadata_response_partition *part = fetch_partition(p, topic, partition, &s);
	int32_t n_left = part ? part->n_replica_nodes : 0;
	int64_t start = n_left > 0 ? INT64_MAX : -1;

	for (int32_t i = 0; n_left > 0 && i < s.metadata.n_brokers; i++) {
		if (!has_replica(part, s.metadata.brokers[i].node_id))
			continue;
		start = i64_min(start, fetch_local_start(p, &s.metadata.brokers[i], &query));
		n_left--;
	}
	arena_release(&p->cli->mem, mark);
	return n_left > 0 ? -1 : start;
}

/* ---- reassignment ---------------------------------------------------------------------------- */

static int32_t *shuffle_brokers(struct cli *cli, const struct metadata_response *m,
				struct prng *random)
{
	int32_t *ids = arena_must(&cli->mem, (size_t)m->n_brokers * sizeof(*ids));

	for (int32_t i = 0; i < m->n_brokers; i++) {
		uint64_t other = prng_below(random, (uint64_t)i + 1);

		ids[i] = ids[other];
		ids[other] = m->brokers[i].node_id;
	}
	return ids;
}

static bool submit_reassignment(struct probe *p, struct prng *random, struct text *why)
{
	struct alter_partition_reassignments_request_partition move;
	struct alter_partition_reassignments_request_topic topic = { .partitions = &move,
								     .n_partitions = 1 };
	struct alter_partition_reassignments_request in = { RESPONSE_MS, true, &topic, 1 };
	struct alter_partition_reassignments_response out;
	const struct metadata_response_partition *part;
	struct cluster_state s;
	const char *name = NULL;
	int16_t error;

	if (!fetch_from_any(p, &s, why))
		return false;
	part = draw_partition(p, &s.metadata, -1, random, &name);
	if (!part || s.metadata.n_brokers < p->replication_factor) {
		text_printf(why, "too few brokers are in service");
		return false;
	}
	topic.name = str_of(name);
	move.partition_index = part->partition_index;
	move.replicas = shuffle_brokers(p->cli, &s.metadata, random);
	move.n_replicas = p->replication_factor;
	if (!send_request(p, &s.from,
			  requests_make_call(API_ALTER_PARTITION_REASSIGNMENTS, REASSIGN_VERSION,
					     &in, &out),
			  why))
		return false;
	error = out.error_code;
	if (!error && out.n_responses > 0 && out.responses->n_partitions > 0)
		error = out.responses->partitions->error_code;
	if (error)
		text_printf(why, "%s", kerr_name(error));
	return !error;
}

bool probe_reassign_partition(struct probe *p, uint64_t seed, struct text *why)
{
	struct arena_mark mark = arena_mark(&p->cli->mem);
	struct prng random;
	bool is_accepted;

	prng_seed(&random, seed);
	is_accepted = submit_reassignment(p, &random, why);
	arena_release(&p->cli->mem, mark);
	return is_accepted;
}
