/* brokers_know.c - see brokers_know.h.  Brokers hear only what is committed, so the one with the
 * highest offset knows all that the others do. */
#include "controller/cli/brokers_know.h"

#include "common/base/arena_pb.h"
#include "common/wire/kerr.h"
#include "controller/cli/ask.h"
#include "controller/cli/view.h"
#include "kafka/apis.h"
#include "kafka/weir_control.h"

#include <stdio.h>

#define ANSWER_MS 5000
#define REQUEST_BYTES 64

/* *out NULL: it does not answer. */
static int ask_piece(struct cli *cli, const struct image_broker *b, Weir__ReadSnapshot *piece,
		     Weir__Snapshot **out)
{
	ProtobufCAllocator memory = arena_pb(&cli->mem);
	Weir__Request request = WEIR__REQUEST__INIT;
	struct weir_control_request in;
	struct weir_control_response said;
	uint8_t packed[REQUEST_BYTES];
	Weir__Response *m;

	*out = NULL;
	request.body_case = WEIR__REQUEST__BODY_READ_KNOWN;
	request.read_known = piece;
	in.payload = (struct str){ (char *)packed, weir__request__pack(&request, packed) };
	if (ask_broker(cli, b,
		       &(struct kafka_call){ API_WEIR_CONTROL, 0, &weir_control_request_schema,
					     &weir_control_response_schema, &in, &said },
		       ANSWER_MS) ||
	    said.error_code == KERR_BROKER_NOT_AVAILABLE)
		return CLI_OK;
	if (said.error_code)
		return cli_fail_code(cli, said.error_code, said.error_message,
				     "read what broker %d knows", b->id);
	m = weir__response__unpack(&memory, said.payload.n, (const uint8_t *)said.payload.at);
	if (!m || m->body_case != WEIR__RESPONSE__BODY_SNAPSHOT || !m->snapshot->cluster_id ||
	    (m->snapshot->more && m->snapshot->n_records == 0))
		return cli_fail(cli, CLI_FAILED, "the answer of broker %d makes no sense", b->id);
	if (m->status->hidden)
		return cli_fail(
			cli, CLI_DENIED,
			"%s may not see all metadata, and the rest would be lost: log in as "
			"one of super.users",
			m->status->hidden->principal);
	*out = m->snapshot;
	return CLI_OK;
}

static int read_broker(struct cli *cli, const struct image_broker *b, struct recover *r)
{
	Weir__ReadSnapshot next = WEIR__READ_SNAPSHOT__INIT;
	Weir__Snapshot *piece;
	int code = ask_piece(cli, b, &next, &piece);

	if (code || !piece || (r->image && r->image->offset >= piece->offset))
		return code;
	image_put(r->image);
	r->image = image_new();
	r->image->offset = piece->offset;
	snprintf(r->home.cluster_id, sizeof(r->home.cluster_id), "%s", piece->cluster_id);
	for (next.has_from = true; piece && piece->offset == r->image->offset;) {
		for (size_t i = 0; i < piece->n_records; i++, next.from++)
			if (image_apply(r->image, piece->records[i]))
				return cli_fail(cli, CLI_FAILED,
						"broker %d knows what this weir does not: take the "
						"one of its version",
						b->id);
		if (!piece->more || (code = ask_piece(cli, b, &next, &piece)))
			return code;
	}
	return cli_fail(cli, CLI_UNREACHABLE,
			"broker %d has ended, or heard from a controller, while it was asked",
			b->id);
}

int brokers_know(struct cli *cli, struct recover *r)
{
	struct view v;
	int code = view_load(cli, &v);

	if (code)
		return code;
	for (int32_t i = 0; i < v.image->n_brokers && !code; i++)
		code = read_broker(cli, v.image->brokers[i], r);
	view_fini(&v);
	if (code || r->image)
		return code;
	return cli_fail(cli, CLI_UNREACHABLE,
			"no broker tells what it knows: only one can that runs since there was a "
			"controller. Without any, --saved FILE is left");
}
