/* prefetch.h - starts to load memory into the processor's cache. */
#pragma once
#include <stddef.h>

#define PREFETCH_LINE_BYTES 64

static inline void mem_prefetch(const void *at, size_t bytes)
{
	for (size_t i = 0; i < bytes; i += PREFETCH_LINE_BYTES)
		__builtin_prefetch((const char *)at + i);
}
