/* quorum_admin.c - adds and removes voters, transfers leadership, describes the quorum.
 *
 * A change is tried until raft takes it or its time is up: an observer may still be catching up.
 * It is answered when the new set is committed.  A broker that lost the leader in between asks the
 * next one again: what raft refuses then, because it is so already, was made for this very request
 * if the log says so.  A tool's request has no number to recognize it by, so it stays here until
 * its record is committed or lost. */
#include "common/base/uuid_pb.h"
#include "controller/server/quorum/quorum_priv.h"

#include "common/base/text.h"
#include "common/base/version.h"
#include "common/wire/kerr.h"
#include "controller/server/node.h"

#define AGAIN_MS 20
#define SILENCE_MS 1000
#define SUCCESSOR_MS 1000 /* for one that has just started to respond to the leader */
#define SIGHT_MS 3000 /* from the start of a controller until the others know it, and some more */
#define NO_SUCH_VOTER "the quorum has no such voter; to list the controllers: weir quorum"

struct change {
	struct list in_quorum;
	struct quorum *quorum;
	struct rpc *rpc;
	uint64_t id;
	enum raft_voters_op op;
	struct raft_voter voter;
	struct ctl_asker asker;
	bool any_directory, is_check;
	int64_t began_ms, until_ms;
	int64_t end, term; /* of its record; 0: raft has not taken it */
	struct timer again;
};

static void try_transfer(void *arg);
static void try_change(void *arg);
static bool awaits_member(const struct change *);
static bool is_so(enum raft_verdict);
static bool is_committed(const struct quorum *, const struct change *);
static void finish(struct change *, int32_t code, const char *message);
static int32_t code_of(enum raft_verdict, enum raft_voters_op);

const Weir__AddVoter *quorum_get_add_voter(const Weir__Request *m)
{
	return m->body_case == WEIR__REQUEST__BODY_ADD_VOTER         ? m->add_voter
	       : m->body_case == WEIR__REQUEST__BODY_CHECK_ADD_VOTER ? m->check_add_voter
								     : NULL;
}

void quorum_change(struct quorum *q, struct rpc *rpc, uint64_t id, const Weir__Request *m,
		   const struct ctl_asker *asker)
{
	struct change *c = mem_alloc(sizeof(*c));
	const Weir__AddVoter *add = quorum_get_add_voter(m);
	ProtobufCBinaryData none = { 0, NULL }, directory;
	int32_t timeout_ms;

	c->quorum = q;
	c->rpc = rpc_get(rpc);
	c->id = id;
	c->asker = *asker;
	c->is_check = m->body_case == WEIR__REQUEST__BODY_CHECK_ADD_VOTER ||
		      m->body_case == WEIR__REQUEST__BODY_CHECK_REMOVE_VOTER ||
		      m->body_case == WEIR__REQUEST__BODY_CHECK_TRANSFER_LEADER;
	c->began_ms = env_mono_ms(q->env);
	list_push_back(&q->changes, &c->in_quorum);
	if (m->body_case == WEIR__REQUEST__BODY_TRANSFER_LEADER ||
	    m->body_case == WEIR__REQUEST__BODY_CHECK_TRANSFER_LEADER) {
		c->op = RAFT_ADD; /* like a new voter, the successor must respond */
		c->voter.id = (c->is_check ? m->check_transfer_leader : m->transfer_leader)->to;
		c->until_ms = c->began_ms + SUCCESSOR_MS;
		timer_init(&c->again, try_transfer, c);
		try_transfer(c);
		return;
	}
	timer_init(&c->again, try_change, c);
	if (add) {
		c->op = RAFT_ADD;
		c->voter.id = add->id;
		directory = add->has_directory_id ? add->directory_id : none;
		timeout_ms = add->timeout_ms;
	} else {
		const Weir__RemoveVoter *rm = c->is_check ? m->check_remove_voter : m->remove_voter;

		c->op = RAFT_REMOVE;
		c->voter.id = rm->id;
		directory = rm->has_directory_id ? rm->directory_id : none;
		timeout_ms = rm->timeout_ms;
	}
	c->any_directory = !uuid_of(&directory, &c->voter.directory);
	c->until_ms = c->began_ms + timeout_ms;
	try_change(c);
}

