/* quorum.h - this controller among the controllers: raft's shell, and its only caller.
 *
 * Feeds raft (raft.h) with messages, time and what the disk says, and carries out
 * what it answers: the log and quorum-state (mlog.h), messages to the others, and to the node that
 * it leads now, or not, and up to where the log is committed.
 *
 *   quorum.c        events in, effects out
 *   quorum_boot.c   who the first voters are; joining a cluster that exists
 *   quorum_peers.c  connections to the other controllers, and who is at their end
 *   quorum_admin.c  describe, add and remove voters, transfer
 *   quorum_witness.c no votes for a log that lacks records that brokers have seen
 *   quorum_findings.c health findings, exchanged in hellos
 *   quorum_msg.c    raft's messages on the wire
 *   quorum_voters.c voters there, in records and in the file
 *
 * One actor.  Events come from inside quorum_start, mlog's and the connections' events, never from
 * inside quorum_append or quorum_appended. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"
#include "common/base/text.h"
#include "common/env/env.h"
#include "common/rpc/rpc.h"
#include "controller/core/ctl.h"
#include "controller/core/raft/raft.h"
#include "controller/server/mlog/mlog.h"

#define QUORUM_SERVERS_MAX 8
#define QUORUM_BEHIND_BYTES 768

struct quorum_server {                   /* a configured controller */
	int32_t id;                      /* -1: not said */
	struct peer_addr addr;
};
struct quorum_options {
	int32_t id;
	struct uuid directory;
	const char *dir;
	int64_t snapshot_bytes;
	struct peer_addr self;           /* where the others reach this controller */
	/* With ids these are the voters of a new cluster; without, whom to ask. */
	struct quorum_server servers[QUORUM_SERVERS_MAX];
	int32_t n_servers;
	bool is_sole;                    /* nobody else is configured */
	int64_t heartbeat_ms, election_ms;       /* patience is between this and its double */
};
struct quorum_events {
	/* Of another cluster than the one this directory is of, or not to be written: an error. */
	enum err (*adopt_cluster)(void *arg, struct str cluster_id);
	struct str (*cluster_id)(void *arg);
	const struct rpc_self *(*self)(void *arg);       /* what is proved to the others */
	void (*replay)(void *arg, int64_t offset, const Weir__MetadataRecord *);
	/* This term is led from here: append its first batch now. */
	void (*lead)(void *arg, int64_t term);
	/* For that broker's request; NULL: nobody asked for it. */
	void (*append_voters)(void *arg, Weir__VotersRecord *, const struct ctl_asker *);
	/* The log says that the change this one asks for was made for it. */
	bool (*has_done)(void *arg, const struct ctl_asker *);
	bool (*uses_mirrors)(void *arg); /* then an older controller is refused */
	bool (*uses_remote_logs)(void *arg); /* likewise */
	void (*role)(void *arg);                 /* leader, term or role changed */
	void (*committed)(void *arg, int64_t end);
	/* A state for a snapshot's records, filled in a job, and then the node's. */
	void *(*snapshot_begin)(void *arg);
	void (*snapshot_record)(void *state, const Weir__MetadataRecord *);
	void (*snapshot_end)(void *arg, void *state, int64_t offset);
	void (*failed)(void *arg, enum err);
	void (*heard)(void *arg, const Weir__RaftMessage *); /* for the sender's clock */
	/* Adds this controller's health findings, which the others are told. */
	void (*check_self)(void *arg, struct arena *, Weir__NodeFindings *);
};

struct quorum;
must_check enum err quorum_new(struct env *, const struct quorum_options *,
			       const struct quorum_events *, void *arg, struct quorum **,
			       char *why, size_t cap);
void quorum_start(struct quorum *);
void quorum_stop(struct quorum *);               /* NULL is fine */
void quorum_free(struct quorum *);               /* NULL is fine */
struct mlog *quorum_log(const struct quorum *);

