/* classic_priv.h - what the files of the classic group share: classic_group.c has the members,
 * classic_join.c the first half of a rebalance, classic_sync.c the second. */
#pragma once
#include "broker/core/group/classic_group.h"
#include "broker/core/group/member_text.h"

/* One step: the event's time, and where its effects go. */
struct classic_now {
	int64_t ms, wall_ms;
	struct classic_effects *fx;
};

#define CLASSIC_BYTES_MAX ((size_t)48 << 20) /* its record is written in one piece */
size_t classic_bytes(const struct classic_group *);

void classic_join_step(struct classic_group *, struct classic_join *, const struct classic_now *);
void classic_sync_step(struct classic_group *, struct classic_sync *, const struct classic_now *);
void classic_stored_step(struct classic_group *, uint32_t number, enum kerr,
			 const struct classic_now *);

/* Asks everybody to join again, if that is not so already. */
void classic_rebalance(struct classic_group *, const struct classic_now *, const char *cause,
		     const struct classic_member *who);
/* STABLE: did it join with a partition that was then given to nobody? */
bool classic_has_orphans_of(const struct classic_group *, const struct classic_member *);
/* PREPARING: ends the joining when all are here. */
void classic_look(struct classic_group *, const struct classic_now *);
void classic_end_joining(struct classic_group *, const struct classic_now *); /* time is up */

/* KERR_NONE, or why this is no member: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
enum kerr classic_find(const struct classic_group *, struct str id, struct str instance,
		     struct classic_member **);
struct classic_member *classic_add(struct classic_group *, const struct classic_join *,
				   struct str id);
/* Whoever waits for it is told e. */
void classic_remove(struct classic_group *, struct classic_member *, enum kerr e,
		    struct classic_effects *);
void classic_set_protocols(struct classic_member *, const struct classic_protocol *, int32_t n);
void classic_set_state(struct classic_group *, enum classic_state, const struct classic_now *);
/* its session begins anew */
void classic_touch(struct classic_group *, struct classic_member *, int64_t now_ms);
void classic_wake_at(struct classic_group *, int64_t ms);
void classic_store(struct classic_group *, struct classic_effects *);

void classic_answer_join(struct classic_member *, enum kerr, struct classic_effects *);
void classic_answer_sync(struct classic_member *, enum kerr, struct classic_effects *);
/* Ids that were given out with MEMBER_ID_REQUIRED.  False: too many; it was not pending. */
bool classic_await(struct classic_group *, struct str id, int64_t deadline_ms);
bool classic_forget_pending(struct classic_group *, struct str id);
