/* retention_values.h - the options of retention_conf.h, as an image keeps them of each broker. */
#pragma once
#include "common/base/base.h"

enum retention_option {
	RETENTION_POLICY, /* bits of enum retention_policy */
	RETENTION_MS,
	RETENTION_BYTES,
	RETENTION_TOMBSTONE_MS,
	RETENTION_COMPACTION_LAG_MS,
	RETENTION_OFFSETS_MINUTES,
	RETENTION_TXN_ID_MS,
	RETENTION_PRODUCER_MS,
	RETENTION_OPTIONS
};
enum retention_policy { RETENTION_DELETES = 1, RETENTION_COMPACTS = 2 };

struct retention_conf {
	int64_t v[RETENTION_OPTIONS]; /* -1: no limit */
	bool is_known;                /* false: a broker of an older release registered */
};
