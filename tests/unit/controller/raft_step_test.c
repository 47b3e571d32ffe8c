#include "controller/core/raft/raft.h"
#include "tests/lib/test.h"

static struct raft r;
static struct raft_effects out;

static void start(int32_t n_voters)
{
	struct raft_voters_at sets = { .set.n = n_voters };
	struct raft_found found = { .voted.id = -1, .sets = &sets, .n_sets = 1 };
	struct raft_options o = { .self.id = 1,
				  .heartbeat_ms = 50,
				  .election_min_ms = 300,
				  .election_max_ms = 600,
				  .closed_ms = 5,
				  .seed = 7 };

	o.self.directory.b[0] = 1;
	for (int32_t i = 0; i < n_voters; i++) {
		sets.set.v[i].id = i + 1;
		sets.set.v[i].directory.b[0] = (uint8_t)(i + 1);
	}
	raft_init(&r, &o, &found, 1000);
}

static void step(struct raft_event ev)
{
	raft_step(&r, &ev, &out);
}

TEST(alone_it_leads_once_its_vote_is_on_disk)
{
	start(1);
	step((struct raft_event){ .kind = RAFT_EV_TICK, .now_ms = 1000 });
	EXPECT_EQ(r.role, RAFT_CANDIDATE);
	EXPECT(out.hard_state);
	EXPECT_EQ(out.persist, 1);
	EXPECT(!out.activate);
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1001, .seq = 1 });
	EXPECT(out.activate && out.role_changed && raft_can_append(&r));
	step((struct raft_event){ .kind = RAFT_EV_APPENDED, .now_ms = 1001, .end = 1 });
	EXPECT_EQ(out.persist, 2);
	EXPECT_EQ(r.commit, 0);
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1002, .seq = 2 });
	EXPECT(out.commit_moved);
	EXPECT_EQ(r.commit, 1);
	raft_fini(&r);
}

TEST(a_campaign_waits_for_a_slow_disk)
{
	start(1);
	for (int64_t now_ms = 1000; now_ms < 4000; now_ms += 100) {
		step((struct raft_event){ .kind = RAFT_EV_TICK, .now_ms = now_ms });
		EXPECT(out.wake_ms > now_ms);
	}
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 4000, .seq = 1 });
	EXPECT_EQ(r.role, RAFT_LEADER);
	EXPECT_EQ(r.term, 1);
	raft_fini(&r);
}

TEST(a_failed_disk_is_silent_for_ever)
{
	start(1);
	step((struct raft_event){ .kind = RAFT_EV_TICK, .now_ms = 1000 });
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1001, .seq = 1 });
	step((struct raft_event){ .kind = RAFT_EV_DISK_FAILED, .now_ms = 1002 });
	EXPECT(out.role_changed && !raft_can_append(&r));
	step((struct raft_event){ .kind = RAFT_EV_TICK, .now_ms = 9000 });
	EXPECT_EQ(r.role, RAFT_FAILED);
	EXPECT_EQ(out.n, 0);
	EXPECT_EQ(out.persist, 0);
	raft_fini(&r);
}

TEST(changes_are_refused_with_a_reason)
{
	start(3);
	step((struct raft_event){ .kind = RAFT_EV_VOTERS,
				  .now_ms = 1000,
				  .change = { .op = RAFT_REMOVE, .voter.id = 2 } });
	EXPECT_EQ(out.verdict, RAFT_NOT_LEADER);
	EXPECT_Z(raft_verdict_text(out.verdict), "this controller is not the leader");
	EXPECT(!out.append_voters);
	EXPECT_EQ(raft_voters(&r)->n, 3);
	raft_fini(&r);
}

static struct raft_msg from_leader(enum raft_msg_kind kind, int64_t term)
{
	struct raft_msg m;

	memset(&m, 0, sizeof(m));
	m.kind = kind;
	m.from.id = m.from.directory.b[0] = 2;
	m.to = r.o.self;
	m.term = term;
	return m;
}

static void receive(const struct raft_msg *m)
{
	step((struct raft_event){ .kind = RAFT_EV_MESSAGE, .now_ms = 1001, .msg = m });
}

