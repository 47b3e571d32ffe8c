/* history.h - what the clients of a chaos run sent and read, and which faults were injected.
 *
 * A history is a text file: the line "weir-history 1", then one event per line, such as
 *
 *   send at=5210 client=1 topic=0 partition=2 offset=17 value=53 began=4100 outcome=ok
 *
 * The workload and the runner both append whole lines to it.  Only the events of one client are
 * ordered: its CLIENT event comes first, and its ASSIGN and READ events are in the order in which
 * they happened.  All other lines may come in any order.  Every event has at_us. */
#pragma once
#include "common/base/base.h"
#include "common/base/text.h"

enum history_kind {
	/* name, text: "plan", "seed", "cluster", "acks".  The name "allow" with the text "loss"
	 * says that the settings permit the loss of acknowledged records: it is shown, and is no
	 * failure.  Outages count from the time of "start-up", if there is one.  The text of
	 * "incomplete" says why the run must not pass. */
	HISTORY_INFO,
	/* topic, name, partition: their number, flags.  A recreated topic has a new number.
	 * Retention must delete nothing, and delete.retention.ms must outlast the final read. */
	HISTORY_TOPIC,
	/* topic: its deletion begins, so its records need not be read any more.  Its consumers have
	 * stopped.  A send without a result by then may end up in a recreated topic. */
	HISTORY_DELETE,
	HISTORY_CLIENT, /* client, name, flags.  A restarted client has a new number */
	/* client, topic, partition, value, key, txn, flags, began_us, outcome, offset (-1:
	 * unknown).  Exactly one for each record that was given to a producer, at the time of its
	 * result; UNKNOWN if none came.  In a transaction, OK counts as acknowledged only if the
	 * transaction commits. */
	HISTORY_SEND,
	/* client, txn, outcome, began_us: before the first attempt to commit or abort.  OK:
	 * committed.  FAILED: certainly not committed.  At most one for a transaction; none means
	 * UNKNOWN. */
	HISTORY_TXN,
	/* client, topic, partition, offset (-1: unknown): a consumer continues there.  Every
	 * assignment, seek and offset reset needs one, or the next read counts as a skip or as
	 * going back. */
	HISTORY_ASSIGN,
	/* client, topic, partition, offset, value, key, flags; txn if the read is the input of one.
	 * Of the transactions that commit offsets for one group, only one may commit with a
	 * record. */
	HISTORY_READ,
	/* client, name: the group, topic, partition, offset, began_us, outcome; txn if inside one.
	 * One for every attempt to commit an offset. */
	HISTORY_COMMIT,
	/* client, topic, partition, offset, outcome: the final read of the partition ended there.
	 * OK: at the high watermark, after all producers had stopped.  Each partition of a topic
	 * that was not deleted needs one. */
	HISTORY_READ_END,
	/* fault, name: its type, text: its target, outcome; at_us is before the injection.  FAILED:
	 * it was skipped, and text says why.  UNKNOWN: the injection failed. */
	HISTORY_FAULT,
	HISTORY_FAULT_END, /* fault, flags: it was undone */
	HISTORY_REPLICAS,  /* topic, partition, text, outcome: equal, different, or not compared */
	HISTORY_PROBLEM,   /* text: for example, a node crashed; the run fails */
	HISTORY_END,       /* the run is complete; without this event no history passes */
	/* client, name: the group, topic, partition, began_us, offset (-1: none): the coordinator
	 * returned this committed offset. */
	HISTORY_OFFSET_FETCH,
	/* topic, name: the one share group that reads it, from its start and with a dead-letter
	 * topic; count: the limit of deliveries.  The dead-letter topic is an ordinary topic of the
	 * history, but its final read gives DEAD_LETTER events. */
	HISTORY_QUEUE,
	/* client, topic, partition, session, epoch, began_us: in response to a request on the
	 * connection of a share session, the broker named itself as the leader with this epoch.  A
	 * client numbers its connections. */
	HISTORY_LEADER,
	/* client, topic, partition, offset, value, flags, count, lock_us, began_us: before the
	 * fetch was sent; session, epoch: those of the session's last LEADER event, or -1. */
	HISTORY_DELIVER,
	/* client, topic, partition, offset, session, epoch: as in the delivery; began_us: before it
	 * was sent; outcome, text: the error.  One for each attempt, at the time of its result. */
	HISTORY_ACCEPT,
	HISTORY_RELEASE,
	HISTORY_REJECT,
	/* client; topic, partition, offset: of the original record; value (-1: no copy), flags */
	HISTORY_DEAD_LETTER,
	/* topic, partition, offset: the share group's start offset, count: its unfinished records,
	 * after a last consumer has accepted all that it could get, and before the dead letters are
	 * read.  Each partition of a queue needs one. */
	HISTORY_QUEUE_END,
	/* name, began_us, outcome: whether one run of `weir cluster health` said that "writes",
	 * "reads" or "commits" work.  For the name "cluster", FAILED is any alarm and UNKNOWN means
	 * that the command gave no verdict; text has the details. */
	HISTORY_HEALTH,
	HISTORY_ALIVE, /* about once a second, while the clients' process runs */
	/* began_us: since then no fault was active, every probe found the cluster whole, and all
	 * workloads made progress.  Health had no alarm before the last fault.  outcome OK: it has
	 * none now. */
	HISTORY_CALM,
	/* topic, partition, offset: before the final read began, no replica had the records below
	 * it on its disk. */
	HISTORY_LOCAL_START,
};

