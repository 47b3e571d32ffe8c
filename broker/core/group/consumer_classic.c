#include "broker/core/group/consumer_classic.h"

#include "broker/core/group/consumer_priv.h"
#include "broker/core/group/subscription.h"
#include "kafka/group_record.h"

#define WORK_MAX ((size_t)64 << 20) /* of one member's words, taken apart */

static struct str assignment_of(const struct consumer_group *, const struct consumer_member *,
				const struct partition_set *, struct arena *);

/* ---- JoinGroup ------------------------------------------------------------------------------- */

static bool all_know(const struct consumer_group *g, const struct consumer_member *but,
		     struct str name)
{
	if (g->n_classic == 0)
		return true;
	LIST_FOR (m, &g->members, struct consumer_member, node) {
		bool knows = !m->classic || m == but;
		for (int32_t i = 0; !knows && i < m->classic->n_protocols; i++)
			knows = str_eq(m->classic->protocols[i].name, name);
		if (!knows)
			return false;
	}
	return true;
}

static bool has_common_protocol(const struct consumer_group *g, const struct consumer_member *but,
				const struct classic_protocol *p, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		if (all_know(g, but, p[i].name))
			return true;
	return false;
}

static enum kerr refuse(const struct consumer_group *g, const struct consumer_now *now,
			const struct classic_join *j, struct consumer_member **m)
{
	enum kerr e = KERR_NONE;

	*m = strmap_find(&g->by_id, j->member_id);
	if (!str_null(j->instance)) {
		*m = strmap_find(&g->by_instance, j->instance);
		if (*m && j->member_id.n > 0 && !str_eq((*m)->id, j->member_id))
			e = KERR_FENCED_INSTANCE_ID;
		else if (!*m && j->member_id.n > 0)
			e = KERR_UNKNOWN_MEMBER_ID;
	}
	if (e != KERR_NONE)
		return e;
	if (now->conf->policy == CONSUMER_DISABLED || j->n_protocols <= 0 ||
	    j->n_protocols > CLASSIC_PROTOCOLS_MAX || !str_eq(j->protocol_type, STR("consumer")) ||
	    !has_common_protocol(g, *m, j->protocols, j->n_protocols))
		return KERR_INCONSISTENT_GROUP_PROTOCOL;
	if (!*m && (int32_t)g->by_id.n >= now->conf->size_max)
		return KERR_GROUP_MAX_SIZE_REACHED;
	return j->member_id.n == 0 && j->returns && str_null(j->instance) ? KERR_MEMBER_ID_REQUIRED
									  : KERR_NONE;
}

static void set_classic(struct consumer_group *g, struct consumer_member *m,
			const struct classic_protocol *p, int32_t n, int32_t session_ms)
{
	g->n_classic += !m->classic;
	consumer_free_classic(m);
	m->classic = mem_alloc(sizeof(*m->classic));
	m->classic->protocols = mem_alloc(sizeof(*m->classic->protocols) * (size_t)(n + 1));
	m->classic->session_ms = session_ms;
	m->session_ms = session_ms;
	for (int32_t i = 0; i < n; i++) {
		struct consumer_protocol *to = &m->classic->protocols[m->classic->n_protocols++];
		member_set_text(&to->name, p[i].name);
		member_set_text(&to->metadata, p[i].metadata);
	}
}

/* The process of a static member began anew, or it is the same one. */
static struct consumer_member *take(struct consumer_group *g, const struct classic_join *j,
				    struct consumer_member *m)
{
	struct str id = j->member_id.n > 0 ? j->member_id : j->new_id;

	if (!m) {
		m = consumer_add(g, id, j->instance);
		consumer_changed(g, m, CHANGED_ALL);
	} else if (!str_eq(m->id, id) || m->epoch < 0) {
		consumer_rename(g, m, id);
		g->n_settled -= m->settled_epoch == g->target_epoch;
		m->settled_epoch = -1;
		m->epoch = m->previous_epoch = 0;
		consumer_changed(g, m, CHANGED_ALL);
	}
	member_set_text(&m->client_id, j->client_id);
	member_set_text(&m->client_host, j->client_host);
	m->rebalance_ms = j->rebalance_ms;
	set_classic(g, m, j->protocols, j->n_protocols, j->session_ms);
	return m;
}

