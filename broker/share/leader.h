/* leader.h - a loaded share partition, for the files that implement leaders.h and share_call.h.
 *
 * An event only changes state and marks the share partition as due.  At the end of the turn,
 * leaders.c serves its waiting consumers, starts its next write and sets its timer.  Calls return
 * and share partitions are freed only there, so no callback can pull memory from under a caller. */
#pragma once
#include "broker/coord/share/share_conf.h"
#include "broker/coord/share/state_client.h"
#include "broker/core/share/deliveries.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tier/remote_lookup.h"
#include "broker/share/share_call.h"
#include "common/base/map.h"
#include "common/env/nudge.h"

#define CHECK_INTERVAL_MS 5000 /* of the stored state, while nothing is written */

struct share_leaders { /* of a shard */
	struct share_hooks hooks;
	struct shard *shard;
	struct list all, due; /* of share_leader */
	struct list finished; /* calls that have yet to return */
	struct nudge end_of_turn;
	uint64_t n_members; /* numbers given out, for lock_holder */
	uint64_t n_loads;
};

struct share_groups { /* of a partition */
	struct list leaders;
	int32_t leader_epoch;
};

struct share_user { /* a member that fetches from the share partition */
	struct list node;
	struct lock_holder holder; /* with its newest session */
	uint64_t check;            /* it gets records once this check of the state has passed */
	int64_t used_ms;
	struct str id;
	char text[];
};

enum leader_stage {
	STAGE_SUMMARIZE, /* asks which leader epoch the stored state is from */
	STAGE_INSPECT,   /* reads a state that may be ahead of the log, and leaves it that epoch */
	STAGE_READ,
	STAGE_REWIND,      /* resets stored state that is ahead of the log */
	STAGE_STORE_START, /* no record is delivered before the start offset is stored */
	STAGE_READY,
};

struct share_leader {
	struct share_leaders *home;
	struct partition *partition; /* NULL: closed, and about to be freed */
	struct list in_shard, in_partition, due;
	struct timer timer;
	struct share_conf conf;
	struct deliveries deliveries; /* from STAGE_REWIND on */

	struct strmap users_by_id;
	struct list users;                     /* the longest unused first */
	struct list waiters;                   /* share_ops, the longest waiting first */
	struct list acks_queued, acks_writing; /* share_ops */

	/* leader_state.c */
	enum leader_stage stage;
	struct share_state_op op;
	bool is_busy; /* `op` is in flight */
	int32_t state_epoch;
	int32_t former_epoch, read_epoch; /* leader epochs: stored before the load; stored by it */
	int64_t latest_offset;            /* when the load began */
	int64_t began_wall_ms;            /* the same */
	uint64_t checks_wanted, checks_begun, checks_passed;
	int64_t confirmed_ms; /* when the state was last known to be current */
	int32_t n_failures;   /* in a row; no records are delivered meanwhile */
	int64_t retry_ms;
	struct list dead_letters;
	int32_t n_dead_letter_ops;
	int64_t n_dead_letters;

	/* leader_confirm.c */
	struct list unconfirmed; /* share_ops whose records wait for a write */
	uint64_t load;           /* numbers the loads of the shard */
	int64_t op_sent_us;      /* of `op` */
	int64_t led_at_us;       /* until then no successor had loaded the state */

	/* leader_read.c */
	struct time_search start_search; /* for share.auto.offset.reset */
	struct disk_waiter waiter;
	bool is_yielding;           /* a long scan continues with the timer */
	enum err log_error;         /* the partition is to go offline */

	struct str group;
	char text[];
};

static inline bool leader_has_state(const struct share_leader *l)
{
	return l->stage >= STAGE_REWIND;
}

/* leaders.c */
struct share_leaders *leaders_of(const struct shard *);
void leaders_schedule(struct share_leaders *); /* work at the end of the turn */
struct share_leader *leader_find(const struct partition *, struct str group);
struct share_leader *leader_open(struct partition *, struct str group);
void leader_close(struct share_leader *, enum kerr, const char *message);
void leader_mark_due(struct share_leader *);
/* Finds or adds the member, and notes the use. */
struct share_user *leader_use(struct share_leader *, const struct share_member *);

/* leader_state.c: the share coordinator and the dead letters */
void leader_begin_load(struct share_leader *);
void leader_drop_state(struct share_leader *); /* cancels all that is in flight */
void leader_apply_conf(struct share_leader *);
/* Asks whether the stored state was reset; returns the number of that check. */
uint64_t leader_request_check(struct share_leader *);
void leader_check_if_old(struct share_leader *);
void leader_send_next(struct share_leader *); /* may close it */
bool leader_has_work(const struct share_leader *);

/* leader_confirm.c: proof of leadership before records are sent */
bool leader_must_confirm(const struct share_leader *, const struct share_op *);
void leader_queue_confirmation(struct share_leader *, struct share_op *);
void leader_note_stored(struct share_leader *); /* the coordinator has committed `op` */
void leader_withdraw_unconfirmed(struct share_leader *, enum kerr, const char *message);
/* Locks expire only up to this time: a record that was never sent must not use up a delivery. */
int64_t leader_get_expiry_limit_ms(const struct share_leader *);

/* leader_read.c: the log */
int64_t leader_get_bound(const struct share_leader *); /* consumers read up to here */
/* The lowest offset that could be acquired now; -1: there is none. */
int64_t leader_find_available(struct share_leader *);
void leader_acquire(struct share_leader *, struct share_op *, struct lock_holder);
/* After ERR_PENDING: it is due again when the read may succeed.  An error: it must not wait. */
enum kerr leader_wait_for_disk(struct share_leader *);
void leader_count_disk_wait(struct share_op *);

/* share_call.c */
void calls_serve_waiters(struct share_leader *);
/* Gives this result to every share_op on the list, which is empty afterwards. */
void calls_complete(struct list *ops, enum kerr, const char *message);
void calls_return_finished(struct share_leaders *);
