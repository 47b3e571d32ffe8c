/* broker_request.c - see broker_request.h. */
#include "controller/cli/client/broker_request.h"
#include "controller/cli/client/cluster.h"

enum err broker_request(struct cli *cli, const struct image_broker *b,
			const struct kafka_call *call, int64_t timeout_ms)
{
	return cluster_request(cli, b->id, *call, timeout_ms);
}

enum err broker_request_any(struct cli *cli, const struct image *image, int32_t id,
			    const struct kafka_call *call, int64_t timeout_ms)
{
	enum err e = ERR_NOT_FOUND;

	for (int32_t i = 0; e && i < image->n_brokers; i++) {
		const struct image_broker *b = image->brokers[i];

		if (!b->is_fenced && (id < 0 || b->id == id))
			e = broker_request(cli, b, call, timeout_ms);
	}
	return e;
}
