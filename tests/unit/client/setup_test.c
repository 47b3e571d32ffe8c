/* setup_test.c - the setup of a connection, alone and inside the CLI's blocking connection. */
#include "common/client/setup.h"
#include "common/wire/header.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/kafka_client.h"
#include "kafka/api_versions.h"
#include "kafka/sasl_authenticate.h"
#include "kafka/sasl_handshake.h"
#include "tests/lib/test.h"

#include <sys/socket.h>
#include <unistd.h>

#define NOW_US INT64_C(5000000)
#define LOGIN_US 300000 /* until the client reads the response to its token */

static struct {
	struct setup setup;
	struct setup_session session;
	struct prng prng;
	char why[SETUP_WHY_BYTES];
} rig;

static void begin_setup(enum sasl_mechanism mechanism, unsigned steps)
{
	struct setup_conf conf = { .software = "test",
				   .login = { mechanism, STR("alice"), STR("hunter2"), false },
				   .subject = "user alice",
				   .origin = "a.properties" };

	setup_fini(&rig.setup);
	rig.session = (struct setup_session){ 0 };
	prng_seed(&rig.prng, 1);
	setup_begin(&rig.setup, conf, &rig.session, &rig.prng, steps);
}

/* The frame, with its size, lasts until the next call. */
static struct str encode_response(int key, int version, int32_t id, const void *response)
{
	static char bytes[1024];
	struct bufpool *bufs = bufpool_new(0);
	struct writer w;
	struct buf *frame;
	size_t n;

	writer_init(&w, bufs, sizeof(bytes));
	response_begin(&w, key, version, id);
	schema_encode(api_find(key)->response, version, response, &w);
	frame_end(&w);
	frame = writer_take(&w);
	n = frame->len;
	ASSERT(n <= sizeof(bytes));
	memcpy(bytes, frame->at, n);
	buf_put(frame);
	writer_fini(&w);
	bufpool_free(bufs);
	return (struct str){ bytes, n };
}

static enum err respond_to(int key, const void *response)
{
	struct str frame = encode_response(key, rig.setup.version, SETUP_CORRELATION_ID, response);
	int64_t now_us = NOW_US + (key == API_SASL_AUTHENTICATE ? LOGIN_US : 0);
	struct text why;

	ASSERT(rig.setup.request && rig.setup.key == key);
	text_init(&why, rig.why, sizeof(rig.why));
	return setup_take_frame(&rig.setup, (struct str){ frame.at + 4, frame.n - 4 }, now_us,
				&why);
}

static enum err respond_to_login(enum sasl_mechanism mechanism,
				 struct sasl_authenticate_response response)
{
	begin_setup(mechanism, SETUP_SASL);
	ASSERT(!respond_to(API_SASL_HANDSHAKE, &(struct sasl_handshake_response){ 0 }));
	return respond_to(API_SASL_AUTHENTICATE, &response);
}

static int choose_version(int key, int16_t min, int16_t max)
{
	return setup_choose_version(&rig.session, key, (struct version_range){ min, max });
}

TEST(the_highest_common_version_is_chosen)
{
	struct api_versions_response_api apis[] = { { API_PRODUCE, 0, 7 },
						    { API_FETCH, 6, 99 },
						    { 9999, 0, 1 } };
	struct api_versions_response response = { .error_code = KERR_UNSUPPORTED_VERSION };

	begin_setup(SASL_PLAIN, SETUP_VERSIONS | SETUP_METADATA);
	EXPECT_OK(respond_to(API_API_VERSIONS, &response));
	EXPECT_EQ(rig.setup.version, 0);
	response =
		(struct api_versions_response){ .api_keys = apis, .n_api_keys = ARRAY_LEN(apis) };
	EXPECT_EQ(respond_to(API_API_VERSIONS, &response), ERR_UNSUPPORTED);
	EXPECT(strstr(rig.why, "does not support Metadata"));
	EXPECT_EQ(choose_version(API_PRODUCE, 3, 12), 7);
	EXPECT_EQ(choose_version(API_FETCH, 4, 12), 12);
	EXPECT_EQ(choose_version(API_FETCH, 4, 99), api_find(API_FETCH)->max);
	EXPECT_EQ(choose_version(API_FETCH, 4, 5), -1);
	EXPECT_EQ(choose_version(API_LIST_GROUPS, 0, 4), -1);
	setup_fini(&rig.setup);
}

