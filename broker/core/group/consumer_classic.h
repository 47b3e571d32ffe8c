/* consumer_classic.h - members of the classic protocol in a group of the new one, and how a group
 * passes from one to the other while its members live (group.consumer.migration.policy).
 *
 * For such a member JoinGroup is a heartbeat that says what it reads and has, SyncGroup tells what
 * it is to have, and Heartbeat asks it to join again when that has changed.  Its generation is its
 * member epoch.  Nobody waits for anybody. */
#pragma once
#include "broker/core/group/consumer_group.h"
#include "broker/core/group/classic_group.h"

/* The answer is j->error; *out the member, NULL with an error. */
void cgroup_join(struct cgroup *, const struct cgroup_now *, struct group_join *j,
		 const struct cgroup_member **out);
/* KERR_NONE: *assignment is what SyncGroup answers. */
enum kerr cgroup_sync(struct cgroup *, const struct cgroup_now *, const struct group_sync *,
		      struct arena *, struct str *assignment);
enum kerr cgroup_heartbeat(struct cgroup *, const struct cgroup_now *, struct str id,
			   struct str instance, int32_t generation);
enum kerr cgroup_leave(struct cgroup *, struct str id, struct str instance);
struct str cgroup_protocol_name(const struct cgroup_member *); /* of the assignor it likes best */

/* From a classic group to a new one, which has no members yet: all go on where they are.  NULL, or
 * why that cannot be, in half a sentence. */
const char *cgroup_take_over(struct cgroup *, const struct group *, const struct cgroup_now *);
/* Only members of the classic protocol are left, and they may have their own kind of group. */
bool cgroup_is_outdated(const struct cgroup *, const struct cgroup_conf *, int32_t size_max);
/* What group_load makes that group of. */
struct group_record_value;
void cgroup_hand_back(const struct cgroup *, struct arena *, struct group_record_value *out);
