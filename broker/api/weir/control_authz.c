/* control_authz.c - see control_authz.h. */
#include "broker/api/weir/control_authz.h"

#include "broker/api/admin/group_configs.h"
#include "broker/api/admin/internal_topic_use.h"
#include "broker/api/forward.h"
#include "broker/api/security/visibility.h"
#include "common/base/uuid_pb.h"
#include "common/meta/remote_log.h"

static bool may_change_topics(struct req *, const Weir__Request *, struct refusal *);
static bool may_change_configs(struct req *, const Weir__AlterConfigs *, struct refusal *);

/* ---- questions ------------------------------------------------------------------------------- */

static bool needs(struct req *q, enum acl_op op, enum acl_type type, struct str name,
		  struct refusal *why)
{
	if (authz_authorize(q, op, type, name))
		return true;
	*why = authz_refusal(q, op, type, name);
	return false;
}

static bool needs_cluster(struct req *q, enum acl_op op, struct refusal *why)
{
	return needs(q, op, ACL_CLUSTER, ACL_THE_CLUSTER, why);
}

static bool may_look_at_groups(struct req *q, const Weir__DescribeLag *m, struct refusal *why)
{
	if (m->n_groups == 0)
		return needs_cluster(q, ACL_DESCRIBE, why);
	for (size_t i = 0; i < m->n_groups; i++) {
		struct str name = { (const char *)m->groups[i].data, m->groups[i].len };

		if (!needs(q, ACL_DESCRIBE, ACL_GROUP, name.at ? name : STR(""), why))
			return false;
	}
	return true;
}

/* Any caller may check its own permissions. */
static bool may_judge(struct req *q, const Weir__CheckAuthz *m, struct refusal *why)
{
	return m->is_for_caller || str_eq(str_of(m->principal), q->caller->who.principal) ||
	       needs_cluster(q, ACL_DESCRIBE, why);
}

/* The same rights as for deleting the topics. */
static bool may_purge(struct req *q, const char *topic, struct refusal *why)
{
	if (authz_allows(q, ACL_DELETE, ACL_CLUSTER, ACL_THE_CLUSTER))
		return true;
	if (topic)
		return needs(q, ACL_DELETE, ACL_TOPIC, str_of(topic), why);
	return visibility_allows_all(q, ACL_DELETE, ACL_TOPIC) || needs_cluster(q, ACL_DELETE, why);
}

static bool may_purge_tier(struct req *q, const Weir__PurgeTier *m, struct refusal *why)
{
	struct uuid id;
	bool is_valid = q->image && uuid_of(&m->topic_id, &id);

	return may_purge(q, is_valid ? remote_logs_get_topic_name(q->image, id).at : NULL, why);
}

/* Restoring needs the cluster's right: under another name the records get other readers. */
static bool may_use_trash(struct req *q, const Weir__TrashRequest *m, struct refusal *why)
{
	if (m->n_stage > 0 && !needs_cluster(q, ACL_ALTER, why))
		return false;
	if (m->purge)
		return may_purge(q, m->topic, why);
	if (!m->topic)
		return m->n_stage > 0 || needs_cluster(q, ACL_DESCRIBE, why);
	/* A restore or purge begins with the list of the topic that the caller has named. */
	return authz_allows(q, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER) ||
	       authz_allows(q, ACL_DELETE, ACL_CLUSTER, ACL_THE_CLUSTER) ||
	       needs(q, ACL_DESCRIBE, ACL_TOPIC, str_of(m->topic), why);
}

