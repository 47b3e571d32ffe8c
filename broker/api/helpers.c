/* helpers.c - what many handlers ask: a broker's address for this client, a topic by name or id. */
#include "broker/api/api.h"

#include "broker/client/client.h"

const struct image_endpoint *api_endpoint(const struct req *q, const struct image_broker *b)
{
	const struct broker_conf *c = q->shard->broker->conf;
	struct str name = c->listener[q->client ? q->client->listener : 0].name;

	if (!b || b->is_fenced)
		return NULL;
	for (int32_t i = 0; i < b->n_endpoints; i++)
		if (str_eq(b->endpoints[i].name, name))
			return &b->endpoints[i];
	return NULL;
}

const struct image_topic *api_topic(const struct req *q, struct str name, struct uuid id)
{
	if (!q->image)
		return NULL;
	if (!uuid_is_zero(id))
		return image_topic_by_id(q->image, id);
	return str_null(name) ? NULL : image_topic_named(q->image, name);
}

enum kerr api_partition_known(const struct image_topic *t, int32_t partition, bool by_id)
{
	if (!t && by_id)
		return KERR_UNKNOWN_TOPIC_ID;
	if (!t || partition < 0 || partition >= t->n_partitions)
		return KERR_UNKNOWN_TOPIC_OR_PARTITION;
	return KERR_NONE;
}

void api_mark_partitions(struct req *q, bool **flags, struct str topic, const int32_t *partitions,
			 int32_t n)
{
	int32_t at, n_known;

	if (!image_locate_topic(q->image, topic, &at))
		return;
	n_known = image_topic_at(q->image, at)->n_partitions;
	if (!flags[at])
		flags[at] = ARENA_NEW(q, bool, n_known);
	for (int32_t i = 0; i < n; i++)
		if (partitions[i] >= 0 && partitions[i] < n_known)
			flags[at][partitions[i]] = true;
}
