/* roster.c - see roster.h. */
#include "controller/cli/node/roster.h"

#include "common/base/text.h"
#include "controller/cli/model/quorum_view.h"

#define ADDRESSES_MAX 7

static Weir__Request *make_request(struct arena *mem, Weir__Request__BodyCase body)
{
	Weir__Request *request = arena_must(mem, sizeof(*request));

	weir__request__init(request);
	request->body_case = body;
	return request;
}

Weir__Request *roster_make_query(struct arena *mem, int32_t known_generation)
{
	Weir__Request *request = make_request(mem, WEIR__REQUEST__BODY_DESCRIBE_HOSTS);

	request->describe_hosts = arena_must(mem, sizeof(*request->describe_hosts));
	weir__describe_hosts__init(request->describe_hosts);
	request->describe_hosts->has_known_generation = true;
	request->describe_hosts->known_generation = known_generation;
	return request;
}

Weir__Request *roster_make_change(struct arena *mem, Weir__AlterHosts__ActionCase action)
{
	Weir__Request *request = make_request(mem, WEIR__REQUEST__BODY_ALTER_HOSTS);

	request->alter_hosts = arena_must(mem, sizeof(*request->alter_hosts));
	weir__alter_hosts__init(request->alter_hosts);
	request->alter_hosts->action_case = action;
	return request;
}

Weir__Request *roster_make_report(struct arena *mem, int32_t number, int32_t generation,
				  bool has_voted)
{
	Weir__Request *request = roster_make_change(mem, WEIR__ALTER_HOSTS__ACTION_REPORT);
	Weir__HostReport *report = arena_must(mem, sizeof(*report));

	weir__host_report__init(report);
	report->number = number;
	report->generation = generation;
	report->has_voted = has_voted;
	request->alter_hosts->report = report;
	return request;
}

Weir__Request *roster_make_voter_change(struct arena *mem, struct voter_change change)
{
	Weir__Request *request;

	if (change.is_removal) {
		request = make_request(mem, WEIR__REQUEST__BODY_REMOVE_VOTER);
		request->remove_voter = arena_must(mem, sizeof(*request->remove_voter));
		weir__remove_voter__init(request->remove_voter);
		request->remove_voter->id = change.controller;
	} else {
		request = make_request(mem, WEIR__REQUEST__BODY_ADD_VOTER);
		request->add_voter = arena_must(mem, sizeof(*request->add_voter));
		weir__add_voter__init(request->add_voter);
		request->add_voter->id = change.controller;
	}
	return request;
}

/* ---- hosts ----------------------------------------------------------------------------------- */

const Weir__HostRecord *roster_find_key(const Weir__Hosts *all, const char *key_id)
{
	for (size_t i = 0; i < all->n_hosts; i++)
		if (strcmp(all->hosts[i]->key_id, key_id) == 0)
			return all->hosts[i];
	return NULL;
}

const Weir__HostRecord *roster_find_name(const Weir__Hosts *all, const char *name)
{
	for (size_t i = all->n_hosts; i-- > 0;)
		if (str_same(str_of(all->hosts[i]->name), str_of(name)))
			return all->hosts[i];
	return NULL;
}

bool roster_is_up(const Weir__Hosts *all, const Weir__HostRecord *h)
{
	for (size_t i = 0; i < all->n_up; i++)
		if (all->up[i] == h->number)
			return true;
	return false;
}

const Weir__HostRecord *roster_find_lagging(const Weir__Hosts *all, int32_t generation)
{
	for (size_t i = 0; i < all->n_hosts; i++)
		if (all->hosts[i]->applied < generation && roster_is_up(all, all->hosts[i]))
			return all->hosts[i];
	return NULL;
}

struct addr roster_get_address(const Weir__HostRecord *h, enum host_port port)
{
	return (struct addr){ h->name, h->port + (int32_t)port };
}

const char *roster_format_address(struct arena *mem, struct addr a)
{
	return arena_printf(mem, strchr(a.host, ':') ? "[%s]:%d" : "%s:%d", a.host, a.port).at;
}

const char *roster_list_addresses(struct arena *mem, const Weir__Hosts *all, enum host_port port,
				  int32_t except)
{
	const char *list = "";
	int n = 0;

	for (size_t i = 0; i < all->n_hosts && n < ADDRESSES_MAX; i++) {
		const Weir__HostRecord *h = all->hosts[i];
		struct addr addr = roster_get_address(h, port);

		if (h->has_left || h->number == except || !host_uses_port(h, port))
			continue;
		if (port == PORT_CLIENTS)
			addr.host = h->client_name;
		list = arena_printf(mem, "%s%s%s", list, n++ ? "," : "",
				    roster_format_address(mem, addr))
			       .at;
	}
	return list;
}

/* ---- voters ---------------------------------------------------------------------------------- */

const Weir__QuorumMember *roster_find_member(const Weir__Quorum *q, int32_t controller)
{
	for (size_t i = 0; i < q->n_members; i++)
		if (q->members[i]->id == controller)
			return q->members[i];
	return NULL;
}

static bool is_voter(const Weir__Quorum *q, const Weir__HostRecord *h)
{
	const Weir__QuorumMember *m = roster_find_member(q, h->controller);

	return m && m->is_voter;
}

/* Two voters that do not trust each other could not form a majority after a failure, and without
 * a majority they could not learn of each other either. */
static bool have_mutual_trust(const Weir__HostRecord *a, const Weir__HostRecord *b)
{
	return a->applied >= b->joined && b->applied >= a->joined;
}

static bool is_spare(const Weir__Hosts *all, const Weir__Quorum *q, const Weir__HostRecord *h)
{
	const Weir__QuorumMember *m = roster_find_member(q, h->controller);

	if (h->has_left || h->has_voted || !m || m->is_voter || !quorum_is_up(q, m))
		return false;
	for (size_t i = 0; i < all->n_hosts; i++)
		if (is_voter(q, all->hosts[i]) && !have_mutual_trust(h, all->hosts[i]))
			return false;
	return true;
}

int32_t roster_count_spares(const Weir__Hosts *all, const Weir__Quorum *q, int32_t *first)
{
	int32_t n = 0;

	*first = -1;
	for (size_t i = 0; i < all->n_hosts; i++)
		if (is_spare(all, q, all->hosts[i]) && n++ == 0)
			*first = all->hosts[i]->controller;
	return n;
}

/* Whether another spare remains one after `h` has become a voter. */
static bool has_next_spare(const Weir__Hosts *all, const Weir__Quorum *q, const Weir__HostRecord *h)
{
	for (size_t i = 0; i < all->n_hosts; i++)
		if (all->hosts[i] != h && is_spare(all, q, all->hosts[i]) &&
		    have_mutual_trust(h, all->hosts[i]))
			return true;
	return false;
}

/* A second voter is added only when a third is ready: two voters fail more often than one. */
struct voter_change roster_plan_voters(const Weir__Hosts *all, const Weir__Quorum *q)
{
	int32_t n_voters = quorum_voters(q);

	for (size_t i = 0; i < all->n_hosts; i++)
		if (all->hosts[i]->has_left && is_voter(q, all->hosts[i]))
			return (struct voter_change){ all->hosts[i]->controller, true };
	for (size_t i = 0; i < all->n_hosts && n_voters < ROSTER_VOTERS; i++)
		if (is_spare(all, q, all->hosts[i]) &&
		    (n_voters + 1 == ROSTER_VOTERS || has_next_spare(all, q, all->hosts[i])))
			return (struct voter_change){ all->hosts[i]->controller, false };
	return (struct voter_change){ -1, false };
}
