/* mirror_preview.h - what a mirror with given settings would copy from its source, and what not. */
#pragma once
#include "common/meta/mirrors.h"
#include "controller/cli/mirror/cluster_probe.h"

struct previewed_topic {
	struct str name;
	int32_t n_partitions;
	bool is_copied;
	const char *problem; /* NULL: none */
};

struct mirror_preview { /* in the memory of the command and of the probe */
	struct cli *cli;
	bool has_source; /* false: the source was not contacted, and the lists are empty */
	struct previewed_topic *topics;
	int32_t n_topics, n_denied;
	struct str *groups;
	int32_t n_groups;
	bool lacks_groups; /* the source did not list all of them */
	const char *not_copied[10];
	int32_t n_not_copied;
};

/* Checks the syntax of --topics, --exclude-topics and --groups; returns an exit code. */
must_check int mirror_preview_check_patterns(struct cli *);
/* `source` may be NULL. */
void mirror_preview_make(struct mirror_preview *, struct cli *, const Weir__MirrorRecord *,
			 const struct image *here, struct cluster_probe *source);
/* For a dry run: returns an exit code, after an error if something could not be seen. */
must_check int mirror_preview_check_complete(const struct mirror_preview *,
					     const Weir__MirrorRecord *, struct cluster_probe *);
/* `result` is "created", "would be created" and so on. */
void mirror_preview_print(const struct mirror_preview *, const Weir__MirrorRecord *,
			  const char *result);