bool quorum_leads(const struct quorum *);
int32_t quorum_leader(const struct quorum *);    /* -1: not known */
bool quorum_address(const struct quorum *, int32_t id, struct peer_addr *);
int32_t quorum_vote(const struct quorum *);      /* in this term; -1: for nobody */
struct quorum_traffic {                          /* raft's messages, since the start */
	int64_t n_in, n_out, bytes_in, bytes_out;
};
struct quorum_traffic quorum_traffic(const struct quorum *);
int64_t quorum_term(const struct quorum *);
int64_t quorum_committed(const struct quorum *);
/* Whether the committed state may be shown.  A leader's then has every acknowledged change; a
 * standby's may lag, but is not merely the one that it started with. */
bool quorum_is_current(const struct quorum *);
/* The leader put a batch into the log: raft hears of it at the end of the turn. */
void quorum_appended(struct quorum *);
/* Sends a leader's overdue heartbeats in the middle of long work.  Cheap, and causes no event. */
void quorum_keep_alive(struct quorum *);
/* The node's snapshot was saved; the log's start may have moved. */
void quorum_snapshot_saved(struct quorum *);

/* An accepted connection of another controller. */
struct visitor;
struct visitor *quorum_hello(struct quorum *, struct visitor *, struct rpc *, const Weir__Hello *);
void quorum_message(struct quorum *, struct visitor *, const Weir__RaftMessage *);
void quorum_leave(struct quorum *, struct visitor *);    /* its connection is gone; NULL is fine */

/* quorum_witness.c */
/* A broker has seen the log committed up to `end`, whose last record is of `term`. */
void quorum_note_committed(struct quorum *, int64_t end, int64_t term);
/* A majority has been present for a while, and elects no leader because it lacks those records. */
bool quorum_lacks_committed(const struct quorum *);
/* Tells the other controllers why this leader decides nothing; "": it does again. */
void quorum_announce_behind(struct quorum *, const char *why);
const char *quorum_leader_behind(const struct quorum *); /* as the leader announced; or NULL */

/* quorum_findings.c */
/* Reports connected controllers that belong to another cluster. */
void quorum_check_clusters(const struct quorum *, struct arena *, Weir__NodeFindings *);
/* The version that a controller runs; "": it sends none; NULL: it is not connected. */
const char *quorum_get_version(const struct quorum *, int32_t id);
/* Adds the findings that the other controllers sent. */
void quorum_merge_findings(const struct quorum *, struct arena *, Weir__NodeFindings *);

/* quorum_admin.c */
/* The leader hands over to the best of the others.  True: it is under way, or soon may be; the role
 * changes, or it is asked again. */
bool quorum_hand_over(struct quorum *);
/* Whether an operator's transfer of the leadership began the current term. */
bool quorum_was_transferred(const struct quorum *);
void quorum_why(struct quorum *, struct text *); /* nobody leads: the reason, for an operator */
/* is that controller there, as seen here */
bool quorum_hears_of(const struct quorum *, int32_t id);
enum quorum_feature { QUORUM_MIRRORS, QUORUM_REMOTE_LOGS };
/* False, with the reason: it is too old, or it is not connected so that nothing is known. */
bool quorum_knows(const struct quorum *, int32_t id, enum quorum_feature, struct text *why);
/* That voter runs with another disk than the one that has the vote. */
bool quorum_is_replaced(const struct quorum *, int32_t id);
/* Forgets a controller that is no longer a voter.  Returns an enum kerr, explained in `why`. */
int32_t quorum_unregister(struct quorum *, int32_t id, struct text *why);
void quorum_describe(struct quorum *, struct arena *, Weir__Response *);
/* Of a request that adds a voter, or checks that; otherwise NULL. */
const Weir__AddVoter *quorum_get_add_voter(const Weir__Request *);
void quorum_change(struct quorum *, struct rpc *, uint64_t id, const Weir__Request *,
		   const struct ctl_asker *);
