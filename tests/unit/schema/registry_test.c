/* registry_test.c - ids, references and caches, against a scripted registry with its own clock. */
#include "common/base/endian.h"
#include "common/env/http_client.h"
#include "common/schema/registry.h"
#include "tests/lib/test.h"

#include <stdio.h>

#define INT_SCHEMA "{\"schema\":\"\\\"int\\\"\"}"
#define PROTO(text) "{\"schemaType\":\"PROTOBUF\",\"schema\":\"" text "\"}"
#define REFERENCE(name) "{\"name\":\"" name "\",\"subject\":\"" name "\",\"version\":1}"
#define REFERRING(list) "{\"schemaType\":\"JSON\",\"schema\":\"{}\",\"references\":[" list "]}"

struct route {
	const char *prefix, *body;
};

static struct {
	struct http_client http;
	struct schema_registry *registry;
	const struct route *routes; /* NULL: each schema refers to a new one */
	int64_t now_ms, delay_ms;
	int n_requests;
	bool is_down;
	char body[256];
	struct schema_decoded last;
} fake;

static enum err get_path(struct http_client *http, const char *path, int *status, struct str *body,
			 struct text *why)
{
	const struct route *route = fake.routes;

	(void)http;
	fake.n_requests++;
	fake.now_ms += fake.delay_ms;
	if (fake.is_down) {
		text_printf(why, "down");
		return ERR_TIMEOUT;
	}
	snprintf(fake.body, sizeof(fake.body), REFERRING(REFERENCE("r%d")), fake.n_requests,
		 fake.n_requests);
	while (route && route->prefix && !str_has_prefix(str_of(path), str_of(route->prefix)))
		route++;
	*body = str_of(route ? route->body : fake.body);
	*status = body->n ? 200 : 404;
	return ERR_OK;
}

static int64_t read_clock(struct http_client *http)
{
	(void)http;
	return fake.now_ms;
}

static void start_registry(const struct route *routes)
{
	schema_registry_destroy(fake.registry);
	memset(&fake, 0, sizeof(fake));
	fake.http = (struct http_client){ .get = get_path, .read_clock_ms = read_clock };
	fake.registry = schema_registry_create(&fake.http);
	fake.routes = routes;
}

/* Returns the JSON or the note.  The payload is 25 in Avro, and 2 in JSON. */
static struct str decode_id(uint32_t id, bool is_key)
{
	static char bytes[6] = { [5] = '2' };
	struct schema_field field = { .topic = STR("t"), .is_key = is_key, .bytes = { bytes, 6 } };

	store_be32(bytes + 1, id);
	schema_registry_decode(fake.registry, &field, &fake.last);
	return str_null(fake.last.json) ? str_of(fake.last.note) : fake.last.json;
}

TEST(ids_are_found_in_prefixes_and_headers)
{
	const struct {
		struct str bytes, header;
		const char *id;
		size_t payload_bytes;
	} cases[] = {
		{ STR("\0\0\0\1\2x"), { 0 }, "258", 1 },
		{ STR("\0\0\0\0\2"), STR("junk"), "2", 0 },
		{ STR("\0\0\0\0\2x"), STR("\1abcdefghijklmnop"),
		  "61626364-6566-6768-696a-6b6c6d6e6f70", 6 },
		{ STR(""), STR("\0\0\0\0\7"), "7", 0 },
		{ { 0 }, STR("\0\0\0\0\7"), "", 0 },
		{ STR("\0\0\0\7"), { 0 }, "", 4 },
		{ STR("\0\0\0\0\0\0\0\7"), { 0 }, "", 8 },
		{ STR("\0\xff\0\0\1"), { 0 }, "", 5 },
	};
	struct schema_decoded d;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		schema_registry_decode(NULL,
				       &(struct schema_field){ .bytes = cases[i].bytes,
							       .id_header = cases[i].header },
				       &d);
		EXPECT_Z(d.id, cases[i].id);
		EXPECT_EQ(d.payload.n, cases[i].payload_bytes);
	}
}

TEST(readable_text_has_no_controls_and_no_short_runs)
{
	char bytes[64];
	struct text t;

	text_init(&t, bytes, sizeof(bytes));
	schema_add_readable_text(&t, STR("\6tea\2x\xffK\xc3\xb6ln\x1b\xc2\x9bsee"));
	EXPECT_Z(bytes, "tea K\xc3\xb6ln see");
}

