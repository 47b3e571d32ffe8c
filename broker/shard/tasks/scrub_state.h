/* scrub_state.h - what a partition and its shard know of scrubbing (scrubbing.h). */
#pragma once
#include "common/base/list.h"

struct partition;
struct scrub_run;

#define SCRUB_PLACES_MAX 8
struct scrub_place {
	int64_t from, to;
	bool is_lost;     /* no replica has it */
	int64_t again_ms; /* monotonic: when it is looked at again */
};
struct scrub_note { /* NULL: nothing was ever wrong */
	struct scrub_place v[SCRUB_PLACES_MAX]; /* ascending */
	int n;
	bool is_mending;
};
struct scrubbed { /* of a partition */
	struct list node;        /* on the shard's list of those that are due */
	int64_t due_ms;          /* monotonic; 0: to be chosen */
	int64_t next;            /* offset to go on from */
	int64_t suspect;         /* is_urgent: a look at this one's segment comes first */
	bool is_urgent;
	struct scrub_note *note;
};
struct scrubber { /* of a shard */
	struct list due;
	struct scrub_run *run; /* NULL: nothing is being read */
	struct partition *at;  /* whose */
	int64_t n_mended;      /* segments, since the start */
};
