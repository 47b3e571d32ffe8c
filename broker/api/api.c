/* api.c - what the handlers of one shard keep between requests; its clients get the table. */
#include "broker/api/api.h"

#include "broker/api/data/fetch.h"
#include "broker/api/share/sessions.h"
#include "broker/api/txn/producer_ids.h"
#include "broker/api/data/relay.h"
#include "broker/api/authz_rules.h"
#include "broker/api/versions.h"
#include "broker/client/client.h"
#include "broker/core/partition/fetch_session.h"

static const struct api_table table = { .row = api_row,
					.greet_unsupported = versions_unsupported,
					.admit = authz_rules_admit,
					.complete = authz_rules_complete,
					.leave = fetch_pack_session,
					.arrive = fetch_unpack_session,
					.close = share_sessions_end_opened };

void api_shard_start(struct shard *s)
{
	struct api_shard *a = mem_alloc(sizeof(*a));

	s->api = a;
	a->producer_ids = producer_ids_new(s);
	a->relays = relays_new(s);
	list_init(&a->session_uses);
	a->sessions = fetch_sessions_new(s->broker->conf->session_slots, prng_u64(&s->env->prng));
	s->notices.receive = fetch_take_notice;
	s->clients = clients_new(s, &table);
}

void api_shard_stop(struct shard *s)
{
	clients_stop(s->clients);
	relays_free(s->api->relays);
	s->api->relays = NULL;
}

void api_shard_free(struct shard *s)
{
	clients_free(s->clients);
	fetch_sessions_free(s->api->sessions);
	producer_ids_free(s->api->producer_ids);
	mem_free(s->api);
}
