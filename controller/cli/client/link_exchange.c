/* link_exchange.c - see link_exchange.h. */
#include "controller/cli/client/link_exchange.h"

#include "common/base/arena_pb.h"
#include "common/rpc/frame.h"
#include "common/rpc/proof.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/secret.h"
#include "kafka/weir_control.h"

#include <sys/random.h>

#define WHY_BYTES 400

static enum err prove(struct cli *, struct cli_link *, int64_t deadline_ms);
static enum err exchange_one(struct cli *, struct cli_link *, const Weir__Request *,
			     int64_t deadline_ms, Weir__Response **);
static enum err read_rest(struct cli *, struct cli_link *, bool with_segments, int64_t deadline_ms,
			  Weir__Response *);
static enum err ask_controller(struct cli *, struct cli_link *, struct str packed,
			       int64_t deadline_ms, struct str *reply);
static enum err broker_answers(struct cli *, struct cli_link *, int64_t deadline_ms,
			       struct str *reply);
static enum err ask_broker(struct cli *, struct cli_link *, struct str packed, int64_t deadline_ms,
			   struct str *reply);

enum err link_open(struct cli *cli, struct cli_link *link, int64_t deadline_ms)
{
	enum err e;

	if (!link->target.is_controller)
		return kafka_open(&link->conn, cli, link->target.addr, deadline_ms);
	e = kafka_dial(&link->conn, cli, link->target.addr, deadline_ms);
	return e ? e : prove(cli, link, deadline_ms);
}

/* Where controllers have a secret they talk to nobody who does not know it. */
static enum err prove(struct cli *cli, struct cli_link *link, int64_t deadline_ms)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	enum proof_turn turn = PROOF_SAY;
	Weir__Response *response;
	struct secret secret;
	struct proof proof;
	struct prng prng = { { 0 } };
	struct text why;
	Weir__Proof out;
	enum err e = ERR_OK;

	cli_secret(cli, &secret);
	if (secret.n == 0)
		return ERR_OK;
	if (getrandom(&prng, sizeof(prng), 0) != sizeof(prng))
		return ERR_IO;
	proof_init(&proof, &secret, (struct proof_node){ .id = -1 }, true, &prng);
	proof_begin(&proof, &out);
	request.body_case = WEIR__REQUEST__BODY_PROVE;
	request.prove = &out;
	text_init(&why, arena_must(&cli->mem, WHY_BYTES), WHY_BYTES);
	while (!e && turn == PROOF_SAY) {
		e = exchange_one(cli, link, &request, deadline_ms, &response);
		if (!e)
			turn = proof_hear(&proof, response, &out, &why);
	}
	if (turn == PROOF_FAILED)
		link->refusal = why.at;
	return turn == PROOF_FAILED ? ERR_DENIED : e;
}

static struct str pack(struct cli *cli, const Weir__Request *request)
{
	struct str packed;
	size_t n;

	if (request->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT)
		request->read_snapshot->has_in_pieces = request->read_snapshot->in_pieces = true;
	n = weir__request__get_packed_size(request);
	packed = (struct str){ arena_must(&cli->mem, n + 1), n };
	weir__request__pack(request, (uint8_t *)(uintptr_t)packed.at);
	return packed;
}

static enum err unpack(struct cli *cli, struct str reply, Weir__Response **out)
{
	ProtobufCAllocator memory = arena_pb(&cli->mem);

	*out = weir__response__unpack(&memory, reply.n, (const uint8_t *)reply.at);
	return *out ? ERR_OK : ERR_CORRUPT;
}

/* Out of the link's memory into that of the question: the link may be gone before the answer. */
enum err link_copy_response(struct cli *cli, const Weir__Response *from, Weir__Response **out)
{
	size_t n = weir__response__get_packed_size(from);
	struct str packed = { arena_must(&cli->mem, n + 1), n };

	weir__response__pack(from, (uint8_t *)(uintptr_t)packed.at);
	return unpack(cli, packed, out);
}

enum err link_exchange(struct cli *cli, struct cli_link *link, const Weir__Request *request,
		       int64_t deadline_ms, Weir__Response **out)
{
	enum err e = exchange_one(cli, link, request, deadline_ms, out);

	return e ? e
		 : read_rest(cli, link,
			     request->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT &&
				     request->read_snapshot->with_remote_segments,
			     deadline_ms, *out);
}

static void join(struct cli *cli, Weir__Snapshot *all, const Weir__Snapshot *piece)
{
	size_t n = all->n_records + piece->n_records;
	Weir__MetadataRecord **v = arena_must(&cli->mem, n * sizeof(*v));

	memcpy(v, all->records, all->n_records * sizeof(*v));
	memcpy(v + all->n_records, piece->records, piece->n_records * sizeof(*v));
	all->records = v;
	all->n_records = n;
	all->more = piece->more;
}

/* A large state comes in pieces, and whoever asked sees one.  The controller holds the state
 * meanwhile; ERR_CLOSED: the one that did so is not there any more, and what looks begins anew. */
