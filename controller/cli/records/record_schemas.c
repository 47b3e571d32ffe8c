/* record_schemas.c - see record_schemas.h. */
#include "controller/cli/records/record_schemas.h"

#include "controller/cli/records/registry_conf.h"

#include <inttypes.h>
#include <stdio.h>

static const struct {
	const char *field, *id_header, *schema_flag, *message_flag;
} names[RECORD_FIELDS] = {
	[RECORD_KEY] = { "key", "__key_schema_id", "key-schema", "key-message" },
	[RECORD_VALUE] = { "value", "__value_schema_id", "value-schema", "value-message" },
};

/* ---- decoding -------------------------------------------------------------------------------- */

int record_decoder_open(struct record_decoder *d, struct cli *cli)
{
	int code = registry_conf_open_client(cli, &d->http);

	if (d->http)
		d->registry = schema_registry_create(d->http);
	return code;
}

static struct str find_last_header(const struct topic_record *r, const char *name)
{
	for (size_t i = r->n_headers; i > 0; i--)
		if (str_eq(r->headers[i - 1].key, str_of(name)))
			return r->headers[i - 1].value;
	return (struct str){ 0 };
}

/* The text is a copy, because decoding the value overwrites the key's JSON. */
static void decode_field(struct record_decoder *d, const struct topic_record *r, int which)
{
	struct schema_field field = { .topic = r->topic,
				      .is_key = which == RECORD_KEY,
				      .bytes = which == RECORD_KEY ? r->key : r->value,
				      .id_header = find_last_header(r, names[which].id_header) };
	struct decoded_field *out = &d->fields[which];
	struct text text;
	size_t cap;

	schema_registry_decode(d->registry, &field, &out->schema);
	out->text = (struct str){ 0 };
	if (!out->schema.id[0])
		return;
	out->is_json = !str_null(out->schema.json);
	cap = size_max(out->schema.json.n, out->schema.payload.n) + 1;
	text_init(&text, byte_buffer_reserve(&d->texts[which], cap), cap);
	if (out->is_json)
		text_str(&text, out->schema.json);
	else
		schema_add_readable_text(&text, out->schema.payload);
	out->text = (struct str){ text.at, text.n };
	if (!out->is_json && d->n_failures++ == 0)
		memcpy(d->first_note, out->schema.note, sizeof(d->first_note));
}

void record_decoder_decode(struct record_decoder *d, struct topic_record *r)
{
	for (int i = 0; i < RECORD_FIELDS; i++)
		if (d->is_wanted[i])
			decode_field(d, r, i);
	r->decoded = d->fields;
}

void record_decoder_close(struct record_decoder *d)
{
	if (d->n_failures)
		fprintf(stderr, "warning: %" PRId64 " %s not decoded%s%s\n", d->n_failures,
			d->n_failures == 1 ? "key or value was" : "keys or values were",
			d->registry ? "; the first: " : ": ",
			d->registry ? d->first_note : REGISTRY_CONF_ADVICE);
	schema_registry_destroy(d->registry);
	if (d->http)
		d->http->destroy(d->http);
	for (int i = 0; i < RECORD_FIELDS; i++)
		byte_buffer_fini(&d->texts[i]);
}

/* ---- encoding -------------------------------------------------------------------------------- */

static enum cli_exit choose_exit_code(enum err e)
{
	if (e == ERR_NOT_FOUND)
		return CLI_MISSING;
	if (e == ERR_DENIED)
		return CLI_DENIED;
	return e == ERR_UNREACHABLE ? CLI_UNREACHABLE : CLI_FAILED;
}

static int open_field(struct record_encoder *encoder, struct cli *cli, struct http_client *http,
		      const char *topic, int which)
{
	const char *flag = names[which].schema_flag;
	struct schema_choice choice = { .topic = str_of(topic),
					.is_key = which == RECORD_KEY,
					.name = str_of(cli_flag(cli, flag)),
					.message =
						str_of(cli_flag(cli, names[which].message_flag)) };
	struct text why;
	enum err e;

	if (str_null(choice.name))
		return str_null(choice.message) ? CLI_OK
						: cli_fail(cli, CLI_USAGE, "--%s needs --%s",
							   names[which].message_flag, flag);
	if (!choice.name.n)
		return cli_fail(cli, CLI_USAGE, "--%s must not be empty", flag);
	if (!http)
		return cli_fail(cli, CLI_USAGE, "--%s needs a registry: " REGISTRY_CONF_ADVICE,
				flag);
	text_init(&why, encoder->problem, sizeof(encoder->problem));
	e = schema_encoder_create(http, &choice, &encoder->fields[which], &why);
	return e ? cli_fail(cli, choose_exit_code(e), "--%s %s: %s", flag, choice.name.at, why.at)
		 : CLI_OK;
}

int record_encoder_open(struct record_encoder *encoder, struct cli *cli, const char *topic)
{
	struct http_client *http = NULL;
	int code = CLI_OK;

	if (cli_switch(cli, "key-schema") || cli_switch(cli, "value-schema"))
		code = registry_conf_open_client(cli, &http);
	else if (cli_switch(cli, "schema-registry"))
		code = cli_fail(cli, CLI_USAGE,
				"--schema-registry needs a schema to encode with, such as "
				"--value-schema latest");
	for (int i = 0; i < RECORD_FIELDS && !code; i++)
		code = open_field(encoder, cli, http, topic, i);
	if (http)
		http->destroy(http);
	return code;
}

static void remove_header(struct record_headers *space, struct topic_record *r, const char *name)
{
	struct topic_record_header *kept = record_headers_reserve(space, r->n_headers);
	size_t n = 0;

	for (size_t i = 0; i < r->n_headers; i++)
		if (!str_eq(r->headers[i].key, str_of(name)))
			kept[n++] = r->headers[i];
	r->headers = kept;
	r->n_headers = n;
}

const char *record_encoder_encode(struct record_encoder *encoder, struct topic_record *r)
{
	for (int i = 0; i < RECORD_FIELDS; i++) {
		struct str *bytes = i == RECORD_KEY ? &r->key : &r->value;
		struct text why;

		if (!encoder->fields[i] || str_null(*bytes))
			continue;
		text_init(&why, encoder->problem, sizeof(encoder->problem));
		text_printf(&why, "cannot encode the %s: ", names[i].field);
		text_init(&why, why.at + why.n, why.cap - why.n); /* codecs expect an empty text */
		if (schema_encoder_encode(encoder->fields[i], *bytes, bytes, &why))
			return encoder->problem;
		/* Readers would prefer the old id in a copied header to the new prefix. */
		remove_header(&encoder->headers, r, names[i].id_header);
	}
	return NULL;
}

void record_encoder_close(struct record_encoder *encoder)
{
	for (int i = 0; i < RECORD_FIELDS; i++)
		schema_encoder_destroy(encoder->fields[i]);
	mem_free(encoder->headers.v);
}
