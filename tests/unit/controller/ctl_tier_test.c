/* Remote logs as the controller decides them, and the image's pages against plain arrays. */
#include "common/base/prng.h"
#include "common/meta/remote_log.h"
#include "controller/core/ctl_tier.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

#define ACTION(name) WEIR__TIER_ACTION__TIER_##name
#define STORE_ID 77
#define ABANDONED_MS 1200
#define TRASH_MS 3600000
#define STEPS 2500

static struct ctlworld w;
static struct uuid topic_id;
static struct ctl_cmd facts; /* what the server adds to a command */

static const struct remote_log *get_row(void)
{
	return remote_log_find(w.ctl.image, topic_id, 0);
}

static int32_t decide(struct ctl_cmd cmd)
{
	cmd.cluster_ms = facts.cluster_ms;
	cmd.old_voter = facts.old_voter;
	(void)ctlworld_do(&w, &cmd);
	return w.status.code;
}

static Weir__AlterTier make_request(Weir__TierAction action, int64_t offset, int64_t keep_ms)
{
	const struct image_partition *p = ctlworld_partition(&w, STR("t"), 0);
	Weir__AlterTier m = WEIR__ALTER_TIER__INIT;

	m.broker = p ? p->leader : 1;
	m.broker_epoch = ctlworld_epoch(&w, m.broker);
	m.leader_epoch = p ? p->leader_epoch : -1;
	m.topic_id = uuid_bytes(&topic_id);
	m.version = get_row() ? get_row()->version : 0;
	m.id = get_row() ? get_row()->upload_id : 0;
	m.action = action;
	m.has_offset = m.has_nonce = m.has_keep_ms = m.has_last_epoch = true;
	m.offset = offset;
	m.keep_ms = keep_ms;
	m.store_id = STORE_ID;
	m.bytes = offset > 0 ? 100 : 0;
	return m;
}

static int32_t submit(Weir__AlterTier m)
{
	return decide((struct ctl_cmd){ CTL_ALTER_TIER, .tier = { &m, facts.tier.n_segments } });
}

static int32_t alter(Weir__TierAction action, int64_t offset)
{
	return submit(make_request(action, offset, ABANDONED_MS));
}

static int32_t forget(uint64_t *ids, size_t n)
{
	Weir__AlterTier m = make_request(ACTION(FORGET), 0, 0);

	m.removed_ids = ids;
	m.n_removed_ids = n;
	return submit(m);
}

static void forget_all(void)
{
	for (int32_t n = get_row()->n_garbage; n > 0; n--)
		EXPECT_EQ(forget(&(uint64_t){ remote_log_get_garbage(get_row(), 0).id }, 1), 0);
}

static void purge(void)
{
	Weir__PurgeTier m = WEIR__PURGE_TIER__INIT;

	m.topic_id = uuid_bytes(&topic_id);
	EXPECT_EQ(decide((struct ctl_cmd){ CTL_PURGE_TIER, .purge_tier = &m }), 0);
}

/* Applies the records of a part of a decision. */
#define REPLAY(call)                                                                               \
	do {                                                                                       \
		struct ctl_result r;                                                               \
		ctl_result_init(&r, &w.arena);                                                     \
		r.ctl = &w.ctl;                                                                    \
		r.cmd = &facts;                                                                    \
		call;                                                                              \
		for (int32_t k = 0; k < r.n_records; k++)                                          \
			EXPECT_OK(ctl_replay(&w.ctl, r.records[k]));                               \
	} while (0)

static void set_config(const char *name, const char *value)
{
	REPLAY(emit_topic_config(&r, "t", name, value));
}

static int32_t register_broker(int32_t id, bool has_store)
{
	w.registers_store = has_store;
	ctlworld_register(&w, id, NULL, false, false);
	return w.status.code;
}

static void start_world(void)
{
	facts = (struct ctl_cmd){ .cluster_ms = 1000 };
	kit_start(&w);
	for (int32_t id = 1; id <= 3; id++)
		EXPECT_EQ(register_broker(id, true), 0);
	EXPECT_EQ(kit_create_topic(&w, "t"), 0);
	topic_id = kit_topic(&w, "t")->id;
	set_config("remote.storage.enable", "true");
}

static void start_with_segment(void)
{
	start_world();
	EXPECT(!alter(ACTION(OPEN), 0) && !alter(ACTION(BEGIN), 0) && !alter(ACTION(COMMIT), 10));
}

