/* condition.c - see condition.h. */
#include "controller/server/condition.h"
#include "common/base/arena_pb.h"

#define SETTINGS_BYTES_MAX 16384

static void keep_packed(struct last_condition *c, const ProtobufCMessage *m)
{
	size_t n = m ? protobuf_c_message_get_packed_size(m) : 0;

	if (n > c->cap) {
		c->at = mem_grow(c->at, n);
		c->cap = n;
	}
	c->n = n ? protobuf_c_message_pack(m, c->at) : 0;
}

void condition_keep(struct last_condition *c, const Weir__BrokerCondition *m)
{
	keep_packed(c, m ? &m->base : NULL);
}

void condition_keep_settings(struct last_condition *c, const Weir__Settings *m)
{
	bool fits = m && weir__settings__get_packed_size(m) <= SETTINGS_BYTES_MAX;

	keep_packed(c, fits ? &m->base : NULL);
}

Weir__BrokerCondition *condition_read(const struct last_condition *c, struct arena *a)
{
	ProtobufCAllocator memory = arena_pb(a);

	return c->n ? weir__broker_condition__unpack(&memory, c->n, c->at) : NULL;
}

void condition_free(struct last_condition *c)
{
	mem_free(c->at);
	*c = (struct last_condition){ 0 };
}
