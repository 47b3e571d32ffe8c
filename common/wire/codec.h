/* codec.h - the four compression codecs of record batches.
 *
 * A codec_state holds one context per codec, made at first use and kept, so that a steady state
 * allocates nothing (libsnappy's own working memory excepted).  One user at a time: one per shard
 * and per job.  Output goes into a codec_buf, which grows up to `max` and never past it: the limit
 * holds while decompressing, so a bomb costs max bytes at most.  Pure.
 *
 *   ERR_CORRUPT      not that codec's format, or cut
 *   ERR_LIMIT        the output would pass `max`
 *   ERR_UNSUPPORTED  an unknown codec number
 *
 * Framing, as other writers of the format do it: gzip members; snappy in xerial blocks of 32 KiB,
 * raw snappy read too; LZ4 frames with independent blocks; zstd frames.
 *
 * More is read here than by the decoders of Kafka's clients; how far a text reaches, `reach` says:
 *
 *            every client reads       Java's clients do too       only others do
 *   gzip     one member               more members, bytes behind
 *   snappy   raw, one xerial stream   more, 1 to 3 bytes behind
 *   lz4      one frame                bytes without data behind   linked blocks, a dictionary,
 *                                                                 data in more frames
 *   zstd     any frames                                           windows above 128 MiB
 *
 * Seen with kafka-clients 4.3 (lz4-java 1.10, zstd-jni 1.5.6) and librdkafka 2.0. */
#pragma once
#include "common/base/base.h"

enum codec { CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY, CODEC_LZ4, CODEC_ZSTD };
#define CODECS 5
#define CODEC_LEVEL_DEFAULT INT32_MIN

enum codec_reach { REACH_ALL, REACH_JAVA, REACH_OTHERS };

struct codec_buf {
	uint8_t *at; /* heap, owned */
	size_t n, cap, max;
	enum codec_reach reach; /* of what was decompressed last */
};
void codec_buf_init(struct codec_buf *, size_t max);
void codec_buf_fini(struct codec_buf *);
void codec_buf_trim(struct codec_buf *, size_t keep); /* gives memory back when cap is above keep */
/* Room for `more` bytes after n; false past max. */
bool codec_buf_room(struct codec_buf *, size_t more);

struct codec_state;
struct codec_state *codec_state_new(void);
void codec_state_free(struct codec_state *);

/* Both replace the content of `out`. */
must_check enum err codec_decompress(struct codec_state *, int codec, struct str in,
				     struct codec_buf *out);
must_check enum err codec_compress(struct codec_state *, int codec, int32_t level, struct str in,
				   struct codec_buf *out);
const char *codec_name(int codec);             /* "gzip"; "unknown" */
