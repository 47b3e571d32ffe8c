/* source_priv.h - shared by source.c (options, addresses) and source_link.c (connections). */
#pragma once
#include "broker/mirror/source.h"
#include "common/base/map.h"
#include "common/client/routes.h"
#include "common/client/setup.h"
#include "common/meta/config/source_options.h"

#define SOURCE_LANES 2

struct source {
	struct env *env;
	struct arena mem;
	const char *name;              /* of the mirror */
	struct str *bootstrap_text;    /* these three are as in the record */
	struct str packed_options, expected_cluster_id;
	struct str client_id;
	struct source_options options;
	struct tls_context *tls;
	struct sasl_provider *provider; /* with GSSAPI and OAUTHBEARER */
	const char *flaw; /* why the record cannot be used; NULL: it can */
	int32_t n_bootstrap;
	struct routes routes; /* its cluster id is the expected one, else the first that was seen */
	struct map links; /* by broker id and lane */
	int64_t warn_after_us, n_disconnects;
	char problem[SOURCE_WHY_MAX];
};

/* source.c */
/* False: it is another cluster's, and `why` has the end of a sentence. */
must_check bool source_accept_metadata(struct source *, const struct metadata_response *,
				       struct text *why);

/* source_link.c */
void source_free_links(struct source *);
