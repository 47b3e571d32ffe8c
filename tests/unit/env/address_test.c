#include "common/env/address.h"

#include "tests/lib/test.h"

static const char *wrong(const char *text)
{
	struct peer_addr at;
	const char *why = address_parse(str_of(text), &at);

	return why ? why : "";
}

TEST(addresses)
{
	static const struct {
		const char *text, *host;
		int32_t port;
	} rows[] = { { "a.example:9092", "a.example", 9092 },
		     { ":9092", "", 9092 },
		     { "[::1]:1", "::1", 1 },
		     { "::1:1", "::1", 1 },
		     { "[fe80::1%eth0]:0", "fe80::1%eth0", 0 },
		     { "my_host-1:65535", "my_host-1", 65535 } };

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct peer_addr at;

		EXPECT(address_parse(str_of(rows[i].text), &at) == NULL);
		EXPECT_Z(at.host, rows[i].host);
		EXPECT_EQ(at.port, rows[i].port);
	}
}

TEST(each_mistake_has_its_reason)
{
	EXPECT_Z(wrong("localhost"), "has no port: write host:port");
	EXPECT_Z(wrong("localhost:"), "does not end in a port: write host:port");
	EXPECT_Z(wrong("localhost:9092/"), "does not end in a port: write host:port");
	EXPECT_Z(wrong("localhost:90921"), "has a port that is not between 0 and 65535");
	EXPECT_Z(wrong("localhost:99999999999"), "has a port that is not between 0 and 65535");
	EXPECT_Z(wrong("http://a:1"),
		 "has a scheme or a list before its port: write one host:port");
	EXPECT_Z(wrong("a b:1"), "has no host name or address before its port");
	EXPECT(strstr(wrong("${HOST}:1"), "placeholder"));
	EXPECT(strstr(wrong("<public-ip>:1"), "placeholder"));
	EXPECT(strstr(wrong("your.host.name:9092"), "placeholder"));
}

TEST(names_of_listeners_mean_the_same_in_any_case)
{
	struct str map = STR("inside:plaintext, Outside:SASL_SSL,broken"), name;
	struct peer_addr at;

	EXPECT(!address_parse_listener(STR("plaintext://:9092"), &name, &at));
	EXPECT_STR(name, "plaintext");
	EXPECT(address_parse_listener(STR("://:9092"), &name, &at) != NULL);
	EXPECT(address_parse_listener(STR("localhost:9092"), &name, &at) != NULL);
	EXPECT(address_names(STR("A, controller"), STR("CONTROLLER")));
	EXPECT(!address_refuse_protocol(address_protocol(map, STR("INSIDE"))));
	EXPECT(!address_refuse_protocol(address_protocol(map, STR("OUTSIDE"))));
	EXPECT(strstr(address_refuse_protocol(address_protocol(map, STR("broken"))),
		      "protocol.map"));
}

TEST(a_url_says_whom_to_dial_and_what_to_ask)
{
	static const char *const wrong[] = { "",
					     "ftp://a/",
					     "https://",
					     "https://:1/",
					     "https://a:0",
					     "https://u:p@a/",
					     "http://a/b c",
					     "http://a/\r\nX:" };

	EXPECT(!address_check_web(STR("https://example.org/a/b?c=d")));
	EXPECT(!address_check_web(STR("http://[::1]")));
	EXPECT(!address_check_web(STR("http://[::1]:81/")));
	for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
		EXPECT(address_check_web(str_of(wrong[i])) != NULL);
	EXPECT(str_eq(address_file(STR("file:///a")), STR("/a")));
	EXPECT(str_null(address_file(STR("file://a"))));
}
