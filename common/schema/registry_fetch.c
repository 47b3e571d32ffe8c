/* registry_fetch.c - see registry_fetch.h. */
#include "common/schema/registry_fetch.h"

#include "common/base/json_read.h"

#define REFERENCES_MAX 200
#define FETCH_MS_MAX 15000 /* no request begins later */
#define RESPONSES_BYTES_MAX (16 << 20)
#define RESPONSE_VALUES_MAX 20000
#define COMPILED_BYTES_MAX (32 << 20)
#define SUBJECT_BYTES_MAX 1024

struct schema_fetch {
	struct http_client *http;
	struct fetched_schema *out;
	struct text *why;
	struct arena mem; /* paths and responses */
	int64_t deadline_ms;
	int status;      /* of the last response */
	struct str body; /* the same */
	bool wants_serialized;
	struct str begun[REFERENCES_MAX]; /* the names of the references, complete or not */
	struct schema_source sources[REFERENCES_MAX + 1];
	int n_begun, n_sources;
};

static enum err fail_malformed(struct schema_fetch *f)
{
	text_printf(f->why, "the response is not that of a schema registry; check its URL");
	return ERR_CORRUPT;
}

static enum err fail_status(struct schema_fetch *f)
{
	bool is_busy = f->status == 429 || f->status > 501;

	f->out->is_outage = is_busy || f->status == 401;
	if (f->status == 404) {
		text_printf(f->why, "the registry has no such schema");
		return ERR_NOT_FOUND;
	}
	text_printf(f->why, "the registry responds with status %d", f->status);
	if (f->status == 401 || f->status == 403) {
		text_printf(f->why, "; check the credentials and their rights");
		return ERR_DENIED;
	}
	if (f->status / 100 == 3)
		text_printf(f->why, "; redirects are not followed, so use the final URL");
	return is_busy ? ERR_UNREACHABLE : ERR_IO;
}

static const char *escape_subject(struct schema_fetch *f, struct str subject)
{
	size_t cap = 3 * subject.n + 1;
	struct text t;

	text_init(&t, arena_must(&f->mem, cap), cap);
	for (size_t i = 0; i < subject.n; i++) {
		unsigned c = (uint8_t)subject.at[i];
		bool is_plain =
			(c | 0x20) - 'a' < 26 || c - '0' < 10 || c == '-' || c == '_' || c == '.';

		text_printf(&t, is_plain ? "%c" : "%%%02X", c);
	}
	return t.at;
}

/* Records and references outlast the soft deletion of a version. */
static struct str format_path(struct schema_fetch *f, const struct schema_address *a)
{
	const char *subject = escape_subject(f, a->subject);

	if (a->guid)
		return arena_printf(&f->mem, "/schemas/guids/%s", a->guid);
	if (a->id)
		return arena_printf(&f->mem, "/schemas/ids/%d%s%s", a->id,
				    *subject ? "?subject=" : "", subject);
	if (a->version < 0)
		return arena_printf(&f->mem, "/subjects/%s/versions/latest", subject);
	return arena_printf(&f->mem, "/subjects/%s/versions/%d%s", subject, a->version,
			    f->n_begun ? "?deleted=true" : "");
}

static enum err send_request(struct schema_fetch *f, const struct schema_address *a)
{
	struct str path = format_path(f, a);
	enum err e;

	if (f->wants_serialized)
		path = arena_printf(&f->mem, "%s%cformat=serialized", path.at,
				    strchr(path.at, '?') ? '&' : '?');
	if (f->http->read_clock_ms(f->http) > f->deadline_ms) {
		text_printf(f->why, "the registry needs more than %d s for the schema",
			    FETCH_MS_MAX / 1000);
		e = ERR_TIMEOUT;
	} else {
		e = f->http->get(f->http, path.at, &f->status, &f->body, f->why);
	}
	f->out->is_outage = e && e != ERR_LIMIT;
	return f->out->is_outage ? ERR_UNREACHABLE : e;
}

static struct str get_text(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_TEXT ? v->text : (struct str){ 0 };
}

/* 0 if there is none. */
static int32_t get_number(const struct json_value *object, const char *key)
{
	const struct json_value *v = json_member(object, key);

	return v && v->kind == JSON_INT && v->number == (int32_t)v->number ? (int32_t)v->number : 0;
}

static enum err parse_response(struct schema_fetch *f, struct json_value **out)
{
	size_t at;

	if (f->status != 200)
		return fail_status(f);
	if (f->mem.used_bytes + f->body.n > RESPONSES_BYTES_MAX) {
		text_printf(f->why, "the schema and its references exceed %d MiB",
			    RESPONSES_BYTES_MAX >> 20);
		return ERR_LIMIT;
	}
	if (json_read_data(&f->mem, f->body, RESPONSE_VALUES_MAX, out, &at) ||
	    str_null(get_text(*out, "schema")))
		return fail_malformed(f);
	return ERR_OK;
}