static void try_transfer(void *arg)
{
	struct change *c = arg;
	int32_t to = c->voter.id;
	struct raft_event ev = { .kind = RAFT_EV_TRANSFER, .peer = to, .is_check = c->is_check };
	bool has_time = env_mono_ms(c->quorum->env) < c->until_ms;
	enum raft_verdict verdict;

	if (to == c->quorum->o->id && quorum_leads(c->quorum)) {
		finish(c, KERR_NONE, "leads already");
		return;
	}
	/* Neither a dry run's verdict nor the choice of a successor may rest on old responses. */
	if ((c->is_check || to < 0) && has_time && quorum_leads(c->quorum) && awaits_member(c)) {
		timer_after_ms(c->quorum->env, &c->again, AGAIN_MS);
		return;
	}
	list_remove(&c->in_quorum);
	verdict = quorum_step(c->quorum, &ev);
	if ((verdict == RAFT_BEHIND || verdict == RAFT_BUSY) && has_time) {
		list_push_back(&c->quorum->changes, &c->in_quorum);
		timer_after_ms(c->quorum->env, &c->again, AGAIN_MS);
		return;
	}
	if (verdict != RAFT_OK) {
		finish(c, KERR_INVALID_REQUEST,
		       verdict == RAFT_UNKNOWN  ? NO_SUCH_VOTER
		       : verdict == RAFT_BEHIND ? "the successor does not respond"
						: raft_verdict_text(verdict));
		return;
	}
	if (!c->is_check)
		c->quorum->successor_term = quorum_term(c->quorum) + 1;
	finish(c, KERR_NONE, NULL);
}

bool quorum_was_transferred(const struct quorum *q)
{
	return q->successor_term == quorum_term(q);
}

bool quorum_hand_over(struct quorum *q)
{
	const struct raft_voters *set = &q->raft.voters.set;
	struct raft_event ev = { .kind = RAFT_EV_TRANSFER, .peer = -1 };
	enum raft_verdict verdict;
	bool is_alone = true;

	if (!quorum_leads(q))
		return false;
	for (int32_t i = 0; i < set->n; i++)
		is_alone &= set->v[i].id == q->o->id || quorum_heard(q, set->v[i].id) == NULL;
	/* Nobody is there to take over; waiting for it would only make the stop slow. */
	if (is_alone)
		return false;
	verdict = quorum_step(q, &ev);
	return verdict == RAFT_OK || verdict == RAFT_BUSY;
}

/* The disk that is there now: an observer's to add, the voter's to remove. */
static void find_directory(struct change *c)
{
	const struct raft *r = &c->quorum->raft;
	const struct hello *h = quorum_heard(c->quorum, c->voter.id);

	if (!c->any_directory)
		return;
	/* Without a directory, the disk that says hello now.  It is looked up at each try: who
	 * waits for a controller to appear means the one that will. */
	if (c->op == RAFT_ADD && h != NULL)
		c->voter.directory = h->self.who.directory;
	for (int32_t i = 0; c->op == RAFT_REMOVE && i < r->voters.set.n; i++)
		if (r->voters.set.v[i].id == c->voter.id)
			c->voter.directory = r->voters.set.v[i].directory;
}

/* A controller to add may have been started a moment ago, one to remove is a voter or is not. */
static bool is_passing(const struct change *c, enum raft_verdict v)
{
	int64_t now_ms = env_mono_ms(c->quorum->env);

	if (v == RAFT_UNKNOWN)
		return c->op == RAFT_ADD && now_ms < c->began_ms + SIGHT_MS;
	return v == RAFT_TOO_EARLY || v == RAFT_BUSY || v == RAFT_BEHIND;
}

