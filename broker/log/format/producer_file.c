/* producer_file.c - producer snapshots; the format is in producer_file.h. */
#include "broker/log/format/producer_file.h"
#include "broker/log/format/small_file.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include <stdio.h>

/* The CRC lies within the head and covers what is behind it. */
#define HEAD_BYTES 10
#define CRC_FROM 6
#define ROW_BYTES 46
#define FILE_MAX ((size_t)1 << 30)
#define NAME_MAX_N 40
#define SUFFIX ".snapshot"

size_t producer_file_size(int32_t n)
{
	return HEAD_BYTES + (size_t)n * ROW_BYTES;
}

static void store_row(uint8_t *at, const struct producer_row *row)
{
	store_be64(at, (uint64_t)row->id);
	store_be16(at + 8, (uint16_t)row->epoch);
	store_be32(at + 10, (uint32_t)row->last_sequence);
	store_be64(at + 14, (uint64_t)row->last_offset);
	store_be32(at + 22, (uint32_t)row->offset_delta);
	store_be64(at + 26, (uint64_t)row->timestamp_ms);
	store_be32(at + 34, (uint32_t)row->coordinator_epoch);
	store_be64(at + 38, (uint64_t)row->txn_first_offset);
}

void producer_file_encode(const struct producer_row *v, int32_t n, uint8_t *at)
{
	store_be16(at, 1);
	store_be32(at + 6, (uint32_t)n);
	for (int32_t i = 0; i < n; i++)
		store_row(at + HEAD_BYTES + (size_t)i * ROW_BYTES, &v[i]);
	store_be32(at + 2, crc32c(0, at + CRC_FROM, producer_file_size(n) - CRC_FROM));
}

static void name_of(char out[NAME_MAX_N], int64_t offset)
{
	snprintf(out, NAME_MAX_N, "%020lld" SUFFIX, (long long)offset);
}

enum err producer_file_write(struct env *env, const char *dir, int64_t offset,
			     const struct producer_row *v, int32_t n)
{
	size_t size = producer_file_size(n);
	uint8_t *at = mem_alloc(size);
	char name[NAME_MAX_N];
	enum err e;

	producer_file_encode(v, n, at);
	name_of(name, offset);
	e = small_file_write(env, dir, name, at, size);
	mem_free(at);
	return e;
}

enum err producer_file_put(struct env *env, const char *dir, int64_t offset,
			   const struct producer_row *v, int32_t n)
{
	size_t size = producer_file_size(n), old_size = 0;
	uint8_t *at = mem_alloc(size);
	char name[NAME_MAX_N], *old;
	enum err e;

	producer_file_encode(v, n, at);
	name_of(name, offset);
	e = small_file_read(env, dir, name, size, &old, &old_size);
	if (e == ERR_NOT_FOUND)
		e = small_file_put(env, dir, name, at, size);
	else if (e || old_size != size || memcmp(old, at, size) != 0)
		e = small_file_write(env, dir, name, at, size);
	mem_free(old);
	mem_free(at);
	return e;
}

enum err producer_file_read(struct env *env, const char *dir, int64_t offset,
			    struct producer_row **v, int32_t *n)
{
	char name[NAME_MAX_N], *at;
	size_t size;
	enum err e;

	*v = NULL;
	*n = 0;
	name_of(name, offset);
	if ((e = small_file_read(env, dir, name, FILE_MAX, &at, &size)) != ERR_OK)
		return e;
	e = producer_file_decode((const uint8_t *)at, size, v, n);
	mem_free(at);
	return e;
}

static enum err remove_one(struct env *env, const char *dir, struct plog_names *names,
			   const struct found *f)
{
	char name[NAME_MAX_N];
	enum err e;

	name_of(name, f->base);
	e = small_file_remove(env, dir, name);
	plog_names_remove(names, f);
	return e;
}

enum err producer_file_newest(struct env *env, const char *dir, struct plog_names *names,
			      int64_t offset, struct producer_row **v, int32_t *n, int64_t *at)
{
	const struct found *f;
	enum err e;

	while ((f = plog_names_last(names, SUFFIX, offset))) {
		*at = f->base;
		if ((e = producer_file_read(env, dir, *at, v, n)) != ERR_CORRUPT)
			return e;
		log_warn("log", "a producer snapshot is corrupt and is dropped", F_Z("dir", dir),
			 F_I64("offset", *at));
		if ((e = remove_one(env, dir, names, f)))
			return e;
	}
	*v = NULL;
	*n = 0;
	*at = -1;
	return ERR_OK;
}

enum err producer_file_drop_above(struct env *env, const char *dir, int64_t offset)
{
	struct plog_names names;
	const struct found *f;
	enum err e = plog_names_read(env, dir, &names);

	while (!e && (f = plog_names_last(&names, SUFFIX, INT64_MAX)) && f->base > offset)
		e = remove_one(env, dir, &names, f);
	plog_names_free(&names);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static void load_row(const uint8_t *at, struct producer_row *row)
{
	row->id = (int64_t)load_be64(at);
	row->epoch = (int16_t)load_be16(at + 8);
	row->last_sequence = (int32_t)load_be32(at + 10);
	row->last_offset = (int64_t)load_be64(at + 14);
	row->offset_delta = (int32_t)load_be32(at + 22);
	row->timestamp_ms = (int64_t)load_be64(at + 26);
	row->coordinator_epoch = (int32_t)load_be32(at + 34);
	row->txn_first_offset = (int64_t)load_be64(at + 38);
}

/* A row of nobody (a negative id) is in no file of ours or Kafka's. */
enum err producer_file_decode(const uint8_t *at, size_t size, struct producer_row **v, int32_t *n)
{
	uint32_t rows;

	*v = NULL;
	*n = 0;
	if (size < HEAD_BYTES || load_be16(at) != 1)
		return ERR_CORRUPT;
	rows = load_be32(at + 6);
	if (rows != (size - HEAD_BYTES) / ROW_BYTES || (size - HEAD_BYTES) % ROW_BYTES != 0)
		return ERR_CORRUPT;
	if (load_be32(at + 2) != crc32c(0, at + CRC_FROM, size - CRC_FROM))
		return ERR_CORRUPT;
	for (uint32_t i = 0; i < rows; i++)
		if ((int64_t)load_be64(at + HEAD_BYTES + (size_t)i * ROW_BYTES) < 0)
			return ERR_CORRUPT;
	*v = mem_alloc(rows * sizeof(**v) + 1);
	*n = (int32_t)rows;
	for (uint32_t i = 0; i < rows; i++)
		load_row(at + HEAD_BYTES + (size_t)i * ROW_BYTES, &(*v)[i]);
	return ERR_OK;
}
