/* segment_fuzz.c - opening a log whose files hold arbitrary bytes.
 *
 * Two segments and the first one's indexes are cut out of the input.  Half of the inputs are
 * mended first (magic, offset and CRC where a length looks possible), so that what lies behind the
 * checks is reached.  Whatever is there: opening must end in a log that reads from start to end,
 * takes an append, and opens again, cleanly, as the same log. */
#include "broker/log/check/verify.h"
#include "broker/log/format/checkpoint.h"
#include "broker/log/format/epoch_file.h"
#include "broker/log/log.h"
#include "broker/log/format/meta_properties.h"
#include "broker/log/format/producer_file.h"
#include "broker/log/txn_checksums.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/log.h"
#include "tests/lib/fakefiles.h"

#define DIR_PATH "/d/t-0"
enum { SECOND_BASE = 5, CRC_FROM = 21 };

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n);

static void swallow(void *arg, const char *line, size_t n)
{
	(void)arg;
	(void)line;
	(void)n;
}

static void mend(uint8_t *at, size_t n, int64_t base)
{
	while (n >= BATCH_HEADER_BYTES) {
		size_t size = BATCH_HEADER_BYTES + at[11] % 64;
		uint32_t delta = at[26] % 4;

		if (size > n)
			return;
		store_be64(at, (uint64_t)base);
		store_be32(at + 8, (uint32_t)(size - BATCH_OVERHEAD));
		store_be32(at + 12, 0);
		at[16] = 2;
		store_be32(at + 23, delta);
		store_be32(at + 57, 1);
		store_be32(at + 17, crc32c(0, at + CRC_FROM, size - CRC_FROM));
		base += delta + 1;
		at += size;
		n -= size;
	}
}

static void read_through(struct plog *l)
{
	int64_t at = plog_start(l);

	while (at < plog_end(l)) {
		struct plog_read out;
		enum err e = plog_read(l, at, INT64_MAX, 100, true, &out);

		ASSERT(e == ERR_OK || e == ERR_CORRUPT);
		if (e != ERR_OK || out.n == 0)
			return;
		ASSERT(out.next_offset > at);
		file_put(out.file);
		at = out.next_offset;
	}
}

static void append_one(struct plog *l)
{
	uint8_t bytes[128];
	struct batch_builder builder;
	struct plog_batch in = { bytes, bytes + BATCH_HEADER_BYTES, { 0 } };
	struct record record = { .timestamp_ms = 5, .value = STR("v") };
	struct plog_appended out;
	size_t n;

	batch_builder_init(&builder, bytes, sizeof(bytes));
	builder.head.base_offset = plog_end(l);
	if (!batch_builder_add(&builder, &record))
		return;
	n = batch_builder_finish(&builder);
	if (batch_view(&in.view, bytes, (int64_t)n) == BATCH_OK)
		ASSERT(plog_append(l, &in, 1, 1, &out) == ERR_OK);
}

static void open_twice(struct fakefs *fs, const struct plog_options *first)
{
	struct plog_options o = *first;
	struct plog_recovery rec;
	struct plog_time time;
	struct plog *l;
	int64_t end;
	enum err e;

	if (plog_open(&fs->env, &o, &l, &rec) != ERR_OK)
		return;
	read_through(l);
	(void)!plog_find_time(l, 3, plog_end(l), &time);
	append_one(l);
	end = plog_end(l);
	if (plog_close(l) != ERR_OK)
		return;
	o.clean = true;
	ASSERT(plog_open(&fs->env, &o, &l, &rec) == ERR_OK);
	ASSERT(plog_end(l) == end);
	read_through(l);
	e = plog_truncate(l, end / 2);
	ASSERT(e == ERR_OK || e == ERR_CORRUPT || plog_failed(l));
	if (plog_close(l) != ERR_OK)
		return;
}

