/* ctl_mirror.h - the controller's decisions about mirrors.
 *
 *   ctl_mirror.c          AlterMirror, and what other commands may do with a mirror's topics
 *   ctl_mirror_topics.c   AlterMirrorTopics: the state changes that an operator asks for
 *   ctl_mirror_sync.c     SyncMirror: those of the manager and of partition leaders
 *
 *   ACTIVE <-> PAUSED
 *   ACTIVE <-> DRAINING <-> STOPPING -> PROMOTED             (STOPPING -> ACTIVE gives it up)
 *   those four read-only states -> DETACHED -> ACTIVE
 *   those five -> FAILING_OVER -> FAILED_OVER
 *   writable <-> SEALED -> ACTIVE
 *
 * Brokers may see any prefix of a decision's records.  So a topic is read-only before a partition
 * becomes a copy, and no partition is a copy any more when the topic becomes writable. */
#pragma once
#include "common/meta/mirrors.h"
#include "controller/core/decide.h"

#define MIRROR_STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name

/* A copy's leader epoch stays this far above the source's, so that few elections there need a
 * record here. */
#define MIRROR_EPOCH_HEADROOM 100
#define MIRROR_DELETED_MAX 2000

void decide_alter_mirror(struct ctl_result *, const struct ctl_cmd *);
void decide_alter_mirror_topics(struct ctl_result *, const struct ctl_cmd *);
void decide_sync_mirror(struct ctl_result *, const struct ctl_cmd *);

/* ---- for other commands ---------------------------------------------------------------------- */

struct mirror_deletions { /* the mirrors that one DeleteTopics changes */
	Weir__MirrorRecord *v[MIRRORS_MAX];
	int32_t n;
};
/* Decides whether a client may delete the topic, and notes that no mirror is to bring it back. */
struct kerr_why admit_mirror_deletion(struct ctl_result *, struct mirror_deletions *,
				      const struct image_topic *);
void emit_mirror_deletions(struct ctl_result *, const struct mirror_deletions *);
struct kerr_why check_mirror_growth(struct ctl_result *, struct str topic);
/* Names a node that is too old for mirrors, and the way out; NULL: there is none. */
const char *explain_old_node(struct ctl_result *);
/* May a client change this config of the topic? */
struct kerr_why check_mirror_config(struct ctl_result *, const struct image_topic *,
				    struct str name);

/* ---- shared by the three files --------------------------------------------------------------- */

/* These two refuse the command when they fail. */
must_check bool require_new_nodes(struct ctl_result *);
must_check bool require_mirror_name(struct ctl_result *, const char *name);
void refuse_unknown_mirror(struct ctl_result *, const char *name);

/* The reply, with room for n topics. */
void begin_mirror_results(struct ctl_result *, size_t n);
void add_mirror_result(struct ctl_result *, struct str topic, struct kerr_why);

/* Each returns the record, to be changed before the next view(). */
Weir__MirrorRecord *emit_mirror(struct ctl_result *, const Weir__MirrorRecord *from);
Weir__MirrorTopicRecord *emit_mirror_role(struct ctl_result *, struct uuid topic,
					  const char *mirror, Weir__MirrorTopicState);
/* The topic keeps its mirror and its source topic, and the deadline of a promotion that goes on. */
Weir__MirrorTopicRecord *emit_mirror_state(struct ctl_result *, const struct image_topic *,
					   Weir__MirrorTopicState);
/* Starts a leader epoch of at least min_epoch, with the same leader or with none.  `to` NULL: the
 * mirroring stays. */
void emit_mirroring(struct ctl_result *, const struct image_topic *, int32_t partition,
		    const struct image_mirroring *to, int32_t min_epoch, const char *reason);
Weir__PartitionMirroring *mirroring_dup(struct ctl_result *, const struct image_mirroring *);
int32_t jump_epoch(int32_t seen); /* the leader epoch in which a copy ends */
bool is_in_mirror(const struct image_topic *, const char *mirror);
bool is_being_promoted(Weir__MirrorTopicState);
