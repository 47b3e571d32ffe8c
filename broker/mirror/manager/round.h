/* round.h - one round of the tasks that copy offsets and switch topics.
 *
 *   groups.c          reads the source's groups, and finds the offsets that are due
 *   group_configs.c   copies the configs of its share groups
 *   switches.c        confirms their topics at the source, and reads their ends here
 *   offsets.c         sends the clamped offsets to the coordinators
 *   switches.c        reads the source's ends, and takes each switch a step further
 *
 * A failover's round has the same steps without the source. */
#pragma once
#include "broker/mirror/core/group_offsets.h"
#include "broker/mirror/manager/task.h"

#define GROUP_ID_SHOWN 200
#define SHOWN_ID(g) (int)size_min((g)->id.n, GROUP_ID_SHOWN), (g)->id.at

struct source_group {
	struct mirror_offsets offsets;
	bool is_share;      /* its offsets are start offsets */
	bool is_listed;     /* in this round */
	bool has_members;   /* at the source */
	bool is_gone;       /* from the source: its offsets here are left to expire */
	bool is_used_here;  /* members here read a topic of the offsets that were sent */
	bool is_ahead_here; /* it keeps a higher offset that it has committed here */
	int64_t resend_ms;  /* when all are sent again, in case they were changed here */
	bool is_behind_here;  /* it keeps a lower offset in a promoted topic */
	bool is_refused_here; /* as a share group */
	int64_t old_coordinator_until_ms; /* until then it counts as one of 0.3.0 */
	struct group_config_memory *configs; /* by row of group_conf_rows; or NULL */
	struct str id;
};
struct round_topic {
	const struct image_topic *copy;
	uint64_t version;           /* changes with its generation, and when its log is truncated */
	bool is_switching;          /* this round takes its switch further */
	bool is_needed;             /* it is in the round's list */
	bool is_confirmed;          /* the source still had it after the offsets were read */
	bool has_source_partitions; /* as many as the source has */
	int32_t n_unstored;         /* offsets that are due */
	bool is_limited;            /* no offset here lies beyond its ends */
	struct str moving_group;
	struct switch_partition *partitions;
	int32_t *source_leaders, *source_epochs;
};
struct mirror_round {
	struct round_topic **by_index; /* as in the image's topics_by_id; NULL: not met yet */
	struct task_list topics;       /* round_topic: with due offsets, or switching */
	struct task_list source_queues, local_queues; /* of source_group, by coordinator */
	struct task_list share_queues, config_queues; /* the same, of share groups at the source */
	struct task_list limited;                     /* round_topic */
	const char *offsets_problem;
	bool is_failover;
	bool reads_groups;  /* of the source */
	bool doubts_leaders; /* a broker of a stopping topic is not listed at the source */
	int32_t n_promoting;
};

/* ---- round.c */
struct round_topic *round_get_topic(struct mirror_task *, const struct image_topic *copy);
struct round_topic *round_find_topic(const struct mirror_task *, struct uuid id); /* if needed */
struct round_topic *round_find_named(const struct mirror_task *, struct str name);
void round_need_topic(struct mirror_task *, struct round_topic *);
/* Whether this round sends the offset, provided that it learns the partition's end. */
bool round_sends_offset(const struct mirror_task *, const struct round_topic *,
			const struct source_group *, const struct mirror_offset *);
/* Queues the group for its coordinator here. */
void round_queue_group(struct mirror_task *, struct source_group *);

/* ---- groups.c */
mirror_step groups_list_brokers, groups_list, groups_find_unlisted, groups_fetch_offsets;
mirror_step groups_queue_clamped; /* for a failover, instead of the others */
void groups_note_skipped(struct mirror_task *, const struct source_group *);
void groups_forget_all(struct mirror_manager *);

/* ---- group_configs.c */
mirror_step group_configs_copy;

/* ---- offsets.c */
mirror_step offsets_store, offsets_limit;

/* ---- switches.c */
extern mirror_step *const mirror_offset_steps[], *const mirror_failover_steps[];
void switches_free(struct mirror_manager *);
