/* consumer_state.h - groups of the new protocol within a coordinator: what is written, and who is told.
 *
 *   consumer_requests.c  heartbeats    consumer_state.c  its records    consumer_migration.c  members of the classic protocol */
#pragma once
#include "broker/coord/write.h"

typedef void coord_next_answer(struct coord_request *, enum kerr);
/* After a step of g->next: writes what it changed, sets its clock, then answers.  The group may be
 * gone afterwards, or one of the classic protocol.  ask NULL: nobody waits. */
void coord_next_save(struct coord_group *, struct coord_request *, coord_next_answer *);

/* A name for a member that has none, that of its client or instance in front; null: an id alone. */
struct str coord_new_id(struct coord *, struct coord_request *, struct str whose);

/* It is one of the new protocol now; who waited in `core` is to be told so, by coord_answer_all
 * when the group is done with. */
void coord_group_reset_core(struct coord_group *, struct list *asks);
void coord_answer_all(struct list *asks);

/* Its records: read back, written again, and at its end. */
void coord_next_load(struct coord_group *, int16_t type, struct str second, struct str value,
		     int64_t offset);
void coord_next_restore(struct coord_group *);
void coord_next_record(struct coord_group *);    /* adds all its records, for a coord_write */
void coord_next_bury(struct coord_group *);      /* adds tombstones; it has no members */
void coord_next_end(struct coord_group *);       /* the same, written, and it is forgotten */
void coord_next_forget(struct coord_group *);
void coord_next_not_recorded(struct coord_group *); /* that write failed */
/* Who waits is to be told e, by coord_answer_all. */
void coord_next_dismiss(struct coord_group *, enum kerr e, struct list *asks);
void coord_next_tick(struct coord_group *);
/* Heartbeats that wait for news are answered if there are any; the group may be gone then. */
void coord_next_wake(struct coord_group *);

/* The requests of members of the classic protocol, when g->next is there. */
struct classic_join;
void coord_next_join(struct coord_group *, struct coord_request *, struct classic_join *);
void coord_next_sync(struct coord_group *, struct coord_request *, const struct classic_sync *);
void coord_next_heartbeat(struct coord_group *, struct coord_request *);
void coord_next_leave(struct coord_group *, struct coord_request *);
