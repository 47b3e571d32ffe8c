#include "controller/cli/backup/backup_manifest.h"
#include "tests/lib/test.h"

struct sample {
	struct arena mem;
	Weir__BackupManifest manifest;
	Weir__BackupTopic topic;
	Weir__BackupPartition partition;
	Weir__BackupFile file;
	Weir__BackupBatch last;
	Weir__BackupCommit commit;
	uint8_t id[16];
};

static void make_sample(struct sample *s)
{
	*s = (struct sample){ .manifest = WEIR__BACKUP_MANIFEST__INIT,
			      .topic = WEIR__BACKUP_TOPIC__INIT,
			      .partition = WEIR__BACKUP_PARTITION__INIT,
			      .file = WEIR__BACKUP_FILE__INIT,
			      .last = WEIR__BACKUP_BATCH__INIT,
			      .commit = WEIR__BACKUP_COMMIT__INIT };
	arena_init(&s->mem, 1 << 24);
	s->manifest.cluster_id = "cluster";
	s->manifest.generation = s->file.generation = s->topic.replication_factor = 1;
	s->topic.name = "orders";
	s->topic.id = (ProtobufCBinaryData){ sizeof(s->id), s->id };
	s->partition.end_offset = s->file.end_offset = 10;
	s->partition.last = &s->last;
	s->file.bytes = 100;
	BACKUP_PUSH(&s->mem, s->partition.files, s->partition.n_files, &s->file);
	BACKUP_PUSH(&s->mem, s->topic.partitions, s->topic.n_partitions, &s->partition);
	BACKUP_PUSH(&s->mem, s->topic.commits, s->topic.n_commits, &s->commit);
	BACKUP_PUSH(&s->mem, s->manifest.topics, s->manifest.n_topics, &s->topic);
}

TEST(every_flipped_bit_and_every_truncation_is_refused)
{
	Weir__BackupManifest *m;
	struct sample s;
	struct str bytes;
	uint8_t *at;

	make_sample(&s);
	bytes = backup_manifest_pack(&s.mem, &s.manifest);
	at = (uint8_t *)(uintptr_t)bytes.at;
	for (size_t bit = 0; bit < 8 * bytes.n; bit++) {
		at[bit / 8] ^= (uint8_t)(1 << bit % 8);
		EXPECT(backup_manifest_parse(&s.mem, bytes, &m) != NULL);
		at[bit / 8] ^= (uint8_t)(1 << bit % 8);
		EXPECT(backup_manifest_parse(&s.mem, (struct str){ bytes.at, bit / 8 }, &m) !=
		       NULL);
	}
	if (EXPECT(!backup_manifest_parse(&s.mem, bytes, &m)))
		EXPECT_EQ(backup_topic_bytes(backup_topic_named(m, "orders")), 100);
	arena_fini(&s.mem);
}

TEST(an_inconsistent_manifest_is_refused_despite_its_checksum)
{
	for (int fault = 0; fault < 8; fault++) {
		Weir__BackupManifest *m;
		struct sample s;

		make_sample(&s);
		switch (fault) {
		case 0: s.topic.name = "../../outside"; break;
		case 1: s.commit.partition = 1; break;
		case 2: s.partition.last = NULL; break;
		case 3: s.partition.start_offset = 11; break;
		case 4: s.file.end_offset = 9; break;
		case 5: s.file.generation = 2; break;
		case 6: s.topic.id.len = 15; break;
		default: BACKUP_PUSH(&s.mem, s.manifest.topics, s.manifest.n_topics, &s.topic);
		}
		EXPECT(backup_manifest_parse(&s.mem, backup_manifest_pack(&s.mem, &s.manifest),
					     &m));
		arena_fini(&s.mem);
	}
}

TEST(a_catalog_needs_ascending_generations_and_all_its_bytes)
{
	Weir__BackupGeneration first = WEIR__BACKUP_GENERATION__INIT, second = first;
	Weir__BackupCatalog catalog = WEIR__BACKUP_CATALOG__INIT, *parsed = NULL;
	struct arena mem;
	struct str bytes;

	arena_init(&mem, 1 << 20);
	EXPECT(backup_catalog_parse(&mem, backup_catalog_pack(&mem, &catalog), &parsed));
	catalog.generations = (Weir__BackupGeneration *[]){ &first, &second };
	catalog.n_generations = 2;
	first.number = second.number = 3;
	EXPECT(backup_catalog_parse(&mem, backup_catalog_pack(&mem, &catalog), &parsed));
	second.number = 7;
	bytes = backup_catalog_pack(&mem, &catalog);
	EXPECT(!backup_catalog_parse(&mem, bytes, &parsed) && parsed->generations[1]->number == 7);
	while (bytes.n-- > 0)
		EXPECT(backup_catalog_parse(&mem, bytes, &parsed));
	arena_fini(&mem);
}