TEST(a_remote_log_opens_only_when_every_node_can_keep_it)
{
	Weir__AlterTier m;

	start_world();
	EXPECT_EQ(register_broker(4, false), 0);
	EXPECT_EQ(alter(ACTION(OPEN), 0), KERR_UNSUPPORTED_VERSION);
	EXPECT_EQ(register_broker(4, true), 0);
	facts.old_voter = "too old";
	EXPECT_EQ(alter(ACTION(OPEN), 0), KERR_UNSUPPORTED_VERSION);
	facts.old_voter = NULL;
	set_config("cleanup.policy", "compact");
	EXPECT_EQ(alter(ACTION(OPEN), 0), KERR_INVALID_REQUEST);
	set_config("cleanup.policy", "delete");
	EXPECT(!alter(ACTION(OPEN), 0) && !alter(ACTION(BEGIN), 0));
	EXPECT_EQ(alter(ACTION(OPEN), 0), KERR_INVALID_REQUEST);
	EXPECT_EQ(alter(ACTION(CLOSE), 0), KERR_INVALID_REQUEST);
	set_config("remote.storage.enable", "false");
	EXPECT_EQ(alter(ACTION(CLOSE), 0), 0);

	set_config("remote.storage.enable", "true");
	m = make_request(ACTION(OPEN), 0, 0);
	m.store_id++;
	EXPECT_EQ(submit(m), KERR_INVALID_REQUEST);
	EXPECT_EQ(register_broker(5, false), KERR_INVALID_REGISTRATION);
	forget_all();
	EXPECT_EQ(register_broker(5, false), 0);
	ctlworld_fini(&w);
}

static int32_t commit_with_txns(int64_t end, size_t n)
{
	Weir__AlterTier m;
	int32_t code;

	EXPECT_EQ(alter(ACTION(BEGIN), 0), 0);
	m = make_request(ACTION(COMMIT), end, 0);
	m.open_txns = remote_txns_new(n, NULL);
	for (size_t i = 0; i < n; i++)
		remote_txns_add(m.open_txns, (int64_t)i, 3, i % 2);
	code = submit(m);
	mem_free(m.open_txns);
	return code;
}

static void apply_dumped(void *rows, const Weir__MetadataRecord *m)
{
	EXPECT_OK(remote_logs_apply(rows, m->remote_log));
}

TEST(open_transactions_stay_until_the_end_moves)
{
	struct meta_rows *rows = NULL;
	const Weir__RemoteTxns *t;

	start_with_segment();
	EXPECT_EQ(commit_with_txns(20, REMOTE_TXNS_MAX + 1), KERR_INVALID_REQUEST);
	EXPECT_EQ(commit_with_txns(20, REMOTE_TXNS_MAX), 0);
	EXPECT(!commit_with_txns(0, 0) && !alter(ACTION(RAISE_START), 20));
	remote_logs_dump(w.ctl.image->remote_logs, true, apply_dumped, &rows);
	t = ((const struct remote_log *)meta_rows_at(rows, 0))->open_txns;
	EXPECT(t && t->n_commits == REMOTE_TXNS_MAX && t->epochs[1] == 3 && t->commits[1]);
	meta_rows_put(rows);
	EXPECT(!commit_with_txns(30, 0) && !get_row()->open_txns);
	EXPECT(!commit_with_txns(40, 1) && !alter(ACTION(RAISE_START), 41) &&
	       !get_row()->open_txns);
	EXPECT_EQ(commit_with_txns(50, 1), 0);
	REPLAY(emit_remote_truncation(&r, kit_topic(&w, "t"), 0, 45));
	EXPECT(!get_row()->open_txns);
	ctlworld_fini(&w);
}

TEST(stale_and_wrong_requests_change_nothing)
{
	Weir__AlterTier good, bad[8];
	uint64_t id;

	start_with_segment();
	EXPECT_EQ(alter(ACTION(BEGIN), 0), 0);
	good = make_request(ACTION(COMMIT), 20, 0);
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		bad[i] = good;
	bad[0].broker_epoch--;
	bad[1].leader_epoch--;
	bad[2].version--;
	bad[3].id++;
	bad[4].offset = 10;
	bad[5].partition = 99;
	bad[6].keep_ms = -1;
	bad[7].broker = good.broker % 3 + 1;
	bad[7].broker_epoch = ctlworld_epoch(&w, bad[7].broker);
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		EXPECT(submit(bad[i]) != 0);
	facts.tier.n_segments = REMOTE_SEGMENTS_MAX;
	EXPECT_EQ(submit(good), KERR_POLICY_VIOLATION);
	facts.tier.n_segments--;
	EXPECT_EQ(submit(good), 0);
	EXPECT_EQ(submit(good), KERR_INVALID_UPDATE_VERSION);
	id = remote_log_get_segment(get_row(), 0).id;
	EXPECT_EQ(forget(&id, 1), KERR_INVALID_REQUEST);
	EXPECT_EQ(alter(ACTION(RAISE_START), 10), 0);
	EXPECT_EQ(alter(ACTION(RAISE_START), 9), KERR_INVALID_REQUEST);
	EXPECT_EQ(forget((uint64_t[]){ id, id }, 2), KERR_INVALID_REQUEST);
	EXPECT_EQ(forget(&id, 1), 0);
	ctlworld_fini(&w);
}

