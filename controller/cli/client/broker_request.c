/* broker_request.c - see broker_request.h. */
#include "controller/cli/client/broker_request.h"
#include "controller/cli/client/connection_pool.h"

enum err broker_request(struct cli *cli, const struct image_broker *b,
			const struct kafka_call *call, int64_t timeout_ms)
{
	int64_t deadline_ms = cli_now_ms() + i64_min(timeout_ms, cli->timeout_ms);
	struct kafka k;
	enum err e;

	if (b->n_endpoints == 0)
		return ERR_NOT_FOUND;
	if (cli_flag(cli, "saved"))
		return ERR_REFUSED;
	e = connection_pool_take(&k, cli, kafka_addr(cli, b), deadline_ms);
	if (!e)
		e = kafka_exchange(&k, call, deadline_ms);
	connection_pool_return(&k);
	return e;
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