static void finish_unseen(struct change *c)
{
	char why[256];
	struct text t;

	text_init(&t, why, sizeof(why));
	text_printf(&t,
		    "no controller %d%s is connected: start it first, with "
		    "controller.quorum.bootstrap.servers naming this cluster's controllers; to "
		    "list the controllers: weir quorum",
		    c->voter.id, c->any_directory ? "" : " with this directory");
	finish(c, code_of(RAFT_UNKNOWN, c->op), why);
}

/* A new set counts at once, and cannot be taken back without its majority.  A member that has just
 * hung does not count as silent yet, so each must have responded since the request. */
static bool awaits_member(const struct change *c)
{
	const struct raft *r = &c->quorum->raft;
	int64_t now_ms = env_mono_ms(c->quorum->env);

	for (const struct raft_peer *p = r->peers; p < r->peers + r->n_peers; p++) {
		bool is_member = p->who.id == c->voter.id ? c->op == RAFT_ADD : p->is_voter;

		if (is_member && p->contact_ms <= c->began_ms &&
		    now_ms - p->contact_ms < r->o.election_min_ms)
			return true;
	}
	return false;
}

static void try_change(void *arg)
{
	struct change *c = arg;
	struct quorum *q = c->quorum;
	struct raft_event ev = { .kind = RAFT_EV_VOTERS, .is_check = c->is_check };
	enum raft_verdict verdict;

	/* The timer, and raft has taken it long ago: an old set cannot be put back, only the
	 * waiting ends. */
	if (c->end > 0) {
		finish(c, KERR_REQUEST_TIMED_OUT,
		       "the change is in the log, but not yet committed by a majority");
		return;
	}
	if (!quorum_leads(q)) {
		finish(c, KERR_NOT_CONTROLLER, "this controller lost the leadership");
		return;
	}
	if (awaits_member(c)) {
		if (env_mono_ms(q->env) < c->until_ms)
			timer_after_ms(q->env, &c->again, AGAIN_MS);
		else
			finish(c, KERR_REQUEST_TIMED_OUT,
			       "a controller of the new quorum has not responded; nothing was "
			       "changed");
		return;
	}
	find_directory(c);
	ev.change.op = c->op;
	ev.change.voter = c->voter;
	list_remove(&c->in_quorum); /* the step settles the changes that are there */
	q->asker = c->is_check ? NULL : &c->asker;
	verdict = quorum_step(q, &ev);
	q->asker = NULL;
	list_push_back(&q->changes, &c->in_quorum);
	if (verdict == RAFT_OK && c->is_check) {
		finish(c, KERR_NONE, NULL);
		return;
	}
	if (verdict == RAFT_OK) {
		c->end = mlog_end(q->log);
		c->term = q->raft.term;
		timer_after_ms(q->env, &c->again, i64_max(0, c->until_ms - env_mono_ms(q->env)));
		quorum_settle_changes(q);
		return;
	}
	if (is_passing(c, verdict) && env_mono_ms(q->env) < c->until_ms) {
		timer_after_ms(q->env, &c->again, AGAIN_MS);
		return;
	}
	if (is_so(verdict) && q->on->has_done(q->arg, &c->asker))
		finish(c, KERR_NONE, NULL);
	else if (verdict == RAFT_UNKNOWN && c->op == RAFT_ADD)
		finish_unseen(c);
	else
		finish(c, code_of(verdict, c->op),
		       verdict == RAFT_UNKNOWN ? NO_SUCH_VOTER : raft_verdict_text(verdict));
}

/* Raft says this when no change is under way: what it speaks of is committed. */
static bool is_so(enum raft_verdict v)
{
	return v == RAFT_UNKNOWN || v == RAFT_EXISTS;
}

