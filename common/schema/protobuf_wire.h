/* protobuf_wire.h - splits Protobuf's binary encoding into fields, without a schema. */
#pragma once
#include "common/base/base.h"

#define PROTOBUF_NUMBER_MAX ((1 << 29) - 1)

enum protobuf_wire { WIRE_VARINT, WIRE_I64, WIRE_LEN, WIRE_GROUP, WIRE_GROUP_END, WIRE_I32 };

/* One occurrence of a field. */
struct protobuf_item {
	int32_t number;
	enum protobuf_wire wire;
	uint64_t bits;    /* of a number */
	struct str bytes; /* of WIRE_LEN and WIRE_GROUP; a number has only its position here */
};

/* Both advance `rest`, and return false if it is truncated or malformed. */
bool protobuf_read_item(struct str *rest, struct protobuf_item *);
bool protobuf_read_value(struct str *rest, struct protobuf_item *); /* of the item's wire type */
