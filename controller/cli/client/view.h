/* view.h - the cluster's current state: the metadata image and the controller's runtime state. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/health/census.h"
#include "common/meta/config/topic_conf.h"
#include "controller/cli/base/cli.h"
#include "controller/cli/client/link.h"

struct view {
	struct image *image;
	const Weir__ControllerState *controller; /* soft state; never NULL */
	struct topic_conf fixed;                 /* what topics have where the metadata is silent */
	struct arena mem; /* what the answers took: who looks again and again keeps none of them */
};

/* Returns an exit code; after an error it has printed the cause, and there is nothing to free.
 *
 * Without a controller, view_load falls back to a broker, and the image then has only brokers,
 * topics, topic configs, and each partition's replicas, leader and ISR.  Code that reads anything
 * else (users, ACLs, quotas, reassignments, ELR, other configs...) would take "missing" for "none":
 * it must use one of the next two, which fail instead, or check view_is_complete. */
must_check int view_load(struct cli *, struct view *);
must_check int view_load_complete(struct cli *, struct view *);
/* To decide a change: only from the active controller, and waits as long as the change would. */
must_check int view_load_for_change(struct cli *, struct view *);
must_check int view_load_with_need(struct cli *, enum metadata_need, struct view *);
bool view_is_complete(const struct view *); /* from a controller or a file, not from a broker */
bool view_is_current(const struct view *);  /* and that controller was the active one */
/* For completion: no sentence, and not longer than this. */
must_check int view_load_quietly(struct cli *, struct view *, int64_t timeout_ms);
/* For a verdict or plan from the view.  Unless the view is current, it prints why the result is
 * unknown, and the command ends with CLI_UNREACHABLE. */
void view_require_controller(struct cli *, const struct view *);
void view_fini(struct view *); /* with all that its pointers lead to */

/* The image out of a snapshot; NULL when it makes no sense. */
struct image *view_fold(const Weir__Snapshot *);
const Weir__BrokerState *view_broker_state(const struct view *, int32_t id); /* NULL: unknown */

/* Replicas that are not in the ISR. */
void view_out_of_sync(const struct image_partition *, struct image_ids *);
/* What a partition without a leader waits for, and what that costs; in the arena. */
const char *view_waits_for(struct cli *, const struct view *, const char *topic, int32_t number,
			   const struct image_partition *);

/* Walks the partitions of the named topics (of all when none is named); next gives false at the
 * end.  A name that is no topic is an error: check with view_has_topics first. */
must_check int view_has_topics(struct cli *, const struct view *, const char *const *names, int n);
must_check int view_require_partition(struct cli *, const struct view *, struct topic_partition);
/* With what stands in brokers' files only after configs_learn_cleanup. */
struct topic_conf view_topic_conf(const struct view *, const struct image_topic *);
/* view_load, and every topic that the command line names is there. */
must_check int view_load_topics(struct cli *, struct view *);
struct view_walk {
	const struct view *view;
	const char *const *names;
	int n_names;
	int32_t at_topic, at_partition;
	const struct image_topic *topic;
	const struct image_partition *partition;
	int32_t number;
};
void view_walk_init(struct view_walk *, const struct view *, const char *const *names, int n);
bool view_walk_topic(struct view_walk *);     /* the next topic */
bool view_walk_partition(struct view_walk *); /* the next partition, of whatever topic */