/* Kafka's codes (KIP-853): a change that is under way or a voter that lags is a matter of time. */
static int32_t code_of(enum raft_verdict v, enum raft_voters_op op)
{
	switch (v) {
	case RAFT_OK: return KERR_NONE;
	case RAFT_NOT_LEADER: return KERR_NOT_CONTROLLER;
	case RAFT_TOO_EARLY:
	case RAFT_BUSY:
	case RAFT_BEHIND: return KERR_REQUEST_TIMED_OUT;
	case RAFT_UNKNOWN: return op == RAFT_ADD ? KERR_INVALID_REQUEST : KERR_VOTER_NOT_FOUND;
	case RAFT_EXISTS: return KERR_DUPLICATE_VOTER;
	case RAFT_LIMIT:
	case RAFT_TOO_FEW: return KERR_INVALID_REQUEST;
	}
	UNREACHABLE();
}

static bool awaits_outcome(const struct quorum *q, const struct change *c)
{
	if (c->end > 0 && raft_log_term(&q->raft.log, q->raft.commit) > c->term)
		return false; /* a later term has gone on without it */
	return quorum_leads(q) || (c->end > 0 && c->asker.number <= 0);
}

void quorum_settle_changes(struct quorum *q)
{
	LIST_FOR (c, &q->changes, struct change, in_quorum)
		if (is_committed(q, c))
			finish(c, KERR_NONE, NULL);
		else if (!awaits_outcome(q, c))
			finish(c, KERR_NOT_CONTROLLER,
			       "this controller lost the leadership; the change may or may not "
			       "take effect");
}

/* Perhaps by who leads no more: its own vote was taken.  A record of this term at that place is the
 * one. */
static bool is_committed(const struct quorum *q, const struct change *c)
{
	return c->end > 0 && q->raft.commit >= c->end &&
	       raft_log_term(&q->raft.log, c->end) == c->term;
}

static void finish(struct change *c, int32_t code, const char *message)
{
	node_reply_error(c->rpc, c->id, code, message);
	timer_clear(c->quorum->env, &c->again);
	rpc_put(c->rpc);
	list_remove(&c->in_quorum);
	mem_free(c);
}

void quorum_drop_changes(struct quorum *q)
{
	LIST_FOR (c, &q->changes, struct change, in_quorum)
		finish(c, KERR_NOT_CONTROLLER, "this controller is stopping");
}

/* ---- looking --------------------------------------------------------------------------------- */

static void fill_process(const struct quorum *q, struct arena *a, struct raft_voter who,
			 Weir__QuorumMember *m)
{
	const struct hello *h = quorum_heard(q, who.id);

	if (who.id == q->o->id) {
		m->version = (char *)(uintptr_t)WEIR_VERSION;
		m->incarnation = q->incarnation;
		m->certificate_end_ms = quorum_read_certificate_end_ms(q->env);
	} else if (h != NULL && uuid_eq(h->self.who.directory, who.directory)) {
		m->version = (char *)(uintptr_t)arena_printf(a, "%s", h->version).at;
		m->incarnation = h->incarnation;
		m->certificate_end_ms = h->certificate_end_ms;
	}
	m->has_incarnation = m->incarnation != 0;
	m->has_certificate_end_ms = m->certificate_end_ms != 0;
}

static void fill_member(struct quorum *q, struct arena *a, struct raft_voter who, bool is_voter,
			Weir__QuorumMember *m)
{
	struct peer_addr addr;
	struct uuid *directory = arena_must(a, sizeof(*directory));

	weir__quorum_member__init(m);
	*directory = who.directory;
	m->id = who.id;
	m->directory_id = uuid_bytes(directory);
	m->has_is_voter = true;
	m->is_voter = is_voter;
	fill_process(q, a, who, m);
	if (quorum_address(q, who.id, &addr)) {
		struct str host = str_of(addr.host);

		m->host = arena_must(a, host.n + 1);
		memcpy(m->host, host.at, host.n);
		m->has_port = true;
		m->port = addr.port;
	}
}

/* Raft counts on a steady clock, DescribeQuorum answers with timestamps (KIP-836): what is stored
 * are never wall times, which may jump. */
