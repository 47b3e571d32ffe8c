/* load_table.h - the newest figures that brokers have reported, and the planner's model of them.
 *
 * Pure.  It only keeps figures of brokers and replicas of the image, which bounds its size. */
#pragma once
#include "cluster/balancer.pb-c.h"
#include "controller/core/balance/planner.h"

#define LOAD_PATH_BYTES_MAX 4096

struct load_table;

struct replica_load {
	int64_t bytes;
	int16_t disk, future_disk; /* future_disk: it is being moved there; -1: it is not */
	int64_t future_bytes;
};
struct broker_load { /* by its newest complete report */
	int64_t measured_ms, copy_rate;
	struct balance_disk *disks;
	int32_t n_disks;
};

struct load_table *load_table_new(uint64_t seed);
void load_table_free(struct load_table *); /* NULL is fine */
/* Takes one piece of a report.  ERR_INVALID: it is malformed.  ERR_NOT_FOUND: it is of another
 * broker epoch, or the piece before it is missing.  Neither changes a figure. */
must_check enum err load_table_add_report(struct load_table *, const struct image *,
					  const Weir__LoadReport *, int64_t now_ms);
/* NULL: no report under the broker's current epoch is complete.  Valid until the next report. */
const struct broker_load *load_table_find_broker(const struct load_table *, const struct image *,
						 int32_t broker);
bool load_table_find_replica(const struct load_table *, const struct image *, int32_t broker,
			     struct uuid topic_id, int32_t partition, struct replica_load *);
/* See load_store_build_model. */
void load_table_build_model(const struct load_table *, const struct image *, struct arena *,
			    struct balance_model *);
