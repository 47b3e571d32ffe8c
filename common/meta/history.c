/* history.c - see history.h. */
#include "common/meta/history.h"

#include "common/meta/image.h"

/* Term ids are odd, and short enough to stay exact in JSON. */
#define TERM_ID_BITS 53

static int64_t last_term_id(const struct history *h)
{
	return h->n_terms > 0 ? h->terms[h->n_terms - 1].id : 0;
}

/* ---- judging --------------------------------------------------------------------------------- */

/* The recovery knew nothing of numbers that reach its own, and would use them a second time. */
static enum history_verdict judge_recovery(struct history_position start,
					   struct history_position seen)
{
	return seen.epoch <= start.epoch && seen.highest_epoch < start.highest_epoch &&
			       seen.next_producer_id <= start.next_producer_id
		       ? HISTORY_RECOVERED
		       : HISTORY_DIVERGED;
}

enum history_verdict history_judge(const struct image *im, struct history_position seen)
{
	const struct history *h = &im->history;
	int32_t at = h->n_terms - 1;

	if (seen.offset <= 0)
		return HISTORY_UNPROVEN;
	if (seen.offset <= h->recovered.offset)
		return judge_recovery(h->recovered, seen);
	if (seen.offset > im->offset || seen.epoch > im->controller_epoch ||
	    seen.next_producer_id > im->next_producer_id)
		return HISTORY_OLDER;
	while (at >= 0 && h->terms[at].start_offset >= seen.offset)
		at--;
	if (at < 0)
		return h->n_terms > 0 && seen.epoch >= h->terms[0].epoch ? HISTORY_DIVERGED
									 : HISTORY_UNPROVEN;
	if (h->terms[at].epoch != seen.epoch)
		return HISTORY_DIVERGED;
	if (seen.term_id == 0)
		return HISTORY_UNPROVEN;
	return h->terms[at].id == seen.term_id ? HISTORY_CONTINUES : HISTORY_DIVERGED;
}

bool history_is_refused(enum history_verdict v)
{
	return v == HISTORY_OLDER || v == HISTORY_DIVERGED;
}

bool history_epochs_go_back(const struct image *before, const struct image *after)
{
	for (int32_t i = 0; i < before->n_topics; i++) {
		const struct image_topic *was = image_topic_at(before, i);
		const struct image_topic *t = image_topic_by_id(after, was->id);

		for (int32_t n = 0; t && n < i32_min(was->n_partitions, t->n_partitions); n++)
			if (image_partition(t, n)->leader_epoch <
				    image_partition(was, n)->leader_epoch ||
			    image_partition(t, n)->partition_epoch <
				    image_partition(was, n)->partition_epoch)
				return true;
	}
	return false;
}

/* ---- positions ------------------------------------------------------------------------------- */

struct history_position history_position_of(const struct image *im)
{
	return (struct history_position){ im->offset, im->controller_epoch,
					  last_term_id(&im->history), im->highest_epoch,
					  im->next_producer_id };
}

struct history_position history_position_max(struct history_position a, struct history_position b)
{
	return (struct history_position){ i64_max(a.offset, b.offset), i64_max(a.epoch, b.epoch), 0,
					  i64_max(a.highest_epoch, b.highest_epoch),
					  i64_max(a.next_producer_id, b.next_producer_id) };
}

struct history_position history_position_read(const Weir__HistoryPosition *m)
{
	if (m == NULL)
		return (struct history_position){ 0 };
	return (struct history_position){ m->offset, m->epoch, m->term_id, m->highest_epoch,
					  m->next_producer_id };
}

Weir__HistoryPosition history_position_message(struct history_position p)
{
	Weir__HistoryPosition m = WEIR__HISTORY_POSITION__INIT;

	m.has_term_id = m.has_highest_epoch = m.has_next_producer_id = true;
	m.offset = p.offset;
	m.epoch = p.epoch;
	m.term_id = p.term_id;
	m.highest_epoch = p.highest_epoch;
	m.next_producer_id = p.next_producer_id;
	return m;
}

/* ---- records --------------------------------------------------------------------------------- */

static void fill_term(Weir__HistoryTerm *to, struct history_term from)
{
	*to = (Weir__HistoryTerm)WEIR__HISTORY_TERM__INIT;
	to->start_offset = from.start_offset;
	to->epoch = from.epoch;
	to->id = from.id;
}

void history_begin_term(const struct image *im, uint64_t random, struct arena *mem,
			Weir__LeaderRecord *m)
{
	int64_t id = (int64_t)(random >> (64 - TERM_ID_BITS)) | 1;

	m->n_terms = 1;
	m->terms = arena_must(mem, sizeof(*m->terms));
	m->terms[0] = arena_must(mem, sizeof(**m->terms));
	fill_term(m->terms[0], (struct history_term){ im->offset, m->epoch, id });
	m->previous_term_id = last_term_id(&im->history);
	m->has_previous_term_id = m->previous_term_id != 0;
}

int32_t history_find_adoption_epoch(const struct image *im, int32_t saved_epoch,
				    int32_t leader_epoch)
{
	int64_t epoch = im->history.recovered.highest_epoch;

	if (saved_epoch != 0)
		return saved_epoch;
	/* An adoption leaves no `recovered`, only the steps of the controller and leader epochs. */
	if (epoch == 0 && im->controller_epoch >= HISTORY_RECOVERY_EPOCHS)
		epoch = i32_max(leader_epoch, HISTORY_RECOVERY_EPOCHS);
	/* A partition with a lower epoch was created afterwards. */
	return epoch > 0 && epoch <= leader_epoch ? (int32_t)epoch : -1;
}

void history_apply(struct history *h, const Weir__LeaderRecord *m)
{
	/* Raft takes two terms of the same number for one, and so may splice two histories.  The
	 * result is neither of them, and gets an even id, which no broker has seen. */
	bool is_spliced =
		m->has_previous_term_id && h->n_terms > 0 && m->previous_term_id != last_term_id(h);

	if (m->recovered != NULL)
		h->recovered = history_position_read(m->recovered);
	if (m->n_terms == 0) /* an older controller's: where its term starts is not known */
		h->n_terms = 0;
	for (size_t i = 0; i < m->n_terms; i++) {
		const Weir__HistoryTerm *t = m->terms[i];

		if (h->n_terms == HISTORY_TERMS_MAX)
			memmove(h->terms, h->terms + 1, (size_t)--h->n_terms * sizeof(h->terms[0]));
		h->terms[h->n_terms++] =
			(struct history_term){ t->start_offset, t->epoch, t->id ^ is_spliced };
	}
}

void history_dump(const struct history *h, struct history_rows *rows, Weir__LeaderRecord *m)
{
	for (int32_t i = 0; i < h->n_terms; i++) {
		rows->list[i] = &rows->row[i];
		fill_term(&rows->row[i], h->terms[i]);
	}
	m->terms = rows->list;
	m->n_terms = (size_t)h->n_terms;
	rows->recovered = history_position_message(h->recovered);
	m->recovered = h->recovered.offset > 0 ? &rows->recovered : NULL;
}
