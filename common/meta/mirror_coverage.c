#include "common/meta/mirror_coverage.h"

bool mirror_patterns_select(const struct topic_pattern *wanted,
			    const struct topic_pattern *excluded, struct str topic)
{
	return wanted && !mirror_skips_topic(topic) && topic_pattern_matches(wanted, topic) &&
	       !(excluded && topic_pattern_matches(excluded, topic));
}

enum mirror_coverage mirror_coverage_find(const struct image *image,
					  const Weir__MirrorRecord *mirror, struct str topic)
{
	const struct image_topic *local = image_topic_named(image, topic);
	const Weir__MirrorRecord *owner;

	if (!local && mirror_has_deleted(mirror, topic))
		return COVERAGE_DELETED;
	if (!local)
		return mirror->is_ended ? COVERAGE_ENDED : COVERAGE_DUE;
	if (!local->mirror)
		return COVERAGE_NAME_TAKEN;
	if (str_eq(local->mirror->mirror, str_of(mirror->name)))
		return COVERAGE_COPY;
	owner = mirror_find(image, local->mirror->mirror);
	return owner && str_eq(str_of(owner->source_cluster_id), str_of(mirror->source_cluster_id))
		       ? COVERAGE_OTHER_MIRROR
		       : COVERAGE_NAME_TAKEN;
}

bool mirror_coverage_is_missing(enum mirror_coverage coverage)
{
	return coverage >= COVERAGE_DUE;
}

const char *mirror_coverage_explain(enum mirror_coverage coverage)
{
	switch (coverage) {
	case COVERAGE_COPY: break;
	case COVERAGE_OTHER_MIRROR: return "another mirror of this source has its copy";
	case COVERAGE_DELETED:
		return "its copy was deleted here: give --topics again to copy it anew";
	case COVERAGE_DUE:
		return "the mirror has not created its copy: see weir mirror describe, and check "
		       "the ACLs of the mirror's user";
	case COVERAGE_NAME_TAKEN:
		return "a topic of this name exists here: add it to --exclude-topics, or delete it "
		       "if nothing uses it";
	case COVERAGE_ENDED: return "the mirror has ended";
	}
	return NULL;
}
