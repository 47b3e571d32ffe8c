/* record_lookup.h - reads single records by offset, with a consumer of its own. */
#pragma once
#include "controller/cli/records/record_client.h"

struct record_lookup {
	struct cli *cli;
	rd_kafka_t *client; /* created for the first read */
};

/* On success, the caller destroys *found.  RD_KAFKA_RESP_ERR__NOENT: no record has this offset. */
rd_kafka_resp_err_t record_lookup_read(struct record_lookup *, const char *topic, int32_t partition,
				       int64_t offset, int64_t timeout_ms,
				       rd_kafka_message_t **found);
void record_lookup_close(struct record_lookup *);
