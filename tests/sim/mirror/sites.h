/* sites.h - two simulated clusters in one world, and a mirror between them.
 *
 * Both have brokers 1 to 3; their machines are a1, a2, ... and b1, b2, ...  Site a begins as the
 * source.  Each site has the same clients, which try to write whether or not their topics are
 * copies.  ledger.c checks every replica after every event. */
#pragma once
#include "broker/shard/partition/partition.h"
#include "common/meta/mirrors.h"
#include "common/wire/kerr.h"
#include "tests/sim/workload/client.h"

#define MS 1000
#define SECOND 1000000
#define SITE_BROKERS 3
#define SITE_PARTITIONS 2 /* of each topic */
#define SITE_WRITERS 4
#define SITE_GROUP "g"
#define SITE_KEYS 12
#define TOPIC_STATE(name) WEIR__MIRROR_TOPIC_STATE__MIRROR_##name
/* In a record's value: its producer will not commit it. */
#define VALUE_ABORTED (UINT64_C(1) << 63)

enum { PLAIN, COMPACTED, UNCLEAN, SITE_TOPICS };
#define SITE_LOGS (SITE_TOPICS * SITE_PARTITIONS)

struct site_options {
	int controllers, shards;
	bool follows_deletions, is_synced;
	int64_t tombstone_ms; /* delete.retention.ms; 0: longer than any run */
	int64_t link_us;      /* latency between the sites */
	int64_t bytes_per_second;
};

struct cursor { /* how far the ledger has checked one replica */
	uint32_t life;
	int32_t done_order;
	int64_t offset;
	int64_t batch_end; /* of the last batch with records; -1: unknown */
	int32_t epoch;     /* of that batch */
};
struct site_log { /* one partition at one site */
	struct site *site;
	struct sim_topic *topic;
	int kind, partition, index;
	char name[16];
	struct cursor cursor[SITE_BROKERS];
	int32_t order_epoch;
	bool accepts_gaps;
	int64_t high_watermark; /* the highest that any replica had */
	int64_t committed_end;  /* what this site must keep */
	int64_t quiet_end;      /* the source's committed_end when the copy stopped fetching */
	int64_t n_acked;
	/* Commits of the group, by their serial; 0: none. */
	int32_t last_commit, quiet_commit; /* acknowledged here; at the source, as quiet_end */
	int32_t least_commit;              /* no older one may be fetched here */
	int32_t fetched_commit;
	int64_t fetched_offset, fetched_us; /* when that fetch was sent */
};
struct site {
	struct sites *sites;
	struct site *other;
	struct cluster *cluster; /* is_quiet: its clients begin nothing new */
	char letter;
	struct site_log log[SITE_LOGS];
	Weir__MirrorTopicState state[SITE_TOPICS]; /* as the controller has committed it */
	bool may_write[SITE_TOPICS];
	bool is_replaced[SITE_TOPICS]; /* by another topic of that name, which is not checked */
	bool holds_transactions;       /* its producers end none */
	struct client operator;
	int lossy;           /* the broker that lost its power last; -1: none */
	int64_t lossy_epoch; /* its broker epoch before that */
};

struct entry { /* a record that was committed; after an unclean election an offset has several */
	struct entry *next;
	int32_t epoch, previous_epoch; /* of the batch before its own; -1: unknown */
	uint32_t crc;
	uint64_t value, hash;
};
struct ledger {            /* of one partition, for both sites */
	struct entry **at; /* by offset */
	int64_t cap;
	int64_t trimmed_to; /* the highest log start of any replica that is no copy */
};
struct commit {
	const struct site *site;
	int64_t offset;
	bool is_acked;
};
struct sites {
	struct world *world;
	struct site_options options;
	struct site site[2], *source, *copy;
	struct ledger ledger[SITE_LOGS];
	struct commit *commits; /* by serial */
	int32_t n_commits;
	uint64_t n_values;
	bool is_reversing; /* by plan: the source is sealed before the copy is promoted */
	struct prng chance;
	int64_t faults_until_us, fault_pause_us;
	unsigned fault_kinds;
	int64_t n_faults, n_acked, n_repairs;
};

/* ---- sites.c ---- */

/* Starts both sites, with topics and clients at site a.  `first` becomes site a. */
struct sites *sites_open(struct cluster *first, const struct site_options *);
void sites_close(struct sites *); /* `first` stays */
int64_t sites_draw(struct sites *, int64_t low, int64_t high);
/* Lets a little time pass.  Fails with `what` if the wait that began at since_us is too long. */
void sites_wait(struct sites *, int64_t since_us, const char *what);
void site_add_client(struct site *, struct client *, const char *name);
void site_create_topic(struct site *, int kind);
bool site_is_writable(const struct site *, int kind);
const struct image_partition *site_log_decided(const struct site_log *); /* or NULL */
struct partition *site_log_leader(const struct site_log *);              /* or NULL */
struct site_log *site_log_other(const struct site_log *);
no_return void site_log_fail(const struct site_log *, const char *fmt, ...) printf_like(2, 3);

/* A request of the site's operator.  Waits; `take` sees the response, if there is one. */
bool site_call(struct site *, int broker, enum api_key, int version, const void *request,
	       void (*take)(void *arg, const void *response), void *arg);

/* ---- ledger.c ---- */

void ledger_check_event(void *sites);
void ledger_check_ack(struct site_log *, int64_t offset, uint64_t value);
/* Both logs are at rest and end at the same offset. */
void ledger_compare_logs(const struct site_log *source, const struct site_log *copy);
void ledger_free(struct ledger *);

/* ---- clients ---- */

void site_writers_start(struct site *);
void site_group_start(struct site *);
void site_reader_start(struct site *);
/* Reads the whole partition with read_committed, and checks what a consumer would return. */
void site_reader_read_all(struct site_log *);

/* Asks any broker for a coordinator; *broker stays -1 if there is none. */
struct coordinator_search {
	int broker;
	struct client *client;
	struct timer *then;
};
void site_find_coordinator(struct coordinator_search *, const char *key, bool is_transaction);
