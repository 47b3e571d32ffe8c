/* client_wire.c - a frame becomes a request, and a reply bytes and ranges of files. */
#include "broker/client/client.h"
#include "broker/authn/authn.h"
#include "broker/client/authz.h"
#include "broker/shard/serve/pinned_files.h"
#include "common/base/log.h"
#include "kafka/apis.h"

#define DECODED_BYTES_MAX ((size_t)16 << 20) /* what a client's request may become */

static bool may_pass_on(struct req *);

enum err client_read(struct req *q)
{
	const struct api_table *table = q->client->home->table;
	size_t bytes_max = q->arena.max_bytes;
	struct reader r;
	enum err e;

	if (authn_is_bare(q->client->authn))
		return authn_read_bare(q);
	reader_init(&r, q->frame->at, q->frame->len);
	e = request_header_decode(&r, &q->head);
	if (e == ERR_UNSUPPORTED && q->head.api_key == API_API_VERSIONS)
		return table->greet_unsupported(q);
	if (e || !authn_admits(q))
		return e ? e : ERR_DENIED;
	q->api = table->row(q->head.api_key);
	q->wire = api_find(q->head.api_key);
	if (!q->api || q->head.api_version < q->api->min || q->head.api_version > q->api->max)
		return q->head.api_key == API_API_VERSIONS ? table->greet_unsupported(q)
							   : ERR_UNSUPPORTED;
	if (!str_null(q->head.who.principal) && may_pass_on(q)) {
		caller_put(q->caller);
		q->caller = caller_new(q->head.who);
	}
	/* What a client sends is held to less than what we may need to answer it. */
	q->arena.max_bytes = DECODED_BYTES_MAX;
	q->in = arena_alloc(&q->arena, q->wire->request->size);
	q->out = arena_alloc(&q->arena, q->wire->response->size);
	if (!q->in || !q->out)
		return ERR_LIMIT;
	schema_init(q->wire->response, q->out);
	e = schema_decode(q->wire->request, q->head.api_version, &r, &q->arena, q->in);
	q->arena.max_bytes = bytes_max;
	return e;
}

/* Only brokers speak for others.  Where they do not log in, their listener has to do and, where
 * rights count, the one that brokers need. */
static bool may_pass_on(struct req *q)
{
	const struct client *c = q->client;

	if (c->authn ? !authn_is_peer(c->authn)
		     : c->listener != q->shard->broker->conf->inter_broker)
		return false;
	if (!authz_applies(q))
		return true;
	req_new_image(q);
	return authz_authorize_cluster(q, ACL_CLUSTER_ACTION);
}

/* Header bytes and file ranges in turn; the seam puts the size in front, so ours is left out. */
void client_send(struct req *q, struct writer *w)
{
	struct client *c = q->client;
	const struct splice *cut = writer_splices(w);
	struct span *v = ARENA_NEW(q, struct span, 2 * w->n_splices + 1);
	uint32_t at = sizeof(int32_t), end = writer_at(w);
	struct buf *b = writer_take(w);
	int n = 0;

	if (!b) {
		log_warn("client", "a response is too large to be sent, closing the connection",
			 F_STR("client_id", q->head.client_id),
			 F_STR("principal", q->caller->who.principal),
			 F_I64("api_key", q->head.api_key), F_I64("version", q->head.api_version));
		client_turn(c, CLIENT_MUTE);
		return;
	}
	for (uint32_t i = 0; i < w->n_splices; i++) {
		if (cut[i].at > at)
			v[n++] = (struct span){ .buf = buf_get(b), .at = at, .n = cut[i].at - at };
		v[n++] = (struct span){ .file = file_get(cut[i].file),
					.at = cut[i].file_at,
					.n = cut[i].n,
					.may_be_cold = q->timing.done_us != 0 };
		at = cut[i].at;
	}
	if (end > at)
		v[n++] = (struct span){ .buf = buf_get(b), .at = at, .n = end - at };
	buf_put(b);
	c->n_pinned_files += w->n_splices;
	pinned_files_add(c->home->shard->broker, w->n_splices);
	c->home->shard->env->peers->send(c->conn, v, n);
}
