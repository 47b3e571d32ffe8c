/* offsets.h - the requests about committed offsets: `work` of a coord_request.
 *
 * A commit is in force, and answered, when it is committed to the log; a fetch sees what is in
 * force. */
#pragma once
#include "broker/coord/coord.h"

void coord_commit(struct coord *, struct coord_request *); /* offset_commit_request, _response */
void coord_txn_commit(struct coord *, struct coord_request *); /* TxnOffsetCommit */
/* One group of an OffsetFetch: offset_fetch_request_group, offset_fetch_response_group. */
void coord_fetch_offsets(struct coord *, struct coord_request *);
/* offset_delete_request, _response */
void coord_delete_offsets(struct coord *, struct coord_request *);

struct image_topic;
/* Returns why an offset of that partition cannot be stored.  An unknown topic is NULL. */
enum kerr coord_check_offset(const struct coord *, const struct image_topic *, bool is_by_id,
			     int32_t partition, struct str metadata);
