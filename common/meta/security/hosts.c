/* hosts.c - see hosts.h.  A row owns a deep copy of its record. */
#include "common/meta/security/hosts.h"

#include "common/base/ip.h"
#include "common/base/text.h"

#define LABEL_BYTES_MAX 63

struct record_row {
	struct meta_row row;
	void *record;
};

static void free_record(struct meta_row *row)
{
	protobuf_c_message_free_unpacked(CONTAINER_OF(row, struct record_row, row)->record, NULL);
}

static struct meta_row *make_row(const ProtobufCMessage *m)
{
	struct record_row *r = meta_row_new(sizeof(*r));
	uint8_t *packed = mem_alloc(protobuf_c_message_get_packed_size(m));
	size_t n = protobuf_c_message_pack(m, packed);

	r->record = protobuf_c_message_unpack(m->descriptor, NULL, n, packed);
	r->row.clear = free_record;
	ASSERT(r->record);
	mem_free(packed);
	return &r->row;
}

static const void *get_record(const struct record_row *row)
{
	return row ? row->record : NULL;
}

enum err hosts_apply(struct meta_rows **table, const Weir__HostRecord *h)
{
	if (hosts_get(*table, h->number))
		meta_rows_replace(table, h->number - 1, make_row(&h->base));
	else if (h->number == meta_rows_n(*table) + 1)
		meta_rows_insert(table, h->number - 1, make_row(&h->base));
	else
		return ERR_INVALID;
	return ERR_OK;
}

const Weir__HostRecord *hosts_get(const struct meta_rows *table, int32_t number)
{
	if (number < 1 || number > meta_rows_n(table))
		return NULL;
	return get_record(meta_rows_at(table, number - 1));
}

const Weir__HostRecord *hosts_find(const struct meta_rows *table, const char *name)
{
	const Weir__HostRecord *found = NULL;

	HOSTS_FOR (h, table)
		if (str_same(str_of(h->name), str_of(name)))
			found = h;
	return found;
}

int32_t hosts_count_generation(const struct meta_rows *table)
{
	int32_t generation = 0;

	HOSTS_FOR (h, table)
		generation += h->has_left ? 2 : 1;
	return generation;
}

static bool consists_of(const char *text, const char *letters)
{
	while (*text && strchr(letters, *text))
		text++;
	return !*text;
}

bool host_is_valid_name(const char *name)
{
	struct str rest = str_of(name), label;
	struct ip ip;

	if (rest.n == 0 || rest.n > HOST_NAME_BYTES_MAX)
		return false;
	if (strchr(name, ':') || consists_of(name, "0123456789."))
		return consists_of(name, "0123456789abcdef.:") && ip_parse(rest, &ip);
	if (!consists_of(name, "abcdefghijklmnopqrstuvwxyz0123456789-."))
		return false;
	while (str_cut(&rest, '.', &label))
		if (label.n == 0 || label.n > LABEL_BYTES_MAX || label.at[0] == '-' ||
		    label.at[label.n - 1] == '-')
			return false;
	return true;
}

bool host_was_replaced(const Weir__HostRecord *h, const char *name, int32_t broker)
{
	return h->has_left && str_same(str_of(h->name), str_of(name)) &&
	       (h->broker < 0 || h->broker == broker);
}

bool host_uses_port(const Weir__HostRecord *h, enum host_port port)
{
	return port == PORT_AGENT || (port == PORT_CONTROLLER ? h->controller : h->broker) >= 0;
}

static int compare_token(const void *row, const void *id)
{
	const Weir__JoinTokenRecord *token = get_record(row);

	return strcmp(token->id, id);
}

enum err join_tokens_apply(struct meta_rows **table, const Weir__JoinTokenRecord *token)
{
	struct meta_row *row = token->removed ? NULL : make_row(&token->base);
	int32_t at;

	if (meta_rows_find(*table, compare_token, token->id, &at))
		meta_rows_remove(table, at);
	if (row)
		meta_rows_insert(table, at, row);
	return ERR_OK;
}

const Weir__JoinTokenRecord *join_tokens_get(const struct meta_rows *table, int32_t i)
{
	return get_record(meta_rows_at(table, i));
}

const Weir__JoinTokenRecord *join_tokens_find(const struct meta_rows *table, const char *id)
{
	int32_t at;

	return get_record(meta_rows_find(table, compare_token, id, &at));
}
