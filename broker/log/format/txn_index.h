/* txn_index.h - <segment>.txnindex: the aborted transactions whose markers lie in that segment.
 *
 *   0 2 version 0    2 8 producer id    10 8 first offset    18 8 offset of the marker
 *   26 8 last stable offset                                   34 bytes a row
 *
 * Written whole when a segment is finished and when the log is closed; those of the active segment
 * are otherwise found in its markers.  Everything here blocks: call it from a job. */
#pragma once
#include "broker/log/dir_listing.h"
#include "common/wire/marker.h"

#define TXN_INDEX_ROW_BYTES 34
void txn_index_entry(const struct aborted_txn *, uint8_t out[TXN_INDEX_ROW_BYTES]);

struct txn_index_row {
	int64_t segment; /* its base offset */
	struct aborted_txn txn;
};
/* The files of all segments named, each with all its rows.  Ascending.  Only those that differ are
 * written, because closing a log names all, and each write takes two syncs. */
must_check enum err txn_index_write(struct env *, const char *dir, const struct txn_index_row *,
				    int32_t n);
/* The rows of all segments, ascending by marker; an interrupted exchange may repeat some.  *v is
 * the caller's.  A damaged file is logged and skipped, and the result is then ERR_CORRUPT. */
must_check enum err txn_index_read(struct env *, const char *dir, const struct plog_names *,
				   struct aborted_txn **v, int32_t *n);
must_check enum err txn_index_decode(const uint8_t *at, size_t size, struct aborted_txn **v,
				     int32_t *n);
/* Drops the rows with a marker at or above `end`, in the files of `from_segment` and later ones.
 * No failure or crash loses another row. */
must_check enum err txn_index_truncate(struct env *, const char *dir, const struct plog_names *,
				       int64_t from_segment, int64_t end);
must_check enum err txn_index_remove(struct env *, const char *dir, int64_t segment);
