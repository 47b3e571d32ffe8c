#include "tests/unit/log/compactkit.h"

#include "common/wire/codec.h"
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#define BATCH_BYTES_MAX 4096

void ck_init(struct ck *c, uint64_t seed)
{
	*c = (struct ck){ .map_bytes = 1 << 20, .slice_bytes = 1 << 20, .retention_ms = 1000 };
	kit_init(&c->kit, seed);
	c->kit.o.config.compacted = true;
	c->kit.o.config.segment_bytes = 1500;
}

void ck_fini(struct ck *c)
{
	kit_fini(&c->kit);
	mem_free(c->v);
}

static void remember(struct ck *c, const struct ck_record *r)
{
	if (c->n == c->cap) {
		c->cap = c->cap ? 2 * c->cap : 256;
		c->v = mem_grow(c->v, (size_t)c->cap * sizeof(*c->v));
	}
	c->v[c->n++] = *r;
}

/* "k7" and "v7-123": whose value it is can be read. */
static struct str key_text(char to[32], int key)
{
	return (struct str){ to, (size_t)snprintf(to, 32, "k%d", key) };
}

static struct str value_text(char to[32], const struct ck_record *r)
{
	return (struct str){ to, (size_t)snprintf(to, 32, "v%d-%u", r->key, r->value) };
}

static size_t compress(uint8_t *batch, size_t n, int codec)
{
	struct codec_state *codecs = codec_state_new();
	struct codec_buf out;
	struct batch b;

	codec_buf_init(&out, 1 << 20);
	ASSERT(batch_view(&b, batch, (int64_t)n) == BATCH_OK);
	ASSERT(codec_compress(
		       codecs, codec, CODEC_LEVEL_DEFAULT,
		       (struct str){ (char *)batch + BATCH_HEADER_BYTES, n - BATCH_HEADER_BYTES },
		       &out) == ERR_OK);
	b.attributes |= (uint16_t)codec;
	b.size = (int64_t)(BATCH_HEADER_BYTES + out.n);
	batch_seal(batch, &b, out.at, out.n);
	memcpy(batch + BATCH_HEADER_BYTES, out.at, out.n);
	codec_buf_fini(&out);
	codec_state_free(codecs);
	return (size_t)b.size;
}

enum err ck_append(struct ck *c, int records)
{
	int64_t end = plog_end(c->kit.l);
	uint8_t bytes[BATCH_BYTES_MAX];
	struct batch_builder to;
	struct plog_appended done;
	struct plog_batch one;
	int was = c->n;
	size_t n;
	enum err e;

	c->kit.now_ms += 10;
	batch_builder_init(&to, bytes, sizeof(bytes));
	to.head.base_offset = end;
	to.head.leader_epoch = 3;
	for (int i = 0; i < records; i++) {
		char key[32], value[32];
		int64_t age_ms = (int64_t)prng_below(&c->kit.prng, 9);
		struct ck_record r = { end + i, c->kit.now_ms - age_ms,
				       (int)prng_below(&c->kit.prng, CK_KEYS), 0 };

		if (!prng_chance(&c->kit.prng, 1, 5))
			r.value = (uint32_t)prng_below(&c->kit.prng, 1000000) + 1;
		remember(c, &r);
		ASSERT(batch_builder_add(&to,
					 &(struct record){ .timestamp_ms = r.timestamp_ms,
							   .key = key_text(key, r.key),
							   .value = r.value ? value_text(value, &r)
									    : (struct str){ 0 } }));
	}
	n = batch_builder_finish(&to);
	n = compress(bytes, n, (int)prng_below(&c->kit.prng, CODECS));
	one = (struct plog_batch){ bytes, bytes + BATCH_HEADER_BYTES, { 0 } };
	ASSERT(batch_view(&one.view, bytes, (int64_t)n) == BATCH_OK);
	e = plog_append(c->kit.l, &one, 1, c->kit.now_ms, &done);
	c->n = e ? was : c->n;
	return e;
}

enum err ck_fill(struct ck *c, int batches)
{
	enum err e = ERR_OK;

	for (int i = 0; i < batches && !e; i++)
		e = ck_append(c, 1 + (int)prng_below(&c->kit.prng, 8));
	return e;
}

static enum err flush(struct ck *c)
{
	struct plog_flush *f = plog_flush_begin(c->kit.l);

	if (!f)
		return ERR_OK;
	plog_flush_work(f);
	return plog_flush_end(c->kit.l, f);
}

static enum err exchange(struct ck *c, struct compaction *round)
{
	struct plog_exchange *x = compaction_exchange(round);
	enum err e = plog_exchange_begin(c->kit.l, x);

	if (e)
		return e;
	plog_exchange_work(x);
	if ((e = plog_exchange_switch(c->kit.l, x)) != ERR_OK)
		return e;
	plog_exchange_work(x);
	if ((e = plog_exchange_end(c->kit.l, x)) == ERR_OK)
		plog_exchange_clear(x);
	return e;
}

