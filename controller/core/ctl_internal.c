#include "controller/core/ctl_internal.h"

static const struct home {
	const char *topic, *key, *state, *option;
} homes[] = {
	{ "__consumer_offsets", "group", "committed offsets", "offsets.topic.num.partitions" },
	{ "__transaction_state", "transactional id", "producer ids and open transactions",
	  "transaction.state.log.num.partitions" },
};

static const struct home *find_home(struct str topic)
{
	for (size_t i = 0; i < ARRAY_LEN(homes); i++)
		if (str_eq(topic, str_of(homes[i].topic)))
			return &homes[i];
	return NULL;
}

bool is_coordinator_topic(struct str topic)
{
	return find_home(topic) != NULL;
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

struct kerr_why check_internal_policy(struct ctl_result *r, struct str topic, struct str policy)
{
	const struct home *h = find_home(topic);
	struct topic_conf conf = { .is_deleted = true };

	if (h != NULL && !str_null(policy))
		topic_conf_set(&conf, STR("cleanup.policy"), policy);
	if (h == NULL || (conf.is_compacted && !conf.is_deleted))
		return (struct kerr_why){ KERR_NONE, NULL };
	return because(r, KERR_INVALID_CONFIG,
		       "%s must have cleanup.policy=compact: with another policy, retention would "
		       "delete %s that are still in use.",
		       h->topic, h->state);
}
