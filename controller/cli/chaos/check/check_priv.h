/* check_priv.h - the checker's model of a history.
 *
 * check.c builds it from the events.  Lines of different clients come in any order, so nearly all
 * rules are applied at the end: by the other check_*.c files. */
#pragma once
#include <inttypes.h>

#include "common/base/arena.h"
#include "common/base/map.h"
#include "controller/cli/chaos/check/check.h"

/* A growing list of items, each with a key to sort it by. */
struct check_entry {
	int64_t key;
	void *item;
};
struct check_list {
	struct check_entry *v;
	size_t n, cap;
};
#define CHECK_LIST_FOR(e, list)                                                                    \
	for (struct check_entry *(e) = (list)->v; (e) && (e) != (list)->v + (list)->n; (e)++)

struct check_topic {
	struct str name; /* null: not declared */
	int32_t id, n_partitions;
	bool is_compacted, is_deleted;
	int64_t deleted_us;
	int64_t delivery_limit; /* of its share group; 0: it is not a queue */
};

struct check_partition {
	struct check_topic *topic;
	int32_t number;
	bool has_read_end, is_read_to_end;
	int64_t final_offset;      /* the highest that a final consumer read; -1: none */
	struct check_list records; /* that were sent to it, by the time of their result */
	struct check_list places;  /* records, by each offset at which they were seen */
	struct check_list jumps;   /* struct check_jump, by the first offset that was passed over */
	struct map cursors;        /* by client */
	struct map ledgers;        /* by group */
	struct check_list steps;   /* struct check_step: what its share group did */
	int64_t local_start;       /* the final read got the records below it from the store */
	int64_t final_start, final_lag;
	int32_t queue_end_line; /* 0: it has no such event */
	/* What witnesses did. */
	const struct check_role *reader;
	int64_t witnessed_offset;          /* the highest that was read; -1: none */
	struct check_list read_times;      /* only keys */
	struct check_list witness_commits; /* struct check_offset */
};

/* The clients of one name, which replace each other. */
struct check_role {
	const char *name;
	int64_t id;
};

struct check_client {
	const struct check_role *role; /* NULL: it is not declared */
	int32_t id;
	uint32_t flags;
	bool is_declared;
	const struct check_record *previous; /* its last record in the log that is being checked */
	/* Its acknowledgements of the offset that is being checked, after the current step. */
	const struct check_step *next_ack;
	int64_t next_ack_us; /* the earliest time at which one was sent */
};

enum check_record_flag {
	RECORD_READ = 1,
	RECORD_READ_COMMITTED = 2, /* by a read_committed consumer */
	RECORD_READ_FINAL = 4,
	RECORD_MISPLACED = 8, /* it was read from another partition, or with another key */
	RECORD_TOMBSTONE = 16,
	RECORD_ORDERED = 32,    /* the check of the order has passed it */
	RECORD_READ_ELSEWHERE = 64, /* at another offset than read_offset, too */
	RECORD_DUPLICATED = 128, /* its second offset was reported */
};

struct check_record {
	int64_t value, key;
	int64_t offset;      /* the acknowledged one; -1: unknown */
	int64_t read_offset; /* of its first read */
	int64_t began_us, ended_us;
	int64_t visible_us; /* of its earliest read_committed read */
	int64_t witnessed_us; /* of its earliest read by a witness; 0: none */
	struct check_partition *partition;
	struct check_client *producer; /* NULL: no send is known */
	struct check_txn *txn;
	int32_t send_line, read_line;
	enum history_outcome outcome;
	uint32_t flags;
};

/* A consumer's read at an offset beyond the next one. */
struct check_jump {
	int64_t to;
	int32_t client, line;
};

/* A read inside a transaction. */
struct check_input {
	struct check_input *next;
	const struct check_txn *reader;
	struct check_record *record;
	struct check_partition *partition;
	int64_t offset;
	int32_t line;
};

struct check_txn {
	int64_t id, began_us, ended_us; /* the times are those of its commit or abort */
	enum history_outcome outcome;
	int32_t line;   /* 0: it has no event */
	bool is_exposed; /* a read_committed consumer read one of its records */
	const struct check_record *present, *missing; /* one of each, in the final read */
	const struct check_group *group;              /* for which it commits offsets */
	struct check_input *inputs;
	/* The search for cycles. */
	enum { TXN_UNVISITED, TXN_ON_PATH, TXN_VISITED } visit;
	struct check_input *next_input;
	struct check_txn *parent;
};

struct check_group {
	struct str name;
	uint64_t id;
};

/* A commit or a fetch of a group's offset. */
struct check_offset {
	int64_t offset, began_us, ended_us;
	enum history_outcome outcome;
	int32_t line;
	const struct check_txn *txn;
	const struct check_client *client;
};

/* The offsets of one group on one partition. */
struct check_ledger {
	const struct check_group *group;
	struct check_list commits, fetches;
	struct map processed; /* the committed input, by offset */
};

struct check_fault {
	struct checked_fault shown;
	bool is_declared, is_skipped;
};

struct checker {
	struct arena mem;
	struct map topics, partitions, clients, records, txns, faults;
	struct strmap groups, infos, leaderships, roles;
	struct check_list claims[N_SUBJECTS], heartbeats, calms; /* struct check_sample */
	struct check_list topic_list, partition_list, txn_list, fault_list, info_list;
	bool has_end, allows_loss;
	bool has_compaction, has_txn_input, has_offset_fetch;
	int64_t n_lasting; /* acknowledged records in topics that were not deleted */
	struct anomaly found[N_ANOMALY_TYPES][2]; /* [1]: a client's settings allow them */
	int64_t ready_us; /* the end of the clients' start-up */
	struct check_result result;
};

void check_list_add(struct check_list *, int64_t key, void *item);
void check_list_sort(struct check_list *); /* stable, and linear */

/* Counts an anomaly, and keeps its description if it is one of the first.  The description begins
 * with the partition, unless that is NULL. */
void check_report(struct checker *, enum anomaly_type, bool is_allowed,
		  const struct check_partition *, const char *format, ...) printf_like(5, 6);

/* A transaction with an unknown outcome is committed if a part of it became visible. */
static inline bool check_is_committed(const struct check_txn *t)
{
	return t->outcome == HISTORY_OK || (t->outcome == HISTORY_UNKNOWN && t->is_exposed);
}

void check_logs(struct checker *);
void check_transactions(struct checker *); /* after check_logs */
void check_group_offsets(struct checker *);
void check_queue_add_leader(struct checker *, const struct history_event *);
void check_queue_add_step(struct checker *, struct check_partition *, struct check_client *,
			  const struct history_event *, int32_t line);
/* After check_logs.  Without `is_all_read`, a record's end may just be missing from the history. */
void check_queues(struct checker *, bool is_all_read);
void check_health_add_sample(struct checker *, const struct history_event *, int32_t line);
void check_health(struct checker *);
void check_measure_times(struct checker *);
