/* grpworld.h - a classic group in text: the automaton of classic_group.h, up to six members A
 * to F, one topic whose partitions have records 1, 2, 3, ..., and what was committed of them. */
#pragma once
#include "broker/core/group/classic_group.h"
#include "common/base/text.h"

#define GRP_MEMBERS 6
#define GRP_PARTITIONS 6
#define GRP_RECORDS 64

struct grp_member { /* a client */
	char name;
	char id[16], instance[16], topics[16];
	int32_t generation;
	bool is_alive, leads;
	struct classic_join join;
	struct classic_sync sync;
	struct classic_protocol protocol;
	struct classic_assignment assignments[GRP_MEMBERS];
	char texts[GRP_MEMBERS][GRP_PARTITIONS + 1];
	char parts[GRP_PARTITIONS + 1]; /* what it has: digits */
	int at[GRP_PARTITIONS];         /* records that it is through with */
};
struct grp_world {
	struct text *tale;
	struct classic_group group;
	int64_t now_ms;
	int n_ids, n_partitions;
	struct grp_member members[GRP_MEMBERS];
	int committed[GRP_PARTITIONS];
	int n_read[GRP_PARTITIONS][GRP_RECORDS + 1];
};

void grp_init(struct grp_world *, struct text *tale);
void grp_fini(struct grp_world *);
struct grp_member *grp_member(struct grp_world *, char name);

void grp_join(struct grp_world *, struct grp_member *);
void grp_sync(struct grp_world *, struct grp_member *); /* the leader assigns: ranges */
void grp_beat(struct grp_world *, struct grp_member *);
void grp_leave(struct grp_world *, struct grp_member *);
void grp_pass(struct grp_world *, int64_t ms); /* those alive beat */
void grp_read(struct grp_world *, struct grp_member *, int n); /* of each partition */
void grp_commit(struct grp_world *, struct grp_member *, int ahead);
void grp_sum_up(struct grp_world *); /* what was read twice, or by nobody */
