#include "broker/config/broker_conf_lists.h"

#include <stdio.h>

#include "broker/core/partition/replica_selector.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/env/address.h"
#include "common/meta/config/ip_overrides.h"
#include "common/meta/config/kafka_options.h"

#define ASSIGNORS "org.apache.kafka.coordinator.group.assignor."
#define PROTOCOLS "group.coordinator.rebalance.protocols"

static void warn_of_entry(const char *option, struct str entry, const char *reason)
{
	char why[512];

	(void)snprintf(why, sizeof(why), "%s: '%.*s' %s", option, (int)size_min(entry.n, 200),
		       entry.at, reason);
	log_warn("conf", "option ignored", F_Z("why", why));
}

/* Gives the list in the short names that clients use; without a usable entry, the default. */
static struct str shorten_assignors(struct str list)
{
	bool has_uniform = false, has_range = false, is_range_first = false;
	struct str one;

	while (str_cut(&list, ',', &one)) {
		one = str_trim(one);
		if (address_names(STR("uniform," ASSIGNORS "UniformAssignor"), one)) {
			has_uniform = true;
		} else if (address_names(STR("range," ASSIGNORS "RangeAssignor"), one)) {
			is_range_first |= !has_uniform;
			has_range = true;
		} else if (one.n > 0) {
			warn_of_entry("group.consumer.assignors", one,
				      "is left out: the assignors are uniform and range");
		}
	}
	if (has_uniform != has_range)
		return has_range ? STR("range") : STR("uniform");
	return is_range_first ? STR("range,uniform") : STR("uniform,range");
}

static void warn_of_protocols(struct str list)
{
	struct str one;

	if (kafka_option_is_default(kafka_option_find(STR(PROTOCOLS)), list))
		return;
	if (!address_names(list, STR("classic")))
		warn_of_entry(PROTOCOLS, list, "lacks classic, which cannot be disabled");
	while (str_cut(&list, ',', &one))
		if (str_trim(one).n > 0 &&
		    !address_names(STR("classic,consumer,share"), str_trim(one)))
			warn_of_entry(PROTOCOLS, str_trim(one),
				      "is left out: the protocols are classic and consumer");
}

void broker_conf_settle_groups(struct broker_conf *c)
{
	c->consumer_assignors = shorten_assignors(c->consumer_assignors);
	c->is_consumer_protocol_off =
		c->group_protocols.n > 0 && !address_names(c->group_protocols, STR("consumer"));
	warn_of_protocols(c->group_protocols);
	if (!address_names(STR("simple," ASSIGNORS "SimpleAssignor"), str_trim(c->share_assignors)))
		warn_of_entry("group.share.assignors", c->share_assignors,
			      "is left out: the only assignor is simple");
}

void broker_conf_settle_selector(struct broker_conf *c)
{
	c->replica_selector = str_trim(c->replica_selector);
	if (c->replica_selector.n == 0 ||
	    str_eq(c->replica_selector, STR(REPLICA_SELECTOR_RACK_AWARE)))
		return;
	warn_of_entry("replica.selector.class", c->replica_selector,
		      "cannot be loaded, so consumers read from leaders; the only selector "
		      "is " REPLICA_SELECTOR_RACK_AWARE);
	c->replica_selector.n = 0;
}

/* A listener's limits hold beside the broker's, so it does not inherit them. */
void broker_conf_settle_limits(struct broker_conf *c, const struct conf_store *store)
{
	char why[256];

	for (int32_t i = 0; i < c->n_listeners; i++) {
		struct broker_conf own = { .dynamic.connections = CONNECTION_LIMITS_NONE };

		conf_scoped(store, c->listener[i].name, &own);
		c->listener[i].connections = own.dynamic.connections;
	}
	if (ip_overrides_check(c->dynamic.ip_overrides, why, sizeof(why)))
		log_warn("conf", "option ignored", F_Z("why", why));
}

static bool has_listener(const struct broker_conf *c, struct str name)
{
	for (int32_t i = 0; i < c->n_listeners; i++)
		if (str_same(c->listener[i].name, name))
			return true;
	return false;
}

/* A scope is NAME or NAME.MECHANISM.  The controllers' listeners have TLS and SASL options too. */
static bool is_scope_read(const struct broker_conf *c, const struct conf_row *row, struct str scope)
{
	const char *dot = memrchr(scope.at, '.', scope.n);
	struct str name = { scope.at, dot ? (size_t)(dot - scope.at) : scope.n };

	if (dynamic_conf_row(str_of(row->name)))
		return has_listener(c, scope);
	return has_listener(c, scope) || has_listener(c, name) ||
	       address_names(c->controller_listeners, scope) ||
	       address_names(c->controller_listeners, name);
}

void broker_conf_warn_of_scopes(const struct broker_conf *c, const struct conf_store *store)
{
	const struct conf_row *row;
	struct str scope;

	for (int32_t i = 0; (row = conf_get_scoped(store, i, &scope)); i++)
		if (!is_scope_read(c, row, scope))
			warn_of_entry(row->name, scope,
				      "after listener.name. is not one of this broker's listeners");
}
