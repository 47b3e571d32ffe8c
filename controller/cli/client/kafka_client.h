/* kafka_client.h - one blocking Kafka connection: a request, its response, in versions we name.
 *
 * ApiVersions is sent only for kafka_choose_version, so a caller that names a version of every
 * broker since 4.0 saves a round trip.  A SASL session that is about to expire is renewed before
 * the next request.  Responses are views into cli->mem.
 *
 * kafka_exchange is one question and its answer; several may also be sent first and received then,
 * in the same order, which costs one round trip in all. */
#pragma once
#include "common/client/setup.h"
#include "common/meta/image.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/client/sock.h"

struct kafka {
	struct cli *cli;
	int fd;
	struct tls *tls; /* NULL: in the clear */
	struct addr to;
	int64_t opened_ms;
	int64_t allowance_ms; /* for a slow name server or network; 0 on fast ones */
	struct sock_extension extension;
	int32_t correlation_id, answered_id; /* of the last one sent, and received */
	size_t last_request_bytes;
	const char *refusal; /* why it did not let us in, in cli->mem */
	struct setup_session session;
	struct kafka_response *unread; /* responses that a setup had to read ahead, oldest first */
};

struct kafka_call {
	int key, version;
	const struct schema *in_schema, *out_schema;
	const void *in;
	void *out;
};

/* Logged in, if the client's properties say as whom. */
must_check enum err kafka_open(struct kafka *, struct cli *, struct addr, int64_t deadline_ms);
must_check enum err kafka_dial(struct kafka *, struct cli *, struct addr, int64_t deadline_ms);
/* Finds the highest version in the range that the broker supports.  ERR_UNSUPPORTED: there is none,
 * and the connection stays usable. */
must_check enum err kafka_choose_version(struct kafka *, int key, struct version_range,
					 int64_t deadline_ms, int *version);
must_check enum err kafka_send(struct kafka *, const struct kafka_call *, int64_t deadline_ms);
must_check enum err kafka_receive(struct kafka *, const struct kafka_call *, int64_t deadline_ms);
must_check enum err kafka_exchange(struct kafka *, const struct kafka_call *, int64_t deadline_ms);
/* Adds the connection's allowance.  The functions above do so themselves. */
int64_t kafka_extend_deadline(const struct kafka *, int64_t deadline_ms);
void kafka_close(struct kafka *);
/* A sentence about who was dialled, if TLS or the login has failed; else NULL. */
const char *kafka_refusal(const struct kafka *);
