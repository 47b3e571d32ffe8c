/* mirror_coverage.h - what becomes of a topic that a mirror's source has.
 *
 * The manager copies by these rules, and the commands judge by them. */
#pragma once
#include "common/meta/mirrors.h"

enum mirror_coverage {
	COVERAGE_COPY,         /* it has a copy, in any state */
	COVERAGE_OTHER_MIRROR, /* another mirror of the same source has one */
	COVERAGE_DELETED,      /* an operator deleted its copy */
	COVERAGE_DUE,          /* the manager is to create the copy */
	COVERAGE_NAME_TAKEN,
	COVERAGE_ENDED,
};

/* A NULL pattern matches nothing. */
bool mirror_patterns_select(const struct topic_pattern *wanted,
			    const struct topic_pattern *excluded, struct str topic);
/* Assumes that the patterns select the topic. */
enum mirror_coverage mirror_coverage_find(const struct image *, const Weir__MirrorRecord *,
					  struct str topic);
/* Whether the topic should have a copy, and has none. */
bool mirror_coverage_is_missing(enum mirror_coverage);
/* Says why this mirror has no copy; NULL if it has one. */
const char *mirror_coverage_explain(enum mirror_coverage);
