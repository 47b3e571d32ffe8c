/* client_listing.c - see client_listing.h. */
#include "broker/client/client_listing.h"

#include "broker/authn/authn.h"
#include "broker/client/client.h"
#include "broker/client/client_label.h"
#include "common/base/text.h"
#include "common/env/address.h"

#define ROWS_MAX 100000
#define ROWS_FIRST 64
#define TEXT_BYTES_MAX ((size_t)32 << 20)

struct client_listing {
	struct call call;
	struct arena *mem;
	const struct weir_clients_request *filter;
	struct weir_clients_response *out;
	int32_t n_visited, capacity;
	size_t text_bytes;
	void (*done)(void *arg);
	void *arg;
};

/* With TLS alone, the certificate is known by the first request. */
static bool is_authenticated(const struct client *c, const struct broker_listener *listener)
{
	return c->authn ? authn_has_principal(c->authn)
			: c->label || !address_has_tls(listener->protocol);
}

/* The texts point into the client. */
static struct weir_clients_response_client describe_client(const struct client *c, int64_t now_ms)
{
	const struct broker_listener *listener =
		&c->home->shard->broker->conf->listener[c->listener];
	struct weir_clients_response_client row = { .host = c->caller->who.host,
						    .port = c->port,
						    .listener = listener->name,
						    .age_ms = i64_max(now_ms - c->connected_ms, 0),
						    .idle_ms = i64_max(now_ms - c->heard_ms, 0) };

	if (is_authenticated(c, listener))
		row.principal = c->caller->who.principal;
	if (c->label) {
		row.client_id = c->label->client_id;
		row.software_name = c->label->software_name;
		row.software_version = c->label->software_version;
	}
	return row;
}

static bool matches_filter(const struct weir_clients_request *f,
			   const struct weir_clients_response_client *row)
{
	return row->idle_ms >= f->min_idle_ms &&
	       (str_null(f->principal) || str_eq(f->principal, row->principal)) &&
	       (str_null(f->host) || str_same(f->host, row->host)) &&
	       (str_null(f->listener) || str_same(f->listener, row->listener)) &&
	       str_contains(row->client_id, f->client_id) &&
	       str_contains(row->software_name, f->software);
}

static bool grow_rows(struct client_listing *l)
{
	int32_t capacity = i32_min(i32_max(4 * l->capacity, ROWS_FIRST), ROWS_MAX);
	struct weir_clients_response_client *rows =
		arena_alloc(l->mem, sizeof(*rows) * (size_t)capacity);

	if (!rows)
		return false;
	if (l->out->n_clients > 0)
		memcpy(rows, l->out->clients, sizeof(*rows) * (size_t)l->out->n_clients);
	l->out->clients = rows;
	l->capacity = capacity;
	return true;
}

/* A row that exceeds a limit is only counted. */
static void add_row(struct client_listing *l, struct weir_clients_response_client *row)
{
	struct str *texts[] = { &row->host, &row->principal, &row->client_id, &row->software_name,
				&row->software_version };
	struct weir_clients_response *out = l->out;
	size_t bytes = 1;
	char *to;

	out->matches++;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		bytes += texts[i]->n;
	if (out->n_clients >= i32_min(l->filter->limit, ROWS_MAX) ||
	    l->text_bytes + bytes > TEXT_BYTES_MAX ||
	    (out->n_clients == l->capacity && !grow_rows(l)) || !(to = arena_alloc(l->mem, bytes)))
		return;
	l->text_bytes += bytes;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		if (str_null(*texts[i]))
			continue;
		texts[i]->at = memcpy(to, texts[i]->at, texts[i]->n);
		to += texts[i]->n;
	}
	out->clients[out->n_clients++] = *row;
}

static void list_shard(struct call *call)
{
	struct client_listing *l = CONTAINER_OF(call, struct client_listing, call);
	int64_t now_ms = env_mono_ms(call->to->env);

	LIST_FOR (c, &call->to->clients->all, struct client, node) {
		struct weir_clients_response_client row = describe_client(c, now_ms);

		if (matches_filter(l->filter, &row))
			add_row(l, &row);
	}
	call_return(call);
}

static void visit_next_shard(struct call *call)
{
	struct client_listing *l = CONTAINER_OF(call, struct client_listing, call);
	const struct broker *b = call->from->broker;

	if (l->n_visited == b->n_shards) {
		l->done(l->arg);
		return;
	}
	*call = (struct call){ .from = call->from,
			       .to = b->shards[l->n_visited++],
			       .work = list_shard,
			       .done = visit_next_shard };
	call_send(call);
}

void client_listing_start(struct shard *s, struct arena *mem,
			  const struct weir_clients_request *filter,
			  struct weir_clients_response *out, void (*done)(void *arg), void *arg)
{
	struct client_listing *l = arena_must(mem, sizeof(*l));

	*l = (struct client_listing){
		.call.from = s, .mem = mem, .filter = filter, .out = out, .done = done, .arg = arg
	};
	out->matches = out->n_clients = 0;
	visit_next_shard(&l->call);
}
