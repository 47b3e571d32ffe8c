/* check_retention.c - no record is deleted before its time, by the true clock and the most lenient
 * setting (72).  Compaction changes which record of a segment is the newest, so compacted topics
 * are left to check_table.c. */
#include "tests/sim/check/check.h"
#include "tests/sim/workload/table.h"

void check_retention(const struct spot *s)
{
	const struct world *w = s->c->world;
	const struct view *v = s->view;
	int64_t now_ms = w->wall_base_ms + w->now_us / 1000, keep_ms = s->topic->retention_ms;
	int64_t start = i64_min(s->p->replica.log_start, v->verified);

	if (!s->c->watches_retention || start <= v->log_start || s->topic->is_internal ||
	    s->topic->is_unclean || is_table(s->c, s->topic))
		return;
	for (int32_t i = 0; i < v->n_batches && v->batches[i].last_offset < start; i++) {
		const struct seen_batch *b = &v->batches[i];
		int64_t age_ms = now_ms - b->max_timestamp_ms;

		if (b->last_offset >= i64_max(v->log_start, s->truth->base) &&
		    (keep_ms < 0 || age_ms + s->c->retention_slack_ms < keep_ms))
			spot_broken(s, 72, "the batch at %lld is deleted after %lld ms of %lld",
				    (long long)b->base_offset, (long long)age_ms,
				    (long long)keep_ms);
	}
}
