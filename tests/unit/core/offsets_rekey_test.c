/* Topic ids come and go under a few names while a group commits; each id keeps its own offsets. */
#include "broker/core/group/offsets_rekey.h"

#include "common/base/prng.h"
#include "common/base/uuid_pb.h"
#include "tests/lib/test.h"

enum { NAMES = 3, IDS = 5, PARTITIONS = 3, STEPS = 5000, ROUNDS_MAX = 100, RECORDS_MAX = 4 };
static const char *const names[NAMES] = { "a", "b", "c" };

struct model {
	struct image *image;
	struct offsets offsets;
	int64_t committed[IDS][PARTITIONS]; /* -1: none */
	bool is_pending;                    /* partition 0 of "a" is in an open transaction */
	struct {
		char key[64];
		size_t n_key;
		int32_t partition;
		bool is_tombstone;
		struct offset_entry entry;
	} records[RECORDS_MAX + 1];
	int32_t n_records;
};

static struct uuid make_id(int i)
{
	return (struct uuid){ { (uint8_t)(i + 1) } };
}

/* Deletes the topic if it exists; otherwise creates it, unless the name is taken. */
static void toggle_topic(struct model *m, int i, const char *name)
{
	Weir__MetadataRecord r = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRemoveRecord removal = WEIR__TOPIC_REMOVE_RECORD__INIT;
	Weir__TopicRecord topic = WEIR__TOPIC_RECORD__INIT;
	struct uuid id = make_id(i);

	removal.id = topic.id = uuid_bytes(&id);
	topic.name = (char *)(uintptr_t)name;
	if (image_topic_by_id(m->image, id)) {
		r.body_case = WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE;
		r.topic_remove = &removal;
	} else if (!image_topic_named(m->image, str_of(name))) {
		r.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
		r.topic = &topic;
	} else {
		return;
	}
	EXPECT_OK(image_apply(m->image, &r));
}

static bool is_pending(void *arg, struct str key, int32_t partition)
{
	return ((struct model *)arg)->is_pending && str_eq(key, STR("a")) && partition == 0;
}

static void take_record(void *arg, struct str key, int32_t partition, const struct offset_entry *e)
{
	struct model *m = arg;
	int32_t i = m->n_records++;

	ASSERT(i <= RECORDS_MAX && key.n <= sizeof(m->records[i].key));
	EXPECT(e || !is_pending(m, key, partition));
	memcpy(m->records[i].key, key.at, key.n);
	m->records[i].n_key = key.n;
	m->records[i].partition = partition;
	m->records[i].is_tombstone = !e;
	if (e)
		m->records[i].entry = *e;
	m->records[i].entry.is_id_assumed = false;
}

/* Before every round: an offset is right or announced as returning, and never of another id. */
static void check_offsets(const struct model *m, bool has_returning)
{
	for (int i = 0; i < IDS; i++)
		for (int p = 0; p < PARTITIONS; p++) {
			const struct image_topic *t = image_topic_by_id(m->image, make_id(i));
			const struct offset_entry *e = offsets_of_topic(&m->offsets, t, p);

			if (t && (e || !has_returning))
				EXPECT_EQ(e ? e->offset : -1, m->committed[i][p]);
		}
}

static void rekey_all(struct model *m)
{
	const struct offsets_rekey how = { m->image, 0, RECORDS_MAX, is_pending, take_record, m };
	struct offsets_round round = { .n_records = 1 };

	for (int n = 0; n < ROUNDS_MAX && round.n_records > 0; n++) {
		m->n_records = 0;
		round = offsets_rekey(&m->offsets, &how);
		EXPECT_EQ(round.n_records, m->n_records);
		check_offsets(m, round.has_returning);
		for (int32_t i = 0; i < m->n_records; i++) {
			struct str key = { m->records[i].key, m->records[i].n_key };

			if (m->records[i].is_tombstone)
				offsets_remove(&m->offsets, key, m->records[i].partition);
			else
				offsets_put(&m->offsets, key, m->records[i].partition,
					    &m->records[i].entry);
		}
	}
	EXPECT_EQ(round.n_records, 0);
	EXPECT(!round.has_returning);
}

/* A coordinator that ignores ids would find only the right offsets, too. */
static void check_names(const struct model *m)
{
	for (int n = 0; n < NAMES; n++)
		for (int p = 0; p < PARTITIONS; p++) {
			const struct image_topic *t = image_topic_named(m->image, str_of(names[n]));
			const struct offset_entry *e =
				offsets_find(&m->offsets, str_of(names[n]), p);

			EXPECT(e == offsets_of_topic(&m->offsets, t, p));
			EXPECT(!e || !e->is_id_assumed);
		}
}

TEST(offsets_follow_their_topic_id_through_any_names)
{
	struct model m = { .image = image_new() };
	struct prng prng;

	prng_seed(&prng, 24);
	offsets_init(&m.offsets, 24);
	memset(m.committed, 0xff, sizeof(m.committed));
	for (int step = 0; step < STEPS; step++) {
		int i = (int)prng_below(&prng, IDS), p = (int)prng_below(&prng, PARTITIONS);
		const struct image_topic *t = image_topic_by_id(m.image, make_id(i));

		if (t) {
			m.committed[i][p] = step;
			offsets_put(&m.offsets, t->name, p,
				    &(struct offset_entry){ .offset = step,
							    .topic_id = t->id,
							    .is_id_assumed = step % 7 == 0 });
		}
		for (uint64_t n = prng_below(&prng, 6); n > 0; n--) {
			i = (int)prng_below(&prng, IDS);
			toggle_topic(&m, i, names[prng_below(&prng, NAMES)]);
		}
		m.is_pending = prng_chance(&prng, 1, 3);
		rekey_all(&m);
		m.is_pending = false;
		rekey_all(&m);
		check_names(&m);
	}
	offsets_fini(&m.offsets);
	image_put(m.image);
}
