/* client_label.c - see client_label.h. */
#include "broker/client/client_label.h"

#include "broker/client/client.h"

#define TEXT_BYTES_MAX 200
#define ELLIPSIS "..."

static size_t count_bytes(struct str s)
{
	return size_min(s.n, TEXT_BYTES_MAX);
}

static struct str copy_text(char **to, struct str s)
{
	struct str copy = { *to, count_bytes(s) };

	if (str_null(s))
		return s;
	memcpy(*to, s.at, copy.n);
	*to += copy.n;
	if (copy.n < s.n)
		memcpy(*to - (sizeof(ELLIPSIS) - 1), ELLIPSIS, sizeof(ELLIPSIS) - 1);
	return copy;
}

/* The texts may lie in the old label. */
static void replace_label(struct client *c, struct str id, struct str name, struct str version)
{
	struct client_label *label = mem_alloc(sizeof(*label) + count_bytes(id) +
					       count_bytes(name) + count_bytes(version));
	char *to = label->text;

	label->client_id = copy_text(&to, id);
	label->software_name = copy_text(&to, name);
	label->software_version = copy_text(&to, version);
	mem_free(c->label);
	c->label = label;
}

void client_label_set_id(struct client *c, struct str client_id)
{
	if (!c->label)
		replace_label(c, client_id, (struct str){ 0 }, (struct str){ 0 });
	else if (str_null(c->label->client_id) && !str_null(client_id))
		replace_label(c, client_id, c->label->software_name, c->label->software_version);
}

void client_label_set_software(struct req *q, struct str name, struct str version)
{
	const struct client_label *old = q->client ? q->client->label : NULL;

	if (q->client && name.n > 0 && (!old || str_null(old->software_name)))
		replace_label(q->client, old ? old->client_id : q->head.client_id, name, version);
}
