/* scene_table.h - a topic with cleanup.policy=compact.  The key of a record is its first letter,
 * and "A-" deletes A; any two appends lie in different segments when they are some ms apart. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

void open_table(struct stage *, const struct staging *, const char *delete_retention);
/* acks=all to the leader, whoever that is: a random record of a few keys. */
void put_something(struct stage *);
/* Every replica has the last value of each key that was put, and nothing of those deleted last. */
void expect_table(struct stage *);
/* It has been compacted and there is nothing left to do. */
void wait_compacted(struct stage *, int broker);