static int64_t wall_of(struct quorum *q, int64_t mono_ms)
{
	return mono_ms <= RAFT_NEVER ? -1 : env_wall_ms(q->env) - (env_mono_ms(q->env) - mono_ms);
}

/* As in Kafka, where a follower that cannot write stops fetching. */
static int64_t find_last_fetch_ms(const struct quorum *q, const struct raft_peer *p)
{
	const struct hello *h = quorum_heard(q, p->who.id);

	if (h == NULL || !h->disk.is_stalled)
		return p->contact_ms;
	return i64_min(p->contact_ms, h->disk.heard_ms - h->disk.delay_ms);
}

static void fill_progress(struct quorum *q, struct raft_voter who, Weir__QuorumMember *m)
{
	const struct raft *r = &q->raft;

	m->has_log_end = m->has_last_fetch_ms = m->has_last_caught_up_ms = true;
	if (who.id == q->o->id) {
		m->log_end = mlog_end(q->log);
		m->last_fetch_ms = m->last_caught_up_ms =
			quorum_leads(q) ? env_wall_ms(q->env) : -1;
		return;
	}
	m->log_end = m->last_fetch_ms = m->last_caught_up_ms = -1;
	for (int32_t i = 0; quorum_leads(q) && i < r->n_peers; i++) {
		const struct raft_peer *p = &r->peers[i];

		if (!raft_voter_eq(p->who, who))
			continue;
		m->log_end = p->match;
		m->last_fetch_ms = wall_of(q, find_last_fetch_ms(q, p));
		/* A peer that has everything is caught up as of its last answer, however long ago
		 * the last record came. */
		m->last_caught_up_ms = p->match == r->log.end && p->contact_ms > RAFT_NEVER
					       ? m->last_fetch_ms
					       : wall_of(q, p->caught_up_ms);
	}
}

static const struct raft_voter *voter_of(const struct quorum *q, int32_t id)
{
	const struct raft_voters *set = &q->raft.voters.set;

	for (int32_t i = 0; q->has_raft && i < set->n; i++)
		if (set->v[i].id == id)
			return &set->v[i];
	return NULL;
}

/* Controllers have no registration records: the voter set is all that the log has of them.  One
 * that still runs stays an observer until it stops, just as it would register again in Kafka. */
int32_t quorum_unregister(struct quorum *q, int32_t id, struct text *why)
{
	if (id == q->o->id) {
		text_printf(why, "Controller %d cannot unregister itself while it is active.", id);
		return KERR_INVALID_REQUEST;
	}
	if (voter_of(q, id) != NULL) {
		text_printf(
			why,
			"Controller %d is a voter. Remove it from the quorum first: weir quorum "
			"remove-voter %d",
			id, id);
		return KERR_INVALID_REQUEST;
	}
	if (quorum_forget_address(q, id) || quorum_heard(q, id) != NULL)
		return KERR_NONE;
	text_printf(why, "Controller %d is not registered.", id);
	return KERR_CONTROLLER_ID_NOT_REGISTERED;
}

bool quorum_is_replaced(const struct quorum *q, int32_t id)
{
	const struct hello *h = id == q->o->id ? NULL : quorum_heard(q, id);
	const struct raft_voter *who = voter_of(q, id);

	return h != NULL && who != NULL && !uuid_eq(h->self.who.directory, who->directory);
}

/* A process that stands still keeps its connection, but answers no leader.  Raft remembers a lost
 * disk for a while beside the one that came after it: the voter's is the one that counts. */
bool quorum_hears_of(const struct quorum *q, int32_t id)
{
	const struct hello *h = quorum_heard(q, id);
	const struct raft *r = &q->raft;

	if (id == q->o->id)
		return !q->disk.watch.is_stalled;
	if (h == NULL || h->disk.is_stalled || quorum_is_replaced(q, id))
		return false;
	for (int32_t i = 0; quorum_leads(q) && i < r->n_peers; i++)
		if (raft_voter_eq(r->peers[i].who, h->self.who))
			return env_mono_ms(q->env) - r->peers[i].contact_ms < SILENCE_MS;
	return true;
}

