/* quorum_peers.c - connections among controllers.
 *
 * Each controller dials every other one it knows of; so between two there are up to two
 * connections, and messages take the one on which the other was heard last: after a silent death
 * and a new start that is the new one.  Who was not heard for a second is sent to on each.  The end
 * of either is told to raft at once.
 *
 *   peer      dialled: configured, or named by a record; redialled for ever, within milliseconds at
 *             first, and when it says nothing any more
 *   visitor   accepted: a session that said hello */
#include "common/base/uuid_pb.h"
#include "controller/server/quorum/quorum_priv.h"

#include "common/base/log.h"
#include "common/base/version.h"
#include "controller/core/raft/raft_timing.h"

#define RETRY_MIN_MS 2
#define RETRY_MAX_MS 250
#define CHUNK_BYTES (1 << 20)
#define LARGE_BYTES (64 << 10)
#define SILENT_US 1000000 /* several heartbeats of a leader */
#define WATCH_MS 1000     /* how often a dialled connection is looked at */
#define DEAF_MS 3000      /* unanswered hellos; doubled so often while nobody says one */
#define DEAF_DOUBLED_MAX 4
#define NEAR_MS 50 /* the configured election timeout has room for such round trips */
#define ROUND_TRIP_MAX_MS 1000
#define ROUND_TRIPS 3         /* TCP needs up to so many to repair a loss */
#define CHECKS_PER_TIMEOUT 5  /* for partial messages */
#define WAYS_MAX 8            /* one dialled, one accepted, and what is left of dead ones */
#define OUTPUT_MAX (24 << 20) /* waiting on one connection; raft says again what is dropped */

static void meet_address(struct quorum *, const struct peer_addr *);
static void dial(void *arg);
static void look_after(void *arg);
static void on_up(void *arg, struct rpc *);
static void on_down(void *arg, struct rpc *, enum err why);
static void on_push(void *arg, struct rpc *, const ProtobufCMessage *);
static void closed(struct quorum *, int32_t id);
static bool take_hello(const struct quorum *, const Weir__Hello *, struct hello *);
static void heard_hello(struct quorum *, const struct hello *);
static void meet_voters(struct quorum *, const struct quorum_voters *);
static void say_hello(struct quorum *, struct rpc *, bool is_dialled);
static void send_one(struct quorum *, const struct raft_msg *);
static bool fill_payload(struct quorum *, const struct raft_msg *, Weir__RaftMessage *);

static const struct rpc_events events = { .up = on_up, .down = on_down, .push = on_push };

/* ---- whom to dial ---------------------------------------------------------------------------- */

static bool same_address(const struct peer_addr *a, const struct peer_addr *b)
{
	return a->port == b->port && strcmp(a->host, b->host) == 0;
}

void quorum_dial_all(struct quorum *q)
{
	for (int32_t i = 0; i < q->o->n_servers; i++)
		if (q->o->servers[i].id != q->o->id)
			meet_address(q, &q->o->servers[i].addr);
	for (int32_t i = 0; i < q->met.n; i++)
		if (q->met.v[i].who.id != q->o->id)
			meet_address(q, &q->met.v[i].addr);
}

static void meet_address(struct quorum *q, const struct peer_addr *addr)
{
	struct peer *p;

	if (same_address(addr, &q->o->self) || addr->host[0] == 0 || q->phase == QUORUM_OVER)
		return;
	/* By address, not by id: whoever is dialled has not said its id yet. */
	LIST_FOR (old, &q->peers, struct peer, in_quorum)
		if (same_address(&old->addr, addr))
			return;
	p = mem_alloc(sizeof(*p));
	p->quorum = q;
	p->addr = *addr;
	timer_init(&p->retry, look_after, p);
	list_push_back(&q->peers, &p->in_quorum);
	dial(p);
}

