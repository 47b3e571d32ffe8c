/* partition_set.h - sets of partitions, as a consumer group gives them out: in order, without repeats.
 *
 * A topic is a number that the group gave it (consumer_group.h).  The heap's memory; whoever holds the set
 * owns it, and parts_free empties it. */
#pragma once
#include "common/base/base.h"

struct part {
	int32_t topic, number;
	int32_t epoch; /* of the member when it got this one; not compared */
};
struct parts {
	struct part *v;
	int32_t n;
};
int parts_order(const struct part *, const struct part *);
bool parts_have(const struct parts *, struct part);
bool parts_equal(const struct parts *, const struct parts *);
bool parts_meet(const struct parts *, const struct parts *); /* is one in both? */
void parts_add(struct parts *, struct part); /* behind all others */
void parts_sort(struct parts *); /* after parts_add in any order; drops repeats */
/* Those of a that are in b (both), or are not; in new memory, with a's epochs. */
struct parts parts_select(const struct parts *a, const struct parts *b, bool both);
struct parts parts_copy(const struct parts *);
void parts_free(struct parts *);
void parts_move(struct parts *to, struct parts *from); /* frees what was there; from is empty */
