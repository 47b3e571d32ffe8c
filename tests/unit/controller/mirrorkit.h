/* mirrorkit.h - mirror requests for the controller's core.  Each returns its error code. */
#pragma once
#include "controller/core/ctl_mirror.h"
#include "tests/story/ctlworld.h"

#define KIT_ACTION(name) WEIR__ALTER_MIRROR_TOPICS__ACTION__##name
#define KIT_KIND(name) WEIR__MIRROR_TOPIC_CHANGE__KIND__##name
#define KIT_TEXT(literal) ((char *)(uintptr_t)(literal))
#define KIT_WALL_MS 5000
#define KIT_PARTITIONS_MAX 8

struct kit_change { /* a change, and the memory that it points to */
	Weir__MirrorTopicChange m;
	Weir__CreateTopic create;
	Weir__MirrorPartitionEnd ends[KIT_PARTITIONS_MAX], *list[KIT_PARTITIONS_MAX];
	struct uuid id;
};

void kit_start(struct ctlworld *); /* with brokers 1 to 3 in service */
void kit_end(struct ctlworld *);   /* checks that the log and a snapshot give the same state */
int32_t kit_decide(struct ctlworld *, struct ctl_cmd);
const struct image_topic *kit_topic(struct ctlworld *, const char *name);

Weir__MirrorRecord kit_mirror(const char *name); /* a valid one, with a password */
int32_t kit_alter_mirror(struct ctlworld *, Weir__AlterMirror__Action, Weir__MirrorRecord);
int32_t kit_create_mirror(struct ctlworld *, const char *name);
/* topic NULL: the whole mirror.  order NULL: none. */
int32_t kit_alter_topic(struct ctlworld *, const char *mirror, Weir__AlterMirrorTopics__Action,
			const char *topic, Weir__MirrorPartitionOrder *order);

/* Fills in a change of the topic as it is now, with every partition ending at offset 50. */
void kit_prepare(struct ctlworld *, struct kit_change *, Weir__MirrorTopicChange__Kind,
		 const char *topic);
int32_t kit_sync_from(struct ctlworld *, int32_t broker, const char *mirror, struct kit_change *);
int32_t kit_sync(struct ctlworld *, const char *mirror, struct kit_change *); /* by the manager */
int32_t kit_create_copy(struct ctlworld *, const char *mirror, const char *topic);
int32_t kit_set_state(struct ctlworld *, const char *mirror, const char *topic,
		      Weir__MirrorTopicState);

int32_t kit_create_topic(struct ctlworld *, const char *topic);
int32_t kit_delete_topic(struct ctlworld *, const char *topic);
