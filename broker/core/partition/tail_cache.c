#include "broker/core/partition/tail_cache.h"

#define STEPS_MAX 512 /* bounds a search behind many uncommitted batches */

struct tail_entry {
	uint64_t previous;
	int64_t base_offset, next_offset;
	int64_t bytes;
	uint8_t batch[];
};

void tail_cache_init(struct tail_cache *c, uint64_t capacity)
{
	ASSERT(capacity > TAIL_SPAN_BYTES_MAX && (capacity & (capacity - 1)) == 0);
	/* Two laps ahead, so that TAIL_NONE counts as overwritten. */
	*c = (struct tail_cache){ .capacity = capacity, .end = 2 * capacity };
}

void tail_cache_fini(struct tail_cache *c)
{
	mem_free(c->ring);
	c->ring = NULL;
}

void tail_cache_expire(struct tail_cache *c)
{
	c->start = c->next_start;
	c->next_start = c->end;
}

static bool has_entry(const struct tail_cache *c, uint64_t position)
{
	return position >= c->start && c->end - position <= c->capacity;
}

static struct tail_entry *get_entry(const struct tail_cache *c, uint64_t position)
{
	void *at = c->ring + (position & (c->capacity - 1));

	return at;
}

/* A batch without records is left to the log, which hides it from consumers. */
uint64_t tail_cache_add(struct tail_cache *c, uint64_t newest, const struct batch *b,
			const uint8_t *header, const uint8_t *body)
{
	uint64_t size = (sizeof(struct tail_entry) + (uint64_t)b->size + 7) & ~UINT64_C(7);
	uint64_t rest_of_lap = c->capacity - (c->end & (c->capacity - 1));
	uint64_t position = size <= rest_of_lap ? c->end : c->end + rest_of_lap;
	struct tail_entry *e;

	if (b->size <= BATCH_HEADER_BYTES || b->size > TAIL_BATCH_BYTES_MAX)
		return TAIL_NONE;
	if (!c->ring)
		c->ring = mem_alloc(c->capacity);
	c->end = position + size;
	e = get_entry(c, position);
	*e = (struct tail_entry){ newest, b->base_offset, batch_last_offset(b) + 1, b->size };
	memcpy(e->batch, header, BATCH_HEADER_BYTES);
	memcpy(e->batch + BATCH_HEADER_BYTES, body, (size_t)b->size - BATCH_HEADER_BYTES);
	return position;
}

bool tail_cache_find(const struct tail_cache *c, uint64_t newest, int64_t from, int64_t to,
		     struct tail_span *out)
{
	uint64_t position = newest;

	*out = (struct tail_span){ .next_offset = to };
	for (int i = 0; i < STEPS_MAX && to > from && has_entry(c, position); i++) {
		const struct tail_entry *e = get_entry(c, position);

		if (out->bytes > 0 || e->base_offset < to) {
			if (e->next_offset != to || out->bytes + e->bytes > TAIL_SPAN_BYTES_MAX)
				return false;
			out->last = out->bytes > 0 ? out->last : position;
			out->bytes += (int32_t)e->bytes;
			to = e->base_offset;
		}
		position = e->previous;
	}
	return to == from;
}

void tail_cache_copy(const struct tail_cache *c, const struct tail_span *span, uint8_t *to)
{
	uint64_t position = span->last;

	for (int64_t left = span->bytes; left > 0;) {
		const struct tail_entry *e = get_entry(c, position);

		left -= e->bytes;
		memcpy(to + left, e->batch, (size_t)e->bytes);
		position = e->previous;
	}
}
