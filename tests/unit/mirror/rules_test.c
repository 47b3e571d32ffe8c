/* The manager's rules for topics, configs and quotas. */
#include "broker/mirror/core/config_rules.h"
#include "broker/mirror/core/notes.h"
#include "broker/mirror/core/security_rules.h"
#include "broker/mirror/core/topic_rules.h"
#include "common/wire/kerr.h"
#include "tests/lib/test.h"

#define STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name
#define ARENA_BYTES ((size_t)64 << 20)

/* ---- topics ---------------------------------------------------------------------------------- */

static enum mirror_sighting sight(const struct image_topic *copy, int error, uint8_t id, int32_t n)
{
	return mirror_sight_topic(copy,
				  &(struct metadata_response_topic){ .error_code = (int16_t)error,
								     .topic_id = { { id } },
								     .n_partitions = n });
}

TEST(a_response_shows_the_same_topic_or_another)
{
	struct image_mirror_topic role = { .state = STATE(ACTIVE), .source_topic_id = { { 1 } } };
	struct image_topic copy = { .n_partitions = 3, .mirror = &role };

	EXPECT_EQ(mirror_sight_topic(&copy, NULL), SIGHTING_UNKNOWN);
	EXPECT_EQ(sight(&copy, KERR_LEADER_NOT_AVAILABLE, 0, 0), SIGHTING_UNKNOWN);
	EXPECT_EQ(sight(&copy, KERR_TOPIC_AUTHORIZATION_FAILED, 0, 0), SIGHTING_DENIED);
	EXPECT_EQ(sight(&copy, KERR_UNKNOWN_TOPIC_OR_PARTITION, 0, 0), SIGHTING_DELETED);
	EXPECT_EQ(sight(&copy, 0, 1, 2), SIGHTING_SAME);
	EXPECT_EQ(sight(&copy, 0, 2, 3), SIGHTING_REPLACED);
	role.source_topic_id = (struct uuid){ { 0 } };
	EXPECT_EQ(sight(&copy, 0, 2, 3), SIGHTING_SAME);
	EXPECT_EQ(sight(&copy, 0, 0, 2), SIGHTING_REPLACED);
	role.state = STATE(DETACHED);
	EXPECT_EQ(sight(&copy, 0, 0, 3), SIGHTING_REPLACED);
}

TEST(a_topic_goes_exactly_when_all_brokers_have_agreed_for_a_while)
{
	struct image_mirror_topic role = { 0 };
	struct image_topic copy = { .mirror = &role };
	struct mirror_doubt doubt = { 0 };
	int64_t now_ms = 0, agreed_ms = -1;
	int n_gone = 0;
	struct prng r;

	prng_seed(&r, 1);
	for (int i = 0; i < 20000; i++) {
		int32_t n[SIGHTINGS] = { 0 };
		bool follows = prng_chance(&r, 1, 2);
		enum mirror_fate want = FATE_UNCHANGED;

		role.state = prng_chance(&r, 1, 2) ? STATE(ACTIVE) : STATE(DRAINING);
		now_ms += (int64_t)prng_below(&r, 2000);
		for (int broker = 0; broker < 3; broker++)
			n[prng_chance(&r, 9, 10) ? SIGHTING_DELETED : prng_below(&r, SIGHTINGS)]++;
		if (n[SIGHTING_UNKNOWN] + n[SIGHTING_DENIED] + n[SIGHTING_SAME] > 0)
			agreed_ms = -1;
		else if (agreed_ms < 0)
			agreed_ms = now_ms;
		if (agreed_ms >= 0 && now_ms - agreed_ms >= MIRROR_CONFIRM_MS)
			want = follows && role.state == STATE(ACTIVE) ? FATE_DELETE : FATE_DETACH;
		n_gone += want != FATE_UNCHANGED;
		if (!EXPECT_EQ(mirror_judge_topic(&doubt, &copy, n, follows, now_ms), want))
			return;
	}
	EXPECT(n_gone > 100);
}

TEST(a_detached_topic_follows_again_when_it_is_back)
{
	struct image_mirror_topic role = { .state = STATE(DETACHED), .generation = 9 };
	struct image_topic copy = { .mirror = &role };
	struct mirror_doubt doubt = { true, 8, 0 };
	const int32_t same[SIGHTINGS] = { [SIGHTING_SAME] = 3 }, none[SIGHTINGS] = { 0 };

	EXPECT_EQ(mirror_judge_topic(&doubt, &copy, same, true, 10000), FATE_UNCHANGED);
	EXPECT_EQ(mirror_judge_topic(&doubt, &copy, same, true, 20000), FATE_REATTACH);
	EXPECT_EQ(mirror_judge_topic(&doubt, &copy, none, true, 30000), FATE_UNCHANGED);
}

/* ---- configs --------------------------------------------------------------------------------- */

