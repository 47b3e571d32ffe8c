/* tier_index_fuzz.c - arbitrary bytes as an index, as they are and within a valid frame: the chunks
 * of an accepted one cover its offsets and bytes without a gap. */
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/tier/object.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_index(struct arena *mem, const uint8_t *bytes, size_t n)
{
	static const struct tier_object object = { .cluster_id = "c", .id = 2 };
	char buffer[STORE_WHY_BYTES];
	Weir__TierIndex *index;
	struct text why;

	text_init(&why, buffer, sizeof(buffer));
	if (tier_decode_index((struct str){ (const char *)bytes, n }, &object, mem, &index, &why)) {
		ASSERT(strstr(buffer, "/0/0000000000000002.index"));
		return;
	}
	const Weir__TierRecords *r = index->records;
	int32_t place = 0;

	for (int64_t at = 0, offset = r ? r->base_offset : 0; r && offset < r->end;) {
		struct tier_chunk chunk = tier_get_chunk(r, place++);

		ASSERT(chunk.base == offset && chunk.end > offset && chunk.end <= r->end);
		ASSERT(chunk.range.at == at && chunk.range.bytes > 0);
		at += chunk.range.bytes;
		offset = chunk.end;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	static const uint8_t header[] = { 'W', 'E', 'I', 'R', 'T', 'I', 'E', 'R', 0, 0, 0, 1 };
	size_t crc_at = sizeof(header) + n;
	struct arena mem;

	arena_init(&mem, (size_t)1 << 30);
	uint8_t *framed = arena_must(&mem, crc_at + 4);

	memcpy(framed, header, sizeof(header));
	if (n > 0)
		memcpy(framed + sizeof(header), bytes, n);
	store_be32(framed + crc_at, crc32c(0, framed, crc_at));
	check_index(&mem, bytes, n);
	check_index(&mem, framed, crc_at + 4);
	arena_fini(&mem);
	return 0;
}
