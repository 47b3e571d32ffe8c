/* event.c - see event.h. */
#include "common/meta/event.h"
#include "common/base/text.h"
#include "common/meta/health/census.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/mirrors.h"
#include "common/meta/security/quotas.h"

#include <inttypes.h>

const char event_types[] =
	"leader, isr, replicas, partition, broker, topic, config, quorum, feature, user, acl, "
	"quota, mirror, balancer, host";

struct telling {
	struct arena *mem;
	const struct image *before, *now;
	struct event *out;
};

static bool concerns_leader(const Weir__PartitionChangeRecord *c, const struct image_partition *was)
{
	return c->has_conflict || c->has_basis ||
	       (c->has_leader && (!was || was->leader != c->leader));
}

static bool tell_partition_change(struct telling *, const Weir__PartitionChangeRecord *);
static bool tell_partition(struct telling *, const Weir__PartitionRecord *);
static bool tell_broker(struct telling *, const Weir__BrokerRecord *);
static bool tell_broker_change(struct telling *, const Weir__BrokerChangeRecord *);
static bool tell_topic_gone(struct telling *, const Weir__TopicRemoveRecord *);
static bool tell_config(struct telling *, const Weir__ConfigRecord *);
static bool tell_voters(struct telling *, const Weir__VotersRecord *);
static bool tell_user(struct telling *, const Weir__UserRecord *);
static bool tell_acl(struct telling *, const Weir__AclRecord *);
static bool tell_quota(struct telling *, const Weir__QuotaRecord *);
static bool tell_delegation(struct telling *, const Weir__DelegationRecord *);
static bool tell_mirror(struct telling *, const Weir__MirrorRecord *);
static bool tell_mirror_topic(struct telling *, const Weir__MirrorTopicRecord *);
static bool tell_balancer(struct telling *, const Weir__BalancerRecord *);
static bool describe_remote_log(struct telling *, const Weir__RemoteLogRecord *);
static bool tell(struct telling *, const Weir__MetadataRecord *);

#define SAY(t, ...) (arena_printf((t)->mem, __VA_ARGS__).at)

bool event_of(struct arena *mem, const struct image *before, const struct image *now,
	      const Weir__LogEntry *entry, struct event *out)
{
	const Weir__MetadataRecord *r = entry->record;
	struct telling t = { mem, before, now, out };

	*out = (struct event){ .offset = entry->offset,
			       .time_ms = r->has_time_ms ? r->time_ms : -1 };
	if (!tell(&t, r))
		return false;
	if (!out->cause && r->by)
		out->cause = SAY(&t, "by %s%s%s", r->by, r->by_host ? " from " : "",
				 r->by_host ? r->by_host : "");
	return true;
}

static bool describe_host(struct telling *t, const Weir__HostRecord *h)
{
	t->out->type = "host";
	t->out->subject = SAY(t, "host %s", h->name);
	t->out->change = h->has_left ? "left" : "joined";
	return h->has_left || (h->applied == 0 && !h->has_voted);
}

static bool describe_join_token(struct telling *t, const Weir__JoinTokenRecord *token)
{
	t->out->type = "host";
	t->out->subject = SAY(t, "join token %s", token->id);
	t->out->change = token->revoked ? SAY(t, "revoked %s", token->revoked) : "created";
	return !token->removed;
}

