/* prove.c - messages pass when both ends know the cluster's secret; proof.h has what is said.
 *
 *   dialled    prove_begin -> heard ... -> pass: what was sent meanwhile leaves, then up
 *   accepted   prove_take: answers, or turns away who comes without it
 *
 * Whoever is turned away gets the reason, and the log has it on both sides. */
#include "common/base/log.h"
#include "common/rpc/proof.h"
#include "common/rpc/rpc_priv.h"

#define ANSWER_MS 1500  /* a controller that stands still takes connections, too */
#define PROVE_MS 5000   /* so long somebody may be here without a word */
#define FRAME_MAX 65536 /* of those who have not proved themselves */
#define ALLOWANCE_MAX_MS 12000
#define WHY_BYTES 400

struct held_call {
	struct list node;
	struct buf *buf;
};
struct prove {
	struct rpc *rpc;
	struct proof proof;
	bool has_dialled, is_speaking; /* our own messages are not held */
	struct list held;
	struct timer patience;
	int64_t began_ms;
	int64_t allowance_ms; /* for a slow network; -1 before the first message */
};

static void on_patience(void *arg);
static void ask(struct rpc *, Weir__Proof *);
static void heard(void *arg, enum err, const ProtobufCMessage *);
static void pass(struct rpc *);
static void answer(struct rpc *, uint64_t id, const Weir__Request *);
static void answer_without(struct rpc *, uint64_t id, const Weir__Request *);
static void turn_away(struct rpc *, uint64_t id, const Weir__Request *, const char *why);

void rpc_prove(struct rpc *r, const struct rpc_self *self)
{
	struct prove *p;

	ASSERT(!r->prove);
	if (self->secret->n == 0 || !r->conn)
		return;
	p = r->prove = mem_alloc(sizeof(*p));
	p->rpc = r;
	p->began_ms = env_mono_ms(r->env);
	p->allowance_ms = -1;
	p->has_dialled = r->receives == &weir__response__descriptor;
	list_init(&p->held);
	timer_init(&p->patience, on_patience, p);
	proof_init(&p->proof, self->secret, (struct proof_node){ self->id, self->is_controller },
		   p->has_dialled, &r->env->prng);
	if (p->has_dialled || !self->secret->is_required)
		return;
	rpc_limit_frames(r, FRAME_MAX);
	timer_after_ms(r->env, &p->patience, PROVE_MS);
}

static void on_patience(void *arg)
{
	struct prove *p = arg;

	rpc_end(p->rpc, ERR_TIMEOUT, false);
}

void prove_free(struct rpc *r)
{
	struct prove *p = r->prove;

	if (!p)
		return;
	r->prove = NULL;
	timer_clear(r->env, &p->patience);
	LIST_FOR (h, &p->held, struct held_call, node) {
		buf_put(h->buf);
		mem_free(h);
	}
	mem_free(p);
}

/* Twice the time that the connection needed up to the first message of the proof. */
static void measure_allowance(struct prove *p)
{
	struct env *env = p->rpc->env;

	if (p->allowance_ms >= 0)
		return;
	p->allowance_ms = i64_min(2 * (env_mono_ms(env) - p->began_ms), ALLOWANCE_MAX_MS);
	if (p->patience.set)
		timer_after_ms(env, &p->patience, PROVE_MS + p->allowance_ms);
}

static void tell(const struct rpc *r, const char *what, const char *why)
{
	char peer[80] = "";

	r->env->peers->name(r->conn, peer, sizeof(peer));
	log_warn("rpc", what, F_Z("peer", peer), F_Z("why", why));
}

/* ---- who dialled ----------------------------------------------------------------------------- */

bool prove_begin(struct rpc *r)
{
	Weir__Proof out;

	if (!r->prove || !r->prove->has_dialled) /* with TLS who accepted is up, too, later */
		return false;
	proof_begin(&r->prove->proof, &out);
	ask(r, &out);
	return true;
}

static void ask(struct rpc *r, Weir__Proof *out)
{
	Weir__Request request = WEIR__REQUEST__INIT;

	request.body_case = WEIR__REQUEST__BODY_PROVE;
	request.prove = out;
	r->prove->is_speaking = true;
	measure_allowance(r->prove);
	rpc_call(r, &request.base, ANSWER_MS + r->prove->allowance_ms, heard, r);
	r->prove->is_speaking = false;
}

static void heard(void *arg, enum err e, const ProtobufCMessage *m)
{
	struct rpc *r = arg;
	Weir__Proof out;
	char text[WHY_BYTES];
	struct text why;

	if (e == ERR_CLOSED)
		return; /* down follows */
	if (e) {
		rpc_end(r, e, false);
		return;
	}
	text_init(&why, text, sizeof(text));
	switch (proof_hear(&r->prove->proof, (const Weir__Response *)(const void *)m, &out, &why)) {
	case PROOF_SAY: ask(r, &out); break;
	case PROOF_DONE:
		if (why.n > 0)
			tell(r, "the connection to the controller is not authenticated", why.at);
		pass(r);
		break;
	case PROOF_FAILED:
		tell(r, "cannot connect without the cluster's secret", why.at);
		rpc_end(r, ERR_DENIED, false);
		break;
	}
}

