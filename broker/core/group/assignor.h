/* assignor.h - which member of a consumer group reads which partitions (KIP-848): a function of the
 * members, their topics, and what each of them was meant to have before.
 *
 *   uniform  as many partitions for each as for any other, and as few moved as that allows
 *   range    topic by topic, in a row: partitions of equal number of topics with equally many meet
 *            at one member
 *
 * Equal questions have equal answers. */
#pragma once
#include "broker/core/group/partition_set.h"
#include "common/base/arena.h"

struct assign_member {
	struct str id, instance; /* null: a dynamic member */
	const int32_t *topics;   /* that it reads, ascending */
	int32_t n_topics;
	const struct partition_set *had;
	struct partition_set gets; /* the answer; the caller's */
};
struct assign {
	struct assign_member *members;
	int32_t n_members;
	const int32_t *topics; /* how many partitions each has */
	int32_t n_topics;
	struct arena *arena; /* for the work */
};
typedef void assignor(struct assign *);

assignor *assignor_named(struct str); /* NULL: there is none */
