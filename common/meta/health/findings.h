/* findings.h - the health checks whose results nodes report, and how a node reports one.
 *
 * A broker sends its findings with each heartbeat (tasks/condition.c), a controller with its
 * hello (controller/server/findings.c).  health_of_cluster merges them, so a finding reaches the
 * commands, the console and the metrics alike.  A warning leaves the cluster HEALTHY; a critical
 * finding does not. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"
#include "common/meta/health/grade.h"

#define DISK_FULL_PERCENT 95 /* of space or inodes, on a broker or a controller */
#define DISK_FILLING_PERCENT 85 /* health warns, and retention no longer waits for evidence */
#define FINDING_TOLD_MAX 5 /* sentences for one check; further problems are only counted */

enum node_check {
	CHECK_CERTIFICATES,
	CHECK_SETTINGS,
	CHECK_VERSIONS,
	CHECK_SECURITY,
	CHECK_VOTERS,
	CHECK_WRITES,  /* critical: produce requests fail or wait now */
	CHECK_SERVING, /* critical: a leader does not serve its partition */
	CHECK_COMMITS, /* critical: offset commits fail or wait now */
	CHECK_PEERS,   /* connections between nodes, at their advertised addresses */
	CHECK_REGISTRATIONS,
	CHECK_CONTROLLER_DISKS,
	CHECK_CONTROLLER_SPACE,
	CHECK_REACHABILITY,
	CHECK_DISK_LATENCY,
	CHECK_TOKEN_KEYS,
	CHECK_MIRRORS,
	CHECK_TIER,
	CHECK_REMOTE_READS,
	CHECK_DEAD_LETTERS,
	CHECK_AUDIT,
	CHECK_BALANCE,
	CHECK_BLOCKED_PARTITIONS, /* from leaders, since a coordinator can lose a transaction */
	CHECK_GROUPS, /* from here on: BrokerCondition.client_findings */
	CHECK_OFFSETS,
	CHECK_UNREAD_RECORDS,
	CHECK_TRANSACTIONS,
	NODE_CHECKS
};
struct node_check_info {
	const char *name;
	const char *ok;   /* the detail without problems; NULL: listed only if a node reports it */
	const char *next; /* a command that helps; or NULL */
};
extern const struct node_check_info node_checks[NODE_CHECKS];

/* All memory comes from the arena. */
Weir__NodeFindings *findings_new(struct arena *);
/* Adds one sentence that names the node or client, the problem and the remedy.  With GRADE_OK it
 * is the check's detail for as long as no node reports a problem. */
void findings_add(struct arena *, Weir__NodeFindings *, enum node_check, enum grade,
		  const char *fmt, ...) printf_like(5, 6);
/* Copies the findings of one check, or of all; `from` may be NULL. */
void findings_merge_check(struct arena *, Weir__NodeFindings *, const Weir__NodeFindings *from,
			  enum node_check);
void findings_merge(struct arena *, Weir__NodeFindings *, const Weir__NodeFindings *from);
/* NULL: that check has no finding, or the list is NULL. */
Weir__NodeFinding *findings_get(const Weir__NodeFindings *, enum node_check);

/* findings_clients.c: the rules for groups and transactions, shared by brokers and `weir`. */
void findings_check_group(struct arena *, Weir__NodeFindings *, const Weir__GroupLag *);
#define FINDINGS_TXN_MIN_MS 5000 /* a younger transaction is never reported */
bool findings_is_txn_long(int64_t open_ms, int64_t timeout_ms);
struct txn_summary {
	struct str id, topic; /* the topic and number of its first partition */
	int32_t partition, n_partitions;
	int64_t open_ms, timeout_ms;
};
void findings_check_txn(struct arena *, Weir__NodeFindings *, const struct txn_summary *);
/* "billing-7 (/10.0.0.3), ...": the members that its rebalance waits for; NULL: none. */
const char *findings_format_awaited(struct arena *, const Weir__GroupLag *);
