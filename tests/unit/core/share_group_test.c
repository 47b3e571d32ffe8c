/* A share group's members, epochs and partitions, and that its records replay to its state. */
#include "broker/core/group/share_record.h"

#include "common/base/log.h"
#include "kafka/share_group_heartbeat.h"
#include "kafka/share_member_record.h"
#include "tests/lib/heard.h"
#include "tests/lib/test.h"
#include "tests/unit/core/groupworld.h"

#include <stdlib.h>

enum { SESSION_MS = 45000, UNCHANGED = -1, TEXT_BYTES = 4096 };

static const char *const ids[] = { "a", "b", "c", "d", "e", "f" };
static const char *const topic_names[TOPICS] = { "t0", "t1", "t2", "t3" };

static struct group_world world; /* for its topics, clock and log */
static struct share_group *group;
static struct share_group_heartbeat_response response;

static struct share_group_now get_now(void)
{
	return (struct share_group_now){ .ms = world.now,
					 .wall_ms = 1600000000000 + world.now,
					 .image = world.image,
					 .topics = world.topics,
					 .session_ms = SESSION_MS,
					 .assignment_ms = world.conf.assignment_ms,
					 .size_max = world.conf.size_max };
}

static void set_up(void)
{
	log_set_level(LOG_ERROR);
	gworld_set_up(&world);
	gworld_topic(&world, 0, 3);
	group = share_group_new(STR("g"), 1);
}

static void tear_down(void)
{
	share_group_free(group);
	gworld_tear_down(&world);
}

static struct share_group_entry *find_topic(const struct share_group *g, int number)
{
	return share_group_find_topic(g, (struct uuid){ { (uint8_t)(number + 1), 7 } });
}

static void pass_time(int64_t ms)
{
	struct share_group_now now;

	world.now += ms;
	now = get_now();
	if (group->wake_ms <= now.ms)
		share_group_tick(group, &now);
	share_group_refresh(group, &now);
}

static void initialize_all(void)
{
	pass_time(0);
	for (int32_t i = 0; i < group->n_topics; i++)
		for (int32_t p = 0; group->topics[i] && p < group->topics[i]->n_stages; p++)
			share_group_confirm_state(group, group->topics[i]->id, p);
	pass_time(0);
}

static enum kerr send_request(const struct share_group_heartbeat_request *in)
{
	struct share_group_now now = get_now();

	schema_init(&share_group_heartbeat_response_schema, &response);
	if (share_group_check_heartbeat(in))
		return KERR_INVALID_REQUEST;
	share_group_apply_heartbeat(group, &now,
				    &(struct share_group_beat){ in, &response, &world.arena,
								STR("client"), STR("/h") });
	return response.error_code;
}

/* `topics` has a bit for each topic, or is UNCHANGED. */
static enum kerr send_heartbeat(const char *id, int32_t epoch, int topics)
{
	struct str names[TOPICS];
	struct share_group_heartbeat_request in = { .group_id = STR("g"),
						    .member_id = str_of(id),
						    .member_epoch = epoch,
						    .subscribed_topic_names = names,
						    .n_subscribed_topic_names =
							    topics < 0 ? -1 : 0 };

	for (int t = 0; t < TOPICS && topics > 0; t++)
		if (topics & 1 << t)
			names[in.n_subscribed_topic_names++] = str_of(topic_names[t]);
	return send_request(&in);
}

/* Returns -1 if the response has no assignment. */
static int32_t count_assigned(void)
{
	int32_t n = 0;

	for (int32_t i = 0; response.assignment && i < response.assignment->n_topic_partitions; i++)
		n += response.assignment->topic_partitions[i].n_partitions;
	return response.assignment ? n : -1;
}

/* ---- records --------------------------------------------------------------------------------- */

static void append_record(void *arg, int16_t type, const void *key, const struct schema *schema,
			  const void *value)
{
	struct written *r = &world.log[world.n_log++];
	struct writer w;
	struct buf *b;

	(void)arg;
	ASSERT(world.n_log < LOG);
	*r = (struct written){
		.type = type,
		.second = arena_str(&world.log_memory,
				    ((const struct share_member_record_key *)key)->member_id),
	};
	if (!value)
		return;
	writer_init(&w, world.pool, 256);
	writer_u16(&w, 0);
	schema_encode(schema, 0, value, &w);
	b = writer_take(&w);
	r->value = arena_str(&world.log_memory, (struct str){ (const char *)b->at, b->len });
	buf_put(b);
	writer_fini(&w);
}

