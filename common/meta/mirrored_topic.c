/* mirrored_topic.c - see mirrored_topic.h. */
#include "common/meta/mirrored_topic.h"

#include <stdlib.h>

int mirrored_topics_select(const struct image *image, struct str mirror, struct arena *mem,
			   struct mirrored_topic **topics)
{
	int n = 0;

	*topics = arena_must(mem, sizeof(**topics) * (size_t)image->n_topics + 1);
	for (int32_t i = 0; i < image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(image, i);

		if (t->mirror && str_eq(t->mirror->mirror, mirror))
			(*topics)[n++] = (struct mirrored_topic){
				arena_printf(mem, "%.*s", (int)t->name.n, t->name.at).at, t,
				t->mirror->state,
				arena_must(mem,
					   sizeof(mirror_report *) * (size_t)t->n_partitions + 1)
			};
	}
	return n;
}

static int compare_with_topic(const void *name, const void *topic)
{
	return str_cmp(*(const struct str *)name,
		       ((const struct mirrored_topic *)topic)->image->name);
}

/* A broker that has just lost a partition may still report it: the later leader epoch wins. */
static void keep_reports(struct mirrored_topic *topics, int n,
			 const struct weir_mirror_status_response_topic *of)
{
	struct mirrored_topic *t =
		bsearch(&of->name, topics, (size_t)n, sizeof(*topics), compare_with_topic);

	for (int32_t i = 0; t && uuid_eq(t->image->id, of->topic_id) && i < of->n_partitions; i++) {
		const mirror_report *r = &of->partitions[i];

		if (image_partition(t->image, r->partition) && r->state >= 0 &&
		    r->state < MIRROR_PARTITION_STATES &&
		    (!t->reports[r->partition] ||
		     t->reports[r->partition]->leader_epoch < r->leader_epoch))
			t->reports[r->partition] = r;
	}
}

const struct weir_mirror_status_response_managed *
mirrored_topics_take_reports(struct mirrored_topic *topics, int n, struct str mirror,
			     const struct weir_mirror_status_response *from)
{
	for (int32_t i = 0; i < from->n_topics; i++)
		keep_reports(topics, n, &from->topics[i]);
	for (int32_t i = 0; i < from->n_managed; i++)
		if (str_eq(from->managed[i].mirror, mirror))
			return &from->managed[i];
	return NULL;
}

/* ---- states ---------------------------------------------------------------------------------- */

bool mirror_report_is_stopped(const mirror_report *r)
{
	return r && r->state >= MIRROR_PARTITION_DIVERGED;
}

bool mirrored_topic_is_switched(const struct mirrored_topic *t)
{
	return !mirror_topic_is_read_only(t->image);
}

bool mirrored_topic_is_switching(const struct mirrored_topic *t)
{
	return t->state == TOPIC_STATE(DRAINING) || t->state == TOPIC_STATE(STOPPING) ||
	       t->state == TOPIC_STATE(FAILING_OVER);
}

const char *mirrored_topic_get_state(const struct mirrored_topic *t, int32_t p)
{
	static const char *const names[MIRROR_PARTITION_STATES] = { "copying",  "idle", "waiting",
								    "diverged", "gap",  "stale",
								    "invalid" };

	if (t->reports[p])
		return names[t->reports[p]->state];
	return image_partition(t->image, p)->mirroring.is_copy ? "unknown" : "idle";
}

struct str mirrored_topic_get_reason(const struct mirrored_topic *t, int32_t p)
{
	if (t->reports[p])
		return t->reports[p]->reason;
	if (!image_partition(t->image, p)->mirroring.is_copy)
		return (struct str){ 0 };
	return image_partition(t->image, p)->leader < 0
		       ? STR("it has no leader here; see: weir cluster health")
		       : STR("its leader has not reported on it");
}

const char *mirror_note_get_kind(const struct weir_mirror_status_response_note *note)
{
	return note->kind == MIRROR_NOTE_NOT_COPIED ? "not copied"
	       : note->kind == MIRROR_NOTE_WAITING  ? "waiting"
	       : note->kind == MIRROR_NOTE_CAUTION  ? "caution"
						    : "problem";
}

/* ---- lag ------------------------------------------------------------------------------------- */

/* One unknown part makes the sum unknown: a partial sum would promise too much. */
static void add_lag(struct mirror_lag *sum, struct mirror_lag part)
{
	sum->records = sum->records < 0 || part.records < 0 ? -1 : sum->records + part.records;
	sum->bytes = sum->bytes < 0 || part.bytes < 0 ? -1 : sum->bytes + part.bytes;
	sum->ms = sum->ms < 0 || part.ms < 0 ? -1 : i64_max(sum->ms, part.ms);
	sum->source_age_ms = sum->source_age_ms < 0 || part.source_age_ms < 0
				     ? -1
				     : i64_max(sum->source_age_ms, part.source_age_ms);
	sum->n_partitions += part.n_partitions;
	sum->n_stopped += part.n_stopped;
	sum->n_waiting += part.n_waiting;
}

struct mirror_lag mirror_report_get_lag(const mirror_report *r)
{
	if (!r)
		return (struct mirror_lag){ -1, -1, -1, -1, .n_partitions = 1 };
	return (struct mirror_lag){ .records = r->lag_records,
				    .bytes = r->lag_bytes,
				    .ms = r->lag_ms,
				    .source_age_ms = r->source_age_ms,
				    .n_partitions = 1,
				    .n_stopped = mirror_report_is_stopped(r),
				    .n_waiting = r->state == MIRROR_PARTITION_WAITING };
}

struct mirror_lag mirrored_topic_sum_lag(const struct mirrored_topic *t)
{
	struct mirror_lag sum = { 0 };

	for (int32_t p = 0; p < t->image->n_partitions; p++)
		add_lag(&sum, mirror_report_get_lag(t->reports[p]));
	return sum;
}

struct mirror_lag mirrored_topics_sum_lag(const struct mirrored_topic *topics, int n)
{
	struct mirror_lag sum = { 0 };

	for (const struct mirrored_topic *t = topics; t < topics + n; t++)
		if (t->state < TOPIC_STATE(PROMOTED) || t->state == TOPIC_STATE(FAILING_OVER))
			add_lag(&sum, mirrored_topic_sum_lag(t));
	return sum;
}

const char *mirrored_topics_summarize(const struct mirrored_topic *topics, int n,
				      const Weir__MirrorRecord *record)
{
	struct mirror_lag lag = mirrored_topics_sum_lag(topics, n);
	bool is_sealed = !record, is_switching = false;

	for (int i = 0; i < n; i++) {
		is_sealed |= topics[i].state == TOPIC_STATE(SEALED);
		is_switching |= mirrored_topic_is_switching(&topics[i]);
	}
	if (is_sealed)
		return "sealed";
	if (lag.n_stopped > 0)
		return "stopped";
	if (is_switching)
		return "switching";
	if (record->is_ended && lag.n_partitions == 0)
		return "ended";
	if (record->is_paused)
		return "paused";
	return lag.n_waiting > 0 ? "waiting" : "active";
}
