/* The source's brokers are the test's: one for each port, responding unless told not to. */
#include "broker/mirror/source.h"
#include "common/base/log.h"
#include "common/meta/config/source_options.h"
#include "common/wire/kerr.h"
#include "kafka/api_versions.h"
#include "kafka/apis.h"
#include "kafka/list_groups.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"
#include "tests/lib/test.h"
#include "tests/unit/shard/fake_env.h"

#define CONNS 16
#define PORTS 4
#define TIMEOUT_MS 3000
#define SAYS(text) EXPECT(strstr(rig.problem, text))

struct fake_broker {
	bool is_down, is_silent, is_other_cluster, has_old_api_versions, sends_garbage;
	int n_requests[API_SASL_AUTHENTICATE + 1];
};

static struct {
	struct fake_env fake;
	struct peers_ops peers;
	const struct peers_ops *fake_peers;
	struct arena mem;
	Weir__MirrorRecord record;
	struct source *source;
	struct fake_broker at[PORTS];
	int32_t port_of[CONNS], advertised_port, throttle_ms;
	bool is_up[CONNS], frees_in_done, asked_to_create;
	int64_t session_ms;
	struct source_call call[2];
	int n_done, n_log_lines;
	enum err err;
	char problem[SOURCE_WHY_MAX];
} rig;

/* ---- the brokers ----------------------------------------------------------------------------- */

static struct conn *dial(struct env *env, const struct peer_addr *at, const struct conn_events *on,
			 void *arg)
{
	rig.port_of[rig.fake.n_dialled % CONNS] = at->port;
	rig.is_up[rig.fake.n_dialled % CONNS] = false;
	return rig.fake_peers->dial(env, at, on, arg);
}

static void fill_response(const struct fake_broker *b, int key, const void *in, void *out)
{
	static struct api_versions_response_api apis[] = { { API_METADATA, 0, 11 },
							   { API_LIST_GROUPS, 0, 2 },
							   { API_SASL_AUTHENTICATE, 0, 1 } };
	static struct metadata_response_broker broker = { .node_id = 7, .host = { "b7", 2 } };
	struct sasl_authenticate_response *token = out;
	struct api_versions_response *versions = out;
	struct metadata_response *metadata = out;

	if (key == API_API_VERSIONS) {
		versions->api_keys = apis;
		versions->n_api_keys = (int32_t)ARRAY_LEN(apis);
	} else if (key == API_METADATA) {
		rig.asked_to_create |=
			((const struct metadata_request *)in)->allow_auto_topic_creation;
		broker.port = rig.advertised_port;
		metadata->brokers = &broker;
		metadata->n_brokers = 1;
		metadata->cluster_id = b->is_other_cluster ? STR("west") : STR("east");
	} else if (key == API_LIST_GROUPS) {
		((struct list_groups_response *)out)->throttle_time_ms = rig.throttle_ms;
	} else if (key == API_SASL_AUTHENTICATE) {
		token->session_lifetime_ms = rig.session_ms;
		if (!str_eq(((const struct sasl_authenticate_request *)in)->auth_bytes,
			    STR("\0alice\0right"))) {
			token->error_code = KERR_SASL_AUTHENTICATION_FAILED;
			token->error_message = STR("hunter2 is not the password");
		}
	}
}

static void respond(struct conn *c, struct fake_broker *b, const struct buf *frame)
{
	struct request_header head;
	struct reader r;
	struct writer w;
	struct buf *reply;
	void *in, *out;

	reader_init(&r, frame->at, frame->len);
	ASSERT(!request_header_decode(&r, &head));
	in = schema_new(api_find(head.api_key)->request, &rig.mem, 1);
	out = schema_new(api_find(head.api_key)->response, &rig.mem, 1);
	ASSERT(!schema_decode(api_find(head.api_key)->request, head.api_version, &r, &rig.mem, in));
	b->n_requests[head.api_key]++;
	fill_response(b, head.api_key, in, out);
	if (head.api_key == API_API_VERSIONS && head.api_version > 0 && b->has_old_api_versions) {
		((struct api_versions_response *)out)->error_code = KERR_UNSUPPORTED_VERSION;
		head.api_version = 0;
	}
	writer_init(&w, rig.fake.env.bufs, 256);
	response_begin(&w, head.api_key, head.api_version, head.correlation_id);
	if (!b->sends_garbage)
		schema_encode(api_find(head.api_key)->response, head.api_version, out, &w);
	reply = writer_take(&w);
	writer_fini(&w);
	memmove(reply->at, reply->at + 4, reply->len -= 4);
	c->heard_us = rig.fake.now_us;
	c->events->frame(c->arg, c, reply);
}

