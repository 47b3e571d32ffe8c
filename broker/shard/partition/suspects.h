/* suspects.h - the partitions that may be failing their clients.
 *
 * tasks/service_check.c visits only these, so idle partitions cost nothing.  A partition becomes a
 * suspect when its role changes, a write waits or fails, or a transaction stays open, until a check
 * finds nothing wrong. */
#pragma once
#include "broker/core/partition/outage.h"
#include "common/base/list.h"

struct partition;

struct suspicion { /* of a partition; zeroed while it is none */
	struct list node;
	struct outage outage;
	int64_t unserved_ms; /* since when its leader or coordinator is not ready; 0: it is */
};

void suspects_add(struct partition *);
void suspects_remove(struct partition *);
/* A write has failed through the cluster's fault; the second is for one that did not wait. */
void suspects_note_failure(struct partition *, struct outage);
void suspects_note_refusal(struct partition *, enum outage_cause);
int64_t suspects_measure_outage_ms(const struct partition *); /* -1: there is none */
