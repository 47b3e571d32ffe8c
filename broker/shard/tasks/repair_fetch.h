/* repair_fetch.h - records that this replica lost, asked of those who have them, one broker after
 * the other: the leader first, then who is in sync, then the rest.  They are read as a consumer
 * would. */
#pragma once
#include "broker/shard/partition/partition.h"

struct second_copy;
struct second_copy *second_copy_new(struct partition *, void (*done)(void *arg), void *arg);
void second_copy_free(struct second_copy *); /* NULL is fine; no done comes any more */
/* On to the next broker; false: nobody is left.  Begins before the first. */
must_check bool second_copy_next(struct second_copy *);
/* What it has from `offset` on: done follows. */
void second_copy_ask(struct second_copy *, int64_t offset);

struct second_copy_answer {
	enum kerr error;
	struct str records; /* until the next question */
	int64_t end;        /* its high watermark */
	int32_t broker;
};
const struct second_copy_answer *second_copy_answer(const struct second_copy *);
