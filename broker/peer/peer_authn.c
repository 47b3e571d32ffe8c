#include "broker/peer/peer_authn.h"

#include "common/crypto/sasl.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "common/wire/schema.h"
#include "kafka/apis.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"

/* Of these versions every broker with listeners that ask for a login has both. */
enum { HANDSHAKE_VERSION = 1, TOKEN_VERSION = 2 };

struct peer_authn {
	struct env *env;
	struct conn *conn;
	struct arena mem;
	struct sasl_client client;
	int32_t correlation_id;
	bool has_chosen; /* the handshake is answered */
};

static void ask(struct peer_authn *e, int key, int version, const void *in)
{
	struct request_header head = { .api_key = (int16_t)key,
				       .api_version = (int16_t)version,
				       .correlation_id = ++e->correlation_id,
				       .client_id = STR("broker") };
	struct buf *frame = request_frame(e->env->bufs, &head, api_find(key)->request, in);
	struct span out = { .buf = frame, .at = sizeof(int32_t) };

	ASSERT(frame);
	out.n = (int64_t)frame->len - out.at;
	e->env->peers->send(e->conn, &out, 1);
}

struct peer_authn *peer_authn_new(struct env *env, struct conn *conn)
{
	const struct sasl_peer *as = env->as_peer;
	struct sasl_handshake_request in = { .mechanism = sasl_name(as->mechanism) };
	struct peer_authn *e = mem_alloc(sizeof(*e));

	e->env = env;
	e->conn = conn;
	arena_init(&e->mem, 2 * SCRAM_ARENA_BYTES);
	e->client = (struct sasl_client){ .mechanism = as->mechanism,
					  .user = as->user,
					  .password = as->password,
					  .scram.arena = &e->mem };
	ask(e, API_SASL_HANDSHAKE, HANDSHAKE_VERSION, &in);
	return e;
}

void peer_authn_free(struct peer_authn *e)
{
	if (!e)
		return;
	arena_fini(&e->mem);
	mem_free(e);
}

static bool read_answer(struct peer_authn *e, const struct buf *frame, int key, int version,
			void *out)
{
	struct reader r;
	int32_t id;

	reader_init(&r, frame->at, frame->len);
	return !response_header_decode(&r, key, version, &id) && id == e->correlation_id &&
	       !schema_decode(api_find(key)->response, version, &r, &e->mem, out);
}

/* Its next token; none is left when both sides are content. */
static enum peer_authn_turn speak(struct peer_authn *e, struct str heard, struct str *why)
{
	struct sasl_authenticate_request in = { 0 };
	const char *wrong =
		sasl_step(&e->client, sasl_nonce(&e->mem, &e->env->prng), heard, &in.auth_bytes);

	*why = str_of(wrong ? wrong : "");
	if (wrong)
		return PEER_AUTHN_FAILED;
	if (str_null(in.auth_bytes))
		return PEER_AUTHN_DONE;
	ask(e, API_SASL_AUTHENTICATE, TOKEN_VERSION, &in);
	return PEER_AUTHN_WAITS;
}

enum peer_authn_turn peer_authn_step(struct peer_authn *e, const struct buf *frame, struct str *why)
{
	struct sasl_handshake_response chosen;
	struct sasl_authenticate_response out;

	*why = STR("the response is malformed");
	if (!e->has_chosen) {
		if (!read_answer(e, frame, API_SASL_HANDSHAKE, HANDSHAKE_VERSION, &chosen))
			return PEER_AUTHN_FAILED;
		*why = STR("sasl.mechanism.inter.broker.protocol is not enabled on that broker");
		e->has_chosen = true;
		return chosen.error_code ? PEER_AUTHN_FAILED : speak(e, (struct str){ 0 }, why);
	}
	if (!read_answer(e, frame, API_SASL_AUTHENTICATE, TOKEN_VERSION, &out))
		return PEER_AUTHN_FAILED;
	*why = str_null(out.error_message) ? str_of(kerr_text(out.error_code)) : out.error_message;
	return out.error_code ? PEER_AUTHN_FAILED : speak(e, out.auth_bytes, why);
}
