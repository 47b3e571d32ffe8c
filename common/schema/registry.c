/* registry.c - the schema ids in records, and the calls of the codecs.
 *
 * An id is the byte 0 and a big-endian number, or the byte 1 and a GUID.  It begins the key or
 * value, or is in a record header.  Protobuf's message indexes follow it in both places. */
#include "common/schema/registry.h"

#include "common/base/endian.h"
#include "common/base/utf8.h"
#include "common/schema/registry_cache.h"

#define ID_BYTES 5
#define GUID_BYTES 17
#define SUBJECT_BYTES 272
#define SCRATCH_BYTES_MAX (64 << 20)
#define RESULT_BYTES_MIN (256 << 10)
#define RESULT_BYTES_MAX (32 << 20)
#define RESULT_GROWTH_MAX 128
#define READABLE_RUN_MIN 3

struct codec_space {
	struct arena scratch;
	struct text result;
	size_t allocated_bytes;
};

struct schema_registry {
	struct schema_cache *cache;
	struct codec_space space;
};

struct schema_encoder {
	struct fetched_schema schema;
	struct arena mem; /* of `message` */
	struct str message;
	struct codec_space space;
};

/* The result's size bounds a codec's time, so a small input gets a small buffer. */
static struct schema_call prepare_call(struct codec_space *s, const struct fetched_schema *schema,
				       size_t input_bytes, struct text *why)
{
	size_t cap = size_min(RESULT_BYTES_MIN + RESULT_GROWTH_MAX * input_bytes, RESULT_BYTES_MAX);

	if (cap > s->allocated_bytes) {
		s->allocated_bytes = size_min(2 * cap, RESULT_BYTES_MAX);
		s->result.at = mem_grow(s->result.at, s->allocated_bytes);
	}
	text_init(&s->result, s->result.at, cap);
	arena_reset(&s->scratch);
	return (struct schema_call){
		.schema = schema->compiled, .scratch = &s->scratch, .out = &s->result, .why = why
	};
}

static void free_space(struct codec_space *s)
{
	arena_fini(&s->scratch);
	mem_free(s->result.at);
}

static struct str name_subject(char out[SUBJECT_BYTES], struct str topic, bool is_key)
{
	struct text t;

	text_init(&t, out, SUBJECT_BYTES);
	text_str(&t, topic);
	text_str(&t, is_key ? STR("-key") : STR("-value"));
	return (struct str){ t.at, t.n };
}

/* ---- decoding -------------------------------------------------------------------------------- */

struct schema_registry *schema_registry_create(struct http_client *http)
{
	struct schema_registry *r = mem_alloc(sizeof(*r));

	r->cache = schema_cache_create(http);
	arena_init(&r->space.scratch, SCRATCH_BYTES_MAX);
	return r;
}

void schema_registry_destroy(struct schema_registry *r)
{
	if (!r)
		return;
	schema_cache_destroy(r->cache);
	free_space(&r->space);
	mem_free(r);
}

/* Ids begin at 1, which also rules out the 64-bit integers below 2^24. */
static bool take_id(struct str *rest, struct schema_address *a, struct text *id)
{
	if (rest->n < ID_BYTES || rest->at[0] != 0 || (int32_t)load_be32(rest->at + 1) <= 0)
		return false;
	a->id = (int32_t)load_be32(rest->at + 1);
	text_printf(id, "%d", a->id);
	*rest = (struct str){ rest->at + ID_BYTES, rest->n - ID_BYTES };
	return true;
}

static bool take_guid(struct str *rest, struct schema_address *a, struct text *id)
{
	const char *at = rest->at;

	if (rest->n < GUID_BYTES || at[0] != 1)
		return false;
	text_printf(id, "%08x-%04x-%04x-%04x-%04x%08x", load_be32(at + 1), load_be16(at + 5),
		    load_be16(at + 7), load_be16(at + 9), load_be16(at + 11), load_be32(at + 13));
	a->guid = id->at;
	*rest = (struct str){ at + GUID_BYTES, rest->n - GUID_BYTES };
	return true;
}

void schema_registry_decode(struct schema_registry *r, const struct schema_field *field,
			    struct schema_decoded *out)
{
	struct str indexes = field->id_header;
	const struct fetched_schema *schema;
	struct schema_address a = { 0 };
	char subject[SUBJECT_BYTES];
	struct schema_call call;
	struct text id, why;

