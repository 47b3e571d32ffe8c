/* client_move.c - a connection moves to the shard that owns its partitions.
 *
 *   client_note_owner   for each produce, fetch, heartbeat or commit
 *   a long run (shard_affinity.h) -> MOVING: pump starts nothing until all is answered
 *   client_move -> peers->move -> moved, on the other shard's thread */
#include "broker/client/quota/charge.h"
#include "broker/client/request_meter.h"
#include "broker/authn/authn.h"

static void moved(void *arg, struct conn *);

void client_note_owner(struct req *q, struct shard *owner)
{
	struct client *c = q->client;

	if (!c || c->state >= CLIENT_MOVING)
		return;
	if (shard_affinity_note_request(&c->affinity, owner->id) && owner != q->shard) {
		c->move_to = owner;
		client_turn(c, CLIENT_MOVING);
	}
}

/* Requests that wait go along; their bytes count on the new shard from then on. */
void client_move(struct client *c)
{
	struct shard *to = c->move_to;

	request_meter_end_send(c, false);
	charge_leave(c);
	c->home->table->leave(c);
	list_remove(&c->node);
	list_remove(&c->paused);
	c->home->bytes -= c->bytes + c->reserved_bytes;
	metric_add(&c->home->shard->counts.connections, -1);
	c->home = to->clients;
	LIST_FOR (q, &c->waiting, struct req, node) {
		ASSERT(q->state == REQ_QUEUED);
		q->shard = to;
	}
	to->broker->shards[0]->env->peers->move(c->conn, to->env, moved);
}

static void moved(void *arg, struct conn *conn)
{
	struct client *c = arg;

	(void)conn;
	client_turn(c, CLIENT_AT_HOME);
	c->home->table->arrive(c);
	c->home->bytes += c->bytes + c->reserved_bytes;
	metric_add(&c->home->shard->counts.connections, 1);
	list_push_back(&c->home->all, &c->node);
	if (authn_is_over(c))
		client_close(c);
	else
		client_arrived(c);
}