/* An address once met is kept: a newer one of the same controller replaces it. */
static void meet(struct quorum *q, int32_t id, struct uuid directory, const char *host,
		 int32_t port)
{
	struct quorum_voter *v = NULL;

	if (host[0] == 0 || strlen(host) >= sizeof(v->addr.host))
		return;
	for (int32_t i = 0; i < q->met.n; i++)
		if (q->met.v[i].who.id == id)
			v = &q->met.v[i];
	/* More than can vote at once have been met over time; those that vote now say so in their
	 * hellos. */
	if (v == NULL && q->met.n == RAFT_VOTERS_MAX)
		return;
	if (v == NULL)
		v = &q->met.v[q->met.n++];
	v->who = (struct raft_voter){ id, directory };
	v->addr = (struct peer_addr){ .port = port };
	memcpy(v->addr.host, host, strlen(host));
	if (id != q->o->id && q->phase == QUORUM_RUNNING)
		meet_address(q, &v->addr);
}

static bool has_voter(const struct quorum_voters *set, int32_t id)
{
	for (int32_t i = 0; i < set->n; i++)
		if (set->v[i].who.id == id)
			return true;
	return false;
}

/* Former voters make room: hosts may be replaced any number of times. */
void quorum_meet_all(struct quorum *q, const struct quorum_voters *set)
{
	for (int32_t i = 0; i < set->n; i++) {
		const struct quorum_voter *v = &set->v[i];

		for (int32_t k = 0; k < q->met.n && q->met.n == RAFT_VOTERS_MAX; k++)
			if (!has_voter(&q->met, v->who.id) && !has_voter(set, q->met.v[k].who.id))
				(void)quorum_forget_address(q, q->met.v[k].who.id);
		meet(q, v->who.id, v->who.directory, v->addr.host, v->addr.port);
	}
}

static void free_peer(struct peer *p)
{
	timer_clear(p->quorum->env, &p->retry);
	rpc_close(p->rpc);
	list_remove(&p->in_quorum);
	mem_free(p);
}

static bool is_address_needed(const struct quorum *q, const struct peer_addr *addr)
{
	for (int32_t i = 0; i < q->o->n_servers; i++)
		if (same_address(&q->o->servers[i].addr, addr))
			return true;
	for (int32_t i = 0; i < q->met.n; i++)
		if (same_address(&q->met.v[i].addr, addr))
			return true;
	return false;
}

bool quorum_forget_address(struct quorum *q, int32_t id)
{
	struct peer_addr addr;
	int32_t i = 0;

	while (i < q->met.n && q->met.v[i].who.id != id)
		i++;
	if (i == q->met.n)
		return false;
	addr = q->met.v[i].addr;
	q->met.v[i] = q->met.v[--q->met.n];
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (!p->has_hello && same_address(&p->addr, &addr) && !is_address_needed(q, &addr))
			free_peer(p);
	return true;
}

bool quorum_address(const struct quorum *q, int32_t id, struct peer_addr *out)
{
	const struct hello *h = id == q->o->id ? NULL : quorum_heard(q, id);

	if (id == q->o->id)
		*out = q->o->self;
	else if (h != NULL)
		*out = h->self.addr;
	if (id == q->o->id || h != NULL)
		return true;
	for (int32_t i = 0; i < q->met.n; i++)
		if (q->met.v[i].who.id == id) {
			*out = q->met.v[i].addr;
			return true;
		}
	return false;
}

/* ---- dialled --------------------------------------------------------------------------------- */

static void dial(void *arg)
{
	struct peer *p = arg;

	p->rpc = rpc_dial(p->quorum->env, &p->addr, &weir__response__descriptor, &events, p);
	rpc_prove(p->rpc, p->quorum->on->self(p->quorum->arg));
}

/* The median, so that one stall or one unrequested hello changes nothing. */
static int64_t estimate_round_trip_ms(const struct peer *p)
{
	const int64_t *v = p->round_trip_ms;

	return i64_max(i64_min(v[0], v[1]), i64_min(i64_max(v[0], v[1]), v[2]));
}

