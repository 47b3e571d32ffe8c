/* share_consumer.c - see share_consumer.h. */
#include "controller/cli/client/share/share_consumer_priv.h"

#include <poll.h>
#include <sys/random.h>

#define MEMORY_BYTES_MAX ((size_t)2 << 30)
#define KEEP_BYTES (1 << 20)
#define TURN_WAIT_MS 50 /* of a fetch, while the leaders take turns with the last records */
#define TIMERS_MS 50    /* the longest wait without a check of the deadlines */
#define LEAVE_MS 5000   /* after it, the session timeout removes the member */

static void on_lookup_lost(struct share_consumer *c, struct share_link *l)
{
	(void)c, (void)l; /* the next request chooses another broker */
}

static void on_coordinator_lost(struct share_consumer *c, struct share_link *l)
{
	l->address.port = 0;
	c->awaits_backlog = false;
	c->doubts_lookup = true;
}

struct share_consumer *share_consumer_new(const struct cli *cli,
					  const struct share_consumer_conf *conf)
{
	struct share_consumer *c = mem_alloc(sizeof(*c));
	struct prng prng;

	c->conf = *conf;
	c->cli = *cli;
	arena_init(&c->cli.mem, MEMORY_BYTES_MAX);
	c->cli.bufs = bufpool_new(KEEP_BYTES);
	c->reader.codecs = codec_state_new();
	codec_buf_init(&c->reader.plain, BUF_BYTES_MAX);
	c->topics = mem_alloc((size_t)conf->n_topics * sizeof(*c->topics));
	routes_init(&c->routes);
	for (int i = 0; i < conf->bootstrap->n; i++)
		routes_add_bootstrap(&c->routes, str_of(conf->bootstrap->at[i].host),
				     conf->bootstrap->at[i].port);
	c->lookup = (struct share_link){ .conn.fd = -1, .on_lost = on_lookup_lost };
	c->coordinator = (struct share_link){ .conn.fd = -1, .on_lost = on_coordinator_lost };
	if (getrandom(&prng, sizeof(prng), 0) == sizeof(prng))
		uuid_text(prng_uuid(&prng), c->member_id);
	else
		share_note_error(c, true, NULL, KERR_UNKNOWN_SERVER_ERROR,
				 STR("the system's random number generator failed"),
				 "join share group");
	return c;
}

void share_consumer_free(struct share_consumer *c)
{
	for (int i = 0; i < c->n_brokers; i++) {
		struct share_broker *b = c->brokers[i];

		share_link_drop(c, &b->link);
		map_fini(&b->led);
		mem_free(b->acks);
		mem_free(b);
	}
	kafka_close(&c->lookup.conn);
	kafka_close(&c->coordinator.conn);
	for (int32_t i = 0; i < c->conf.n_topics; i++)
		mem_free(c->topics[i].partitions);
	mem_free(c->topics);
	routes_fini(&c->routes);
	codec_buf_fini(&c->reader.plain);
	codec_state_free(c->reader.codecs);
	bufpool_free(c->cli.bufs);
	arena_fini(&c->cli.mem);
	mem_free(c);
}

/* Divides the room among the leaders that have no fetch in flight. */
static void start_fetches(struct share_consumer *c, int64_t room, int32_t per_fetch)
{
	int n_leaders = 0, n_waiting = 0, first = c->next_fetcher;
	bool takes_turns;

	for (int i = 0; i < c->n_brokers; i++) {
		bool has_partitions = share_broker_has_partitions(c, c->brokers[i]);

		n_leaders += has_partitions;
		n_waiting += has_partitions && !c->brokers[i]->n_reserved;
		room -= c->brokers[i]->n_reserved;
	}
	takes_turns = n_leaders > 1 && room < (int64_t)n_waiting * per_fetch;
	for (int i = 0; i < c->n_brokers && room > 0 && n_waiting > 0; i++) {
		int at = (first + i) % c->n_brokers;
		struct share_broker *b = c->brokers[at];
		int32_t n = (int32_t)i64_min((room - 1) / n_waiting + 1, per_fetch);

		if (!share_link_is_ready(&b->link) || !share_broker_has_partitions(c, b))
			continue;
		share_broker_fetch(c, b, n,
				   takes_turns ? i32_min(TURN_WAIT_MS, c->conf.wait_ms)
					       : c->conf.wait_ms);
		room -= n;
		n_waiting--;
		c->next_fetcher = at + 1;
	}
}

