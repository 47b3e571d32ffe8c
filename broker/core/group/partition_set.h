/* partition_set.h - sorted sets of partitions, for the assignments of a consumer group.
 *
 * A topic is the number that its group gave it (consumer_group.h).  A set owns its heap memory. */
#pragma once
#include "common/base/base.h"

struct part {
	int32_t topic, number;
	int32_t epoch; /* of the member when it got this one; not compared */
};
struct partition_set {
	struct part *v;
	int32_t n;
};
int partition_set_order(const struct part *, const struct part *);
const struct part *partition_set_find(const struct partition_set *, struct part); /* or NULL */
bool partition_set_have(const struct partition_set *, struct part);
bool partition_set_equal(const struct partition_set *, const struct partition_set *);
/* is one in both? */
bool partition_set_meet(const struct partition_set *, const struct partition_set *);
void partition_set_add(struct partition_set *, struct part); /* behind all others */
/* after partition_set_add in any order; drops repeats */
void partition_set_sort(struct partition_set *);
/* Those of a that are in b (both), or are not; in new memory, with a's epochs. */
struct partition_set partition_set_select(const struct partition_set *a,
					  const struct partition_set *b, bool both);
struct partition_set partition_set_copy(const struct partition_set *);
void partition_set_free(struct partition_set *);
/* frees what was there; from is empty */
void partition_set_move(struct partition_set *to, struct partition_set *from);
