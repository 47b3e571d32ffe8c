/* mirrored_topic.h - a mirror's topics with what their leaders report, and sums of the lag.
 *
 * The command and the console show these.  They borrow from the image and the reports. */
#pragma once
#include "common/base/arena.h"
#include "common/meta/mirror_status.h"
#include "common/meta/mirrors.h"
#include "kafka/weir_mirror_status.h"

#define TOPIC_STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name

typedef struct weir_mirror_status_response_partition mirror_report;

struct mirrored_topic {
	const char *name; /* in the arena */
	const struct image_topic *image;
	Weir__MirrorTopicState state;
	const mirror_report **reports; /* by partition; NULL: its leader did not report it */
};

struct mirror_lag { /* -1: unknown */
	int64_t records, bytes, ms;
	int64_t source_age_ms; /* since the source last responded */
	int32_t n_partitions, n_stopped, n_waiting;
};

/* Lists the mirror's topics by name, without reports; returns their number. */
int mirrored_topics_select(const struct image *, struct str mirror, struct arena *,
			   struct mirrored_topic **);
/* Takes one broker's reports.  Returns its section as the mirror's manager, or NULL. */
const struct weir_mirror_status_response_managed *
mirrored_topics_take_reports(struct mirrored_topic *, int n, struct str mirror,
			     const struct weir_mirror_status_response *);
/* Of the topics that still follow the source. */
struct mirror_lag mirrored_topics_sum_lag(const struct mirrored_topic *, int n);
/* "active", "waiting", "paused", "stopped", "switching", "ended" or "sealed".  The record may be
 * NULL. */
const char *mirrored_topics_summarize(const struct mirrored_topic *, int n,
				      const Weir__MirrorRecord *);

struct mirror_lag mirrored_topic_sum_lag(const struct mirrored_topic *);
bool mirrored_topic_is_switched(const struct mirrored_topic *); /* promoted or failed over */
bool mirrored_topic_is_switching(const struct mirrored_topic *);
const char *mirrored_topic_get_state(const struct mirrored_topic *, int32_t partition);
/* Why the partition does not copy; null if it does, or is not meant to. */
struct str mirrored_topic_get_reason(const struct mirrored_topic *, int32_t partition);

/* Both accept NULL. */
struct mirror_lag mirror_report_get_lag(const mirror_report *);
bool mirror_report_is_stopped(const mirror_report *);

const char *mirror_note_get_kind(const struct weir_mirror_status_response_note *);
