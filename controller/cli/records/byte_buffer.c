/* byte_buffer.c - see byte_buffer.h. */
#include "controller/cli/records/byte_buffer.h"

#include "common/crypto/crypto.h"

#define ESCAPE_BYTES_MAX 6 /* for one byte: \u001b */

void byte_buffer_fini(struct byte_buffer *b)
{
	mem_free(b->at);
	*b = (struct byte_buffer){ 0 };
}

char *byte_buffer_reserve(struct byte_buffer *b, size_t n)
{
	if (!b->at || n > b->cap - b->n) {
		b->cap = size_max(b->n + n + 1, 2 * b->cap);
		b->at = mem_grow(b->at, b->cap);
	}
	return b->at + b->n;
}

void byte_buffer_add(struct byte_buffer *b, struct str s)
{
	if (s.n)
		memcpy(byte_buffer_reserve(b, s.n), s.at, s.n);
	b->n += s.n;
}

/* Without printf, which would dominate the cost of a small record. */
void byte_buffer_add_number(struct byte_buffer *b, int64_t number)
{
	uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
	char digits[24];
	size_t at = sizeof(digits);

	do
		digits[--at] = (char)('0' + rest % 10);
	while (rest /= 10);
	if (number < 0)
		digits[--at] = '-';
	byte_buffer_add(b, (struct str){ digits + at, sizeof(digits) - at });
}

void byte_buffer_add_base64(struct byte_buffer *b, struct str s)
{
	struct arena mem;

	arena_init(&mem, SIZE_MAX / 2);
	byte_buffer_add(b, base64_of(&mem, s));
	arena_fini(&mem);
}

void byte_buffer_add_escaped(struct byte_buffer *b, struct str s,
			     void (*escape)(struct text *, struct str))
{
	size_t cap = ESCAPE_BYTES_MAX * s.n + sizeof("null");
	struct text t;

	text_init(&t, byte_buffer_reserve(b, cap), cap);
	escape(&t, s);
	ASSERT(!t.cut);
	b->n += t.n;
}