static void save_group(void)
{
	if (share_group_has_changes(group))
		share_group_write_changes(group, append_record, NULL);
	share_group_forget_tombstones(group);
}

/* Keeps the last record of each key, and of the tombstones only those from `horizon` on. */
static void compact_log(int horizon)
{
	int n = 0;

	for (int i = 0; i < world.n_log; i++) {
		bool is_kept = i >= horizon || !str_null(world.log[i].value);

		for (int k = i + 1; k < world.n_log && is_kept; k++)
			is_kept = world.log[k].type != world.log[i].type ||
				  !str_eq(world.log[k].second, world.log[i].second);
		if (is_kept)
			world.log[n++] = world.log[i];
	}
	world.n_log = n;
}

static struct share_group *replay_log(void)
{
	struct share_group *g = share_group_new(STR("g"), 2);
	struct share_group_now now = get_now();

	for (const struct written *r = world.log; r < world.log + world.n_log; r++)
		EXPECT_OK(share_group_replay(g, r->type, r->second, r->value));
	share_group_finish_replay(g, &now);
	return g;
}

static void fail_over(void)
{
	share_group_free(group);
	group = replay_log();
	pass_time(0);
}

static void print_set(struct text *t, const struct share_group *g, const struct partition_set *set)
{
	text_printf(t, " [");
	for (int topic = 0; topic < TOPICS; topic++)
		for (int32_t i = 0; i < set->n; i++)
			if (g->topics[set->v[i].topic] == find_topic(g, topic))
				text_printf(t, " t%d-%d", topic, set->v[i].number);
	text_printf(t, " ]");
}

/* Everything that is stored, in an order that does not depend on the group's history. */
static const char *print_group(const struct share_group *g, char *out)
{
	struct text t;

	text_init(&t, out, TEXT_BYTES);
	text_printf(&t, "%d/%d", g->epoch, g->target_epoch);
	for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
		const struct share_group_member *m = strmap_find(&g->by_id, str_of(ids[i]));

		if (!m)
			continue;
		text_printf(&t, "; %s@%s %s%s %d/%d", ids[i], m->rack.at ? m->rack.at : "",
			    m->client_id.at, m->client_host.at, m->epoch, m->previous_epoch);
		for (int32_t k = 0; k < m->subscription->n_names; k++)
			text_printf(&t, " %s", m->subscription->names[k].at);
		print_set(&t, g, &m->target);
		print_set(&t, g, &m->assigned);
	}
	for (int topic = 0; topic < TOPICS; topic++) {
		const struct share_group_entry *e = find_topic(g, topic);

		if (!share_group_has_state(e))
			continue;
		text_printf(&t, "; %s%s", e->name.at, e->is_deleting ? " deleting" : "");
		for (int32_t p = 0; p < e->n_stages; p++)
			if (e->stages[p] != SHARE_STAGE_UNUSED)
				text_printf(&t, " %d%s", p,
					    e->stages[p] == SHARE_STAGE_INITIALIZING ? "?" : "");
	}
	return out;
}

/* ---- tests ----------------------------------------------------------------------------------- */

TEST(partitions_are_assigned_when_their_state_is_initialized)
{
	set_up();
	EXPECT_OK(send_heartbeat("a", 0, 1));
	EXPECT_EQ(count_assigned(), 0);
	EXPECT(group->has_state_work && share_group_awaits_assignment(group, STR("a")));
	initialize_all();
	EXPECT(share_group_has_news(group, STR("a")));
	EXPECT(!share_group_awaits_assignment(group, STR("a")));
	EXPECT_OK(send_heartbeat("a", response.member_epoch, UNCHANGED));
	EXPECT_EQ(count_assigned(), 3);
	save_group();
	EXPECT_OK(send_heartbeat("a", response.member_epoch, UNCHANGED));
	EXPECT_EQ(count_assigned(), -1);
	EXPECT(!share_group_has_changes(group));
	gworld_topic(&world, 0, 5);
	EXPECT_OK(send_heartbeat("a", response.member_epoch, 1));
	EXPECT_EQ(count_assigned(), 3);
	initialize_all();
	EXPECT_OK(send_heartbeat("a", response.member_epoch, UNCHANGED));
	EXPECT_EQ(count_assigned(), 5);
	tear_down();
}