TEST(a_session_is_renewed_before_it_expires_but_not_within_a_second)
{
	struct sasl_authenticate_response response = { .session_lifetime_ms = 1000 };

	EXPECT_OK(respond_to_login(SASL_PLAIN, response));
	EXPECT(!rig.setup.request);
	EXPECT(!setup_is_expiring(&rig.session, NOW_US + 800000));
	EXPECT(setup_is_expiring(&rig.session, NOW_US + 900000));
	EXPECT(rig.session.renewable_at_us > NOW_US + LOGIN_US + 1000000);
	response.session_lifetime_ms = 3000;
	EXPECT_OK(respond_to_login(SASL_PLAIN, response));
	EXPECT_EQ(rig.session.renew_at_us, NOW_US + 1500000);
	response.session_lifetime_ms = INT64_MAX;
	EXPECT_OK(respond_to_login(SASL_PLAIN, response));
	EXPECT(!setup_is_expiring(&rig.session, 1000 * NOW_US));
	response.session_lifetime_ms = 0;
	EXPECT_OK(respond_to_login(SASL_PLAIN, response));
	EXPECT(!setup_is_expiring(&rig.session, INT64_MAX));
	setup_fini(&rig.setup);
}

TEST(a_refusal_names_the_remedy_and_never_the_password)
{
	struct sasl_authenticate_response refusal = { .error_code = KERR_SASL_AUTHENTICATION_FAILED,
						      .error_message = STR("hunter2 is wrong") };
	struct str enabled = STR("GSSAPI\n");
	struct sasl_handshake_response mechanisms = { .error_code = KERR_UNSUPPORTED_SASL_MECHANISM,
						      .mechanisms = &enabled,
						      .n_mechanisms = 1 };

	EXPECT_EQ(respond_to_login(SASL_PLAIN, refusal), ERR_DENIED);
	EXPECT(strstr(rig.why, "password in a.properties") && !strstr(rig.why, "hunter2"));
	EXPECT_EQ(respond_to_login(SASL_SCRAM_256, (struct sasl_authenticate_response){ 0 }),
		  ERR_DENIED);
	EXPECT(strstr(rig.why, "challenge is malformed"));
	begin_setup(SASL_PLAIN, SETUP_SASL);
	EXPECT_EQ(respond_to(API_SASL_HANDSHAKE, &mechanisms), ERR_DENIED);
	EXPECT(strstr(rig.why, "set sasl.mechanism in a.properties to one of GSSAPI\\n"));
	setup_fini(&rig.setup);
}

static void write_response(int fd, int key, int version, int32_t id, const void *response)
{
	struct str frame = encode_response(key, version, id, response);

	ASSERT(write(fd, frame.at, frame.n) == (ssize_t)frame.n);
}

TEST(responses_in_flight_outlast_renewals)
{
	struct metadata_request in = { 0 };
	struct metadata_response out;
	struct kafka_call call = {
		API_METADATA, 4, &metadata_request_schema, &metadata_response_schema, &in, &out
	};
	struct cli cli = { .bufs = bufpool_new(0) };
	struct kafka k = { .cli = &cli };
	int fds[2];

	arena_init(&cli.mem, 1 << 20);
	EXPECT(client_conf_use_text(&cli, "a.properties",
				    STR("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
					"sasl.username=alice\nsasl.password=hunter2\n")));
	ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	k.fd = fds[0];
	for (int32_t id = 1; id <= 3; id++) {
		k.session = (struct setup_session){ .renew_at_us = 1 };
		write_response(fds[1], API_SASL_HANDSHAKE, 1, SETUP_CORRELATION_ID,
			       &(struct sasl_handshake_response){ 0 });
		write_response(fds[1], API_SASL_AUTHENTICATE, 2, SETUP_CORRELATION_ID,
			       &(struct sasl_authenticate_response){ 0 });
		write_response(fds[1], API_METADATA, 4, id,
			       &(struct metadata_response){ .controller_id = id });
		EXPECT_OK(kafka_send(&k, &call, 0));
	}
	for (int32_t id = 1; id <= 3; id++) {
		EXPECT_OK(kafka_receive(&k, &call, 0));
		EXPECT_EQ(out.controller_id, id);
	}
	kafka_close(&k);
	close(fds[1]);
	bufpool_free(cli.bufs);
	arena_fini(&cli.mem);
}
