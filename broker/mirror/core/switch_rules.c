#include "broker/mirror/core/switch_rules.h"

#include "common/base/text.h"

#define STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name

/* Each waits_for_ function returns true after it has written the reason. */

static bool waits_for_leaders(const struct switch_facts *f, struct text *why)
{
	for (int32_t i = 0; i < f->n_partitions && !why->n; i++)
		if (!f->partitions[i].has_status)
			text_printf(why, "partition %d has no leader here that responds", i);
	return why->n > 0;
}

static bool waits_for_replicas(const struct switch_facts *f, struct text *why)
{
	for (int32_t i = 0; i < f->n_partitions && !why->n; i++)
		if (!f->partitions[i].is_settled)
			text_printf(
				why,
				"the last records of partition %d are not committed here, or it "
				"has fewer than min.insync.replicas in sync",
				i);
	return why->n > 0;
}

static bool waits_for_offsets(const struct switch_facts *f, struct text *why)
{
	if (f->offsets_problem)
		text_printf(why, "%s", f->offsets_problem);
	else if (!str_null(f->moving_group))
		text_printf(why, "group %.*s may still be committing offsets at the source",
			    (int)f->moving_group.n, f->moving_group.at);
	else if (f->state != STATE(DRAINING) && !f->has_final_offsets)
		text_printf(why, "the last committed offsets are not stored here yet");
	return why->n > 0;
}

static bool waits_for_source(const struct switch_facts *f, struct text *why)
{
	if (f->source_problem)
		text_printf(why, "%s", f->source_problem);
	for (int32_t i = 0; i < f->n_partitions && !why->n; i++)
		if (!f->partitions[i].has_source_end)
			text_printf(why, "the source does not report the end of partition %d", i);
	return why->n > 0;
}

/* Returns whether the ends have moved since the last round that knew them. */
static bool note_ends(struct switch_memory *m, const struct switch_facts *f)
{
	uint64_t hash = (uint64_t)f->n_partitions;
	bool has_moved;

	for (int32_t i = 0; i < f->n_partitions; i++)
		hash = hash * 0x9e3779b97f4a7c15u + (uint64_t)f->partitions[i].source_end;
	has_moved = m->has_ends && hash != m->ends_hash;
	if (has_moved || !m->has_ends)
		*m = (struct switch_memory){ true, has_moved, hash, f->now_ms };
	return has_moved;
}

static bool waits_for_quiet(const struct switch_memory *m, const struct switch_facts *f,
			    struct text *why)
{
	if (f->now_ms - m->ends_since_ms >= SWITCH_QUIET_MS)
		return false;
	if (m->has_seen_writes)
		text_printf(why, "producers still write to the topic at the source");
	else
		text_printf(why, "the source must be without writes for %d seconds",
			    SWITCH_QUIET_MS / 1000);
	return true;
}

static bool waits_for_records(const struct switch_facts *f, struct text *why)
{
	for (int32_t i = 0; i < f->n_partitions && !why->n; i++) {
		const struct switch_partition *p = &f->partitions[i];
		struct str reason = p->reason.n ? p->reason : STR("its leader is not fetching yet");
		/* Equal ends prove equal logs only after a fetch has checked the epochs. */
		bool is_checked =
			p->state == MIRROR_PARTITION_COPYING && p->fetched_end == p->source_end;

		if (p->state >= MIRROR_PARTITION_DIVERGED ||
		    (f->state == STATE(DRAINING) && p->state != MIRROR_PARTITION_COPYING))
			text_printf(why, "partition %d does not follow: %.*s", i, (int)reason.n,
				    reason.at);
		else if (p->log_end < p->source_end)
			text_printf(why, "partition %d has a lag of %lld records", i,
				    (long long)(p->source_end - p->log_end));
		else if (p->log_end > p->source_end)
			text_printf(why,
				    "partition %d ends at %lld here, but at %lld at the source", i,
				    (long long)p->log_end, (long long)p->source_end);
		else if (p->last_stable < p->high_watermark)
			text_printf(why,
				    "a transaction is open at the source in partition %d, from "
				    "offset %lld",
				    i, (long long)p->last_stable);
		else if (f->state == STATE(DRAINING) && !is_checked)
			text_printf(why, "partition %d has not been compared with the source yet",
				    i);
	}
	return why->n > 0;
}

static Weir__MirrorTopicState step_promotion(struct switch_memory *m, const struct switch_facts *f,
					     struct text *why)
{
	if (waits_for_source(f, why))
		return f->state;
	if (note_ends(m, f) && waits_for_quiet(m, f, why))
		return STATE(DRAINING);
	if ((m->has_seen_writes && waits_for_quiet(m, f, why)) || waits_for_leaders(f, why))
		return f->state;
	if (waits_for_records(f, why))
		return STATE(DRAINING);
	if (waits_for_quiet(m, f, why))
		return f->state;
	if (!f->is_described) {
		text_printf(why, "the source's partitions and configs are not copied yet");
		return f->state;
	}
	if (f->state == STATE(DRAINING))
		return waits_for_offsets(f, why) ? f->state : STATE(STOPPING);
	return waits_for_replicas(f, why) || waits_for_offsets(f, why) ? f->state : STATE(PROMOTED);
}

void switch_decide(struct switch_memory *m, const struct switch_facts *f,
		   struct switch_decision *out)
{
	char awaited[SWITCH_WHY_MAX - 64];
	struct text why, whole;

	text_init(&why, awaited, sizeof(awaited));
	text_init(&whole, out->why, sizeof(out->why));
	out->state = f->state;
	if (f->state == STATE(FAILING_OVER)) {
		if (!waits_for_leaders(f, &why) && !waits_for_replicas(f, &why) &&
		    !waits_for_offsets(f, &why))
			out->state = STATE(FAILED_OVER);
	} else if (f->state == STATE(DRAINING) || f->state == STATE(STOPPING)) {
		out->state = step_promotion(m, f, &why);
		if (f->is_overdue) {
			out->state = STATE(ACTIVE);
			text_printf(&whole, "the promotion timed out%s", why.n ? ": " : "");
		}
	}
	text_printf(&whole, "%s", awaited);
}
