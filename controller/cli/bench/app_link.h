/* app_link.h - the connections of `weir bench app`: one from each client to each of its leaders. */
#pragma once
#include "common/base/list.h"
#include "controller/cli/bench/bench_run.h"

struct app_link;
struct app_role {
	size_t link_bytes; /* of the role's own struct, which begins with the app_link */
	void (*init)(struct app_link *);
	/* Sends what is due.  It is called after every event of the link, and on every tick. */
	void (*send)(struct app_link *);
	/* Handles the response to the oldest request.  False: it is malformed. */
	bool (*receive)(struct app_link *, const struct buf *frame);
	void (*abandon)(struct app_link *); /* the connection was closed, with its requests */
};

/* The producers, or the consumers of all subscriptions. */
struct app_clients {
	struct bench_run *run;
	const struct app_role *role;
	struct app_link **links; /* the first of each client */
	int32_t n;
};

struct app_link {
	struct bench_conn conn;
	struct app_clients *clients;
	struct app_link *next; /* of the same client */
	int32_t client, broker;
	int32_t n_partitions;     /* without any the link stays closed */
	int32_t first, n_pending; /* the slot of the oldest request in flight, and their count */
	int64_t sent_us[BENCH_APP_IN_FLIGHT_MAX];
};

void app_clients_init(struct app_clients *, struct bench_run *, const struct app_role *, int32_t n);
void app_clients_fini(struct app_clients *);
/* Points *link to the client's link to the partition's leader.  False: it did so already. */
bool app_clients_route(struct app_clients *, int32_t client, int32_t partition,
		       struct app_link **link);
/* Opens and closes connections as needed, and sends.  Returns the age of the oldest request. */
int64_t app_clients_maintain(struct app_clients *);
/* Returns a link that is not connected or waits for a response, or NULL. */
const struct app_link *app_clients_find_busy(const struct app_clients *);

/* Counts a request as in flight, and returns its slot. */
int32_t app_link_add_request(struct app_link *, int64_t now_us);
