/* dead_letter_target.h - finds the partition that gets a source partition's dead letters, and
 * explains to operators why it cannot be written. */
#pragma once
#include "broker/coord/topic_creation.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"

struct partition;

struct dead_letter_target {
	char topic[256];
	struct uuid topic_id;
	int32_t partition, leader;
	int32_t batch_bytes_max;
	bool is_compacted, wants_copies;
};
enum target_verdict {
	TARGET_READY,
	TARGET_NONE,          /* the group has no dead-letter topic */
	TARGET_UNAVAILABLE,   /* it may become ready by itself */
	TARGET_MISCONFIGURED, /* an operator must act */
};

/* Starts to create a missing topic, if the broker may.  With the last two verdicts `why` gets the
 * cause and the remedy. */
enum target_verdict dead_letter_target_find(const struct partition *source, struct str group,
					    struct topic_creation *, struct dead_letter_target *,
					    struct text *why);
/* Writes the cause and the remedy of a failed produce request. */
void dead_letter_target_explain(const struct dead_letter_target *, enum kerr, struct str message,
				struct text *why);
