/* requests.h - the requests that several tasks send: to the source, and to the controller. */
#pragma once
#include "broker/mirror/manager/task.h"

#define SYNC_CHANGES_MAX 100 /* in one request */

/* n -1: all topics.  The texts of the names must live as long as the call. */
void mirror_request_metadata(struct task_call *, int32_t broker, const struct str *names,
			     int32_t n);
/* Any broker of the source, so that one that is behind does not hide a change for long. */
int32_t mirror_pick_broker(struct mirror_manager *);
/* Takes the list of brokers from a response, or NULL.  False: the response is of no use. */
bool mirror_note_brokers(struct mirror_task *, const struct metadata_response *);

bool mirror_owns_topic(const struct mirror_manager *, const struct image_topic *); /* or NULL */
bool mirror_selects_topic(const struct mirror_manager *, struct str name);
bool mirror_topic_is_promoting(const struct image_topic *);

/* A change in the round's arena.  `copy` is NULL for a topic that is to be created. */
Weir__MirrorTopicChange *mirror_change_new(struct mirror_task *, Weir__MirrorTopicChange__Kind,
					   const struct image_topic *copy);
Weir__MirrorTopicChange *mirror_state_change_new(struct mirror_task *,
						 const struct image_topic *copy,
						 Weir__MirrorTopicState, const char *reason);
/* Sends the changes, a part at a time, and notes those that are refused. */
void mirror_send_changes(struct mirror_task *, const struct task_list *changes);

/* Adds one change to a list for mirror_alter_configs.  A null value removes the config. */
void mirror_add_config_change(struct mirror_task *, struct task_list *changes, int32_t type,
			      struct str resource, const char *name, struct str value);
/* Sends the changes as an operator would, and notes those that are refused. */
void mirror_alter_configs(struct mirror_task *, const struct task_list *changes);
