/* health_sample.h - what one output of `weir cluster health -o json` claims.  Parsing is pure. */
#pragma once
#include "common/base/arena.h"
#include "controller/cli/chaos/check/history.h"

enum health_subject {
	SUBJECT_WRITES,
	SUBJECT_READS,
	SUBJECT_COMMITS,
	SUBJECT_CLUSTER, /* failed: health raises any alarm */
	N_SUBJECTS
};
extern const char *const health_subject_names[N_SUBJECTS]; /* in the JSON and in histories */

struct health_sample {
	enum history_outcome claims[N_SUBJECTS];
	struct str alarm; /* the verdict and the findings, in the arena; empty without an alarm */
};

/* False: the text is no verdict, and every claim is unknown. */
bool health_sample_parse(struct arena *, struct str json, struct health_sample *);
