/* classic_priv.h - what the files of the classic group share: classic_group.c has the members and the small
 * requests, classic_join.c the first half of a rebalance, classic_sync.c the second. */
#pragma once
#include "broker/core/group/classic_group.h"

/* One step: the event's time, and where its effects go. */
struct group_now {
	int64_t ms, wall_ms;
	struct group_effects *fx;
};

#define GROUP_BYTES_MAX ((size_t)48 << 20) /* its record is written in one piece */
size_t group_bytes(const struct group *);

void group_join_step(struct group *, struct group_join *, const struct group_now *);
void group_sync_step(struct group *, struct group_sync *, const struct group_now *);
void group_stored_step(struct group *, uint32_t number, enum kerr, const struct group_now *);

/* Asks everybody to join again, if that is not so already. */
void group_rebalance(struct group *, const struct group_now *, const char *cause,
		     const struct group_member *who);
/* STABLE: did it join with a partition that was then given to nobody? */
bool group_has_orphans_of(const struct group *, const struct group_member *);
/* PREPARING: ends the joining when all are here. */
void group_look(struct group *, const struct group_now *);
void group_end_joining(struct group *, const struct group_now *); /* time is up */

/* KERR_NONE, or why this is no member: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
enum kerr group_find(const struct group *, struct str id, struct str instance,
		     struct group_member **);
struct group_member *group_add(struct group *, const struct group_join *, struct str id);
/* Whoever waits for it is told e. */
void group_remove(struct group *, struct group_member *, enum kerr e, struct group_effects *);
void group_set_protocols(struct group_member *, const struct group_protocol *, int32_t n);
void group_set_state(struct group *, enum group_state, const struct group_now *);
/* its session begins anew */
void group_touch(struct group *, struct group_member *, int64_t now_ms);
void group_wake_at(struct group *, int64_t ms);
void group_store(struct group *, struct group_effects *);
void group_set_text(struct str *to, struct str from); /* an owned copy; the old one is freed */

void group_answer_join(struct group_member *, enum kerr, struct group_effects *);
void group_answer_sync(struct group_member *, enum kerr, struct group_effects *);
/* Ids that were given out with MEMBER_ID_REQUIRED.  False: too many; it was not pending. */
bool group_await(struct group *, struct str id, int64_t deadline_ms);
bool group_forget_pending(struct group *, struct str id);
