#include "common/rpc/proof.h"

#include "common/base/endian.h"
#include "common/crypto/crypto.h"

enum side { DIALLED, ACCEPTED };

static enum proof_turn fail(struct proof *, struct text *why, const char *sentence);
static void read_node(struct proof *, enum side, const Weir__Proof *);
static bool read_nonce(struct proof *, enum side, const Weir__Proof *);
static void say(struct proof *, Weir__Proof *out, bool has_nonce);
static void say_mac(struct proof *, Weir__Proof *out, struct str key, enum side);
static bool has_mac(const struct proof *, const Weir__Proof *, struct str key, enum side);

static enum side self(const struct proof *p)
{
	return p->has_dialled ? DIALLED : ACCEPTED;
}

/* Drawn, and hashed with the secret: the env's numbers could be foretold from those that were seen.
 */
void proof_init(struct proof *p, const struct secret *secret, struct proof_node node,
		bool has_dialled, struct prng *prng)
{
	struct str nonce_key = { (const char *)secret->nonce_key, SECRET_KEY_BYTES };
	uint64_t drawn[4];

	*p = (struct proof){ .secret = *secret, .has_dialled = has_dialled };
	p->node[self(p)] = node;
	for (size_t i = 0; i < ARRAY_LEN(drawn); i++)
		drawn[i] = prng_u64(prng);
	hmac_of(HASH_SHA256, secret->is_sasl ? nonce_key : secret_line(secret, 0),
		(struct str){ (const char *)drawn, sizeof(drawn) }, p->nonce[self(p)]);
}

static void name_node(struct proof_node n, struct text *t)
{
	if (n.id < 0)
		text_printf(t, "this command");
	else
		text_printf(t, "%s %d", n.is_controller ? "controller" : "broker", n.id);
}

/* ---- who dialled ----------------------------------------------------------------------------- */

void proof_begin(struct proof *p, Weir__Proof *out)
{
	say(p, out, false);
	out->has_is_required = true;
	out->is_required = p->secret.is_required;
}

enum proof_turn proof_hear(struct proof *p, const Weir__Response *r, Weir__Proof *out,
			   struct text *why)
{
	const Weir__Proof *in = r->body_case == WEIR__RESPONSE__BODY_PROOF ? r->proof : NULL;

	if (in != NULL && r->status->code == PROOF_REFUSED)
		return fail(p, why, r->status->message ? r->status->message : "refused");
	if (in != NULL && p->n_turns == 0)
		read_node(p, ACCEPTED, in);
	if (p->secret.is_sasl && (in == NULL || !in->is_sasl)) {
		text_printf(why, "this node has SASL on the controller listener and the controller "
				 "does not: "
				 "give both the same listener.security.protocol.map and "
				 "cluster.secret.file");
		return p->secret.is_required ? PROOF_FAILED : PROOF_DONE;
	}
	if (in == NULL || (p->n_turns == 0 && !in->has_nonce)) {
		if (!p->secret.is_required)
			return PROOF_DONE;
		return fail(p, why,
			    "the controller has no cluster secret: set cluster.secret.file there "
			    "to a copy of this node's file, or cluster.secret.required=false here "
			    "until every node has it");
	}
	if (p->n_turns++ == 0 && read_nonce(p, ACCEPTED, in)) {
		say(p, out, true);
		for (int i = 0; i < p->secret.n; i++)
			say_mac(p, out, secret_line(&p->secret, i), DIALLED);
		return PROOF_SAY;
	}
	for (int i = 0; i < p->secret.n; i++)
		if (has_mac(p, in, secret_line(&p->secret, i), ACCEPTED))
			return PROOF_DONE;
	return fail(
		p, why,
		"the peer does not know the cluster's secret: is it a controller of this cluster?");
}

/* ---- who accepted ---------------------------------------------------------------------------- */

/* Finds the key that made one of the MACs; null: there is none. */
static struct str find_key(const struct proof *p, const Weir__Proof *in)
{
	const struct secret *s = &p->secret;

