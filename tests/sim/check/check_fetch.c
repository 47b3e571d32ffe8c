/* check_fetch.c - see check_fetch.h. */
#include "tests/sim/check/check_fetch.h"

#include "common/wire/batch.h"
#include "tests/sim/check/rules.h"

#define RULE 81

/* Compaction may have removed the first records of a transaction that follows the last batch. */
static void check_aborted(const struct fetch_response_partition *p, int64_t last_offset,
			  bool may_have_holes)
{
	for (int32_t i = 0; i < p->n_aborted_transactions; i++)
		if (p->records.n <= 0 ||
		    (p->aborted_transactions[i].first_offset > last_offset && !may_have_holes))
			rule_broken(RULE,
				    "partition %d: records up to %lld, a transaction from %lld on",
				    p->partition_index, (long long)last_offset,
				    (long long)p->aborted_transactions[i].first_offset);
}

void check_fetched(struct fetch_tally *t, const struct fetch_response_partition *p,
		   int32_t partition_max_bytes, bool may_have_holes)
{
	int64_t at = 0, last_offset = -1;
	struct batch b;

	for (; at < p->records.n; at += b.size, t->n_batches++) {
		if (batch_view(&b, p->records.at + at, p->records.n - at) != BATCH_OK ||
		    b.size > p->records.n - at)
			rule_broken(RULE, "partition %d: %d bytes, of which whole batches are %lld",
				    p->partition_index, p->records.n, (long long)at);
		last_offset = batch_last_offset(&b);
	}
	t->bytes += at;
	if (t->n_batches > 1 && at > partition_max_bytes)
		rule_broken(RULE, "partition %d: %lld bytes, the limit is %d", p->partition_index,
			    (long long)at, partition_max_bytes);
	if (t->n_batches > 1 && t->bytes > t->max_bytes)
		rule_broken(RULE, "%lld bytes in %lld batches, the limit is %lld",
			    (long long)t->bytes, (long long)t->n_batches, (long long)t->max_bytes);
	check_aborted(p, last_offset, may_have_holes);
}
