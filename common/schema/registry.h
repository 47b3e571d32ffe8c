/* registry.h - decodes and encodes records with the schemas of a registry that has Confluent's API.
 *
 * Calls block, so they never run on a shard.  One thread at a time uses a registry.  Schemas and
 * failed lookups are cached in bounded memory; an unreachable registry is retried after a pause,
 * not for each record. */
#pragma once
#include "common/base/text.h"

#define SCHEMAS_TOPIC "_schemas" /* where registries keep their data by default */

struct http_client;
struct schema_registry;

/* The client must outlive the registry. */
struct schema_registry *schema_registry_create(struct http_client *);
void schema_registry_destroy(struct schema_registry *);

/* A record's key or value. */
struct schema_field {
	struct str topic;
	bool is_key;
	struct str bytes;
	struct str id_header; /* the value of __key_schema_id or __value_schema_id, or null */
};

#define SCHEMA_NOTE_BYTES 320
struct schema_decoded {
	char id[40];                  /* a number or a GUID; empty if the field names no schema */
	const char *type;             /* AVRO, PROTOBUF or JSON; NULL if unknown */
	struct str json;              /* null if not decoded; valid until the next call */
	struct str payload;           /* the field without its schema id */
	char note[SCHEMA_NOTE_BYTES]; /* why a field with an id was not decoded */
};

/* With a NULL registry it only finds the id and the payload, and does not block. */
void schema_registry_decode(struct schema_registry *, const struct schema_field *,
			    struct schema_decoded *);

/* Appends the runs of printable text in a payload, separated by spaces. */
void schema_add_readable_text(struct text *, struct str payload);

/* Encodes JSON with one schema.  It uses the client only while it is created. */
struct schema_encoder;
struct schema_choice {
	struct str topic;
	bool is_key;
	struct str name;    /* an id, SUBJECT, SUBJECT:VERSION, or "latest" for the topic */
	struct str message; /* Protobuf: the message's name, or null for the first one */
};
/* ERR_NOT_FOUND, ERR_DENIED and ERR_UNREACHABLE are about the registry. */
must_check enum err schema_encoder_create(struct http_client *, const struct schema_choice *,
					  struct schema_encoder **out, struct text *why);
void schema_encoder_destroy(struct schema_encoder *); /* NULL is fine */
/* The result begins with the schema id, and is valid until the next call. */
must_check enum err schema_encoder_encode(struct schema_encoder *, struct str json, struct str *out,
					  struct text *why);
