#include "tests/sim/scenes/lib/scene_share.h"

#include "broker/coord/coord_priv.h"
#include "broker/shard/partition/partition.h"
#include "common/base/text.h"
#include "common/wire/schema.h"
#include "kafka/describe_share_group_offsets.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/workload/share_admin.h"
#include "tests/sim/workload/share_consumer.h"
#include "tests/sim/world/net.h"

#define SHORT_WAIT_MS 100
#define LONG_WAIT_MS 60000
#define TEXT_BYTES 256

static struct sim_share_group *get_group(const struct stage *s)
{
	return s->cluster->share_group[0];
}

static struct sim_share_partition *get_ledger(const struct stage *s)
{
	return sim_share_find(get_group(s), s->topic->id, 0);
}

static struct sim_share_consumer *get_consumer(const struct stage *s, int consumer)
{
	return sim_share_consumer_at(s->cluster, consumer - S0);
}

static struct sim_share_session *get_session(const struct stage *s, int consumer, int broker)
{
	return &get_consumer(s, consumer)->session[broker];
}

struct machine *stage_share_consumer(const struct stage *s, int consumer)
{
	return get_consumer(s, consumer)->client.machine;
}

/* ---- members --------------------------------------------------------------------------------- */

static bool is_assigned(const struct stage *s, const char *unused)
{
	const struct sim_share_consumer *c = get_consumer(s, (int)s->asked);

	(void)unused;
	return uuid_eq(c->assigned[0][0], s->topic->id) && uuid_eq(c->client.id[0], s->topic->id);
}

void join_share_group(struct stage *s, int consumer)
{
	struct sim_share_consumer *c = get_consumer(s, consumer);

	story_tell(s->cluster->world, "---- S%d joins ----", consumer - S0);
	if (!c)
		c = sim_share_consumer_new(get_group(s), true);
	sim_share_consumer_start(c);
	c->records_max = get_group(s)->o.locks_max;
	c->bytes_max = INT32_MAX;
	c->version = consumer == S0 ? 2 : c->version; /* S0 can renew */
	s->asked = consumer;
	stage_wait(s, is_assigned, "", "an assignment");
}

static bool has_exited(const struct stage *s, const char *unused)
{
	(void)unused;
	return !machine_runs(stage_share_consumer(s, (int)s->asked));
}

void leave_share_group(struct stage *s, int consumer)
{
	story_tell(s->cluster->world, "---- S%d leaves ----", consumer - S0);
	sim_share_consumer_leave(get_consumer(s, consumer));
	s->asked = consumer;
	stage_wait(s, has_exited, "", "a share consumer to leave");
}

void open_share_group(struct stage *s, const struct sim_share_options *options)
{
	struct sim_share_options o = *options;
	struct sim_topic *topic, *state;

	o.lock_ms = o.lock_ms ? o.lock_ms : 30000;
	o.deliveries_max = o.deliveries_max ? o.deliveries_max : 5;
	o.locks_max = o.locks_max ? o.locks_max : 2000;
	open_stage(s, &(struct staging){ .brokers = 5, .min_isr = 2, .has_share_groups = true });
	if (o.has_dead_letters)
		sim_share_add_dead_letter_topic(s->cluster, 1, 2, 1)->is_placed = true;
	state = sim_share_add_state_topic(s->cluster, 1, 1);
	(void)cluster_offsets_topic(s->cluster, 1, s->topic->min_isr);
	(void)sim_share_group_new(s->cluster, &o);
	(void)sim_share_admin_new(s->cluster);
	join_share_group(s, S0);
	join_share_group(s, S1);
	topic = s->topic;
	s->topic = state;
	reassign(s, "WV");
	wait_replicas(s, "WV");
	s->topic = topic;
	wait_whole(s);
}

static void release_consumer(void *consumer, void *unused)
{
	struct sim_share_consumer *c = consumer;

	(void)unused;
	c->is_scripted = false;
	c->wait_ms = SHORT_WAIT_MS;
	client_refresh(&c->client);
	for (int b = 0; b < c->client.cluster->n_brokers; b++) {
		for (int k = 0; k < c->session[b].n_held; k++)
			c->session[b].held[k].due_us = 0;
		sim_share_session_wake(&c->session[b]);
	}
}

static bool is_group_done(const struct stage *s, const char *unused)
{
	char why[TEXT_BYTES];

	(void)unused;
	return sim_share_is_done(get_group(s), why, sizeof(why));
}

