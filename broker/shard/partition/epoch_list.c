/* epoch_list.c - see epoch_list.h. */
#include "broker/shard/partition/epoch_list.h"

#include "broker/shard/partition/partition.h"

struct epoch_list epoch_list_get(const struct partition *p)
{
	bool is_still_empty = p->epochs.n == 0 && p->copy.emptied.start_offset > 0 && p->log &&
			      p->copy.emptied.start_offset == plog_end(p->log);

	return is_still_empty ? (struct epoch_list){ &p->copy.emptied, 1 }
			      : (struct epoch_list){ p->epochs.v, p->epochs.n };
}

int32_t epoch_list_get_last(const struct partition *p)
{
	struct epoch_list rows = epoch_list_get(p);

	return rows.n > 0 ? rows.v[rows.n - 1].epoch : EPOCH_NONE;
}