static void serve_connection(int i)
{
	struct conn *c = &rig.fake.dialled[i];
	struct fake_broker *b = &rig.at[rig.port_of[i]];

	if (!c->events || c->is_closed || b->is_silent)
		return;
	if (b->is_down) {
		c->is_closed = true;
		c->events->down(c->arg, c, rig.is_up[i] ? ERR_CLOSED : ERR_REFUSED);
		return;
	}
	if (!rig.is_up[i])
		c->events->up(c->arg, c);
	rig.is_up[i] = true;
	for (int at = 0; at < c->n_sent && !c->is_closed; at++)
		respond(c, b, c->sent[at]);
	fake_conn_forget(c);
}

static void pass(int64_t ms)
{
	for (int64_t at = 0; at < ms; at += 10) {
		for (int i = 0; i < CONNS; i++)
			serve_connection(i);
		fake_env_pass(&rig.fake, 10);
	}
}

/* ---- the caller ------------------------------------------------------------------------------ */

static const void *build(struct source_call *call, int16_t version)
{
	(void)version;
	return schema_new(api_find(call->key)->request, &rig.mem, 1);
}

static void done(struct source_call *call, enum err e, const void *response)
{
	EXPECT_EQ(!response, e != ERR_OK);
	EXPECT_EQ(!call->frame, e != ERR_OK);
	rig.n_done++;
	rig.err = e;
	memcpy(rig.problem, source_get_problem(rig.source), SOURCE_WHY_MAX);
	if (rig.frees_in_done) {
		source_free(rig.source);
		rig.source = NULL;
	}
}

static void send_call(int i, int32_t broker, int16_t key)
{
	rig.call[i] = (struct source_call){ .broker = broker,
					    .key = key,
					    .version_max = 20,
					    .build = build,
					    .timeout_ms = TIMEOUT_MS,
					    .arena = &rig.mem,
					    .done = done };
	source_send(rig.source, &rig.call[i]);
}

static enum err call(int32_t broker, int16_t key)
{
	int before = rig.n_done;

	send_call(0, broker, key);
	EXPECT_EQ(rig.n_done, before);
	for (int i = 0; i < 10000 && rig.n_done == before; i++)
		pass(10);
	EXPECT_EQ(rig.n_done, before + 1);
	return rig.err;
}

static void count_line(void *arg, const char *line, size_t n)
{
	(void)arg;
	rig.n_log_lines += !memmem(line, n, "resting", 7);
}

/* The bootstrap addresses have the ports 1 and 2, and broker 7 has port 3. */
static void begin(const char *password)
{
	static char a[] = "a:1", b[] = "b:2", *bootstrap[] = { a, b };
	static char name[] = "m", cluster_id[] = "east";
	struct source_options options = { .has_sasl = password != NULL,
					  .user = STR("alice"),
					  .password = str_of(password) };
	struct str packed;

	memset(&rig, 0, sizeof(rig));
	log_set_sink(count_line, NULL);
	fake_env_init(&rig.fake);
	rig.fake_peers = rig.fake.env.peers;
	rig.peers = *rig.fake_peers;
	rig.peers.dial = dial;
	rig.fake.env.peers = &rig.peers;
	rig.advertised_port = 3;
	arena_init(&rig.mem, SIZE_MAX);
	packed = source_options_pack(&options, &rig.mem);
	weir__mirror_record__init(&rig.record);
	rig.record.name = name;
	rig.record.source_cluster_id = cluster_id;
	rig.record.bootstrap = bootstrap;
	rig.record.n_bootstrap = 2;
	rig.record.has_source_options = true;
	rig.record.source_options =
		(ProtobufCBinaryData){ packed.n, (uint8_t *)(uintptr_t)packed.at };
	rig.source = source_new(&rig.fake.env, NULL, &rig.record);
}

static void end(void)
{
	source_free(rig.source);
	EXPECT(!heap_top(&rig.fake.timers));
	fake_env_fini(&rig.fake);
	arena_fini(&rig.mem);
	log_set_sink(NULL, NULL);
}

TEST(versions_are_negotiated_and_no_topic_is_created)
{
	begin("right");
	rig.at[1].has_old_api_versions = true;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_METADATA));
	EXPECT_EQ(rig.call[0].version, 11);
	EXPECT(!rig.asked_to_create);
	EXPECT_OK(call(7, API_LIST_GROUPS));
	EXPECT_EQ(rig.call[0].version, 2);
	EXPECT_EQ(call(7, API_DESCRIBE_ACLS), ERR_UNSUPPORTED);
	SAYS("does not support DescribeAcls");
	EXPECT_OK(call(7, API_LIST_GROUPS));
	EXPECT_Z(rig.problem, "");
	EXPECT_EQ(rig.fake.n_dialled, 2);
	EXPECT_EQ(call(8, API_LIST_GROUPS), ERR_NOT_FOUND);
	end();
}

TEST(any_broker_is_a_known_one_or_a_bootstrap_address)
{
	begin(NULL);
	rig.at[1].is_down = true;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	rig.at[2].is_down = true;
	pass(10);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	EXPECT_EQ(rig.at[3].n_requests[API_LIST_GROUPS], 1);
	rig.at[3].is_down = true;
	pass(10);
	EXPECT_EQ(call(SOURCE_ANY_BROKER, API_LIST_GROUPS), ERR_REFUSED);
	SAYS("refuses the connection");
	rig.at[1].is_down = false;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	end();
}

