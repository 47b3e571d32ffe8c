/* authn.h - SASL authentication of a connection on a SASL_PLAINTEXT or SASL_SSL listener.
 *
 * The state decides which requests are accepted:
 *   ASKED    ApiVersions and SaslHandshake
 *   CHOSEN   tokens, in SaslAuthenticate (handshake v1) or without any header (v0)
 *   DONE     all, until the session ends; re-authentication begins with a handshake
 *   FAILED   none: the response is delayed for a moment, then the connection is closed
 *
 * After authentication client->caller holds the principal.  A request that is out of turn closes
 * the connection, with a log line that says what to do.  Source: KIP-43, KIP-152, KIP-368. */
#pragma once
#include "broker/client/client.h"

struct authn;
struct authn *authn_new(struct client *); /* NULL: the listener asks nobody */
void authn_free(struct authn *);          /* NULL is fine */
/* The largest frame that this client may send now. */
uint32_t authn_frame_max(const struct client *);
/* May this be asked now?  False: a line was logged, and the connection must be closed. */
must_check bool authn_admits(struct req *);

/* Its user was removed since, or its delegation token cut short: the connection must be closed. */
must_check bool authn_is_over(const struct client *);
/* Users or tokens have changed: closes the connections whose login is over. */
void authn_review(struct shard *);

/* Another broker, which may speak for its clients. */
bool authn_is_peer(const struct authn *);

/* What comes now has no header: it is read as a SaslAuthenticate. */
bool authn_is_bare(const struct authn *);
bool authn_has_principal(const struct authn *); /* also while it authenticates again */
must_check enum err authn_read_bare(struct req *);
void authn_reply_bare(struct req *);

enum api_ret handle_sasl_handshake(struct req *);
enum api_ret handle_sasl_authenticate(struct req *);
