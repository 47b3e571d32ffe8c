/* quorum_priv.h - the inside of quorum*.c. */
#pragma once
#include "common/env/nudge.h"
#include "controller/server/quorum/quorum.h"
#include "controller/server/quorum/quorum_disk.h"
#include "controller/server/quorum/quorum_msg.h"

#define CLUSTER_ID_MAX 64

struct quorum_voter {                    /* with the address, which raft never sees */
	struct raft_voter who;
	struct peer_addr addr;
};
struct quorum_voters {
	struct quorum_voter v[RAFT_VOTERS_MAX];
	int32_t n;
};
struct packed_findings {
	uint8_t at[4608];                /* one check with all its sentences fits */
	size_t n;
};
struct hello {                           /* what somebody said of himself */
	struct quorum_voter self;
	char cluster_id[CLUSTER_ID_MAX];
	char version[32];
	int64_t incarnation, certificate_end_ms; /* 0: not sent */
	bool is_member, knows_mirrors, knows_remote_logs;
	bool is_too_old; /* for the metadata as it was when the hello came */
	char behind[QUORUM_BEHIND_BYTES];
	struct quorum_voters voters;
	struct packed_findings findings;
	struct disk_report disk;
};
struct peer {                            /* whom this controller dials */
	struct list in_quorum;
	struct quorum *quorum;
	struct peer_addr addr;
	struct rpc *rpc;                 /* NULL: between two attempts */
	int tries;
	struct timer retry;              /* while it is up: is it still there? */
	bool is_up, has_hello, has_sent_large;
	struct hello hello;
	int64_t heard_us;                /* for the choice of a way: repeated hellos do not count */
	int64_t alive_us;                /* anything */
	int64_t hello_sent_us;           /* of the hello that is being timed; 0: none */
	int64_t round_trip_ms[3];        /* of the last hellos, newest first */
};
struct visitor {                         /* who dialled this controller */
	struct list in_quorum;
	struct rpc *rpc;
	struct hello hello;
	int64_t heard_us;
	bool has_sent_large;
	int64_t relaying_since_us, relayed_us; /* first and last of a run of relayed pulses */
};
struct held {                            /* waits until what it promises is on disk */
	struct list in_quorum;
	struct raft_out out;
};
struct quorum_rows {                     /* what a protobuf message points into */
	Weir__Voter row[RAFT_VOTERS_MAX], *list[RAFT_VOTERS_MAX];
};
/* OUTSIDE: an empty disk, nothing agreed yet.  ADOPTING: agreed, being written down. */
enum quorum_phase { QUORUM_OUTSIDE, QUORUM_ADOPTING, QUORUM_RUNNING, QUORUM_OVER };

struct quorum {
	struct env *env;
	const struct quorum_options *o;
	const struct quorum_events *on;
	void *arg;
	struct mlog *log;
	enum quorum_phase phase;
	int64_t successor_term; /* the term after our last transfer of the leadership */
	struct quorum_traffic traffic;
	struct raft raft;
	struct raft_effects fx;
	bool has_raft;
	int64_t commit_at_start;
	struct timer tick;
	struct timer partial_check;
	int64_t partial_checked_us;
	struct nudge announce;           /* appended batches, once per turn */
	struct list peers, visitors, held, changes;
	int32_t n_held;
	const struct ctl_asker *asker;   /* of the change that is being tried; NULL: none is */
	struct quorum_voters base;       /* while the log names no voters */
	struct quorum_voters proposed;
	struct quorum_voters met;        /* addresses; at most as many as fit */
	bool was_told;                   /* the operator knows whom it waits for */
	struct timer missing;            /* who has not come by then is named */
	/* what was stored of a snapshot, until raft hears of it */
	bool has_chunk;
	struct raft_event chunk;
	void *installing;                /* the node's state; NULL: nothing is being installed */
	int64_t install_end, install_term;
	struct raft_voters_at snapshot_set;
	bool has_snapshot_set;
	struct arena scratch;
	struct packed_findings findings; /* ours, as in the last hello */
	int64_t certificate_end_ms;      /* likewise; 0: none */
	int64_t incarnation;             /* the wall clock at the start, in ms */
	struct quorum_disk disk;
	/* quorum_witness.c */
	int64_t witnessed_end, witnessed_term;
	int64_t led_ms;                  /* when a leader was known last; before that, the start */
	bool awaits_witness;
	char behind[QUORUM_BEHIND_BYTES];
};

/* quorum.c */
enum raft_verdict quorum_step(struct quorum *, struct raft_event *);
void quorum_run(struct quorum *);        /* the voters are known and on disk: begin */
void quorum_take(struct quorum *, const Weir__RaftMessage *);
void quorum_put_state(struct quorum *);
/* quorum_voters.c */
/* False: a row makes no sense, or they are too many; what there is is in *out all the same. */
bool quorum_read_voters(Weir__Voter *const *rows, size_t n, struct quorum_voters *out);
void quorum_write_voters(const struct quorum_voters *, struct quorum_rows *);
struct raft_voters quorum_set_of(const struct quorum_voters *);
/* False: that packed record is no voter set.  Who votes is met. */
bool quorum_set_in(struct quorum *, const uint8_t *record, size_t n, struct raft_voters *);
/* The last `cap` of the log's sets, in order. */
int32_t quorum_sets_between(struct quorum *, int64_t from, int64_t end, struct raft_voters_at *,
			    int32_t cap);
/* quorum_boot.c */
void quorum_consider(struct quorum *);   /* somebody said hello */
void quorum_adopted(struct quorum *);    /* it is on disk */
void quorum_on_missing(void *quorum);
void quorum_tell_missing(const struct quorum *, struct text *); /* whom a new one waits for */
/* quorum_peers.c */
void quorum_meet_all(struct quorum *, const struct quorum_voters *); /* voters are dialled, too */
/* Drops a former voter's address and stops dialling it.  False: the id is unknown. */
bool quorum_forget_address(struct quorum *, int32_t id);
void quorum_dial_all(struct quorum *);
void quorum_hang_up(struct quorum *);
void quorum_send(struct quorum *, const struct raft_msg *);
void quorum_say_hello(struct quorum *);  /* to all, again */
const struct hello *quorum_heard(const struct quorum *, int32_t id);     /* NULL: not here */
const struct hello *quorum_at(const struct quorum *, const struct peer_addr *);  /* who is there */
bool quorum_is_self(const struct quorum *, const struct peer_addr *);
void quorum_check_partial_messages(void *quorum); /* sets partial_check again */
/* quorum_findings.c */
/* A member of another cluster: its log is not ours, whatever its terms and offsets are. */
bool quorum_is_foreign(const struct quorum *, const struct hello *);
void quorum_refresh_findings(struct quorum *); /* says hello again if ours have changed */
int64_t quorum_read_certificate_end_ms(const struct env *); /* 0: it has none */
/* quorum_witness.c */
void quorum_witness_start(struct quorum *);
void quorum_witness_step(struct quorum *); /* after each step of raft */
bool quorum_blocks_vote(const struct quorum *, const struct raft_msg *);
bool quorum_blocks_sole_voter(const struct quorum *); /* from electing itself */
/* quorum_admin.c */
void quorum_settle_changes(struct quorum *);
void quorum_drop_changes(struct quorum *);
