/* config_rules.h - chooses the configs of a copy from the effective configs of the source's topic.
 *
 * The copy gets the topic's overrides, and the source's defaults where this cluster's are others.
 * Configs that remove records are always set, so that no later default of this cluster applies. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/topic_conf.h"
#include "kafka/describe_configs.h"

struct mirror_configs {
	Weir__Config **v;
	size_t n;
	/* A config that removes records is missing or unusable: the others must not be applied. */
	const char *unusable;
	char skipped[256]; /* overrides that are refused or stay local: "a=1, b=2" */
};

/* This cluster's defaults as text, by row of topic_conf_rows. */
const struct str *mirror_list_defaults(struct arena *, const struct topic_conf *defaults);
void mirror_choose_configs(struct arena *, const struct describe_configs_response_result *,
			   const struct str *defaults, struct mirror_configs *out);
bool mirror_configs_differ(const struct mirror_configs *, const struct image_topic *copy);
