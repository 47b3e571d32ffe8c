/* txn_checksums.c - see txn_checksums.h. */
#include "broker/log/txn_checksums.h"

#include <stdio.h>

#include "broker/log/format/small_file.h"
#include "broker/log/format/txn_index.h"
#include "broker/log/state.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"

#define HEAD_BYTES 2
#define ENTRY_BYTES 28
#define CRC_BYTES 4
#define FILE_MAX ((size_t)1 << 30)
#define NEW_FILE TXN_CHECKSUMS_FILE ".tmp"

static uint32_t compute_crc(const struct txn_checksum *c, const struct aborted_txn *v, int32_t n)
{
	uint8_t row[TXN_INDEX_ROW_BYTES];
	uint32_t crc = 0;

	for (int32_t i = aborted_txn_from(v, n, c->base); i < n && v[i].last_offset < c->end; i++) {
		txn_index_entry(&v[i], row);
		crc = crc32c(crc, row, sizeof(row));
	}
	return crc;
}

struct txn_checksums txn_checksums_compute(const struct plog *l, const struct aborted_txn *v,
					   int32_t n, int64_t upto)
{
	struct txn_checksums all = { 0 };
	int32_t i = l->n > 0 ? aborted_txn_from(v, n, l->v[0].base) : n;

	upto = i64_min(upto, plog_end(l));
	while (i < n && v[i].last_offset < upto) {
		int32_t k = plog_segment_of(l, v[i].last_offset);
		bool is_whole = k + 1 < l->n && l->v[k + 1].base <= upto;
		struct txn_checksum c = { .base = l->v[k].base,
					  .end = is_whole ? l->v[k + 1].base : upto,
					  .bytes = is_whole ? l->v[k].bytes : -1 };

		c.crc = compute_crc(&c, v, n);
		if (!all.v)
			all.v = mem_alloc((size_t)l->n * sizeof(c));
		all.v[all.n++] = c;
		i = aborted_txn_from(v, n, c.end);
	}
	return all;
}

bool txn_checksum_matches(const struct txn_checksum *c, const struct aborted_txn *v, int32_t n)
{
	return compute_crc(c, v, n) == c->crc;
}

/* Both times are compared: a copy is born later too, but keeps its modification time. */
bool txn_checksum_is_outdated(struct env *env, const char *dir, const struct txn_checksum *c)
{
	int64_t written_ns = small_file_read_times(env, dir, TXN_CHECKSUMS_FILE).modified_ns;
	char name[SMALL_PATH_MAX];
	struct file_times t;

	snprintf(name, sizeof(name), "%020lld.txnindex", (long long)c->base);
	t = small_file_read_times(env, dir, name);
	if (!t.modified_ns) {
		snprintf(name, sizeof(name), "%020lld.log", (long long)c->base);
		t = small_file_read_times(env, dir, name);
	}
	return written_ns && t.born_ns > written_ns && t.modified_ns > written_ns;
}

/* By a rename, so that a kill leaves the old file or the new one. */
static enum err replace_file(struct env *env, const char *dir, const uint8_t *at, size_t size)
{
	char from[SMALL_PATH_MAX], to[SMALL_PATH_MAX];
	enum err e = small_file_put(env, dir, NEW_FILE, at, size);

	snprintf(from, sizeof(from), "%s/" NEW_FILE, dir);
	snprintf(to, sizeof(to), "%s/" TXN_CHECKSUMS_FILE, dir);
	return e ? e : env->files->rename(env, from, to);
}

/* After an index was replaced, the same content is written again for its newer time. */
static bool is_file_current(struct env *env, const char *dir, const struct txn_checksums *all,
			    const uint8_t *at, size_t size)
{
	bool is_current = small_file_has_content(env, dir, TXN_CHECKSUMS_FILE, at, size);

	for (int32_t i = 0; is_current && i < all->n; i++)
		is_current = !txn_checksum_is_outdated(env, dir, &all->v[i]);
	return is_current;
}