bool control_admit(struct req *q, const Weir__Request *m, struct refusal *why)
{
	if (m->body_case == WEIR__REQUEST__BODY_ALTER_CONFIGS)
		return may_change_configs(q, m->alter_configs, why);
	if (!authz_applies(q))
		return true;
	switch ((int)m->body_case) {
	/* Their answers lose what he may not see. */
	case WEIR__REQUEST__BODY_READ_LOG:
	case WEIR__REQUEST__BODY_READ_SNAPSHOT:
	case WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER: return true;
	case WEIR__REQUEST__BODY_DESCRIBE_LAG: return may_look_at_groups(q, m->describe_lag, why);
	case WEIR__REQUEST__BODY_CHECK_AUTHZ: return may_judge(q, m->check_authz, why);
	case WEIR__REQUEST__BODY_TRASH: return may_use_trash(q, m->trash, why);
	case WEIR__REQUEST__BODY_PURGE_TIER: return may_purge_tier(q, m->purge_tier, why);
	case WEIR__REQUEST__BODY_ALTER_QUOTAS: return needs_cluster(q, ACL_ALTER_CONFIGS, why);
	case WEIR__REQUEST__BODY_DESCRIBE_USAGE: return needs_cluster(q, ACL_DESCRIBE_CONFIGS, why);
	case WEIR__REQUEST__BODY_READ_POSITIONS: return needs_cluster(q, ACL_CLUSTER_ACTION, why);
	case WEIR__REQUEST__BODY_DESCRIBE_QUORUM:
	case WEIR__REQUEST__BODY_DESCRIBE_BALANCER:
	case WEIR__REQUEST__BODY_DESCRIBE_HOSTS:
	case WEIR__REQUEST__BODY_CHECK_REASSIGNMENT: return needs_cluster(q, ACL_DESCRIBE, why);
	case WEIR__REQUEST__BODY_CREATE_TOPICS:
	case WEIR__REQUEST__BODY_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_CHECK_DELETE_TOPICS:
	case WEIR__REQUEST__BODY_CREATE_PARTITIONS: return may_change_topics(q, m, why);
	default: return needs_cluster(q, ACL_ALTER, why);
	}
}

static bool may_delete(struct req *q, const Weir__DeleteTopic *m, struct refusal *why)
{
	struct str name = str_of(m->name);
	const struct image_topic *t;
	struct uuid id;

	if (str_null(name) && m->has_id && uuid_of(&m->id, &id)) {
		t = q->image ? image_topic_by_id(q->image, id) : NULL;
		name = t ? t->name : STR("");
	}
	return needs(q, ACL_DELETE, ACL_TOPIC, str_null(name) ? STR("") : name, why);
}

/* A right on the cluster does for all topics. */
static bool may_change_topics(struct req *q, const Weir__Request *m, struct refusal *why)
{
	const Weir__DeleteTopics *deletions = get_topic_deletions(m);
	bool ok = true;

	if (m->body_case == WEIR__REQUEST__BODY_CREATE_TOPICS &&
	    !authz_allows(q, ACL_CREATE, ACL_CLUSTER, ACL_THE_CLUSTER))
		for (size_t i = 0; ok && i < m->create_topics->n_topics; i++)
			ok = needs(q, ACL_CREATE, ACL_TOPIC,
				   str_of(m->create_topics->topics[i]->name), why);
	if (m->body_case == WEIR__REQUEST__BODY_CREATE_TOPICS)
		for (size_t i = 0; ok && i < m->create_topics->n_topics; i++)
			ok = !m->create_topics->topics[i]->restored ||
			     needs_cluster(q, ACL_ALTER, why);
	if (deletions && !authz_allows(q, ACL_DELETE, ACL_CLUSTER, ACL_THE_CLUSTER))
		for (size_t i = 0; ok && i < deletions->n_topics; i++)
			ok = may_delete(q, deletions->topics[i], why);
	if (m->body_case == WEIR__REQUEST__BODY_CREATE_PARTITIONS)
		for (size_t i = 0; ok && i < m->create_partitions->n_topics; i++)
			ok = needs(q, ACL_ALTER, ACL_TOPIC,
				   str_of(m->create_partitions->topics[i]->name), why);
	return ok;
}

static struct authz_ask config_of(int32_t type, const char *name, enum acl_op op)
{
	struct authz_ask a = { .op = op, .type = ACL_CLUSTER, .name = ACL_THE_CLUSTER };

	if (type == IMAGE_TOPIC || type == IMAGE_GROUP) {
		a.type = type == IMAGE_TOPIC ? ACL_TOPIC : ACL_GROUP;
		a.name = str_of(name);
	}
	return a;
}

