/* kinds.h - the kinds of coordinator, and the internal topic of each. */
#pragma once

#define GROUP_TOPIC_NAME "__consumer_offsets"
#define TXN_TOPIC_NAME "__transaction_state"
#define SHARE_TOPIC_NAME "__share_group_state"
#define COORD_TOPIC STR(GROUP_TOPIC_NAME)
#define TXN_TOPIC STR(TXN_TOPIC_NAME)
#define SHARE_TOPIC STR(SHARE_TOPIC_NAME)

extern const struct coord_kind group_coord_kind, txn_coord_kind, share_coord_kind;
extern const struct coord_kind *const coord_kinds[]; /* ends with NULL */
