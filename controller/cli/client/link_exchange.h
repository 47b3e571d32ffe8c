/* link_exchange.h - one request and its response on a link; for link.c only. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/client/kafka_client.h"
#include "controller/cli/client/link_targets.h"

/* What it says of itself lies in its own memory: it outlives the question that it was made for. */
struct cli_link {
	struct arena mem;
	struct kafka conn; /* a controller's connection uses its fd only */
	struct target target;
	uint64_t next_id;
	bool has_heard;         /* it answers, whatever it says */
	bool was_active;        /* it is a controller, and was the active one when it was found */
	bool is_read;           /* the snapshot has been asked for; its answer is on the way */
	Weir__Response *probed; /* what it said when it was found; until the first question */
	bool is_orphan;         /* a broker that reaches no controller: it says what it knows */
	bool is_kafka;          /* an orphan that is no Weir: apache_kafka.h */
	const char *why_orphan; /* the sentence for what it cannot do */
	const char *refusal;    /* of the last controller it reached, in its words; or NULL */
	Weir__Snapshot *snapshot;
	Weir__ControllerState *controller;
};

must_check enum err link_open(struct cli *, struct cli_link *, int64_t deadline_ms);
must_check enum err link_exchange(struct cli *, struct cli_link *, const Weir__Request *,
				  int64_t deadline_ms, Weir__Response **);
must_check enum err link_send(struct cli *, struct cli_link *, const Weir__Request *,
			      int64_t deadline_ms);
must_check enum err link_receive(struct cli *, struct cli_link *, int64_t deadline_ms,
				 Weir__Response **);
must_check enum err link_copy_response(struct cli *, const Weir__Response *, Weir__Response **out);
