/* protobuf_wire.c - reads tags and values.  Source: protobuf.dev/programming-guides/encoding. */
#include "common/schema/protobuf_wire.h"

#include "common/base/varint.h"
#include "common/schema/codec.h"

static bool skip_bytes(struct str *rest, uint64_t n)
{
	if (n > rest->n)
		return false;
	*rest = (struct str){ rest->at + n, rest->n - n };
	return true;
}

static bool read_varint(struct str *rest, uint64_t *value)
{
	size_t n = uvarlong_get((const uint8_t *)rest->at, rest->n, value);

	return n && skip_bytes(rest, n);
}

bool protobuf_read_value(struct str *rest, struct protobuf_item *item)
{
	uint64_t n = item->wire == WIRE_I32 ? 4 : 8;

	item->bits = 0;
	item->bytes = (struct str){ rest->at, 0 };
	if (item->wire == WIRE_VARINT)
		return read_varint(rest, &item->bits);
	if (item->wire == WIRE_LEN) {
		if (!read_varint(rest, &n))
			return false;
		item->bytes = (struct str){ rest->at, n };
	} else if (n <= rest->n) {
		memcpy(&item->bits, rest->at, n); /* Weir runs only on little-endian hosts */
	}
	return skip_bytes(rest, n);
}

static bool read_item(struct str *rest, struct protobuf_item *item, int depth)
{
	struct protobuf_item inner;
	uint64_t tag;

	if (!read_varint(rest, &tag) || tag < 8 || tag > UINT32_MAX || (tag & 7) > WIRE_I32)
		return false;
	*item = (struct protobuf_item){ (int32_t)(tag >> 3), tag & 7, 0, { rest->at, 0 } };
	if (item->wire == WIRE_GROUP_END)
		return depth > 0;
	if (item->wire != WIRE_GROUP)
		return protobuf_read_value(rest, item);
	while (depth < SCHEMA_DEPTH_MAX && read_item(rest, &inner, depth + 1)) {
		if (inner.wire == WIRE_GROUP_END)
			return inner.number == item->number;
		item->bytes.n = (size_t)(rest->at - item->bytes.at);
	}
	return false;
}

bool protobuf_read_item(struct str *rest, struct protobuf_item *item)
{
	return read_item(rest, item, 0);
}
