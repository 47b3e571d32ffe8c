/* record_schemas.h - decodes the records of `weir topics consume`, and encodes those of `produce`.
 *
 * The open functions follow the first connection, and return an exit code.  Zeroed structs may be
 * closed. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/records/byte_buffer.h"
#include "controller/cli/records/topic_record.h"

struct record_decoder {
	struct http_client *http;
	struct schema_registry *registry; /* NULL: none is configured */
	bool is_wanted[RECORD_FIELDS];
	struct decoded_field fields[RECORD_FIELDS];
	struct byte_buffer texts[RECORD_FIELDS];
	int64_t n_failures;
	char first_note[SCHEMA_NOTE_BYTES]; /* a search may print none of those records */
};

must_check int record_decoder_open(struct record_decoder *, struct cli *);
/* Sets the record's `decoded`, which is valid until the next call. */
void record_decoder_decode(struct record_decoder *, struct topic_record *);
void record_decoder_close(struct record_decoder *); /* warns if anything was not decoded */

struct record_encoder {
	struct schema_encoder *fields[RECORD_FIELDS]; /* NULL: that field is sent as it is */
	struct record_headers headers;
	char problem[SCHEMA_NOTE_BYTES];
};

must_check int record_encoder_open(struct record_encoder *, struct cli *, const char *topic);
/* Replaces JSON by bytes that are valid until the next call.  Returns NULL, or the problem. */
must_check const char *record_encoder_encode(struct record_encoder *, struct topic_record *);
void record_encoder_close(struct record_encoder *);