static int32_t count_voters_within(const struct quorum *q, int64_t ms)
{
	const struct raft_voters *set = &q->raft.voters.set;
	int32_t n = 0;

	for (int32_t i = 0; i < set->n; i++) {
		bool is_near = set->v[i].id == q->o->id;

		LIST_FOR (p, &q->peers, struct peer, in_quorum)
			is_near |= p->has_hello && p->hello.self.who.id == set->v[i].id &&
				   estimate_round_trip_ms(p) < ms;
		n += is_near;
	}
	return n;
}

/* The nearest majority counts: one distant controller does not slow down the others' failover. */
static void adapt_election_timeout(struct quorum *q)
{
	for (int64_t ms = 0; q->has_raft && ms <= ROUND_TRIP_MAX_MS; ms += NEAR_MS)
		if (count_voters_within(q, ms + NEAR_MS) > q->raft.voters.set.n / 2) {
			int64_t min_ms = q->o->election_ms + ROUND_TRIPS * ms;

			raft_set_election_timeout(&q->raft, min_ms, 2 * min_ms);
			return;
		}
}

static void note_round_trip(struct peer *p)
{
	int64_t *v = p->round_trip_ms;

	if (p->hello_sent_us == 0)
		return;
	v[2] = v[1];
	v[1] = v[0];
	v[0] = i64_min((p->alive_us - p->hello_sent_us) / 1000, ROUND_TRIP_MAX_MS);
	p->hello_sent_us = 0;
	adapt_election_timeout(p->quorum);
}

static void on_up(void *arg, struct rpc *rpc)
{
	struct peer *p = arg;

	p->is_up = true;
	p->alive_us = p->hello_sent_us = env_mono_us(p->quorum->env);
	timer_after_ms(p->quorum->env, &p->retry, WATCH_MS);
	say_hello(p->quorum, rpc, true);
}

/* Down: dial again.  Up: a timed hello is answered, or the connection is
 * given up; the more patiently the longer nobody is there who answers.  A timer that is late says
 * that it is us who stood still. */
static void look_after(void *arg)
{
	struct peer *p = arg;
	struct env *env = p->quorum->env;
	int64_t now_us = env_mono_us(env), silent_ms;

	if (p->rpc == NULL) {
		dial(p);
		return;
	}
	silent_ms = (now_us - i64_max(p->alive_us, rpc_get_partial_us(p->rpc))) / 1000;
	if (now_us - p->retry.at_us > WATCH_MS * 1000)
		p->alive_us = now_us;
	else if (silent_ms >= (int64_t)DEAF_MS << i32_min(p->tries, DEAF_DOUBLED_MAX)) {
		rpc_close(p->rpc);
		on_down(p, p->rpc, ERR_TIMEOUT);
		return;
	}
	quorum_refresh_findings(p->quorum);
	if (p->hello_sent_us == 0)
		p->hello_sent_us = now_us;
	say_hello(p->quorum, p->rpc, true);
	timer_after_ms(env, &p->retry, WATCH_MS);
}

static void on_down(void *arg, struct rpc *rpc, enum err why)
{
	struct peer *p = arg;
	struct quorum *q = p->quorum;
	bool had_hello = p->has_hello;

	(void)rpc;
	p->rpc = NULL;
	p->is_up = p->has_hello = p->has_sent_large = false;
	/* It was there a moment ago, and mostly is again at once: a restart, not a failure. */
	if (had_hello)
		p->tries = 0;
	timer_after_ms(q->env, &p->retry,
		       why == ERR_DENIED ? rpc_denied_ms(&q->env->prng, p->tries++)
					 : rpc_backoff_ms(&q->env->prng, p->tries++, RETRY_MIN_MS,
							  RETRY_MAX_MS));
	if (had_hello)
		closed(q, p->hello.self.who.id);
}

