/* groupworld.h - a consumer group of the new protocol with clients that do as the protocol says:
 * they let go of what is taken from them, tell so, and begin anew when they are fenced.
 *
 * What the group writes is kept as bytes, and read back by whoever takes over. */
#pragma once
#include "broker/core/group/consumer_group.h"
#include "broker/core/group/consumer_record.h"
#include "common/base/prng.h"
#include "common/base/text.h"

enum { TOPICS = 4, PARTITIONS = 12, LOG = 65536 };

struct client {
	const char *id, *instance, *pattern, *assignor;
	const char *principal, *host; /* host NULL: "/h" */
	const char *topics[TOPICS];
	int32_t epoch;
	bool is_alive;
	bool owns[TOPICS][PARTITIONS]; /* it reads them now */
	bool has_news; /* what it owns is not told yet */
	bool is_unsure; /* it tells everything again: an answer was lost */
	enum kerr error;
	int32_t interval_ms;
	char why[200];
	int n_given, n_taken; /* partitions, since the test last looked */
};
struct written {
	int16_t type;
	struct str second, value; /* value null: a tombstone */
};
struct group_world {
	struct consumer_group *group;
	struct consumer_conf conf;
	struct image *image;
	struct bufpool *pool;
	struct arena arena, log_memory;
	struct written log[LOG];
	int n_log;
	int64_t now;
	uint64_t topics;
	bool makes_internal; /* topics that come now: "__t0" ... */
};
void gworld_set_up(struct group_world *);
void gworld_tear_down(struct group_world *);
void gworld_topic(struct group_world *, int number, int32_t partitions); /* "t0" ...; it may grow */
void gworld_drop_topic(struct group_world *, int number);
struct consumer_now gworld_now(struct group_world *);
void gworld_save(struct group_world *);

/* One heartbeat; without `answered` its answer is lost on the way. */
void gworld_beat(struct group_world *, struct client *, bool answered);
void gworld_leave(struct group_world *, struct client *, int32_t epoch); /* -1, -2 */
void gworld_pass(struct group_world *, int64_t ms);
void gworld_take_over(struct group_world *); /* by another leader, from the records alone */
/* Everybody beats until the group is at rest; how many rounds that took, -1: it never was. */
int gworld_settle(struct group_world *, struct client *, int n);

int client_owns(const struct client *); /* how many */
/* How many are read by nobody of them; -1: one by two. */
int clients_miss(const struct group_world *, const struct client *, int n);
/* Its partitions as "t0:0,1 t1:3". */
const char *client_text(const struct client *, char *out, size_t cap);
