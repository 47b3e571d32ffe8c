#include "tests/sim/workload/table.h"

#include "tests/sim/check/rules.h"
#include "tests/sim/check/txns.h"

#define TOMBSTONE_ODDS 8

static uint32_t stir(uint64_t value)
{
	value = (value ^ value >> 31) * 0x9e3779b97f4a7c15;
	return (uint32_t)((value ^ value >> 29) * 0xbf58476d1ce4e5b9 >> 32);
}

uint32_t table_key(const struct cluster *c, uint64_t value)
{
	return stir(value) / TOMBSTONE_ODDS % (uint32_t)c->keys;
}

bool table_is_tombstone(uint64_t value)
{
	return stir(value) % TOMBSTONE_ODDS == 0;
}

/* A tombstone has its value in a header without a name: cluster_value looks there. */
void table_dress(const struct cluster *c, struct record *r, struct table_dress *dress)
{
	uint64_t value = cluster_value(r);

	if (c->keys == 0)
		return;
	dress->key = table_key(c, value);
	r->key = (struct str){ (const char *)&dress->key, sizeof(dress->key) };
	if (!table_is_tombstone(value))
		return;
	dress->header[0] = 0;
	dress->header[1] = 2 * sizeof(value); /* zigzag */
	memcpy(dress->header + 2, &value, sizeof(value));
	r->value = (struct str){ 0 };
	r->n_headers = 1;
	r->headers = dress->header;
	r->headers_end = dress->header + sizeof(dress->header);
}

static bool is_in_force(const struct truth *truth, const struct fact *f)
{
	return !f->is_marker && (f->txn < 0 || truth->txns[f->txn].is_committed);
}

bool table_is_void(const struct cluster *c, const struct truth *truth, int64_t offset)
{
	const struct fact *f = truth_at(truth, offset);
	uint32_t key = table_key(c, f->value);

	if (!is_in_force(truth, f))
		return truth->txns[f->txn].marker >= 0;
	for (int64_t at = offset + 1; at < truth->n; at++) {
		f = truth_at(truth, at);
		if (is_in_force(truth, f) && table_key(c, f->value) == key)
			return true;
	}
	return false;
}

void table_passed_over(struct cluster *c, const struct sim_topic *t, int partition, int64_t from,
		       int64_t to)
{
	const struct truth *truth = &t->truth[partition];

	if (t->may_go || t->is_unclean)
		return;
	for (int64_t at = i64_max(from, truth->log_start); at < to; at++) {
		const struct fact *f = at < truth->n ? truth_at(truth, at) : NULL;

		if (f && (f->base_offset == UNSEEN || f->is_marker))
			continue;
		if (!f || (!table_is_tombstone(f->value) && !table_is_void(c, truth, at)))
			rule_broken(63, "%s-%d: a reader goes from %lld to %lld and misses %lld",
				    t->name, partition, (long long)from, (long long)to,
				    (long long)at);
		sim_txn_compacted(c, f->value);
	}
}