static void on_push(void *arg, struct rpc *rpc, const ProtobufCMessage *m)
{
	struct peer *p = arg;
	struct quorum *q = p->quorum;
	const Weir__Response *r = (const Weir__Response *)(const void *)m;

	p->alive_us = env_mono_us(q->env);
	if (!p->has_hello || r->body_case != WEIR__RESPONSE__BODY_HELLO)
		p->heard_us = p->alive_us;
	if (r->body_case == WEIR__RESPONSE__BODY_HELLO && take_hello(q, r->hello, &p->hello)) {
		p->has_hello = true;
		if (p->hello.self.who.id == q->o->id &&
		    uuid_eq(p->hello.self.who.directory, q->o->directory)) {
			/* An alias of our own address.  The timer dials it again, because the name
			 * may come to mean another controller. */
			rpc_close(rpc);
			p->rpc = NULL;
			p->is_up = p->has_hello = false;
			return;
		}
		note_round_trip(p);
		heard_hello(q, &p->hello);
	} else if (r->body_case == WEIR__RESPONSE__BODY_RAFT &&
		   !(p->has_hello && quorum_is_foreign(q, &p->hello))) {
		quorum_take(q, r->raft);
	}
}

void quorum_hang_up(struct quorum *q)
{
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		free_peer(p);
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum) {
		list_remove(&v->in_quorum);
		mem_free(v);
	}
}

/* ---- accepted -------------------------------------------------------------------------------- */

struct visitor *quorum_hello(struct quorum *q, struct visitor *v, struct rpc *rpc,
			     const Weir__Hello *m)
{
	struct hello h;

	if (q->phase == QUORUM_OVER || !take_hello(q, m, &h))
		return v;
	if (v == NULL) {
		v = mem_alloc(sizeof(*v));
		v->rpc = rpc;
		v->heard_us = env_mono_us(q->env);
		list_push_back(&q->visitors, &v->in_quorum);
	}
	v->hello = h;
	say_hello(q, rpc, false);
	/* Our own id and our own disk: it is ourselves, who dialled an alias; that side closes
	 * it. */
	if (h.self.who.id != q->o->id)
		heard_hello(q, &h);
	else if (!uuid_eq(h.self.who.directory, q->o->directory))
		log_error("quorum",
			  "another controller has this one's node.id: give each a unique id",
			  F_I64("id", h.self.who.id), F_Z("host", h.self.addr.host),
			  F_I64("port", h.self.addr.port));
	return v;
}

void quorum_message(struct quorum *q, struct visitor *v, const Weir__RaftMessage *m)
{
	if (v == NULL || quorum_is_foreign(q, &v->hello))
		return;
	v->heard_us = env_mono_us(q->env);
	quorum_take(q, m);
}

void quorum_leave(struct quorum *q, struct visitor *v)
{
	int32_t id;

	if (v == NULL || q->phase == QUORUM_OVER)
		return;
	id = v->hello.self.who.id;
	list_remove(&v->in_quorum);
	mem_free(v);
	closed(q, id);
}

/* A hint: it may have been a connection among two.  Raft asks the others before it acts. */
static void closed(struct quorum *q, int32_t id)
{
	struct raft_event ev = { .kind = RAFT_EV_CLOSED, .peer = id };

	if (q->has_raft)
		(void)quorum_step(q, &ev);
}

/* ---- hello ----------------------------------------------------------------------------------- */

static bool take_hello(const struct quorum *q, const Weir__Hello *m, struct hello *h)
{
	*h = (struct hello){ .self.who.id = m->id, .is_member = m->is_member };
	if (m->id < 0 || strlen(m->cluster_id) >= sizeof(h->cluster_id) ||
	    strlen(m->host) >= sizeof(h->self.addr.host) ||
	    !uuid_of(&m->directory_id, &h->self.who.directory))
		return false;
	memcpy(h->cluster_id, m->cluster_id, strlen(m->cluster_id));
	memcpy(h->self.addr.host, m->host, strlen(m->host));
	h->self.addr.port = m->port;
	h->knows_mirrors = m->knows_mirrors;
	h->knows_remote_logs = m->knows_remote_logs;
	h->incarnation = m->incarnation;
	h->certificate_end_ms = m->certificate_end_ms;
	h->disk = quorum_read_disk_report(q, m);
	h->is_too_old = !h->knows_mirrors && q->on->uses_mirrors(q->arg);
	if (m->version != NULL)
		memcpy(h->version, m->version,
		       size_min(strlen(m->version), sizeof(h->version) - 1));
	if (m->behind != NULL)
		memcpy(h->behind, m->behind, size_min(strlen(m->behind), sizeof(h->behind) - 1));
	if (m->findings.len > 0 && m->findings.len <= sizeof(h->findings.at)) {
		h->findings.n = m->findings.len;
		memcpy(h->findings.at, m->findings.data, m->findings.len);
	}
	return quorum_read_voters(m->voters, m->n_voters, &h->voters);
}

