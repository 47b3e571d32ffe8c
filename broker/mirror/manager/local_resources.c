#include "broker/mirror/manager/local_resources.h"

#include "broker/coord/kinds.h"
#include "broker/mirror/manager/requests.h"
#include "broker/mirror/manager/round.h"
#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/list_groups.h"
#include "kafka/list_transactions.h"

struct local_resources {
	struct task_list listed; /* mirror_resource */
	bool is_incomplete;
};

static void add_listed(struct mirror_task *t, enum acl_type type, struct str name)
{
	struct mirror_resource *r = arena_must(&t->arena, sizeof(*r));
	struct local_resources *l = t->round;

	*r = (struct mirror_resource){ type, arena_str(&t->arena, name), MIRROR_ROLE_LOCAL };
	task_list_add(&t->arena, &l->listed, r);
}

static void on_groups(struct task_call *c, const void *response)
{
	const struct list_groups_response *r = response;
	struct local_resources *l = c->task->round;

	l->is_incomplete |= !r || r->error_code != KERR_NONE;
	for (int32_t i = 0; r && i < r->n_groups; i++)
		add_listed(c->task, ACL_GROUP, r->groups[i].group_id);
}

static void on_transactions(struct task_call *c, const void *response)
{
	const struct list_transactions_response *r = response;
	struct local_resources *l = c->task->round;

	l->is_incomplete |= !r || r->error_code != KERR_NONE;
	for (int32_t i = 0; r && i < r->n_transaction_states; i++)
		add_listed(c->task, ACL_TRANSACTIONAL_ID,
			   r->transaction_states[i].transactional_id);
}

static void ask_coordinators(struct mirror_task *t, struct str topic_name, int key,
			     task_response_fn *on_response)
{
	const struct image_topic *topic = image_topic_named(t->image, topic_name);
	struct local_resources *l = t->round;
	struct task_list leaders = { 0 };

	for (int32_t i = 0; topic && i < topic->n_partitions; i++)
		if (image_partition(topic, i)->leader < 0)
			l->is_incomplete = true;
		else
			task_enqueue(t, &leaders, image_partition(topic, i)->leader, l);
	for (int32_t i = 0; i < leaders.n; i++) {
		struct task_call *c = task_call_new(t, on_response, NULL);

		task_send_broker(c, ((struct task_queue *)leaders.v[i])->key, key,
				 schema_new(api_find(key)->request, &c->arena, 1));
	}
}

void local_resources_request(struct mirror_task *t)
{
	if (!t->mirror->copies_acls)
		return;
	t->round = arena_must(&t->arena, sizeof(struct local_resources));
	ask_coordinators(t, COORD_TOPIC, API_LIST_GROUPS, on_groups);
	ask_coordinators(t, TXN_TOPIC, API_LIST_TRANSACTIONS, on_transactions);
}

static bool selects_names(void *arg, enum acl_type type, struct str name, bool is_prefix)
{
	const struct mirror_manager *m = arg;

	if (type == ACL_TRANSACTIONAL_ID)
		return true;
	if (type == ACL_GROUP)
		return m->groups &&
		       (is_prefix ? mirror_pattern_covers_prefix(str_of(m->mirror->groups), name)
				  : topic_pattern_matches(m->groups, name));
	if (!is_prefix)
		return mirror_selects_topic(m, name);
	return m->topics && !m->excluded_topics &&
	       mirror_pattern_covers_prefix(str_of(m->mirror->topics), name);
}

static bool is_group_mirrored(const struct source_group *g)
{
	return g && g->offsets.n > 0;
}

struct mirror_acl_rules local_resources_build_rules(struct mirror_task *t)
{
	const struct local_resources *l = t->round;
	struct mirror_manager *m = t->manager;
	size_t cap = (size_t)l->listed.n + m->source_groups.n + (size_t)m->image->n_topics +
		     m->mirror->n_deleted_topics;
	struct mirror_resource *v = arena_must(&t->arena, sizeof(*v) * (cap + 1));
	bool has_local_topics = false;
	int32_t n = 0;

	for (int32_t i = 0; i < l->listed.n; i++) {
		const struct mirror_resource *r = l->listed.v[i];

		if (r->type != ACL_GROUP ||
		    !is_group_mirrored(strmap_find(&m->source_groups, r->name)))
			v[n++] = *r;
	}
	STRMAP_FOR (slot, &m->source_groups)
		if (is_group_mirrored(slot->value))
			v[n++] = (struct mirror_resource){ ACL_GROUP, slot->key, MIRROR_ROLE_COPY };
	/* The internal topics count as local if they may hold the state of local topics. */
	for (int is_internal = 0; is_internal <= has_local_topics; is_internal++)
		for (int32_t i = 0; i < m->image->n_topics; i++) {
			const struct image_topic *topic = image_topic_at(m->image, i);
			enum mirror_role role = MIRROR_ROLE_LOCAL;

			if (mirror_skips_topic(topic->name) != is_internal)
				continue;
			if (mirror_owns_topic(m, topic))
				role = mirror_topic_is_read_only(topic) ? MIRROR_ROLE_COPY
									: MIRROR_ROLE_FORMER_COPY;
			has_local_topics |= role == MIRROR_ROLE_LOCAL;
			v[n++] = (struct mirror_resource){ ACL_TOPIC, topic->name, role };
		}
	for (size_t i = 0; i < m->mirror->n_deleted_topics; i++)
		v[n++] = (struct mirror_resource){ ACL_TOPIC, str_of(m->mirror->deleted_topics[i]),
						   MIRROR_ROLE_FORMER_COPY };
	return (struct mirror_acl_rules){ .acls = m->image->acls,
					  .allows_everyone = m->shard->broker->conf->allow_everyone,
					  .resources = v,
					  .n_resources = n,
					  .has_only_topics = l->is_incomplete,
					  .selects = selects_names,
					  .arg = m };
}
