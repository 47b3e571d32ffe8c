/* backup_manifest.c - see backup_manifest.h. */
#include "controller/cli/backup/backup_manifest.h"

#include "common/base/arena_pb.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/meta/topic_names.h"

#define MAGIC "WEIRBAK1"
#define CATALOG_MAGIC "WEIRCAT1"
#define MAGIC_BYTES 8
#define HEAD_BYTES 12
#define FILE_BYTES_MAX ((int64_t)1 << 32)

static struct str pack_message(struct arena *mem, const char *magic, const ProtobufCMessage *m)
{
	size_t n = protobuf_c_message_get_packed_size(m);
	uint8_t *at = arena_must(mem, HEAD_BYTES + n);

	memcpy(at, magic, MAGIC_BYTES);
	protobuf_c_message_pack(m, at + HEAD_BYTES);
	store_be32(at + MAGIC_BYTES, crc32c(0, at + HEAD_BYTES, n));
	return (struct str){ (const char *)at, HEAD_BYTES + n };
}

struct str backup_manifest_pack(struct arena *mem, const Weir__BackupManifest *m)
{
	return pack_message(mem, MAGIC, &m->base);
}

struct str backup_catalog_pack(struct arena *mem, const Weir__BackupCatalog *c)
{
	return pack_message(mem, CATALOG_MAGIC, &c->base);
}

static const char *check_head(struct str bytes, const char *magic)
{
	const uint8_t *at = (const uint8_t *)bytes.at;

	if (bytes.n < HEAD_BYTES || memcmp(at, magic, MAGIC_BYTES) != 0)
		return "not a manifest that this version of weir can read";
	if (load_be32(at + MAGIC_BYTES) != crc32c(0, at + HEAD_BYTES, bytes.n - HEAD_BYTES))
		return "damaged: its checksum does not match";
	return NULL;
}

const char *backup_catalog_parse(struct arena *mem, struct str bytes, Weir__BackupCatalog **out)
{
	const char *problem = check_head(bytes, CATALOG_MAGIC);
	ProtobufCAllocator memory = arena_pb(mem);
	Weir__BackupCatalog *c;

	if (problem)
		return problem;
	c = weir__backup_catalog__unpack(&memory, bytes.n - HEAD_BYTES,
					 (const uint8_t *)bytes.at + HEAD_BYTES);
	if (!c || c->n_generations == 0)
		return "damaged: it cannot be decoded";
	for (size_t i = 0; i < c->n_generations; i++)
		if (c->generations[i]->number <= (i > 0 ? c->generations[i - 1]->number : 0))
			return "damaged: its generations are out of order";
	*out = c;
	return NULL;
}

static bool is_valid_partition(const Weir__BackupPartition *p, int64_t generation)
{
	int64_t next = 0;

	for (size_t i = 0; i < p->n_files; i++) {
		const Weir__BackupFile *f = p->files[i];

		if (f->generation < 1 || f->generation > generation || f->base_offset < next ||
		    f->end_offset <= f->base_offset || f->bytes <= 0 || f->bytes > FILE_BYTES_MAX)
			return false;
		next = f->end_offset;
	}
	if (p->start_offset < 0 || p->start_offset > p->end_offset ||
	    p->end_offset > INT64_MAX - INT32_MAX)
		return false;
	return p->n_files == 0 ? p->start_offset == p->end_offset
			       : p->last && next == p->end_offset;
}

static bool have_values(Weir__Config *const *v, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (!v[i]->value)
			return false;
	return true;
}

static bool are_valid_commits(Weir__BackupCommit *const *v, size_t n, size_t n_partitions)
{
	for (size_t i = 0; i < n; i++)
		if (v[i]->partition < 0 || v[i]->offset < 0 ||
		    (size_t)v[i]->partition >= n_partitions)
			return false;
	return true;
}

static bool is_valid_topic(const Weir__BackupTopic *t, int64_t generation)
{
	if (!topic_name_ok(str_of(t->name)) || t->id.len != sizeof(struct uuid) ||
	    t->replication_factor < 1 || t->n_partitions == 0 ||
	    !have_values(t->configs, t->n_configs) || !have_values(t->inherited, t->n_inherited))
		return false;
	for (size_t i = 0; i < t->n_partitions; i++)
		if (!is_valid_partition(t->partitions[i], generation))
			return false;
	return are_valid_commits(t->commits, t->n_commits, t->n_partitions) &&
	       are_valid_commits(t->share_starts, t->n_share_starts, t->n_partitions);
}

const char *backup_manifest_parse(struct arena *mem, struct str bytes, Weir__BackupManifest **out)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	const char *problem = check_head(bytes, MAGIC);
	ProtobufCAllocator memory = arena_pb(mem);
	Weir__BackupManifest *m;

	if (problem)
		return problem;
	m = weir__backup_manifest__unpack(&memory, bytes.n - HEAD_BYTES, at + HEAD_BYTES);
	if (!m || m->generation < 1 || m->generation > INT32_MAX)
		return "damaged: it cannot be decoded";
	for (size_t i = 0; i < m->n_topics; i++)
		if (!is_valid_topic(m->topics[i], m->generation) ||
		    (i > 0 && strcmp(m->topics[i - 1]->name, m->topics[i]->name) >= 0))
			return "damaged: it describes a topic inconsistently";
	*out = m;
	return NULL;
}

Weir__BackupTopic *backup_topic_named(const Weir__BackupManifest *m, const char *name)
{
	size_t low = 0, high = m ? m->n_topics : 0;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		int order = strcmp(m->topics[middle]->name, name);

		if (order == 0)
			return m->topics[middle];
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return NULL;
}

int64_t backup_partition_bytes(const Weir__BackupPartition *p)
{
	int64_t bytes = 0;

	for (size_t i = 0; i < p->n_files; i++)
		bytes += p->files[i]->bytes;
	return bytes;
}

int64_t backup_topic_bytes(const Weir__BackupTopic *t)
{
	int64_t bytes = 0;

	for (size_t i = 0; i < t->n_partitions; i++)
		bytes += backup_partition_bytes(t->partitions[i]);
	return bytes;
}

int64_t backup_manifest_bytes(const Weir__BackupManifest *m)
{
	int64_t bytes = 0;

	for (size_t i = 0; i < m->n_topics; i++)
		bytes += backup_topic_bytes(m->topics[i]);
	return bytes;
}

/* The capacity is the next power of two, so it need not be stored. */
void *backup_array_grow(struct arena *mem, void *array, size_t n)
{
	void *larger;

	if (n & (n - 1))
		return array;
	larger = arena_must(mem, size_max(2 * n, 1) * sizeof(void *));
	if (n > 0)
		memcpy(larger, array, n * sizeof(void *));
	return larger;
}
