/* task.h - the state of one manager, and the tasks that do its work.
 *
 * A task repeats a round of steps.  A step sends requests, whose callbacks may send more, and the
 * next step runs when all have ended.  Tasks do not wait for each other: a failover must not wait
 * for a dead source, nor committed offsets for the configs of thousands of topics. */
#pragma once
#include "broker/mirror/core/notes.h"
#include "broker/mirror/source.h"
#include "broker/shard/base/ctl.h"
#include "broker/shard/base/shard.h"
#include "common/meta/mirrors.h"

#define TOPIC_STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name
#define STR_ARG(s) (int)(s).n, (s).at /* for "%.*s" */
#define TASK_SLEEPS (-1)              /* as pause_ms: until task_wake */

struct mirror_task;
typedef void mirror_step(struct mirror_task *);

struct mirror_task {
	struct mirror_manager *manager;
	mirror_step *const *steps; /* ends with NULL */
	int lane;                  /* of the source */
	struct timer timer;
	struct list calls;
	struct mirror_notes notes; /* a note lasts until the end of the round after its own */
	bool is_woken;
	int64_t rested_ms; /* no round begins earlier */
	/* Of the running round. */
	struct image *image; /* as at its start; NULL: none is running */
	const Weir__MirrorRecord *mirror;
	struct arena arena;
	void *round;         /* the steps' state, in the arena */
	mirror_step *const *next;
	int64_t pause_ms;           /* after it */
	const char *source_problem; /* why the source was not read or copied; or NULL */
};

enum mirror_task_kind { TASK_TOPICS, TASK_OFFSETS, TASK_FAILOVER, TASK_SECURITY, MIRROR_TASKS };
struct mirror_source_broker {
	int32_t id;
	bool is_listed; /* in the latest Metadata response */
	int64_t listed_ms;
};
struct mirror_manager {
	struct list node;
	struct shard *shard;
	struct env *env;
	struct image *image;              /* the newest */
	const Weir__MirrorRecord *mirror; /* in that image */
	struct str name;                  /* the same */
	uint64_t seed;
	struct topic_pattern *topics, *excluded_topics, *groups; /* NULL: matches nothing */
	char pattern_problem[256];
	bool has_current_acls, has_final_acls; /* security.c */
	int64_t ended_ms;                      /* the same: when it saw the end; 0: it has not */
	struct source *source;
	struct mirror_source_broker *brokers;
	int32_t n_brokers;
	int64_t survey_ms; /* topics.c: when all addresses may be asked again */
	struct map peers; /* this cluster's brokers, by id */
	struct mirror_task tasks[MIRROR_TASKS];
	struct strmap source_topics; /* topics.c */
	struct mirror_notes config_notes;
	struct strmap source_groups; /* groups.h */
	struct map switches;         /* switches.c */
	int64_t synced_ms, offsets_ms; /* when the last good round ended; -1: none has */
	/* Metadata offsets: of the last image in which a topic began to follow, and of the image of
	 * the last good round of group offsets. */
	int64_t new_copy_image_offset, groups_image_offset;
};

void task_init(struct mirror_task *, struct mirror_manager *, mirror_step *const *steps, int lane);
/* Ends all tasks and connections of the manager; no callback follows. */
void tasks_stop(struct mirror_manager *);
void task_wake(struct mirror_task *); /* the next round begins after a shorter pause */
void task_skip_steps(struct mirror_task *);
/* Returns the text, which lives as long as the round. */
const char *task_note(struct mirror_task *, enum mirror_note_kind, struct str subject,
		      const char *fmt, ...) printf_like(4, 5);

/* ---- requests */

struct task_call;
/* `response` is NULL if there is none.  It is gone, with the call, when the function returns. */
typedef void task_response_fn(struct task_call *, const void *response);

struct task_call {
	struct list node;
	struct mirror_task *task;
	struct arena arena; /* for the request, which lives until the response */
	const void *request;
	task_response_fn *on_response;
	void *arg;
	bool is_optional; /* its failure is no problem of the mirror */
	enum err source_error; /* why the source gave no response */
	struct source_call source;
	struct peer_call peer;
	struct ctl_call ctl;
};
struct task_call *task_call_new(struct mirror_task *, task_response_fn *, void *arg);
void task_call_free(struct task_call *); /* only one that was not sent */
/* A request at its defaults, or an array of n of its parts, in the call's arena. */
#define TASK_NEW(call, type, n) ((struct type *)schema_new(&type##_schema, &(call)->arena, n))

/* A failure is noted, and kept in task->source_problem.  source.build and source.timeout_ms may be
 * set before. */
void task_send_source(struct task_call *, int32_t broker, int key, int version_min, int version_max,
		      const void *request);
void task_send_broker(struct task_call *, int32_t broker, int key, const void *request);
/* Copies the request.  The response is a Weir__Response; ctl.code and ctl.message explain NULL. */
void task_send_controller(struct task_call *, const Weir__Request *);

/* ---- lists in an arena */

struct task_list { /* zeroed: empty */
	void **v;
	int32_t n, cap;
};
void task_list_add(struct arena *, struct task_list *, void *item);

/* Work for one broker or coordinator, which a chain of requests takes in order. */
struct task_queue {
	int32_t key, n_taken;
	struct task_list items;
};
/* Adds the item to the queue with that key, unless it was the last one added there. */
void task_enqueue(struct mirror_task *, struct task_list *queues, int32_t key, void *item);
void *task_dequeue(struct task_queue *); /* NULL: it is empty */