	for (int i = 0; i < (s->n_users > 0 ? s->n_users : s->n); i++) {
		struct str key = s->n_users > 0 ? (struct str){ (const char *)s->user_key[i],
								SECRET_KEY_BYTES }
						: secret_line(s, i);

		if (has_mac(p, in, key, DIALLED))
			return key;
	}
	return (struct str){ 0 };
}

enum proof_turn proof_answer(struct proof *p, const Weir__Proof *in, Weir__Proof *out,
			     struct text *why)
{
	bool is_first = p->n_turns++ == 0;
	struct str key;

	if (is_first) {
		read_node(p, DIALLED, in);
		say(p, out, true);
		return PROOF_SAY;
	}
	say(p, out, false);
	if (p->n_turns == 2 && read_nonce(p, DIALLED, in) && !str_null(key = find_key(p, in))) {
		say_mac(p, out, key, ACCEPTED);
		return PROOF_DONE;
	}
	name_node(p->node[DIALLED], why);
	if (p->secret.is_sasl) {
		text_printf(why, " failed to authenticate: " PROOF_SASL_NEEDS);
		return PROOF_FAILED;
	}
	text_printf(why, " and ");
	name_node(p->node[ACCEPTED], why);
	text_printf(why, " have different cluster secrets: the files that cluster.secret.file "
			 "names must have a line in common");
	return PROOF_FAILED;
}

/* ---- messages -------------------------------------------------------------------------------- */

static enum proof_turn fail(struct proof *p, struct text *why, const char *sentence)
{
	(void)p;
	text_str(why, str_of(sentence));
	return PROOF_FAILED;
}

static void read_node(struct proof *p, enum side side, const Weir__Proof *in)
{
	p->node[side] = (struct proof_node){ in->id, in->is_controller };
}

static bool read_nonce(struct proof *p, enum side side, const Weir__Proof *in)
{
	if (!in->has_nonce || in->nonce.len != PROOF_BYTES)
		return false;
	memcpy(p->nonce[side], in->nonce.data, PROOF_BYTES);
	return true;
}

static void say(struct proof *p, Weir__Proof *out, bool has_nonce)
{
	weir__proof__init(out);
	out->id = p->node[self(p)].id;
	out->has_is_controller = true;
	out->is_controller = p->node[self(p)].is_controller;
	out->has_is_sasl = out->is_sasl = p->secret.is_sasl;
	out->has_nonce = has_nonce;
	out->nonce = (ProtobufCBinaryData){ PROOF_BYTES, p->nonce[self(p)] };
	out->macs = p->macs;
}

static void mac_of(const struct proof *p, struct str secret, enum side by, uint8_t out[PROOF_BYTES])
{
	uint8_t key[PROOF_BYTES], said[1 + 2 * (5 + PROOF_BYTES)], *at = said;

	*at++ = (uint8_t)by;
	for (int i = DIALLED; i <= ACCEPTED; i++) {
		store_be32(at, (uint32_t)p->node[i].id);
		at[4] = p->node[i].is_controller;
		memcpy(at + 5, p->nonce[i], PROOF_BYTES);
		at += 5 + PROOF_BYTES;
	}
	hmac_of(HASH_SHA256, secret, STR("weir control plane"), key);
	hmac_of(HASH_SHA256, (struct str){ (const char *)key, sizeof(key) },
		(struct str){ (const char *)said, sizeof(said) }, out);
}

static void say_mac(struct proof *p, Weir__Proof *out, struct str key, enum side by)
{
	uint8_t *mac = p->mac[out->n_macs];

	mac_of(p, key, by, mac);
	p->macs[out->n_macs++] = (ProtobufCBinaryData){ PROOF_BYTES, mac };
}

/* Further MACs are ignored: each would be one more guess. */
static bool has_mac(const struct proof *p, const Weir__Proof *in, struct str key, enum side by)
{
	uint8_t mac[PROOF_BYTES];

	mac_of(p, key, by, mac);
	for (size_t i = 0; i < size_min(in->n_macs, SECRET_LINES_MAX); i++)
		if (in->macs[i].len == PROOF_BYTES &&
		    same_secret(in->macs[i].data, mac, PROOF_BYTES))
			return true;
	return false;
}