TEST(failing_uploads_are_slowed_but_never_stopped)
{
	start_with_segment();
	for (int i = 0; i < 500; i++)
		(void)alter(ACTION(BEGIN), 0);
	EXPECT_EQ(w.status.code, KERR_THROTTLING_QUOTA_EXCEEDED);
	EXPECT_EQ(get_row()->n_garbage, 128);
	facts.cluster_ms += ABANDONED_MS / 10;
	EXPECT_EQ(alter(ACTION(BEGIN), 0), 0);
	EXPECT_EQ(alter(ACTION(BEGIN), 0), KERR_THROTTLING_QUOTA_EXCEEDED);
	ctlworld_fini(&w);
}

TEST(the_row_of_a_deleted_topic_goes_with_its_last_object)
{
	start_with_segment();
	set_config("file.delete.delay.ms", "5");
	EXPECT(!alter(ACTION(BEGIN), 0) && !kit_delete_topic(&w, "t"));
	EXPECT(get_row()->deleted_ms > 0 && get_row()->trash_ms == 5 && !get_row()->upload_id);
	EXPECT_Z(remote_logs_get_topic_name(w.ctl.image, topic_id).at, "t");
	EXPECT_EQ(alter(ACTION(RAISE_START), 5), KERR_INVALID_REQUEST);
	EXPECT(!alter(ACTION(BEGIN), 0) && alter(ACTION(COMMIT), 20) && !alter(ACTION(COMMIT), 0));
	purge();
	EXPECT(get_row()->trash_ms == 0 && get_row()->n_segments == 1);
	EXPECT_EQ(alter(ACTION(CLOSE), 0), 0);
	EXPECT_EQ(get_row()->n_garbage, 3);
	forget_all();
	EXPECT(w.ctl.image->remote_logs == NULL);
	ctlworld_fini(&w);
}

struct model {
	struct remote_segment segments[STEPS];
	struct remote_garbage garbage[2 * STEPS]; /* in any order */
	int32_t n_segments, n_garbage, epoch;
	int64_t start, end;
	uint64_t upload_id, checkpoint_id;
};

static void discard_object(struct model *m, uint64_t *id, int64_t keep_ms)
{
	if (*id)
		m->garbage[m->n_garbage++] =
			(struct remote_garbage){ *id, facts.cluster_ms + keep_ms,
						 id == &m->upload_id };
	*id = 0;
}

static void set_model_range(struct model *m, int64_t start, int64_t end, int64_t keep_ms)
{
	int32_t n = m->n_segments;

	if (end != m->end)
		discard_object(m, &m->upload_id, ABANDONED_MS);
	m->start = start;
	m->end = end;
	m->n_segments = 0;
	for (int32_t i = 0; i < n; i++) {
		struct remote_segment s = m->segments[i];

		s.last_epoch = s.end > end ? -1 : s.last_epoch;
		s.end = i64_min(s.end, end);
		if (i64_max(s.base, start) < s.end)
			m->segments[m->n_segments++] = s;
		else
			discard_object(m, &s.id, keep_ms);
	}
}

static void upload_object(struct model *m, struct prng *p)
{
	Weir__AlterTier q;

	EXPECT_EQ(alter(ACTION(BEGIN), 0), 0);
	discard_object(m, &m->upload_id, ABANDONED_MS);
	m->upload_id = get_row()->upload_id;
	if (prng_chance(p, 1, 10))
		return;
	q = make_request(ACTION(COMMIT),
			 prng_chance(p, 1, 10) ? 0 : m->end + 1 + (int64_t)prng_below(p, 9), 0);
	q.max_timestamp_ms = m->end + (int64_t)prng_below(p, 300);
	q.last_epoch = m->epoch += prng_chance(p, 1, 5);
	EXPECT_EQ(submit(q), 0);
	discard_object(m, &m->checkpoint_id, 0);
	if (q.bytes > 0)
		m->segments[m->n_segments++] =
			(struct remote_segment){ q.id,    m->end,      q.offset, q.max_timestamp_ms,
						 q.bytes, q.last_epoch };
	else
		m->checkpoint_id = q.id;
	m->end = i64_max(m->end, q.offset);
	m->upload_id = 0;
}