	*out = (struct schema_decoded){ .payload = field->bytes };
	text_init(&id, out->id, sizeof(out->id));
	text_init(&why, out->note, sizeof(out->note));
	if (str_null(field->bytes))
		return;
	if (!take_guid(&indexes, &a, &id) && !take_id(&indexes, &a, &id)) {
		indexes = (struct str){ 0 };
		if (!take_id(&out->payload, &a, &id))
			return;
	}
	if (!r) {
		text_printf(&why, "no schema registry is configured");
		return;
	}
	a.subject = name_subject(subject, field->topic, field->is_key);
	if (!(schema = schema_cache_get(r->cache, &a, &why)))
		return;
	out->type = schema->codec->type;
	call = prepare_call(&r->space, schema, out->payload.n, &why);
	call.message = indexes;
	if (!schema->codec->decode(&call, out->payload))
		out->json = (struct str){ call.out->at, call.out->n };
}

void schema_add_readable_text(struct text *t, struct str payload)
{
	size_t begin = t->n;

	for (size_t at = 0; at < payload.n && !t->cut; at++) {
		size_t from = at, n;
		uint32_t c;

		while (at < payload.n && (n = utf8_decode(payload.at + at, payload.n - at, &c)) &&
		       c >= ' ' && (c < 0x7f || c >= 0xa0))
			at += n;
		if (at - from < READABLE_RUN_MIN)
			continue;
		if (t->n > begin)
			text_str(t, STR(" "));
		text_str(t, (struct str){ payload.at + from, at - from });
	}
}

/* ---- encoding -------------------------------------------------------------------------------- */

/* A subject may have colons of its own, as in :.context:orders-value. */
static void parse_choice(struct str name, struct schema_address *a)
{
	const char *colon = memrchr(name.at, ':', name.n);
	size_t n = colon ? (size_t)(colon - name.at) + 1 : 0;
	struct str last = { name.at + n, name.n - n };
	int32_t number = -1;

	if (!str_eq(last, STR("latest")) && (parse_i32(last, &number) || number <= 0)) {
		a->subject = name;
	} else if (colon) {
		a->subject = (struct str){ name.at, n - 1 };
		a->version = number;
	} else {
		a->id = i32_max(number, 0);
	}
}

enum err schema_encoder_create(struct http_client *http, const struct schema_choice *choice,
			       struct schema_encoder **out, struct text *why)
{
	struct schema_encoder *encoder = mem_alloc(sizeof(*encoder));
	struct schema_address a = { .version = -1 };
	char subject[SUBJECT_BYTES];
	enum err e;

	arena_init(&encoder->space.scratch, SCRATCH_BYTES_MAX);
	arena_init(&encoder->mem, SIZE_MAX / 2);
	encoder->message = arena_str(&encoder->mem, choice->message);
	a.subject = name_subject(subject, choice->topic, choice->is_key);
	parse_choice(choice->name, &a);
	e = schema_fetch(http, &a, &encoder->schema, why);
	if (e == ERR_NOT_FOUND && !a.id && !encoder->schema.codec) {
		text_printf(why, " under the subject ");
		text_shown(why, a.subject);
	} else if (!e && choice->message.n && encoder->schema.codec != &protobuf_codec) {
		text_printf(why, "only Protobuf schemas have messages, and this one is %s",
			    encoder->schema.codec->type);
		e = ERR_INVALID;
	}
	if (e)
		schema_encoder_destroy(encoder);
	else
		*out = encoder;
	return e;
}

void schema_encoder_destroy(struct schema_encoder *encoder)
{
	if (!encoder)
		return;
	arena_fini(&encoder->schema.mem);
	arena_fini(&encoder->mem);
	free_space(&encoder->space);
	mem_free(encoder);
}

enum err schema_encoder_encode(struct schema_encoder *encoder, struct str json, struct str *out,
			       struct text *why)
{
	struct schema_call call = prepare_call(&encoder->space, &encoder->schema, json.n, why);
	char id[ID_BYTES] = { 0 };
	enum err e;

	store_be32(id + 1, (uint32_t)encoder->schema.id);
	text_str(call.out, (struct str){ id, sizeof(id) });
	call.message = encoder->message;
	e = encoder->schema.codec->encode(&call, json);
	*out = (struct str){ call.out->at, call.out->n };
	return e;
}
