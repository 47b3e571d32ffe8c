/* task_priv.h - what the files of tier_task.h share.
 *
 *   tier_task.c      which tasks exist, and when they run
 *   task_facts.c     what the planner is told
 *   task_transfer.c  uploads and deletions
 *   task_request.c   requests to the controller
 *   task_queue.c     limits on each kind of work, and the pause while the store fails
 *
 * A callback records its result and schedules the task; only a step begins work. */
#pragma once
#include "broker/shard/base/shard.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tier/object_removal.h"
#include "broker/shard/tier/upload.h"

enum task_work { WORK_SEGMENT, WORK_CHECKPOINT, WORK_DELETION, WORK_REQUEST, WORK_KINDS };

struct task_slot {
	struct list node; /* in its queue, while it waits */
	struct tier_task *task;
	bool is_held;
};

struct tier_task {
	struct shard *shard;
	struct partition *p; /* NULL: the topic is deleted, or the task has ended */
	struct uuid topic_id;
	int32_t partition;
	bool has_ended; /* it is freed when its jobs and its request are back */
	struct list in_all, in_ready;
	struct task_slot slots[WORK_KINDS];
	struct tier_state state;
	int64_t begun_ms; /* monotonic: when state.nonce was drawn */
	struct disk_waiter disk_waiter;
	struct upload *upload;           /* until it is committed, or NULL */
	struct object_removal *removal;  /* until it is forgotten, or NULL */
	bool is_uploading, is_removing;  /* their jobs are running */
	struct task_request *request;    /* in flight, or NULL */
	int64_t sent_version, resend_ms; /* no second request on that version before then */
	int32_t last_code;
};

struct store_probe {
	struct job job;
	bool is_running;
	int64_t due_ms;
	uint64_t store_id;
	enum err error;
	char why[STORE_WHY_BYTES];
};

struct tier_tasks {
	struct shard *shard;
	struct map by_partition; /* partition_key; without those that have ended */
	struct list all, ready;
	struct list queues[WORK_KINDS];
	int32_t n_held[WORK_KINDS];
	struct timer tick_timer, run_timer, throttle_timer;
	int64_t tick_ms;
	int64_t next_tail_ms;     /* tier_state.is_tail_due */
	int64_t next_deletion_ms; /* after one has failed */
	int64_t break_ms;         /* when the metadata's history last broke; 0: never */
	int32_t rank, n_active;   /* of this broker among the active ones; -1: it is not one */
	bool is_store_failing;    /* no upload begins until a probe succeeds */
	struct store_probe probe;
};

/* task_queue.c */
void task_schedule(struct tier_task *);
/* Returns whether the task has the slot.  If not, it is woken when it is its turn. */
bool task_take_slot(struct tier_task *, enum task_work);
void task_release_slot(struct tier_task *, enum task_work); /* or its place in the queue */
void task_grant_slots(struct tier_tasks *);
void task_probe_store(struct tier_tasks *);

/* task_facts.c.  False: the partition is between two roles or configs. */
bool task_collect_facts(const struct tier_task *, struct tier_facts *);
unsigned task_get_evidence(const struct tier_task *);

/* task_transfer.c.  The first two complete the facts for the request. */
void task_step_upload(struct tier_task *, struct tier_facts *);
void task_step_deletion(struct tier_task *, struct tier_facts *);
void task_cancel_upload(struct tier_task *);
void task_drop_removal(struct tier_task *); /* unless its job is running */

/* task_request.c */
void task_step_request(struct tier_task *, const struct tier_facts *);
void task_free_request(struct tier_task *);
