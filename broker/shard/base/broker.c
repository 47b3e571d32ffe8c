/* broker.c - which shard owns which partition: a hash of the topic, then one after the other. */
#include "broker/shard/base/broker.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/meta/image.h"

static uint64_t mix(uint64_t x)
{
	x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9u;
	x = (x ^ (x >> 27)) * 0x94d049bb133111ebu;
	return x ^ (x >> 31);
}

uint64_t partition_key(struct uuid topic_id, int32_t partition)
{
	uint64_t half[2];

	memcpy(half, topic_id.b, sizeof(half));
	return mix(mix(half[0]) + mix(half[1] + (uint64_t)(uint32_t)partition));
}

/* Neighbouring partitions of a topic go to different shards, so that a small topic uses them all.
 */
struct shard *broker_shard(const struct broker *b, struct uuid topic_id, int32_t partition)
{
	ASSERT(b->n_shards > 0);
	uint64_t n = (uint64_t)b->n_shards, h = partition_key(topic_id, 0);

	/* The same shard, without the two divisions. */
	if ((n & (n - 1)) == 0)
		return b->shards[(h + (uint32_t)partition) & (n - 1)];
	return b->shards[(h % n + (uint32_t)partition) % n];
}

bool broker_addr(const struct broker *b, const struct image *im, int32_t id, struct peer_addr *at)
{
	const struct image_broker *row = im ? image_broker(im, id) : NULL;
	const struct broker_listener *ours = &b->conf->listener[b->conf->inter_broker];
	const struct image_endpoint *e = NULL;

	for (int32_t i = 0; row && i < row->n_endpoints; i++) {
		const struct image_endpoint *one = &row->endpoints[i];

		if (str_eq(one->name, ours->name))
			e = one;
		else if (!e && str_same(one->protocol, ours->protocol))
			e = one;
	}
	if (!e || e->port == 0)
		return false;
	snprintf(at->host, sizeof(at->host), "%.*s", (int)e->host.n, e->host.at);
	at->port = e->port;
	return true;
}
