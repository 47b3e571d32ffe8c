/* routes.c - see routes.h. */
#include "common/client/routes.h"

#include "common/wire/kerr.h"
#include "kafka/apis.h"

struct partition_leader {
	int32_t id, epoch;
};
struct topic_leaders {
	struct uuid id;
	struct partition_leader *v;
	int32_t n;
	char name[];
};

void routes_init(struct routes *r)
{
	*r = (struct routes){ 0 };
	strmap_init(&r->topics, 0);
}

void routes_fini(struct routes *r)
{
	routes_forget_leaders(r);
	mem_free(r->v);
}

/* ---- addresses ------------------------------------------------------------------------------- */

/* A host appears in logs and on terminals, so it must have no control characters. */
static bool make_address(struct str host, int32_t port, struct peer_addr *out)
{
	if (host.n >= 2 && host.at[0] == '[' && host.at[host.n - 1] == ']')
		host = (struct str){ host.at + 1, host.n - 2 };
	if (host.n == 0 || host.n >= sizeof(out->host) || port <= 0 || port > UINT16_MAX)
		return false;
	for (size_t i = 0; i < host.n; i++)
		if ((uint8_t)host.at[i] <= ' ' || strchr("/,\x7f", host.at[i]))
			return false;
	*out = (struct peer_addr){ .port = port };
	memcpy(out->host, host.at, host.n);
	return true;
}

static struct routes_broker *find_broker(const struct routes *r, int32_t id)
{
	for (int32_t i = r->n_bootstrap; i < r->n; i++)
		if (r->v[i].id == id)
			return &r->v[i];
	return NULL;
}

static struct routes_broker *add_broker(struct routes *r, int32_t id)
{
	r->v = mem_grow(r->v, sizeof(*r->v) * ((size_t)r->n + 1));
	r->v[r->n] = (struct routes_broker){ .id = id };
	return &r->v[r->n++];
}

void routes_add_bootstrap(struct routes *r, struct str host, int32_t port)
{
	struct peer_addr address;

	ASSERT(r->n == r->n_bootstrap);
	if (make_address(host, port, &address))
		add_broker(r, ROUTES_NO_BROKER)->address = address;
	r->n_bootstrap = r->n;
}

void routes_learn_broker(struct routes *r, int32_t id, struct str host, int32_t port)
{
	struct routes_broker *b = find_broker(r, id);
	struct peer_addr address;

	if (id < 0 || !make_address(host, port, &address))
		return;
	if (!b && r->n - r->n_bootstrap == ROUTES_BROKERS_MAX)
		r->n = r->n_bootstrap; /* the next response brings back those that still exist */
	if (!b)
		b = add_broker(r, id);
	b->address = address;
	b->is_listed = true;
}

bool routes_learn_brokers(struct routes *r, const struct metadata_response *m)
{
	if (r->cluster_id.n > 0 && !str_eq(r->cluster_id, m->cluster_id))
		return false;
	for (int32_t i = 0; i < r->n; i++)
		r->v[i].is_listed = false;
	for (int32_t i = 0; i < i32_min(m->n_brokers, ROUTES_BROKERS_MAX); i++)
		routes_learn_broker(r, m->brokers[i].node_id, m->brokers[i].host,
				    m->brokers[i].port);
	return true;
}

void routes_learn_coordinators(struct routes *r, int version,
			       const struct find_coordinator_response *found)
{
	if (version < 4 && !found->error_code)
		routes_learn_broker(r, found->node_id, found->host, found->port);
	for (int32_t i = 0; i < found->n_coordinators; i++)
		if (!found->coordinators[i].error_code)
			routes_learn_broker(r, found->coordinators[i].node_id,
					    found->coordinators[i].host,
					    found->coordinators[i].port);
}

const struct peer_addr *routes_find_broker(const struct routes *r, int32_t id)
{
	const struct routes_broker *b = find_broker(r, id);

	return b ? &b->address : NULL;
}

const struct peer_addr *routes_get_candidate(const struct routes *r, uint32_t turn)
{
	ASSERT(r->n > 0);
	return &r->v[turn % (uint32_t)r->n].address;
}

bool routes_is_same_address(const struct peer_addr *a, const struct peer_addr *b)
{
	return a->port == b->port && strcmp(a->host, b->host) == 0;
}

/* ---- leaders --------------------------------------------------------------------------------- */

static struct topic_leaders *prepare_topic(struct routes *r,
					   const struct metadata_response_topic *from)
{
	struct topic_leaders *t = strmap_find(&r->topics, from->name);

	if (!t) {
		t = mem_alloc(sizeof(*t) + from->name.n);
		memcpy(t->name, from->name.at, from->name.n);
		strmap_put(&r->topics, (struct str){ t->name, from->name.n }, t);
	}
	if (!uuid_eq(t->id, from->topic_id))
		t->n = 0; /* the epochs of a recreated topic start again */
	t->id = from->topic_id;
	if (t->n < from->n_partitions)
		t->v = mem_grow(t->v, sizeof(*t->v) * (size_t)from->n_partitions);
	while (t->n < from->n_partitions)
		t->v[t->n++] = (struct partition_leader){ ROUTES_NO_BROKER, -1 };
	return t;
}