bool prove_hold(struct rpc *r, struct buf *b)
{
	struct held_call *h;

	if (!r->prove || !r->prove->has_dialled || r->prove->is_speaking)
		return false;
	h = mem_alloc(sizeof(*h));
	h->buf = b;
	list_push_back(&r->prove->held, &h->node);
	return true;
}

static void pass(struct rpc *r)
{
	struct prove *p = r->prove;

	r->prove = NULL;
	LIST_FOR (h, &p->held, struct held_call, node) {
		rpc_send_buf(r, h->buf);
		mem_free(h);
	}
	timer_clear(r->env, &p->patience);
	mem_free(p);
	rpc_tell_up(r);
}

/* A refusal also reaches those who know of no secret.  What else comes before the other side has
 * proved itself is not for us. */
static bool take_answer(struct rpc *r, enum rpc_kind kind, const Weir__Response *m)
{
	if (kind == RPC_REPLY && r->prove)
		return false; /* heard() */
	if (m->body_case != WEIR__RESPONSE__BODY_PROOF || m->status->code != PROOF_REFUSED)
		return r->prove != NULL;
	tell(r, "connection rejected", m->status->message ? m->status->message : "");
	rpc_end(r, ERR_DENIED, false);
	return true;
}

/* ---- who accepted ---------------------------------------------------------------------------- */

bool prove_take(struct rpc *r, enum rpc_kind kind, uint64_t id, const ProtobufCMessage *m)
{
	const Weir__Request *q = (const Weir__Request *)(const void *)m;

	if (r->receives == &weir__response__descriptor)
		return take_answer(r, kind, (const Weir__Response *)(const void *)m);
	if (kind == RPC_CALL && id > 0 && q->body_case == WEIR__REQUEST__BODY_PROVE) {
		(r->prove ? answer : answer_without)(r, id, q);
		return true;
	}
	if (!r->prove || !r->prove->proof.secret.is_required)
		return false;
	if (r->prove->proof.secret.is_sasl) {
		tell(r, "connection rejected: the peer did not authenticate", PROOF_SASL_NEEDS);
		turn_away(r, kind == RPC_CALL ? id : 0, q, PROOF_SASL_NEEDS);
		return true;
	}
	tell(r, "connection rejected: the peer came without the cluster's secret",
	     "set cluster.secret.file there to a copy of this node's file, or "
	     "cluster.secret.required=false here until every node has it");
	turn_away(r, kind == RPC_CALL ? id : 0, q,
		  "this controller requires the cluster's secret: set cluster.secret.file to a "
		  "copy of its file (for a command, in the file that --command-config names); or "
		  "cluster.secret.required=false at the controllers until every node has it");
	return true;
}

bool prove_refuse_kafka(struct rpc *r)
{
	if (!r->prove || !r->prove->proof.secret.is_required)
		return false;
	tell(r, "connection rejected: a Kafka client connected to a controller",
	     "only nodes that know the cluster's secret may connect: give the client a broker's "
	     "address");
	rpc_end(r, ERR_DENIED, false);
	return true;
}

static void reply(struct rpc *r, uint64_t id, Weir__Proof *out, char *refusal)
{
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;

	status.code = refusal ? PROOF_REFUSED : 0;
	status.message = refusal;
	response.status = &status;
	response.body_case = WEIR__RESPONSE__BODY_PROOF;
	response.proof = out;
	if (id > 0)
		(void)rpc_reply(r, id, &response.base);
	else
		(void)rpc_push(r, &response.base);
}

static void answer(struct rpc *r, uint64_t id, const Weir__Request *q)
{
	struct prove *p = r->prove;
	char text[WHY_BYTES];
	struct text why;
	Weir__Proof out;
	enum proof_turn turn;

	text_init(&why, text, sizeof(text));
	measure_allowance(p);
	turn = proof_answer(&p->proof, q->prove, &out, &why);
	if (turn == PROOF_FAILED) {
		tell(r, "connection rejected: the peer does not know the cluster's secret", why.at);
		turn_away(r, id, q, why.at);
		return;
	}
	reply(r, id, &out, NULL);
	if (turn == PROOF_DONE) {
		rpc_limit_frames(r, RPC_FRAME_MAX);
		prove_free(r);
	}
}

/* Nothing to prove it with: whoever asked decides. */
static void answer_without(struct rpc *r, uint64_t id, const Weir__Request *q)
{
	Weir__Proof out = WEIR__PROOF__INIT;

	if (q->prove->is_required)
		tell(r,
		     "a node that requires the cluster's secret will disconnect: this node has "
		     "none",
		     "set cluster.secret.file here to a copy of that node's file, or "
		     "cluster.secret.required=false there until every node has it");
	reply(r, id, &out, NULL);
}

static void turn_away(struct rpc *r, uint64_t id, const Weir__Request *q, const char *why)
{
	Weir__Proof nothing = WEIR__PROOF__INIT;

	if (r->on->denied)
		r->on->denied(r->arg, &q->base);
	reply(r, id, &nothing, (char *)(uintptr_t)why);
	rpc_end(r, ERR_DENIED, true);
}