void close_share_group(struct stage *s)
{
	story_tell(s->cluster->world, "---- the consumers accept everything ----");
	s->cluster->is_quiet = true;
	for (int i = S0; i <= S1; i++)
		if (machine_runs(stage_share_consumer(s, i)))
			actor_do(&stage_share_consumer(s, i)->actor[0], release_consumer,
				 get_consumer(s, i), NULL);
	stage_wait(s, is_group_done, "", "the share group to finish all records");
	sim_shares_check_end(s->cluster);
}

/* ---- requests -------------------------------------------------------------------------------- */

static void fetch_now(void *session, void *unused)
{
	(void)unused;
	sim_share_session_fetch(session);
}

static void acknowledge_now(void *session, void *unused)
{
	(void)unused;
	sim_share_session_acknowledge(session);
}

static void disconnect_now(void *session, void *unused)
{
	(void)unused;
	sim_share_session_disconnect(session);
}

static void run_in_turn(struct sim_share_session *session, happen *fn)
{
	actor_run(&session->consumer->client.machine->actor[0], fn, session, NULL);
}

/* The client gives a request up after three seconds. */
static void wait_response(struct stage *s, const struct sim_share_session *session)
{
	while (session->is_in_flight)
		world_run(s->cluster->world, STEP_US);
}

static void list_held(const struct stage *s, const struct sim_share_session *session,
		      char out[TEXT_BYTES])
{
	const struct truth *truth = &s->topic->truth[0];
	struct text t;

	out[0] = '\0';
	text_init(&t, out, TEXT_BYTES);
	for (int64_t offset = 0; offset < truth->n; offset++)
		for (int k = 0; k < session->n_held; k++)
			if (session->held[k].offset == offset)
				text_printf(&t, "%s%.8s:%d", t.n > 0 ? " " : "",
					    (const char *)&truth_at(truth, offset)->value,
					    session->held[k].delivery_count);
}

static void fetch_once(struct stage *s, struct sim_share_session *session, char held[TEXT_BYTES])
{
	session->consumer->wait_ms = SHORT_WAIT_MS;
	run_in_turn(session, fetch_now);
	wait_response(s, session);
	list_held(s, session, held);
}

void then_held(struct stage *s, int consumer, int broker, const char *records)
{
	char held[TEXT_BYTES];

	wait_response(s, get_session(s, consumer, broker));
	list_held(s, get_session(s, consumer, broker), held);
	if (strcmp(held, records) != 0)
		story_fail(EXIT_SAFETY, "%s: S%d should hold \"%s\" from %c, holds \"%s\"", s->name,
			   consumer - S0, records, stage_letter(broker), held);
}

void fetch_until_held(struct stage *s, int consumer, int broker, const char *records)
{
	int64_t until_us = s->cluster->world->now_us + BOUND_US / 3; /* before usual locks expire */
	char held[TEXT_BYTES];

	story_tell(s->cluster->world, "---- S%d fetches %s from %c ----", consumer - S0, records,
		   stage_letter(broker));
	do
		fetch_once(s, get_session(s, consumer, broker), held);
	while (strcmp(held, records) != 0 && s->cluster->world->now_us < until_us);
	then_held(s, consumer, broker, records);
}

void fetch_nothing_for(struct stage *s, int consumer, int broker, int64_t ms)
{
	int64_t until_us = s->cluster->world->now_us + ms * 1000;
	char before[TEXT_BYTES], held[TEXT_BYTES];

	story_tell(s->cluster->world, "---- S%d fetches nothing from %c ----", consumer - S0,
		   stage_letter(broker));
	list_held(s, get_session(s, consumer, broker), before);
	do
		fetch_once(s, get_session(s, consumer, broker), held);
	while (strcmp(held, before) == 0 && s->cluster->world->now_us < until_us);
	then_held(s, consumer, broker, before);
}

void begin_waiting_fetch(struct stage *s, int consumer, int broker)
{
	/* A Metadata request on the same connection would end the long poll. */
	get_consumer(s, consumer)->client.is_stale = false;
	get_consumer(s, consumer)->wait_ms = LONG_WAIT_MS;
	run_in_turn(get_session(s, consumer, broker), fetch_now);
	pass_ms(s, SHORT_WAIT_MS);
	expect(s, get_session(s, consumer, broker)->is_in_flight, "the fetch to wait");
}

void begin_ack(struct stage *s, int consumer, int broker, const char *record, enum ack_type type)
{
	static const char *const verbs[] = { "skips", "accepts", "releases", "rejects", "renews" };
	struct sim_share_session *session = get_session(s, consumer, broker);
	struct held_record *h = session->held, *end = h + session->n_held;

	story_tell(s->cluster->world, "---- S%d %s %s at %c ----", consumer - S0, verbs[type],
		   record, stage_letter(broker));
	while (h != end && truth_at(&s->topic->truth[0], h->offset)->value != stage_value(record))
		h++;
	ASSERT(h != end);
	h->ack = type;
	h->due_us = 0;
	run_in_turn(session, acknowledge_now);
}

