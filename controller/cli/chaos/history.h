/* history.h - what the clients of a chaos run sent and read, and which faults were injected.
 *
 * A history is a text file with one event per line.  The workload and the runner both append whole
 * lines to it.  The events of one client are in the order in which they happened. */
#pragma once
#include "common/base/base.h"
#include "common/base/text.h"

enum history_kind {
	HISTORY_INFO,   /* name, text: "plan", "seed", "cluster", "acks" */
	HISTORY_TOPIC,  /* topic, name, partition: their number, flags.  A recreated topic is new */
	HISTORY_DELETE, /* topic: its deletion begins, so its records need not be read any more */
	HISTORY_CLIENT, /* client, name, flags.  A restarted client is new */
	/* client, topic, partition, value, key, txn, began_us, outcome; offset if it is OK */
	HISTORY_SEND,
	HISTORY_TXN,    /* client, txn, outcome: OK is committed, FAILED is aborted */
	HISTORY_ASSIGN, /* client, topic, partition, offset (-1: unknown): a consumer starts there */
	HISTORY_READ,   /* client, topic, partition, offset, value, key, flags; txn if inside one */
	HISTORY_COMMIT, /* client, name: the group, topic, partition, offset, outcome */
	/* client, topic, partition, offset, outcome: the final read of the partition ended there */
	HISTORY_READ_END,
	HISTORY_FAULT,     /* fault, name, text: its target, outcome; FAILED: skipped, text is why */
	HISTORY_FAULT_END, /* fault: it was undone */
	HISTORY_REPLICAS,  /* topic, partition, text, outcome: equal, different, or not compared */
	HISTORY_PROBLEM,   /* text: for example, a node crashed; the run fails */
	HISTORY_END,       /* the run is complete */
};

/* FAILED only if the operation certainly had no effect. */
enum history_outcome { HISTORY_OK, HISTORY_FAILED, HISTORY_UNKNOWN };

enum history_flag {
	HISTORY_COMPACTED = 1,      /* a topic */
	HISTORY_IDEMPOTENT = 2,     /* a producer */
	HISTORY_READ_COMMITTED = 4, /* a consumer */
	HISTORY_FINAL = 8,          /* a consumer that reads everything after the last fault */
	HISTORY_CORRUPT = 16,       /* a record that was read, and that no producer could have made */
};

struct history_event {
	enum history_kind kind;
	enum history_outcome outcome;
	int64_t at_us, began_us; /* history_now_us */
	int32_t client, topic, partition, fault; /* each numbered from 0, without gaps */
	int64_t offset;
	int64_t value; /* unique in the run, and increasing for each producer */
	int64_t key;   /* on compacted topics; else 0 */
	int64_t txn;   /* unique in the run; 0: none */
	uint32_t flags;
	struct str name, text;
};

int64_t history_now_us(void); /* monotonic, and the same in all processes */

/* A writer buffers lines, and belongs to one thread.  NULL: errno has the cause. */
struct history_writer *history_open_writer(const char *path);
void history_append(struct history_writer *, const struct history_event *);
must_check bool history_flush(struct history_writer *); /* false: this or an earlier write failed */
must_check bool history_close_writer(struct history_writer *);
