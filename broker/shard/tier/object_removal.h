/* object_removal.h - deletes a batch of one partition's objects, in a job.  Only the discard gate
 * submits it (discard_objects.h). */
#pragma once
#include "broker/core/tier/tier_plan.h"
#include "common/env/env.h"
#include "common/tier/object.h"

struct object_removal {
	struct job job; /* the caller sets `done` */
	void *owner;
	struct store *store;
	uint64_t store_id;
	struct tier_object object; /* its id is the last one that the job has tried */
	uint64_t ids[TIER_DELETE_BATCH];
	int32_t n, n_removed; /* it stops at the first error */
	enum err error;
	char why[STORE_WHY_BYTES];
};

void object_removal_submit(struct env *, struct object_removal *);
