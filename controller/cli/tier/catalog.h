/* catalog.h - the topics, partitions and objects in a store, which brokers may be changing.
 *
 * Results lie in the bucket's memory, and count only if the bucket has no failure. */
#pragma once
#include "controller/cli/tier/bucket.h"

#define CATALOG_NO_INDEX "the store has no index of this partition"

struct stored_object {
	struct tier_object name;
	int64_t bytes[2]; /* by enum tier_part; -1: absent */
	/* After catalog_load_indexes: */
	const char *problem; /* its index is missing or damaged */
	bool lacks_index;
	uint64_t previous_id;
	int64_t log_start;
	struct tier_chunk *chunks;
	int32_t n_chunks; /* 0: a checkpoint */
};

struct stored_partition {
	struct tier_object name;       /* without an id */
	struct stored_object *objects; /* the newest first */
	int n_objects;
	/* These are without their records, or NULL. */
	Weir__TierIndex *head;        /* the newest readable index */
	Weir__TierIndex *description; /* the newest one with the topic's settings */
	const char *problem;          /* why a newer index than the head cannot be read */
};

struct stored_topic {
	const char *cluster_id, *id_text;
	struct uuid id;
	const char *name; /* its id if no index can be read */
	bool is_deleted;
	const Weir__TierIndex *description;  /* or NULL */
	struct stored_partition *partitions; /* by number, also those without objects */
	int32_t n_partitions;
};

struct catalog {
	struct stored_topic *topics; /* by cluster and name */
	int n_topics;
};

struct catalog catalog_load(struct bucket *, const char *cluster_id); /* NULL: of all clusters */
bool catalog_is_named(const struct stored_topic *, const char *name_or_id);
/* Fills a stored_partition anew from its name. */
bucket_work_fn catalog_load_partition;
void catalog_load_indexes(struct bucket *, struct stored_partition *);
const struct stored_object *catalog_find_object(const struct stored_partition *, uint64_t id);
const char *catalog_format_key(struct bucket *, const struct stored_partition *, uint64_t id,
			       enum tier_part);
/* For a partition with a head, if its newest object has no index.  `action` is what it misses. */
void catalog_warn_of_unindexed_log(struct bucket *, const struct stored_partition *,
				   const char *action);
int64_t catalog_sum_bytes(const struct stored_partition *); /* of all its ID.log objects */