static struct raft_msg append(int64_t prev, int64_t prev_term, int64_t end, int64_t term)
{
	struct raft_msg m = from_leader(RAFT_APPEND, term);

	m.append.prev = prev;
	m.append.prev_term = prev_term;
	m.append.end = end;
	m.append.n_runs = end > prev;
	m.append.runs[0] = (struct raft_run){ term, prev };
	return m;
}

/* A late snapshot must not replace records that were acknowledged. */
TEST(a_snapshot_of_what_is_there_is_not_taken)
{
	struct raft_msg m;

	start(3);
	m = append(0, 0, 10, 1);
	receive(&m);
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1002, .seq = out.persist });
	EXPECT_EQ(r.durable, 10);
	EXPECT_EQ(r.commit, 0);
	m = from_leader(RAFT_SNAPSHOT, 1);
	m.snapshot.end = 6;
	m.snapshot.end_term = 1;
	receive(&m);
	EXPECT(!out.store_chunk);
	EXPECT_EQ(out.n, 1);
	EXPECT(out.sent[0].msg.stored.is_done);
	EXPECT_EQ(r.commit, 6);
	EXPECT_EQ(r.log.end, 10);
	raft_fini(&r);
}

/* 1 leads a term of which one record is committed. */
static void lead(int32_t n_voters)
{
	struct raft_msg m;

	start(n_voters);
	step((struct raft_event){ .kind = RAFT_EV_TICK, .now_ms = 2000 });
	for (int32_t round = 0; round < 2 && n_voters > 1; round++) {
		m = from_leader(round == 0 ? RAFT_PRE_VOTE_REPLY : RAFT_VOTE_REPLY, r.term);
		m.voted.for_term = 1;
		m.voted.granted = true;
		receive(&m);
	}
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 2001, .seq = r.seq });
	EXPECT(out.activate);
	step((struct raft_event){ .kind = RAFT_EV_APPENDED, .now_ms = 2001, .end = 1 });
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 2002, .seq = r.seq });
	m = from_leader(RAFT_APPEND_REPLY, r.term);
	m.appended.match = 1;
	receive(&m);
	EXPECT_EQ(r.commit, 1);
}

static enum raft_verdict change(enum raft_voters_op op, int32_t id)
{
	struct raft_event ev = { .kind = RAFT_EV_VOTERS, .now_ms = 2003, .change.op = op };

	ev.change.voter.id = id;
	ev.change.voter.directory.b[0] = (uint8_t)id;
	step(ev);
	EXPECT_EQ(out.append_voters, out.verdict == RAFT_OK);
	return out.verdict;
}

TEST(a_voter_is_added_when_it_has_caught_up)
{
	struct raft_msg m;

	lead(3);
	EXPECT_EQ(change(RAFT_ADD, 4), RAFT_UNKNOWN);
	EXPECT_EQ(change(RAFT_ADD, 2), RAFT_EXISTS);
	EXPECT_EQ(change(RAFT_REMOVE, 4), RAFT_UNKNOWN);
	m = from_leader(RAFT_HELLO, 0);
	m.from.id = m.from.directory.b[0] = 4;
	receive(&m);
	EXPECT_EQ(out.n, 1);
	EXPECT_EQ(change(RAFT_ADD, 4), RAFT_BEHIND);
	m.kind = RAFT_APPEND_REPLY;
	m.term = r.term;
	m.appended.match = 1;
	receive(&m);
	EXPECT_EQ(change(RAFT_ADD, 4), RAFT_OK);
	EXPECT_EQ(out.voters.n, 4);
	raft_fini(&r);
}

TEST(the_last_voter_stays)
{
	lead(1);
	EXPECT_EQ(change(RAFT_REMOVE, 1), RAFT_LIMIT);
	raft_fini(&r);
}

