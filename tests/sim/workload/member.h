/* member.h - a member of a consumer group: a process that is given partitions, reads them, and
 * commits how far it is.  It may die, stand still, leave, and come back, with its name or as
 * somebody new.
 *
 *   member.c          the process, its coordinator, its partitions
 *   member_offsets.c  where it begins to read, and how far it is
 *   member_classic.c  how it talks about them: JoinGroup, SyncGroup, Heartbeat, LeaveGroup
 *   member_consumer.c     likewise: ConsumerGroupHeartbeat */
#pragma once
#include "tests/sim/workload/consumer.h"
#include "tests/sim/check/group.h"

struct member;
struct member_speech {
	/* The coordinator is known and nothing is asked: the next question, if there is one now. */
	void (*go_on)(struct member *);
	void (*leave)(struct member *); /* for good; member_is_gone comes after it */
};
extern const struct member_speech member_classic, member_next;

#define MEMBER_METADATA_MAX 4000
struct member_options {
	struct sim_group *group;
	const struct member_speech *speech; /* NULL: the classic protocol */
	bool is_static; /* group.instance.id: its name */
	int32_t session_ms, rebalance_ms;
	int64_t commit_ms;
	int metadata_bytes; /* stored with each offset; at most MEMBER_METADATA_MAX */
};
enum member_stage {
	MEMBER_OUT,    /* of no generation */
	MEMBER_JOINED, /* in one, and does not know its partitions */
	MEMBER_IN,
};
struct member {
	struct consumer consumer;
	struct member_options o;
	const struct member_speech *speech;
	int number;
	int coordinator; /* a broker's index; -1: not known */
	bool is_asking;  /* it, or for it; one question at a time, commits aside */
	bool is_leaving, is_awaited; /* it ends, and is to begin again at once */
	struct timer pulse;  /* what is due */
	struct timer commit; /* offsets, now and then */
	/* what the coordinator said */
	enum member_stage stage;
	char id[96];
	int32_t generation;
	bool is_leader;  /* of the classic protocol */
	int n_divided;   /* by it, first in this generation; -1: nothing */
	bool is_changed; /* its partitions, and the coordinator does not know that */
	bool says_all;   /* after an error nobody knows what the coordinator has heard */
	struct share share;
	struct part_set lacks_offset; /* given, and to be read from where the group is */
	uint32_t n_given;          /* assignments */
	/* 58: what the true coordinator was asked then, and answered, made it known there */
	int64_t known_us, beat_us;
	/* the question on its way, and what was so when it was asked */
	int64_t asked_us;
	int32_t asked_epoch, newest;
	struct fetching {
		bool is_on;
		uint32_t round; /* n_given */
		struct offsets_said floor;
	} fetching;
	struct committing {
		bool is_on;
		int32_t generation, newest;
		struct offsets_said to;
		struct part_set has_moved; /* to others, before it was asked */
	} committing;
	struct offsets_said done; /* committed by this process */
	int64_t n_rebalances;     /* joins that were answered with a new generation */
};

struct client *member_new(struct cluster *, const struct member_options *);
struct member *member_find(const struct cluster *, const char *name); /* NULL: no such member */
/* Whatever its process does. */
void member_kill(struct member *);
void member_start(struct member *); /* unless it runs */
void member_leave(struct member *); /* says good-bye and ends */

/* For the speeches. */
void member_ask(struct member *, enum api_key, int version, const void *request, asked *done);
/* Any refusal that says where to go on: true, and it does. */
bool member_is_refused(struct member *, enum err, int16_t code, const char *what);
void member_later(struct member *, int64_t ms); /* go_on is called then */
void member_give(struct member *, const struct part_set *);
void member_give_up(struct member *);    /* all its partitions */
void member_begin_anew(struct member *); /* it is out, and reads nothing */
void member_fetch_offsets(struct member *); /* of what is new to it */
void member_commit(struct member *);
int member_version(struct member *, int low, int high); /* of a request: any */
void member_is_gone(struct member *);
struct str member_instance(const struct member *); /* null: it has none */
