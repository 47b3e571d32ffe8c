/* broker_request.h - sends one Kafka request to a broker of the metadata image. */
#pragma once
#include "common/meta/image.h"
#include "controller/cli/client/kafka_client.h"

/* Exchanges one request on a pooled connection.  ERR_NOT_FOUND: the broker has no address;
 * ERR_REFUSED: nothing listens there, or --saved is in use. */
must_check enum err broker_request(struct cli *, const struct image_broker *,
				   const struct kafka_call *, int64_t timeout_ms);
/* Tries the brokers in service until one responds; only broker `id`, unless that is -1. */
must_check enum err broker_request_any(struct cli *, const struct image *, int32_t id,
				       const struct kafka_call *, int64_t timeout_ms);