static bool tell(struct telling *t, const Weir__MetadataRecord *r)
{
	struct event *out = t->out;

	switch (r->body_case) {
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		return tell_partition_change(t, r->partition_change);
	case WEIR__METADATA_RECORD__BODY_PARTITION: return tell_partition(t, r->partition);
	case WEIR__METADATA_RECORD__BODY_BROKER: return tell_broker(t, r->broker);
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
		return tell_broker_change(t, r->broker_change);
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
		out->type = "broker";
		out->subject = SAY(t, "broker %d", r->broker_remove->id);
		out->change = "unregistered";
		return true;
	case WEIR__METADATA_RECORD__BODY_TOPIC:
		out->type = "topic";
		out->topic = arena_str(t->mem, str_of(r->topic->name));
		out->subject = out->topic.at;
		out->change = "created";
		return true;
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE: return tell_topic_gone(t, r->topic_remove);
	case WEIR__METADATA_RECORD__BODY_CONFIG: return tell_config(t, r->config);
	case WEIR__METADATA_RECORD__BODY_FEATURE:
		out->type = "feature";
		out->subject = SAY(t, "%s", r->feature->name);
		out->change =
			SAY(t, "level %d -> %d", image_feature(t->before, str_of(r->feature->name)),
			    r->feature->level);
		return true;
	case WEIR__METADATA_RECORD__BODY_LEADER:
		out->type = "quorum";
		out->subject = SAY(t, "controller %d", r->leader->controller);
		out->change = SAY(t, "leads, epoch %" PRId64, r->leader->epoch);
		return true;
	case WEIR__METADATA_RECORD__BODY_VOTERS: return tell_voters(t, r->voters);
	case WEIR__METADATA_RECORD__BODY_USER: return tell_user(t, r->user);
	case WEIR__METADATA_RECORD__BODY_ACL: return tell_acl(t, r->acl);
	case WEIR__METADATA_RECORD__BODY_QUOTA: return tell_quota(t, r->quota);
	case WEIR__METADATA_RECORD__BODY_DELEGATION: return tell_delegation(t, r->delegation);
	case WEIR__METADATA_RECORD__BODY_MIRROR: return tell_mirror(t, r->mirror);
	case WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC: return tell_mirror_topic(t, r->mirror_topic);
	case WEIR__METADATA_RECORD__BODY_BALANCER: return tell_balancer(t, r->balancer);
	case WEIR__METADATA_RECORD__BODY_HOST: return describe_host(t, r->host);
	case WEIR__METADATA_RECORD__BODY_JOIN_TOKEN: return describe_join_token(t, r->join_token);
	case WEIR__METADATA_RECORD__BODY_REMOTE_LOG: return describe_remote_log(t, r->remote_log);
	case WEIR__METADATA_RECORD__BODY_PRODUCER_IDS:
	case WEIR__METADATA_RECORD__BODY_REPLICA_DIRS:
	case WEIR__METADATA_RECORD__BODY_ANSWER:
	case WEIR__METADATA_RECORD__BODY_NOOP:
	case WEIR__METADATA_RECORD__BODY__NOT_SET:
	case _WEIR__METADATA_RECORD__BODY__CASE_IS_INT_SIZE: break;
	}
	return false;
}

/* ---- partitions ------------------------------------------------------------------------------ */

/* The topic's name goes to the event; what the partition was, NULL: unknown. */
static const struct image_partition *find(struct telling *t, const ProtobufCBinaryData *topic_id,
					  int32_t number)
{
	const struct image_topic *was, *is;
	struct uuid id;

	t->out->topic = (struct str){ 0 };
	t->out->subject = SAY(t, "?-%d", number);
	if (topic_id->len != sizeof(id.b))
		return NULL;
	memcpy(id.b, topic_id->data, sizeof(id.b));
	/* Of a topic that is created in this record only the image after it knows the name, of one
	 * that is deleted only the one before. */
	was = image_topic_by_id(t->before, id);
	is = was ? was : image_topic_by_id(t->now, id);
	if (!is)
		return NULL;
	t->out->topic = arena_str(t->mem, is->name);
	t->out->subject = SAY(t, "%.*s-%d", (int)is->name.n, is->name.at, number);
	return was && number >= 0 && number < was->n_partitions ? image_partition(was, number)
								: NULL;
}

static void add_ids(struct telling *t, struct text *to, const char *what,
		    const struct image_ids *was, const Weir__BrokerIds *is)
{
	if (!is)
		return;
	text_printf(to, "%s%s ", to->n ? ", " : "", what);
	if (was)
		text_printf(to, "{%s} -> ", census_ids_text(t->mem, was->v, was->n));
	text_printf(to, "{%s}", census_ids_text(t->mem, is->id, (int)is->n_id));
}