/* Each word is "name=value"; a + in front makes it the topic's override. */
static void expect_configs(const char *words, const char *want, const char *skipped,
			   const char *unusable)
{
	struct describe_configs_response_config rows[16];
	struct describe_configs_response_result in = { .configs = rows };
	struct image_config stored[16] = { { STR("min.insync.replicas"), STR("2"), { 0 } } };
	struct image_topic copy = { .configs = stored, .n_configs = 1 };
	struct str rest = str_of(words), word, name;
	struct mirror_configs out;
	struct topic_conf defaults;
	struct arena a;
	struct text t;
	char got[512];

	while (str_cut(&rest, ' ', &word)) {
		bool is_override = str_skip_prefix(&word, STR("+"));

		(void)str_cut(&word, '=', &name);
		rows[in.n_configs++] = (struct describe_configs_response_config){
			.name = name, .value = word, .config_source = is_override ? 1 : 4
		};
	}
	arena_init(&a, ARENA_BYTES);
	topic_conf_defaults(&defaults);
	mirror_choose_configs(&a, &in, mirror_list_defaults(&a, &defaults), &out);
	text_init(&t, got, sizeof(got));
	for (size_t i = 0; i < out.n; i++) {
		EXPECT(mirror_configs_differ(&out, &copy));
		text_printf(&t, "%s%s=%s", i ? " " : "", out.v[i]->name, out.v[i]->value);
		stored[copy.n_configs++] = (struct image_config){ str_of(out.v[i]->name),
								  str_of(out.v[i]->value),
								  { 0 } };
	}
	EXPECT(!mirror_configs_differ(&out, &copy));
	stored[copy.n_configs++] =
		(struct image_config){ STR("segment.jitter.ms"), STR("1"), { 0 } };
	EXPECT(mirror_configs_differ(&out, &copy));
	EXPECT_Z(got, want);
	EXPECT_Z(out.skipped, skipped);
	EXPECT_Z(out.unusable, unusable);
	arena_fini(&a);
}

#define BASE "cleanup.policy=delete retention.ms=604800000"

TEST(a_copy_gets_the_effective_configs)
{
	expect_configs(BASE " segment.ms=604800000 flush.ms=5 message.format.version=2.8-IV1", BASE,
		       "", NULL);
	expect_configs(BASE " +segment.ms=604800000 max.message.bytes=9 +flush.ms=5 segment.bytes",
		       BASE " segment.ms=604800000 max.message.bytes=9 flush.ms=5", "", NULL);
	expect_configs(BASE " +min.insync.replicas=3 +segment.bytes=100 +x=y",
		       BASE " segment.bytes=1048576",
		       "min.insync.replicas=3, segment.bytes=100, x=y", NULL);
	expect_configs(BASE " message.timestamp.difference.max.ms=7",
		       BASE " message.timestamp.before.max.ms=7 message.timestamp.after.max.ms=7",
		       "", NULL);
}

TEST(an_unknown_retention_is_never_replaced_by_a_default)
{
	expect_configs("cleanup.policy=compact", "cleanup.policy=compact retention.ms=-1", "",
		       "retention.ms");
	expect_configs("cleanup.policy=shred retention.ms=1", "cleanup.policy= retention.ms=1", "",
		       "cleanup.policy");
	expect_configs(BASE " retention.bytes=much", BASE " retention.bytes=-1", "",
		       "retention.bytes");
	expect_configs(BASE " delete.retention.ms=-1",
		       BASE " delete.retention.ms=9223372036854775807", "", NULL);
	expect_configs(BASE " max.compaction.lag.ms=5 min.compaction.lag.ms=9",
		       BASE " max.compaction.lag.ms=9 min.compaction.lag.ms=9", "", NULL);
}

/* ---- quotas ---------------------------------------------------------------------------------- */

/* Applies the plan, and returns its number of changes. */
static size_t copy_quota(struct meta_rows **quotas, double value, bool replaces)
{
	struct describe_client_quotas_response_entity user = { STR("user"), { 0 } };
	struct describe_client_quotas_response_value values[] = {
		{ STR("producer_byte_rate"), value }, { STR("unknown_rate"), 1 }
	};
	struct describe_client_quotas_response_entry entry = {
		.entity = &user, .n_entity = 1, .values = values, .n_values = 2
	};
	struct describe_client_quotas_response in = { .entries = &entry, .n_entries = 1 };
	Weir__AlterQuotas plan = WEIR__ALTER_QUOTAS__INIT;
	struct mirror_entry_counts counts;
	struct arena a;

	arena_init(&a, ARENA_BYTES);
	counts = mirror_plan_quotas(&a, *quotas, replaces, &in, &plan);
	EXPECT(counts.n_skipped == 1 && counts.n_only_here == 0);
	for (size_t i = 0; i < plan.n_entries; i++) {
		Weir__QuotaRecord r = *plan.entries[i]->changes[0];

		r.entity = plan.entries[i]->entity;
		r.n_entity = 1;
		r.value = quota_record_value(r.value);
		EXPECT_OK(quotas_apply(quotas, &r));
	}
	arena_fini(&a);
	return plan.n_entries;
}

TEST(quotas_are_written_when_they_differ)
{
	struct meta_rows *quotas = NULL;

	EXPECT_EQ(copy_quota(&quotas, 100, false), 1);
	EXPECT_EQ(copy_quota(&quotas, 100, true), 0);
	EXPECT_EQ(copy_quota(&quotas, 200, false), 0);
	EXPECT_EQ(copy_quota(&quotas, QUOTA_UNLIMITED, true), 1);
	EXPECT_EQ(copy_quota(&quotas, QUOTA_UNLIMITED, true), 0);
	meta_rows_put(quotas);
}

/* ---- notes ----------------------------------------------------------------------------------- */

TEST(a_note_keeps_its_age_until_it_is_not_renewed)
{
	struct mirror_notes notes;
	const struct mirror_note *n;

	mirror_notes_init(&notes, 1);
	mirror_notes_put(&notes, MIRROR_NOTE_PROBLEM, STR("a"), "first", 1);
	mirror_notes_put(&notes, MIRROR_NOTE_PROBLEM, STR(""), "other", 1);
	mirror_notes_sweep(&notes);
	mirror_notes_put(&notes, MIRROR_NOTE_PROBLEM, STR("a"), "group x\ny", 2);
	mirror_notes_sweep(&notes);
	n = LIST_FIRST(&notes.all, struct mirror_note, node);
	EXPECT(notes.by_subject.n == 1 && n->since_ms == 1);
	EXPECT_Z(n->text, "group x\\ny");
	mirror_notes_fini(&notes);
}
