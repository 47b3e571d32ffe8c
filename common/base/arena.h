/* arena.h - memory with the lifetime of one request: bump allocation, one reset.
 *
 * Owned by whoever owns the request; used by one thread at a time.  Reset keeps one chunk that is
 * large enough for what was used (up to 256 KiB), so a connection in a steady state never reaches
 * the heap.  Past max_bytes arena_alloc returns
 * NULL, which decoders turn into a refusal; arena_must asserts instead, for sizes we chose. */
#pragma once
#include "common/base/base.h"

struct arena_chunk;
struct arena {
	struct arena_chunk *first, *last;
	size_t used_bytes;  /* handed out since the last reset */
	size_t max_bytes;
	size_t first_bytes; /* size of the next first chunk */
};

/* How full it is.  Not to be kept over a reset. */
struct arena_mark {
	struct arena_chunk *last;
	size_t n, used_bytes;
};

void arena_init(struct arena *, size_t max_bytes);
void arena_fini(struct arena *);
void arena_reset(struct arena *);
/* For loops that wait: gives back what was taken since the mark; marks may be nested. */
struct arena_mark arena_mark(const struct arena *);
void arena_release(struct arena *, struct arena_mark);
void *arena_alloc(struct arena *, size_t n); /* zeroed, 16-aligned; NULL past the maximum */
void *arena_must(struct arena *, size_t n);              /* the same, asserted */
struct str arena_str(struct arena *, struct str); /* a copy that lives as long as the arena */
char *arena_c_string(struct arena *, struct str); /* the same, writable; NULL for a null text */
struct str arena_printf(struct arena *, const char *fmt, ...) printf_like(2, 3);