static const char *leader_text(struct telling *t, int32_t id)
{
	return id < 0 ? "none" : SAY(t, "%d", id);
}

static bool tell_partition_change(struct telling *t, const Weir__PartitionChangeRecord *c)
{
	const struct image_partition *was = find(t, &c->topic_id, c->partition);
	size_t cap = 512;
	struct text text;

	text_init(&text, arena_must(t->mem, cap), cap);
	if (c->has_leader && was)
		text_printf(&text, "leader %s -> %s epoch %d", leader_text(t, was->leader),
			    leader_text(t, c->leader),
			    i32_max(was->leader_epoch + 1, c->min_leader_epoch));
	else if (c->has_leader)
		text_printf(&text, "leader %s", leader_text(t, c->leader));
	add_ids(t, &text, "ISR", was ? &was->isr : NULL, c->isr);
	add_ids(t, &text, "replicas", was ? &was->replicas : NULL, c->replicas);
	add_ids(t, &text, "ELR", was ? &was->elr : NULL, c->elr);
	if (text.n == 0)
		text_printf(&text, "%s",
			    c->has_conflict   ? "conflict"
			    : c->has_recovery ? "recovered"
					      : "noted");
	/* One type for each event, the weightiest of what changed: whoever filters by `leader` must
	 * not miss one because the ISR changed, too. */
	t->out->type = concerns_leader(c, was) ? "leader"
		       : c->isr                ? "isr"
		       : c->replicas           ? "replicas"
					       : "partition";
	t->out->change = text.at;
	t->out->cause = c->reason;
	return true;
}

static bool tell_partition(struct telling *t, const Weir__PartitionRecord *p)
{
	(void)find(t, &p->topic_id, p->partition);
	t->out->type = "partition";
	t->out->change = SAY(t, "created, leader %s, replicas {%s}", leader_text(t, p->leader),
			     census_ids_text(t->mem, p->replicas, (int)p->n_replicas));
	return true;
}

/* ---- the others ------------------------------------------------------------------------------ */

static bool tell_broker(struct telling *t, const Weir__BrokerRecord *b)
{
	const struct image_broker *was = image_broker(t->before, b->id);
	bool same = was && was->epoch == b->epoch;

	t->out->type = "broker";
	t->out->subject = SAY(t, "broker %d", b->id);
	t->out->change = SAY(t, "registered%s, epoch %" PRId64 "%s%s",
			     same  ? " again"
			     : was ? " as a new process"
				   : "",
			     b->epoch, b->rack ? ", rack " : "", b->rack ? b->rack : "");
	return true;
}

static bool tell_broker_change(struct telling *t, const Weir__BrokerChangeRecord *b)
{
	const struct image_broker *was = image_broker(t->before, b->id);

	t->out->type = "broker";
	t->out->subject = SAY(t, "broker %d", b->id);
	t->out->cause = b->reason;
	if (b->has_held)
		t->out->change = b->held ? "fenced and held" : "fence lifted";
	else if (b->has_demoted_dirs)
		t->out->change = b->hung_dirs      ? "disk demoted: hung"
				 : b->demoted_dirs ? "disk demoted: slow or recovering"
						   : "disk restored";
	else if (b->has_full_dirs)
		t->out->change = b->full_dirs ? "disk full" : "disk has free space";
	else if (b->has_drained)
		t->out->change =
			b->drained ? "drained: gets no new replicas" : "gets replicas again";
	/* Fencing that changes nothing is no news: the record says something else besides. */
	else if (b->has_fenced && (!was || was->is_fenced != (b->fenced != 0)))
		t->out->change = b->fenced ? "fenced" : "unfenced";
	else if (b->has_in_controlled_shutdown)
		t->out->change = b->in_controlled_shutdown ? "shutting down" : "stays";
	else
		t->out->change = "changed";
	return true;
}