static void heard_hello(struct quorum *q, const struct hello *h)
{
	struct str ours = q->on->cluster_id(q->arg);

	if (q->phase == QUORUM_OUTSIDE)
		quorum_consider(q);
	else if (h->is_member && !str_eq(ours, str_of(h->cluster_id)))
		log_error("quorum", "a controller of another cluster is at that address",
			  F_Z("host", h->self.addr.host), F_I64("port", h->self.addr.port),
			  F_Z("theirs", h->cluster_id), F_STR("ours", ours));
	else if (h->is_member)
		meet_voters(q, &h->voters);
}

/* The leader may be one that no record here names yet. */
static void meet_voters(struct quorum *q, const struct quorum_voters *set)
{
	for (int32_t i = 0; i < set->n; i++) {
		const struct quorum_voter *v = &set->v[i];
		struct peer_addr known;

		if (!quorum_address(q, v->who.id, &known))
			meet(q, v->who.id, v->who.directory, v->addr.host, v->addr.port);
	}
}

/* The newest word of that controller, on whichever connection. */
const struct hello *quorum_heard(const struct quorum *q, int32_t id)
{
	const struct hello *found = NULL;
	int64_t at = -1;

	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->has_hello && p->hello.self.who.id == id && p->heard_us > at &&
		    !quorum_is_foreign(q, &p->hello)) {
			found = &p->hello;
			at = p->heard_us;
		}
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum)
		if (v->hello.self.who.id == id && v->heard_us > at &&
		    !quorum_is_foreign(q, &v->hello)) {
			found = &v->hello;
			at = v->heard_us;
		}
	return found;
}

const struct hello *quorum_at(const struct quorum *q, const struct peer_addr *addr)
{
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->has_hello && same_address(&p->addr, addr))
			return &p->hello;
	return NULL;
}

bool quorum_is_self(const struct quorum *q, const struct peer_addr *addr)
{
	return same_address(&q->o->self, addr);
}

/* The voters as this controller knows them: of raft, when it runs. */
static void voters_to_tell(const struct quorum *q, struct quorum_voters *out)
{
	*out = q->phase == QUORUM_OUTSIDE ? q->proposed : q->base;
	if (!q->has_raft)
		return;
	out->n = q->raft.voters.set.n;
	for (int32_t i = 0; i < out->n; i++) {
		out->v[i].who = q->raft.voters.set.v[i];
		if (!quorum_address(q, out->v[i].who.id, &out->v[i].addr))
			out->v[i].addr = (struct peer_addr){ .host = "" };
	}
}