TEST(the_epoch_that_a_client_has_stays_valid_while_responses_are_lost)
{
	int32_t epoch;

	set_up();
	EXPECT_OK(send_heartbeat("a", 0, 1));
	epoch = response.member_epoch;
	initialize_all();
	for (size_t i = 1; i < 4; i++) {
		EXPECT_OK(send_heartbeat(ids[i], 0, 1));
		EXPECT_OK(send_heartbeat("a", epoch, UNCHANGED));
		EXPECT_OK(send_heartbeat("a", epoch, UNCHANGED));
		EXPECT(response.member_epoch > epoch && count_assigned() > 0);
	}
	EXPECT_EQ(send_heartbeat("a", epoch + 1, UNCHANGED), KERR_FENCED_MEMBER_EPOCH);
	EXPECT_EQ(send_heartbeat("a", group->epoch + 1, UNCHANGED), KERR_FENCED_MEMBER_EPOCH);
	epoch = group->epoch;
	EXPECT_OK(send_heartbeat("a", 0, 1));
	EXPECT(group->epoch == epoch && count_assigned() > 0);
	tear_down();
}

TEST(refused_heartbeats_change_nothing)
{
	enum { N = 200000 };
	static char name[200];
	struct str *names = mem_alloc(sizeof(*names) * N);

	set_up();
	world.conf.size_max = 1;
	EXPECT_OK(send_heartbeat("a", 0, 1));
	save_group();
	EXPECT_EQ(send_heartbeat("b", 0, 1), KERR_GROUP_MAX_SIZE_REACHED);
	EXPECT_EQ(send_heartbeat("b", 2, 1), KERR_UNKNOWN_MEMBER_ID);
	EXPECT_EQ(send_heartbeat("b", -1, UNCHANGED), KERR_UNKNOWN_MEMBER_ID);
	EXPECT_EQ(send_heartbeat("a", -2, UNCHANGED), KERR_INVALID_REQUEST);
	EXPECT_EQ(send_heartbeat("a", 0, 0), KERR_INVALID_REQUEST);
	EXPECT_EQ(send_heartbeat("a", 0, UNCHANGED), KERR_INVALID_REQUEST);
	EXPECT_EQ(send_heartbeat("", 0, 1), KERR_INVALID_REQUEST);
	EXPECT_EQ(send_heartbeat("0123456789012345678901234567890123456", 0, 1),
		  KERR_INVALID_REQUEST);
	for (int i = 0; i < N; i++)
		names[i] = (struct str){ name, sizeof(name) };
	EXPECT_EQ(send_request(&(struct share_group_heartbeat_request){
			  STR("g"), STR("a"), 0, { NULL, 0 }, names, N }),
		  KERR_INVALID_REQUEST);
	EXPECT(!share_group_has_changes(group));
	mem_free(names);
	tear_down();
}

TEST(silent_and_disconnected_members_are_removed)
{
	set_up();
	for (size_t i = 0; i < 3; i++)
		EXPECT_OK(send_heartbeat(ids[i], 0, 1));
	share_group_shorten_session(group, STR("a"), world.now + 3000);
	share_group_shorten_session(group, STR("c"), world.now + 3000);
	EXPECT_OK(send_heartbeat("c", response.member_epoch, UNCHANGED));
	pass_time(2999);
	EXPECT_EQ(group->by_id.n, 3);
	pass_time(1);
	EXPECT(group->by_id.n == 2 && !strmap_find(&group->by_id, STR("a")));
	save_group();
	fail_over(); /* sessions start again */
	pass_time(SESSION_MS - 1);
	EXPECT_Z(share_group_get_state_name(group), "Stable");
	pass_time(1);
	EXPECT_Z(share_group_get_state_name(group), "Empty");
	tear_down();
}