enum err ck_compact(struct ck *c)
{
	struct compact_order o = {
		.bounds = { .from = c->cleaned,
			    .most = plog_end(c->kit.l),
			    .now_ms = c->kit.now_ms },
		.delete_retention_ms = c->retention_ms,
		.may_forget = true,
		.map_bytes = c->map_bytes,
		.map_load = 0.9,
		.buffer_bytes = 600,
	};
	enum err e = flush(c);
	struct compaction *round;

	if (e)
		return e;
	if (!(round = compaction_new(c->kit.l, &c->kit.fs.env, &o)))
		return ERR_NOT_FOUND;
	while (round->state == COMPACTION_ON || round->state == COMPACTION_READY)
		if (round->state == COMPACTION_READY)
			compaction_exchanged(round, exchange(c, round));
		else
			compaction_work(round, c->slice_bytes);
	if (round->state == COMPACTION_FAILED)
		e = round->err;
	else
		c->cleaned = round->upto;
	c->counts = round->counts;
	c->is_map_full = round->is_map_full;
	compaction_clear(round);
	compaction_free(round);
	return e;
}

/* ---- what must hold -------------------------------------------------------------------------- */

static const struct ck_record *written(const struct ck *c, int64_t offset)
{
	int lo = 0, hi = c->n;

	while (lo < hi) {
		int mid = lo + (hi - lo) / 2;

		if (c->v[mid].offset < offset)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < c->n && c->v[lo].offset == offset ? &c->v[lo] : NULL;
}

static void check_record(struct ck *c, const struct record *r, int64_t last_of[CK_KEYS])
{
	const struct ck_record *was = written(c, r->offset);
	char value[32];

	if (!EXPECT(was != NULL))
		return;
	EXPECT_EQ(r->timestamp_ms, was->timestamp_ms);
	EXPECT(str_eq(r->key, key_text(value, was->key)));
	EXPECT_EQ(str_null(r->value), was->value == 0);
	if (was->value)
		EXPECT(str_eq(r->value, value_text(value, was)));
	EXPECT(last_of[was->key] < r->offset);
	if (r->offset < c->cleaned && last_of[was->key] >= 0)
		FAIL("k%d is there twice, at %lld and %lld", was->key, (long long)last_of[was->key],
		     (long long)r->offset);
	last_of[was->key] = r->offset;
}

static int read_all(struct ck *c, int64_t last_of[CK_KEYS])
{
	struct codec_state *codecs = codec_state_new();
	struct codec_buf plain;
	int64_t n, next = 0;
	uint8_t *all = kit_read_all(&c->kit, &n), *at = all;
	struct record_walk walk;
	struct record r;
	struct batch b;
	int count = 0;

	codec_buf_init(&plain, 1 << 20);
	for (; at < all + n && !test_failed(); at += b.size) {
		if (!EXPECT(batch_view(&b, at, all + n - at) == BATCH_OK && batch_crc_ok(&b)) ||
		    !EXPECT(b.base_offset >= next))
			break;
		next = batch_last_offset(&b) + 1;
		if (b.n_records == 0)
			continue;
		EXPECT_OK(codec_decompress(codecs, b.attributes & BATCH_CODEC_MASK,
					   (struct str){ (char *)at + BATCH_HEADER_BYTES,
							 (size_t)b.size - BATCH_HEADER_BYTES },
					   &plain));
		record_walk_init(&walk, &b, plain.at, plain.n);
		for (; record_walk_next(&walk, &r); count++)
			check_record(c, &r, last_of);
		EXPECT(!walk.bad);
	}
	codec_buf_fini(&plain);
	codec_state_free(codecs);
	mem_free(all);
	return count;
}

static void forget_all(int64_t last_of[CK_KEYS])
{
	for (int i = 0; i < CK_KEYS; i++)
		last_of[i] = -1;
}

int ck_count(struct ck *c)
{
	int64_t last_of[CK_KEYS];

	forget_all(last_of);
	return read_all(c, last_of);
}

void ck_check(struct ck *c)
{
	int64_t last_of[CK_KEYS], newest[CK_KEYS];

	forget_all(last_of);
	forget_all(newest);
	read_all(c, last_of);
	for (int i = 0; i < c->n; i++)
		newest[c->v[i].key] = i;
	for (int k = 0; k < CK_KEYS; k++) {
		const struct ck_record *r = newest[k] < 0 ? NULL : &c->v[newest[k]];

		if (!r || last_of[k] == r->offset)
			continue;
		/* Only a tombstone may go, and then nothing of its key is left. */
		if (r->value || last_of[k] >= 0 ||
		    c->kit.now_ms - r->timestamp_ms < c->retention_ms)
			FAIL("k%d: the last one is at %lld, %lld was found", k,
			     (long long)r->offset, (long long)last_of[k]);
	}
	EXPECT_EQ(plog_end(c->kit.l), c->n > 0 ? c->v[c->n - 1].offset + 1 : 0);
}
