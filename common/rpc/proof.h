/* proof.h - both ends of a connection prove that they know the cluster's secret.
 *
 *   who dialled                              who accepted
 *   who it is                           ->
 *                                       <-   who it is, a nonce
 *   a nonce, a MAC by each secret it has ->
 *                                       <-   the MAC by the secret that they share
 *
 * A MAC covers both nonces, who both are, and which of them says it: what was heard on one
 * connection is worth nothing on another, nor when it is sent back.  Who accepts says nothing that
 * comes from the secret before the other one has proved itself, so nobody can try guesses there.
 *
 * Pure: rpc_prove and the command's link carry the messages. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/env/secret.h"

#define PROOF_BYTES 32
#define PROOF_REFUSED 58 /* Kafka's SASL_AUTHENTICATION_FAILED, in the status of a refusal */
#define PROOF_SASL_NEEDS                                                                           \
	"the controller listener has SASL, and takes the controller's own JAAS username and "      \
	"password, or with PLAIN a user_NAME entry that is in super.users"

struct proof_node {
	int32_t id; /* -1: somebody's command */
	bool is_controller;
};
struct proof {
	struct secret secret; /* as it was when this began */
	bool has_dialled;
	int n_turns;
	struct proof_node node[2];        /* who dialled, who accepted */
	uint8_t nonce[2][PROOF_BYTES];    /* likewise */
	uint8_t mac[SECRET_LINES_MAX][PROOF_BYTES]; /* what `out` points to */
	ProtobufCBinaryData macs[SECRET_LINES_MAX];
};
enum proof_turn {
	PROOF_SAY,    /* `out`, and wait for the answer */
	PROOF_DONE,   /* who accepted says `out`, too; either may go on */
	PROOF_FAILED, /* `why` is a sentence for both */
};

void proof_init(struct proof *, const struct secret *, struct proof_node self, bool has_dialled,
		struct prng *);
/* Who dialled: the first message, then what follows from each answer.  One who accepts without a
 * secret, or is too old to know of them, will do if none is required. */
void proof_begin(struct proof *, Weir__Proof *out);
enum proof_turn proof_hear(struct proof *, const Weir__Response *, Weir__Proof *out,
			   struct text *why);
/* Who accepted. */
enum proof_turn proof_answer(struct proof *, const Weir__Proof *, Weir__Proof *out,
			     struct text *why);
