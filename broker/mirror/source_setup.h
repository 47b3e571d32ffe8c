/* source_setup.h - the requests that make a new connection to a source usable.  Pure.
 *
 *   ApiVersions -> [SaslHandshake -> SaslAuthenticate ...] -> Metadata, for the cluster id
 *
 * Re-authentication (KIP-368) repeats the part in brackets. */
#pragma once
#include "common/meta/config/source_options.h"
#include "common/wire/schema.h"
#include "kafka/apis.h"
#include "kafka/metadata.h"

struct version_range {
	int16_t min, max; /* max -1: the broker lacks this API */
};

struct source_setup {
	const struct source_options *options;
	struct prng *prng;
	struct arena mem;
	/* The request to send next; NULL: the setup is complete. */
	const void *request;
	int16_t key, version;
	/* Results.  `metadata` is NULL after a re-authentication, and points into the last
	 * frame. */
	struct version_range versions[KAFKA_APIS];
	int64_t session_ms; /* 0: unlimited */
	const struct metadata_response *metadata;
	struct sasl_client sasl;
	bool is_renewal;
};

void source_setup_begin(struct source_setup *, const struct source_options *, struct prng *);
void source_setup_renew(struct source_setup *);
void source_setup_fini(struct source_setup *); /* frees its memory; the versions stay */
/* Takes the response to `request`.  After an error `why` has the end of a sentence about the
 * broker. */
must_check enum err source_setup_step(struct source_setup *, struct reader *, struct text *why);
/* The same for a connection that the broker closed instead of answering `request`. */
void source_setup_explain_close(const struct source_setup *, struct text *why);
/* The highest version in the range that both sides know; -1: none, and `why` is written. */
int16_t source_setup_choose_version(const struct source_setup *, int16_t key, struct version_range,
				    struct text *why);
