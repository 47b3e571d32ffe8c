/* share_type.h - share groups (KIP-932) as a group_type. */
#pragma once
#include "broker/coord/group/group.h"
#include "broker/core/group/share_group.h"

extern const struct group_type share_group_type;

struct coord_share { /* coord_group.state */
	struct share_group *core;
	struct list parked;          /* struct coord_request: heartbeats that wait for news */
	struct coord_share_job *job; /* NULL: none runs */
	int64_t retry_ms;            /* a failed write or job is repeated then */
	int32_t backoff_ms;
	bool was_deleting; /* the last background job; the two kinds take turns */
};
/* Returns NULL if there is no group, or one of another type. */
static inline struct coord_share *share_of(const struct coord_group *g)
{
	return g && g->type == &share_group_type ? g->state : NULL;
}

/* Returns a new share group.  No group of that id may be visible. */
struct coord_group *coord_share_create(struct coord *, struct str id);
struct share_group_now coord_share_get_now(const struct coord_group *);
/* Returns why the request's group, which may be NULL, is not a share group. */
struct str coord_share_explain_absence(struct coord_request *, const struct coord_group *);

/* Gets KERR_NONE when everything that the group has written is committed. */
typedef void coord_share_saved_fn(struct coord_group *, enum kerr);
/* Writes the group's changes and sets its timer.  Once they are committed, which may be before this
 * returns, it completes the heartbeat and calls the function.  Both may be NULL. */
void coord_share_save(struct coord_group *, struct coord_request *heartbeat,
		      coord_share_saved_fn *);
/* Writes the tombstones of a group without members and state. */
void coord_share_save_tombstones(struct coord_group *, coord_share_saved_fn *);
/* Sets retry_ms: to now after a success, later and later after failures. */
void coord_share_set_retry(struct coord_group *, enum kerr);

/* ---- share_requests.c */
/* Moves the parked heartbeats that have news to the list, with updated responses. */
void coord_share_collect_news(struct coord_group *, struct list *heartbeats);
/* Sends, parks or fails a heartbeat whose write has ended. */
void coord_share_complete_heartbeat(struct coord_request *, enum kerr);
