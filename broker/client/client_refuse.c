/* client_refuse.c - why a client's connection is closed, for whoever looks for that client.
 *
 * The client itself only sees its connection end: the protocol has no answer for a version that the
 * broker cannot read.  So the line names the client by its own id, what it sent, and what there is
 * instead. */
#include "broker/client/client.h"
#include "common/base/log.h"
#include "kafka/apis.h"

#include <stdio.h>

/* The start of a call (common/rpc/frame.h), read as an API key.  The CLI probes for a controller
 * with one if a broker has closed its connection. */
#define CONTROLLER_CALL_KEY 0x100

static void tell_version(const struct req *, const char *peer, const char *api);

void client_tell_refused(const struct req *q, enum err why)
{
	const struct kafka_api *wire = api_find(q->head.api_key);
	char peer[80], api[48];

	if (why == ERR_DENIED) /* authn.c has said it */
		return;
	q->shard->env->peers->name(q->client->conn, peer, sizeof(peer));
	snprintf(api, sizeof(api), "%s", wire ? wire->name : "unknown");
	if (why == ERR_UNSUPPORTED)
		tell_version(q, peer, api);
	else if (q->head.api_key == CONTROLLER_CALL_KEY)
		log_info("client",
			 "a request for a controller reached this broker, connection closed",
			 F_Z("peer", peer));
	else
		log_warn("client", "a request cannot be read, connection closed",
			 F_STR("client_id", q->head.client_id), F_Z("peer", peer),
			 F_STR("principal", q->caller->who.principal), F_Z("why", err_text(why)),
			 F_Z("api", api), F_I64("api_key", q->head.api_key),
			 F_I64("version", q->head.api_version));
}

static void tell_version(const struct req *q, const char *peer, const char *api)
{
	const struct api *row = q->client->home->table->row(q->head.api_key);
	char served[32] = "none";
	const char *sentence =
		!row ? "a client sent a request that this broker does not support, connection "
		       "closed"
		: q->head.api_version < row->min
			? "a client is too old for this broker, connection closed: update its "
			  "library to one for Kafka 0.11 or newer"
			: "a client sent an unsupported request version, connection closed: it "
			  "should send ApiVersions first";

	if (row)
		snprintf(served, sizeof(served), "%d to %d", row->min, row->max);
	log_warn("client", sentence, F_STR("client_id", q->head.client_id), F_Z("peer", peer),
		 F_STR("principal", q->caller->who.principal), F_Z("api", api),
		 F_I64("api_key", q->head.api_key), F_I64("version", q->head.api_version),
		 F_Z("served", served));
}
