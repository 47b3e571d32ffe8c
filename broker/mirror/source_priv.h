/* source_priv.h - shared by source.c (options, addresses) and source_link.c (connections). */
#pragma once
#include "broker/mirror/source.h"
#include "common/base/map.h"
#include "common/client/setup.h"
#include "common/meta/config/source_options.h"

#define SOURCE_LANES 2

struct source_broker {
	int32_t id;
	struct peer_addr address;
};

struct source {
	struct env *env;
	struct arena mem;
	const char *name;              /* of the mirror */
	struct str *bootstrap_text;    /* these three are as in the record */
	struct str packed_options, expected_cluster_id;
	struct str cluster_id; /* the expected one, else the first that was seen */
	struct str client_id;
	struct source_options options;
	struct tls_context *tls;
	const char *flaw; /* why the record cannot be used; NULL: it can */
	struct peer_addr *bootstrap;
	int32_t n_bootstrap;
	struct source_broker *brokers;
	int32_t n_brokers;
	struct map links; /* by broker id and lane */
	int64_t warn_after_us, n_disconnects;
	char problem[SOURCE_WHY_MAX];
};

/* source.c */
const struct peer_addr *source_find_broker(const struct source *, int32_t id); /* or NULL */
/* The bootstrap addresses and then the known brokers, cyclically. */
const struct peer_addr *source_get_candidate(const struct source *, uint32_t turn);
/* False: it is another cluster's, and `why` has the end of a sentence. */
must_check bool source_accept_metadata(struct source *, const struct metadata_response *,
				       struct text *why);
void source_learn_coordinators(struct source *, int16_t version, const void *response);

/* source_link.c */
void source_free_links(struct source *);
