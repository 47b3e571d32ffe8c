/* image_apply.c - the fold: one metadata record changes one image.
 *
 * One function per kind of record (proto/cluster/records.proto): check everything, then change the
 * image, so a refused record leaves no trace.  Rows are made private before they are touched
 * (broker_own, topic_own), so other versions never see a change.  The controller's recovery, its
 * standby life, every broker and the CLI run this same code, which is why their states are equal at
 * equal offsets (tests compare them). */
#include <stdatomic.h>

#include "common/base/text.h"
#include "common/base/uuid_pb.h"
#include "common/meta/deleted_cuts.h"
#include "common/meta/image_priv.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/meta/replica_dirs.h"
#include "common/meta/config/retention_conf.h"
#include "common/meta/security/hosts.h"

static enum err apply_broker(struct image *, const Weir__BrokerRecord *);
static enum err apply_broker_change(struct image *, const Weir__BrokerChangeRecord *);
static void end_demotions(struct image *);
static enum err apply_broker_remove(struct image *, const Weir__BrokerRemoveRecord *);
static enum err apply_replica_dirs(struct image *, const Weir__ReplicaDirsRecord *);
static enum err apply_answer(struct image *, const Weir__AnswerRecord *);
static enum err apply_topic(struct image *, const Weir__TopicRecord *);
static enum err apply_topic_remove(struct image *, const Weir__TopicRemoveRecord *);
static enum err apply_partition(struct image *, const Weir__PartitionRecord *);
static enum err apply_partition_change(struct image *, const Weir__PartitionChangeRecord *);
static enum err apply_config(struct image *, const Weir__ConfigRecord *);
static enum err apply_feature(struct image *, const Weir__FeatureRecord *);
static enum err apply_voters(struct image *, const Weir__VotersRecord *);

/* Unknown kinds are ERR_NOT_FOUND and change nothing: an older node reads a newer log. */
enum err image_apply(struct image *im, const Weir__MetadataRecord *r)
{
	ASSERT(atomic_load(&im->refs) == 1);
	switch (r->body_case) {
	case WEIR__METADATA_RECORD__BODY_BROKER: return apply_broker(im, r->broker);
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
		return apply_broker_change(im, r->broker_change);
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
		return apply_broker_remove(im, r->broker_remove);
	case WEIR__METADATA_RECORD__BODY_REPLICA_DIRS:
		return apply_replica_dirs(im, r->replica_dirs);
	case WEIR__METADATA_RECORD__BODY_TOPIC: return apply_topic(im, r->topic);
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE:
		return apply_topic_remove(im, r->topic_remove);
	case WEIR__METADATA_RECORD__BODY_PARTITION: return apply_partition(im, r->partition);
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		return apply_partition_change(im, r->partition_change);
	case WEIR__METADATA_RECORD__BODY_CONFIG: return apply_config(im, r->config);
	case WEIR__METADATA_RECORD__BODY_PRODUCER_IDS:
		im->next_producer_id = r->producer_ids->next_producer_id;
		return ERR_OK;
	case WEIR__METADATA_RECORD__BODY_FEATURE: return apply_feature(im, r->feature);
	case WEIR__METADATA_RECORD__BODY_LEADER:
		im->controller = r->leader->controller;
		im->controller_epoch = r->leader->epoch;
		history_apply(&im->history, r->leader);
		end_demotions(im);
		return ERR_OK;
	case WEIR__METADATA_RECORD__BODY_NOOP:
		return deleted_cuts_apply(&im->deleted_cuts,
					  r->noop ? r->noop->deleted_cuts : NULL);
	case WEIR__METADATA_RECORD__BODY_VOTERS: return apply_voters(im, r->voters);
	case WEIR__METADATA_RECORD__BODY_ANSWER: return apply_answer(im, r->answer);
	case WEIR__METADATA_RECORD__BODY_USER: return users_apply(&im->users, r->user);
	case WEIR__METADATA_RECORD__BODY_ACL: return acls_apply(&im->acls, r->acl);
	case WEIR__METADATA_RECORD__BODY_QUOTA: return quotas_apply(&im->quotas, r->quota);
	case WEIR__METADATA_RECORD__BODY_DELEGATION:
		return delegations_apply(&im->delegations, r->delegation);
	case WEIR__METADATA_RECORD__BODY_MIRROR: return mirrors_apply(&im->mirrors, r->mirror);
	case WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC:
		return mirror_topic_apply(im, r->mirror_topic);
	case WEIR__METADATA_RECORD__BODY_HOST: return hosts_apply(&im->hosts, r->host);
	case WEIR__METADATA_RECORD__BODY_JOIN_TOKEN:
		return join_tokens_apply(&im->join_tokens, r->join_token);
	case WEIR__METADATA_RECORD__BODY_REMOTE_LOG:
		return remote_logs_apply(&im->remote_logs, r->remote_log);
	case WEIR__METADATA_RECORD__BODY_BALANCER:
		im->is_balancer_paused = r->balancer->is_paused;
		im->is_balancer_applying = r->balancer->is_applying;
		return ERR_OK;
	case WEIR__METADATA_RECORD__BODY__NOT_SET:
	case _WEIR__METADATA_RECORD__BODY__CASE_IS_INT_SIZE: break;
	}
	return ERR_NOT_FOUND; /* a kind from a newer log */
}