static enum err add_source(struct schema_fetch *, struct str name, const struct json_value *);

/* A name that several schemas refer to is fetched once. */
static enum err add_reference(struct schema_fetch *f, const struct json_value *reference)
{
	struct schema_address a = { .subject = get_text(reference, "subject"),
				    .version = get_number(reference, "version") };
	struct str name = get_text(reference, "name");
	struct json_value *response = NULL;
	enum err e;

	if (!name.n || !a.subject.n || a.subject.n > SUBJECT_BYTES_MAX || !a.version)
		return fail_malformed(f);
	for (int i = 0; i < f->n_sources; i++)
		if (str_eq(f->sources[i].name, name))
			return ERR_OK;
	for (int i = 0; i < f->n_begun; i++)
		if (str_eq(f->begun[i], name)) {
			text_printf(f->why, "the schema's references form a cycle through ");
			text_shown(f->why, name);
			return ERR_INVALID;
		}
	if (f->n_begun == REFERENCES_MAX) {
		text_printf(f->why, "the schema has more than %d references", REFERENCES_MAX);
		return ERR_LIMIT;
	}
	f->begun[f->n_begun++] = name;
	if (!(e = send_request(f, &a)) && !(e = parse_response(f, &response)))
		return add_source(f, name, response);
	text_printf(f->why, " (in the reference to ");
	text_shown(f->why, a.subject);
	text_printf(f->why, ", version %d)", a.version);
	return e;
}

static enum err add_source(struct schema_fetch *f, struct str name,
			   const struct json_value *response)
{
	const struct json_value *list = json_member(response, "references");
	enum err e = ERR_OK;

	for (const struct json_value *r = list ? list->first : NULL; r && !e; r = r->next)
		e = add_reference(f, r);
	if (!e)
		f->sources[f->n_sources++] =
			(struct schema_source){ name, get_text(response, "schema") };
	return e;
}

static enum err choose_codec(struct schema_fetch *f, struct str type)
{
	static const struct schema_codec *const codecs[] = { &avro_codec, &protobuf_codec,
							     &json_schema_codec };

	for (size_t i = 0; i < ARRAY_LEN(codecs); i++)
		if (str_eq(type.n ? type : STR("AVRO"), str_of(codecs[i]->type))) {
			f->out->codec = codecs[i];
			return ERR_OK;
		}
	text_printf(f->why, "the schema's type is not AVRO, PROTOBUF or JSON, but ");
	text_shown(f->why, type);
	return ERR_UNSUPPORTED;
}

static enum err fetch_sources(struct schema_fetch *f, struct schema_address a)
{
	struct json_value *root = NULL;
	enum err e;

	f->n_begun = f->n_sources = 0;
	e = send_request(f, &a);
	if (!e && a.id && (f->status == 403 || f->status == 404)) {
		a.subject.n = 0; /* the subject need not be named after the topic */
		e = send_request(f, &a);
	}
	if (e || (e = parse_response(f, &root)) ||
	    (e = choose_codec(f, get_text(root, "schemaType"))))
		return e;
	f->out->id = a.id ? a.id : get_number(root, "id");
	return a.guid || f->out->id > 0 ? add_source(f, STR(""), root) : fail_malformed(f);
}

static bool compile_sources(struct schema_fetch *f)
{
	struct fetched_schema *out = f->out;

	arena_reset(&out->mem);
	return !out->codec->compile(&out->mem, f->sources, f->n_sources, &out->compiled, f->why);
}

/* Lets the registry parse a .proto text that we cannot.  The text comes first because Karapace's
 * descriptors lack maps and field options.  After a failure, `why` keeps the text's error. */
static bool retry_serialized(struct schema_fetch *f, const struct schema_address *a)
{
	struct text *ignored = arena_must(&f->mem, sizeof(*ignored));

	text_init(ignored, arena_must(&f->mem, 1), 1);
	f->why = ignored;
	f->wants_serialized = true;
	return f->out->codec == &protobuf_codec && !fetch_sources(f, *a) && compile_sources(f);
}

enum err schema_fetch(struct http_client *http, const struct schema_address *a,
		      struct fetched_schema *out, struct text *why)
{
	struct schema_fetch f = { .http = http, .out = out, .why = why };
	enum err e;

	*out = (struct fetched_schema){ 0 };
	arena_init(&out->mem, COMPILED_BYTES_MAX);
	arena_init(&f.mem, SIZE_MAX / 2); /* parse_response bounds it */
	f.deadline_ms = http->read_clock_ms(http) + FETCH_MS_MAX;
	e = fetch_sources(&f, *a);
	if (!e && !compile_sources(&f) && !retry_serialized(&f, a))
		e = ERR_INVALID;
	arena_fini(&f.mem);
	return e;
}