static bool may_change_configs(struct req *q, const Weir__AlterConfigs *m, struct refusal *why)
{
	bool ok = true;

	for (size_t i = 0; ok && i < m->n_resources; i++) {
		const Weir__AlterConfigsResource *r = m->resources[i];
		struct authz_ask a = config_of(r->type, r->name, ACL_ALTER_CONFIGS);

		ok = needs(q, a.op, a.type, a.name, why);
		for (size_t k = 0; ok && k < r->n_configs; k++)
			ok = r->configs[k]->op == WEIR__CONFIG_OP__CONFIG_DELETE ||
			     group_configs_admit(q, r->type, str_of(r->configs[k]->name),
						 str_of(r->configs[k]->value), why);
	}
	return ok;
}

/* ---- answers --------------------------------------------------------------------------------- */

static bool may_see_topic(const struct req *q, const ProtobufCBinaryData *topic_id)
{
	const struct image_topic *t = NULL;
	struct uuid id;

	if (q->image && uuid_of(topic_id, &id))
		t = image_topic_by_id(q->image, id);
	return t && authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, t->name);
}

static bool may_see_config(const struct req *q, const Weir__ConfigRecord *r)
{
	struct authz_ask a = config_of(r->resource_type, r->resource, ACL_DESCRIBE_CONFIGS);

	return authz_allows(q, a.op, a.type, a.name);
}

/* Whoever may restore or purge any topic has to find a deleted one. */
static bool may_see_remote_log(const struct req *q, const Weir__RemoteLogRecord *r)
{
	if (!r->deleted_name)
		return may_see_topic(q, &r->topic_id);
	return authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, str_of(r->deleted_name)) ||
	       authz_allows(q, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER) ||
	       authz_allows(q, ACL_DELETE, ACL_CLUSTER, ACL_THE_CLUSTER);
}

static bool may_see_record(const struct req *q, const Weir__MetadataRecord *r)
{
	switch ((int)r->body_case) {
	case WEIR__METADATA_RECORD__BODY_TOPIC:
		return authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, str_of(r->topic->name));
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE:
		return may_see_topic(q, &r->topic_remove->id);
	case WEIR__METADATA_RECORD__BODY_PARTITION:
		return may_see_topic(q, &r->partition->topic_id);
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		return may_see_topic(q, &r->partition_change->topic_id);
	case WEIR__METADATA_RECORD__BODY_REPLICA_DIRS:
		return may_see_topic(q, &r->replica_dirs->topic_id);
	case WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC:
		return may_see_topic(q, &r->mirror_topic->topic_id);
	case WEIR__METADATA_RECORD__BODY_REMOTE_LOG: return may_see_remote_log(q, r->remote_log);
	case WEIR__METADATA_RECORD__BODY_CONFIG: return may_see_config(q, r->config);
	case WEIR__METADATA_RECORD__BODY_QUOTA:
		return authz_allows(q, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_THE_CLUSTER);
	case WEIR__METADATA_RECORD__BODY_BALANCER:
		return authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER) &&
		       (!r->balancer->disk_move ||
			may_see_topic(q, &r->balancer->disk_move->topic_id));
	/* Every client learns who the brokers are. */
	case WEIR__METADATA_RECORD__BODY_BROKER:
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
	case WEIR__METADATA_RECORD__BODY_FEATURE:
	case WEIR__METADATA_RECORD__BODY_LEADER: return true;
	case WEIR__METADATA_RECORD__BODY_NOOP:
		return !r->noop->deleted_cuts ||
		       authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER);
	default: return authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER);
	}
}

