/* txn_request.h - passes a request to the coordinator of a transactional id on this broker
 * (broker/coord/txn/txns.h), with a new producer id when it needs one. */
#pragma once
#include "broker/api/api.h"
#include "broker/api/txn/producer_ids.h"
#include "broker/coord/txn/txns.h"

struct txn_request {
	struct txn_question question; /* asked and answered; `error` is the coordinator's, too */
	struct str id;
	void (*done)(struct txn_request *); /* ends with req_done, or asks the next */
	struct req *q;
	/* its own */
	struct coord_request ask;
	struct producer_id_wait wait;
};
void txn_request_send(struct txn_request *);
/* PRODUCER_FENCED came late: older clients are told INVALID_PRODUCER_EPOCH. */
int16_t txn_error(enum kerr, bool knows_fenced);
