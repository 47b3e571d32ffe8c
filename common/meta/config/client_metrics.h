/* client_metrics.h - the configs of a client metrics subscription (KIP-714, resource type 16). */
#pragma once
#include "common/base/conf/conf.h"
#include "common/meta/image.h"

#define CLIENT_METRICS_INTERVAL_MS 300000 /* the default, and the longest that a client gets */

enum client_metrics_config {
	CLIENT_METRICS_INTERVAL,
	CLIENT_METRICS_MATCH,
	CLIENT_METRICS_PREFIXES,
	CLIENT_METRICS_CONFIGS
};
/* The properties of a client that `match` can test. */
enum client_selector {
	SELECTOR_INSTANCE_ID,
	SELECTOR_CLIENT_ID,
	SELECTOR_SOFTWARE_NAME,
	SELECTOR_SOFTWARE_VERSION,
	SELECTOR_SOURCE_ADDRESS,
	SELECTOR_SOURCE_PORT,
	CLIENT_SELECTORS
};
struct client_match {
	struct topic_pattern *patterns[CLIENT_SELECTORS]; /* NULL: any value matches */
};

extern const struct conf_row client_metrics_rows[CLIENT_METRICS_CONFIGS];

/* Writes a sentence to `why` if the config cannot be set.  ERR_NOT_FOUND: an unknown name;
 * ERR_LIMIT: an interval out of range; ERR_INVALID: a malformed value. */
must_check enum err client_metrics_check(struct str name, struct str value, char *why, size_t cap);

/* Compiles the value of `match`.  After a failure there is nothing to free. */
must_check enum err client_match_compile(struct client_match *, struct str value, char *why,
					 size_t cap);
void client_match_fini(struct client_match *);
/* A null value matches no pattern. */
bool client_match_test(const struct client_match *, const struct str values[CLIENT_SELECTORS]);