TEST(the_assignment_interval_delays_new_targets_but_not_unsubscribing)
{
	set_up();
	world.conf.assignment_ms = 1000;
	EXPECT_OK(send_heartbeat("a", 0, 1));
	initialize_all();
	EXPECT_OK(send_heartbeat("a", response.member_epoch, UNCHANGED));
	EXPECT_EQ(count_assigned(), 3);
	EXPECT_OK(send_heartbeat("a", response.member_epoch, 2));
	EXPECT_EQ(count_assigned(), 0);
	EXPECT_OK(send_heartbeat("b", 0, 1));
	EXPECT(count_assigned() == 0 && share_group_awaits_assignment(group, STR("b")));
	EXPECT(group->wake_ms <= world.now + 1000);
	pass_time(1000);
	EXPECT_OK(send_heartbeat("b", response.member_epoch, UNCHANGED));
	EXPECT_EQ(count_assigned(), 3);
	tear_down();
}

TEST(a_deleted_topic_is_checked_when_it_returns_and_forgotten_after_a_week)
{
	char text[TEXT_BYTES];

	set_up();
	EXPECT_OK(send_heartbeat("a", 0, 1));
	initialize_all();
	gworld_drop_topic(&world, 0);
	EXPECT_OK(send_heartbeat("a", response.member_epoch, 1));
	EXPECT(count_assigned() == 0 && !share_group_awaits_assignment(group, STR("a")));
	EXPECT_OK(send_heartbeat("a", -1, UNCHANGED));
	initialize_all();
	group->has_state_work = false;
	world.makes_internal = true; /* another name for the same id */
	gworld_topic(&world, 0, 3);
	pass_time(0);
	EXPECT(group->has_state_work);
	EXPECT_Z(print_group(group, text), "5/5; __t0 0? 1? 2?");
	gworld_drop_topic(&world, 0);
	pass_time(0);
	pass_time((int64_t)7 * 24 * 3600 * 1000 - 1);
	EXPECT(find_topic(group, 0));
	pass_time(60000);
	EXPECT(!find_topic(group, 0));
	tear_down();
}

TEST(a_topic_is_initialized_again_only_after_its_deletion_has_ended)
{
	set_up();
	share_group_request_state(group, image_topic_named(world.image, STR("t0")), 1);
	initialize_all();
	share_group_begin_deletion(group, find_topic(group, 0));
	save_group();
	fail_over();
	EXPECT_OK(send_heartbeat("a", 0, 1));
	initialize_all();
	EXPECT(find_topic(group, 0)->is_deleting && !share_group_has_news(group, STR("a")));
	share_group_end_deletion(group, find_topic(group, 0)->id);
	pass_time(0);
	EXPECT_EQ(find_topic(group, 0)->n_initializing, 3);
	EXPECT_EQ(share_group_raise_epoch(group, 100), 101);
	EXPECT_EQ(share_group_raise_epoch(group, INT32_MAX), INT32_MAX);
	tear_down();
}

/* Neither the metadata nor the compacted log has the topic's partitions any more. */
TEST(a_resumed_deletion_knows_the_partitions_of_a_deleted_topic)
{
	set_up();
	share_group_request_state(group, image_topic_named(world.image, STR("t0")), 2);
	initialize_all();
	gworld_drop_topic(&world, 0);
	pass_time(0);
	share_group_begin_deletion(group, find_topic(group, 0));
	save_group();
	compact_log(0);
	fail_over();
	EXPECT_EQ(find_topic(group, 0)->n_stages, 3);
	tear_down();
}