/* ---- reading fields -------------------------------------------------------------------------- */

static bool uuids_ok(const ProtobufCBinaryData *v, size_t n)
{
	struct uuid id;

	for (size_t i = 0; i < n; i++)
		if (!uuid_of(&v[i], &id))
			return false;
	return true;
}

static bool ids_of(const int32_t *v, size_t n, struct image_ids *out)
{
	if (n > IMAGE_REPLICAS_MAX)
		return false;
	if (n > 0)
		memcpy(out->v, v, n * sizeof(v[0]));
	out->n = (int32_t)n;
	return true;
}

/* Absent: unchanged. */
static bool ids_change(const Weir__BrokerIds *m, struct image_ids *out)
{
	return m == NULL || ids_of(m->id, m->n_id, out);
}

/* ---- brokers --------------------------------------------------------------------------------- */

/* The caller has checked the lengths (uuids_ok). */
static void set_log_dirs(struct image_broker *b, const ProtobufCBinaryData *v, size_t n)
{
	mem_free(b->log_dirs);
	b->log_dirs = n > 0 ? mem_alloc(n * sizeof(b->log_dirs[0])) : NULL;
	b->n_log_dirs = (int32_t)n;
	for (size_t i = 0; i < n; i++)
		ASSERT(uuid_of(&v[i], &b->log_dirs[i]));
}

static void set_endpoints(struct image_broker *b, Weir__Endpoint *const *v, size_t n)
{
	b->endpoints = n > 0 ? mem_alloc(n * sizeof(b->endpoints[0])) : NULL;
	b->n_endpoints = (int32_t)n;
	for (size_t i = 0; i < n; i++)
		b->endpoints[i] = (struct image_endpoint){
			.name = text_dup(str_of(v[i]->name)),
			.host = text_dup(str_of(v[i]->host)),
			.protocol = text_dup(str_of(v[i]->protocol)),
			.port = v[i]->port,
		};
}

static void take_answers(struct image_broker *to, struct image_broker *from)
{
	to->answers = from->answers;
	to->n_answers = from->n_answers;
	from->answers = NULL;
	from->n_answers = 0;
}

/* A registration replaces the row, but the broker's configs are the operator's and stay.  Answers
 * are for the process that asked: it keeps its epoch when it registers again. */
static enum err apply_broker(struct image *im, const Weir__BrokerRecord *r)
{
	struct image_broker *b;
	struct uuid incarnation;
	int32_t at;
	bool had;