/* Which part of the cluster it tells of. */
static int32_t part_of(const struct req *q, const Weir__MetadataRecord *r)
{
	switch ((int)r->body_case) {
	case WEIR__METADATA_RECORD__BODY_TOPIC: return WEIR__HIDDEN_PART__HIDDEN_TOPICS;
	/* Nobody sees those of a topic that is gone, or that this broker has yet to hear of: who
	 * may see every topic misses nothing. */
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE:
	case WEIR__METADATA_RECORD__BODY_REPLICA_DIRS:
	case WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC:
	case WEIR__METADATA_RECORD__BODY_REMOTE_LOG:
	case WEIR__METADATA_RECORD__BODY_PARTITION:
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		return authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, STR(""))
			       ? 0
			       : WEIR__HIDDEN_PART__HIDDEN_TOPICS;
	case WEIR__METADATA_RECORD__BODY_CONFIG:
		return r->config->resource_type == IMAGE_GROUP
			       ? WEIR__HIDDEN_PART__HIDDEN_GROUP_CONFIGS
			       : WEIR__HIDDEN_PART__HIDDEN_CONFIGS;
	case WEIR__METADATA_RECORD__BODY_BALANCER:
		if (!authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER))
			return WEIR__HIDDEN_PART__HIDDEN_CLUSTER;
		return visibility_is_complete(q, ACL_TOPIC) ? 0 : WEIR__HIDDEN_PART__HIDDEN_TOPICS;
	case WEIR__METADATA_RECORD__BODY_QUOTA:
		return WEIR__HIDDEN_PART__HIDDEN_QUOTAS |
		       (authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER)
				? 0
				: WEIR__HIDDEN_PART__HIDDEN_CLUSTER);
	default: return WEIR__HIDDEN_PART__HIDDEN_CLUSTER;
	}
}

static int32_t hide_mirror_topics(struct req *q, Weir__MirrorRecord *m)
{
	size_t all = m->n_deleted_topics;

	if (visibility_shows_patterns(q))
		return 0;
	m->topics = m->topics ? forward_z(q, STR("(hidden)")) : NULL;
	m->excluded_topics = m->excluded_topics ? forward_z(q, STR("(hidden)")) : NULL;
	m->n_deleted_topics = 0;
	for (size_t i = 0; i < all; i++)
		if (authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, str_of(m->deleted_topics[i])))
			m->deleted_topics[m->n_deleted_topics++] = m->deleted_topics[i];
	return WEIR__HIDDEN_PART__HIDDEN_MIRROR_PATTERNS;
}

/* Its place stays, for readers count records; what it was is nothing.  The parts that it took. */
static int32_t hide(struct req *q, Weir__MetadataRecord *r)
{
	static Weir__NoOpRecord nothing = WEIR__NO_OP_RECORD__INIT;
	int32_t parts = 0;

	if ((r->by || r->by_host) && !authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER)) {
		r->by = r->by_host = NULL;
		parts = WEIR__HIDDEN_PART__HIDDEN_CLUSTER;
	}
	if (r->body_case == WEIR__METADATA_RECORD__BODY_BROKER &&
	    !authz_allows(q, ACL_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_THE_CLUSTER))
		r->broker->retention = NULL;
	if (r->body_case == WEIR__METADATA_RECORD__BODY_MIRROR)
		parts |= hide_mirror_topics(q, r->mirror);
	if (may_see_record(q, r))
		return parts;
	parts |= part_of(q, r);
	*r = (Weir__MetadataRecord)WEIR__METADATA_RECORD__INIT;
	r->body_case = WEIR__METADATA_RECORD__BODY_NOOP;
	r->noop = &nothing;
	return parts;
}

/* Directories, and which partition has what trouble, are for those who may look at the cluster. */
static int32_t hide_conditions(struct req *q, Weir__ControllerState *m)
{
	int32_t parts = 0;

	visibility_redact_findings(q, m);
	if (!visibility_is_complete(q, ACL_TRANSACTIONAL_ID))
		m->transactions_hidden_from = forward_z(q, q->caller->who.principal);
	if (authz_allows(q, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER))
		return 0;
	m->clocks = NULL;
	m->findings = NULL;
	for (size_t i = 0; i < m->n_brokers; i++) {
		if (m->brokers[i]->condition)
			parts = WEIR__HIDDEN_PART__HIDDEN_CLUSTER;
		m->brokers[i]->condition = NULL;
	}
	return parts;
}

static int32_t hide_moves(const struct req *q, Weir__BalancerMove **v, size_t *n)
{
	size_t all = *n;

	*n = 0;
	for (size_t i = 0; i < all; i++)
		if (authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, str_of(v[i]->topic)))
			v[(*n)++] = v[i];
	return *n < all ? WEIR__HIDDEN_PART__HIDDEN_TOPICS : 0;
}

