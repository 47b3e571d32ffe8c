/* listener.h - how the modules that keep state on a partition learn of its events.
 *
 * Each such module has a row in partition_listeners.c.  The partition calls the rows in their
 * order, on its shard's thread.  Appends and moves of the high watermark are too frequent for a
 * table: partition_step wakes their waiters directly. */
#pragma once
#include "common/base/base.h"
#include "common/wire/kerr.h"

struct image_topic;
struct partition;

/* Any member may be NULL.  The enum kerr is the error for requests that wait on the partition. */
struct partition_listener {
	void (*becoming_leader)(struct partition *); /* before the log gets the new epoch */
	void (*became_leader)(struct partition *);   /* also after a re-election */
	void (*lost_leadership)(struct partition *, enum kerr); /* or it follows in a new epoch */
	/* The records from `offset` on are gone; the replica does not know it yet. */
	void (*truncated)(struct partition *, int64_t offset);
	void (*range_changed)(struct partition *); /* after a truncation, or a new log start */
	void (*remote_changed)(struct partition *); /* its remote log, in a new image */
	void (*changing)(struct partition *);     /* its log may be lent next (log_change.h) */
	void (*change_ended)(struct partition *); /* and is usable again */
	void (*move_ending)(struct partition *);  /* to another directory, done or not */
	void (*flushed)(struct partition *);
	void (*start_saved)(struct partition *); /* durable_start.h */
	void (*peers_changed)(struct partition *); /* sent only while DeleteRecords waits */
	void (*stalled)(struct partition *); /* its disk hangs: fail the waiting requests */
	void (*failed)(struct partition *, enum kerr); /* it is offline until a restart */
	void (*closed)(struct partition *, enum kerr); /* it is dropped, or its shard stops */
	void (*dropped)(struct partition *);           /* after `closed`; jobs may still hold it */
	void (*freed)(struct partition *);             /* its log, if any, is still there */
};
extern const struct partition_listener partition_listeners[];
extern const size_t partition_n_listeners;

#define PARTITION_NOTIFY(event, ...)                                         \
	do {                                                                 \
		for (size_t row = 0; row < partition_n_listeners; row++)     \
			if (partition_listeners[row].event)                  \
				partition_listeners[row].event(__VA_ARGS__); \
	} while (0)

/* broker/coord lies above the shard, so its row calls it through shard->coord_hooks.  Hooks that
 * take no coord_hooks are called only while partition->coord is set. */
struct coord_hooks {
	void (*lead)(struct coord_hooks *, struct partition *); /* may set partition->coord */
	void (*committed)(struct partition *);                  /* the high watermark moved */
	/* May a transaction marker be appended now?  If not, its sender retries. */
	bool (*admits)(const struct partition *);
	/* A marker was appended; it is committed when the high watermark reaches `end`. */
	void (*marked)(struct partition *, int64_t producer_id, bool is_commit, int64_t end);
	void (*leave)(struct partition *); /* must clear partition->coord */
	void (*topic_gone)(struct coord_hooks *, const struct image_topic *); /* any topic */
};

/* So does broker/share.  Hooks that take a partition are called only while its `share` is set. */
struct share_hooks {
	void (*moved)(struct partition *);            /* the high watermark or the log start */
	void (*reelected)(struct partition *);        /* the leader has a new epoch */
	void (*leave)(struct partition *, enum kerr); /* must clear partition->share */
	void (*image_adopted)(struct share_hooks *);  /* after the partitions have adopted it */
	void (*stop)(struct share_hooks *);           /* the shard stops */
};

/* broker/mirror lies above the shard as well. */
struct mirror_hooks {
	/* The replica became the leader, or the metadata of its mirror or topic changed while it
	 * leads.  Called only for topics of a mirror, at times without a change; may set
	 * partition->mirror. */
	void (*lead)(struct mirror_hooks *, struct partition *);
	void (*leave)(struct partition *); /* only while partition->mirror is set; must clear it */
	void (*image_adopted)(struct mirror_hooks *); /* after the partitions have adopted it */
	void (*stop)(struct mirror_hooks *);          /* the shard stops */
};
