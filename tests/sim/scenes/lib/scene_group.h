/* scene_group.h - the vocabulary of scenes about consumer groups.
 *
 * One group reads the stage's topic; its members are A0, A1, ... in the order in which they came,
 * and who coordinates it is for the controller to choose.  The rules of group.h are watched all
 * the time: a scene only says what is special. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

enum { A0 = 40, A1, A2, A3 }; /* members, where a scene names a machine */

struct grouping { /* 0: the usual */
	bool is_cooperative;
	int64_t session_ms, rebalance_ms, commit_ms;
	int metadata_bytes; /* with every offset */
};
/* Which broker has it, the first member's arrival decides. */
void open_group(struct stage *, const struct grouping *);
void member_joins(struct stage *, bool has_name); /* the next one; does not wait */
void member_dies(struct stage *, int who), member_returns(struct stage *, int who);
void member_stalls(struct stage *, int who), member_goes_on(struct stage *, int who);
void member_says_goodbye(struct stage *, int who);

void wait_caught_up(struct stage *); /* the members that run have all, and committed it */
void wait_joined(struct stage *, int who, int32_t generation); /* or a later one */
void wait_coordinated(struct stage *); /* by a broker that has read everything back */
void wait_offsets_on(struct stage *, int n_brokers); /* __consumer_offsets, all in sync */
void wait_offsets_end(struct stage *, int64_t above); /* all of it committed */
bool is_tidying(struct stage *);
void ask_committed(struct stage *, int broker); /* of partition 0; then_told waits for it */
int64_t then_told(struct stage *);
int coordinator(struct stage *); /* a broker */
int lose_coordinator(struct stage *); /* it is killed; whoever leads the topic then is there */
int64_t offsets_end(struct stage *), offsets_start(struct stage *);
int32_t generation(struct stage *); /* the newest with assignments */
int64_t begun_at(struct stage *); /* where the member that has partition 0 began to read it */
void wait_read_up_to(struct stage *, int64_t); /* of partition 0; committed or not */
