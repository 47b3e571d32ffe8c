/* coord_priv.h - the interface between the coordinator runtime and the kinds of coordinator. */
#pragma once
#include "broker/coord/coord.h"
#include "broker/shard/partition/append_queue.h"
#include "broker/shard/serve/replay.h"
#include "common/env/nudge.h"
#include "common/wire/batch.h"
#include "common/wire/schema.h"

struct broker_conf;
struct partition;

/* The operations of the coordinators of one internal topic.  Those marked optional may be NULL. */
struct coord_kind {
	const char *topic;
	size_t data_bytes; /* of coord.data */
	/* Requests wait until all replayed records are committed, not only until they are read. */
	bool waits_for_commit;
	int32_t (*replicas)(const struct broker_conf *); /* the topic's replication factor */

	void *(*open_shard)(struct shard *); /* optional; returns coord.shared */
	void (*close_shard)(void *shared);   /* optional */
	void (*topic_deleted)(void *shared); /* optional */

	void (*open)(struct coord *);
	void (*replay)(struct coord *, const struct batch *, const struct record *);
	/* Optional: a transaction marker was replayed. */
	void (*replay_marker)(struct coord *, int64_t producer_id, bool commits);
	/* Optional: finishes the load, in as many turns as it needs, and calls coord_loaded. */
	void (*restore)(struct coord *);
	void (*start)(struct coord *); /* before the first request */
	/* Optional: a transaction marker was appended, and is committed at `end`. */
	void (*marker)(struct coord *, int64_t producer_id, bool commits, int64_t end);
	void (*append_failed)(struct coord *); /* optional; before the writes are failed */
	/* All writes have ended.  No request may be waiting when it returns. */
	void (*close)(struct coord *);
};

enum coord_state {
	COORD_LOADING,
	COORD_READY,
	COORD_FAILED, /* its log cannot be read: another leader may do better */
	COORD_GONE,   /* closed; freed at the end of the turn */
};
struct coord {
	struct coords *home;
	struct list node;
	struct partition *p;
	struct env *env;
	enum coord_state state;
	const struct coord_kind *kind;
	void *data, *shared; /* the kind's state for this partition; for the whole shard */
	struct list waiting; /* struct coord_request */
	struct replay *replay;
	int64_t load_from_us, n_loaded;
	int64_t load_end, load_hw; /* the end of the replay; below load_hw it was committed */
	/* Records of this turn, and what waits for them; then those that were appended. */
	uint8_t *batch;
	size_t batch_cap;
	struct batch_builder builder;
	struct list gathered, leaving, writes; /* struct coord_write, in the log's order */
	struct nudge flush;
	struct append_waiter queued; /* the log cannot take a batch yet */
	bool has_queued_requests;    /* some of `waiting` wait for that */
	int64_t disk_wait_us, queued_us; /* of the waits that have ended; the start of this one */
	struct timer overdue, reload, replication;
};

struct coord *coord_find(const struct coord_request *); /* on the partition's shard; or NULL */
void coord_loaded(struct coord *, uint32_t n_restored); /* the count is for the log */
void coord_free(struct coord *);

/* The request waits, PATIENCE_MS at most, until coord_release calls its `work` again. */
void coord_wait(struct coord *, struct coord_request *);
/* Until the replayed records are committed, the next coordinator may lack them, and the offsets
 * among them are not in force here, although the last coordinator may have acknowledged them. */
bool coord_is_taking_over(const struct coord *);
bool coord_wait_for_takeover(struct coord *, struct coord_request *); /* true: it waits */
/* coord_wait for a short while; when that is over, `work` is called again, too. */
void coord_wait_briefly(struct coord *, struct coord_request *, int64_t ms);
void coord_release(struct coord *, enum kerr); /* with an error the requests fail instead */
/* Keeps a finished response in the list; it is sent at at_us or by coord_hurry, unless
 * coord_unpark takes it back before. */
void coord_park(struct coord_request *, struct list *, int64_t at_us);
void coord_unpark(struct coord_request *);
void coord_respond_all(struct list *requests, enum kerr);

void coord_watch_replication(struct coord *); /* replication_factor.c */
