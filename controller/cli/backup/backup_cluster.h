/* backup_cluster.h - requests to the leaders of many partitions, with retries.
 *
 * A step runs in rounds: one request to every broker that leads a pending partition, then the
 * responses.  After an error the metadata is read again, so leaders may change.  The step fails
 * when no partition has made progress for --timeout.  An int result is an exit code. */
#pragma once
#include "common/base/map.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/view.h"

struct backup_task { /* one partition; the start of the caller's own struct */
	const char *topic;
	struct uuid topic_id;
	int32_t number;
	bool is_pending;
	bool is_deleted;      /* its topic is gone */
	int32_t leader_epoch; /* of the request in flight */
	int32_t leader;       /* that has the request in flight; -1: none */
};

struct backup_cluster {
	struct cli *cli;
	struct view view;
	struct arena mem;           /* lasts for the run; a round releases its part of cli->mem */
	struct strmap topics;       /* name -> address of its first task */
	struct backup_task **tasks; /* those of a topic are together, by number; heap */
	int n_tasks;
	bool has_progress, has_error; /* in this round */
	int64_t stalled_ms;           /* since when there was no progress; 0: there was */
	char problem[600];            /* the last error that was retried */
};

struct backup_step {
	const char *what; /* "fetch records" */
	/* Makes the call, without `out`.  It may leave out tasks by setting their leader to -1. */
	int (*build)(void *arg, struct backup_task **, int n, struct kafka_call *);
	int (*handle)(void *arg, const void *response);
};

/* backup_cluster_close is needed whatever this returns. */
must_check int backup_cluster_open(struct backup_cluster *, struct cli *);
void backup_cluster_close(struct backup_cluster *);
must_check int backup_cluster_reload(struct backup_cluster *); /* pointers into the view end */
void backup_cluster_add(struct backup_cluster *, struct backup_task *);
/* Of the topic's leader epochs: it grows with every leader change.  -1: a partition has no
 * leader. */
int64_t backup_epoch_sum(const struct backup_cluster *, const char *topic);

/* Runs until no task is pending. */
must_check int backup_cluster_run(struct backup_cluster *, const struct backup_step *, void *arg);
/* For handlers: the task that a part of a response is about; NULL: none is in flight. */
struct backup_task *backup_task_of(struct backup_cluster *, struct str topic, int32_t number);
/* For handlers: CLI_OK if the error will be retried. */
must_check int backup_task_failed(struct backup_cluster *, const struct backup_task *, int error,
				  struct str message);

/* One request to a broker.  False: c->problem says why not. */
must_check bool backup_exchange(struct backup_cluster *, int32_t broker, struct kafka_call);
/* The same check for a part that the caller has sent. */
must_check bool backup_check_part(struct backup_cluster *, const struct cluster_part *);
/* For ListOffsets or Fetch, with the same position in each partition. */
struct partition_query *backup_make_queries(struct arena *, struct backup_task **, int n,
					    int64_t position);
/* After a failed attempt: waits and reloads the view, or gives up with c->problem. */
must_check int backup_cluster_retry(struct backup_cluster *, const char *what);
void backup_note_problem(struct backup_cluster *, const char *fmt, ...) printf_like(2, 3);