static bool tell_topic_gone(struct telling *t, const Weir__TopicRemoveRecord *r)
{
	(void)find(t, &r->id, 0);
	t->out->type = "topic";
	t->out->subject = str_null(t->out->topic) ? "?" : t->out->topic.at;
	t->out->change = "deleted";
	return true;
}

static struct str config_was(const struct image_config *v, int32_t n, const char *name)
{
	for (int32_t i = 0; i < n; i++)
		if (str_eq(v[i].name, str_of(name)))
			return v[i].value;
	return (struct str){ 0 };
}

static struct str old_config(const struct image *im, const Weir__ConfigRecord *c)
{
	const struct image_topic *topic = image_topic_named(im, str_of(c->resource));
	const struct image_broker *b;
	int32_t id;

	if (c->resource_type == IMAGE_TOPIC)
		return topic ? config_was(topic->configs, topic->n_configs, c->name)
			     : (struct str){ 0 };
	if (c->resource_type == IMAGE_GROUP)
		return image_group_config(im, str_of(c->resource), str_of(c->name));
	if (c->resource_type == IMAGE_CLIENT_METRICS)
		return image_subscription_config(im, str_of(c->resource), str_of(c->name));
	if (!*c->resource)
		return config_was(im->broker_configs, im->n_broker_configs, c->name);
	b = parse_i32(str_of(c->resource), &id) ? NULL : image_broker(im, id);
	return b ? config_was(b->configs, b->n_configs, c->name) : (struct str){ 0 };
}

static bool tell_config(struct telling *t, const Weir__ConfigRecord *c)
{
	struct str was = dynamic_conf_mask_record(c, old_config(t->before, c));
	const char *value = dynamic_conf_mask_record(c, str_of(c->value)).at;

	if (c->is_default && str_null(was)) /* the cluster's doing, and told there */
		return false;
	t->out->type = "config";
	if (c->resource_type == IMAGE_TOPIC)
		t->out->topic = arena_str(t->mem, str_of(c->resource));
	t->out->subject = SAY(t, "%s/%s", census_config_kind(c->resource_type), c->resource);
	t->out->change = SAY(t, "%s %.*s -> %s", c->name, str_null(was) ? 9 : (int)was.n,
			     str_null(was) ? "(default)" : was.at, value ? value : "(default)");
	return true;
}

static bool tell_voters(struct telling *t, const Weir__VotersRecord *r)
{
	struct image_ids was = { .n = 0 }, is = { .n = 0 };

	for (int32_t i = 0; i < t->before->n_voters && was.n < IMAGE_REPLICAS_MAX; i++)
		was.v[was.n++] = t->before->voters[i].id;
	for (size_t i = 0; i < r->n_voters && is.n < IMAGE_REPLICAS_MAX; i++)
		is.v[is.n++] = r->voters[i]->id;
	t->out->type = "quorum";
	t->out->subject = "voters";
	t->out->change = SAY(t, "{%s} -> {%s}", census_ids_text(t->mem, was.v, was.n),
			     census_ids_text(t->mem, is.v, is.n));
	return true;
}

/* The row without a name is nobody's news. */
static bool tell_user(struct telling *t, const Weir__UserRecord *r)
{
	bool had = users_find(t->before->users, str_of(r->name), r->mechanism) != NULL;

	t->out->type = "user";
	t->out->subject = SAY(t, "User:%s", r->name);
	t->out->change =
		SAY(t, "%s %s", r->mechanism == USER_SCRAM_512 ? "SCRAM-SHA-512" : "SCRAM-SHA-256",
		    r->removed ? "removed"
		    : had      ? "password changed"
			       : "added");
	return r->name[0] != '\0';
}

static bool tell_delegation(struct telling *t, const Weir__DelegationRecord *r)
{
	const Weir__DelegationRecord *was = delegation_find(t->before->delegations, str_of(r->id));

	t->out->type = "user";
	t->out->subject = SAY(t, "User:%s", r->owner);
	t->out->change = SAY(t, "delegation token %s %s", r->id,
			     r->removed                        ? "removed"
			     : !was                            ? "added"
			     : r->expires_ms < was->expires_ms ? "shortened"
							       : "renewed");
	return true;
}

