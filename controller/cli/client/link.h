/* link.h - the connection to the controllers: through any broker, or direct.
 *
 * The address comes from flags, the environment or a profile (profile_store.h has the order), else
 * it is localhost:9092.  Each address is tried in turn; the connection is kept for the run.
 *
 * While no controller responds, read-only requests are served from a broker's metadata
 * (broker_snapshot.h), with a note on stderr.  --saved FILE: see saved.h. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/client/sock.h"

struct cli_link;

/* CLI_OK and the response (in cli->mem, its status code 0), or an exit code after the sentence
 * on stderr: `what` says what was being done, "create topic orders". */
must_check int link_call(struct cli *, const Weir__Request *, const char *what, Weir__Response **);

/* A broker's Kafka responses stand in for a missing controller only with METADATA_BASIC. */
enum metadata_need {
	METADATA_BASIC,
	METADATA_COMPLETE,   /* waits briefly for any controller */
	METADATA_FOLLOWED,   /* waits for any controller until --timeout, if a broker responds */
	METADATA_FOR_CHANGE, /* waits for the active one, as long as the change itself would */
};
/* link_call for a read of the metadata that may need more than METADATA_BASIC. */
must_check int link_read_metadata(struct cli *, enum metadata_need, const Weir__Request *,
				  const char *what, Weir__Response **);

struct link_state {
	Weir__ControllerState *controller; /* tells whether the snapshot is complete and current */
	Weir__Snapshot *snapshot;
};
/* Reads both from one node in one role.  Two separate reads would not: a standby or a broker can
 * stand in for the controller between them. */
must_check int link_read_state(struct cli *, enum metadata_need, Weir__ReadSnapshot *,
			       struct link_state *);

/* link_call for a request that older controllers and brokers do not know: *is_known is false then,
 * the code CLI_OK, and nothing was said. */
must_check int link_try(struct cli *, const Weir__Request *, const char *what, bool *is_known,
			Weir__Response **);

/* Reports a response that does not match its request, and returns the exit code. */
int link_fail_unexpected(struct cli *, const char *what);

/* One request on the connection that the last call has used, without a message or a retry.  An
 * error or a refusal closes the connection. */
must_check enum err link_poll(struct cli *, const Weir__Request *, Weir__Response **);
/* As link_call, but to one given controller and without a message: for callers that poll. */
must_check enum err link_ask(struct cli *, struct addr controller, const Weir__Request *,
			     int64_t deadline_ms, Weir__Response **);
/* A quiet connection to one controller, which opens at its first request.  After an error *why is
 * the reason, and the link must be closed. */
struct cli_link *link_new_direct(struct addr controller);
must_check enum err link_send_direct(struct cli *, struct cli_link *, const Weir__Request *,
				     int64_t deadline_ms, Weir__Response **, const char **why);
/* When no controller decides: what the last one that our broker reached said of it.  NULL: none was
 * reached, or one decides. */
const char *link_refusal(const struct cli *);
bool link_is_to_weir(const struct cli *);   /* to a controller, directly or through a broker */
bool link_is_to_broker(const struct cli *); /* the latter */
bool link_is_to_kafka(const struct cli *); /* its views never have a controller */
/* Forgets a broker that reached no controller: there may be one by now. */
void link_refresh(struct cli *);
void link_close(struct cli_link *); /* NULL is fine */
