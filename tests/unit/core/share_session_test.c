#include "broker/core/share/share_session.h"

#include "broker/core/share/ack_syntax.h"
#include "common/base/prng.h"
#include "tests/lib/test.h"

struct rig {
	struct share_session_table *table;
	struct arena arena;
	struct list opened[2]; /* two connections */
};

static void open_rig(struct rig *r, int32_t sessions_max)
{
	r->table = share_session_table_new(sessions_max, 1);
	arena_init(&r->arena, SIZE_MAX);
	list_init(&r->opened[0]);
	list_init(&r->opened[1]);
}

/* Returns the number of sessions whose records are released. */
static int close_connection(struct rig *r, int connection)
{
	struct share_session_hold hold;
	int n = 0;

	while (share_session_end_next(r->table, &r->opened[connection], &hold))
		n += share_session_leave(r->table, &hold) != 0;
	return n;
}

static void close_rig(struct rig *r)
{
	close_connection(r, 0);
	close_connection(r, 1);
	share_session_table_free(r->table);
	arena_fini(&r->arena);
}

static struct share_session_request make_fetch(struct rig *r, const char *member, int32_t epoch)
{
	return (struct share_session_request){ .group = STR("g"),
					       .member = str_of(member),
					       .epoch = epoch,
					       .is_fetch = true,
					       .opened = &r->opened[0] };
}

static enum kerr run_request(struct rig *r, struct share_session_request *request)
{
	enum kerr e = share_session_enter(r->table, request, &r->arena);

	if (e == KERR_NONE)
		EXPECT_EQ(share_session_leave(r->table, &request->hold) != 0,
			  request->epoch == SHARE_EPOCH_CLOSE);
	else
		EXPECT(request->message != NULL);
	return e;
}

static enum kerr send_epoch(struct rig *r, const char *member, int32_t epoch, bool is_fetch)
{
	struct share_session_request request = make_fetch(r, member, epoch);

	request.is_fetch = is_fetch;
	return run_request(r, &request);
}

TEST(both_requests_advance_one_epoch)
{
	struct rig r;

	open_rig(&r, 10);
	EXPECT_EQ(send_epoch(&r, "a", 1, true), KERR_SHARE_SESSION_NOT_FOUND);
	EXPECT_EQ(send_epoch(&r, "a", -1, false), KERR_SHARE_SESSION_NOT_FOUND);
	EXPECT_EQ(send_epoch(&r, "a", 0, false), KERR_INVALID_SHARE_SESSION_EPOCH);
	EXPECT_EQ(send_epoch(&r, "a", 0, true), KERR_NONE);
	EXPECT_EQ(send_epoch(&r, "a", 1, false), KERR_NONE);
	EXPECT_EQ(send_epoch(&r, "a", 1, true), KERR_INVALID_SHARE_SESSION_EPOCH);
	EXPECT_EQ(send_epoch(&r, "a", -2, true), KERR_INVALID_SHARE_SESSION_EPOCH);
	EXPECT_EQ(send_epoch(&r, "a", 2, true), KERR_NONE);
	EXPECT_EQ(send_epoch(&r, "a", -1, false), KERR_NONE);
	EXPECT_EQ(send_epoch(&r, "a", 3, true), KERR_SHARE_SESSION_NOT_FOUND);
	EXPECT_EQ(close_connection(&r, 0), 0);
	close_rig(&r);
}

TEST(a_full_table_still_replaces_sessions)
{
	struct share_session_request other_group;
	struct rig r;

	open_rig(&r, 2);
	EXPECT_EQ(send_epoch(&r, "a", 0, true), KERR_NONE);
	EXPECT_EQ(send_epoch(&r, "bc", 0, true), KERR_NONE);
	other_group = make_fetch(&r, "c", 0);
	other_group.group = STR("gb");
	EXPECT_EQ(run_request(&r, &other_group), KERR_SHARE_SESSION_LIMIT_REACHED);
	EXPECT_EQ(send_epoch(&r, "a", 0, true), KERR_NONE);
	EXPECT_EQ(send_epoch(&r, "a", -1, true), KERR_NONE);
	EXPECT_EQ(run_request(&r, &other_group), KERR_NONE);
	EXPECT_EQ(close_connection(&r, 0), 2);
	close_rig(&r);
}

TEST(a_replaced_session_releases_nothing)
{
	struct share_session_request old, new;
	struct rig r;

	open_rig(&r, 1);
	old = new = make_fetch(&r, "a", 0);
	new.opened = &r.opened[1];
	EXPECT_EQ(share_session_enter(r.table, &old, &r.arena), KERR_NONE);
	EXPECT_EQ(share_session_enter(r.table, &new, &r.arena), KERR_NONE);
	EXPECT(new.hold.number > old.hold.number &&new.hold.displaced == old.hold.number);
	EXPECT(share_session_is_open(&new.hold) && !share_session_is_open(&old.hold));
	EXPECT_EQ(share_session_leave(r.table, &new.hold), 0);
	EXPECT_EQ(share_session_leave(r.table, &old.hold), 0);
	EXPECT_EQ(close_connection(&r, 0), 0);
	EXPECT_EQ(close_connection(&r, 1), 1);
	close_rig(&r);
}