/* ---- rights ---------------------------------------------------------------------------------- */

static bool tell_acl(struct telling *t, const Weir__AclRecord *r)
{
	t->out->type = "acl";
	t->out->subject = SAY(t, "%s", r->principal);
	t->out->change = SAY(t, "%s%s %s on %s %s%s from %s", r->removed ? "no longer " : "",
			     r->permission == ACL_DENY ? "denied" : "allowed",
			     acl_op_name(r->operation), acl_type_name(r->resource_type),
			     r->resource, r->pattern == ACL_PREFIXED ? "..." : "", r->host);
	return true;
}

/* "user alice, client-id default" */
static bool tell_quota(struct telling *t, const Weir__QuotaRecord *r)
{
	struct quota_entity e;

	if (quota_entity_of(r->entity, r->n_entity, &e))
		return false;
	t->out->type = "quota";
	t->out->subject = quota_whose(t->mem, &e);
	t->out->change = SAY(t, "%s %s", r->key,
			     r->has_value ? SAY(t, "at most %.15g", r->value) : "without a limit");
	return true;
}

/* ---- mirrors --------------------------------------------------------------------------------- */

static bool tell_mirror(struct telling *t, const Weir__MirrorRecord *r)
{
	const Weir__MirrorRecord *was = mirror_find(t->before, str_of(r->name));

	t->out->type = "mirror";
	t->out->subject = SAY(t, "mirror %s", r->name);
	if (r->removed)
		t->out->change = "deleted";
	else if (was == NULL)
		t->out->change = SAY(t, "created, from %s", r->n_bootstrap ? r->bootstrap[0] : "?");
	else if (was->is_paused != r->is_paused)
		t->out->change = r->is_paused ? "paused" : "resumed";
	else if (was->is_ended != r->is_ended)
		t->out->change = r->is_ended ? "copies no new topics" : "copies new topics again";
	else
		t->out->change = "changed";
	return true;
}

static bool tell_mirror_topic(struct telling *t, const Weir__MirrorTopicRecord *r)
{
	(void)find(t, &r->topic_id, 0);
	t->out->type = "mirror";
	t->out->subject = str_null(t->out->topic) ? "?" : t->out->topic.at;
	t->out->change =
		r->removed ? SAY(t, "left mirror %s", r->mirror)
			   : SAY(t, "%s in mirror %s", mirror_state_name(r->state), r->mirror);
	t->out->cause = r->reason;
	return true;
}

/* ---- the balancer ---------------------------------------------------------------------------- */

/* Its moves of replicas and leaders are changes of partitions. */
static bool tell_balancer(struct telling *t, const Weir__BalancerRecord *r)
{
	const Weir__DiskMove *move = r->disk_move;

	t->out->type = "balancer";
	t->out->cause = r->reason;
	if (move != NULL) {
		(void)find(t, &move->topic_id, move->partition);
		t->out->change =
			SAY(t, "disk of broker %d %s -> %s", move->broker, move->from, move->to);
		return true;
	}
	t->out->subject = "balancer";
	t->out->change = r->is_paused                    ? "paused"
			 : t->before->is_balancer_paused ? "resumed"
			 : r->is_applying                ? "applies its plan"
			 : t->before->is_balancer_applying || r->reason
				 ? "no longer applies its plan"
				 : "follows balancer.mode";
	return true;
}

/* Uploads and retention are too frequent to be events. */
static bool describe_remote_log(struct telling *t, const Weir__RemoteLogRecord *m)
{
	if (!m->reason)
		return false;
	(void)find(t, &m->topic_id, m->partition);
	if (m->deleted_name) {
		t->out->topic = arena_str(t->mem, str_of(m->deleted_name));
		t->out->subject = SAY(t, "%s-%d", m->deleted_name, m->partition);
	}
	t->out->type = "partition";
	t->out->change = SAY(t, "remote log %s", m->reason);
	return true;
}