static void say_hello(struct quorum *q, struct rpc *rpc, bool is_dialled)
{
	Weir__Hello m = WEIR__HELLO__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	struct quorum_rows rows;
	struct str cluster = q->on->cluster_id(q->arg);
	char cluster_z[CLUSTER_ID_MAX] = "";
	struct quorum_voters voters;

	memcpy(cluster_z, cluster.at, size_min(cluster.n, sizeof(cluster_z) - 1));
	m.id = q->o->id;
	m.directory_id = uuid_bytes(&q->o->directory);
	m.cluster_id = cluster_z;
	m.host = (char *)(uintptr_t)q->o->self.host;
	m.port = q->o->self.port;
	m.is_member = q->phase == QUORUM_RUNNING;
	m.has_knows_mirrors = m.knows_mirrors = true;
	m.has_knows_remote_logs = m.knows_remote_logs = true;
	m.version = (char *)(uintptr_t)WEIR_VERSION;
	m.has_incarnation = true;
	m.incarnation = q->incarnation;
	m.has_certificate_end_ms = q->certificate_end_ms != 0;
	m.certificate_end_ms = q->certificate_end_ms;
	m.behind = q->behind[0] != 0 ? q->behind : NULL;
	m.has_findings = q->findings.n > 0;
	m.findings = (ProtobufCBinaryData){ q->findings.n, q->findings.at };
	quorum_write_disk_report(q, &m);
	voters_to_tell(q, &voters);
	quorum_write_voters(&voters, &rows);
	m.voters = rows.list;
	m.n_voters = (size_t)voters.n;
	response.status = &status;
	request.body_case = WEIR__REQUEST__BODY_HELLO;
	response.body_case = WEIR__RESPONSE__BODY_HELLO;
	request.hello = response.hello = &m;
	(void)rpc_push(rpc, is_dialled ? &request.base : &response.base);
}

void quorum_say_hello(struct quorum *q)
{
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->is_up)
			say_hello(q, p->rpc, true);
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum)
		say_hello(q, v->rpc, false);
}

/* ---- raft's messages ------------------------------------------------------------------------- */

struct way {
	struct rpc *rpc;
	bool is_dialled;
	int64_t heard_us;
	bool *has_sent_large;
};

/* One that does not read must not take all of our memory: its connection is passed over.  Whether
 * its disk is the one that is meant raft sees itself. */
static int ways_to(const struct quorum *q, struct raft_voter to, struct way *v)
{
	int n = 0;

	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->has_hello && p->hello.self.who.id == to.id && n < WAYS_MAX &&
		    rpc_pending(p->rpc) <= OUTPUT_MAX && !quorum_is_foreign(q, &p->hello))
			v[n++] = (struct way){ p->rpc, true, p->heard_us, &p->has_sent_large };
	LIST_FOR (p, &q->visitors, struct visitor, in_quorum)
		if (p->hello.self.who.id == to.id && n < WAYS_MAX &&
		    rpc_pending(p->rpc) <= OUTPUT_MAX && !quorum_is_foreign(q, &p->hello))
			v[n++] = (struct way){ p->rpc, false, p->heard_us, &p->has_sent_large };
	return n;
}

/* Where it was heard last.  Not heard anywhere lately: that way may swallow what is sent while
 * another one is whole, so the message takes them all; raft minds no repetition. */
static int choose_ways(const struct quorum *q, struct way *v, int n)
{
	int best = 0;

	for (int i = 1; i < n; i++)
		if (v[i].heard_us > v[best].heard_us)
			best = i;
	/* On another way, later appends would overtake a large one and be rejected. */
	for (int i = 0; i < n; i++)
		if (*v[i].has_sent_large && env_mono_us(q->env) - v[i].heard_us < SILENT_US / 2)
			best = i;
	if (n == 0 || env_mono_us(q->env) - v[best].heard_us > SILENT_US)
		return n;
	v[0] = v[best];
	return 1;
}

/* A message that cannot leave is lost, which raft is made for. */
void quorum_send(struct quorum *q, const struct raft_msg *msg)
{
	struct raft_msg one = *msg;

	if (quorum_blocks_vote(q, msg))
		return;
	if (msg->to.id >= 0) {
		send_one(q, msg);
		return;
	}
	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (p->has_hello) {
			one.to = p->hello.self.who;
			send_one(q, &one);
		}
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum) {
		one.to = v->hello.self.who;
		send_one(q, &one);
	}
}