static enum err read_rest(struct cli *cli, struct cli_link *link, bool with_segments,
			  int64_t deadline_ms, Weir__Response *first)
{
	Weir__ReadSnapshot read = WEIR__READ_SNAPSHOT__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Snapshot *all = first->snapshot;
	Weir__Response *piece;
	enum err e = ERR_OK;

	if (first->body_case != WEIR__RESPONSE__BODY_SNAPSHOT)
		return ERR_OK;
	request.body_case = WEIR__REQUEST__BODY_READ_SNAPSHOT;
	request.read_snapshot = &read;
	read.has_offset = read.has_from = true;
	read.offset = all->offset;
	read.has_with_remote_segments = read.with_remote_segments = with_segments;
	while (!e && all->more) {
		read.from = (int64_t)all->n_records;
		e = exchange_one(cli, link, &request, deadline_ms, &piece);
		if (!e && piece->body_case == WEIR__RESPONSE__BODY_SNAPSHOT &&
		    piece->snapshot->n_records > 0)
			join(cli, all, piece->snapshot);
		else if (!e)
			e = ERR_CLOSED;
	}
	return e;
}

static enum err exchange_one(struct cli *cli, struct cli_link *link, const Weir__Request *request,
			     int64_t deadline_ms, Weir__Response **out)
{
	struct str packed = pack(cli, request), reply;
	enum err e = link->target.is_controller
			     ? ask_controller(cli, link, packed, deadline_ms, &reply)
			     : ask_broker(cli, link, packed, deadline_ms, &reply);

	return e ? e : unpack(cli, reply, out);
}

/* The two halves of an exchange with a broker. */
enum err link_send(struct cli *cli, struct cli_link *link, const Weir__Request *request,
		   int64_t deadline_ms)
{
	struct weir_control_request in = { .payload = pack(cli, request) };
	struct kafka_call call = requests_make_call(API_WEIR_CONTROL, 0, &in, NULL);

	return kafka_send(&link->conn, &call, deadline_ms);
}

enum err link_receive(struct cli *cli, struct cli_link *link, int64_t deadline_ms,
		      Weir__Response **out)
{
	struct str reply;
	enum err e = broker_answers(cli, link, deadline_ms, &reply);

	if (!e)
		e = unpack(cli, reply, out);
	return e ? e : read_rest(cli, link, false, deadline_ms, *out);
}

/* Pushes to us (none today) are passed over until the reply with our id comes. */
static enum err ask_controller(struct cli *cli, struct cli_link *link, struct str packed,
			       int64_t deadline_ms, struct str *reply)
{
	uint64_t id = ++link->next_id;
	uint8_t head[4 + RPC_HEAD_BYTES];
	struct kafka *k = &link->conn;
	struct str frame;
	enum err e;

	store_be32(head, (uint32_t)(RPC_HEAD_BYTES + packed.n));
	rpc_head_put(head + 4, RPC_CALL, id);
	deadline_ms = kafka_extend_deadline(k, deadline_ms);
	if ((e = sock_send(k->fd, k->tls, head, sizeof(head), deadline_ms, &k->extension)) ||
	    (e = sock_send(k->fd, k->tls, packed.at, packed.n, deadline_ms, &k->extension)))
		return e;
	for (;;) {
		if ((e = sock_recv_frame(k->fd, k->tls, &cli->mem, deadline_ms, &k->extension,
					 &frame)))
			return e;
		if (frame.n < RPC_HEAD_BYTES)
			return ERR_CORRUPT;
		if (frame.at[0] == RPC_REPLY && rpc_head_id(frame.at) == id)
			break;
	}
	*reply = (struct str){ frame.at + RPC_HEAD_BYTES, frame.n - RPC_HEAD_BYTES };
	return ERR_OK;
}

static enum err ask_broker(struct cli *cli, struct cli_link *link, struct str packed,
			   int64_t deadline_ms, struct str *reply)
{
	struct weir_control_request in = { .payload = packed };
	struct kafka_call call = requests_make_call(API_WEIR_CONTROL, 0, &in, NULL);
	enum err e = kafka_send(&link->conn, &call, deadline_ms);

	return e ? e : broker_answers(cli, link, deadline_ms, reply);
}

/* A broker that cannot reach the controller says so in the envelope; we pass it on as the answer.
 */
static enum err broker_answers(struct cli *cli, struct cli_link *link, int64_t deadline_ms,
			       struct str *reply)
{
	struct weir_control_request in = { 0 };
	struct weir_control_response out;
	struct kafka_call call = requests_make_call(API_WEIR_CONTROL, 0, &in, &out);
	enum err e = kafka_receive(&link->conn, &call, deadline_ms);
	Weir__Response refusal = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	uint8_t *at;

	if (e || out.error_code == KERR_NONE) {
		*reply = e ? (struct str){ 0 } : out.payload;
		return e;
	}
	status.code = out.error_code;
	status.message = (char *)(uintptr_t)cli_z(cli, str_null(out.error_message)
							       ? str_of(kerr_text(out.error_code))
							       : out.error_message);
	refusal.status = &status;
	at = arena_must(&cli->mem, weir__response__get_packed_size(&refusal));
	*reply = (struct str){ (char *)at, weir__response__pack(&refusal, at) };
	return ERR_OK;
}
