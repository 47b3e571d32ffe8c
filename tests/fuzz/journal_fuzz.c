/* journal_fuzz.c - arbitrary bytes as a journal, and as the entries of a frame whose checksum is
 * right: each entry lies within the file, and names a directory of the log directory itself. */
#include "broker/log/journal/journal_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

struct extent {
	const uint8_t *from, *to;
};

static void check_entry(void *arg, const struct journal_entry *e)
{
	const struct extent *file = arg;
	const uint8_t *head = e->bytes - e->name.n - JOURNAL_ENTRY_HEAD;
	uint8_t encoded[JOURNAL_ENTRY_HEAD + UINT8_MAX];

	ASSERT(e->n > 0 && e->at >= 0 && e->base >= 0);
	ASSERT(head >= file->from && e->n <= file->to - e->bytes);
	ASSERT(e->name.n > 2 && !memchr(e->name.at, '/', e->name.n));
	ASSERT(journal_put_entry(encoded, e) - encoded == e->bytes - head);
	ASSERT(memcmp(encoded, head, (size_t)(e->bytes - head)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	size_t half = (n + JOURNAL_FRAME_HEAD) / JOURNAL_BLOCK * JOURNAL_BLOCK + JOURNAL_BLOCK;
	uint8_t *file;

	if (n == 0)
		return 0;
	journal_parse(bytes, (int64_t)n, check_entry, &(struct extent){ bytes, bytes + n });
	file = mem_alloc(2 * half);
	memcpy(file + JOURNAL_FRAME_HEAD, bytes, n);
	(void)journal_seal_frame(file, (int64_t)n + JOURNAL_FRAME_HEAD, 2);
	memcpy(file + half, bytes, n);
	journal_parse(file, 2 * (int64_t)half, check_entry,
		      &(struct extent){ file, file + 2 * half });
	(void)journal_has_frames(bytes, (int64_t)n, (int64_t[]){ (int64_t)n, bytes[0] << 10 });
	(void)journal_has_frames(file, 2 * (int64_t)half,
				 (int64_t[]){ 2 * (int64_t)half, (int64_t)half });
	mem_free(file);
	return 0;
}
