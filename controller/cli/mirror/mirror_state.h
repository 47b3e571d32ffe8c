/* mirror_state.h - one mirror as the metadata and the brokers describe it.
 *
 * Functions that return an int print the error and return an exit code. */
#pragma once
#include "common/meta/mirrored_topic.h"
#include "controller/cli/client/view.h"

struct mirror_state {
	struct cli *cli;
	struct view view;
	const char *name;
	const Weir__MirrorRecord *record; /* NULL: there are only sealed topics */
	struct mirrored_topic *topics;    /* by name; in cli->mem, like the reports */
	int n_topics;
	const struct weir_mirror_status_response_managed *manager; /* NULL: it did not report */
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
/* Fails if the command is about the whole mirror, and ACLs may hide some of its topics. */
must_check int mirror_state_require_visible(const struct mirror_state *);
/* The same, and also if the report of the manager or of a copied partition is missing. */
must_check int mirror_state_require_reports(const struct mirror_state *);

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
