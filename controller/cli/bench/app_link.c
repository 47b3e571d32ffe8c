/* app_link.c - see app_link.h. */
#include "controller/cli/bench/app_link.h"

#include "common/wire/kerr.h"

int32_t app_link_add_request(struct app_link *link, int64_t now_us)
{
	int32_t slot = (link->first + link->n_pending++) % BENCH_APP_IN_FLIGHT_MAX;

	ASSERT(link->n_pending <= BENCH_APP_IN_FLIGHT_MAX);
	link->sent_us[slot] = now_us;
	return slot;
}

static void close_link(struct app_link *link)
{
	bench_conn_close(&link->conn);
	link->n_pending = 0;
	link->clients->role->abandon(link);
}

static void fail_link(struct app_link *link, const char *error)
{
	bench_run_count_error(link->clients->run, error, i32_max(1, link->n_pending));
	link->clients->run->wants_metadata = true;
	close_link(link);
}

static void send_due(struct bench_conn *c)
{
	struct app_link *link = CONTAINER_OF(c, struct app_link, conn);

	if (link->clients->run->phase != BENCH_DONE)
		link->clients->role->send(link);
}

static void on_response(struct bench_conn *c, const struct buf *frame)
{
	struct app_link *link = CONTAINER_OF(c, struct app_link, conn);

	if (link->clients->run->phase == BENCH_DONE)
		return;
	arena_reset(&link->clients->run->mem);
	if (link->n_pending == 0 || !link->clients->role->receive(link, frame)) {
		fail_link(link, "MALFORMED_RESPONSE");
		return;
	}
	link->first = (link->first + 1) % BENCH_APP_IN_FLIGHT_MAX;
	link->n_pending--;
	send_due(c);
}

static void on_lost(struct bench_conn *c, bool was_ready, const char *refusal)
{
	struct app_link *link = CONTAINER_OF(c, struct app_link, conn);

	if (refusal && !link->clients->run->result->has_started)
		bench_run_fail(link->clients->run, CLI_UNREACHABLE, refusal);
	fail_link(link, was_ready ? "CONNECTION_LOST" : "CONNECTION_FAILED");
}

static struct app_link *add_link(struct app_clients *all, int32_t client, int32_t broker)
{
	static const struct bench_conn_events events = { send_due, on_response, on_lost, NULL };
	struct app_link *link = mem_alloc(all->role->link_bytes);

	*link = (struct app_link){ .conn = { all->run->cli, all->run->env, .on = &events },
				   .clients = all,
				   .next = all->links[client],
				   .client = client,
				   .broker = broker };
	link->conn.has_topic_id = !uuid_is_zero(all->run->cluster->topic_id);
	all->links[client] = link;
	all->role->init(link);
	return link;
}

bool app_clients_route(struct app_clients *all, int32_t client, int32_t partition,
		       struct app_link **link)
{
	int32_t leader = all->run->cluster->leaders[partition];
	struct app_link *found = all->links[client];

	if (*link && (*link)->broker == leader)
		return false;
	if (*link)
		(*link)->n_partitions--;
	while (found && found->broker != leader)
		found = found->next;
	*link = found ? found : add_link(all, client, leader);
	(*link)->n_partitions++;
	return true;
}

/* Returns how long the link has been waiting for its broker. */
static int64_t maintain_link(struct app_link *link, int64_t now_us)
{
	struct bench_conn *c = &link->conn;
	int64_t age_us = 0;

	if (link->n_partitions == 0) {
		bench_run_count_error(link->clients->run, "LEADER_CHANGED", link->n_pending);
		close_link(link);
	} else if (!c->conn) {
		const struct peer_addr *to =
			routes_find_broker(cluster_get_routes(c->cli), link->broker);

		bench_conn_open(c, to ? to : &c->to);
	} else if (link->n_pending) {
		age_us = now_us - link->sent_us[link->first];
	} else if (!c->is_ready || c->setup.request) {
		age_us = now_us - c->setup_began_us;
	}
	if (age_us > c->cli->timeout_ms * 1000)
		fail_link(link, kerr_name(KERR_REQUEST_TIMED_OUT));
	send_due(c);
	return age_us;
}

int64_t app_clients_maintain(struct app_clients *all)
{
	int64_t now_us = env_mono_us(all->run->env), oldest_us = 0;

	for (int32_t i = 0; i < all->n; i++)
		for (struct app_link *link = all->links[i]; link; link = link->next)
			oldest_us = i64_max(oldest_us, maintain_link(link, now_us));
	return oldest_us;
}

const struct app_link *app_clients_find_busy(const struct app_clients *all)
{
	for (int32_t i = 0; i < all->n; i++)
		for (const struct app_link *link = all->links[i]; link; link = link->next)
			if (link->n_partitions && (!link->conn.is_ready || link->n_pending))
				return link;
	return NULL;
}

void app_clients_init(struct app_clients *all, struct bench_run *run, const struct app_role *role,
		      int32_t n)
{
	*all = (struct app_clients){ run, role, mem_alloc(sizeof(void *) * (size_t)n), n };
}

void app_clients_fini(struct app_clients *all)
{
	for (int32_t i = 0; i < all->n; i++) {
		while (all->links[i]) {
			struct app_link *link = all->links[i];

			all->links[i] = link->next;
			bench_conn_close(&link->conn);
			mem_free(link);
		}
	}
	mem_free(all->links);
}
