/* kafka_options.h - the status of each option of Kafka 4.4, and of Weir's own: applied, without
 * effect, or refused.
 *
 * Each kind of node parses the options that it applies with its own rows.  This table answers for
 * all other names: in a node's file, in a change of dynamic configs, and in a description. */
#pragma once
#include "common/base/conf/conf.h"

#define KAFKA_CONTROLLERS_DECIDE "the controllers decide this: set it in their files"

enum kafka_status {
	KAFKA_BROKER,     /* brokers apply it, and controllers may */
	KAFKA_CONTROLLER, /* only controllers apply it */
	KAFKA_PROVIDER,   /* it configures a config provider, before the rows parse the file */
	KAFKA_IGNORED,    /* it has no effect: a value other than the default draws a warning */
	KAFKA_REFUSED,    /* to ignore a value other than the default would be unsafe */
};

struct kafka_option {
	const char *name; /* ending in '*': every option with this prefix */
	enum kafka_status status;
	const char *usual; /* Kafka's default */
	const char *also;  /* another value that ordinary files have and that needs no warning */
	const char *why;   /* the reason, if it is ignored or refused */
	bool is_dynamic;   /* it can be set while brokers run */
	bool is_tuning;    /* a dynamic value is stored without effect, which endangers nothing */
	bool is_cluster_wide; /* controllers apply it, so one broker's value has no effect */
	bool is_secret;
};
extern const struct kafka_option kafka_broker_options[], kafka_group_options[];
extern const int kafka_n_broker_options, kafka_n_group_options;

/* Finds an option of brokers or controllers, also behind listener.name.NAME.  NULL: unknown. */
const struct kafka_option *kafka_option_find(struct str key);
/* Finds a group config of Kafka that Weir refuses.  NULL: there is none of this name. */
const struct kafka_option *kafka_option_find_group(struct str name);
/* Whether this value asks for nothing that the option's absence would not give. */
bool kafka_option_is_default(const struct kafka_option *, struct str value);
/* Whether the value of a broker config must not be shown.  An unknown one may be a password. */
bool kafka_option_is_hidden(struct str key);
/* Why an option may not be set for a single broker.  NULL: it may. */
const char *kafka_option_refuse_for_broker(struct str name);

/* For conf_ask.  reader: KAFKA_BROKER or KAFKA_CONTROLLER.  is_shared: the other kind of node may
 * read the same file. */
enum conf_verdict kafka_option_judge(enum kafka_status reader, bool is_shared, struct str key,
				     struct str value, char *why, size_t cap);
