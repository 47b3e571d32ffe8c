/* session_audit.h - audits the requests that tools send to a controller directly, and serves
 * searches.  A request that a broker forwards is in that broker's audit log. */
#pragma once
#include "controller/server/node.h"

void session_audit_begin(struct session *, uint64_t id, const Weir__Request *);
void session_audit_on_reply(void *session, uint64_t id, const ProtobufCMessage *);
void session_audit_record_refusal(const struct session *);
void session_audit_search(struct session *, uint64_t id, const Weir__Request *);
/* Records the requests without a response, whose outcome is unknown. */
void session_audit_end(struct session *);
