/* config_rules.h - chooses the configs of a copy from the effective configs of the source's topic.
 *
 * The copy gets the topic's overrides, and the source's defaults where this cluster's are others.
 * Configs that remove records are always set, so that no later default of this cluster applies. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/config/topic_conf.h"
#include "kafka/describe_configs.h"

struct mirror_configs {
	Weir__Config **v;
	size_t n;
	/* A config that removes records is missing or unusable, and is set to keep them all. */
	const char *unusable;
	bool needs_fsync; /* flush.ack=fsync is among them, which only a creation applies */
	char skipped[256]; /* overrides that are refused or stay local: "a=1, b=2" */
};

/* This cluster's defaults as text, by row of topic_conf_rows. */
const struct str *mirror_list_defaults(struct arena *, const struct topic_conf *defaults);
void mirror_choose_configs(struct arena *, const struct describe_configs_response_result *,
			   const struct str *defaults, struct mirror_configs *out);
bool mirror_configs_differ(const struct mirror_configs *, const struct image_topic *copy);

struct group_config_memory { /* zeroed at first */
	uint64_t agreed, sent; /* hashes of the last value that was copied, and of the next one */
};
enum group_config_step { GROUP_CONFIG_KEEP, GROUP_CONFIG_COPY, GROUP_CONFIG_CONFLICT };
/* A group's config follows the source, unless it has another value here.  Null: it is not set. */
enum group_config_step mirror_judge_group_config(struct group_config_memory *, struct str source,
						 struct str here);