/* An acknowledgement waits for the disk; a heartbeat's claims only what is there. */
TEST(acknowledgements_wait_for_the_disk)
{
	struct raft_msg m;

	start(3);
	m = append(0, 0, 4, 1);
	receive(&m);
	EXPECT_EQ(out.append_from, 0);
	EXPECT_EQ(out.n, 1);
	EXPECT_EQ(out.sent[0].msg.appended.match, 4);
	EXPECT_EQ(out.sent[0].after, out.persist);
	m = append(4, 1, 4, 1);
	m.append.commit = 4;
	receive(&m);
	EXPECT_EQ(out.sent[0].msg.appended.match, 0);
	EXPECT_EQ(r.commit, 0);
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1002, .seq = r.seq });
	EXPECT(out.commit_moved);
	EXPECT_EQ(r.commit, 4);
	raft_fini(&r);
}

/* "prev + n", not the follower's end: what is behind may be of a leader that lost. */
TEST(what_a_message_did_not_carry_is_not_acknowledged)
{
	struct raft_msg m;

	start(3);
	m = append(0, 0, 9, 1);
	receive(&m);
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1002, .seq = r.seq });
	m = append(0, 0, 3, 2);
	m.append.runs[0].term = 1;
	m.append.commit = 9;
	receive(&m);
	EXPECT_EQ(out.sent[0].msg.appended.match, 3);
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 1003, .seq = r.seq });
	EXPECT_EQ(r.commit, 3);
	m = append(3, 1, 5, 2);
	receive(&m);
	EXPECT_EQ(out.cut, 3);
	EXPECT_EQ(out.append_from, 3);
	raft_fini(&r);
}

TEST(a_misshapen_append_is_ignored)
{
	struct raft_msg m;

	start(3);
	m = append(0, 0, 4, 1);
	m.append.n_runs = 0;
	receive(&m);
	m = append(0, 0, 4, 1);
	m.append.n_runs = RAFT_RUNS_SENT + 1;
	receive(&m);
	m = append(0, 0, 4, 1);
	m.append.runs[0].first = 1;
	receive(&m);
	m = append(5, 1, 4, 1);
	receive(&m);
	EXPECT_EQ(r.log.end, 0);
	EXPECT_EQ(out.n, 0);
	raft_fini(&r);
}

/* A full table of what is not on disk merges its last rows; nothing is confirmed too early. */
TEST(a_slow_disk_confirms_late_but_never_early)
{
	lead(1);
	for (int64_t end = 2; end <= 200; end++)
		step((struct raft_event){ .kind = RAFT_EV_APPENDED, .now_ms = 2100, .end = end });
	EXPECT_EQ(r.n_pending, RAFT_PENDING_MAX);
	for (int64_t seq = 3; seq < r.seq; seq++) {
		step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 2100, .seq = seq });
		EXPECT(r.commit <= seq - 1);
	}
	step((struct raft_event){ .kind = RAFT_EV_PERSISTED, .now_ms = 2100, .seq = r.seq });
	EXPECT_EQ(r.commit, 200);
	raft_fini(&r);
}

/* Only voters that were restored from a backup elect such a leader. */
TEST(a_leader_that_contradicts_the_committed_log_is_ignored)
{
	struct raft_msg first = append(0, 0, 10, 1), second = append(10, 1, 11, 1);
	struct raft_msg shorter = append(5, 1, 12, 2), other_term = append(6, 2, 6, 2);
	const struct raft_msg *wrong[] = { &second, &shorter, &other_term };

	start(3);
	first.append.commit = 10;
	receive(&first);
	second.from.id = second.from.directory.b[0] = 3;
	for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
		receive(wrong[i]);
		EXPECT(out.is_contradicted);
		EXPECT_EQ(out.n, 0);
		EXPECT_EQ(r.log.end, 10);
		EXPECT_EQ(raft_log_end_term(&r.log), 1);
	}
	raft_fini(&r);
}

static void tick(int64_t now_ms)
{
	step((struct raft_event){ .kind = RAFT_EV_TICK, .now_ms = now_ms });
}

/* Returns the follower's role after two seconds in which only a part of a message arrives. */
static enum raft_role receive_slowly(int32_t sender)
{
	struct raft_msg m;

