/* A web server's answer, as it comes byte by byte. */
#include "common/wire/http_reply.h"
#include "tests/lib/test.h"

#define OK "HTTP/1.1 200 OK\r\n"
#define CHUNKED OK "transfer-encoding: Chunked\r\n\r\n"

TEST(a_reply_is_whole_with_its_last_byte_and_no_sooner)
{
	char all[][128] = { OK "Content-Length: 12\r\n\r\n{\"keys\":\r\n1}",
			    CHUNKED "A;x=y\r\n{\"keys\":\r\n\r\n2\r\n1}\r\n0\r\n" };
	struct http_reply r;

	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		for (size_t n = 0; n < strlen(all[i]); n++) {
			EXPECT(!http_reply_read(all[i], n, false, &r) && r.status == 0);
			EXPECT(http_reply_read(all[i], n, true, &r) != NULL);
		}
		EXPECT(!http_reply_read(all[i], strlen(all[i]), false, &r) && r.status == 200);
		EXPECT(str_eq(r.body, STR("{\"keys\":\r\n1}")));
	}
}

TEST(without_a_length_it_ends_with_its_connection)
{
	char text[] = "HTTP/1.0 404\n\ngone";
	struct http_reply r;

	EXPECT(!http_reply_read(text, strlen(text), false, &r) && r.status == 0);
	EXPECT(!http_reply_read(text, strlen(text), true, &r) && r.status == 404);
	EXPECT(str_eq(r.body, STR("gone")));
}

TEST(nonsense_is_refused_at_once)
{
	char all[][128] = {
		"SSH-2.0-x\r\n", OK "Content-Length: -1\r\n",     OK "no colon\r\n",
		CHUNKED "\r\n",  CHUNKED "fffffffffffffffff\r\n", CHUNKED "1\r\nab\r\n"
	};
	struct http_reply r;

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		EXPECT(http_reply_read(all[i], strlen(all[i]), false, &r) != NULL);
}
