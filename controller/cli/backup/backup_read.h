/* backup_read.h - reads the batches of a backup's files. */
#pragma once
#include "common/wire/batch.h"
#include "common/wire/codec.h"
#include "controller/cli/backup/backup_progress.h"
#include "controller/cli/backup/backup_dir.h"

/* Appends to `to` the whole batches from byte `at` on that fit `want` bytes, at least one.  NULL,
 * or the problem. */
const char *backup_read_batches(const struct backup_dir *, const char *path,
				const Weir__BackupFile *, int64_t at, int64_t want,
				struct codec_buf *to);
void backup_buffer_init(struct codec_buf *);

struct backup_scan {
	struct codec_buf buffer;
	struct backup_progress progress;
	void (*each)(void *arg, const struct batch *); /* every valid batch, in order */
	void *arg;
};
struct backup_cursor { /* all zero: the start of the file */
	int64_t at, next_offset;
	uint32_t crc;
};
/* Checks the file's size and checksum, and the checksum and offsets of each batch from the cursor
 * on, which it advances.  NULL, or the problem in cli->mem. */
const char *backup_scan_file(const struct backup_dir *, struct backup_scan *, const char *path,
			     const Weir__BackupFile *, struct backup_cursor *);