/* Written by Apache Kafka 4.4.0 while a, b and c joined and c left; T stands for the topic id. */
static const struct {
	int16_t type;
	const char *member, *value;
} kafka_log[] = {
	{ 10, "a", "000003723105746573740b2f3132372e302e302e310203743000" },
	{ 11, "", "0000000000022ab0a12996ad78e700" },
	{ 13, "a", "00000100" },
	{ 12, "", "000000000002010008000001a2b7292787" },
	{ 14, "a", "00000000000200000000000100" },
	{ 15, "", "000002T0374300400000000000000010000000200010100" },
	{ 15, "", "00000102T03743004000000000000000100000002000100" },
	{ 11, "", "0000000000032ab0a12996ad78e700" },
	{ 13, "a", "000002T040000000000000001000000020000" },
	{ 12, "", "000000000003010008000001a2b7293135" },
	{ 14, "a", "000000000003000000020002T040000000000000001000000020000" },
	{ 10, "b", "00000005746573740b2f3132372e302e302e310203743000" },
	{ 11, "", "0000000000042ab0a12996ad78e700" },
	{ 13, "a", "000002T0300000000000000010000" },
	{ 13, "b", "000002T02000000020000" },
	{ 12, "", "000000000004010008000001a2b729313a" },
	{ 14, "b", "000000000004000000000002T02000000020000" },
	{ 10, "c", "00000005746573740b2f3132372e302e302e310203743000" },
	{ 11, "", "0000000000052ab0a12996ad78e700" },
	{ 13, "a", "000002T02000000000000" },
	{ 13, "c", "000002T02000000010000" },
	{ 12, "", "000000000005010008000001a2b7293143" },
	{ 14, "c", "000000000005000000000002T02000000010000" },
	{ 14, "c", NULL },
	{ 13, "c", NULL },
	{ 10, "c", NULL },
	{ 11, "", "0000000000062ab0a12996ad78e700" },
	{ 13, "a", "000002T0300000000000000010000" },
	{ 12, "", "000000000006010008000001a2b7293157" },
	{ 14, "a", "000000000006000000030002T0300000000000000010000" },
	{ 14, "b", "000000000006000000040002T02000000020000" },
};

static struct str parse_value(const char *hex)
{
	char *at = arena_must(&world.log_memory, 200);
	size_t n = 0;

	for (const char *c = hex; c && *c; c += *c == 'T' ? 1 : 2) {
		if (*c != 'T') {
			at[n++] = (char)strtol((char[]){ c[0], c[1], 0 }, NULL, 16);
			continue;
		}
		at[n] = 1;
		at[n + 1] = 7;
		n += sizeof(struct uuid);
	}
	return (struct str){ hex ? at : NULL, n };
}

TEST(kafkas_records_replay_without_a_rebalance_also_when_compacted)
{
	char text[TEXT_BYTES];

	set_up();
	for (size_t i = 0; i < ARRAY_LEN(kafka_log); i++)
		world.log[world.n_log++] =
			(struct written){ kafka_log[i].type, str_of(kafka_log[i].member),
					  parse_value(kafka_log[i].value) };
	for (int round = 0; round < 3; round++) {
		fail_over();
		EXPECT_Z(print_group(group, text),
			 "6/6; a@r1 test/127.0.0.1 6/3 t0 [ t0-0 t0-1 ] [ t0-0 t0-1 ]; "
			 "b@ test/127.0.0.1 6/4 t0 [ t0-2 ] [ t0-2 ]; t0 0 1 2");
		EXPECT(!share_group_has_changes(group));
		compact_log(round * LOG);
	}
	EXPECT_EQ(share_group_replay(group, RECORD_SHARE_TARGET, STR("x"), STR("\0\0\2")),
		  ERR_CORRUPT);
	EXPECT_EQ(group->by_id.n, 2);
	tear_down();
}

/* ---- random walks ---------------------------------------------------------------------------- */

struct member {
	int32_t epoch;
	int topics;
	int32_t n_assigned;
};

static void run_member(struct member *m, const char *id, bool is_response_lost, bool is_full)
{
	enum kerr e =
		send_heartbeat(id, m->epoch, is_full || m->epoch == 0 ? m->topics : UNCHANGED);

	if (e != KERR_NONE) {
		EXPECT_EQ(e, KERR_UNKNOWN_MEMBER_ID); /* only its session ends a member */
		m->epoch = 0;
	} else if (is_response_lost) {
		m->n_assigned = -1; /* clients send all fields after an error */
	} else {
		m->epoch = response.member_epoch;
		m->n_assigned = response.assignment ? count_assigned() : m->n_assigned;
	}
}

