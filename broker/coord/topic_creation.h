/* topic_creation.h - requests to the controller for the topics that brokers create themselves. */
#pragma once
#include "broker/shard/base/ctl.h"

/* A request for one topic; -1 takes the controller's default.  All memory is the arena's. */
Weir__CreateTopics *topic_creation_build(struct arena *, struct str name, int32_t partitions,
					 int32_t replicas);
void topic_creation_add_config(struct arena *, Weir__CreateTopics *, const char *name,
			       struct str value);
/* The request for the internal topic of a kind of coordinator (kinds.h). */
Weir__CreateTopics *topic_creation_of_coordinators(struct arena *, const struct shard *,
						   struct str name);

/* Creates topics in the background, one at a time.  Its owner sees the result in the metadata. */
struct topic_creation {
	struct ctl_call call;
	struct arena arena; /* for the request */
	struct shard *shard;
	bool is_running;
	int64_t next_ms;
	char refused[256], why[256]; /* the last topic that could not be created, or empty */
};
void topic_creation_init(struct topic_creation *);
void topic_creation_fini(struct topic_creation *);
/* False while a creation runs, and shortly after one; otherwise topic_creation_send must follow. */
must_check bool topic_creation_begin(struct topic_creation *, struct shard *);
void topic_creation_send(struct topic_creation *, Weir__CreateTopics *);