static struct partition_set parts_of(struct consumer_group *g, const struct image *im,
				     const struct consumer_protocol_subscription_owned_partition *v,
				     int32_t n)
{
	struct partition_set out = { NULL, 0 };

	for (int32_t i = 0; i < n; i++) {
		const struct image_topic *t = image_topic_named(im, v[i].topic);
		int32_t at = t ? consumer_topic_number(g, t->id) : -1;
		for (int32_t k = 0; t && k < v[i].n_partitions; k++)
			if (v[i].partitions[k] >= 0 && v[i].partitions[k] < t->n_partitions)
				partition_set_add(&out, (struct part){ at, v[i].partitions[k], 0 });
	}
	partition_set_sort(&out);
	return out;
}

void consumer_join(struct consumer_group *g, const struct consumer_now *now, struct classic_join *j,
		   const struct consumer_member **out)
{
	struct consumer_protocol_subscription s;
	struct consumer_said said = { .is_told = true };
	struct consumer_member *m = NULL;
	struct arena a;
	bool is_new, had_pattern;

	*out = NULL;
	arena_init(&a, WORK_MAX);
	j->error = refuse(g, now, j, &m);
	if (j->error == KERR_NONE && subscription_read(j->protocols[0].metadata, &a, &s))
		j->error = KERR_INCONSISTENT_GROUP_PROTOCOL;
	if (j->error == KERR_NONE && !consumer_may_subscribe(g, m, s.topics, s.n_topics))
		j->error = KERR_GROUP_MAX_SIZE_REACHED;
	if (j->error == KERR_NONE) {
		is_new = !m;
		m = take(g, j, m);
		/* A static member may have used the consumer protocol until now. */
		had_pattern = consumer_pattern_set(g, m, STR(""));
		member_set_text(&m->assignor, (struct str){ 0 });
		if (consumer_set_names(g, m, s.topics, s.n_topics) || is_new || had_pattern)
			consumer_next_epoch(
				g, is_new ? "a member joined" : "a member has other topics", m);
		consumer_changed(g, m, CHANGED_MEMBER);
		consumer_refresh(g, now);
		said.parts = parts_of(g, now->image, s.owned_partitions, s.n_owned_partitions);
		(void)consumer_settle(g, m, &said, now);
		partition_set_free(&said.parts);
		m->revoke_ms = now->ms + i32_max(m->rebalance_ms, 1000); /* for its SyncGroup */
		consumer_wake_at(g, m->revoke_ms);
		consumer_touch(g, m, now->ms);
		*out = m;
	}
	arena_fini(&a);
}

struct str consumer_protocol_name(const struct consumer_member *m)
{
	return m->classic && m->classic->n_protocols > 0 ? m->classic->protocols[0].name : STR("");
}

/* ---- SyncGroup, Heartbeat, LeaveGroup -------------------------------------------------------- */

static enum kerr find(const struct consumer_group *g, struct str id, struct str instance,
		      struct consumer_member **out)
{
	struct consumer_member *m = *out = strmap_find(&g->by_id, id), *known;

	if (str_null(instance))
		return m ? KERR_NONE : KERR_UNKNOWN_MEMBER_ID;
	known = strmap_find(&g->by_instance, instance);
	if (!known)
		return KERR_UNKNOWN_MEMBER_ID;
	return known == m ? KERR_NONE : KERR_FENCED_INSTANCE_ID;
}

static enum kerr find_classic(const struct consumer_group *g, struct str id, struct str instance,
			      int32_t generation, struct consumer_member **out)
{
	enum kerr e = find(g, id, instance, out);

	if (e != KERR_NONE || !(*out)->classic)
		return e != KERR_NONE ? e : KERR_UNKNOWN_MEMBER_ID;
	return generation == (*out)->epoch ? KERR_NONE : KERR_ILLEGAL_GENERATION;
}

