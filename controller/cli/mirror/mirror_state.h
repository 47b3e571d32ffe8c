/* mirror_state.h - one mirror as the metadata and the brokers describe it.
 *
 * Functions that return an int print the error and return an exit code. */
#pragma once
#include "common/meta/mirror_status.h"
#include "common/meta/mirrors.h"
#include "controller/cli/client/view.h"
#include "kafka/weir_mirror_status.h"

#define TOPIC_STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name

typedef struct weir_mirror_status_response_partition mirror_report;

struct mirrored_topic {
	const char *name;
	const struct image_topic *image;
	Weir__MirrorTopicState state;
	const mirror_report **reports; /* by partition; NULL: its leader did not report it */
};

struct mirror_state {
	struct cli *cli;
	struct view view;
	const char *name;
	const Weir__MirrorRecord *record; /* NULL: there are only sealed topics */
	struct mirrored_topic *topics;    /* by name; in cli->mem, like the reports */
	int n_topics;
	const struct weir_mirror_status_response_managed *manager; /* NULL: it did not report */
};

struct mirror_lag { /* -1: unknown */
	int64_t records, bytes, ms;
	int64_t source_age_ms; /* since the source last responded */
	int32_t n_partitions, n_stopped, n_waiting;
};

/* Loads the mirror that the first argument names, with the topics that the others name, or with all
 * of its topics.  mirror_state_free is needed whatever it returns. */
must_check int mirror_state_load(struct cli *, struct mirror_state *);
/* The same for a state that is loaded; all pointers into it end. */
must_check int mirror_state_reload(struct mirror_state *);
void mirror_state_free(struct mirror_state *);
/* Selects another mirror of the loaded view, with all its topics. */
void mirror_state_select(struct mirror_state *, const char *name);
/* Asks the brokers for the reports. */
void mirror_state_read_reports(struct mirror_state *);
/* Refuses a state without a record. */
must_check int mirror_state_require_record(const struct mirror_state *);

/* Of all topics that are still copies, or of one topic. */
struct mirror_lag mirror_state_sum_lag(const struct mirror_state *);
struct mirror_lag mirrored_topic_sum_lag(const struct mirrored_topic *);
struct mirror_lag mirror_report_get_lag(const mirror_report *); /* NULL is fine */
bool mirrored_topic_is_switched(const struct mirrored_topic *); /* promoted or failed over */
bool mirror_report_is_stopped(const mirror_report *);           /* NULL is fine */
bool mirrored_topic_is_switching(const struct mirrored_topic *);
const char *mirror_report_get_state(const mirror_report *);      /* NULL: "unknown" */
const char *mirror_state_summarize(const struct mirror_state *); /* "active", "stopped" */
const char *mirror_join_addresses(struct cli *, const Weir__MirrorRecord *);
/* Whether the source is secured, and the command line has no credentials for it. */
bool mirror_needs_credentials(const struct cli *, const Weir__MirrorRecord *);

struct out;
#define MIRROR_LAG_COLUMNS                                                                         \
	{ "LAG", "lag_records", OUT_RIGHT }, { "BYTES", "lag_bytes", OUT_RIGHT },                  \
	{                                                                                          \
		"AGE", "lag_ms", OUT_RIGHT                                                         \
	}
#define MIRROR_LAG_JSON "lag_records:int? lag_bytes:int? lag_ms:int?"
void mirror_lag_add_cells(struct out *, struct mirror_lag);
struct json;
void mirror_lag_write_json(struct json *, struct mirror_lag);
void mirror_write_known(struct json *, const char *key, int64_t); /* null if it is negative */
const char *mirror_lag_format(struct cli *, struct mirror_lag);   /* "12 records, 3 kB, 2s" */