bool is_ack_pending(struct stage *s, int consumer, int broker)
{
	return get_session(s, consumer, broker)->is_in_flight;
}

bool then_ack_succeeds(struct stage *s, int consumer, int broker)
{
	wait_response(s, get_session(s, consumer, broker));
	return get_session(s, consumer, broker)->ack_error == KERR_NONE;
}

void confirm_ack(struct stage *s, int consumer, int broker, const char *record, enum ack_type type)
{
	begin_ack(s, consumer, broker, record, type);
	expect(s, then_ack_succeeds(s, consumer, broker), "the acknowledgement to be confirmed");
}

void drop_connection(struct stage *s, int consumer, int broker)
{
	story_tell(s->cluster->world, "---- S%d closes its connection to %c ----", consumer - S0,
		   stage_letter(broker));
	run_in_turn(get_session(s, consumer, broker), disconnect_now);
}

void hold_session(struct stage *s, int consumer, int broker)
{
	get_session(s, consumer, broker)->request.conn->peer->is_lost = true;
	drop_connection(s, consumer, broker);
}

/* ---- the stored state ------------------------------------------------------------------------ */

static bool is_reset_over(const struct stage *s, const char *unused)
{
	(void)unused;
	return !sim_share_admin_find(s->cluster)->reset.group;
}

void reset_share_offset(struct stage *s, int64_t offset)
{
	struct sim_reset r = { .group = get_group(s), .offset = offset, .until_us = INT64_MAX };

	expect(s, sim_share_admin_reset(sim_share_admin_find(s->cluster), &r), "no other reset");
	stage_wait(s, is_reset_over, "", "the reset");
}

void delete_share_group(struct stage *s)
{
	struct sim_reset r = { .group = get_group(s),
			       .kind = RESET_DELETE_GROUP,
			       .until_us = s->cluster->world->now_us + 8 * SECOND };

	expect(s, sim_share_admin_reset(sim_share_admin_find(s->cluster), &r), "no other reset");
	stage_wait(s, is_reset_over, "", "the deletion");
}

static int find_loaded_coordinator(const struct stage *s)
{
	const struct sim_topic *t = cluster_find_topic(s->cluster, STR(SIM_SHARE_STATE_TOPIC));

	for (int b = W; b <= V; b++) {
		const struct coord *c = cluster_leads(s->cluster, b, t, 0)
						? cluster_replica(s->cluster, b, t, 0)->coord
						: NULL;

		if (c && c->state == COORD_READY)
			return b;
	}
	return -1;
}

static bool has_coordinator(const struct stage *s, const char *unused)
{
	(void)unused;
	return find_loaded_coordinator(s) >= 0;
}

int find_share_coordinator(struct stage *s)
{
	stage_wait(s, has_coordinator, "", "a share coordinator");
	return find_loaded_coordinator(s);
}

int64_t get_stored_start(struct stage *s)
{
	return get_ledger(s)->start;
}

static bool has_stored_start(const struct stage *s, const char *unused)
{
	(void)unused;
	return get_ledger(s)->start >= s->asked;
}

void wait_stored_start(struct stage *s, int64_t offset)
{
	s->asked = offset;
	stage_wait(s, has_stored_start, "", "the start offset of the share partition");
}

int64_t count_dead_letters(struct stage *s)
{
	return get_group(s)->n_dead_letters;
}

int64_t count_dead_copies(struct stage *s)
{
	return get_group(s)->n_dead_copies;
}

static void on_described(void *stage, enum err e, const void *reply)
{
	const struct describe_share_group_offsets_response *r = reply;
	struct stage *s = stage;

	expect(s, !e && r->groups[0].n_topics == 1, "the offsets of the share group");
	s->told = r->groups[0].topics[0].partitions[0].lag;
	s->is_done = true;
}

static void describe_now(void *stage, void *unused)
{
	struct stage *s = stage;
	struct describe_share_group_offsets_request_group g = { .group_id =
									str_of(get_group(s)->name),
								.n_topics = -1 };
	struct describe_share_group_offsets_request q = { &g, 1 };

	(void)unused;
	client_ask(&s->prompt, (int)s->asked, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1, &q, on_described,
		   s);
}

static bool is_described(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->is_done;
}

int64_t describe_share_lag(struct stage *s)
{
	s->asked = coordinator(s);
	s->is_done = false;
	actor_do(&s->prompt.machine->actor[0], describe_now, s, NULL);
	stage_wait(s, is_described, "", "the offsets of the share group");
	return s->told;
}