	if (!uuid_of(&r->incarnation, &incarnation) || !uuids_ok(r->log_dirs, r->n_log_dirs))
		return ERR_INVALID;
	b = broker_new(r->id);
	b->epoch = r->epoch;
	b->incarnation = incarnation;
	b->rack = text_dup(str_of(r->rack));
	b->is_fenced = !r->has_fenced || r->fenced;
	b->in_controlled_shutdown = r->has_in_controlled_shutdown && r->in_controlled_shutdown;
	b->vouched_epoch = r->vouched_epoch;
	b->outdated_dirs = r->outdated_dirs;
	b->is_held = r->has_held && r->held;
	b->lacks_dirs = r->has_lacks_dirs && r->lacks_dirs;
	(void)uuid_of(&r->lacked_dir, &b->lacked_dir);
	b->assigns_dirs = r->assigns_dirs;
	b->demoted_dirs = r->demoted_dirs;
	b->hung_dirs = r->hung_dirs & r->demoted_dirs;
	b->full_dirs = r->full_dirs;
	b->knows_mirrors = r->knows_mirrors;
	b->has_store = r->has_store;
	b->retention = retention_conf_read(r->retention);
	set_endpoints(b, r->endpoints, r->n_endpoints);
	set_log_dirs(b, r->log_dirs, r->n_log_dirs);
	had = broker_find(im, r->id, &at);
	b->is_drained = r->has_drained ? r->drained : had && im->brokers[at]->is_drained;
	if (had) {
		struct image_broker *old = broker_own(im, at);

		b->configs = old->configs;
		b->n_configs = old->n_configs;
		old->configs = NULL;
		old->n_configs = 0;
		if (old->epoch == b->epoch)
			take_answers(b, old);
		broker_put(old);
	} else {
		im->brokers = array_room(im->brokers, im->n_brokers, sizeof(im->brokers[0]));
		array_open(im->brokers, im->n_brokers++, at, sizeof(im->brokers[0]));
	}
	im->brokers[at] = b;
	return ERR_OK;
}

/* A change names the registration it means: one for an earlier life of the broker is void. */
static enum err apply_broker_change(struct image *im, const Weir__BrokerChangeRecord *r)
{
	struct image_broker *b;
	int32_t at;

	if (!broker_find(im, r->id, &at) || im->brokers[at]->epoch != r->epoch)
		return ERR_NOT_FOUND;
	if (!uuids_ok(r->log_dirs, r->n_log_dirs))
		return ERR_INVALID;
	b = broker_own(im, at);
	if (r->has_fenced)
		b->is_fenced = r->fenced;
	if (!b->is_fenced) {
		b->vouched_epoch = -1;
		b->outdated_dirs = 0;
		b->lacks_dirs = false;
		b->lacked_dir = (struct uuid){ 0 };
	}
	if (r->has_in_controlled_shutdown)
		b->in_controlled_shutdown = r->in_controlled_shutdown;
	if (r->has_held)
		b->is_held = r->held;
	if (r->has_drained)
		b->is_drained = r->drained;
	if (r->has_demoted_dirs) {
		b->demoted_dirs = r->demoted_dirs;
		b->hung_dirs = r->hung_dirs & r->demoted_dirs;
	}
	if (r->has_full_dirs)
		b->full_dirs = r->full_dirs;
	if (r->n_log_dirs > 0)
		set_log_dirs(b, r->log_dirs, r->n_log_dirs);
	return ERR_OK;
}

/* They last for one term: see demotion.h. */
static void end_demotions(struct image *im)
{
	for (int32_t i = 0; i < im->n_brokers; i++)
		if ((im->brokers[i]->demoted_dirs | im->brokers[i]->full_dirs) != 0) {
			struct image_broker *b = broker_own(im, i);

			b->demoted_dirs = b->hung_dirs = b->full_dirs = 0;
		}
}

static enum err apply_broker_remove(struct image *im, const Weir__BrokerRemoveRecord *r)
{
	int32_t at;

	if (!broker_find(im, r->id, &at) || im->brokers[at]->epoch != r->epoch)
		return ERR_NOT_FOUND;
	broker_put(im->brokers[at]);
	array_close(im->brokers, im->n_brokers--, at, sizeof(im->brokers[0]));
	return ERR_OK;
}

/* The n oldest. */
static void forget_answers(struct image_broker *b, int32_t n)
{
	for (int32_t i = 0; i < n; i++) {
		text_free(b->answers[0].response);
		array_close(b->answers, b->n_answers--, 0, sizeof(b->answers[0]));
	}
}

/* Those that the broker has by now go: it asks for them no more. */
static enum err apply_answer(struct image *im, const Weir__AnswerRecord *r)
{
	struct str response = { (const char *)r->response.data, r->response.len };
	struct image_broker *b;
	int32_t at, n = 0;

	if (!broker_find(im, r->broker, &at) || im->brokers[at]->epoch != r->broker_epoch)
		return ERR_NOT_FOUND;
	if (response.n == 0)
		return ERR_INVALID;
	b = broker_own(im, at);
	while (n < b->n_answers && b->answers[n].number < r->answered_below)
		n++;
	forget_answers(b, i32_max(n, b->n_answers - IMAGE_ANSWERS_MAX + 1));
	for (at = b->n_answers; at > 0 && b->answers[at - 1].number >= r->number;)
		at--;
	if (at < b->n_answers && b->answers[at].number == r->number)
		return ERR_INVALID;
	b->answers = array_room(b->answers, b->n_answers, sizeof(b->answers[0]));
	array_open(b->answers, b->n_answers++, at, sizeof(b->answers[0]));
	b->answers[at] = (struct image_answer){ r->number, text_dup(response) };
	return ERR_OK;
}

