/* workload_record.h - the bytes of a record of the workload.
 *
 * They are "VALUE TOPIC CHECKSUM" and some padding.  The checksum also covers the key and the run's
 * nonce, so a damaged or foreign record is never taken for another valid one. */
#pragma once
#include "common/base/base.h"

#define WORKLOAD_RECORD_MAX 192
#define WORKLOAD_HEADER "record" /* has the bytes of a tombstone */

struct workload_record {
	int64_t value, key; /* as in the history; key 0: none */
	int32_t topic;
};

struct str workload_record_format(const struct workload_record *, uint64_t nonce,
				  char out[WORKLOAD_RECORD_MAX]);
/* `key` is in decimal, or null.  False: no producer of this run has made these bytes. */
must_check bool workload_record_parse(struct str key, struct str bytes, uint64_t nonce,
				      struct workload_record *);
