/* scene_trash.h - the brokers' trash, used as `weir trash` and `weir topics undelete` use it. */
#pragma once
#include "tests/sim/scenes/lib/scene.h"

void delete_topic(struct stage *);
bool can_list_trash(struct stage *, int broker); /* false: the broker responds with an error */
void purge_trash(struct stage *, int broker);
/* From the brokers that run, by the plan of trash_plan.h. */
void undelete_topic(struct stage *);
/* Only stages the replicas, which may fail. */
void begin_undelete(struct stage *, void (*before_staging)(struct stage *));

extern const struct scene trash_scenes[], housekeeping_scenes[], discard_scenes[];
