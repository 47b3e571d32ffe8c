/* placer.h - which brokers hold which replicas: the one routine for new topics and partitions,
 * brokers that are drained or come back, other replication factors, and for evening out.
 *
 * A row is one partition.  Its open places get a broker; what is in the others has data already and
 * stays, unless everything may move.  The rules, the strongest first:
 *
 *   1. no broker has a partition twice, and only those get something that take part: neither
 *      drained nor in controlled shutdown
 *   2. a partition's replicas are in as many racks as they can be, and spread evenly over them;
 *      brokers without a rack are in one together
 *   3. in a rack living brokers come before fenced ones; the first replica is one that can lead
 *   4. no broker has two replicas more than another one that could take one of them, nor is first
 *      in two partitions more than one that could be it
 *   5. what does not help stays where it is; each topic is as even as the whole
 *
 * Among equals the seed decides: equal input, equal placement, and partitions do not pair the same
 * brokers again and again.  Pure; all memory is the arena's. */
#pragma once
#include "common/base/arena.h"
#include "common/meta/image.h"

#define PLACER_OPEN (-1)                 /* in the place of a broker's id */

struct placer_row {
	int32_t topic;                   /* any number; the rows of a topic follow each other */
	struct image_ids replicas;       /* the preferred leader first */
	int32_t surplus;                 /* so many of them go, and nobody comes */
	uint32_t is_stale;               /* places that go first, out of sync: bit k */
	/* placer_place's own */
	uint32_t is_new;                 /* places that were open */
	bool has_lost_first;             /* another replica may take the first place */
	bool is_led;                     /* the first replica is settled */
};
enum placer_care {
	PLACER_FILL,                     /* only open places */
	PLACER_EVEN,                     /* any replica may move, few do */
};

struct placer;
struct placer *placer_new(struct arena *, const struct image *, uint64_t seed);
/* From here on only these get anything, drained or not; ids that are fenced or unknown do not. */
void placer_only(struct placer *, const struct image_ids *);
/* This one gets nothing more, and gives nothing. */
void placer_close(struct placer *, int32_t id);
/* Fenced ones, too. */
void placer_living(struct placer *);
int32_t placer_usable(const struct placer *);    /* brokers that could get a replica */
int32_t placer_alive(const struct placer *);     /* of those, the living */
/* What lies elsewhere decides among brokers that are equal in the rows. */
void placer_knows(struct placer *, const struct image_ids *);
/* False: a partition has more open places than there are brokers for it. */
must_check bool placer_place(struct placer *, struct placer_row *, int32_t n, enum placer_care);