static void await_responses(struct share_consumer *c, int64_t wait_ms)
{
	struct share_link *links[SHARE_BROKERS_MAX + 2] = { &c->lookup, &c->coordinator };
	struct pollfd fds[ARRAY_LEN(links)];
	nfds_t n = 2;

	for (int i = 0; i < c->n_brokers; i++)
		links[n++] = &c->brokers[i]->link;
	for (nfds_t i = 0; i < n; i++)
		fds[i] = (struct pollfd){ .fd = links[i]->conn.fd, .events = POLLIN };
	if (poll(fds, n, (int)i64_max(0, i64_min(wait_ms, TIMERS_MS))) < 0)
		return;
	for (nfds_t i = 0; i < n; i++)
		share_link_check(c, links[i], fds[i].revents != 0);
}

void share_consumer_poll(struct share_consumer *c, int64_t room, int32_t per_fetch, int64_t wait_ms)
{
	arena_reset(&c->cli.mem);
	for (int i = 0; i < c->n_brokers; i++)
		share_broker_advance(c, c->brokers[i]);
	if (room > 0 && !c->failure)
		start_fetches(c, room, per_fetch);
	share_metadata_advance(c);
	share_membership_advance(c);
	await_responses(c, wait_ms);
}

void share_consumer_acknowledge(struct share_consumer *c, const struct share_delivery *d,
				enum share_action action)
{
	queued_acks_add(c, (struct queued_ack){ .source = d->source,
						.first = d->offset,
						.last = d->offset,
						.action = action });
}

struct share_status share_consumer_get_status(const struct share_consumer *c)
{
	struct share_status s = { .is_idle = true,
				  .awaits_backlog = c->awaits_backlog,
				  .has_backlog = c->has_backlog,
				  .failure = c->failure,
				  .topic = c->failed_topic,
				  .problem = c->problem };

	for (const struct subscribed_topic *t = c->topics; t < c->topics + c->conf.n_topics; t++) {
		for (int32_t i = 0; i < t->n_partitions; i++) {
			s.has_assignment |= t->partitions[i].is_assigned;
			s.is_idle &= t->partitions[i].is_empty || !t->partitions[i].is_assigned;
		}
	}
	s.is_idle &= s.has_assignment;
	for (int i = 0; i < c->n_brokers; i++)
		s.is_fetching |= c->brokers[i]->n_reserved > 0;
	return s;
}

void share_consumer_request_backlog(struct share_consumer *c)
{
	c->awaits_backlog = true;
	c->has_backlog = false;
}

const struct share_backlog *share_consumer_get_backlog(const struct share_consumer *c,
						       int32_t topic, int32_t partition)
{
	const struct subscribed_partition *p = share_metadata_find_partition(c, topic, partition);

	return p ? &p->backlog : NULL;
}

static bool has_sessions(const struct share_consumer *c)
{
	for (int i = 0; i < c->n_brokers; i++)
		if (c->brokers[i]->session_epoch || c->brokers[i]->n_reserved)
			return true;
	return false;
}

void share_consumer_close(struct share_consumer *c, int64_t timeout_ms)
{
	int64_t deadline_ms = cli_now_ms() + timeout_ms;
	int64_t leave_by_ms = cli_now_ms() + i64_min(timeout_ms, LEAVE_MS);

	c->is_closing = true;
	while (cli_now_ms() < (has_sessions(c) ? deadline_ms : c->may_be_member ? leave_by_ms : 0))
		share_consumer_poll(c, 0, 0, TIMERS_MS);
	for (int i = 0; i < c->n_brokers; i++)
		share_link_drop(c, &c->brokers[i]->link);
}
