#include "tests/sim/workload/isolation.h"

#include "common/wire/marker.h"

void isolation_begin(struct isolation *i, const struct fetch_response_partition *part)
{
	*i = (struct isolation){ .part = part };
	if (part->n_aborted_transactions > 0)
		i->is_over = mem_alloc(sizeof(bool) * (size_t)part->n_aborted_transactions);
}

void isolation_end(struct isolation *i)
{
	mem_free(i->is_over);
}

bool isolation_shows(struct isolation *i, const struct batch *b)
{
	struct marker m = { .is_commit = true };
	bool is_marker = b->attributes & BATCH_CONTROL, is_aborted = false;

	if (is_marker)
		(void)marker_read(b, &m);
	for (int32_t k = 0; k < i->part->n_aborted_transactions; k++) {
		const struct fetch_response_aborted_transaction *a =
			&i->part->aborted_transactions[k];

		if (a->producer_id != b->producer_id || a->first_offset > batch_last_offset(b))
			continue;
		is_aborted |= !i->is_over[k];
		i->is_over[k] |= is_marker && !m.is_commit;
	}
	return !is_marker && (!is_aborted || !(b->attributes & BATCH_TRANSACTIONAL));
}
