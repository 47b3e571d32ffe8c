#include "broker/mirror/manager/late_writes.h"

#include "broker/mirror/manager/source_offsets.h"

#define UNKNOWN_END (-1)

struct watched_topic {
	const struct image_topic *copy;
	Weir__MirrorPartitionEnd **ends; /* at the source, which may have added partitions */
	int32_t n_ends;
};

void late_writes_add_topic(struct mirror_task *t, struct late_writes *all,
			   const struct image_topic *copy, const struct metadata_response_topic *in)
{
	const struct topic_pattern *excluded = t->manager->excluded_topics;
	struct watched_topic *w;

	if (!mirror_topic_is_promoted(copy) ||
	    (excluded && topic_pattern_matches(excluded, copy->name)))
		return;
	w = arena_must(&t->arena, sizeof(*w));
	*w = (struct watched_topic){ copy, source_offsets_queue(t, &all->queues, in, UNKNOWN_END),
				     in->n_partitions };
	task_list_add(&t->arena, &all->topics, w);
}

void late_writes_read_ends(struct mirror_task *t, const struct late_writes *all)
{
	source_offsets_read(t, &all->queues, SOURCE_LOG_END);
}

static void note_topic(struct mirror_task *t, const struct watched_topic *w)
{
	const struct image_topic *copy = w->copy;
	bool has_grown = false;
	bool is_unknown = false;

	for (int32_t i = 0; i < w->n_ends; i++) {
		int64_t copied_end =
			i < copy->n_partitions ? image_partition(copy, i)->mirroring.copied_end : 0;

		has_grown |= w->ends[i]->end > copied_end;
		is_unknown |= w->ends[i]->end == UNKNOWN_END;
	}
	if (has_grown)
		task_note(t, MIRROR_NOTE_PROBLEM, copy->name,
			  "topic %.*s has taken records at the source after its promotion, which "
			  "are missing here: stop its producers there. To accept that, add it to "
			  "--exclude-topics",
			  STR_ARG(copy->name));
	else if (is_unknown)
		task_note(t, MIRROR_NOTE_PROBLEM, copy->name,
			  "topic %.*s cannot be checked for writes after its promotion: the source "
			  "does not return its ends",
			  STR_ARG(copy->name));
}

void late_writes_note_problems(struct mirror_task *t, const struct late_writes *all)
{
	for (int32_t i = 0; i < all->topics.n; i++)
		note_topic(t, all->topics.v[i]);
}