/* ---- topics ---------------------------------------------------------------------------------- */

/* A second topic of the same name or id would break both look-ups: the controller
 * never writes one. */
static enum err apply_topic(struct image *im, const Weir__TopicRecord *r)
{
	struct image_topic *t;
	struct uuid id;
	int32_t at, by_id;

	if (!uuid_of(&r->id, &id))
		return ERR_INVALID;
	if (image_locate_topic(im, str_of(r->name), &at) || image_locate_topic_id(im, id, &by_id))
		return ERR_INVALID;
	t = topic_new(id, str_of(r->name));
	meta_rows_insert(&im->topics, at, &t->row);
	meta_rows_insert(&im->topics_by_id, by_id, meta_row_get(&t->row));
	im->n_topics++;
	return ERR_OK;
}

/* The topic's configs and partitions go with its row; brokers delete the files when they see it. */
static enum err apply_topic_remove(struct image *im, const Weir__TopicRemoveRecord *r)
{
	struct uuid id;
	int32_t at, by_id;

	if (!uuid_of(&r->id, &id))
		return ERR_INVALID;
	if (!image_locate_topic_id(im, id, &by_id))
		return ERR_NOT_FOUND;
	ASSERT(topic_locate(im, &r->id, &at));
	deleted_cuts_keep(&im->deleted_cuts, image_topic_at(im, at));
	meta_rows_remove(&im->topics, at);
	meta_rows_remove(&im->topics_by_id, by_id);
	im->n_topics--;
	return ERR_OK;
}

/* Partitions come in order: a record for the next number adds one. */
static enum err apply_partition(struct image *im, const Weir__PartitionRecord *r)
{
	struct image_partition p = {
		.leader = r->leader,
		.leader_epoch = r->leader_epoch,
		.partition_epoch = r->partition_epoch,
		.loss_epoch = r->loss_epoch,
		.unverified_epoch = r->unverified_epoch,
		.adoption_epoch = r->adoption_epoch,
		.has_conflict = r->has_conflict,
		.conflict = r->conflict,
		.move_goal = r->has_move_goal ? (uint8_t)r->move_goal : 0,
		.placed_ms = r->placed_ms,
		.mirroring = mirroring_read(r->mirroring),
		.is_recovering = r->has_recovery && r->recovery == WEIR__RECOVERY_STATE__RECOVERING
	};
	int32_t at;

	if (!topic_locate(im, &r->topic_id, &at))
		return ERR_NOT_FOUND;
	if (r->partition < 0 || r->partition > image_topic_at(im, at)->n_partitions ||
	    !ids_of(r->replicas, r->n_replicas, &p.replicas) || !ids_of(r->isr, r->n_isr, &p.isr) ||
	    !ids_of(r->adding, r->n_adding, &p.adding) ||
	    !ids_of(r->removing, r->n_removing, &p.removing) || !ids_of(r->elr, r->n_elr, &p.elr) ||
	    !ids_of(r->last_known_elr, r->n_last_known_elr, &p.last_known_elr) ||
	    !ids_of(r->offline, r->n_offline, &p.offline) || !log_cuts_read(&p.cuts, r->cuts))
		return ERR_INVALID;
	for (size_t i = 0; i < size_min(r->n_directories, r->n_replicas); i++)
		if (!uuid_of(&r->directories[i], &p.directories[i]))
			return ERR_INVALID;
	image_set_partition(im, at, r->partition, &p);
	im->highest_epoch = i32_max(im->highest_epoch, i32_max(p.leader_epoch, p.partition_epoch));
	return ERR_OK;
}

/* After the record's other fields. */
static void apply_basis(struct image_partition *p, const Weir__PartitionChangeRecord *r)
{
	bool is_loss = r->has_basis ? r->basis == WEIR__LEADER_BASIS__LOSS_ACCEPTED
				    : r->has_recovery && p->is_recovering;

	if (is_loss)
		p->loss_epoch = p->leader_epoch;
	else if (r->has_basis)
		p->unverified_epoch = p->leader_epoch;
	if (r->has_conflict) {
		p->has_conflict = true;
		p->conflict = r->conflict;
	}
	if (is_loss || !image_ids_has(&p->replicas, p->conflict) ||
	    (r->isr && image_ids_has(&p->isr, p->conflict))) {
		p->has_conflict = false;
		p->conflict = 0;
	}
}

