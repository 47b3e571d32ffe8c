/* backup_read.c - see backup_read.h. */
#include "controller/cli/backup/backup_read.h"

#include "common/base/crc32c.h"

#define BUFFER_BYTES_MAX ((size_t)256 << 20)
#define SCAN_BYTES (1 << 20)
#define STORE_SCAN_BYTES (16 << 20) /* each read is a request */

void backup_buffer_init(struct codec_buf *b)
{
	codec_buf_init(b, BUFFER_BYTES_MAX);
}

/* Into the space behind to->n. */
static const char *read_exactly(const struct backup_dir *d, const char *path, int64_t at, int64_t n,
				struct codec_buf *to)
{
	if (!codec_buf_room(to, (size_t)n))
		return "damaged: a batch is impossibly large";
	return backup_file_read(d, path, at, n, to->at + to->n);
}

const char *backup_read_batches(const struct backup_dir *d, const char *path,
				const Weir__BackupFile *f, int64_t at, int64_t want,
				struct codec_buf *to)
{
	int64_t left = f->bytes - at;
	int64_t n = i64_min(i64_max(want, BATCH_HEADER_BYTES), left), whole = 0;
	const char *problem = read_exactly(d, path, at, n, to);
	struct batch b;

	if (problem)
		return problem;
	if (batch_view(&b, to->at + to->n, n) != BATCH_OK || b.size > left)
		return "damaged: a batch header is invalid";
	if (b.size > n && (problem = read_exactly(d, path, at, n = b.size, to)))
		return problem;
	while (batch_view(&b, to->at + to->n + whole, n - whole) == BATCH_OK && b.size <= n - whole)
		whole += b.size;
	to->n += (size_t)whole;
	return whole > 0 ? NULL : "it changed while it was read";
}

const char *backup_scan_file(const struct backup_dir *d, struct backup_scan *s, const char *path,
			     const Weir__BackupFile *f, struct backup_cursor *cursor)
{
	struct codec_buf *buffer = &s->buffer;
	int64_t next = i64_max(f->base_offset, cursor->next_offset);
	int64_t want = d->store ? STORE_SCAN_BYTES : SCAN_BYTES;
	const char *problem;
	uint32_t crc = cursor->crc;
	struct batch b;

	for (int64_t at = cursor->at; at < f->bytes; at += (int64_t)buffer->n) {
		buffer->n = 0;
		if ((problem = backup_read_batches(d, path, f, at, want, buffer)))
			return problem;
		crc = crc32c(crc, buffer->at, buffer->n);
		for (size_t i = 0; i < buffer->n; i += (size_t)b.size) {
			(void)batch_view(&b, buffer->at + i, (int64_t)(buffer->n - i));
			if (!batch_crc_ok(&b) || b.base_offset < next)
				return arena_printf(
					       &s->progress.cli->mem,
					       "damaged: the batch at byte %lld fails its check",
					       (long long)at + (long long)i)
					.at;
			next = batch_last_offset(&b) + 1;
			s->each(s->arg, &b);
		}
		s->progress.done = s->progress.bytes += (int64_t)buffer->n;
		backup_progress_show(&s->progress);
	}
	*cursor = (struct backup_cursor){ f->bytes, next, crc };
	return crc == f->crc && next == f->end_offset ? NULL
						      : "damaged: its checksum does not match";
}
