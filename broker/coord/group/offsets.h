/* offsets.h - the requests about committed offsets: `work` of a coord_request.
 *
 * A commit is in force, and answered, when it is committed to the log; a fetch sees what is in
 * force. */
#pragma once
#include "broker/coord/coord.h"

void coord_commit(struct coord *, struct coord_request *); /* offset_commit_request, _response */
/* One group of an OffsetFetch: offset_fetch_request_group, offset_fetch_response_group. */
/* TxnOffsetCommit: txn_offsets.c */
void coord_txn_commit(struct coord *, struct coord_request *);
void coord_fetch_offsets(struct coord *, struct coord_request *);
/* offset_delete_request, _response */
void coord_delete_offsets(struct coord *, struct coord_request *);