/* After the record's other fields. */
static void apply_mover(struct image_partition *p, const Weir__PartitionChangeRecord *r)
{
	if (r->has_placed_ms)
		p->placed_ms = r->placed_ms;
	if (r->has_move_goal && image_is_moving(p))
		p->move_goal = (uint8_t)r->move_goal;
	else if (r->adding || r->removing || r->has_placed_ms)
		p->move_goal = 0;
}

/* After apply_basis.  A replica is missing until it has caught up or its loss is accepted. */
static void carry_directories(const struct image *im, const struct image_partition *was,
			      struct image_partition *p)
{
	memset(p->directories, 0, sizeof(p->directories));
	for (int32_t i = 0; i < p->replicas.n; i++)
		p->directories[i] = replica_dirs_get(was, p->replicas.v[i]);
	for (int32_t i = 0; i < p->isr.n; i++) {
		int32_t id = p->isr.v[i];

		if (replica_dirs_is_missing(im, p, id) &&
		    (id != p->leader || p->loss_epoch != was->loss_epoch))
			replica_dirs_set(p, id, (struct uuid){ { 0 } });
	}
}

static enum err apply_replica_dirs(struct image *im, const Weir__ReplicaDirsRecord *r)
{
	struct uuid dir;
	int32_t at;

	if (!uuid_of(&r->directory, &dir))
		return ERR_INVALID;
	if (!topic_locate(im, &r->topic_id, &at))
		return ERR_NOT_FOUND;
	for (size_t i = 0; i < r->n_partitions; i++)
		if (!image_partition(image_topic_at(im, at), r->partitions[i]))
			return ERR_NOT_FOUND;
	for (size_t i = 0; i < r->n_partitions; i++) {
		struct image_partition p =
			*image_partition(image_topic_at(im, at), r->partitions[i]);

		replica_dirs_set(&p, r->broker, dir);
		image_set_partition(im, at, r->partitions[i], &p);
	}
	return ERR_OK;
}

/* Fields that the record lacks stay.  The leader epoch grows whenever the record sets the leader,
 * even to the same broker, the partition epoch always: leaders and followers tell versions by
 * them. */
static enum err apply_partition_change(struct image *im, const Weir__PartitionChangeRecord *r)
{
	struct image_partition p;
	int32_t at;

	if (!topic_locate(im, &r->topic_id, &at) || r->partition < 0 ||
	    r->partition >= image_topic_at(im, at)->n_partitions)
		return ERR_NOT_FOUND;
	p = *image_partition(image_topic_at(im, at), r->partition);
	if (!ids_change(r->isr, &p.isr) || !ids_change(r->replicas, &p.replicas) ||
	    !ids_change(r->adding, &p.adding) || !ids_change(r->removing, &p.removing) ||
	    !ids_change(r->elr, &p.elr) || !ids_change(r->last_known_elr, &p.last_known_elr) ||
	    !ids_change(r->offline, &p.offline) || !log_cuts_read(&p.cuts, r->cuts))
		return ERR_INVALID;
	if (r->has_leader) {
		p.leader = r->leader;
		p.leader_epoch = i32_max(p.leader_epoch + 1, r->min_leader_epoch);
		if (r->mirroring != NULL)
			p.mirroring = mirroring_read(r->mirroring);
	}
	if (r->has_recovery)
		p.is_recovering = r->recovery == WEIR__RECOVERY_STATE__RECOVERING;
	apply_basis(&p, r);
	apply_mover(&p, r);
	carry_directories(im, image_partition(image_topic_at(im, at), r->partition), &p);
	p.partition_epoch++;
	image_set_partition(im, at, r->partition, &p);
	im->highest_epoch = i32_max(im->highest_epoch, i32_max(p.leader_epoch, p.partition_epoch));
	return ERR_OK;
}

/* ---- configs and features -------------------------------------------------------------------- */

