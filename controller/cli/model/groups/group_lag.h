/* group_lag.h - consumer group lag, as reported by the group coordinators.
 *
 * Apache Kafka and older Weir brokers do not support the request: records are then counted here
 * (groups.h), and seconds, bytes and rates stay unknown. */
#pragma once
#include "controller/cli/client/view.h"

/* Of this broker's groups: the named ones, or all.  NULL: it does not answer, or does not know. */
struct group_lag_ask {
	const struct str *names;
	int n; /* 0: all */
	bool only_troubled;
	int64_t patience_ms;
};
const Weir__GroupLags *group_lag_ask(struct cli *, int32_t broker, const struct group_lag_ask *);

struct out;
struct out_column;
/* The columns that groups and their partitions have in common. */
#define GROUP_LAG_COLUMNS                                                                          \
	{ "STABLE LAG", "stable_lag", OUT_RIGHT | OUT_WIDE },                                      \
		{ "BYTES", "bytes", OUT_RIGHT | OUT_WIDE }, { "AGE", "age_ms", OUT_RIGHT },        \
		{ "RATE", "rate", OUT_RIGHT }, { "CAUGHT UP IN", "caught_up_in_ms", OUT_RIGHT },   \
		{ "EXPIRES IN", "expires_in_ms", OUT_RIGHT | OUT_WIDE },                           \
		{ "STATUS", "status", OUT_LEFT },                                                  \
	{                                                                                          \
		"DELETED", "deleted_records", OUT_RIGHT | OUT_WIDE                                 \
	}
#define GROUP_LAG_JSON                                                                             \
	" stable_lag:int?"                                                                         \
	" bytes:int? age_ms:int? rate:num? caught_up_in_ms:int? expires_in_ms:int? status:str?" \
	" deleted_records:int?"
void group_lag_cells(struct out *, const Weir__GroupLag *);          /* NULL: nothing is known */
void group_lag_partition_cells(struct out *, const Weir__PartitionLag *); /* NULL likewise */

/* The counts of share groups, in the order of enum share_count. */
#define GROUP_SHARE_COLUMNS                                                                        \
	{ "IN FLIGHT", "in_flight", OUT_RIGHT },                                                   \
		{ "PENDING DEAD LETTERS", "pending_dead_letters", OUT_RIGHT | OUT_WIDE },          \
		{ "ACCEPTED", "accepted", OUT_RIGHT | OUT_WIDE },                                  \
		{ "REJECTED", "rejected", OUT_RIGHT | OUT_WIDE },                                  \
		{ "REDELIVERED", "redelivered", OUT_RIGHT },                                       \
		{ "EXHAUSTED", "exhausted", OUT_RIGHT | OUT_WIDE },                                \
	{                                                                                          \
		"DEAD LETTERS", "dead_letters", OUT_RIGHT                                          \
	}
#define GROUP_SHARE_JSON                                                                           \
	" in_flight:int? pending_dead_letters:int? accepted:int? rejected:int? redelivered:int?"   \
	" exhausted:int? dead_letters:int?"
/* Begins a list whose last columns are those.  Without a share group, only JSON and --columns
 * have them. */
void group_lag_begin(struct out *, struct cli *, const char *kind, const struct out_column *,
		     int n_columns, bool has_share_group);
void group_lag_share_cells(struct out *, Weir__ShareProgress *); /* NULL: nothing is known */

const char *group_lag_status(Weir__LagStatus); /* NULL: unknown */
/* "3 min ago ..." for people: lag, age, rate and end in one sentence; NULL: nothing is known. */
const char *group_lag_sentence(struct cli *, const Weir__GroupLag *);