/* The totals stay.  An obstacle's sentence may name any topic. */
static int32_t hide_balancer_topics(struct req *q, Weir__BalancerState *m)
{
	int32_t parts = hide_moves(q, m->moving, &m->n_moving);

	if (!m->plan)
		return parts;
	parts |= hide_moves(q, m->plan->moves, &m->plan->n_moves);
	if (m->plan->n_obstacles == 0 || visibility_is_complete(q, ACL_TOPIC))
		return parts;
	m->plan->obstacles[0] =
		forward_z(q, STR("the plan does not reach every goal; ACLs hide the details"));
	m->plan->n_obstacles = 1;
	return WEIR__HIDDEN_PART__HIDDEN_TOPICS;
}

/* The command is told, lest it takes a part for the whole. */
static void tell_hidden(struct req *q, Weir__Response *m, int32_t parts)
{
	Weir__Hidden *hidden = ARENA_NEW(q, Weir__Hidden, 1);

	weir__hidden__init(hidden);
	hidden->parts = parts;
	hidden->principal = forward_z(q, q->caller->who.principal);
	m->status->hidden = parts ? hidden : NULL;
}

static bool sees_all(const struct req *q)
{
	struct authz_ask ask = { q->caller->who.principal, q->caller->who.host, ACL_ALL,
				 ACL_CLUSTER, ACL_THE_CLUSTER };

	return !authz_applies(q) || q->shard->broker->conf->authz_report_only ||
	       authz_decide(q, &ask).why == AUTHZ_SUPER;
}

static struct str pack_filtered(struct req *q, Weir__Response *m, int32_t parts)
{
	uint8_t *at;

	tell_hidden(q, m, parts);
	at = arena_alloc(&q->arena, weir__response__get_packed_size(m));
	return at ? (struct str){ (char *)at, weir__response__pack(m, at) } : STR("");
}

struct str control_show_trash(struct req *q, const Weir__TrashRequest *request, struct str packed)
{
	bool is_named = request->topic || request->n_stage > 0;
	bool may_restore = authz_allows(q, ACL_ALTER, ACL_CLUSTER, ACL_THE_CLUSTER);
	Weir__Response *m;
	struct arena mem; /* unpacked, a long list exceeds the request's limit */
	size_t all;

	if (sees_all(q))
		return packed;
	arena_init(&mem, SIZE_MAX);
	m = ctl_unpack(&weir__response__descriptor, &mem, (const uint8_t *)packed.at, packed.n);
	ASSERT(m && m->body_case == WEIR__RESPONSE__BODY_TRASH);
	all = m->trash->n_entries;
	m->trash->n_entries = 0;
	for (size_t i = 0; i < all; i++) {
		Weir__TrashEntry *e = m->trash->entries[i];

		if (!may_restore &&
		    !authz_allows(q, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, str_of(e->topic)))
			e->n_configs = 0;
		if (is_named || authz_allows(q, ACL_DESCRIBE, ACL_TOPIC, str_of(e->topic)))
			m->trash->entries[m->trash->n_entries++] = e;
	}
	packed = pack_filtered(q, m,
			       m->trash->n_entries < all ? WEIR__HIDDEN_PART__HIDDEN_TOPICS : 0);
	arena_fini(&mem);
	return packed;
}

struct str control_show(struct req *q, Weir__Response *m, struct str packed)
{
	int32_t parts = 0;

	if (sees_all(q))
		return packed;
	if (!m) /* what cannot be read cannot be judged */
		return STR("");
	if (m->body_case == WEIR__RESPONSE__BODY_SNAPSHOT)
		for (size_t i = 0; i < m->snapshot->n_records; i++)
			parts |= hide(q, m->snapshot->records[i]);
	else if (m->body_case == WEIR__RESPONSE__BODY_LOG)
		for (size_t i = 0; i < m->log->n_entries; i++)
			parts |= hide(q, m->log->entries[i]->record);
	else if (m->body_case == WEIR__RESPONSE__BODY_CONTROLLER)
		parts = hide_conditions(q, m->controller);
	else if (m->body_case == WEIR__RESPONSE__BODY_BALANCER)
		parts = hide_balancer_topics(q, m->balancer);
	else
		return packed;
	return pack_filtered(q, m, parts);
}
