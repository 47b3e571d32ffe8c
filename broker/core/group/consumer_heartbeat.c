/* consumer_heartbeat.c - validates and applies a ConsumerGroupHeartbeat.
 *
 * Nothing changes before everything was checked. */
#include "broker/core/group/assignor.h"
#include "broker/core/group/consumer_priv.h"
#include "common/base/text.h"
#include "kafka/consumer_group_heartbeat.h"

#define LEAVES (-1)
#define WILL_BE_BACK (-2) /* a static member whose process begins anew */

static struct consumer_member *take(struct consumer_group *, const struct consumer_beat *,
				    struct consumer_member *);
static void subscribe(struct consumer_group *, struct consumer_member *,
		      const struct consumer_beat *, bool is_new);
static void note_principal(struct consumer_group *, struct consumer_member *,
			   const struct consumer_beat *, const struct consumer_now *);
static void leave(struct consumer_group *, struct consumer_member *, int32_t epoch, int64_t now_ms);
static void answer(const struct consumer_group *, const struct consumer_member *,
		   struct consumer_beat *, bool tell);

/* ---- the request alone ----------------------------------------------------------------------- */

static bool is_empty(struct str s)
{
	return !str_null(s) && s.n == 0;
}

static const char *joins_badly(const struct consumer_group_heartbeat_request *in, int version)
{
	if (in->rebalance_timeout_ms < 0)
		return "RebalanceTimeoutMs must be provided in first request.";
	if (in->n_topic_partitions != 0)
		return "TopicPartitions must be empty when (re-)joining.";
	if (in->n_subscribed_topic_names < 0 &&
	    (version < 1 || str_null(in->subscribed_topic_regex)))
		return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null "
		       "when (re-)joining.";
	return NULL;
}

enum kerr consumer_refuse(const struct consumer_group_heartbeat_request *in, int version,
			  struct str assignors, const char **why)
{
	bool joins = in->member_epoch == 0, is_known = str_null(in->server_assignor);
	struct str one;

	*why = NULL;
	if (in->member_id.n == 0 && (version > 0 || !joins))
		*why = "MemberId can't be empty.";
	else if (in->group_id.n == 0)
		*why = "GroupId can't be empty.";
	else if (is_empty(in->instance_id))
		*why = "InstanceId can't be empty.";
	else if (is_empty(in->rack_id))
		*why = "RackId can't be empty.";
	else if (joins)
		*why = joins_badly(in, version);
	else if (in->member_epoch == WILL_BE_BACK && str_null(in->instance_id))
		*why = "InstanceId can't be null.";
	else if (in->member_epoch < WILL_BE_BACK)
		*why = "MemberEpoch is invalid.";
	if (*why)
		return KERR_INVALID_REQUEST;
	while (!is_known && assignors.n > 0 && str_cut(&assignors, ',', &one))
		is_known = str_eq(str_trim(one), in->server_assignor);
	if (is_known)
		return KERR_NONE;
	*why = "group.remote.assignor is not in the brokers' group.consumer.assignors: name one of "
	       "those, or leave it unset.";
	return KERR_UNSUPPORTED_ASSIGNOR;
}

/* ---- a heartbeat ----------------------------------------------------------------------------- */

/* A static member that went away without a word is waited for, so that two processes with one name
 * do not take turns; unless it is the same process that asks again, or one of the classic
 * protocol, which never says that it goes. */
static enum kerr find_joining(const struct consumer_group *g, const struct consumer_now *now,
			      const struct consumer_beat *b, struct consumer_member **m)
{
	const struct consumer_group_heartbeat_request *in = b->in;
	struct consumer_member *same = strmap_find(&g->by_id, in->member_id);

	if (str_null(in->instance_id)) {
		*m = same;
	} else if ((*m = strmap_find(&g->by_instance, in->instance_id))) {
		if (same && *m != same)
			return KERR_UNKNOWN_MEMBER_ID; /* the id is somebody else's */
		if (*m != same && (*m)->epoch != WILL_BE_BACK && !(*m)->classic)
			return KERR_UNRELEASED_INSTANCE_ID;
	} else if (same) {
		return KERR_UNKNOWN_MEMBER_ID;
	}
	return !*m && (int32_t)g->by_id.n >= now->conf->size_max ? KERR_GROUP_MAX_SIZE_REACHED
								 : KERR_NONE;
}

static enum kerr find_known(const struct consumer_group *g,
			    const struct consumer_group_heartbeat_request *in,
			    struct consumer_member **m)
{
	if (str_null(in->instance_id)) {
		*m = strmap_find(&g->by_id, in->member_id);
		return *m ? KERR_NONE : KERR_UNKNOWN_MEMBER_ID;
	}
	*m = strmap_find(&g->by_instance, in->instance_id);
	if (!*m)
		return KERR_UNKNOWN_MEMBER_ID;
	return str_eq((*m)->id, in->member_id) ? KERR_NONE : KERR_FENCED_INSTANCE_ID;
}

