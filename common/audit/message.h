/* message.h - fills an event from a request and its response, by their descriptor tables.
 *
 * Of a request it takes numbers, switches and the texts of an allow list, and never bytes or
 * records.  Of a response it takes error codes but no messages, because those quote values. */
#pragma once
#include "common/audit/audit.h"
#include "common/meta/image.h"
#include "common/wire/schema.h"

/* These set `resources` and `request`.  The image, which may be NULL, resolves topic ids. */
void audit_read_kafka_request(struct audit_event *, const struct image *, const struct schema *,
			      int version, const void *request);
/* Also sets `action`. */
void audit_read_control_request(struct audit_event *, const struct image *, const Weir__Request *);
void audit_read_http_query(struct audit_event *, struct str query);

/* Returns how many bytes of records the response, or that part of one, holds. */
int64_t audit_read_kafka_response(struct audit_event *, const struct schema *, const void *);
/* NULL: none came, so the outcome is unknown. */
void audit_read_control_response(struct audit_event *, const Weir__Response *);

/* False for requests that only read, and for those that nodes send to run the cluster. */
bool audit_is_control_change(const Weir__Request *);