static int32_t learn_topic(struct routes *r, const struct metadata_response_topic *from)
{
	struct topic_leaders *t = prepare_topic(r, from);
	int32_t n_changes = 0;

	for (int32_t i = 0; i < from->n_partitions; i++) {
		const struct metadata_response_partition *p = &from->partitions[i];
		struct partition_leader *known;

		if (p->partition_index < 0 || p->partition_index >= t->n || p->leader_id < 0)
			continue;
		known = &t->v[p->partition_index];
		if (p->leader_epoch >= 0 && p->leader_epoch < known->epoch)
			continue;
		n_changes += known->id != p->leader_id;
		*known = (struct partition_leader){ p->leader_id, p->leader_epoch };
	}
	return n_changes;
}

int32_t routes_learn_leaders(struct routes *r, const struct metadata_response *m)
{
	int32_t n_changes = 0;

	for (int32_t i = 0; i < m->n_topics; i++)
		if (!m->topics[i].error_code && m->topics[i].name.n > 0)
			n_changes += learn_topic(r, &m->topics[i]);
	return n_changes;
}

void routes_forget_leaders(struct routes *r)
{
	STRMAP_FOR (slot, &r->topics) {
		struct topic_leaders *t = slot->value;

		mem_free(t->v);
		mem_free(t);
	}
	strmap_fini(&r->topics);
}

int32_t routes_find_leader(const struct routes *r, struct str topic, int32_t partition)
{
	const struct topic_leaders *t = strmap_find(&r->topics, topic);

	return t && partition >= 0 && partition < t->n ? t->v[partition].id : ROUTES_NO_BROKER;
}

static bool lists_broker(const struct metadata_response *m, int32_t id)
{
	for (int32_t i = 0; i < i32_min(m->n_brokers, ROUTES_BROKERS_MAX); i++)
		if (m->brokers[i].node_id == id)
			return true;
	return false;
}

bool routes_omits_replica(const struct metadata_response *m,
			  const struct metadata_response_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++)
		for (int32_t j = 0; j < t->partitions[i].n_replica_nodes; j++)
			if (!lists_broker(m, t->partitions[i].replica_nodes[j]))
				return true;
	return false;
}

int64_t routes_sum_epochs(const struct metadata_response_topic *t)
{
	int64_t sum = 0;

	for (int32_t i = 0; i < t->n_partitions; i++)
		sum += i32_max(t->partitions[i].leader_epoch, 0);
	return sum;
}

/* ---- errors ---------------------------------------------------------------------------------- */

/* A repeated write may undo another client's change.  DeleteRecords cannot, as long as it names
 * offsets instead of -1. */
bool routes_is_repeatable(int api_key)
{
	switch (api_key) {
	case API_API_VERSIONS:
	case API_CONSUMER_GROUP_DESCRIBE:
	case API_DELETE_RECORDS:
	case API_DESCRIBE_CLUSTER:
	case API_DESCRIBE_CONFIGS:
	case API_DESCRIBE_GROUPS:
	case API_DESCRIBE_LOG_DIRS:
	case API_DESCRIBE_PRODUCERS:
	case API_DESCRIBE_QUORUM:
	case API_DESCRIBE_SHARE_GROUP_OFFSETS:
	case API_DESCRIBE_TRANSACTIONS:
	case API_FETCH:
	case API_FIND_COORDINATOR:
	case API_LIST_GROUPS:
	case API_LIST_OFFSETS:
	case API_LIST_TRANSACTIONS:
	case API_METADATA:
	case API_OFFSET_FETCH:
	case API_OFFSET_FOR_LEADER_EPOCH:
	case API_SHARE_GROUP_DESCRIBE:
	case API_WEIR_CLIENT_METRICS:
	case API_WEIR_SLOW_REQUESTS:
	case API_WEIR_CLIENTS:
	case API_WEIR_MIRROR_STATUS:
	case API_WEIR_STORAGE: return true;
	default: return false;
	}
}

enum routes_action routes_classify_error(int api_key, int error_code)
{
	switch (error_code) {
	case KERR_NONE: return ROUTES_DONE;
	case KERR_NETWORK_EXCEPTION: /* these three leave the outcome unknown */
	case KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
	case KERR_REQUEST_TIMED_OUT:
		return routes_is_repeatable(api_key) ? ROUTES_REFRESH : ROUTES_FAIL;
	case KERR_CONCURRENT_TRANSACTIONS:
	case KERR_COORDINATOR_LOAD_IN_PROGRESS:
	case KERR_NOT_ENOUGH_REPLICAS:
	case KERR_OFFSET_NOT_AVAILABLE:
	case KERR_THROTTLING_QUOTA_EXCEEDED:
	case KERR_UNSTABLE_OFFSET_COMMIT: return ROUTES_RETRY;
	default: return kerr_retriable(error_code) ? ROUTES_REFRESH : ROUTES_FAIL;
	}
}
