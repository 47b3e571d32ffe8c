#include "common/meta/topic_diff.h"

#include <stdio.h>

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define NAMES 2000
#define NAME_MAX_BYTES 16

static struct str write_name(char out[static NAME_MAX_BYTES], int32_t number)
{
	return (struct str){ out, (size_t)snprintf(out, NAME_MAX_BYTES, "t%06d", number) };
}

static const struct image_topic *find_topic(const struct image *im, int32_t number)
{
	char name[NAME_MAX_BYTES];

	return image_topic_named(im, write_name(name, number));
}

static void set_partition(struct image *im, struct uuid id, int32_t number)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__PartitionRecord r = WEIR__PARTITION_RECORD__INIT;
	int32_t broker = 1;

	r.topic_id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
	r.partition = number;
	r.replicas = r.isr = &broker;
	r.n_replicas = r.n_isr = 1;
	m.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
	m.partition = &r;
	EXPECT_OK(image_apply(im, &m));
}

static void create_topic(struct image *im, int32_t number, struct prng *prng)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord r = WEIR__TOPIC_RECORD__INIT;
	char name[NAME_MAX_BYTES];
	struct uuid id;

	for (size_t i = 0; i < sizeof(id.b); i++)
		id.b[i] = (uint8_t)prng_below(prng, 256);
	(void)write_name(name, number);
	r.name = name;
	r.id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	m.topic = &r;
	EXPECT_OK(image_apply(im, &m));
}

static void delete_topic(struct image *im, struct uuid id)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRemoveRecord r = WEIR__TOPIC_REMOVE_RECORD__INIT;

	r.id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE;
	m.topic_remove = &r;
	EXPECT_OK(image_apply(im, &m));
}

static void change_any_topic(struct image *im, struct prng *prng)
{
	int32_t number = (int32_t)prng_below(prng, NAMES);
	const struct image_topic *t = find_topic(im, number);
	uint64_t kind = prng_below(prng, 4);

	if (t && kind < 2) {
		set_partition(im, t->id, kind == 0 ? 0 : t->n_partitions);
		return;
	}
	if (t)
		delete_topic(im, t->id);
	if (!t || kind == 2)
		create_topic(im, number, prng);
}

static void expect_change(struct topic_diff *d, const struct image_topic *was,
			  const struct image_topic *is)
{
	EXPECT(topic_diff_next(d) && d->was == was && d->is == is);
}

TEST(the_changes_are_those_that_a_comparison_of_every_name_finds)
{
	struct image *before = image_new();
	struct prng prng;

	prng_seed(&prng, 1);
	for (int round = 0; round < 300 && !test_failed(); round++) {
		struct image *after = image_clone(before);
		struct topic_diff d;

		for (uint64_t n = prng_below(&prng, round % 10 == 0 ? 400 : 6); n > 0; n--)
			change_any_topic(after, &prng);
		d = (struct topic_diff){ .before = before->topics, .after = after->topics };
		for (int32_t i = 0; i < NAMES && !test_failed(); i++) {
			const struct image_topic *was = find_topic(before, i);
			const struct image_topic *is = find_topic(after, i);

			if (was && is && !uuid_eq(was->id, is->id)) {
				expect_change(&d, was, NULL);
				expect_change(&d, NULL, is);
			} else if (was != is) {
				expect_change(&d, was, is);
			}
		}
		EXPECT(!topic_diff_next(&d));
		image_put(before);
		before = after;
	}
	EXPECT(before->n_topics > META_ROWS_FANOUT * META_ROWS_FANOUT);
	image_put(before);
}

TEST(a_change_in_a_large_image_copies_a_few_nodes_and_skips_the_rest)
{
	struct image *before = image_new(), *after;
	int32_t n_steps = 0;
	struct prng prng;
	uint64_t calls;

	prng_seed(&prng, 1);
	for (int32_t i = 0; i < 20000; i++)
		create_topic(before, i, &prng);
	for (int32_t i = 0; i < 20000; i++)
		set_partition(before, find_topic(before, 9000)->id, i);
	calls = mem_calls();
	after = image_clone(before);
	set_partition(after, find_topic(after, 9000)->id, 7000);
	EXPECT(mem_calls() - calls <= 30);
	for (int32_t at = 0; at < after->n_topics; n_steps++)
		at += i32_max(meta_rows_count_shared(before->topics, at, after->topics, at), 1);
	EXPECT(n_steps <= 4 * META_ROWS_FANOUT);
	image_put(before);
	image_put(after);
}
