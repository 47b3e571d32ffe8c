#include "broker/log/lookup.h"
#include "broker/log/state.h"

#define STEP_BYTES (INT64_C(4) << 20) /* less is not worth a job */
#define READER_TIMEOUT_MS 30000
#define HOT_BYTES (INT64_C(64) << 20)
#define HOT_US 1000000

void plog_mark_append(struct plog *l)
{
	struct append_mark *marks = l->cache.marks;
	int64_t now_us = plog_get_loader(l) ? env_mono_us(l->home.env) : 0;

	if (now_us - marks[1].at_us < HOT_US / 2)
		return;
	marks[0] = marks[1];
	marks[1] = (struct append_mark){ l->fresh_bytes, now_us };
}

int64_t plog_count_hot(const struct plog *l, int64_t now_us)
{
	const struct page_cache *c = &l->cache;
	int64_t limit =
		c->window_bytes_min > 0 ? i64_min(c->window_bytes_min, HOT_BYTES) : HOT_BYTES;

	for (size_t i = 0; i < ARRAY_LEN(c->marks); i++)
		if (now_us - c->marks[i].at_us <= HOT_US)
			return i64_min(l->fresh_bytes - c->marks[i].fresh_bytes, limit);
	return 0;
}

static enum err run_open(struct plog *l, struct log_lookup *q)
{
	/* A failure is left for a reader to report. */
	return plog_use(l, plog_segment_of(l, q->key[0])) == ERR_PENDING ? ERR_PENDING : ERR_OK;
}

static bool open_segment(struct plog *l, int32_t i)
{
	struct log_lookup q = { .run = run_open, .key = { l->v[i].base } };

	return plog_look_up(l, &q) == ERR_OK && l->v[i].file;
}

static bool is_before(struct log_position a, struct log_position b)
{
	return a.segment_base != b.segment_base ? a.segment_base < b.segment_base : a.at < b.at;
}

static struct log_position find_window(const struct plog *l, int64_t bytes)
{
	int32_t i = l->n - 1;

	for (; i > 0 && bytes > l->v[i].bytes; i--)
		bytes -= l->v[i].bytes;
	return (struct log_position){ l->v[i].base, i64_max(l->v[i].bytes - bytes, 0) };
}

/* Returns the first position that a reader needs, and forgets readers that have stopped. */
static struct log_position find_first_needed(struct page_cache *c)
{
	struct log_position first = c->window;

	for (int32_t i = c->n_late - 1; i >= 0; i--)
		if (c->now_ms - c->late[i].seen_ms > READER_TIMEOUT_MS)
			c->late[i] = c->late[--c->n_late];
		else if (is_before(c->late[i].position, first))
			first = c->late[i].position;
	return first;
}

/* A range starts at the beginning of its segment, and so takes along the pages that were still
 * dirty the last time. */
bool plog_take_stale(struct plog *l, int64_t window_bytes, int64_t now_ms,
		     struct writeback_chunk *out)
{
	struct page_cache *c = &l->cache;
	struct log_position needed;
	int32_t i;

	c->now_ms = now_ms;
	c->window = find_window(l, window_bytes);
	if (c->window_bytes_min == 0) /* what an earlier process has cached is left to the kernel */
		c->released = find_window(l, l->fresh_bytes);
	if (c->window_bytes_min == 0 || window_bytes < c->window_bytes_min)
		c->window_bytes_min = window_bytes;
	needed = find_first_needed(c);
	if (is_before(needed, c->released)) {
		c->released = needed;
		return false;
	}
	i = plog_segment_of(l, c->released.segment_base);
	bool is_whole = i < l->n - 1 && l->v[i].base < needed.segment_base;

	if ((!is_whole && needed.at - c->released.at < STEP_BYTES) || !open_segment(l, i))
		return false;
	*out = (struct writeback_chunk){ file_get(l->v[i].file), 0,
					 is_whole ? l->v[i].bytes : needed.at };
	c->released = is_whole ? (struct log_position){ l->v[i + 1].base, 0 } : needed;
	return true;
}

/* With too many readers, the one that is furthest ahead is forgotten: the others protect it. */
static void add_late_reader(struct page_cache *c, struct late_reader reader)
{
	struct late_reader *furthest;

	if (!c->late)
		c->late = mem_alloc(LATE_READERS_MAX * sizeof(*c->late));
	if (c->n_late < LATE_READERS_MAX) {
		c->late[c->n_late++] = reader;
		return;
	}
	furthest = c->late;
	for (int32_t i = 1; i < c->n_late; i++)
		if (is_before(furthest->position, c->late[i].position))
			furthest = &c->late[i];
	if (is_before(reader.position, furthest->position))
		*furthest = reader;
}

/* The position is the start of the span, which may not have been sent yet. */
void plog_note_reader(struct plog *l, int64_t offset, int32_t segment, const struct plog_read *span)
{
	struct page_cache *c = &l->cache;
	struct log_position position = { l->v[segment].base, span->at };

	for (int32_t i = 0; i < c->n_late; i++)
		if (c->late[i].next_offset == offset) {
			c->late[i] = c->late[--c->n_late];
			break;
		}
	if (is_before(position, c->window))
		add_late_reader(c, (struct late_reader){ span->next_offset, c->now_ms, position });
}