TEST(schemas_are_cached_up_to_a_limit)
{
	start_registry((struct route[]){ { "/schemas/ids/", INT_SCHEMA }, { 0 } });
	for (uint32_t i = 0; i < 1000; i++)
		EXPECT_STR(decode_id(1 + i % 100, false), "25");
	EXPECT_EQ(fake.n_requests, 100);
	for (uint32_t id = 101; id <= 5000; id++)
		EXPECT_STR(decode_id(id, false), "25");
	EXPECT_STR(decode_id(1, false), "25");
	EXPECT_EQ(fake.n_requests, 5001);
}

TEST(integer_keys_cause_few_lookups_and_do_not_hold_up_values)
{
	for (int delay_ms = 0; delay_ms <= 2000; delay_ms += 1000) {
		start_registry((struct route[]){ { "/schemas/ids/1?", INT_SCHEMA }, { 0 } });
		fake.delay_ms = delay_ms;
		for (uint32_t id = 2; id < 10000; id++)
			decode_id(id, true);
		EXPECT(fake.n_requests <= 40);
		EXPECT_STR(decode_id(1, false), "25");
		fake.now_ms += 60000;
		EXPECT_STR(decode_id(1, true), "25");
	}
}

TEST(an_unknown_id_is_retried_later_and_without_its_subject)
{
	struct route routes[] = { { "/schemas/ids/1?", NULL }, { "/schemas/ids/1", NULL }, { 0 } };

	start_registry(routes);
	EXPECT_STR(decode_id(1, false), "the registry has no such schema");
	routes[1].body = INT_SCHEMA;
	EXPECT_STR(decode_id(1, false), "the registry has no such schema");
	fake.now_ms += 30000;
	EXPECT_STR(decode_id(1, false), "25");
}

TEST(an_outage_pauses_lookups_but_not_cached_schemas)
{
	start_registry((struct route[]){ { "/", INT_SCHEMA }, { 0 } });
	EXPECT_STR(decode_id(1, false), "25");
	fake.is_down = true;
	for (uint32_t id = 2; id < 600; id++, fake.now_ms += 100)
		EXPECT_STR(decode_id(id, false), "down");
	EXPECT_EQ(fake.n_requests, 1 + 5); /* after 0, 2, 6, 14 and 30 s */
	EXPECT_STR(decode_id(1, false), "25");
	fake.is_down = false;
	fake.now_ms += 60000;
	EXPECT_STR(decode_id(2, false), "25");
}

TEST(references_are_fetched_once_and_bounded)
{
	start_registry((struct route[]){
		{ "/schemas/ids/1", REFERRING(REFERENCE("a") "," REFERENCE("b/?")) },
		{ "/subjects/a/versions/1?deleted=true", REFERRING(REFERENCE("b/?")) },
		{ "/subjects/b%2F%3F/", REFERRING("") },
		{ "/schemas/ids/2", REFERRING(REFERENCE("c")) },
		{ "/subjects/c/", REFERRING(REFERENCE("c")) },
		{ "/schemas/ids/3", REFERRING(REFERENCE("d")) },
		{ "/schemas/ids/4", "<html>" },
		{ 0 } });
	EXPECT_STR(decode_id(1, false), "2");
	EXPECT_EQ(fake.n_requests, 3);
	EXPECT_STR(decode_id(2, false), "the schema's references form a cycle through c");
	EXPECT(str_contains(decode_id(3, false), STR("reference to d, version 1")));
	EXPECT(str_contains(decode_id(4, false), STR("not that of a schema registry")));
	start_registry(NULL);
	EXPECT_STR(decode_id(1, false), "the schema has more than 200 references");
	fake.delay_ms = 1000;
	EXPECT(str_contains(decode_id(2, false), STR("more than 15 s")));
}

TEST(protobuf_is_read_as_text_or_else_serialized)
{
	struct schema_field field = { .topic = STR("t"), .bytes = STR("\0\0\0\0\1\0\x08\x07") };
	struct route routes[] = {
		/* message M { optional int32 s = 1; } */
		{ "/schemas/ids/1?subject=t-value&format=serialized",
		  PROTO("CgFmIg4KAU0SCQoBcxgBIAEoBQ==") },
		{ "/", PROTO("message M { optional int32 t = 1; }") },
		{ 0 },
	};

	for (int i = 0; i < 2; i++) {
		start_registry(routes);
		schema_registry_decode(fake.registry, &field, &fake.last);
		EXPECT_STR(fake.last.json, i ? "{\"s\":7}" : "{\"t\":7}");
		routes[1].body = PROTO("message M { new syntax }");
	}
	routes[0].body = PROTO("CgFmIg4K");
	start_registry(routes);
	EXPECT(str_contains(decode_id(1, false), STR("line 1")));
}