/* With a valid checksum, so that the entries are reached. */
static void read_abort_checksums(struct fakefs *fs, const uint8_t *at, size_t n)
{
	uint8_t *sealed = mem_alloc(n + 4);
	struct txn_checksums all;
	struct plog_names names;

	memcpy(sealed, at, n);
	store_be32(sealed + n, crc32c(0, at, n));
	fakefs_put(fs, DIR_PATH "/" TXN_CHECKSUMS_FILE, sealed, (int64_t)n + 4);
	ASSERT(plog_names_read(&fs->env, DIR_PATH, &names) == ERR_OK);
	if (txn_checksums_read(&fs->env, DIR_PATH, &names, &all) == ERR_OK)
		mem_free(all.v);
	plog_names_free(&names);
	mem_free(sealed);
}

/* The other parsers of the directory see the same bytes. */
static void small_files(struct fakefs *fs, const uint8_t *at, size_t n)
{
	struct producer_row *producers;
	struct meta_properties meta;
	struct epoch_entry *epochs;
	struct checkpoint c;
	int32_t rows;

	fakefs_put(fs, DIR_PATH "/f", at, (int64_t)n);
	fakefs_put(fs, DIR_PATH "/" EPOCH_FILE, at, (int64_t)n);
	fakefs_put(fs, DIR_PATH "/meta.properties", at, (int64_t)n);
	fakefs_put(fs, DIR_PATH "/00000000000000000003.snapshot", at, (int64_t)n);
	if (checkpoint_read(&fs->env, DIR_PATH, "f", &c) == ERR_OK)
		checkpoint_fini(&c);
	if (epoch_file_read(&fs->env, DIR_PATH, &epochs, &rows) == ERR_OK)
		mem_free(epochs);
	if (producer_file_read(&fs->env, DIR_PATH, 3, &producers, &rows) == ERR_OK)
		mem_free(producers);
	(void)!meta_properties_read(&fs->env, DIR_PATH, &meta);
	read_abort_checksums(fs, at, n);
}

static void ignore_fault(void *arg, const char *path, int64_t at, const char *what)
{
	(void)arg, (void)path, (void)at, (void)what;
}

/* As `weir log verify` does; before the opening, which repairs the files. */
static void verify_files(struct fakefs *fs, bool was_closed)
{
	struct verify v = { .env = &fs->env, .fault = ignore_fault };

	verify_log(&v, &(struct verify_log){ .dir = DIR_PATH, .was_closed = was_closed });
	ASSERT(v.segments == 2);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t n)
{
	struct plog_options o = { .dir = DIR_PATH };
	size_t part = n / 4;
	struct fakefs fs;
	uint8_t *copy;

	if (n < 4)
		return 0;
	log_set_sink(swallow, NULL);
	o.config = (struct plog_config){ .segment_bytes = 1000,
					 .segment_ms = INT64_MAX,
					 .segment_index_bytes = 4096,
					 .flush_ms = INT64_MAX,
					 .retention_ms = -1,
					 .retention_bytes = -1 };
	o.clean = at[0] & 1;
	o.config.compacted = at[0] & 4;
	o.recovery_point = at[1];
	o.start_offset = at[2] % 16;
	fakefs_init(&fs, 1);
	copy = mem_alloc(n);
	memcpy(copy, at, n);
	if (at[0] & 2) {
		mend(copy, 2 * part, 0);
		mend(copy + 2 * part, part, SECOND_BASE);
	}
	fakefs_put(&fs, DIR_PATH "/00000000000000000000.log", copy, (int64_t)(2 * part));
	fakefs_put(&fs, DIR_PATH "/00000000000000000005.log", copy + 2 * part, (int64_t)part);
	fakefs_put(&fs, DIR_PATH "/00000000000000000000.index", copy + 3 * part, (int64_t)part / 2);
	fakefs_put(&fs, DIR_PATH "/00000000000000000000.timeindex", copy + 3 * part + part / 2,
		   (int64_t)part / 2);
	if (at[0] & 8)
		fakefs_put(&fs, DIR_PATH "/00000000000000000005.log.swap", copy, (int64_t)part);
	verify_files(&fs, o.clean);
	open_twice(&fs, &o);
	small_files(&fs, at, n);
	mem_free(copy);
	fakefs_fini(&fs);
	return 0;
}
