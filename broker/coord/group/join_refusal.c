/* join_refusal.c - see join_refusal.h. */
#include "broker/coord/group/join_refusal.h"

#include "broker/core/group/consumer_group.h"
#include "broker/core/group/classic_group.h"
#include "common/base/log.h"
#include "common/base/text.h"

#define WHY_BYTES 512

static void list_assignors(struct text *t, const struct classic_protocol *v, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		text_printf(t, "%s%.*s", i ? ", " : "", (int)size_min(v[i].name.n, 60),
			    v[i].name.at);
}

/* Another kind of client, or no assignor that all members know. */
static void explain_protocol(struct text *t, const struct classic_group *g,
			     const struct classic_join *j)
{
	const struct classic_member *m = LIST_FIRST(&g->members, struct classic_member, node);

	if (!str_eq(j->protocol_type, g->protocol_type)) {
		text_printf(t,
			    "the group has protocol type %.*s, but this client has %.*s: give it a "
			    "group.id of its own",
			    (int)size_min(g->protocol_type.n, 60), g->protocol_type.at,
			    (int)size_min(j->protocol_type.n, 60), j->protocol_type.at);
		return;
	}
	text_printf(t, "its partition.assignment.strategy (");
	list_assignors(t, j->protocols, j->n_protocols);
	text_printf(t, ") has nothing in common with the other members' (");
	if (m)
		list_assignors(t, m->protocols, m->n_protocols);
	text_printf(t, "): name one that all of them have");
}

/* The limits are the same for both protocols; n_max: members that it may have.  False: no limit was
 * in the way. */
static bool explain_limit(struct text *t, const struct classic_rules *rules,
			  const struct classic_join *j, int32_t n_max, const char *option)
{
	if (j->error == KERR_INVALID_SESSION_TIMEOUT)
		text_printf(t,
			    "its session.timeout.ms is %d, and here %d to %d are allowed: change "
			    "it, or "
			    "group.min.session.timeout.ms and group.max.session.timeout.ms of the "
			    "brokers",
			    j->session_ms, rules->session_min_ms, rules->session_max_ms);
	else if (j->error == KERR_GROUP_MAX_SIZE_REACHED)
		text_printf(t,
			    "the group has %d members, as many as %s allows, or 48 MiB of "
			    "subscriptions",
			    n_max, option);
	return t->n > 0;
}

static void tell(const struct text *t, struct str group, const struct classic_join *j)
{
	log_warn("group", "a client may not join", F_STR("group", group),
		 F_STR("client", j->client_id), F_STR("host", j->client_host), F_Z("why", t->at));
}

void coord_log_classic_refusal(const struct classic_group *g, const struct classic_join *j)
{
	char why[WHY_BYTES];
	struct text t;

	text_init(&t, why, sizeof(why));
	if (j->error == KERR_INCONSISTENT_GROUP_PROTOCOL)
		explain_protocol(&t, g, j);
	else if (!explain_limit(&t, g->rules, j, g->rules->size_max, "group.max.size"))
		return; /* ids that were forgotten: the client joins again by itself */
	tell(&t, g->id, j);
}

static const char *explain_consumer_protocol(const struct consumer_conf *conf,
					     const struct classic_join *j)
{
	if (!str_eq(j->protocol_type, STR("consumer")))
		return "the group is a consumer group, but this client is not a consumer: give it "
		       "a group.id of its own";
	if (conf->policy == CONSUMER_DISABLED)
		return "the group's members use group.protocol=consumer, and "
		       "group.consumer.migration.policy=disabled rejects classic members: set "
		       "group.protocol=consumer in this client, too";
	return "its partition.assignment.strategy has nothing in common with that of the group's "
	       "other classic members: name one that all of them have, or set "
	       "group.protocol=consumer";
}

void coord_log_consumer_refusal(const struct classic_group *g, const struct consumer_conf *conf,
				const struct classic_join *j)
{
	char why[WHY_BYTES];
	struct text t;

	text_init(&t, why, sizeof(why));
	if (j->error == KERR_INCONSISTENT_GROUP_PROTOCOL)
		text_printf(&t, "%s", explain_consumer_protocol(conf, j));
	else if (!explain_limit(&t, g->rules, j, conf->size_max, "group.consumer.max.size"))
		return;
	tell(&t, g->id, j);
}
