/* registry_fuzz.c - arbitrary records against a registry with arbitrary responses.  The lines of
 * the input are a value, its id header, a choice of schema, and then the responses. */
#include "common/env/http_client.h"
#include "common/schema/registry.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static struct str responses;

static enum err get_path(struct http_client *http, const char *path, int *status, struct str *body,
			 struct text *why)
{
	(void)http;
	ASSERT(path[0] == '/' && !strpbrk(path, " \r\n#@"));
	if (!str_cut(&responses, '\n', body)) {
		text_printf(why, "down");
		return ERR_UNREACHABLE;
	}
	if (parse_i32(*body, status))
		*status = 200;
	return ERR_OK;
}

static int64_t read_clock(struct http_client *http)
{
	(void)http;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct http_client http = { .get = get_path, .read_clock_ms = read_clock };
	struct str rest = { n ? (const char *)bytes : "", n }, encoded;
	struct schema_field field = { .topic = STR("t") };
	struct schema_choice choice = { .topic = STR("t") };
	struct schema_encoder *encoder = NULL;
	struct schema_registry *registry;
	struct schema_decoded d;
	char space[256];
	struct text t;

	if (!str_cut(&rest, '\n', &field.bytes) || !str_cut(&rest, '\n', &field.id_header) ||
	    !str_cut(&rest, '\n', &choice.name))
		return 0;
	registry = schema_registry_create(&http);
	responses = rest;
	for (int i = 0; i < 2; i++) { /* the second time from the cache */
		schema_registry_decode(registry, &field, &d);
		ASSERT(!d.id[0] || str_null(d.json) == (d.note[0] != '\0'));
	}
	text_init(&t, space, sizeof(space));
	schema_add_readable_text(&t, d.payload);
	ASSERT(t.n <= d.payload.n && (t.cut || str_is_utf8(str_of(space))));
	responses = rest;
	text_init(&t, space, sizeof(space));
	if (schema_encoder_create(&http, &choice, &encoder, &t) ||
	    (d.json.n && schema_encoder_encode(encoder, d.json, &encoded, &t)))
		ASSERT(t.n > 0);
	schema_encoder_destroy(encoder);
	schema_registry_destroy(registry);
	return 0;
}
