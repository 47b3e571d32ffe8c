/* state_wire.h - converts between operations on share partitions and Kafka's APIs 83 to 87.
 *
 * The ten messages differ only in which fields a partition has, so one walk over the schema
 * serves them all. */
#pragma once
#include "broker/coord/share/state_client.h"
#include "common/wire/schema.h"

const struct kafka_api *state_wire_get_api(enum share_state_verb);
enum share_state_verb state_wire_get_verb(int api_key);

/* Fills an initialized request or response.  All operations are of one group and verb. */
void state_wire_fill(const struct schema *, void *message, const struct share_state_op *,
		     int32_t n, struct arena *);
/* Returns one operation for each partition of a request or response, with the fields that the
 * message has; other numbers are -1.  NULL: it has more than n_max partitions. */
struct share_state_op *state_wire_read(const struct schema *, const void *message, int32_t n_max,
				       struct arena *, int32_t *n);
