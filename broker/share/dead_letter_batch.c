#include "broker/share/dead_letter_batch.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/base/varint.h"

#define BUFFER_BYTES_MAX (4 * DEAD_LETTER_COPY_BYTES_MAX)
#define HEADER(name) STR("__dlq.errors." name)

void dead_letter_batch_init(struct dead_letter_batch *b)
{
	*b = (struct dead_letter_batch){ 0 };
	codec_buf_init(&b->bytes, BUFFER_BYTES_MAX);
	codec_buf_init(&b->headers, BUFFER_BYTES_MAX);
	codec_buf_init(&b->key, BUFFER_BYTES_MAX);
}

void dead_letter_batch_fini(struct dead_letter_batch *b)
{
	codec_buf_fini(&b->bytes);
	codec_buf_fini(&b->headers);
	codec_buf_fini(&b->key);
}

static void reserve_bytes(struct codec_buf *to, size_t n)
{
	if (!codec_buf_room(to, n))
		UNREACHABLE();
}

static void append_bytes(struct codec_buf *to, const void *at, size_t n)
{
	if (n == 0)
		return;
	reserve_bytes(to, n);
	memcpy(to->at + to->n, at, n);
	to->n += n;
}

static void append_text(struct codec_buf *to, struct str text)
{
	uint8_t length[VARINT_MAX];
	size_t n = varint_put(length, (int32_t)text.n);

	append_bytes(to, length, n);
	append_bytes(to, text.at, text.n);
}

static void add_header(struct codec_buf *to, struct record *r, struct str key, struct str value)
{
	append_text(to, key);
	append_text(to, value);
	r->n_headers++;
	r->headers = to->at;
	r->headers_end = to->at + to->n;
}

static void add_number(struct codec_buf *to, struct record *r, struct str key, int64_t n)
{
	char digits[24];

	(void)snprintf(digits, sizeof(digits), "%lld", (long long)n);
	add_header(to, r, key, str_of(digits));
}

/* A record that was a dead letter before would otherwise grow with every pass. */
static void copy_own_headers(struct codec_buf *to, struct record *r)
{
	struct header_walk walk;
	struct str key, value;

	header_walk_init(&walk, r);
	to->n = 0;
	r->n_headers = 0;
	for (const uint8_t *at = walk.at; header_walk_next(&walk, &key, &value); at = walk.at) {
		if (str_has_prefix(key, HEADER("")))
			continue;
		append_bytes(to, at, (size_t)(walk.at - at));
		r->n_headers++;
	}
}

static void add_headers(struct codec_buf *to, struct record *r, const struct dead_letter *l,
			const char *omitted)
{
	copy_own_headers(to, r);
	add_header(to, r, HEADER("topic"), l->topic);
	add_number(to, r, HEADER("partition"), l->partition);
	add_number(to, r, HEADER("offset"), l->offset);
	add_header(to, r, HEADER("group"), l->group);
	add_number(to, r, HEADER("delivery.count"), l->delivery_count);
	add_header(to, r, HEADER("message"),
		   l->cause == DEAD_LETTER_REJECTED
			   ? STR("A consumer rejected the record.")
			   : STR("The record reached the delivery limit."));
	if (omitted)
		add_header(to, r, HEADER("copy.omitted"), str_of(omitted));
}

/* A compacted topic refuses a record without a key; under this one no other dead letter is lost. */
static struct str make_key(struct codec_buf *to, const struct dead_letter *l)
{
	char rest[320];

	(void)snprintf(rest, sizeof(rest), ":%.*s:%d:%lld", (int)l->topic.n, l->topic.at,
		       l->partition, (long long)l->offset);
	to->n = 0;
	append_bytes(to, l->group.at, l->group.n);
	append_bytes(to, rest, strlen(rest));
	return (struct str){ (const char *)to->at, to->n };
}

bool dead_letter_batch_add(struct dead_letter_batch *b, const struct dead_letter *l)
{
	struct record r = l->original ? *l->original : (struct record){ 0 };
	const char *omitted = l->omitted;

	/* Compaction would delete a letter without a value as a tombstone.  The header keeps the
	 * empty value from being taken for a copy. */
	if (b->needs_keys && !l->original) {
		r.value = STR("");
		omitted = omitted ? omitted : "The group does not copy records.";
	}
	r.timestamp_ms = b->now_ms;
	add_headers(&b->headers, &r, l, omitted);
	if (b->needs_keys && str_null(r.key))
		r.key = make_key(&b->key, l);
	if (b->n_letters > 0 &&
	    (b->n_letters >= b->letters_max || b->bytes.n + record_size_max(&r) > b->bytes_max))
		return false;
	reserve_bytes(&b->bytes, BATCH_HEADER_BYTES + record_size_max(&r));
	if (b->n_letters++ == 0)
		batch_builder_init(&b->builder, b->bytes.at, b->bytes.cap);
	b->builder.at = b->bytes.at;
	b->builder.cap = b->bytes.cap;
	if (!batch_builder_add(&b->builder, &r))
		UNREACHABLE();
	b->bytes.n = b->builder.n;
	b->has_copy |= l->original != NULL;
	b->codec = l->original ? l->codec : CODEC_NONE;
	return true;
}

/* The batch stays as it is if that fails: the topic then decides whether it fits. */
static void compress_batch(struct dead_letter_batch *b)
{
	struct codec_state *codecs = codec_state_new();
	struct codec_buf *packed = &b->headers;
	struct str records = { (const char *)b->bytes.at + BATCH_HEADER_BYTES,
			       b->bytes.n - BATCH_HEADER_BYTES };
	struct batch head;

	if (!codec_compress(codecs, b->codec, CODEC_LEVEL_DEFAULT, records, packed) &&
	    packed->n < records.n &&
	    batch_view(&head, b->bytes.at, (int64_t)b->bytes.n) == BATCH_OK) {
		b->bytes.n = BATCH_HEADER_BYTES;
		append_bytes(&b->bytes, packed->at, packed->n);
		head.attributes |= (uint16_t)b->codec;
		head.size = (int64_t)b->bytes.n;
		batch_seal(b->bytes.at, &head, packed->at, packed->n);
	}
	codec_state_free(codecs);
}

struct str dead_letter_batch_finish(struct dead_letter_batch *b)
{
	b->bytes.n = batch_builder_finish(&b->builder);
	if (b->bytes.n > b->bytes_max && b->codec != CODEC_NONE)
		compress_batch(b);
	codec_buf_trim(&b->headers, 0);
	return (struct str){ (const char *)b->bytes.at, b->bytes.n };
}
