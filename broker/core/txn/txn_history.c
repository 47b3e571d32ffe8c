/* txn_history.c - see txn_history.h. */
#include "broker/core/txn/txn_history.h"

#include "broker/core/txn/txn.h"
#include "common/meta/image.h"

#define KEPT_STARTS_MAX 10000

void txn_history_fini(struct txn_history *h)
{
	mem_free(h->starts);
	h->starts = NULL;
	h->n_starts = 0;
}

static bool is_in_progress(const struct txn_status *s)
{
	return s->state == TXN_ONGOING || txn_is_ending(s->state);
}

void txn_history_reset(struct txn_history *h, const struct txn_status *now)
{
	txn_history_fini(h);
	*h = (struct txn_history){ .producer_id = now->producer_id,
				   .abort_free_epoch = now->epoch + 1,
				   .is_partial = is_in_progress(now) };
}

void txn_history_doubt_later_epochs(struct txn_history *h)
{
	h->abort_free_epoch = INT16_MAX + 1;
}

void txn_history_add(struct txn_history *h, const struct txn_start *start)
{
	h->starts = mem_grow(h->starts, sizeof(*start) * (size_t)(h->n_starts + 1));
	h->starts[h->n_starts++] = *start;
}

bool txn_history_is_abort_free(const struct txn_history *h, int64_t producer_id, int16_t epoch)
{
	return producer_id == h->producer_id && epoch >= h->abort_free_epoch;
}

static struct txn_start *find_start(const struct txn_history *h, const struct txn_position *at)
{
	for (int32_t i = 0; i < h->n_starts; i++)
		if (h->starts[i].at.partition == at->partition &&
		    uuid_eq(h->starts[i].at.topic_id, at->topic_id))
			return &h->starts[i];
	return NULL;
}

static bool is_same_epoch(const struct txn_position *a, const struct txn_position *b)
{
	return a->producer_id == b->producer_id && a->epoch == b->epoch;
}

void txn_history_note_start(struct txn_history *h, const struct txn_position *at)
{
	struct txn_start *known = find_start(h, at), start = { .at = *at };

	if (at->offset < 0) {
		if (h->is_partial && h->n_starts == 0)
			return;
		for (int32_t i = 0; i < h->n_starts; i++)
			h->is_unsaved |= h->starts[i].missed_ms > 0;
		txn_history_fini(h); /* any of them may be outdated now */
		h->is_partial = true;
	} else if (!known) {
		txn_history_add(h, &start);
	} else if (known->is_committed || !is_same_epoch(&known->at, at) ||
		   at->offset < known->at.offset) {
		h->is_unsaved |= known->missed_ms > 0;
		*known = start;
	} else {
		return;
	}
	h->is_unsaved |= !txn_history_is_abort_free(h, at->producer_id, at->epoch);
}

void txn_history_note_next(struct txn_history *h, const struct txn *t,
			   const struct txn_status *next)
{
	if (next->producer_id != h->producer_id) {
		h->producer_id = next->producer_id;
		/* The old id returns if the record with a new one could not be written. */
		h->abort_free_epoch = next->producer_id == t->now.producer_id ? next->epoch + 1 : 0;
	}
	if (next->state == TXN_PREPARE_ABORT && t->now.state == TXN_ONGOING)
		h->abort_free_epoch = i32_max(h->abort_free_epoch, t->now.epoch + 1);
}

/* Markers are addressed by name, so they miss a topic that was restored under another one. */
static bool gets_marker(const struct txn *t, const struct image *im, const struct txn_position *at)
{
	const struct image_topic *topic = image_topic_by_id(im, at->topic_id);

	return topic && txn_has(t, topic->name, at->partition);
}

void txn_history_note_end(struct txn_history *h, const struct txn *t, const struct image *im,
			  int64_t keep_ms)
{
	bool commits = t->now.state == TXN_PREPARE_COMMIT, has_current = false;
	int32_t n = 0;

	for (int32_t i = 0; i < h->n_starts; i++)
		has_current |= !h->starts[i].is_committed;
	for (int32_t i = 0; i < h->n_starts; i++) {
		struct txn_start s = h->starts[i];
		bool stays = commits;

		if (s.missed_ms > 0)
			stays = t->now.updated_ms - s.missed_ms <= keep_ms;
		else if (s.is_committed)
			stays = !commits || !has_current;
		else if (!gets_marker(t, im, &s.at))
			s.missed_ms = t->now.updated_ms;
		s.is_committed = true;
		if (stays && h->n_starts - i <= KEPT_STARTS_MAX)
			h->starts[n++] = s;
	}
	h->n_starts = n;
	h->is_partial = false;
}

/* A decision raises the epoch in the second version of the protocol, and so does fencing. */
static bool has_current_epoch(const struct txn_status *s, const struct txn_position *at)
{
	bool may_be_raised = s->state == TXN_PREPARE_ABORT ||
			     (s->state == TXN_PREPARE_COMMIT && s->version >= 2);

	return is_in_progress(s) && at->producer_id == s->producer_id &&
	       (at->epoch == s->epoch || (may_be_raised && at->epoch == s->epoch - 1));
}

static enum txn_outcome get_current_outcome(const struct txn *t, bool has_marker)
{
	if (t->now.state == TXN_ONGOING)
		return has_marker ? TXN_OUTCOME_OPEN : TXN_OUTCOME_PENDING;
	return t->now.state == TXN_PREPARE_COMMIT ? TXN_OUTCOME_COMMITTED : TXN_OUTCOME_NO_COMMIT;
}

enum txn_outcome txn_history_find_outcome(const struct txn_history *h, const struct txn *t,
					  const struct image *im, const struct txn_position *at,
					  int64_t awaited_ms)
{
	const struct txn_start *start = find_start(h, at);
	bool is_abort_free = txn_history_is_abort_free(h, at->producer_id, at->epoch);
	bool may_be_current = has_current_epoch(&t->now, at), has_marker = gets_marker(t, im, at);

	if (start && is_same_epoch(&start->at, at)) {
		if (start->at.offset <= at->offset && start->is_committed)
			return TXN_OUTCOME_COMMITTED;
		if (start->at.offset <= at->offset && may_be_current)
			return get_current_outcome(t, has_marker);
	} else if (may_be_current && (is_abort_free || h->is_partial)) {
		/* The start was not stored, or the records were restored into another topic.  In
		 * version 2 of the protocol, the epoch alone identifies the transaction. */
		bool is_identified = has_marker && t->now.version >= 2;

		if (!is_abort_free && !is_identified && t->now.state == TXN_ONGOING)
			return TXN_OUTCOME_AMBIGUOUS;
		if (has_marker)
			return get_current_outcome(t, true);
		if (awaited_ms < 0 || awaited_ms == t->now.started_ms)
			return TXN_OUTCOME_PENDING;
	}
	return is_abort_free && at->epoch <= t->now.epoch ? TXN_OUTCOME_COMMITTED
							  : TXN_OUTCOME_NO_COMMIT;
}
