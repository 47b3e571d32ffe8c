/* placer_priv.h - shared by placer.c and placer_lead.c only: the brokers, and what each has. */
#pragma once
#include "common/base/prng.h"
#include "common/meta/placement/placer.h"

/* What a broker has, compared in this order. */
struct tally {
	int32_t all, topic, elsewhere;   /* in all rows, in those of the topic at hand, in no row */
};
struct rack {
	struct str name;
	int32_t n_seats, holds;          /* replicas in all rows */
	int32_t in_row;                  /* of the partition at hand */
};
struct seat {                            /* a broker */
	int32_t id, rack;
	bool is_alive;
	bool is_demoted; /* one of its disks is, or is full */
	bool takes, gives;               /* replicas */
	bool can_lead;
	struct tally holds, leads;       /* leads: is first in that many partitions */
};
struct placer {
	struct arena *arena;
	struct prng prng;
	struct seat *seats;              /* by id */
	int32_t n_seats;
	struct rack *racks;
	int32_t n_racks;
	struct placer_row *rows;         /* while placer_place runs */
	int32_t n_rows;
	bool may_move;
	int32_t least;                   /* replicas of the one with the fewest */
	double share;                    /* of replicas, if all had as many */
};

struct seat *seat_of(const struct placer *, int32_t id); /* NULL: not registered */
/* The tallies of the row's topic, when it is the first of its topic. */
void placer_enter(struct placer *, int32_t row);
void placer_lead(struct placer *);

static inline int32_t tally_cmp(const struct tally *a, const struct tally *b)
{
	if (a->all != b->all)
		return a->all - b->all;
	return a->topic != b->topic ? a->topic - b->topic : a->elsewhere - b->elsewhere;
}
