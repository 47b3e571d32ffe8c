/* agreement_state.h - what a broker knows of the cluster's time (agreement.h). */
#pragma once
#include "common/meta/clocks.h"

enum time_source { /* a weaker source never replaces a stronger one */
	TIME_UNKNOWN,
	TIME_OF_MEDIAN,    /* of too few nodes: good for timestamps, but no evidence */
	TIME_OF_OWN_CLOCK, /* the controller is of an older release and compares no clocks */
	TIME_OF_MAJORITY,
};
struct agreement { /* shard 0 writes it */
	struct clock_reading time;
	_Atomic int source; /* enum time_source */
	bool is_far;        /* as the log said last */
};
