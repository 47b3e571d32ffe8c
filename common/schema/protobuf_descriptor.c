/* protobuf_descriptor.c - reads a serialized FileDescriptorProto into the model. */
#include "common/schema/protobuf_model.h"

/* Field numbers and enum values of descriptor.proto. */
enum { NAME = 1 };
enum { FILE_PACKAGE = 2, FILE_MESSAGE = 4, FILE_ENUM = 5, FILE_OPTIONS = 8 };
enum { FILE_SYNTAX = 12, FILE_EDITION = 14, EDITION_2024 = 1001 };
enum { MESSAGE_FIELD = 2, MESSAGE_NESTED = 3, MESSAGE_ENUM = 4, MESSAGE_OPTIONS = 7 };
enum { FIELD_NUMBER = 3, FIELD_LABEL = 4, FIELD_TYPE = 5, FIELD_TYPE_NAME = 6 };
enum { FIELD_OPTIONS = 8, FIELD_ONEOF = 9, FIELD_JSON_NAME = 10, FIELD_PROTO3_OPTIONAL = 17 };
enum { ENUM_VALUE = 2, ENUM_VALUE_NUMBER = 2 };
enum { OPTION_PACKED = 2, OPTION_MAP_ENTRY = 7, FIELD_FEATURES = 21, FILE_FEATURES = 50 };
enum { FEATURE_PRESENCE = 1, FEATURE_REPEATED = 3, FEATURE_MESSAGE = 5 };
enum { LABEL_REQUIRED = 2, LABEL_REPEATED = 3 };

static bool read_next(struct protobuf_builder *b, struct str *rest, struct protobuf_item *item)
{
	if (b->err || !rest->n)
		return false;
	if (protobuf_read_item(rest, item))
		return true;
	protobuf_reject(b, "the schema is base64, but not a valid FileDescriptorProto");
	return false;
}

/* All zero if the field is absent. */
static struct protobuf_item find_item(struct protobuf_builder *b, struct str message, int number)
{
	struct protobuf_item item, last = { 0 };

	while (read_next(b, &message, &item))
		if (item.number == number)
			last = item;
	return last;
}

static void read_features(struct protobuf_builder *b, struct str bytes,
			  struct protobuf_features *to)
{
	for (struct protobuf_item item; read_next(b, &bytes, &item);) {
		if (item.number == FEATURE_PRESENCE)
			to->presence = (uint8_t)item.bits;
		else if (item.number == FEATURE_REPEATED)
			to->repeated = (uint8_t)item.bits;
		else if (item.number == FEATURE_MESSAGE)
			to->message = (uint8_t)item.bits;
	}
}

static void read_field(struct protobuf_builder *b, struct protobuf_type *t, struct str bytes)
{
	struct str options = find_item(b, bytes, FIELD_OPTIONS).bytes;
	struct protobuf_item packed = find_item(b, options, OPTION_PACKED);
	struct protobuf_item oneof = find_item(b, bytes, FIELD_ONEOF);
	uint64_t label = find_item(b, bytes, FIELD_LABEL).bits;
	uint64_t kind = find_item(b, bytes, FIELD_TYPE).bits;
	struct protobuf_field f = {
		.name = find_item(b, bytes, NAME).bytes,
		.json_name = find_item(b, bytes, FIELD_JSON_NAME).bytes,
		.type_name = find_item(b, bytes, FIELD_TYPE_NAME).bytes,
		.number = (int32_t)find_item(b, bytes, FIELD_NUMBER).bits,
		.kind = kind < KIND_COUNT ? (int)kind : KIND_UNRESOLVED,
		.oneof = oneof.number ? (uint32_t)oneof.bits + 1 : 0,
		.repeated = label == LABEL_REPEATED,
	};

	if (label == LABEL_REQUIRED)
		f.features.presence = PRESENCE_REQUIRED;
	if (find_item(b, bytes, FIELD_PROTO3_OPTIONAL).bits)
		f.features.presence = PRESENCE_EXPLICIT;
	if (packed.number)
		f.features.repeated = packed.bits ? REPEATED_PACKED : REPEATED_EXPANDED;
	read_features(b, find_item(b, options, FIELD_FEATURES).bytes, &f.features);
	protobuf_add_field(b, t, f);
}

static void read_enum(struct protobuf_builder *b, struct protobuf_type *parent, struct str bytes)
{
	struct protobuf_type *t =
		protobuf_add_type(b, parent, find_item(b, bytes, NAME).bytes, true);

	for (struct protobuf_item item; read_next(b, &bytes, &item);) {
		struct protobuf_field value = { 0 };

		if (item.number != ENUM_VALUE)
			continue;
		value.name = find_item(b, item.bytes, NAME).bytes;
		value.number = (int32_t)find_item(b, item.bytes, ENUM_VALUE_NUMBER).bits;
		protobuf_add_field(b, t, value);
	}
}

static void read_message(struct protobuf_builder *b, struct protobuf_type *parent, struct str bytes)
{
	struct protobuf_type *t =
		protobuf_add_type(b, parent, find_item(b, bytes, NAME).bytes, false);

	for (struct protobuf_item item; read_next(b, &bytes, &item);) {
		if (item.number == MESSAGE_FIELD)
			read_field(b, t, item.bytes);
		else if (item.number == MESSAGE_NESTED)
			read_message(b, t, item.bytes);
		else if (item.number == MESSAGE_ENUM)
			read_enum(b, t, item.bytes);
		else if (item.number == MESSAGE_OPTIONS)
			t->is_map_entry = find_item(b, item.bytes, OPTION_MAP_ENTRY).bits;
	}
}

void protobuf_parse_descriptor(struct protobuf_builder *b, struct str bytes, int rank)
{
	struct str options = find_item(b, bytes, FILE_OPTIONS).bytes;

	if (!(b->file = protobuf_alloc(b, sizeof(*b->file))))
		return;
	b->file->rank = rank;
	b->file->package = protobuf_copy_name(b, find_item(b, bytes, FILE_PACKAGE).bytes);
	protobuf_set_syntax(b, find_item(b, bytes, FILE_SYNTAX).bytes);
	if (find_item(b, bytes, FILE_EDITION).bits > EDITION_2024)
		protobuf_reject(b, "only editions 2023 and 2024 are supported");
	read_features(b, find_item(b, options, FILE_FEATURES).bytes, &b->file->features);
	for (struct protobuf_item item; read_next(b, &bytes, &item);) {
		if (item.number == FILE_MESSAGE)
			read_message(b, NULL, item.bytes);
		else if (item.number == FILE_ENUM)
			read_enum(b, NULL, item.bytes);
	}
}