enum kerr consumer_sync(struct consumer_group *g, const struct consumer_now *now,
			const struct classic_sync *s, struct arena *a, struct str *assignment)
{
	struct consumer_member *m;
	enum kerr e = find_classic(g, s->member_id, s->instance, s->generation, &m);

	if (e != KERR_NONE)
		return e;
	if ((!str_null(s->protocol_type) && !str_eq(s->protocol_type, STR("consumer"))) ||
	    (!str_null(s->protocol) && !str_eq(s->protocol, consumer_protocol_name(m))))
		return KERR_INCONSISTENT_GROUP_PROTOCOL;
	if (m->epoch < g->target_epoch && m->state != CONSUMER_UNREVOKED)
		return KERR_REBALANCE_IN_PROGRESS;
	if (m->state != CONSUMER_UNREVOKED)
		m->revoke_ms = INT64_MAX;
	consumer_touch(g, m, now->ms);
	*assignment = assignment_of(g, m, &m->assigned, a);
	return KERR_NONE;
}

/* Once it was told that there is news it has its rebalance timeout to join again. */
enum kerr consumer_heartbeat(struct consumer_group *g, const struct consumer_now *now,
			     struct str id, struct str instance, int32_t generation)
{
	struct consumer_member *m;
	enum kerr e = find_classic(g, id, instance, generation, &m);

	if (e != KERR_NONE)
		return e;
	consumer_touch(g, m, now->ms);
	consumer_refresh(g, now);
	if (!consumer_can_go_on(g, m))
		return KERR_NONE;
	m->revoke_ms = i64_min(m->revoke_ms, now->ms + i32_max(m->rebalance_ms, 1000));
	consumer_wake_at(g, m->revoke_ms);
	return KERR_REBALANCE_IN_PROGRESS;
}

/* Without an id, but with an instance: an operator removes a static member. */
enum kerr consumer_leave(struct consumer_group *g, struct str id, struct str instance)
{
	struct consumer_member *m = NULL;
	enum kerr e = KERR_NONE;

	if (id.n == 0 && !str_null(instance))
		m = strmap_find(&g->by_instance, instance);
	else
		e = find(g, id, instance, &m);
	if (e != KERR_NONE || !m)
		return e != KERR_NONE ? e : KERR_UNKNOWN_MEMBER_ID;
	consumer_fence(g, m, "a member left");
	return KERR_NONE;
}

/* ---- from one protocol to the other ---------------------------------------------------------- */

/* An assignor of its own, which puts its own data into assignments, cannot be replaced. */
static const char *take_member(struct consumer_group *g, const struct classic_group *from,
			       const struct classic_member *old, const struct consumer_now *now)
{
	struct consumer_protocol_subscription s;
	struct consumer_protocol_assignment got = { NULL, 0, { 0 } };
	struct consumer_member *m;
	const char *why = NULL;
	struct arena a;

	arena_init(&a, WORK_MAX);
	if (old->n_protocols == 0 || subscription_read(old->protocols[0].metadata, &a, &s) ||
	    (old->assignment.n > 0 && assignment_read(old->assignment, &a, &got)))
		why = "a member's subscription or assignment cannot be parsed";
	else if (got.user_data.n > 0)
		why = "it uses a custom assignor that stores user data in assignments";
	if (!why) {
		m = consumer_add(g, old->id, old->instance);
		member_set_text(&m->client_id, old->client_id);
		member_set_text(&m->client_host, old->client_host);
		m->rebalance_ms = old->rebalance_ms;
		m->epoch = m->previous_epoch = from->generation;
		set_classic(g, m, old->protocols, old->n_protocols, old->session_ms);
		(void)consumer_set_names(g, m, s.topics, s.n_topics);
		m->target = parts_of(g, now->image,
				     (const struct consumer_protocol_subscription_owned_partition
					      *)(const void *)got.assigned_partitions,
				     got.n_assigned_partitions);
		for (int32_t i = 0; i < m->target.n; i++)
			if (!consumer_owner(g, m->target.v[i]))
				partition_set_add(&m->assigned, m->target.v[i]);
		consumer_own(g, m, &m->assigned);
		m->settled_epoch = g->target_epoch;
		g->n_settled++;
		consumer_touch(g, m, now->ms);
		consumer_changed(g, m, CHANGED_ALL);
	}
	arena_fini(&a);
	return why;
}

