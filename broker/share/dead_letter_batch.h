/* dead_letter_batch.h - builds one record batch of dead letters.
 *
 * A dead letter has headers that name its record, group and cause.  A copy also has the record's
 * key, value and headers, which come first; those of an earlier dead letter are left out. */
#pragma once
#include "broker/share/dead_letters.h"
#include "common/wire/batch.h"
#include "common/wire/codec.h"

struct dead_letter {
	struct str topic, group;
	int32_t partition;
	int64_t offset;
	int16_t delivery_count;
	enum dead_letter_cause cause;
	const struct record *original; /* NULL: it is no copy */
	int codec;                     /* of the original's batch */
	const char *omitted;           /* why it is no copy although the group wants one; or NULL */
};

struct dead_letter_batch {
	/* The caller sets these after dead_letter_batch_init. */
	int64_t now_ms;
	size_t bytes_max; /* the first dead letter may exceed it */
	int32_t letters_max;
	bool needs_keys; /* the topic is compacted */

	int32_t n_letters;
	bool has_copy;
	int codec;
	struct batch_builder builder;
	struct codec_buf bytes, headers, key;
};

void dead_letter_batch_init(struct dead_letter_batch *);
void dead_letter_batch_fini(struct dead_letter_batch *);
/* False: the batch is full.  An empty one takes any dead letter whose original is within
 * DEAD_LETTER_COPY_BYTES_MAX. */
must_check bool dead_letter_batch_add(struct dead_letter_batch *, const struct dead_letter *);
#define DEAD_LETTER_COPY_BYTES_MAX ((size_t)64 << 20)
/* Returns the bytes of a batch that is not empty.  If it exceeds bytes_max, it is compressed as
 * the original was. */
struct str dead_letter_batch_finish(struct dead_letter_batch *);
