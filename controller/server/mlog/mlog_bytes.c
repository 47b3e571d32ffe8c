/* mlog_bytes.c - the metadata log's entries and the names of its files, as mlog_disk.h has them. */
#include <stdlib.h>

#include "common/base/arena_pb.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/text.h"
#include "controller/server/mlog/mlog_disk.h"

#define VERSION 1
#define VERSION_TIERED 2
#define DIGITS 20 /* of an offset in a name */

static const char magics[2][9] = { "weirmlog", "weirsnap" };
static const char *const suffixes[2] = { ".log", ".snapshot" };

void mlog_put_header(uint8_t to[MLOG_HEADER], enum mlog_file_kind kind, int64_t base)
{
	memcpy(to, magics[kind], 8);
	store_be32(to + 8, VERSION);
	store_be64(to + 12, (uint64_t)base);
	store_be32(to + 20, crc32c(0, to, 20));
}

void mlog_put_tiered_header(uint8_t to[MLOG_HEADER], int64_t base)
{
	mlog_put_header(to, MLOG_SNAPSHOT, base);
	store_be32(to + 8, VERSION_TIERED);
	store_be32(to + 20, crc32c(0, to, 20));
}

bool mlog_is_header(const uint8_t *at, size_t n, enum mlog_file_kind kind, int64_t base)
{
	return n >= MLOG_HEADER && memcmp(at, magics[kind], 8) == 0 &&
	       (load_be32(at + 8) == VERSION ||
		(load_be32(at + 8) == VERSION_TIERED && kind == MLOG_SNAPSHOT)) &&
	       (int64_t)load_be64(at + 12) == base && load_be32(at + 20) == crc32c(0, at, 20);
}

void mlog_put_entry(uint8_t *to, const struct mlog_head *h)
{
	store_be32(to, h->size);
	store_be64(to + 8, (uint64_t)h->offset);
	store_be64(to + 16, (uint64_t)h->epoch);
	store_be64(to + 24, (uint64_t)h->durable);
	store_be32(to + 32, h->left);
	store_be32(to + 4, crc32c(0, to + 8, MLOG_ENTRY - 8 + h->size));
}

void mlog_peek_entry(const uint8_t *at, struct mlog_head *h)
{
	h->size = load_be32(at);
	h->offset = (int64_t)load_be64(at + 8);
	h->epoch = (int64_t)load_be64(at + 16);
	h->durable = (int64_t)load_be64(at + 24);
	h->left = load_be32(at + 32);
}

bool mlog_get_entry(const uint8_t *at, size_t n, struct mlog_head *h)
{
	if (n < MLOG_ENTRY)
		return false;
	mlog_peek_entry(at, h);
	if (h->size > MLOG_RECORD_MAX || h->size > n - MLOG_ENTRY)
		return false;
	return load_be32(at + 4) == crc32c(0, at + 8, MLOG_ENTRY - 8 + h->size);
}

void mlog_path(const char *dir, enum mlog_file_kind kind, int64_t base, char *out, size_t cap)
{
	struct text t;

	text_init(&t, out, cap);
	text_printf(&t, "%s/%0*lld%s", dir, DIGITS, (long long)base, suffixes[kind]);
	ASSERT(!t.cut);
}

bool mlog_name(const char *name, enum mlog_file_kind *kind, int64_t *base)
{
	char *end;

	*base = strtoll(name, &end, 10);
	*kind = strcmp(end, suffixes[MLOG_LOG]) == 0 ? MLOG_LOG : MLOG_SNAPSHOT;
	return end == name + DIGITS && *base >= 0 && strcmp(end, suffixes[*kind]) == 0;
}

Weir__MetadataRecord *mlog_unpack(struct arena *a, const uint8_t *at, size_t n)
{
	ProtobufCAllocator take = arena_pb(a);

	return weir__metadata_record__unpack(&take, n, at);
}

/* Whole batches, and exactly the records [from, end)? */
enum err mlog_check_raw(const uint8_t *at, size_t n, int64_t from, int64_t end)
{
	struct mlog_head h = { .left = 0 };

	for (; n > 0; from++) {
		if (!mlog_get_entry(at, n, &h) || h.offset != from)
			return ERR_CORRUPT;
		at += MLOG_ENTRY + h.size;
		n -= MLOG_ENTRY + h.size;
	}
	return from == end && h.left == 0 ? ERR_OK : ERR_CORRUPT;
}

void mlog_incoming_path(const char *dir, char *out, size_t cap)
{
	struct text t;

	text_init(&t, out, cap);
	text_printf(&t, "%s/incoming.snapshot.tmp", dir);
	ASSERT(!t.cut);
}