static void take_step(struct model *m, struct prng *p)
{
	int64_t kind = (int64_t)prng_below(p, 100), keep_ms = (int64_t)prng_below(p, 100000);
	int64_t range = prng_chance(p, 1, 50) ? 2500 : 20;
	int64_t distance = 1 + (int64_t)prng_below(p, (uint32_t)range);

	facts.cluster_ms += ABANDONED_MS / 10;
	if (kind < 5) {
		EXPECT_EQ(submit(make_request(ACTION(RAISE_START), m->start + distance, keep_ms)),
			  0);
		set_model_range(m, m->start + distance, i64_max(m->end, m->start + distance),
				keep_ms);
	} else if (kind < 8 && distance <= m->end) {
		REPLAY(emit_remote_truncation(&r, kit_topic(&w, "t"), 0, m->end - distance));
		set_model_range(m, i64_min(m->start, m->end - distance), m->end - distance,
				TRASH_MS);
	} else if (kind < 45 && m->n_garbage > 0) {
		struct remote_garbage *g = &m->garbage[prng_below(p, (uint32_t)m->n_garbage)];

		EXPECT_EQ(forget(&g->id, 1), 0);
		*g = m->garbage[--m->n_garbage];
	} else if (kind == 99) {
		purge();
		for (int32_t i = 0; i < m->n_garbage; i++)
			m->garbage[i].due_ms *= m->garbage[i].is_abandoned;
	} else {
		upload_object(m, p);
	}
}

static void compare_lookups(const struct remote_log *r, const struct model *m, struct prng *p)
{
	int32_t n = m->n_segments, by_offset = n, by_time = n, by_epoch = n;
	int64_t value = m->start + (int64_t)prng_below(p, (uint32_t)(m->end - m->start + 300));
	int32_t from = (int32_t)prng_below(p, (uint32_t)n + 1);
	int32_t epoch = (int32_t)prng_below(p, (uint32_t)m->epoch + 1);

	for (int32_t i = n - 1; i >= 0; i--) {
		const struct remote_segment *s = &m->segments[i];

		by_offset = s->end > value ? i : by_offset;
		by_time = i >= from && s->max_timestamp_ms >= value ? i : by_time;
		if (s->last_epoch > epoch || (s->last_epoch < 0 && by_epoch == i + 1))
			by_epoch = i;
	}
	EXPECT_EQ(remote_log_find_offset(r, value), by_offset);
	EXPECT_EQ(remote_log_find_time(r, from, value), by_time);
	EXPECT_EQ(remote_log_find_epoch(r, epoch), by_epoch);
}

static void compare_image(const struct image *im, const struct model *m, struct prng *p)
{
	const struct remote_log *r = remote_log_find(im, topic_id, 0);

	EXPECT(r->start == m->start && r->end == m->end && r->upload_id == m->upload_id);
	EXPECT(r->n_segments == m->n_segments && r->n_garbage == m->n_garbage &&
	       r->checkpoint_id == m->checkpoint_id);
	for (int32_t i = 0; i < m->n_segments; i++) {
		struct remote_segment s = remote_log_get_segment(r, i);

		EXPECT(memcmp(&s, &m->segments[i], sizeof(s)) == 0);
	}
	for (const struct remote_garbage *g = m->garbage; g < m->garbage + m->n_garbage; g++) {
		struct remote_garbage got =
			remote_log_get_garbage(r, remote_log_find_garbage(r, g->id));

		EXPECT(got.due_ms == g->due_ms && got.is_abandoned == g->is_abandoned);
	}
	for (int i = 0; i < 10; i++)
		compare_lookups(r, m, p);
}

static void apply_record(void *im, const Weir__MetadataRecord *m)
{
	EXPECT_OK(image_apply(im, m));
}

static void compare_snapshots(const struct model *m, struct prng *p)
{
	struct image *whole = image_new(), *summary = image_new();
	const struct remote_log *r;

	image_dump(w.ctl.image, apply_record, whole);
	compare_image(whole, m, p);
	image_dump_summary(w.ctl.image, apply_record, summary);
	r = remote_log_find(summary, topic_id, 0);
	EXPECT(r->n_segments == m->n_segments && r->bytes == get_row()->bytes &&
	       !r->segments.pages);
	image_put(whole);
	image_put(summary);
}

TEST(random_changes_agree_with_the_model_and_leave_older_images_alone)
{
	static struct model m, older;
	int32_t most_segments = 0, most_garbage = 0;

	for (uint64_t seed = 1; seed <= 6; seed++) {
		struct prng p;

		prng_seed(&p, seed);
		memset(&m, 0, sizeof(m));
		start_world();
		EXPECT_EQ(alter(ACTION(OPEN), 0), 0);
		for (int round = 0; round < STEPS / 50; round++) {
			struct image *before = image_clone(w.ctl.image);

			older = m;
			for (int i = 0; i < 50; i++)
				take_step(&m, &p);
			compare_image(before, &older, &p);
			compare_snapshots(&m, &p);
			image_put(before);
			most_segments = i32_max(most_segments, m.n_segments);
			most_garbage = i32_max(most_garbage, m.n_garbage);
		}
		ctlworld_fini(&w);
	}
	EXPECT(most_segments > 256 && most_garbage > 256); /* several pages and records */
}
