/* source_topics.h - the source's current topics, against which a mirror is judged. */
#pragma once
#include "common/meta/mirror_coverage.h"
#include "controller/cli/mirror/cluster_probe.h"
#include "controller/cli/mirror/name_list.h"

struct listed_topic {
	const struct metadata_response_topic *metadata;
	bool is_selected;
	bool is_excluded; /* by --exclude-topics */
	enum mirror_coverage coverage;
};
struct listed_topics { /* by name, without internal topics; in the probe's memory */
	struct listed_topic *v;
	int32_t n;
};

struct listed_topics source_topics_list(struct cluster_probe *, const Weir__MirrorRecord *,
					const struct image *here);
bool listed_topic_lacks_copy(const struct listed_topic *);

/* Checks that the source's ACLs hide no topic that the mirror selects or, with a NULL mirror, no
 * topic or group at all.  Returns an exit code; the probe's `problem` then says why. */
must_check int source_topics_check_visible(struct cluster_probe *, const Weir__MirrorRecord *);
/* The same for the given names. */
must_check int source_topics_check_names(struct cluster_probe *, const struct name_list *);
