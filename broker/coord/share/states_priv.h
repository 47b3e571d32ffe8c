/* states_priv.h - what states.c, which serves requests, and prune.c have in common. */
#pragma once
#include "broker/coord/write.h"
#include "broker/core/share/state_record.h"
#include "common/base/map.h"

struct share_coord {          /* coord.data */
	struct strmap by_key; /* struct share_entry */
	struct arena scratch; /* for one record */
	struct timer prune;
	int64_t next_prune_ms; /* monotonic */
	int64_t bytes_max;     /* a longer log is pruned before that time */
	int64_t rewrite_below; /* snapshots below this offset are written again */
	bool is_pruning;       /* the last step wrote snapshots, so another one follows */
};
static inline struct share_coord *shares_of(const struct coord *c)
{
	return c->data;
}

/* One share partition.  It has at most one record in flight, and `state` is what is committed. */
struct share_entry {
	struct coord *at;
	struct str key;
	struct share_snapshot_record_key id;
	struct stored_state state;
	bool has_state;
	int64_t snapshot_offset, snapshot_ms; /* of the newest snapshot; by the wall clock */
	int64_t created_ms;
	int64_t topic_deleted_ms; /* when its topic was first found missing; 0: it exists */

	bool is_writing, is_deleting, has_waiters;
	struct coord_write write;
	struct stored_state next;
	int64_t next_offset, next_topic_deleted_ms;
	struct coord_request *request; /* waits for the record; or NULL */
	char text[];
};

/* Both need an entry with state and without a record in flight. */
void share_entry_write_snapshot(struct share_entry *, int64_t topic_deleted_ms);
void share_entry_delete(struct share_entry *);

void share_prune_start(struct coord *);