TEST(a_release_waits_for_requests_and_spares_the_next_session)
{
	struct share_session_request waiting;
	struct share_session_hold closer;
	uint64_t number;
	struct rig r;

	open_rig(&r, 1);
	waiting = make_fetch(&r, "a", 0);
	EXPECT_EQ(share_session_enter(r.table, &waiting, &r.arena), KERR_NONE);
	number = waiting.hold.number;
	EXPECT(share_session_end_next(r.table, &r.opened[0], &closer));
	EXPECT_EQ(closer.displaced, number);
	EXPECT_EQ(share_session_leave(r.table, &closer), 0);
	EXPECT_EQ(send_epoch(&r, "a", 1, true), KERR_SHARE_SESSION_NOT_FOUND);
	EXPECT_EQ(send_epoch(&r, "a", 0, true), KERR_NONE);
	EXPECT_EQ(share_session_leave(r.table, &waiting.hold), number);
	EXPECT_EQ(send_epoch(&r, "a", 1, true), KERR_NONE);
	close_rig(&r);
}

/* The partitions whose bits are set: those of two topics, sorted. */
static int32_t list_partitions(uint32_t bits, struct session_partition out[16])
{
	int32_t n = 0;

	for (int32_t i = 0; i < 16; i++)
		if (bits >> i & 1)
			out[n++] = (struct session_partition){ { { (uint8_t)(i / 8) } }, i % 8 };
	return n;
}

TEST(partitions_follow_a_model)
{
	struct session_partition added[16], forgotten[16], wanted[16];
	struct prng prng;
	uint32_t model = 0;
	struct rig r;

	prng_seed(&prng, 1);
	open_rig(&r, 1);
	for (int32_t epoch = 0; epoch < 2000; epoch++) {
		struct share_session_request request = make_fetch(&r, "a", epoch % 100);
		uint32_t add = (uint32_t)prng_below(&prng, 1 << 16);
		uint32_t forget = epoch % 3 ? 0 : (uint32_t)prng_below(&prng, 1 << 16);

		add &= (uint32_t)prng_below(&prng, 1 << 16);
		model = ((request.epoch ? model : 0) | add) & ~forget;
		request.added = added;
		request.n_added = list_partitions(add, added);
		request.forgotten = forgotten;
		request.n_forgotten = list_partitions(forget, forgotten);
		EXPECT_EQ(run_request(&r, &request), KERR_NONE);
		EXPECT_EQ(request.n_partitions, list_partitions(model, wanted));
		for (int32_t i = 0; i < request.n_partitions; i++)
			EXPECT_EQ(session_partition_compare(&request.partitions[i], &wanted[i]), 0);
	}
	close_rig(&r);
}

TEST(every_partition_comes_first_despite_acknowledgements)
{
	struct session_partition added[16];
	uint32_t firsts = 0;
	struct rig r;

	open_rig(&r, 1);
	for (int32_t epoch = 0; epoch < 8; epoch += 2) {
		struct share_session_request request = make_fetch(&r, "a", epoch);

		request.added = added;
		request.n_added = list_partitions(0xf, added);
		EXPECT_EQ(run_request(&r, &request), KERR_NONE);
		EXPECT_EQ(send_epoch(&r, "a", epoch + 1, false), KERR_NONE);
		firsts |= 1u << request.first;
	}
	EXPECT_EQ(firsts, 0xf);
	close_rig(&r);
}

TEST(partitions_are_bounded)
{
	const int n_full = SHARE_TABLE_PARTITIONS_MAX / SHARE_SESSION_PARTITIONS_MAX;
	static struct session_partition many[SHARE_SESSION_PARTITIONS_MAX + 1];
	struct share_session_request request;
	struct rig r;

	open_rig(&r, 1000);
	for (int32_t i = 0; i <= SHARE_SESSION_PARTITIONS_MAX; i++)
		many[i].partition = i;
	for (int i = 0; i <= n_full; i++) {
		request = make_fetch(&r, "a", 0);
		request.group = arena_printf(&r.arena, "%d", i);
		request.added = many;
		request.n_added = SHARE_SESSION_PARTITIONS_MAX;
		EXPECT_EQ(run_request(&r, &request),
			  i < n_full ? KERR_NONE : KERR_SHARE_SESSION_LIMIT_REACHED);
	}
	EXPECT_EQ(close_connection(&r, 0), n_full);
	EXPECT_EQ(run_request(&r, &request), KERR_NONE);
	request.epoch = 1;
	request.added = many + 1;
	EXPECT_EQ(run_request(&r, &request), KERR_SHARE_SESSION_LIMIT_REACHED);
	request.forgotten = many;
	request.n_forgotten = 1;
	EXPECT_EQ(run_request(&r, &request), KERR_NONE);
	close_rig(&r);
}

TEST(malformed_acknowledgements_are_found)
{
	static const int8_t types[] = { ACK_GAP, ACK_ACCEPT, ACK_REJECT, ACK_RENEW, 5, -1 };
	static const struct ack_range bad[] = {
		{ 5, 4, types, 1 },     { -1, 4, types, 1 },    { 0, INT64_MAX, types, 1 },
		{ 0, 0, types, 0 },     { 0, 2, types, 2 },     { 0, 0, types, 2 },
		{ 0, 0, types + 4, 1 }, { 0, 0, types + 5, 1 },
	};
	struct ack_range two[] = { { 0, 9, types, 1 }, { 10, 13, types, 4 } };

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		EXPECT(ack_syntax_check(&bad[i], 1, true) != NULL);
	EXPECT(ack_syntax_check(two, 2, true) == NULL);
	EXPECT(ack_syntax_check(two, 2, false) != NULL);
	two[0].last = 10;
	EXPECT(ack_syntax_check(two, 2, true) != NULL);
}