const char *consumer_take_over(struct consumer_group *g, const struct classic_group *from,
			       const struct consumer_now *now)
{
	const char *why = NULL;

	if (now->conf->policy != CONSUMER_BIDIRECTIONAL && now->conf->policy != CONSUMER_UPGRADE)
		return "group.consumer.migration.policy does not allow the upgrade";
	if (!str_eq(from->protocol_type, STR("consumer")))
		return "its members are not consumers";
	if (classic_size(from) >= now->conf->size_max)
		return "it has too many members";
	g->epoch = g->target_epoch = from->generation;
	LIST_FOR (m, &from->members, struct classic_member, node)
		why = why ? why : take_member(g, from, m, now);
	return why;
}

bool consumer_is_outdated(const struct consumer_group *g, const struct consumer_conf *conf,
			  int32_t size_max)
{
	return g->n_classic > 0 && g->n_classic == (int32_t)g->by_id.n &&
	       g->n_classic <= size_max &&
	       (conf->policy == CONSUMER_BIDIRECTIONAL || conf->policy == CONSUMER_DOWNGRADE);
}

static struct str metadata_of(const struct consumer_member *m, struct str name)
{
	for (int32_t i = 0; i < m->classic->n_protocols; i++)
		if (str_eq(m->classic->protocols[i].name, name))
			return m->classic->protocols[i].metadata;
	return (struct str){ 0 };
}

/* Its generation is the epoch that its members know. */
void consumer_hand_back(const struct consumer_group *g, struct arena *a,
			struct group_record_value *out)
{
	const struct consumer_member *first = LIST_FIRST(&g->members, struct consumer_member, node);
	struct str protocol = consumer_protocol_name(first);

	for (int32_t i = first->classic->n_protocols - 1; i >= 0; i--)
		if (all_know(g, first, first->classic->protocols[i].name))
			protocol = first->classic->protocols[i].name;
	schema_init(&group_record_value_schema, out);
	out->protocol_type = STR("consumer");
	out->protocol = protocol;
	out->generation = g->target_epoch;
	out->leader = first->id;
	out->members = schema_new(&group_record_value_member_schema, a, (int32_t)g->by_id.n);
	LIST_FOR (m, &g->members, struct consumer_member, node)
		out->members[out->n_members++] = (struct group_record_value_member){
			.member_id = m->id,
			.group_instance_id = m->instance,
			.client_id = m->client_id,
			.client_host = m->client_host,
			.rebalance_timeout = m->rebalance_ms,
			.session_timeout = m->classic->session_ms,
			.subscription = metadata_of(m, protocol),
			.assignment = assignment_of(g, m, &m->target, a),
		};
}

static struct str assignment_of(const struct consumer_group *g, const struct consumer_member *m,
				const struct partition_set *s, struct arena *a)
{
	struct consumer_protocol_assignment v = { NULL, 0, { 0 } };
	struct consumer_protocol_assignment_assigned_partition *t = NULL;
	int32_t *numbers = arena_must(a, sizeof(*numbers) * (size_t)(s->n + 1)), n = 0;

	for (int32_t i = 0; i < s->n; i++)
		n += i == 0 || s->v[i].topic != s->v[i - 1].topic;
	v.assigned_partitions =
		schema_new(&consumer_protocol_assignment_assigned_partition_schema, a, n);
	for (int32_t i = 0; i < s->n; i++) {
		if (i == 0 || s->v[i].topic != s->v[i - 1].topic) {
			t = &v.assigned_partitions[v.n_assigned_partitions++];
			t->topic = str_null(g->topics[s->v[i].topic]->name)
					   ? STR("")
					   : g->topics[s->v[i].topic]->name;
			t->partitions = numbers + i;
		}
		t->partitions[t->n_partitions++] = s->v[i].number;
	}
	return assignment_write(m->classic->protocols[0].metadata, &v, a);
}
