/* record_state.h - the terms that a partition's leader and the share coordinator have in common.
 *
 * A share partition is the state of one share group in one partition (KIP-932).  The numbers are
 * those of Kafka's protocol and of __share_group_state. */
#pragma once
#include "common/base/base.h"

enum record_state {
	RECORD_AVAILABLE,
	RECORD_ACQUIRED, /* never stored */
	RECORD_ACKNOWLEDGED,
	RECORD_ARCHIVING, /* its dead letter is not written yet */
	RECORD_ARCHIVED,
};
static inline bool record_state_is_final(enum record_state s)
{
	return s == RECORD_ACKNOWLEDGED || s == RECORD_ARCHIVED;
}

enum ack_type { ACK_GAP, ACK_ACCEPT, ACK_RELEASE, ACK_REJECT, ACK_RENEW };

struct state_range {
	int64_t first, last; /* offsets, both included */
	enum record_state state;
	int16_t delivery_count;
};
struct ack_range {
	int64_t first, last;
	const int8_t *types; /* enum ack_type: one for the range, or one for each offset */
	int32_t n_types;
};
struct acquired_range {
	int64_t first, last;
	int16_t delivery_count;
};