/* Somebody else at a voter's address: its node.id was changed, or the address went to another. */
static void tell_silent(const struct quorum *q, int32_t id, struct text *t)
{
	const struct hello *h = NULL;
	struct peer_addr addr;

	text_printf(t, " %d", id);
	if (quorum_address(q, id, &addr))
		h = quorum_at(q, &addr);
	if (id == q->o->id || (h != NULL && h->self.who.id == id && h->disk.is_stalled))
		text_printf(t, " (its disk has stalled)");
	if (h != NULL && h->self.who.id != id)
		text_printf(t, " (%d answers at its address %s:%d)", h->self.who.id, addr.host,
			    addr.port);
}

void quorum_why(struct quorum *q, struct text *t)
{
	const struct raft_voters *set = &q->raft.voters.set;
	int32_t here = 0;

	if (!q->has_raft) {
		text_printf(t, "no controller is active: ");
		quorum_tell_missing(q, t);
		return;
	}
	for (int32_t i = 0; i < set->n; i++)
		here += quorum_hears_of(q, set->v[i].id);
	text_printf(t, "no controller is active: controller %d sees %d of %d voters", q->o->id,
		    here, set->n);
	if (here > set->n / 2) {
		text_printf(t, ", an election is in progress");
		return;
	}
	text_printf(t, ", a majority is needed; unreachable:");
	for (int32_t i = 0; i < set->n; i++)
		if (!quorum_hears_of(q, set->v[i].id))
			tell_silent(q, set->v[i].id, t);
}

/* Raft remembers observers for a while that are gone. */
static bool is_here(const struct quorum *q, struct raft_voter who)
{
	const struct hello *h = quorum_heard(q, who.id);

	return h != NULL && uuid_eq(h->self.who.directory, who.directory);
}

/* Voters first, then who watches; progress is known by the leader alone. */
void quorum_describe(struct quorum *q, struct arena *a, Weir__Response *out)
{
	Weir__Quorum *m = arena_must(a, sizeof(*m));
	const struct raft *r = &q->raft;

	weir__quorum__init(m);
	m->leader = quorum_leader(q);
	m->epoch = quorum_term(q);
	m->high_watermark = quorum_committed(q);
	m->answered_by = q->o->id;
	m->members = arena_must(a, (RAFT_VOTERS_MAX + RAFT_PEERS_MAX) * sizeof(*m->members));
	for (int32_t i = 0; q->has_raft && i < r->voters.set.n; i++) {
		Weir__QuorumMember *row = arena_must(a, sizeof(*row));

		fill_member(q, a, r->voters.set.v[i], true, row);
		fill_progress(q, r->voters.set.v[i], row);
		m->members[m->n_members++] = row;
	}
	for (int32_t i = 0; q->has_raft && i < r->n_peers; i++) {
		Weir__QuorumMember *row = arena_must(a, sizeof(*row));

		if (r->peers[i].is_voter || !is_here(q, r->peers[i].who))
			continue;
		fill_member(q, a, r->peers[i].who, false, row);
		fill_progress(q, r->peers[i].who, row);
		m->members[m->n_members++] = row;
	}
	out->body_case = WEIR__RESPONSE__BODY_QUORUM;
	out->quorum = m;
}

bool quorum_knows(const struct quorum *q, int32_t id, enum quorum_feature f, struct text *why)
{
	const char *name = f == QUORUM_MIRRORS ? "mirrors" : "tiered storage";
	const struct hello *h = quorum_heard(q, id);

	if (id == q->o->id ||
	    (h != NULL && (f == QUORUM_MIRRORS ? h->knows_mirrors : h->knows_remote_logs)))
		return true;
	if (h != NULL)
		text_printf(why, "controller %d is too old for %s: upgrade it first", id, name);
	else
		text_printf(why,
			    "controller %d is not connected, so it may be too old for %s: "
			    "start it, or remove it from the quorum",
			    id, name);
	return false;
}
