/* security_rules.h - chooses the source's quotas that this cluster lacks.
 *
 * Nothing is ever removed: the metadata does not say whether an entry was copied or made here. */
#pragma once
#include "common/meta/image.h"
#include "kafka/describe_client_quotas.h"

#define MIRROR_ENTRIES_MAX 1000 /* changes in one request; the others follow in later rounds */

struct mirror_entry_counts {
	int32_t n_source;
	int32_t n_skipped;   /* of the source's entries */
	int32_t n_only_here; /* made here, or deleted at the source */
};

/* Fills an initialized request, in the arena.
 * Without `replaces` a limit that is set here keeps its value. */
struct mirror_entry_counts mirror_plan_quotas(struct arena *, const struct meta_rows *quotas,
					      bool replaces,
					      const struct describe_client_quotas_response *,
					      Weir__AlterQuotas *out);
