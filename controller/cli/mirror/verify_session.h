/* verify_session.h - reads one side of a log comparison, and keeps the reason of a failure.
 *
 * Nothing is printed: after a failure `code` and `why` tell the reason. */
#pragma once
#include "controller/cli/client/cluster.h"

struct verify_session {
	struct cli cli;   /* shares the owner's cluster; responses are in its own memory */
	const char *name; /* "the source" */
	bool tries_once;  /* the caller has its own retries */
	struct kafka connection;
	char host[256]; /* of the connection */
	/* the topic that was loaded last */
	struct str topic;
	struct uuid topic_id;
	int32_t n_partitions;
	/* the last failure */
	bool has_failed; /* in the last verify_session_retry */
	int code;
	char why[768];
	bool is_final;     /* a retry cannot help */
	bool has_responded; /* to Metadata, with the right cluster id */
	bool has_surveyed;  /* the other addresses, for later leaders */
};

void verify_session_init(struct verify_session *, const struct cli *owner, const char *name);
void verify_session_fini(struct verify_session *);
/* Both retry.  `code` is CLI_MISSING if there is no such topic. */
must_check bool verify_session_load_topic(struct verify_session *, struct str topic);
must_check bool verify_session_describe_configs(struct verify_session *,
						struct describe_configs_response_result *);

/* These return false after they have noted a failure. */
must_check bool verify_session_connect(struct verify_session *, int32_t broker,
				       struct kafka_call *); /* lowers the call's version */
must_check bool verify_session_send(struct verify_session *, const struct kafka_call *);
must_check bool verify_session_receive(struct verify_session *, const struct kafka_call *,
				       int64_t wait_ms);
bool verify_session_check_io(struct verify_session *, enum err);
bool verify_session_check_code(struct verify_session *, int error_code, const char *operation);
/* Calls `attempt` until it succeeds, fails for good, or --timeout has passed.  Looks up the
 * leaders in between, and frees all earlier responses before each attempt. */
must_check bool verify_session_retry(struct verify_session *, bool (*attempt)(void *arg),
				     void *arg);