	start(3);
	m = append(0, 0, 0, 1);
	receive(&m);
	for (int64_t now_ms = 1100; now_ms < 3000; now_ms += 100) {
		step((struct raft_event){
			.kind = RAFT_EV_PARTIAL_MESSAGE, .now_ms = now_ms, .peer = sender });
		EXPECT(out.n == 1 && out.sent[0].msg.kind == RAFT_PROGRESS);
		EXPECT_EQ(out.sent[0].msg.to.id, sender);
		tick(now_ms);
	}
	return r.role;
}

TEST(only_the_leaders_partial_message_postpones_an_election)
{
	EXPECT_EQ(receive_slowly(2), RAFT_FOLLOWER);
	tick(3600);
	EXPECT_EQ(r.role, RAFT_PRE_CANDIDATE);
	raft_fini(&r);
	EXPECT_EQ(receive_slowly(3), RAFT_PRE_CANDIDATE);
	raft_fini(&r);
}

TEST(a_leader_neither_steps_down_nor_resends_while_its_append_arrives)
{
	struct raft_msg m;

	lead(3);
	step((struct raft_event){ .kind = RAFT_EV_APPENDED, .now_ms = 2003, .end = 2 });
	m = from_leader(RAFT_PROGRESS, r.term);
	for (int64_t now_ms = 2100; now_ms < 4000; now_ms += 100) {
		step((struct raft_event){ .kind = RAFT_EV_MESSAGE, .now_ms = now_ms, .msg = &m });
		tick(now_ms);
		EXPECT_EQ(r.role, RAFT_LEADER);
		EXPECT_EQ(r.peers[0].state, RAFT_REPLICATE);
	}
	m.term--;
	step((struct raft_event){ .kind = RAFT_EV_MESSAGE, .now_ms = 4300, .msg = &m });
	tick(4300);
	EXPECT_EQ(r.role, RAFT_FOLLOWER);
	raft_fini(&r);
}

/* Returns the number of heartbeats at the end. */
static int32_t stay_busy(int64_t from_ms, int64_t until_ms)
{
	for (int64_t now_ms = from_ms; now_ms <= until_ms; now_ms += 100) {
		step((struct raft_event){ .kind = RAFT_EV_BUSY, .now_ms = now_ms });
		EXPECT(!out.role_changed && !out.commit_moved && out.persist == 0);
	}
	return out.n;
}

TEST(a_busy_leader_sends_heartbeats_and_then_has_one_timeout_for_the_responses)
{
	lead(3);
	EXPECT_EQ(stay_busy(2100, 4000), 2);
	EXPECT_EQ(out.sent[0].msg.kind, RAFT_APPEND);
	tick(4001);
	EXPECT_EQ(r.role, RAFT_LEADER);
	tick(4000 + r.o.election_min_ms);
	EXPECT_EQ(r.role, RAFT_FOLLOWER);
	EXPECT_EQ(stay_busy(4400, 4400), 0);
	raft_fini(&r);
}

TEST(neither_a_pause_nor_endless_work_prolongs_a_term)
{
	const int64_t begins_ms[] = { 2100, 3000 }, ends_ms[] = { 20000, 3000 };

	for (size_t i = 0; i < ARRAY_LEN(begins_ms); i++) {
		lead(3);
		EXPECT_EQ(stay_busy(begins_ms[i], ends_ms[i]), 0);
		tick(ends_ms[i]);
		EXPECT_EQ(r.role, RAFT_FOLLOWER);
		raft_fini(&r);
	}
}

TEST(a_repeated_chunk_causes_no_further_chunk)
{
	struct raft_msg m;

	lead(3);
	step((struct raft_event){
		.kind = RAFT_EV_SNAPSHOT_SAVED, .now_ms = 2003, .saved = { 1, 1 } });
	tick(2100);
	EXPECT_EQ(r.peers[1].state, RAFT_SENDING_SNAPSHOT);
	m = from_leader(RAFT_SNAPSHOT_REPLY, r.term);
	m.from = r.peers[1].who;
	m.stored.end = m.stored.end_term = 1;
	m.stored.offset = 100;
	receive(&m);
	EXPECT(out.n == 1 && out.sent[0].msg.snapshot.offset == 100);
	receive(&m);
	EXPECT_EQ(out.n, 0);
	raft_fini(&r);
}
