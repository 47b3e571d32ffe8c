/* backup_manifest_fuzz.c - arbitrary bytes as a manifest, as they are and behind a right checksum:
 * an accepted one is safe to build paths from, and survives packing.  Also as a catalog. */
#include "common/base/arena_pb.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "controller/cli/backup/backup_manifest.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_manifest(struct arena *mem, struct str bytes)
{
	ProtobufCAllocator memory = arena_pb(mem);
	Weir__BackupManifest *m, *again;
	struct str packed;

	if (backup_manifest_parse(mem, bytes, &m))
		return;
	for (size_t i = 0; i < m->n_topics; i++) {
		ASSERT(!strchr(m->topics[i]->name, '/') && backup_topic_bytes(m->topics[i]) >= 0);
		ASSERT(backup_topic_named(m, m->topics[i]->name) == m->topics[i]);
	}
	packed = backup_manifest_pack(mem, m);
	/* protobuf-c accepts an overlong tag of field 0, and then rejects its own packing of it. */
	if (!weir__backup_manifest__unpack(&memory, packed.n - 12, (const uint8_t *)packed.at + 12))
		return;
	ASSERT(!backup_manifest_parse(mem, packed, &again));
	ASSERT(again->n_topics == m->n_topics);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	Weir__BackupCatalog *catalog;
	struct arena mem;
	uint8_t *sealed;

	arena_init(&mem, (size_t)1 << 30);
	check_manifest(&mem, (struct str){ (const char *)bytes, n });
	sealed = arena_must(&mem, 12 + n);
	memcpy(sealed, "WEIRBAK1", 8);
	store_be32(sealed + 8, crc32c(0, bytes, n));
	if (n > 0)
		memcpy(sealed + 12, bytes, n);
	check_manifest(&mem, (struct str){ (const char *)sealed, 12 + n });
	memcpy(sealed, "WEIRCAT1", 8);
	if (!backup_catalog_parse(&mem, (struct str){ (const char *)sealed, 12 + n }, &catalog))
		ASSERT(catalog->generations[catalog->n_generations - 1]->number >=
		       (int64_t)catalog->n_generations);
	arena_fini(&mem);
	return 0;
}