/* One epoch behind: the last answer was lost, if it has nothing that it should not have. */
static enum kerr check_epoch(const struct consumer_member *m, int32_t epoch,
			     const struct consumer_said *said)
{
	if (epoch == m->epoch)
		return KERR_NONE;
	if (epoch > m->epoch || epoch != m->previous_epoch || !said->is_told)
		return KERR_FENCED_MEMBER_EPOCH;
	for (int32_t i = 0; i < said->parts.n; i++)
		if (!partition_set_have(&m->assigned, said->parts.v[i]))
			return KERR_FENCED_MEMBER_EPOCH;
	return KERR_NONE;
}

static enum kerr refuse(struct consumer_beat *b, enum kerr e, const char *why)
{
	b->out->error_code = (int16_t)e;
	b->out->error_message = str_of(why);
	return e;
}

/* Topics that the group does not know are not its to take back. */
static struct consumer_said said_of(const struct consumer_group *g,
				    const struct consumer_group_heartbeat_request *in)
{
	struct consumer_said said = { .is_told = in->n_topic_partitions >= 0 };

	for (int32_t i = 0; i < in->n_topic_partitions; i++) {
		int32_t topic = consumer_find_topic(g, in->topic_partitions[i].topic_id);
		for (int32_t k = 0; topic >= 0 && k < in->topic_partitions[i].n_partitions; k++)
			partition_set_add(
				&said.parts,
				(struct part){ topic, in->topic_partitions[i].partitions[k], 0 });
	}
	partition_set_sort(&said.parts);
	return said;
}

/* KERR_NONE: *m, or NULL for one that is new. */
static enum kerr find(struct consumer_group *g, const struct consumer_now *now,
		      struct consumer_beat *b, struct consumer_member **m)
{
	const struct consumer_group_heartbeat_request *in = b->in;
	char why[300];
	enum kerr e;

	*m = NULL;
	if (in->member_epoch == 0) {
		e = find_joining(g, now, b, m);
	} else if ((e = find_known(g, in, m)) == KERR_NONE && in->member_epoch > 0) {
		struct consumer_said said = said_of(g, in);
		e = check_epoch(*m, in->member_epoch, &said);
		partition_set_free(&said.parts);
	}
	if (e != KERR_NONE)
		return refuse(b, e, kerr_text(e));
	if (in->member_epoch >= 0 && !consumer_may_subscribe(g, *m, in->subscribed_topic_names,
							     in->n_subscribed_topic_names))
		return refuse(b, KERR_INVALID_REQUEST,
			      "The subscriptions of the group's members would exceed 48 MiB: "
			      "subscribe by a pattern or to fewer topics, or use several groups.");
	if (consumer_pattern_is_valid(in->subscribed_topic_regex, why, sizeof(why)))
		return KERR_NONE;
	b->out->error_code = KERR_INVALID_REGULAR_EXPRESSION;
	b->out->error_message =
		arena_printf(b->arena, "The regular expression cannot be used as RE2: %s.", why);
	return KERR_INVALID_REGULAR_EXPRESSION;
}

void consumer_beat(struct consumer_group *g, const struct consumer_now *now,
		   struct consumer_beat *b)
{
	const struct consumer_group_heartbeat_request *in = b->in;
	struct consumer_member *m;
	struct consumer_said said;
	bool is_new, is_full, has_moved;

	if (find(g, now, b, &m) != KERR_NONE)
		return;
	if (in->member_epoch < 0) {
		leave(g, m, in->member_epoch, now->ms);
		b->out->member_id = in->member_id;
		b->out->member_epoch = in->member_epoch;
		return;
	}
	is_new = !m;
	is_full = in->rebalance_timeout_ms >= 0 && in->n_topic_partitions >= 0 &&
		  (in->n_subscribed_topic_names >= 0 || !str_null(in->subscribed_topic_regex));
	m = in->member_epoch == 0 ? take(g, b, m) : m;
	note_principal(g, m, b, now);
	subscribe(g, m, b, is_new);
	/* Who asks for Kafka's pace gets its order, too: named topics before a new pattern's. */
	if (is_new && now->conf->assignment_ms > 0 && m->n_names > 0 && !str_null(m->pattern))
		consumer_share_out(g, now);
	consumer_refresh(g, now);
	said = said_of(g, in);
	has_moved = consumer_settle(g, m, &said, now);
	partition_set_free(&said.parts);
	m->session_ms = now->conf->session_ms;
	consumer_touch(g, m, now->ms);
	answer(g, m, b, has_moved || is_full || m->is_unheard || in->member_epoch != m->epoch);
	m->is_unheard = false;
}

/* ---- what it changes ------------------------------------------------------------------------- */

static struct consumer_member *take(struct consumer_group *g, const struct consumer_beat *b,
				    struct consumer_member *m)
{
	struct str id = b->in->member_id.n > 0 ? b->in->member_id : b->new_id;

