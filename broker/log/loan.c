/* loan.c - see loan.h. */
#include "broker/log/loan.h"

#include "broker/log/journal/log_journal.h"
#include "broker/log/state.h"

static void copy_segments(struct plog *to, const struct plog *from)
{
	for (const struct segment *s = from->v; s < from->v + from->n; s++) {
		struct segment *copy = plog_push_segment(to, s->base, s->bytes);

		copy->max_time_ms = s->max_time_ms;
		copy->max_time_offset = s->max_time_offset;
		copy->timeless_since_ms = s->timeless_since_ms;
	}
}

struct plog *plog_lend(struct plog *l)
{
	size_t dir_bytes = strlen(l->dir) + 1;
	struct plog *s = mem_alloc(sizeof(*s) + dir_bytes);
	struct log_loan *loan = mem_alloc(sizeof(*loan));

	ASSERT(!plog_is_lent(l));
	*loan = (struct log_loan){ l, l->files.home, l->start, plog_durable_end(l), l->files.n };
	if (loan->budget)
		loan->budget->n_lent += loan->n_files;
	l->cached_until_ms = 0;
	open_files_leave(&l->files);
	*s = (struct plog){ .home = { .env = l->home.env, .dir = s->dir, .loan = loan },
			    .config = l->config,
			    .start = l->start,
			    .end = l->end,
			    .recovery_point = l->recovery_point,
			    .failed = l->failed,
			    .active_id = l->active_id,
			    .fresh_bytes = l->fresh_bytes,
			    .generation = l->generation,
			    .is_lowered = l->is_lowered,
			    .has_holes = l->has_holes,
			    .is_unnamed = l->is_unnamed,
			    .exchange_base = l->exchange_base,
			    .exchange_end = l->exchange_end };
	memcpy(s->dir, l->dir, dir_bytes);
	list_init(&s->files.node);
	plog_forget_positions(s);
	copy_segments(s, l);
	return s;
}

struct plog *plog_take_back(struct plog *s)
{
	struct log_loan *loan = s->home.loan;
	struct plog *l = loan->log;

	plog_set_config(l, &s->config);
	if (s->start > loan->start)
		l->start = i64_max(l->start, i64_min(s->start, l->end));
	if (loan->budget) {
		loan->budget->n_lent -= loan->n_files;
		open_files_join(loan->budget, &l->files);
	}
	plog_drop(s);
	mem_free(loan);
	return l;
}

bool plog_is_lent(const struct plog *l)
{
	return l->home.loan != NULL;
}
