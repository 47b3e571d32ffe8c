/* consume.h - the state of `weir topics consume` without --share, for its four files.
 *
 * cmd_consume.c reads and prints, consume_range.c chooses the offsets of each partition,
 * consume_group.c follows a group's assignments and commits, and consume_watch.c notices replaced
 * logs.  All of it runs on one thread. */
#pragma once
#include "controller/cli/records/consume_sink.h"
#include "controller/cli/records/record_client.h"
#include "controller/cli/records/record_printer.h"

/* A value of --from or --until. */
struct consume_bound {
	enum { BOUND_OFFSET, BOUND_BEFORE_END, BOUND_TIME } kind;
	int64_t value;
};

struct consume_partition {
	const struct record_topic *topic;
	int32_t id;
	bool is_assigned; /* librdkafka was told to fetch it */
	bool is_reading;  /* assigned, and the end of its range is still ahead */
	bool ends_at_stable; /* the last stable offset, not --until, has ended its range */
	int64_t from, until; /* the range to print; `until` is excluded */
	int64_t position;    /* all of the range before it has reached the reader; -1: unknown */
	int64_t committed;   /* of the group; -1: none */
	bool is_stale;       /* the log no longer has `position`, so it must not be committed */
	struct {
		int64_t offset; /* -1: none */
		uint32_t hash;
		int32_t broker;
	} last;                /* the last record that arrived */
	int32_t checked_epoch; /* the leader epoch in which that record was known to be there */
};

struct consume_topic {
	struct record_topic about;
	struct consume_partition **partitions; /* by id; NULL: not used yet */
	int32_t cap;
	bool was_missing; /* at the last check */
	struct uuid id;   /* zero: unknown */
	bool is_replaced; /* by another topic of the same name */
};

struct consume {
	struct cli *cli;
	const char *group; /* NULL: none */
	const struct consume_sink *sink; /* NULL: the records are printed */
	struct consume_watch *watch;
	bool follows;
	struct consume_bound from, until;
	rd_kafka_t *client;
	struct consume_topic *topics;
	int n_topics;
	struct record_printer printer;
	int64_t n_reading;
	bool has_assignment; /* false while the group rebalances */
	bool is_closing;
	bool has_nonempty_range;
	int64_t idle_ms; /* spent waiting since the last progress */
	int code;        /* the exit code; not CLI_OK: an error was printed, and reading stops */
};

/* ---- consume_range.c ------------------------------------------------------------------------- */

/* Reads --from and --until.  Returns an exit code. */
must_check int consume_range_read_flags(struct consume *);
/* Returns a partition's state, which lasts for the run; NULL if the topic is not one of ours. */
struct consume_partition *consume_range_get_partition(struct consume *, const char *topic,
						      int32_t id);
/* Sets the range of each listed partition, and the list's offsets to those to fetch from.  A
 * partition with a known position continues there.  Returns an exit code. */
must_check int consume_range_start(struct consume *, rd_kafka_topic_partition_list_t *);
/* Ends the reading of a partition, if it was being read. */
void consume_range_stop(struct consume *, struct consume_partition *);
void consume_range_pause(struct consume *, const struct consume_partition *);
/* After a read_committed run: prints a note if an open transaction has ended a range early. */
void consume_range_note_transactions(struct consume *);

typedef rd_kafka_resp_err_t consume_lookup(rd_kafka_t *, rd_kafka_topic_partition_list_t *,
					   int timeout_ms);
/* Calls `lookup` on a copy of the list with `query` as every offset, and retries until --timeout.
 * The caller destroys the result.  NULL: an error was printed, and the exit code is set. */
rd_kafka_topic_partition_list_t *consume_range_look_up(struct consume *, consume_lookup *lookup,
						       const rd_kafka_topic_partition_list_t *,
						       int64_t query);

/* ---- consume_group.c ------------------------------------------------------------------------- */

/* librdkafka's rebalance callback; `opaque` is the struct consume. */
void consume_group_on_rebalance(rd_kafka_t *, rd_kafka_resp_err_t,
				rd_kafka_topic_partition_list_t *, void *opaque);
must_check int consume_group_join(struct consume *);
/* Commits the positions so far.  A failure that a later commit may repair is ignored. */
void consume_group_commit(struct consume *);
/* Waits until the reader of a pipe has taken all records or has closed it. */
void consume_group_await_reader(struct consume *);
/* Commits for the last time, and leaves the group. */
void consume_group_leave(struct consume *);

/* ---- consume_watch.c ------------------------------------------------------------------------- */

must_check int consume_watch_start(struct consume *);
/* If a log is no longer the one that was read, these two print an error and set the exit code. */
void consume_watch_check(struct consume *);
void consume_watch_note_record(struct consume *, struct consume_partition *,
			       const rd_kafka_message_t *);
/* Warns if a leader reports a storage error, which librdkafka retries in silence. */
void consume_watch_explain_stall(struct consume *);
void consume_watch_stop(struct consume *);