enum err txn_checksums_write(struct env *env, const char *dir, const struct txn_checksums *all)
{
	size_t size = HEAD_BYTES + (size_t)all->n * ENTRY_BYTES + CRC_BYTES;
	uint8_t *at, *to;
	enum err e;

	if (all->n == 0)
		return small_file_remove(env, dir, TXN_CHECKSUMS_FILE);
	at = mem_alloc(size);
	store_be16(at, 0);
	to = at + HEAD_BYTES;
	for (int32_t i = 0; i < all->n; i++, to += ENTRY_BYTES) {
		store_be64(to, (uint64_t)all->v[i].base);
		store_be64(to + 8, (uint64_t)all->v[i].end);
		store_be64(to + 16, (uint64_t)all->v[i].bytes);
		store_be32(to + 24, all->v[i].crc);
	}
	store_be32(to, crc32c(0, at, size - CRC_BYTES));
	e = is_file_current(env, dir, all, at, size) ? ERR_OK : replace_file(env, dir, at, size);
	mem_free(at);
	return e;
}

static bool fits_segment(const struct txn_checksum *c, const struct plog_names *names)
{
	const struct found *log = plog_names_find(names, c->base, ".log");

	if (!log || c->end <= c->base || plog_names_last(names, ".log", c->end - 1) != log)
		return false;
	return c->bytes < 0 || (c->bytes == log->bytes && plog_names_find(names, c->end, ".log"));
}

static bool lacks_segment(const struct txn_checksum *c, const struct plog_names *names)
{
	return !plog_names_find(names, c->base, ".log") && plog_names_last(names, ".log", c->base);
}

static bool is_intact(const uint8_t *at, size_t size)
{
	return size >= HEAD_BYTES + CRC_BYTES && load_be16(at) == 0 &&
	       (size - HEAD_BYTES - CRC_BYTES) % ENTRY_BYTES == 0 &&
	       load_be32(at + size - CRC_BYTES) == crc32c(0, at, size - CRC_BYTES);
}

static enum err read_matching(struct env *env, const char *dir, const struct plog_names *names,
			      bool (*is_wanted)(const struct txn_checksum *,
						const struct plog_names *),
			      struct txn_checksums *all)
{
	const struct found *snapshot = plog_names_last(names, ".snapshot", INT64_MAX);
	size_t size, n;
	char *bytes;
	enum err e;

	*all = (struct txn_checksums){ 0 };
	if (!names->has_txn_checksums || !snapshot)
		return ERR_OK;
	if ((e = small_file_read(env, dir, TXN_CHECKSUMS_FILE, FILE_MAX, &bytes, &size)))
		return e == ERR_NOT_FOUND || e == ERR_LIMIT ? ERR_OK : e;
	n = is_intact((const uint8_t *)bytes, size) ? size / ENTRY_BYTES : 0;
	all->v = mem_alloc(n * sizeof(*all->v) + 1);
	for (size_t i = 0; i < n; i++) {
		const uint8_t *at = (const uint8_t *)bytes + HEAD_BYTES + i * ENTRY_BYTES;
		struct txn_checksum c = { .base = (int64_t)load_be64(at),
					  .end = (int64_t)load_be64(at + 8),
					  .bytes = (int64_t)load_be64(at + 16),
					  .crc = load_be32(at + 24) };

		if (c.end <= snapshot->base && is_wanted(&c, names))
			all->v[all->n++] = c;
	}
	mem_free(bytes);
	return ERR_OK;
}

enum err txn_checksums_read(struct env *env, const char *dir, const struct plog_names *names,
			    struct txn_checksums *all)
{
	return read_matching(env, dir, names, fits_segment, all);
}

enum err txn_checksums_read_orphans(struct env *env, const char *dir,
				    const struct plog_names *names, struct txn_checksums *all)
{
	return read_matching(env, dir, names, lacks_segment, all);
}
