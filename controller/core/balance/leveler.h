/* leveler.h - evens out the loads of bins by moving items: replicas among brokers or disks, and
 * leaderships among brokers.
 *
 * A bin's share of the load is proportional to its weight.  Every step lowers the weighted sum of
 * the squared deviations, so leveling ends.  The first step needs a bin outside the tolerance and
 * a clear gain.  Further steps need less of both, and go on to half the tolerance: noise in the
 * figures then does not start it again. */
#pragma once
#include "controller/core/balance/layout.h"

struct leveler;
struct leveler_rules {
	int32_t (*find_bin)(const struct leveler *, int32_t item);
	/* `is_choosy`: refuse a move that a later goal would have to make up for. */
	bool (*may_move)(const struct leveler *, int32_t item, int32_t to, bool is_choosy);
	void (*move)(struct leveler *, int32_t item, int32_t to);
	/* Optional, to save time: may_move would refuse every item above this size. */
	int64_t (*bound_size)(const struct leveler *, int32_t from, int32_t to);
};
struct leveler_bin {
	int64_t load, weight; /* weight 0: it takes no part */
};
struct leveler {
	const struct leveler_rules *rules;
	struct layout *layout;
	struct layout_broker *broker; /* for the rules, if the bins are its disks */
	bool *rack_exits;             /* for the rules: a row of racks for each broker */
	struct leveler_bin *bins;
	int32_t n_bins;
	struct layout_item *items; /* those that may move; the key is the size */
	int32_t n_items;
	double tolerance; /* part of a bin's share */
	int64_t min_deviation;
	bool forbids_swaps;
	bool is_started; /* the loads have changed in this plan */
	double mean;     /* load per weight; set by the functions below */
};

void leveler_even_bins(struct leveler *);
/* The bins outside the tolerance; `worst` is set if there is one. */
int32_t leveler_count_uneven(struct leveler *, int32_t *worst);
