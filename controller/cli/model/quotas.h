/* quotas.h - parses and prints client quotas, and sends changes to the controller. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/security/quotas.h"
#include "controller/cli/base/cli.h"

/* "produce=10MB/s", "request_percentage=50", "fetch=none"; an exit code after a sentence. */
must_check int quotas_read(struct cli *, const char *text, Weir__QuotaRecord *out);
/* "10 MB/s", "50%" */
const char *quotas_limit_text(struct cli *, enum quota_key, double limit);

/* Changes of one entity, with --dry-run nothing; an exit code. */
must_check int quotas_change(struct cli *, const struct quota_entity *, Weir__QuotaRecord *const *,
			     size_t n);
