/* Records of share groups as any log may have them: whatever was replayed, the group goes on.
 *
 * Each is a byte for the type, one for the length of the member's id, and one for that of the
 * value.  The metadata has the topic t0 with the id that the seeds use. */
#include "broker/core/group/share_record.h"
#include "common/base/log.h"
#include "kafka/share_group_describe.h"
#include "tests/lib/heard.h"

static void discard_record(void *arg, int16_t type, const void *key, const struct schema *schema,
			   const void *value)
{
	(void)arg, (void)type, (void)key, (void)schema, (void)value;
}

static struct image *make_image(void)
{
	static uint8_t id[] = { 0xf2, 0x50, 0x08, 0xda, 0xac, 0xf8, 0x4d, 0xe8,
				0xa2, 0xec, 0x35, 0x49, 0x7a, 0x04, 0xaf, 0x04 };
	static int32_t replicas[] = { 1 };
	Weir__MetadataRecord record = WEIR__METADATA_RECORD__INIT;
	Weir__PartitionRecord partition = WEIR__PARTITION_RECORD__INIT;
	Weir__TopicRecord topic = WEIR__TOPIC_RECORD__INIT;
	struct image *image = image_new();

	topic.name = (char[]){ "t0" };
	topic.id = partition.topic_id = (ProtobufCBinaryData){ sizeof(id), id };
	partition.replicas = partition.isr = replicas;
	partition.n_replicas = partition.n_isr = 1;
	record.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	record.topic = &topic;
	ASSERT(!image_apply(image, &record));
	record.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
	record.partition = &partition;
	for (partition.partition = 0; partition.partition < 3; partition.partition++)
		ASSERT(!image_apply(image, &record));
	return image;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct image *image = make_image();
	struct share_group_now now = { .ms = 1, .image = image, .topics = 1, .session_ms = 1000 };
	struct share_group *g = share_group_new(STR("g"), 1);
	struct share_group_describe_response_group described = { 0 };
	struct arena arena;

	log_set_level(LOG_ERROR);
	for (size_t at = 0; at + 3 <= n;) {
		struct str member = { (const char *)data + at + 3, data[at + 1] & 7 };
		size_t length = data[at + 2];

		if (at + 3 + member.n + length > n)
			break;
		(void)!share_group_replay(
			g, (int16_t)(RECORD_SHARE_MEMBER + data[at] % 6), member,
			(struct str){ length ? member.at + member.n : NULL, length });
		at += 3 + member.n + length;
	}
	share_group_finish_replay(g, &now);
	share_group_refresh(g, &now);
	arena_init(&arena, (size_t)1 << 30);
	share_group_describe(g, &arena, &described);
	arena_fini(&arena);
	share_group_mark_all(g);
	share_group_write_changes(g, discard_record, NULL);
	now.ms += now.session_ms;
	share_group_tick(g, &now);
	share_group_refresh(g, &now);
	share_group_write_tombstones(g, discard_record, NULL);
	share_group_free(g);
	image_put(image);
	return 0;
}