static void change_topic(struct prng *p)
{
	int topic = (int)prng_below(p, TOPICS);
	struct share_group_entry *t = find_topic(group, topic);
	const struct image_topic *known =
		image_topic_named(world.image, str_of(topic_names[topic]));

	if (t && t->is_deleting)
		share_group_end_deletion(group, t->id);
	else if (share_group_has_state(t) && group->by_id.n == 0)
		share_group_begin_deletion(group, t);
	else if (known && prng_chance(p, 1, 3))
		gworld_drop_topic(&world, topic);
	else
		gworld_topic(&world, topic, 1 + (int32_t)prng_below(p, PARTITIONS));
}

static void take_step(struct member *members, struct prng *p)
{
	size_t i = prng_below(p, ARRAY_LEN(ids));
	struct member *m = &members[i];

	switch (prng_below(p, 12)) {
	case 0:
	case 1: change_topic(p); break;
	case 2: initialize_all(); break;
	case 3: pass_time((int64_t)prng_below(p, SESSION_MS)); break;
	case 4:
		(void)send_heartbeat(ids[i], -1, UNCHANGED);
		m->epoch = 0;
		break;
	case 5:
		m->topics = 1 + (int)prng_below(p, (1 << TOPICS) - 1);
		run_member(m, ids[i], false, true);
		break;
	default: run_member(m, ids[i], prng_chance(p, 1, 4), m->n_assigned < 0); break;
	}
	pass_time(0);
}

/* A failed write leaves nothing in the log.  A rewrite replaces the whole log. */
static void store_step(struct prng *p)
{
	char live[TEXT_BYTES], replayed[TEXT_BYTES];
	int n_log = world.n_log;
	struct share_group *copy;

	if (prng_chance(p, 1, 8)) {
		share_group_write_changes(group, append_record, NULL);
		world.n_log = n_log;
		share_group_mark_all(group);
		return;
	}
	if (prng_chance(p, 1, 30)) {
		world.n_log = 0;
		share_group_mark_all(group);
	}
	save_group();
	if (prng_chance(p, 1, 5))
		compact_log((int)prng_below(p, (uint64_t)world.n_log));
	copy = replay_log();
	EXPECT_Z(print_group(copy, replayed), print_group(group, live));
	share_group_free(copy);
	if (prng_chance(p, 1, 10))
		fail_over();
}

/* When it is quiet, every subscribed partition is assigned, and every member knows its part. */
static void check_settled(struct member *members)
{
	for (int topic = 0; topic < TOPICS; topic++)
		if (find_topic(group, topic))
			share_group_end_deletion(group, find_topic(group, topic)->id);
	for (int round = 0; round < 3; round++) {
		initialize_all();
		pass_time(1000);
		for (size_t i = 0; i < ARRAY_LEN(ids); i++)
			run_member(&members[i], ids[i], false, members[i].n_assigned < 0);
	}
	initialize_all();
	pass_time(1000);
	for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
		const struct share_group_member *m;

		run_member(&members[i], ids[i], false, false);
		if (!EXPECT(m = strmap_find(&group->by_id, str_of(ids[i]))))
			return;
		EXPECT_EQ(members[i].epoch, group->epoch);
		EXPECT_EQ(members[i].n_assigned, m->target.n);
		EXPECT_EQ(m->target.n > 0, m->subscription->n_topics > 0);
		EXPECT(!share_group_awaits_assignment(group, m->id));
	}
}

TEST(the_state_is_the_replay_of_its_records_in_random_walks)
{
	for (uint64_t seed = 1; seed <= 80 && !test_failed(); seed++) {
		struct member members[ARRAY_LEN(ids)];
		struct prng p;

		prng_seed(&p, seed);
		set_up();
		world.conf.assignment_ms = seed % 4 == 0 ? 300 : 0;
		for (size_t i = 0; i < ARRAY_LEN(ids); i++)
			members[i] = (struct member){ .topics = 3 };
		for (int step = 0; step < 100 && !test_failed(); step++) {
			take_step(members, &p);
			store_step(&p);
		}
		check_settled(members);
		pass_time(SESSION_MS);
		share_group_write_tombstones(group, append_record, NULL);
		compact_log(LOG);
		EXPECT_EQ(world.n_log, 0);
		if (test_failed())
			FAIL("seed %d", (int)seed);
		tear_down();
	}
}
