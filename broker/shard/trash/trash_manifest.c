/* trash_manifest.c - see trash_manifest.h. */
#include "broker/shard/trash/trash_manifest.h"

#include <stdio.h>

#include "broker/log/format/logdir.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"

#define CRC_BYTES 4
#define MANIFEST_BYTES_MAX (4 << 20)

static bool makes_sense(const Weir__TrashEntry *e)
{
	return e->topic_id.len == sizeof(struct uuid) && e->partition >= 0 && e->partitions >= 0 &&
	       e->start >= 0 && e->start <= e->end && e->epoch >= 0 && e->keep_ms >= 0 &&
	       e->keep_ms <= INT64_MAX / 4;
}

Weir__TrashEntry *trash_manifest_decode(const uint8_t *at, size_t n)
{
	Weir__TrashEntry *e;

	if (n < CRC_BYTES || load_be32(at) != crc32c(0, at + CRC_BYTES, n - CRC_BYTES))
		return NULL;
	e = weir__trash_entry__unpack(NULL, n - CRC_BYTES, at + CRC_BYTES);
	if (e && makes_sense(e))
		return e;
	trash_manifest_free(e);
	return NULL;
}

uint8_t *trash_manifest_encode(const Weir__TrashEntry *e, size_t *n)
{
	uint8_t *at = mem_alloc(CRC_BYTES + weir__trash_entry__get_packed_size(e));

	*n = CRC_BYTES + weir__trash_entry__pack(e, at + CRC_BYTES);
	store_be32(at, crc32c(0, at + CRC_BYTES, *n - CRC_BYTES));
	return at;
}

Weir__TrashEntry *trash_manifest_clone(const Weir__TrashEntry *e)
{
	size_t n;
	uint8_t *at = trash_manifest_encode(e, &n);
	Weir__TrashEntry *clone = trash_manifest_decode(at, n);

	mem_free(at);
	return clone;
}

void trash_manifest_free(Weir__TrashEntry *e)
{
	if (e)
		weir__trash_entry__free_unpacked(e, NULL);
}

bool trash_entry_is_trim(const Weir__TrashEntry *e)
{
	return e->reason == WEIR__TRASH_REASON__TRASH_TRIMMED ||
	       e->reason == WEIR__TRASH_REASON__TRASH_LEADER_LOG_START;
}

void trash_extension_format(char name[TRASH_EXTENSION_MAX], int64_t end, int64_t bytes)
{
	snprintf(name, TRASH_EXTENSION_MAX, "extended-%lld-%lld", (long long)end, (long long)bytes);
}

bool trash_extension_apply(struct str name, Weir__TrashEntry *e)
{
	int64_t end, bytes;
	struct str word;

	if (!str_cut(&name, '-', &word) || !str_eq(word, STR("extended")) ||
	    !str_cut(&name, '-', &word) || parse_i64(word, &end) || parse_i64(name, &bytes) ||
	    end < e->end || bytes < 0)
		return false;
	e->end = end;
	e->high_watermark = i64_max(e->high_watermark, end);
	e->bytes = bytes;
	return true;
}

enum err trash_manifest_read(struct env *env, const char *dir, Weir__TrashEntry **out)
{
	char *at;
	size_t n;
	enum err e = small_file_read(env, dir, LOGDIR_MANIFEST, MANIFEST_BYTES_MAX, &at, &n);

	*out = e ? NULL : trash_manifest_decode((const uint8_t *)at, n);
	mem_free(at);
	return e == ERR_LIMIT || (!e && !*out) ? ERR_NOT_FOUND : e;
}

enum err trash_manifest_write(struct env *env, const char *dir, const Weir__TrashEntry *entry,
			      bool is_synced)
{
	size_t n;
	uint8_t *at = trash_manifest_encode(entry, &n);
	enum err e = is_synced ? small_file_write(env, dir, LOGDIR_MANIFEST, at, n)
			       : small_file_put(env, dir, LOGDIR_MANIFEST, at, n);

	mem_free(at);
	return e;
}