TEST(a_broker_is_followed_to_its_new_address)
{
	begin(NULL);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_METADATA));
	EXPECT_OK(call(7, API_LIST_GROUPS));
	rig.advertised_port = 2;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_METADATA));
	EXPECT_OK(call(7, API_LIST_GROUPS));
	EXPECT_EQ(rig.at[2].n_requests[API_LIST_GROUPS], 1);
	end();
}

TEST(a_different_cluster_gets_no_request)
{
	begin(NULL);
	rig.at[1].is_other_cluster = rig.at[3].is_other_cluster = true;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	EXPECT_EQ(call(7, API_LIST_GROUPS), ERR_INVALID);
	SAYS("b7:3 belongs to a different cluster (its id is west, not east)");
	EXPECT_EQ(rig.at[1].n_requests[API_LIST_GROUPS] + rig.at[3].n_requests[API_LIST_GROUPS], 0);
	end();
}

TEST(a_wrong_password_is_named_but_not_shown)
{
	begin("hunter2");
	EXPECT_EQ(call(SOURCE_ANY_BROKER, API_METADATA), ERR_DENIED);
	SAYS("check the username and password");
	EXPECT(!strstr(rig.problem, "hunter2"));
	end();
}

TEST(a_session_is_renewed_on_its_connection)
{
	begin("right");
	rig.session_ms = 10000;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	pass(8000);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	EXPECT_EQ(rig.at[1].n_requests[API_SASL_AUTHENTICATE], 1);
	pass(1000);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	EXPECT_EQ(rig.at[1].n_requests[API_SASL_AUTHENTICATE], 2);
	EXPECT_EQ(rig.fake.n_dialled, 1);
	end();
}

TEST(a_throttle_delays_the_next_call_without_a_timeout)
{
	int64_t began_us;

	begin(NULL);
	rig.throttle_ms = 3 * TIMEOUT_MS;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	began_us = rig.fake.now_us;
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	EXPECT((rig.fake.now_us - began_us) / 1000 >= rig.throttle_ms - 10);
	end();
}

TEST(silent_and_malformed_brokers_are_left)
{
	begin(NULL);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	rig.at[1].is_silent = true;
	EXPECT_EQ(call(SOURCE_ANY_BROKER, API_LIST_GROUPS), ERR_TIMEOUT);
	SAYS("did not answer ListGroups");
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	rig.at[2].sends_garbage = true;
	EXPECT_EQ(call(SOURCE_ANY_BROKER, API_LIST_GROUPS), ERR_CORRUPT);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_LIST_GROUPS));
	end();
}

TEST(a_long_outage_costs_few_connections_and_log_lines)
{
	begin(NULL);
	rig.at[1].is_down = rig.at[2].is_down = true;
	while (rig.fake.now_us < INT64_C(5400) * 1000000 && !test_failed())
		EXPECT(call(SOURCE_ANY_BROKER, API_METADATA));
	EXPECT(rig.fake.n_dialled < 2 * 5400 / 4);
	EXPECT_EQ(rig.n_log_lines, 2);
	rig.at[2].is_down = false;
	pass(5000);
	EXPECT_OK(call(SOURCE_ANY_BROKER, API_METADATA));
	EXPECT_EQ(rig.n_log_lines, 3);
	end();
}

TEST(calls_can_be_cancelled_and_the_source_freed_in_a_callback)
{
	for (int fails = 0; fails < 2; fails++) {
		begin(NULL);
		EXPECT_OK(call(SOURCE_ANY_BROKER, API_METADATA));
		send_call(1, SOURCE_ANY_BROKER, API_LIST_GROUPS);
		source_cancel(&rig.call[1]);
		EXPECT_OK(call(SOURCE_ANY_BROKER, API_METADATA));
		rig.frees_in_done = true;
		rig.at[1].is_down = fails;
		send_call(1, SOURCE_ANY_BROKER, API_LIST_GROUPS);
		EXPECT_EQ(call(SOURCE_ANY_BROKER, API_METADATA), fails ? ERR_CLOSED : ERR_OK);
		pass(2 * TIMEOUT_MS);
		EXPECT_EQ(rig.n_done, 3);
		end();
	}
}

TEST(unusable_options_fail_every_call)
{
	begin("right");
	EXPECT(source_matches(rig.source, &rig.record));
	rig.record.source_options.len--;
	EXPECT(!source_matches(rig.source, &rig.record));
	source_free(rig.source);
	rig.source = source_new(&rig.fake.env, NULL, &rig.record);
	EXPECT_EQ(call(SOURCE_ANY_BROKER, API_METADATA), ERR_INVALID);
	SAYS("the options are malformed");
	EXPECT_EQ(rig.fake.n_dialled, 0);
	end();
}
