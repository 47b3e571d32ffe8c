/* offsets.h - the committed offsets of one group, with their metadata.
 *
 * Owned by the shard of the group's coordinator.  Pure. */
#pragma once
#include "broker/core/group/commit_rate.h"
#include "common/base/base.h"
#include "common/base/list.h"
#include "common/base/map.h"

struct offset_entry {
	int64_t offset;
	int32_t leader_epoch;  /* -1: not told */
	int32_t partition;     /* kept by offsets_put */
	int64_t committed_ms;  /* wall clock */
	int64_t expires_ms;    /* -1: by offsets.retention.minutes */
	int64_t log_end;       /* where its record ends in the log: the later record wins */
	struct uuid topic_id;  /* zero: unknown */
	bool is_id_assumed;    /* its record has no id: this one is of the topic with that name */
	bool is_local;         /* committed in this cluster while the topic was a mirror's copy */
	int32_t cut_epoch;     /* cuts of the log with a higher epoch lower it (offset_cuts.h) */
	struct str metadata;   /* never null; owned */
	struct commit_rate pace;      /* kept by offsets_put */
};
struct offsets_topic {
	struct str name;  /* owned */
	int32_t n;        /* partitions of it that were committed */
	struct list all;  /* pages of entries, for neighbours */
	struct map pages; /* by their first partition */
};
struct offsets {
	struct strmap topics; /* struct offsets_topic */
	struct offsets_topic *last; /* that was put to: the next one is nearly always the same */
	int32_t n;
	uint64_t seed;
};
void offsets_init(struct offsets *, uint64_t seed);
void offsets_fini(struct offsets *);

/* Copies the texts; replaces what was there, whatever its topic id or log_end. */
void offsets_put(struct offsets *, struct str topic, int32_t partition,
		 const struct offset_entry *);
const struct offset_entry *offsets_find(const struct offsets *, struct str topic,
					int32_t partition); /* NULL: none */
void offsets_remove(struct offsets *, struct str topic, int32_t partition);
/* The one behind it, in no particular order; of NULL the first one. */
const struct offset_entry *offsets_next(const struct offsets_topic *, const struct offset_entry *);

#define OFFSETS_FOR(e, topic)                                                                      \
	for (const struct offset_entry *e = offsets_next(topic, NULL); e;                          \
	     e = offsets_next(topic, e))