/* A null value removes the override. */
static void set_config(struct image_config **v, int32_t *n, const struct image_config *to)
{
	int32_t at;
	bool had = config_find(*v, *n, to->name, &at);

	if (had) {
		text_free((*v)[at].name);
		text_free((*v)[at].value);
		text_free((*v)[at].after_moves);
	}
	if (str_null(to->value)) {
		if (had)
			array_close(*v, (*n)--, at, sizeof(**v));
		return;
	}
	if (!had) {
		*v = array_room(*v, *n, sizeof(**v));
		array_open(*v, (*n)++, at, sizeof(**v));
	}
	(*v)[at] = (struct image_config){ text_dup(to->name), text_dup(to->value),
					  text_dup(to->after_moves) };
}

/* The image has a group or a subscription from its first config until its last one is removed. */
static void apply_named_config(struct meta_rows **all, int32_t *n, struct str name,
			       const struct image_config *to)
{
	struct image_group *g;
	int32_t at;

	if (!conf_group_find(*all, name, &at))
		meta_rows_insert(all, at, &conf_group_new(name)->row);
	g = conf_group_own(all, at);
	set_config(&g->configs, &g->n_configs, to);
	if (g->n_configs == 0)
		meta_rows_remove(all, at);
	*n = meta_rows_n(*all);
}

/* Topic, group, subscription, the default of all brokers (resource ""), or one broker. */
static enum err apply_config(struct image *im, const Weir__ConfigRecord *r)
{
	struct image_config to = { str_of(r->name), str_of(r->value), str_of(r->after_moves) };
	struct str resource = str_of(r->resource);
	int32_t id, at;

	if (r->resource_type == IMAGE_TOPIC && image_locate_topic(im, resource, &at)) {
		struct image_topic *t = topic_own(im, at);
		bool is_default = r->has_is_default && r->is_default;
		struct image_config none = { .name = to.name };

		/* Never both: older nodes have one place for the two. */
		set_config(&t->configs, &t->n_configs, is_default ? &none : &to);
		set_config(&t->defaults, &t->n_defaults, is_default ? &to : &none);
		return ERR_OK;
	}
	if (r->resource_type == IMAGE_GROUP && resource.n > 0) {
		apply_named_config(&im->groups, &im->n_groups, resource, &to);
		return ERR_OK;
	}
	if (r->resource_type == IMAGE_CLIENT_METRICS && resource.n > 0) {
		apply_named_config(&im->subscriptions, &im->n_subscriptions, resource, &to);
		return ERR_OK;
	}
	if (r->resource_type == IMAGE_BROKER && resource.n == 0) {
		set_config(&im->broker_configs, &im->n_broker_configs, &to);
		return ERR_OK;
	}
	if (r->resource_type == IMAGE_BROKER && parse_i32(resource, &id) == ERR_OK &&
	    broker_find(im, id, &at)) {
		struct image_broker *b = broker_own(im, at);

		set_config(&b->configs, &b->n_configs, &to);
		return ERR_OK;
	}
	return ERR_NOT_FOUND;
}

/* Level 0 removes the feature. */
static enum err apply_feature(struct image *im, const Weir__FeatureRecord *r)
{
	struct str name = str_of(r->name);
	int32_t at;
	bool had = feature_find(im->features, im->n_features, name, &at);

	if (!had && r->level == 0)
		return ERR_OK;
	if (had && r->level == 0) {
		text_free(im->features[at].name);
		array_close(im->features, im->n_features--, at, sizeof(im->features[0]));
		return ERR_OK;
	}
	if (!had) {
		im->features = array_room(im->features, im->n_features, sizeof(im->features[0]));
		array_open(im->features, im->n_features++, at, sizeof(im->features[0]));
		im->features[at].name = text_dup(name);
	}
	im->features[at].level = r->level;
	return ERR_OK;
}

/* The whole set each time. */
static enum err apply_voters(struct image *im, const Weir__VotersRecord *r)
{
	struct image_voter *v = mem_alloc(r->n_voters * sizeof(*v) + 1);

	for (size_t i = 0; i < r->n_voters; i++) {
		const Weir__Voter *m = r->voters[i];
		struct text host;

		text_init(&host, v[i].host, sizeof(v[i].host));
		text_str(&host, str_of(m->host));
		v[i].id = m->id;
		v[i].port = m->port;
		if (!uuid_of(&m->directory_id, &v[i].directory) || host.cut) {
			mem_free(v);
			return ERR_INVALID;
		}
	}
	mem_free(im->voters);
	im->voters = v;
	im->n_voters = (int32_t)r->n_voters;
	return ERR_OK;
}
