/* WeirClients(10003): `weir clients list` requests each broker's connections. */
#include "broker/api/handlers.h"
#include "broker/client/client_label.h"
#include "broker/client/client_listing.h"

struct clients_work {
	struct req *q;
	int n_pending; /* the listing, and the handler: with one shard the listing ends first */
};

static void finish_listing(void *arg)
{
	struct clients_work *work = arg;

	if (--work->n_pending == 0)
		req_done(work->q);
}

enum api_ret handle_weir_clients(struct req *q)
{
	struct clients_work *work = ARENA_NEW(q, struct clients_work, 1);

	if (q->client) /* a first request labels its connection only after the handler */
		client_label_set_id(q->client, q->head.client_id);
	*work = (struct clients_work){ q, 2 };
	client_listing_start(q->shard, &q->arena, q->in, q->out, finish_listing, work);
	return --work->n_pending == 0 ? API_DONE : API_WAIT;
}
