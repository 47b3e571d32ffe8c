/* Quotas at a connection: it is answered, told, and then not heard for a while; others are. */
#include "kafka/apis.h"
#include "kafka/produce.h"
#include "tests/lib/test.h"
#include "tests/unit/api/api_rig.h"

#define VERSION 9

static void set_quota(struct shard *s, const char *client, const char *key, double value)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__QuotaEntity part = WEIR__QUOTA_ENTITY__INIT, *list[] = { &part };
	Weir__QuotaRecord r = WEIR__QUOTA_RECORD__INIT;
	struct image *now = s->image ? image_clone(s->image) : image_new();

	part.type = (char[]){ "client-id" };
	part.name = (char *)(uintptr_t)client;
	r.entity = list;
	r.n_entity = 1;
	r.key = (char *)(uintptr_t)key;
	r.has_value = value > 0;
	r.value = value;
	m.body_case = WEIR__METADATA_RECORD__BODY_QUOTA;
	m.quota = &r;
	EXPECT_OK(image_apply(now, &m));
	image_put(s->image);
	s->image = now;
}

/* About 60 bytes, to a topic that is not there: what is refused was sent all the same. */
static void produce(struct api_rig *r, struct conn *conn, const char *client, int version)
{
	struct request_header h = { API_PRODUCE, (int16_t)version, 1, str_of(client), r->who };
	struct produce_request_partition p;
	struct produce_request_topic t;
	struct produce_request in;
	struct buf *whole, *frame;

	schema_init(&produce_request_schema, &in);
	schema_init(&produce_request_topic_schema, &t);
	schema_init(&produce_request_partition_schema, &p);
	in.acks = 1;
	in.topic_data = &t;
	in.n_topic_data = 1;
	t.name = STR("a-topic-with-a-name-of-forty-characters-");
	t.partition_data = &p;
	t.n_partition_data = 1;
	whole = request_frame(r->fake.env.bufs, &h, &produce_request_schema, &in);
	frame = buf_new(r->fake.env.bufs, whole->len);
	frame->len = whole->len - 4;
	memcpy(frame->at, whole->at + 4, frame->len);
	buf_put(whole);
	conn->events->frame(conn->arg, conn, frame);
}

/* What the newest answer says; -1: it is no whole one. */
static int32_t told_ms(const struct conn *conn, int version)
{
	const struct buf *b = conn->sent[conn->n_sent - 1];
	struct produce_response out;
	struct arena a;
	struct reader in;
	int32_t id, ms = -1;

	arena_init(&a, 1 << 16);
	reader_init(&in, b->at, b->len);
	if (!response_header_decode(&in, API_PRODUCE, version, &id) &&
	    !schema_decode(&produce_response_schema, version, &in, &a, &out))
		ms = out.throttle_time_ms;
	arena_fini(&a);
	return ms;
}

static void begin(struct api_rig *r)
{
	api_rig_begin(r);
	refused_init(&r->shard.refused, 1);
	fake_env_pass(&r->fake, 100000);
}

static void end(struct api_rig *r)
{
	api_rig_end(r);
	refused_fini(&r->shard.refused);
}

/* Until one answer says that it has to wait: ten seconds' worth are free. */
static int use_up(struct api_rig *r, struct conn *conn, const char *client)
{
	int n = 0;

	do
		produce(r, conn, client, VERSION);
	while (++n < 60 && !conn->is_paused);
	return n;
}

TEST(who_uses_too_much_is_answered_told_and_not_heard_for_a_while)
{
	struct api_rig r;
	int n;

	begin(&r);
	set_quota(&r.shard, "app", "producer_byte_rate", 100);
	n = use_up(&r, &r.conn, "app");
	EXPECT(n > 5 && n < 20);
	EXPECT_EQ(r.conn.n_sent, n);
	EXPECT(told_ms(&r.conn, VERSION) > 0 && told_ms(&r.conn, VERSION) < 1000);
	produce(&r, &r.conn, "app", VERSION); /* was on its way */
	EXPECT_EQ(r.conn.n_sent, n);
	fake_env_pass(&r.fake, 1000);
	EXPECT_EQ(r.conn.n_sent, n + 1);
	fake_env_pass(&r.fake, 60000);
	EXPECT(!r.conn.is_paused);
	end(&r);
}

TEST(others_and_brokers_go_on)
{
	struct conn other = { 0 };
	struct api_rig r;

	begin(&r);
	clients_accept(&r.broker, &r.fake.env, &other);
	set_quota(&r.shard, "app", "producer_byte_rate", 1);
	(void)use_up(&r, &r.conn, "app");
	EXPECT(r.conn.is_paused);
	EXPECT_EQ(use_up(&r, &other, "another"), 60);
	r.who = (struct who){ STR("User:alice"), STR("10.0.0.1") };
	produce(&r, &other, "app", VERSION); /* passed on: charged where it came from */
	EXPECT(!other.is_paused);
	r.who = (struct who){ 0 };
	produce(&r, &other, "app", VERSION); /* the same limit for all who call themselves so */
	EXPECT(other.is_paused);
	fake_conn_forget(&other);
	end(&r);
}

/* Only who comes where brokers come may speak for others. */
TEST(nobody_gets_round_a_quota_by_saying_that_he_is_a_broker)
{
	struct api_rig r;

	begin(&r);
	r.conf.inter_broker = 1;
	r.who = (struct who){ STR("User:alice"), STR("10.0.0.1") };
	set_quota(&r.shard, "app", "producer_byte_rate", 100);
	EXPECT(use_up(&r, &r.conn, "app") < 20);
	end(&r);
}

TEST(a_quota_that_is_raised_lets_go_within_a_second)
{
	struct conn other = { 0 };
	struct api_rig r;

	begin(&r);
	set_quota(&r.shard, "app", "producer_byte_rate", 1);
	(void)use_up(&r, &r.conn, "app");
	fake_env_pass(&r.fake, 5000);
	EXPECT(r.conn.is_paused);
	set_quota(&r.shard, "app", "producer_byte_rate", 0);
	clients_accept(&r.broker, &r.fake.env, &other);
	produce(&r, &other, "app", VERSION); /* it shares the usage, and sees the change first */
	fake_env_pass(&r.fake, 1000);
	EXPECT(!r.conn.is_paused);
	produce(&r, &r.conn, "app", VERSION);
	EXPECT(!r.conn.is_paused);
	fake_conn_forget(&other);
	end(&r);
}
