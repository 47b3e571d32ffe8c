/* addr_test.c - the spellings of an address on the command line. */
#include "controller/cli/client/sock.h"
#include "tests/lib/test.h"

TEST(an_address_may_have_a_listener_name_and_lack_a_port)
{
	static const struct {
		const char *text, *host;
		int32_t port;
	} cases[] = {
		{ "kafka_1.example.:19092", "kafka_1.example.", 19092 },
		{ " host ", "host", 9092 },
		{ "host:+080", "host", 80 },
		{ "[::1]:1", "::1", 1 },
		{ "[fe80::1%eth0]", "fe80::1%eth0", 9092 },
		{ "::1:9094", "::1", 9094 },
		{ "SASL_SSL://host:65535", "host", 65535 },
		{ "PLAINTEXT://host", "host", 9092 },
		{ "SSL://[::1]", "::1", 9092 },
	};
	static const char *const wrong[] = {
		"",        ":9092",  "[]",        "host:", "host:0",    "host:65536", "host:http",
		"host:1/", "SSL://", "://host:1", "a b:1", "${HOST}:1", "host:1]"
	};
	struct cli cli = { 0 };
	struct addr at;

	arena_init(&cli.mem, 1 << 20);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		EXPECT(addr_parse(&cli, str_of(cases[i].text), 9092, &at));
		EXPECT_Z(at.host, cases[i].host);
		EXPECT_EQ(at.port, cases[i].port);
	}
	for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
		EXPECT(!addr_parse(&cli, str_of(wrong[i]), 9092, &at));
	arena_fini(&cli.mem);
}
