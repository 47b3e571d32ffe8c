/* share_job.h - changes a share group's state at the share coordinators.
 *
 *   initialize, reset   summarize -> write a new epoch -> initialize -> write "initialized"
 *   delete              write "deleting" -> delete -> write the remaining topics
 *
 * A group runs one job at a time, so a share partition has one operation in flight.  Each step
 * waits for the commit of the one before, and the next coordinator resumes from the records.  A job
 * succeeds or fails for each topic as a whole. */
#pragma once
#include "broker/coord/group/share_type.h"

enum coord_share_job_kind {
	SHARE_JOB_INITIALIZE, /* keeps state that has progress */
	SHARE_JOB_RESET,
	SHARE_JOB_COPY, /* a reset of the partitions that its filter chooses */
	SHARE_JOB_DELETE_TOPICS,
	SHARE_JOB_DELETE_GROUP,
};
/* The job responds to the request when it ends.  No other job of the group may run. */
struct coord_share_job *coord_share_job_new(struct coord_group *, enum coord_share_job_kind,
					    struct coord_request *);
/* The partitions of a topic are added in a row.  A failure is stored in `error_code`, which lies
 * in the request's response. */
void coord_share_job_add_partition(struct coord_share_job *, struct uuid topic, int32_t partition,
				   int64_t start_offset, int16_t *error_code);
void coord_share_job_add_deletion(struct coord_share_job *, struct share_group_entry *,
				  int16_t *error_code);
/* Gets the stored state of the job's i-th partition.  True: it is reset. */
struct share_state_op;
typedef bool coord_share_job_filter(struct coord_request *, int32_t i,
				    const struct share_state_op *summary);
void coord_share_job_set_filter(struct coord_share_job *, coord_share_job_filter *);
void coord_share_job_run(struct coord_share_job *);

/* Starts a job for initializing partitions or deleting topics, if it is time for one. */
void coord_share_job_start_due(struct coord_group *);
/* True: the request waits for the running job, and its `work` is called again.  A join waits only
 * for the jobs that need an empty group. */
bool coord_share_job_delays(struct coord_group *, struct coord_request *, bool is_join);
/* The job's write is not committed in time: its requests fail, and it goes on without them. */
void coord_share_job_time_out(struct coord_group *);
void coord_share_job_cancel(struct coord_group *); /* the coordinator closes */

/* DeleteGroups of an empty share group. */
void coord_share_delete_group(struct coord_group *, struct coord_request *, int16_t *error_code);
