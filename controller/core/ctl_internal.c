#include "controller/core/ctl_internal.h"

#include "common/base/text.h"
#include "common/meta/topic_names.h"

static const struct required_config compacted[] = { { "cleanup.policy", "compact" }, { 0 } };
static const struct required_config pruned[] = {
	{ "cleanup.policy", "delete" }, { "retention.bytes", "-1" }, { "retention.ms", "-1" }, { 0 }
};

static const struct home {
	const char *topic, *key, *state, *option;
	const struct required_config *required;
} homes[] = {
	{ "__consumer_offsets", "group", "committed offsets", "offsets.topic.num.partitions",
	  compacted },
	{ "__transaction_state", "transactional id", "producer ids and open transactions",
	  "transaction.state.log.num.partitions", compacted },
	{ "__share_group_state", "share partition", "the acknowledgements of share groups",
	  "share.coordinator.state.topic.num.partitions", pruned },
};

static const struct home *find_home(struct str topic)
{
	for (size_t i = 0; i < ARRAY_LEN(homes); i++)
		if (str_eq(topic, str_of(homes[i].topic)))
			return &homes[i];
	return NULL;
}

const struct required_config *get_required_configs(struct str topic)
{
	static const struct required_config none = { 0 };
	const struct home *h = find_home(topic);

	return h ? h->required : &none;
}

struct kerr_why check_internal_growth(struct ctl_result *r, struct str topic)
{
	const struct home *h = find_home(topic);

	if (h == NULL)
		return (struct kerr_why){ KERR_NONE, NULL };
	return because(
		r, KERR_INVALID_PARTITIONS,
		"Partitions cannot be added to %s: their number decides where each %s is "
		"stored, so %s would no longer be found. Set %s before the topic is created; "
		"to spread the load, move its partitions to other brokers.",
		h->topic, h->key, h->state, h->option);
}

struct kerr_why check_internal_deletion(struct ctl_result *r, struct str topic)
{
	const struct home *h = find_home(topic);

	if (h == NULL)
		return (struct kerr_why){ KERR_NONE, NULL };
	return because(r, KERR_POLICY_VIOLATION,
		       "%s stores %s, and is deleted only when the brokers confirm that no %s is "
		       "left. To accept the loss, run `weir topics delete %s --force`.",
		       h->topic, h->state, h->key, h->topic);
}

static bool meets_requirement(const struct required_config *c, struct str value)
{
	struct topic_conf conf = { 0 };

	if (str_null(value))
		return false;
	if (strcmp(c->name, "cleanup.policy") != 0)
		return str_eq(str_trim(value), str_of(c->value));
	topic_conf_set(&conf, STR("cleanup.policy"), value);
	return strcmp(c->value, "compact") == 0 ? conf.is_compacted && !conf.is_deleted
						: conf.is_deleted && !conf.is_compacted;
}

struct kerr_why check_internal_config(struct ctl_result *r, struct str topic, struct str name,
				      struct str value)
{
	const struct home *h = find_home(topic);

	if (h && str_eq(name, STR(TOPIC_KEY_HASH_CONFIG)))
		return because(r, KERR_INVALID_CONFIG,
			       TOPIC_KEY_HASH_CONFIG
			       " of %s cannot change: it decides where each %s is "
			       "stored, so %s would no longer be found.",
			       h->topic, h->key, h->state);
	for (const struct required_config *c = get_required_configs(topic); h && c->name; c++) {
		if (!str_eq(name, str_of(c->name)) || meets_requirement(c, value))
			continue;
		if (h->required == compacted)
			return because(r, KERR_INVALID_CONFIG,
				       "%s must have cleanup.policy=compact: with another policy, "
				       "retention would delete %s that are still in use.",
				       h->topic, h->state);
		return because(
			r, KERR_INVALID_CONFIG,
			"%s must have %s=%s: compaction or retention would delete %s that are "
			"still in use. Its coordinators delete obsolete records themselves.",
			h->topic, c->name, c->value, h->state);
	}
	return (struct kerr_why){ KERR_NONE, NULL };
}
