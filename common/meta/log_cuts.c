#include "common/meta/log_cuts.h"

int32_t log_cuts_get_epoch(const struct log_cuts *c)
{
	return c->n > 0 ? c->epochs[c->n - 1] : 0;
}

int64_t log_cuts_lower(const struct log_cuts *c, int32_t epoch, int64_t offset)
{
	for (int32_t i = c->n - 1; i >= 0 && c->epochs[i] > epoch; i--)
		offset = i64_min(offset, c->offsets[i]);
	return offset;
}

static void merge_with_next(struct log_cuts *c, int32_t at)
{
	c->offsets[at + 1] = i64_min(c->offsets[at], c->offsets[at + 1]);
	for (c->n--; at < c->n; at++) {
		c->offsets[at] = c->offsets[at + 1];
		c->epochs[at] = c->epochs[at + 1];
	}
}

/* A deeper cut makes the ones before it redundant.  They stay until yet another is added, because
 * the controller may take the newest one back. */
void log_cuts_add(struct log_cuts *c, int32_t epoch, int64_t offset, int64_t time_ms)
{
	for (int32_t i = c->n - 2; i >= 0; i--)
		if (c->offsets[i] >= c->offsets[i + 1])
			merge_with_next(c, i);
	if (c->n == LOG_CUTS_MAX)
		merge_with_next(c, 0);
	c->epochs[c->n] = i32_max(epoch, log_cuts_get_epoch(c));
	c->offsets[c->n++] = i64_max(offset, 0);
	c->time_ms = time_ms;
}

bool log_cuts_read(struct log_cuts *c, const Weir__LogCuts *m)
{
	struct log_cuts read = { .n = 0 };

	if (!m)
		return true;
	if (m->n_epochs != m->n_offsets || m->n_epochs > LOG_CUTS_MAX)
		return false;
	for (size_t i = 0; i < m->n_epochs; i++) {
		if (m->epochs[i] < log_cuts_get_epoch(&read) || m->offsets[i] < 0)
			return false;
		read.epochs[read.n] = m->epochs[i];
		read.offsets[read.n++] = m->offsets[i];
		read.time_ms = m->time_ms;
	}
	*c = read;
	return true;
}

Weir__LogCuts log_cuts_make_message(const struct log_cuts *c)
{
	Weir__LogCuts m = WEIR__LOG_CUTS__INIT;

	m.n_epochs = m.n_offsets = (size_t)c->n;
	m.epochs = (int32_t *)(uintptr_t)c->epochs;
	m.offsets = (int64_t *)(uintptr_t)c->offsets;
	m.time_ms = c->time_ms;
	return m;
}