/* FAILED only if the operation certainly had no effect. */
enum history_outcome { HISTORY_OK, HISTORY_FAILED, HISTORY_UNKNOWN };

enum history_flag {
	HISTORY_COMPACTED = 1,      /* a topic */
	HISTORY_IDEMPOTENT = 2,     /* a producer; others may duplicate and reorder records */
	HISTORY_READ_COMMITTED = 4, /* a consumer */
	HISTORY_FINAL = 8,          /* a consumer that reads everything after the last fault */
	HISTORY_CORRUPT = 16, /* a record that was read, and that no producer could have made */
	HISTORY_TOMBSTONE = 32,     /* a record that deletes its key; it too has a unique value */
	/* A consumer whose library may deliver records again when their leader changes. */
	HISTORY_MAY_REPEAT = 64,
	HISTORY_UNNOTICED = 128, /* a hook during which the cluster showed no change */
	/* A consumer that no rebalance or transaction holds up: it reads all the time, or commits
	 * offset 0 again and again.  Its name stays when it is restarted. */
	HISTORY_WITNESS = 256,
	HISTORY_TIERED = 512, /* a topic; the final read must get records from the store */
};

#define HISTORY_ID_MAX 999999 /* of a client, topic, partition, session or fault */

struct history_event {
	enum history_kind kind;
	enum history_outcome outcome;
	int64_t at_us, began_us;                 /* history_now_us */
	int32_t client, topic, partition, fault; /* each numbered from 0; gaps do no harm */
	int64_t offset;
	int64_t value; /* unique in the run, not negative, and increasing for each producer */
	int64_t key;   /* on compacted topics; else 0 */
	int64_t txn;   /* unique in the run; 0: none */
	int64_t session, epoch, count, lock_us; /* of share groups */
	uint32_t flags;
	struct str name, text; /* any bytes; the writer keeps the first 1,000 of each */
};

int64_t history_now_us(void); /* monotonic, and the same in all processes */

/* A writer buffers lines, and belongs to one thread.  It appends to the file, and begins an empty
 * one with the version line.  NULL: errno has the cause. */
struct history_writer *history_open_writer(const char *path);
void history_append(struct history_writer *, const struct history_event *);
must_check bool history_flush(struct history_writer *); /* false: this or an earlier write failed */
must_check bool history_close_writer(struct history_writer *);

struct history_reader {
	/* Takes an event, whose texts last for the call.  False stops the reading; `error` says
	 * why. */
	bool (*on_event)(struct history_reader *, const struct history_event *);
	void *user;
	int64_t position; /* bytes of the complete lines so far */
	int64_t line;     /* the number of the current line, from 1 */
	bool is_cut;      /* the last line has no line end, and was not read */
	struct text *error;
};
/* Reads the complete lines of a buffer, which it modifies.  False: a line is invalid. */
must_check bool history_read_lines(struct history_reader *, char *at, size_t n);
/* Reads a file from the reader's position on.  ERR_INVALID: a line is invalid. */
must_check enum err history_read_file(struct history_reader *, const char *path);
