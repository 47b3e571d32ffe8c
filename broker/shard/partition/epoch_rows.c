/* epoch_rows.c - see epoch_rows.h. */
#include "broker/shard/partition/epoch_rows.h"

#include "broker/shard/partition/partition.h"

struct epoch_rows epoch_rows_get(const struct partition *p)
{
	bool is_still_empty = p->epochs.n == 0 && p->copy.emptied.start_offset > 0 && p->log &&
			      p->copy.emptied.start_offset == plog_end(p->log);

	return is_still_empty ? (struct epoch_rows){ &p->copy.emptied, 1 }
			      : (struct epoch_rows){ p->epochs.v, p->epochs.n };
}

int32_t epoch_rows_get_last(const struct partition *p)
{
	struct epoch_rows rows = epoch_rows_get(p);

	return rows.n > 0 ? rows.v[rows.n - 1].epoch : EPOCH_NONE;
}
