/* state_record.h - a share partition's state as records of __share_group_state, in Kafka's format.
 *
 * A snapshot has the whole state, and the updates after it have changes.  A tombstone has the key
 * of a snapshot.  Weir adds one header, which Kafka ignores: when the topic was found deleted. */
#pragma once
#include "broker/core/share/stored_state.h"
#include "common/wire/batch.h"
#include "kafka/share_snapshot_record.h"
#include "kafka/share_update_record.h"

#define STATE_RECORD_HEADER_BYTES 32

enum state_record_type { STATE_RECORD_SNAPSHOT, STATE_RECORD_UPDATE };

struct state_record {
	enum state_record_type type;
	struct share_snapshot_record_key key;
	bool is_tombstone;
	int32_t snapshot_epoch;
	struct state_change change;
	int64_t created_ms, written_ms, topic_deleted_ms; /* of a snapshot; the last may be 0 */
};

/* ERR_UNSUPPORTED: a record of another type.  Texts point into the record. */
must_check enum err state_record_parse(const struct record *, struct arena *,
				       struct state_record *);
/* Gives the record the header with this time; its bytes are written to `room`. */
void state_record_add_header(struct record *, int64_t topic_deleted_ms,
			     uint8_t room[STATE_RECORD_HEADER_BYTES]);

/* These convert `state_batches`, which have one layout in all records, requests and responses. */
void *state_batches_pack(struct arena *, const struct state_range *, int32_t n);
struct state_range *state_batches_unpack(struct arena *, const void *batches, int32_t n);
