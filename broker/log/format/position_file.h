/* position_file.h - .weir_metadata_position: how far the broker has seen the metadata log.
 *
 *   0 u32 version   4 u32 CRC-32C of the rest   8 the numbers below, i64 each, big-endian
 *
 * Offset 0 marks a directory that was adopted from Kafka, until a broker gets its first metadata;
 * the epoch is then the last one in which Kafka wrote metadata.
 * The file is overwritten in place, within one sector, so it needs no free space once it exists. */
#pragma once
#include "common/env/env.h"

#define POSITION_FILE ".weir_metadata_position"
#define POSITION_FILE_BYTES 64

struct position_file {
	int64_t cluster;      /* CRC-32C of the cluster id */
	int64_t broker_epoch; /* of the writer; -1: its directories may not match the position */
	int64_t offset, epoch, term_id, highest_epoch, next_producer_id; /* common/meta/history.h */
};

int64_t position_file_hash_cluster(const char *cluster_id);
void position_file_encode(const struct position_file *, uint8_t out[POSITION_FILE_BYTES]);
must_check bool position_file_decode(const uint8_t *at, size_t n, struct position_file *);
/* ERR_NOT_FOUND also for an empty file; ERR_CORRUPT.  Blocks. */
must_check enum err position_file_read(struct env *, const char *dir, struct position_file *);
/* Opens *file if it is NULL, and does not sync. */
must_check enum err position_file_write(struct env *, const char *dir, struct file **file,
					const struct position_file *);
