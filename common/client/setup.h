/* setup.h - the requests that make a Kafka connection usable, and keep it so.  Pure.
 *
 *   ApiVersions -> SaslHandshake -> SaslAuthenticate ... -> Metadata, for the cluster id
 *
 * The caller chooses the steps, and sends nothing else until they are complete.  Repeating
 * SETUP_SASL renews the session (KIP-368).  Brokers accept that after the session has expired too,
 * so an idle connection needs no timer. */
#pragma once
#include "common/base/text.h"
#include "common/crypto/sasl.h"
#include "common/wire/schema.h"
#include "kafka/apis.h"
#include "kafka/metadata.h"

#define SETUP_CORRELATION_ID INT32_MAX /* in the frames of setup_encode_request */
#define SETUP_WHY_BYTES 1024

struct env;

enum setup_step { SETUP_VERSIONS = 1, SETUP_SASL = 2, SETUP_METADATA = 4 };

struct version_range {
	int16_t min, max;
};

struct setup_login {
	enum sasl_mechanism mechanism;
	struct str user, password; /* without a user or a provider SETUP_SASL does nothing */
	bool is_delegated;         /* they are the id and HMAC of a delegation token */
};

struct setup_conf {
	const char *software; /* the name in ApiVersions, and the client id */
	struct setup_login login;
	struct sasl_provider *provider; /* makes the tokens of GSSAPI and OAUTHBEARER; else NULL */
	const char *host;               /* that was dialled; only setup_begin reads it */
	/* For error messages. */
	const char *subject;          /* "user alice" */
	const char *origin;           /* the file or flag that holds the login */
	const char *mechanism_option; /* NULL: sasl.mechanism */
};

/* The results, which last as long as the connection.  Zeroed for a new one. */
struct setup_session {
	bool has_versions;
	struct version_range versions[KAFKA_APIS]; /* max -1: the broker lacks this API */
	int64_t renew_at_us;                       /* 0: the SASL session does not expire */
	int64_t renewable_at_us;                   /* a broker refuses an earlier renewal */
};

struct setup {
	/* The request to send next; NULL: no setup is in progress. */
	const void *request;
	int16_t key, version;
	const struct metadata_response *metadata; /* or NULL; it points into the last frame */

	struct setup_conf conf;
	struct setup_session *session;
	struct prng *prng;
	struct arena mem;
	unsigned steps; /* that have not begun */
	int64_t last_response_us;
	struct sasl_client sasl;
	struct sasl_exchange *exchange; /* with a provider, instead of `sasl` */
};

/* `steps` is a set of enum setup_step. */
void setup_begin(struct setup *, struct setup_conf, struct setup_session *, struct prng *,
		 unsigned steps);
/* Calls `ready` when the first request may be sent: at once without a provider, else when one of
 * its threads has the ticket or token.  setup_fini cancels that.  Callers that may block skip this,
 * and setup_take_response then waits for the provider. */
void setup_fetch_credentials(struct setup *, struct env *, void (*ready)(void *arg), void *arg);
/* Until `ready`: "the KDC" or "the token endpoint"; else NULL. */
const char *setup_get_awaited(const struct setup *);
void setup_fini(struct setup *); /* a zeroed or finished one is fine */
/* Takes the body of the response to `request`.  After an error, which is ERR_DENIED,
 * ERR_UNSUPPORTED or ERR_CORRUPT, `why` has the end of a sentence about the broker. */
must_check enum err setup_take_response(struct setup *, struct reader *, int64_t now_us,
					struct text *why);
/* The same with headers.  The request begins with its size, and the response after it. */
struct buf *setup_encode_request(const struct setup *, struct bufpool *);
must_check enum err setup_take_frame(struct setup *, struct str frame, int64_t now_us,
				     struct text *why);
/* Writes `why` for a broker that closed the connection instead of responding to `request`. */
void setup_explain_close(const struct setup *, bool has_tls, struct text *why);

/* Returns the highest version in the range that both sides know, or -1.  Before SETUP_VERSIONS the
 * broker is taken to know them all. */
int16_t setup_choose_version(const struct setup_session *, int key, struct version_range);
void setup_explain_no_version(int key, struct text *why);
/* True: the next request must wait for a renewal, which may begin at renewable_at_us. */
bool setup_is_expiring(const struct setup_session *, int64_t now_us);
