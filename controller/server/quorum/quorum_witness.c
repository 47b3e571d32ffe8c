/* quorum_witness.c - brokers as witnesses of what was committed.
 *
 * Raft assumes that a voter never forgets.  One that was restored from a backup has forgotten
 * records and votes, and could elect a leader together with a voter that lags; that leader would
 * overwrite the only complete log.  Brokers hear only committed records, and tell every controller
 * that they try how far they have come.  Every rightful candidate has at least that much, so
 * requests for votes with less are dropped, in both directions.  The voters then wait for the
 * controller that has the records.
 *
 * After a start a voter takes no part in elections until it has heard a leader or a broker, for at
 * most WITNESS_WAIT_MS.  If no informed broker comes in time, stale_log.h is the second line. */
#include "controller/server/quorum/quorum_priv.h"

#define WITNESS_WAIT_MS 1500 /* a broker tries every controller within this time */
#define STALLED_MS 2000      /* longer than an election takes */

void quorum_witness_start(struct quorum *q)
{
	q->led_ms = env_mono_ms(q->env);
	q->awaits_witness = mlog_end(q->log) > 0;
}

void quorum_witness_step(struct quorum *q)
{
	if (q->raft.leader < 0)
		return;
	q->led_ms = q->raft.now_ms;
	q->awaits_witness = false;
}

/* Compares as raft compares logs (3.6.1). */
static bool lacks_witnessed(const struct quorum *q, int64_t end, int64_t term)
{
	return term < q->witnessed_term || (term == q->witnessed_term && end < q->witnessed_end);
}

void quorum_note_committed(struct quorum *q, int64_t end, int64_t term)
{
	q->awaits_witness = false;
	if (end <= 0 || lacks_witnessed(q, end, term))
		return;
	q->witnessed_end = end;
	q->witnessed_term = term;
}

static bool blocks_candidate(const struct quorum *q, int64_t end, int64_t term)
{
	return lacks_witnessed(q, end, term) ||
	       (q->awaits_witness && env_mono_ms(q->env) < q->led_ms + WITNESS_WAIT_MS);
}

bool quorum_blocks_vote(const struct quorum *q, const struct raft_msg *m)
{
	return (m->kind == RAFT_PRE_VOTE || m->kind == RAFT_VOTE) &&
	       blocks_candidate(q, m->vote.end, m->vote.end_term);
}

/* It sends no request that could be dropped, and its log may be a copy from before the others got
 * their votes.  A controller that is configured alone starts without this delay. */
bool quorum_blocks_sole_voter(const struct quorum *q)
{
	const struct raft *r = &q->raft;

	return !q->o->is_sole && r->role != RAFT_LEADER && r->voters.set.n == 1 &&
	       raft_is_voter(r) && blocks_candidate(q, r->log.end, raft_log_end_term(&r->log));
}

bool quorum_lacks_committed(const struct quorum *q)
{
	const struct raft_voters *set = &q->raft.voters.set;
	int32_t n_present = 0;

	if (!q->has_raft || q->raft.leader >= 0 || env_mono_ms(q->env) < q->led_ms + STALLED_MS ||
	    !lacks_witnessed(q, q->raft.log.end, raft_log_end_term(&q->raft.log)))
		return false;
	for (int32_t i = 0; i < set->n; i++)
		n_present += quorum_hears_of(q, set->v[i].id);
	return n_present > set->n / 2;
}

void quorum_announce_behind(struct quorum *q, const char *why)
{
	struct text t;

	if (strcmp(q->behind, why) == 0)
		return;
	text_init(&t, q->behind, sizeof(q->behind));
	text_str(&t, str_of(why));
	quorum_say_hello(q);
}

const char *quorum_leader_behind(const struct quorum *q)
{
	int32_t leader = quorum_leader(q);
	const struct hello *h = leader < 0 || leader == q->o->id ? NULL : quorum_heard(q, leader);

	return h != NULL && h->behind[0] != 0 ? h->behind : NULL;
}
