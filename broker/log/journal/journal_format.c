/* journal_format.c - see journal_format.h. */
#include "broker/log/journal/journal_format.h"

#include "broker/log/format/logdir.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"

#define MAGIC 0x574a4c31 /* "WJL1" */
#define CRC_FROM 8

int64_t journal_pad_frame(int64_t n)
{
	return (n + JOURNAL_BLOCK - 1) / JOURNAL_BLOCK * JOURNAL_BLOCK;
}

uint8_t *journal_put_entry(uint8_t *to, const struct journal_entry *e)
{
	ASSERT(e->name.n <= UINT8_MAX);
	memcpy(to, e->id.b, sizeof(e->id.b));
	store_be64(to + 16, (uint64_t)e->base);
	store_be64(to + 24, (uint64_t)e->at);
	store_be32(to + 32, (uint32_t)e->n);
	to[36] = (uint8_t)e->name.n;
	memcpy(to + JOURNAL_ENTRY_HEAD, e->name.at, e->name.n);
	return to + JOURNAL_ENTRY_HEAD + e->name.n;
}

int64_t journal_seal_frame(uint8_t *frame, int64_t n, int64_t lap)
{
	store_be32(frame, MAGIC);
	store_be64(frame + 8, (uint64_t)lap);
	store_be32(frame + 16, (uint32_t)n);
	store_be32(frame + 4, crc32c(0, frame + CRC_FROM, (size_t)(n - CRC_FROM)));
	memset(frame + n, 0, (size_t)(journal_pad_frame(n) - n));
	return journal_pad_frame(n);
}

/* 0: there is no valid frame. */
static int64_t measure_frame(const uint8_t *at, int64_t left)
{
	int64_t n;

	if (left < JOURNAL_FRAME_HEAD || load_be32(at) != MAGIC)
		return 0;
	n = load_be32(at + 16);
	if (n < JOURNAL_FRAME_HEAD || n > i64_min(left, JOURNAL_FRAME_MAX))
		return 0;
	return load_be32(at + 4) == crc32c(0, at + CRC_FROM, (size_t)(n - CRC_FROM)) ? n : 0;
}

/* The name becomes part of a path, which must not lead out of the log directory. */
static bool is_partition_name(struct str name)
{
	struct str topic;
	int32_t partition;

	return logdir_parse(name, &topic, &partition) && !memchr(name.at, '/', name.n) &&
	       !memchr(name.at, '\0', name.n);
}

static bool parse_entry(const uint8_t *at, int64_t left, struct journal_entry *e)
{
	if (left < JOURNAL_ENTRY_HEAD)
		return false;
	memcpy(e->id.b, at, sizeof(e->id.b));
	e->base = (int64_t)load_be64(at + 16);
	e->at = (int64_t)load_be64(at + 24);
	e->n = (int32_t)load_be32(at + 32);
	e->name = (struct str){ (const char *)at + JOURNAL_ENTRY_HEAD, at[36] };
	if (e->base < 0 || e->at < 0 || e->at > INT32_MAX || e->n <= 0 ||
	    JOURNAL_ENTRY_HEAD + (int64_t)e->name.n + e->n > left)
		return false;
	e->bytes = at + JOURNAL_ENTRY_HEAD + e->name.n;
	return is_partition_name(e->name);
}

void journal_parse(const uint8_t *file, int64_t n,
		   void (*each)(void *arg, const struct journal_entry *), void *arg)
{
	for (int64_t at = 0; n - at >= JOURNAL_FRAME_HEAD;) {
		int64_t size = measure_frame(file + at, n - at);
		const uint8_t *next = file + at + JOURNAL_FRAME_HEAD, *end = file + at + size;
		struct journal_entry e;

		for (; parse_entry(next, end - next, &e); next = e.bytes + e.n)
			each(arg, &e);
		at += i64_max(journal_pad_frame(size), JOURNAL_BLOCK);
	}
}

/* A kill may have torn the first frame of the lap that replaces the older half. */
static bool has_lap(const uint8_t *file, int64_t half_bytes, int64_t end, bool is_older)
{
	int64_t lap = 1 + (end - 1) / half_bytes, used = 1 + (end - 1) % half_bytes;
	const uint8_t *half = file + lap % 2 * half_bytes;

	for (int64_t at = 0; at < used;) {
		int64_t size = measure_frame(half + at, half_bytes - at);
		int64_t found =
			load_be32(half + at) == MAGIC ? (int64_t)load_be64(half + at + 8) : 0;

		if (found > lap && (size > 0 || (is_older && at == 0 && found == lap + 2)))
			return true;
		if (size == 0 || found != lap)
			return false;
		at += journal_pad_frame(size);
	}
	return true;
}

bool journal_has_frames(const uint8_t *file, int64_t n, const int64_t ends[2])
{
	int64_t half_bytes = n / 2 / JOURNAL_BLOCK * JOURNAL_BLOCK;

	for (int i = 0; i < 2; i++)
		if (ends[i] > 0 &&
		    (half_bytes == 0 || !has_lap(file, half_bytes, ends[i], ends[i] < ends[1 - i])))
			return false;
	return true;
}
