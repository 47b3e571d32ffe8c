/* audit_line_fuzz.c - arbitrary bytes as a line of the audit log, against a search's filters. */
#include "common/audit/line.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	char key[] = "resources", pattern[] = "topics/*";
	Weir__Config filter = { .name = key, .value = pattern }, *filters = &filter;
	Weir__SearchAudit query = { .has_since_ms = true, .n_filters = 1, .filters = &filters };
	struct str line = { (const char *)bytes, n };
	const struct json_value *event;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	query.since_ms = audit_line_get_seq(line);
	event = audit_line_parse(&mem, line);
	if (event && audit_line_is_in_period(event, &query) && audit_line_matches(event, &query))
		ASSERT(audit_line_get_first(event, key) || audit_line_get_text(event, key).n > 0 ||
		       json_member(event, "truncated"));
	arena_fini(&mem);
	return 0;
}
