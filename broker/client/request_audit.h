/* request_audit.h - turns a broker's logins, denials and requests into audit events.
 *
 *   request_audit_begin -> the authorizer notes its verdicts -> request_audit_end
 *
 * All of these do nothing while auditing is off. */
#pragma once
#include "broker/client/req.h"
#include "broker/core/authz/authorizer.h"
#include "common/audit/audit.h"

/* Sets q->audit if the request is recorded.  Call it before denied parts are removed. */
void request_audit_begin(struct req *);
void request_audit_begin_control(struct req *, const Weir__Request *);
/* For a Metadata request that creates topics; `end` follows with the controller's response. */
void request_audit_begin_creation(struct req *, const Weir__Request *);
void request_audit_end_creation(struct req *, const Weir__Response *);
void request_audit_end(struct req *);

/* The texts must live until `end`.  Status 0: no response was sent. */
void request_audit_begin_http(struct req *, struct str path, struct str query, bool is_action);
void request_audit_end_http(struct req *, int status);

void request_audit_note_grant(const struct req *, const struct authz_verdict *);
void request_audit_record_denial(struct req *, const struct authz_ask *,
				 const struct authz_verdict *);
/* `failure` is the reason, or NULL for a success.  The user may be null. */
void request_audit_record_login(struct req *, struct str mechanism, struct str user,
				const char *failure);
void request_audit_record_tls_login(const struct client *, const char *failure);
