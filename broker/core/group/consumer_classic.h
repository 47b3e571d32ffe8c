/* consumer_classic.h - members of the classic protocol in a consumer group, and the conversion
 * of a live group between the two types (group.consumer.migration.policy).
 *
 * For such a member JoinGroup is a heartbeat that says what it reads and has, SyncGroup tells what
 * it is to have, and Heartbeat asks it to join again when that has changed.  Its generation is its
 * member epoch.  Nobody waits for anybody. */
#pragma once
#include "broker/core/group/consumer_group.h"
#include "broker/core/group/classic_group.h"

/* The answer is j->error; *out the member, NULL with an error. */
void consumer_join(struct consumer_group *, const struct consumer_now *, struct classic_join *j,
		 const struct consumer_member **out);
/* KERR_NONE: *assignment is what SyncGroup answers. */
enum kerr consumer_sync(struct consumer_group *, const struct consumer_now *,
			const struct classic_sync *,
		      struct arena *, struct str *assignment);
enum kerr consumer_heartbeat(struct consumer_group *, const struct consumer_now *, struct str id,
			   struct str instance, int32_t generation);
enum kerr consumer_leave(struct consumer_group *, struct str id, struct str instance);
/* of the assignor it likes best */
struct str consumer_protocol_name(const struct consumer_member *);

/* From a classic group to a new one, which has no members yet: all go on where they are.  NULL, or
 * why that cannot be, in half a sentence. */
const char *consumer_take_over(struct consumer_group *, const struct classic_group *,
			       const struct consumer_now *);
/* Only members of the classic protocol are left, and they may have their own kind of group. */
bool consumer_is_outdated(const struct consumer_group *, const struct consumer_conf *,
			  int32_t size_max);
/* What classic_load makes that group of. */
struct group_record_value;
void consumer_hand_back(const struct consumer_group *, struct arena *,
			struct group_record_value *out);