static void send_one(struct quorum *q, const struct raft_msg *msg)
{
	struct quorum_packed packed;
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status status = WEIR__STATUS__INIT;
	struct way way[WAYS_MAX];
	int n = choose_ways(q, way, ways_to(q, msg->to, way));

	if (n == 0)
		return;
	quorum_pack(msg, &packed);
	packed.m.has_wall_ms = true;
	packed.m.wall_ms = env_machine_wall_ms(q->env);
	if (fill_payload(q, msg, &packed.m)) {
		response.status = &status;
		request.body_case = WEIR__REQUEST__BODY_RAFT;
		response.body_case = WEIR__RESPONSE__BODY_RAFT;
		request.raft = response.raft = &packed.m;
		q->traffic.n_out += n;
		q->traffic.bytes_out += n * (int64_t)weir__raft_message__get_packed_size(&packed.m);
		for (int i = 0; i < n; i++) {
			*way[i].has_sent_large |= packed.m.payload.len > LARGE_BYTES;
			(void)rpc_push(way[i].rpc,
				       way[i].is_dialled ? &request.base : &response.base);
		}
	}
	/* A reset would keep a snapshot's large chunk for all later messages. */
	if (msg->kind == RAFT_SNAPSHOT)
		arena_fini(&q->scratch);
	else
		arena_reset(&q->scratch);
}

/* False: what it speaks of is not here any more. */
static bool fill_payload(struct quorum *q, const struct raft_msg *msg, Weir__RaftMessage *m)
{
	size_t n = CHUNK_BYTES;
	bool is_last = false;
	int64_t epoch;

	if (msg->kind == RAFT_APPEND && msg->append.end > msg->append.prev) {
		/* A message that waited for the disk may speak of records that have gone since, to
		 * a cut or into a snapshot. */
		if (msg->append.prev < mlog_start(q->log) || msg->append.end > mlog_end(q->log))
			return false;
		m->has_payload = true;
		m->payload.len = mlog_raw_size(q->log, msg->append.prev, msg->append.end);
		m->payload.data = arena_must(&q->scratch, m->payload.len);
		mlog_raw(q->log, msg->append.prev, msg->append.end, m->payload.data);
	}
	if (msg->kind != RAFT_SNAPSHOT)
		return true;
	if (msg->snapshot.end != mlog_newest_snapshot(q->log, &epoch))
		return false;
	m->has_payload = true;
	m->payload.data = arena_must(&q->scratch, n);
	if (mlog_load(q->log, msg->snapshot.offset, m->payload.data, &n, &is_last) != ERR_OK)
		return false;
	m->payload.len = n;
	m->d = (int64_t)n;
	m->flag = is_last;
	return true;
}

/* Updates *heard_us, so that the response takes the same connection.  If the peer switched to the
 * other one, its later messages would overtake this one and be rejected. */
static bool note_partial_message(const struct quorum *q, const struct rpc *rpc,
				 const struct hello *sender, int64_t *heard_us)
{
	int64_t partial_us = rpc_get_partial_us(rpc);

	if (partial_us <= q->partial_checked_us || quorum_is_foreign(q, sender))
		return false;
	*heard_us = partial_us;
	return true;
}

/* An append or a snapshot chunk of 1 MiB takes longer than the default election timeout below
 * 17 Mbit/s.  Connections report only complete messages, so they are polled. */
void quorum_check_partial_messages(void *quorum)
{
	struct quorum *q = quorum;
	int32_t senders[RAFT_PEERS_MAX], n = 0;

	LIST_FOR (p, &q->peers, struct peer, in_quorum)
		if (n < RAFT_PEERS_MAX && p->has_hello &&
		    note_partial_message(q, p->rpc, &p->hello, &p->heard_us))
			senders[n++] = p->hello.self.who.id;
	LIST_FOR (v, &q->visitors, struct visitor, in_quorum)
		if (n < RAFT_PEERS_MAX && note_partial_message(q, v->rpc, &v->hello, &v->heard_us))
			senders[n++] = v->hello.self.who.id;
	q->partial_checked_us = env_mono_us(q->env);
	timer_after_ms(q->env, &q->partial_check,
		       i64_max(1, q->o->election_ms / CHECKS_PER_TIMEOUT));
	for (int32_t i = 0; i < n; i++) {
		struct raft_event ev = { .kind = RAFT_EV_PARTIAL_MESSAGE, .peer = senders[i] };

		(void)quorum_step(q, &ev);
	}
}