	if (!m) {
		m = consumer_add(g, id, b->in->instance_id);
		consumer_changed(g, m, CHANGED_ALL);
		return m;
	}
	consumer_rename(g, m, id);
	if (m->epoch == WILL_BE_BACK || m->classic) {
		g->n_settled -= m->settled_epoch == g->target_epoch;
		m->settled_epoch = -1;
		m->epoch = m->previous_epoch = 0;
		consumer_changed(g, m, CHANGED_ALL);
	}
	if (m->classic) {
		g->n_classic--;
		consumer_free_classic(m);
	}
	return m;
}

static bool set_if_other(struct str *to, struct str from)
{
	struct str want = from.n > 0 ? from : (struct str){ 0 };

	if (str_null(from) || str_eq(*to, want))
		return false;
	member_set_text(to, want);
	return true;
}

/* With ACLs, patterns are resolved again when a subscriber is new or has another identity. */
static void note_principal(struct consumer_group *g, struct consumer_member *m,
			   const struct consumer_beat *b, const struct consumer_now *now)
{
	struct str pattern = b->in->subscribed_topic_regex;
	bool is_other = !str_eq(m->principal, b->principal);

	if (!now->conf->enforces_acls)
		return;
	if (is_other)
		member_set_text(&m->principal, b->principal);
	if ((pattern.n > 0 && !str_eq(pattern, m->pattern)) ||
	    (!str_null(m->pattern) && (is_other || !str_eq(m->client_host, b->client_host))))
		g->topics_seen = 0;
}

/* Null: as it was. */
static void subscribe(struct consumer_group *g, struct consumer_member *m,
		      const struct consumer_beat *b, bool is_new)
{
	const struct consumer_group_heartbeat_request *in = b->in;
	bool is_other = false, is_changed;

	if (in->n_subscribed_topic_names >= 0)
		is_other = consumer_set_names(g, m, in->subscribed_topic_names,
					      in->n_subscribed_topic_names);
	is_other |= consumer_pattern_set(g, m, in->subscribed_topic_regex);
	is_other |= set_if_other(&m->assignor, in->server_assignor);
	is_changed = is_other | set_if_other(&m->rack, in->rack_id);
	if (in->rebalance_timeout_ms >= 0 && in->rebalance_timeout_ms != m->rebalance_ms) {
		m->rebalance_ms = in->rebalance_timeout_ms;
		is_changed = true;
	}
	if (!str_eq(m->client_id, b->client_id) || !str_eq(m->client_host, b->client_host)) {
		member_set_text(&m->client_id, b->client_id);
		member_set_text(&m->client_host, b->client_host);
		is_changed = true;
	}
	if (is_changed)
		consumer_changed(g, m, CHANGED_MEMBER);
	if (is_new || is_other)
		consumer_next_epoch(g, is_new ? "a member joined" : "a member has other topics", m);
}

/* A static member that will be back keeps its partitions until its session is over. */
static void leave(struct consumer_group *g, struct consumer_member *m, int32_t epoch,
		  int64_t now_ms)
{
	if (epoch == LEAVES) {
		consumer_fence(g, m, "a member left");
		return;
	}
	consumer_disown(g, m, &m->revoking);
	partition_set_free(&m->revoking);
	for (int32_t i = 0; i < m->assigned.n; i++)
		m->assigned.v[i].epoch = 0;
	m->state = CONSUMER_STABLE;
	m->revoke_ms = INT64_MAX;
	m->previous_epoch = m->epoch;
	m->epoch = WILL_BE_BACK;
	consumer_changed(g, m, CHANGED_CURRENT);
	consumer_touch(g, m, now_ms);
}

/* ---- what it is told ------------------------------------------------------------------------- */

static void tell_parts(const struct consumer_group *g, const struct partition_set *s,
		       struct arena *a, struct consumer_group_heartbeat_response_assignment *out)
{
	struct consumer_group_heartbeat_response_topic_partition *t = NULL;
	int32_t n = 0, *numbers = arena_must(a, sizeof(n) * (size_t)(s->n + 1));

	for (int32_t i = 0; i < s->n; i++)
		n += i == 0 || s->v[i].topic != s->v[i - 1].topic;
	out->topic_partitions =
		schema_new(&consumer_group_heartbeat_response_topic_partition_schema, a, n);
	for (int32_t i = 0; i < s->n; i++) {
		if (i == 0 || s->v[i].topic != s->v[i - 1].topic) {
			t = &out->topic_partitions[out->n_topic_partitions++];
			t->topic_id = g->topics[s->v[i].topic]->id;
			t->partitions = numbers + i;
		}
		t->partitions[t->n_partitions++] = s->v[i].number;
	}
}

static void answer(const struct consumer_group *g, const struct consumer_member *m,
		   struct consumer_beat *b, bool tell)
{
	struct consumer_group_heartbeat_response *out = b->out;

	out->member_id = arena_str(b->arena, m->id);
	out->member_epoch = m->epoch;
	out->heartbeat_interval_ms = b->interval_ms;
	if (!tell)
		return;
	out->assignment =
		schema_new(&consumer_group_heartbeat_response_assignment_schema, b->arena, 1);
	tell_parts(g, &m->assigned, b->arena, out->assignment);
}
