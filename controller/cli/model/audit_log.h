/* audit_log.h - collects events from the audit logs of brokers and controllers. */
#pragma once
#include "common/audit/line.h"
#include "controller/cli/client/view.h"

struct audit_match {
	const char *line;
	const struct json_value *event;
};
struct audit_matches {
	struct audit_match *v;
	int n;
	int64_t n_gaps;
};

/* Searches one node, "broker-1", or with NULL all of them; the limit applies to each.  Names every
 * node whose result is incomplete on stderr, and then does not return CLI_OK. */
must_check int audit_log_search(struct cli *, const struct view *, const char *node,
				const Weir__SearchAudit *, struct audit_matches *);
/* Finds the event with an id such as "broker-1:42".  Returns an exit code. */
must_check int audit_log_find(struct cli *, const struct view *, const char *id,
			      const struct json_value **event);
