/* lag_status.c - derives a group's lag and status from its offsets and the log ends. */
#include "broker/coord/group/lag.h"

#include "common/meta/share_counts.h"

#define LATELY_S 10 /* of Weir__Position.lately */
#define ALONE 5     /* times as long: a partition is stuck while the others move */

/* One may take its partitions one after the other: each of them waits while the others move. */
static bool stands_still(const struct lag_row *r, const struct lag_rules *rules)
{
	int64_t group_ms = rules->now_ms - r->group->moved_ms;

	return r->said.still_ms >= rules->stuck_ms &&
	       (group_ms >= rules->stuck_ms || r->said.still_ms >= ALONE * rules->stuck_ms);
}

/* Consumers commit behind the last record that they received, which may be before a transaction's
 * marker or before aborted records.  These count as lag, as in Kafka, but nothing waits there. */
static bool has_nothing_to_read(const struct lag_row *r)
{
	return r->said.records <= r->at.skipped;
}

/* A group may have no members and be read all the same: by who assigns itself and commits. */
static Weir__LagStatus status_of(const struct lag_row *r, const struct lag_rules *rules)
{
	const Weir__PartitionLag *p = &r->said;

	if (!p->has_records)
		return WEIR__LAG_STATUS__LAG_UNKNOWN;
	if (has_nothing_to_read(r))
		return WEIR__LAG_STATUS__LAG_CURRENT;
	if (p->share && r->group->said.members == 0)
		return WEIR__LAG_STATUS__LAG_STOPPED;
	/* Who reads committed data alone cannot pass an open transaction. */
	if (!p->share &&
	    (r->is_left ||
	     (stands_still(r, rules) && !(r->is_read && p->stable_records <= r->at.skipped))))
		return r->is_read ? WEIR__LAG_STATUS__LAG_STUCK : WEIR__LAG_STATUS__LAG_STOPPED;
	return p->age_ms < LAG_FRESH_MS ? WEIR__LAG_STATUS__LAG_CURRENT
					: WEIR__LAG_STATUS__LAG_LAGGING;
}

/* As fast as it comes nearer to an end that moves away. */
static void foresee(Weir__PartitionLag *p, const Weir__Position *at)
{
	double nearer = p->rate - (double)at->lately / LATELY_S;

	p->has_caught_up_in_ms = p->status == WEIR__LAG_STATUS__LAG_CURRENT ||
				 (p->status == WEIR__LAG_STATUS__LAG_LAGGING && nearer > 0);
	if (p->status == WEIR__LAG_STATUS__LAG_LAGGING && nearer > 0)
		p->caught_up_in_ms = (int64_t)((double)p->records * 1000 / nearer);
}

static int64_t count_complete(const Weir__Position *at)
{
	return at->share ? at->share->complete : 0;
}

/* The finished offsets of a share partition lie just above its start offset, so they are taken to
 * be the first ones that retention deleted. */
int64_t lag_count_unfinished(const Weir__Position *at, int64_t offset)
{
	return i64_max(at->end - i64_max(offset + count_complete(at), at->start), 0);
}

/* A single deleted offset is most likely the marker behind the last record that the group read. */
static int64_t count_deleted(const struct lag_row *r, const struct lag_rules *rules)
{
	int64_t n = i64_max(r->at.start - r->said.committed - count_complete(&r->at), 0);

	return n == 1 && rules->has_transactions ? 0 : n;
}

static void measure(struct lag_row *r, const struct lag_rules *rules)
{
	const Weir__Position *at = &r->at;
	Weir__PartitionLag *p = &r->said;
	int64_t from_ms = r->pace.moved_ms;

	if ((p->share = at->share))
		p->committed = at->share->start_offset;
	p->has_rate = !p->share;
	p->rate = commit_rate_get(&r->pace, rules->now_ms);
	if (!at->has_end)
		return;
	p->has_start = p->has_end = p->has_records = p->has_bytes = true;
	p->start = at->start;
	p->end = at->end;
	if (p->committed < 0) { /* its members' auto.offset.reset says where they begin */
		p->has_records = p->has_bytes = false;
		return;
	}
	p->records = lag_count_unfinished(at, p->committed);
	p->has_deleted_records = true;
	p->deleted_records = count_deleted(r, rules);
	p->has_stable_records = true;
	p->stable_records = i64_max(p->records - at->unstable, 0);
	p->bytes = at->bytes;
	p->has_age_ms = has_nothing_to_read(r) || at->has_next_ms;
	if (has_nothing_to_read(r))
		return;
	if (at->has_next_ms) {
		p->age_ms = i64_max(rules->now_ms - at->next_ms, 0);
		from_ms = i64_max(from_ms, at->next_ms);
	}
	p->has_still_ms = true;
	p->still_ms = i64_max(rules->now_ms - from_ms, 0);
}

/* What no member reads any more says nothing about those who are there. */
static void add_up(struct lag_group *group, const struct lag_row *r)
{
	const Weir__PartitionLag *p = &r->said;
	Weir__GroupLag *g = &group->said;
	bool counts = r->is_read || g->members == 0;

	if (p->status > g->status && counts)
		g->status = p->status;
	g->has_rate = p->has_rate;
	g->rate += p->rate;
	g->without_end +=
		(!p->has_end && p->committed >= 0) || (p->share && p->share->state_epoch < 0);
	if (p->share)
		share_counts_add(g->share, p->share);
	g->has_without_end = g->without_end > 0;
	if (!p->has_records)
		return;
	g->has_records = g->has_bytes = true;
	g->records += p->records;
	g->has_stable_records = true;
	g->stable_records += p->stable_records;
	g->bytes += p->bytes;
	g->has_age_ms |= p->has_age_ms;
	g->age_ms = i64_max(g->age_ms, p->age_ms);
	g->has_still_ms |= p->has_still_ms;
	g->still_ms = i64_max(g->still_ms, counts ? p->still_ms : 0);
	g->has_deleted_records = true;
	g->deleted_records += counts ? p->deleted_records : 0;
	group->is_never |= !p->has_caught_up_in_ms;
	g->has_caught_up_in_ms = !group->is_never;
	g->caught_up_in_ms = i64_max(g->caught_up_in_ms, p->caught_up_in_ms);
}

void lag_judge(struct lag_row *r, const struct lag_rules *rules)
{
	measure(r, rules);
	r->said.status = status_of(r, rules);
	if (r->said.has_records)
		foresee(&r->said, &r->at);
	add_up(r->group, r);
}
