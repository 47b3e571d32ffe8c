/* What a broker knows of a topic, against an older state. */
#include "controller/cli/offline/ahead.h"

#include "tests/lib/test.h"

/* One partition for each leader epoch, on brokers 1 and `second`. */
static struct image *state(uint8_t id, int32_t second, const int32_t *epochs, int32_t n)
{
	struct image *im = image_new();
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord t = WEIR__TOPIC_RECORD__INIT;
	uint8_t bytes[16] = { id };

	t.name = (char[]){ "t" };
	t.id = (ProtobufCBinaryData){ sizeof(bytes), bytes };
	m.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	m.topic = &t;
	EXPECT_OK(image_apply(im, &m));
	for (int32_t i = 0; i < n; i++) {
		Weir__PartitionRecord p = WEIR__PARTITION_RECORD__INIT;

		p.topic_id = t.id;
		p.partition = i;
		p.replicas = p.isr = (int32_t[]){ 1, second };
		p.n_replicas = p.n_isr = 2;
		p.leader = 1;
		p.leader_epoch = epochs[i];
		m.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
		m.partition = &p;
		EXPECT_OK(image_apply(im, &m));
	}
	return im;
}

TEST(newer_is_what_is_missing_moved_or_elected_since)
{
	static const int32_t epochs[] = { 4, 4 }, older[] = { 4, 3 }, newer[] = { 4, 5 };
	struct image *old = state(1, 2, epochs, 2);
	const struct {
		struct image *im;
		bool is_ahead;
	} cases[] = {
		{ state(1, 2, epochs, 2), false }, { state(1, 2, older, 2), false },
		{ state(1, 2, epochs, 1), false }, { state(1, 2, newer, 2), true },
		{ state(1, 3, epochs, 2), true },  { state(9, 2, epochs, 2), true },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		if (topic_is_ahead(image_topic_at(cases[i].im, 0), old) != cases[i].is_ahead)
			FAIL("case %zu", i);
		image_put(cases[i].im);
	}
	image_put(old);
}
