/* trash_manifest_fuzz.c - arbitrary bytes as the manifest of a trash entry, with a wrong and with
 * the right checksum: what is accepted can be written again, listed and planned. */
#include "broker/shard/trash/trash_manifest.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "controller/cli/model/trash/trash_plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void plan_entry(const Weir__TrashEntry *entry)
{
	struct trash_copy copy = { 1, entry };
	struct image *image = image_new();
	struct trash_item *items;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	ASSERT(trash_plan_items(&mem, &copy, 1, &items) == 1);
	ASSERT(trash_plan_partition(&mem, items, entry->partition, image).n_holders == 0);
	arena_fini(&mem);
	image_put(image);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	uint8_t *file = mem_alloc(4 + n);
	Weir__TrashEntry *entry, *clone, extended = WEIR__TRASH_ENTRY__INIT;

	if (trash_extension_apply((struct str){ (const char *)bytes, n }, &extended))
		ASSERT(extended.end >= 0 && extended.bytes >= 0);
	trash_manifest_free(trash_manifest_decode(bytes, n));
	store_be32(file, crc32c(0, bytes, n));
	memcpy(file + 4, bytes, n);
	if ((entry = trash_manifest_decode(file, 4 + n))) {
		clone = trash_manifest_clone(entry);
		ASSERT(clone && clone->start == entry->start && clone->start <= clone->end);
		plan_entry(clone);
		trash_manifest_free(clone);
	}
	trash_manifest_free(entry);
	mem_free(file);
	return 0;
}
