/* load_store.c - connects the load table to the node: its image, its clock and its brokers. */
#include "controller/server/balancer/load_store.h"

#include "common/base/log.h"
#include "common/base/uuid_pb.h"
#include "controller/server/link.h"

#define WARN_EVERY_MS 60000

struct load_store {
	struct load_table *table;
	int64_t next_warning_ms;
};

void load_store_open(struct node *n)
{
	n->loads = mem_alloc(sizeof(*n->loads));
	n->loads->table = load_table_new(n->links.seed);
}

void load_store_close(struct node *n)
{
	if (n->loads != NULL)
		load_table_free(n->loads->table);
	mem_free(n->loads);
	n->loads = NULL;
}

void load_store_add_report(struct session *s, const Weir__LoadReport *m)
{
	struct node *n = s->node;
	int64_t now_ms = env_mono_ms(n->env);

	if (n->loads == NULL || s->link == NULL || s->link->id != m->broker)
		return;
	if (load_table_add_report(n->loads->table, n->stable, m, now_ms) != ERR_INVALID ||
	    now_ms < n->loads->next_warning_ms)
		return;
	n->loads->next_warning_ms = now_ms + WARN_EVERY_MS;
	log_warn("balancer", "ignored a malformed load report", F_I64("broker", m->broker));
}

static const struct broker_load *find_broker(const struct node *n, int32_t broker)
{
	return n->loads != NULL ? load_table_find_broker(n->loads->table, n->stable, broker) : NULL;
}

int64_t load_store_get_age_ms(const struct node *n, int32_t broker)
{
	const struct broker_load *load = find_broker(n, broker);

	return load != NULL ? env_mono_ms(n->env) - load->measured_ms : -1;
}

int64_t load_store_get_copy_rate(const struct node *n, int32_t broker)
{
	const struct broker_load *load = find_broker(n, broker);

	return load != NULL ? load->copy_rate : -1;
}

void load_store_build_model(const struct node *n, struct arena *a, struct balance_model *m)
{
	ASSERT(n->loads != NULL);
	load_table_build_model(n->loads->table, n->stable, a, m);
}

bool load_store_find_replica(const struct node *n, int32_t broker, struct uuid topic_id,
			     int32_t partition, struct replica_load *out)
{
	return n->loads != NULL && load_table_find_replica(n->loads->table, n->stable, broker,
							   topic_id, partition, out);
}

static void push_to_broker(const struct link *l, Weir__Response body)
{
	Weir__Status status = WEIR__STATUS__INIT;

	body.status = &status;
	if (l != NULL && l->session != NULL && l->is_streaming)
		(void)rpc_push(l->session->rpc, &body.base);
}

void load_store_request_reports(struct node *n)
{
	Weir__StartLoadReports m = WEIR__START_LOAD_REPORTS__INIT;
	Weir__Response out = WEIR__RESPONSE__INIT;

	out.body_case = WEIR__RESPONSE__BODY_START_LOAD_REPORTS;
	out.start_load_reports = &m;
	MAP_FOR (slot, &n->links)
		push_to_broker(slot->value, out);
}

void load_store_request_disk(struct node *n, int32_t broker, struct uuid topic_id,
			     int32_t partition, int16_t disk)
{
	const struct broker_load *load = find_broker(n, broker);
	Weir__PlaceReplica m = WEIR__PLACE_REPLICA__INIT;
	Weir__Response out = WEIR__RESPONSE__INIT;
	char path[LOAD_PATH_BYTES_MAX + 1];

	if (load == NULL || disk < 0 || disk >= load->n_disks)
		return;
	memcpy(path, load->disks[disk].path.at, (size_t)load->disks[disk].path.n);
	path[load->disks[disk].path.n] = '\0';
	m.topic_id = uuid_bytes(&topic_id);
	m.partition = partition;
	m.path = path;
	out.body_case = WEIR__RESPONSE__BODY_PLACE_REPLICA;
	out.place_replica = &m;
	push_to_broker(link_of(n, broker), out);
}
