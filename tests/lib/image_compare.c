/* image_compare.c - see image_compare.h. */
#include "tests/lib/image_compare.h"

#include "common/base/crc32c.h"
#include "common/meta/remote_log.h"
#include "common/meta/config/retention_conf.h"
#include "common/meta/deleted_cuts.h"
#include "common/meta/mirrors.h"

bool log_cuts_equal(const struct log_cuts *a, const struct log_cuts *b)
{
	return a->n == b->n && a->time_ms == b->time_ms &&
	       memcmp(a->epochs, b->epochs, sizeof(a->epochs[0]) * (size_t)a->n) == 0 &&
	       memcmp(a->offsets, b->offsets, sizeof(a->offsets[0]) * (size_t)a->n) == 0;
}

static bool history_equal(const struct history *a, const struct history *b)
{
	return a->n_terms == b->n_terms &&
	       memcmp(a->terms, b->terms, (size_t)a->n_terms * sizeof(a->terms[0])) == 0 &&
	       memcmp(&a->recovered, &b->recovered, sizeof(a->recovered)) == 0;
}

static bool mirror_topic_equal(const struct image_mirror_topic *a,
			       const struct image_mirror_topic *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	return str_eq(a->mirror, b->mirror) && str_eq(a->reason, b->reason) &&
	       a->state == b->state && a->generation == b->generation &&
	       a->since_ms == b->since_ms && a->deadline_ms == b->deadline_ms &&
	       uuid_eq(a->source_topic_id, b->source_topic_id);
}

static bool mirroring_equal(const struct image_mirroring *a, const struct image_mirroring *b)
{
	return a->is_copy == b->is_copy && a->was_copy == b->was_copy &&
	       a->copied_end == b->copied_end && a->gap_end == b->gap_end &&
	       a->has_truncation == b->has_truncation && a->truncate_offset == b->truncate_offset &&
	       a->order_epoch == b->order_epoch && a->began_ms == b->began_ms;
}

static bool deleted_cuts_equal(const struct meta_rows *a, const struct meta_rows *b)
{
	if (meta_rows_n(a) != meta_rows_n(b))
		return false;
	for (int32_t i = 0; a != b && i < meta_rows_n(a); i++) {
		const struct deleted_cuts *x = meta_rows_at(a, i), *y = meta_rows_at(b, i);

		if (!uuid_eq(x->topic_id, y->topic_id) || x->partition != y->partition ||
		    x->leader_epoch != y->leader_epoch || !log_cuts_equal(&x->cuts, &y->cuts) ||
		    x->complete.n != y->complete.n ||
		    image_ids_without(&x->complete, &y->complete).n > 0)
			return false;
	}
	return true;
}

static bool user_equal(const struct user *a, const struct user *b)
{
	return a->mechanism == b->mechanism && str_eq(a->name, b->name) &&
	       a->keys.iterations == b->keys.iterations && str_eq(a->keys.salt, b->keys.salt) &&
	       memcmp(a->keys.stored, b->keys.stored, sizeof(a->keys.stored)) == 0 &&
	       memcmp(a->keys.server, b->keys.server, sizeof(a->keys.server)) == 0;
}

/* None and an empty table are the same. */
static bool users_equal(const struct meta_rows *a, const struct meta_rows *b)
{
	int32_t n = a ? a->n : 0;

	if (a == b)
		return true;
	if (n != (b ? b->n : 0))
		return false;
	for (int32_t i = 0; i < n; i++)
		if (user_at(a, i) != user_at(b, i) && !user_equal(user_at(a, i), user_at(b, i)))
			return false;
	return true;
}

static bool messages_equal(const ProtobufCMessage *a, const ProtobufCMessage *b)
{
	size_t n = protobuf_c_message_get_packed_size(a);
	uint8_t *packed;
	bool is_equal;

	if (a == b || n != protobuf_c_message_get_packed_size(b))
		return a == b;
	packed = mem_alloc(2 * n);
	(void)protobuf_c_message_pack(a, packed);
	(void)protobuf_c_message_pack(b, packed + n);
	is_equal = memcmp(packed, packed + n, n) == 0;
	mem_free(packed);
	return is_equal;
}

static bool mirrors_equal(const struct image *a, const struct image *b)
{
	bool is_equal = meta_rows_n(a->mirrors) == meta_rows_n(b->mirrors);

	for (int32_t i = 0; is_equal && i < meta_rows_n(a->mirrors); i++)
		is_equal = messages_equal(&mirror_at(a, i)->base, &mirror_at(b, i)->base);
	return is_equal;
}

static bool delegations_equal(const struct meta_rows *a, const struct meta_rows *b)
{
	bool is_equal = meta_rows_n(a) == meta_rows_n(b);

	for (int32_t i = 0; is_equal && i < meta_rows_n(a); i++)
		is_equal = messages_equal(&delegation_at(a, i)->base, &delegation_at(b, i)->base);
	return is_equal;
}

bool acls_equal(const struct meta_rows *a, const struct meta_rows *b)
{
	bool is_equal = meta_rows_n(a) == meta_rows_n(b);

	for (int32_t i = 0; is_equal && i < meta_rows_n(a); i++) {
		const struct acl *x = acl_at(a, i), *y = acl_at(b, i);

		is_equal = x->type == y->type && x->pattern == y->pattern && x->op == y->op &&
			   x->permission == y->permission && str_eq(x->resource, y->resource) &&
			   str_eq(x->principal, y->principal) && str_eq(x->host, y->host);
	}
	return is_equal;
}

static bool quotas_equal(const struct meta_rows *a, const struct meta_rows *b)
{
	bool is_equal = meta_rows_n(a) == meta_rows_n(b);

	for (int32_t i = 0; is_equal && i < meta_rows_n(a); i++) {
		const struct quota *x = quota_at(a, i), *y = quota_at(b, i);

		for (int k = 0; k < QUOTA_PARTS; k++)
			is_equal &= x->of.has[k] == y->of.has[k] &&
				    str_eq(x->of.name[k], y->of.name[k]);
		for (int k = 0; k < QUOTA_KEYS; k++)
			is_equal &= x->limit[k] == y->limit[k];
	}
	return is_equal;
}

static bool ids_same(const struct image_ids *a, const struct image_ids *b)
{
	return a->n == b->n && memcmp(a->v, b->v, (size_t)a->n * sizeof(a->v[0])) == 0;
}

static bool partition_equal(const struct image_partition *a, const struct image_partition *b)
{
	return ids_same(&a->replicas, &b->replicas) && ids_same(&a->isr, &b->isr) &&
	       !memcmp(a->directories, b->directories,
		       (size_t)a->replicas.n * sizeof(struct uuid)) &&
	       ids_same(&a->adding, &b->adding) && ids_same(&a->removing, &b->removing) &&
	       ids_same(&a->elr, &b->elr) && ids_same(&a->last_known_elr, &b->last_known_elr) &&
	       ids_same(&a->offline, &b->offline) && a->leader == b->leader &&
	       a->leader_epoch == b->leader_epoch && a->partition_epoch == b->partition_epoch &&
	       a->is_recovering == b->is_recovering && a->loss_epoch == b->loss_epoch &&
	       a->unverified_epoch == b->unverified_epoch && a->has_conflict == b->has_conflict &&
	       a->conflict == b->conflict && a->move_goal == b->move_goal &&
	       a->placed_ms == b->placed_ms && mirroring_equal(&a->mirroring, &b->mirroring) &&
	       a->adoption_epoch == b->adoption_epoch && log_cuts_equal(&a->cuts, &b->cuts);
}

static bool configs_equal(const struct image_config *a, int32_t n_a, const struct image_config *b,
			  int32_t n_b)
{
	if (n_a != n_b)
		return false;
	for (int32_t i = 0; i < n_a; i++)
		if (!str_eq(a[i].name, b[i].name) || !str_eq(a[i].value, b[i].value) ||
		    !str_eq(a[i].after_moves, b[i].after_moves))
			return false;
	return true;
}

static bool topic_equal(const struct image_topic *a, const struct image_topic *b)
{
	if (!uuid_eq(a->id, b->id) || !str_eq(a->name, b->name) ||
	    a->n_partitions != b->n_partitions || !mirror_topic_equal(a->mirror, b->mirror) ||
	    !configs_equal(a->configs, a->n_configs, b->configs, b->n_configs) ||
	    !configs_equal(a->defaults, a->n_defaults, b->defaults, b->n_defaults))
		return false;
	for (int32_t i = 0; i < a->n_partitions; i++)
		if (!partition_equal(image_partition(a, i), image_partition(b, i)))
			return false;
	return true;
}

static bool broker_equal(const struct image_broker *a, const struct image_broker *b)
{
	if (a->id != b->id || a->epoch != b->epoch || !uuid_eq(a->incarnation, b->incarnation) ||
	    !str_eq(a->rack, b->rack) || a->n_endpoints != b->n_endpoints ||
	    a->n_log_dirs != b->n_log_dirs || a->is_fenced != b->is_fenced ||
	    a->in_controlled_shutdown != b->in_controlled_shutdown ||
	    a->vouched_epoch != b->vouched_epoch || a->is_held != b->is_held ||
	    a->outdated_dirs != b->outdated_dirs || a->is_drained != b->is_drained ||
	    a->full_dirs != b->full_dirs || a->lacks_dirs != b->lacks_dirs ||
	    !uuid_eq(a->lacked_dir, b->lacked_dir) || a->assigns_dirs != b->assigns_dirs ||
	    a->knows_mirrors != b->knows_mirrors || a->n_answers != b->n_answers ||
	    !retention_conf_equal(&a->retention, &b->retention) ||
	    !configs_equal(a->configs, a->n_configs, b->configs, b->n_configs))
		return false;
	for (int32_t i = 0; i < a->n_endpoints; i++) {
		const struct image_endpoint *x = &a->endpoints[i], *y = &b->endpoints[i];

		if (!str_eq(x->name, y->name) || !str_eq(x->host, y->host) ||
		    !str_eq(x->protocol, y->protocol) || x->port != y->port)
			return false;
	}
	for (int32_t i = 0; i < a->n_log_dirs; i++)
		if (!uuid_eq(a->log_dirs[i], b->log_dirs[i]))
			return false;
	for (int32_t i = 0; i < a->n_answers; i++)
		if (a->answers[i].number != b->answers[i].number ||
		    !str_eq(a->answers[i].response, b->answers[i].response))
			return false;
	return true;
}

static bool voters_equal(const struct image *a, const struct image *b)
{
	for (int32_t i = 0; a->n_voters == b->n_voters && i < a->n_voters; i++) {
		const struct image_voter *x = &a->voters[i], *y = &b->voters[i];

		if (x->id != y->id || x->port != y->port || !uuid_eq(x->directory, y->directory) ||
		    strcmp(x->host, y->host) != 0)
			return false;
	}
	return a->n_voters == b->n_voters;
}

static bool conf_groups_equal(const struct meta_rows *a, const struct meta_rows *b, int32_t n)
{
	for (int32_t i = 0; i < n; i++) {
		const struct image_group *x = meta_rows_at(a, i), *y = meta_rows_at(b, i);

		if (!str_eq(x->name, y->name) ||
		    !configs_equal(x->configs, x->n_configs, y->configs, y->n_configs))
			return false;
	}
	return true;
}

static void hash_record(void *arg, const Weir__MetadataRecord *m)
{
	uint8_t *packed = mem_alloc(weir__metadata_record__get_packed_size(m));
	uint32_t *hash = arg;

	*hash = crc32c(*hash, packed, weir__metadata_record__pack(m, packed));
	mem_free(packed);
}

static uint32_t hash_remote_logs(const struct image *im)
{
	uint32_t hash = 0;

	remote_logs_dump(im->remote_logs, true, hash_record, &hash);
	return hash;
}

bool image_equal(const struct image *a, const struct image *b)
{
	if (a->controller != b->controller || a->controller_epoch != b->controller_epoch ||
	    a->n_brokers != b->n_brokers || a->n_topics != b->n_topics ||
	    a->n_features != b->n_features || a->n_groups != b->n_groups ||
	    a->n_subscriptions != b->n_subscriptions ||
	    a->next_producer_id != b->next_producer_id ||
	    a->is_balancer_paused != b->is_balancer_paused ||
	    a->is_balancer_applying != b->is_balancer_applying ||
	    !configs_equal(a->broker_configs, a->n_broker_configs, b->broker_configs,
			   b->n_broker_configs) ||
	    !deleted_cuts_equal(a->deleted_cuts, b->deleted_cuts) ||
	    hash_remote_logs(a) != hash_remote_logs(b) ||
	    !history_equal(&a->history, &b->history) || !voters_equal(a, b) ||
	    !users_equal(a->users, b->users) || !acls_equal(a->acls, b->acls) ||
	    !quotas_equal(a->quotas, b->quotas) || !mirrors_equal(a, b) ||
	    !delegations_equal(a->delegations, b->delegations))
		return false;
	for (int32_t i = 0; i < a->n_features; i++)
		if (!str_eq(a->features[i].name, b->features[i].name) ||
		    a->features[i].level != b->features[i].level)
			return false;
	for (int32_t i = 0; i < a->n_brokers; i++)
		if (a->brokers[i] != b->brokers[i] && !broker_equal(a->brokers[i], b->brokers[i]))
			return false;
	for (int32_t i = 0; i < a->n_topics; i++)
		if (image_topic_at(a, i) != image_topic_at(b, i) &&
		    !topic_equal(image_topic_at(a, i), image_topic_at(b, i)))
			return false;
	return conf_groups_equal(a->groups, b->groups, a->n_groups) &&
	       conf_groups_equal(a->subscriptions, b->subscriptions, a->n_subscriptions);
}

/* Partition epochs count changes, leader epochs count leaders: a change that moved neither would be
 * invisible to the brokers. */
static void check_partition_step(const struct image_partition *a, const struct image_partition *b)
{
	bool same = ids_same(&a->isr, &b->isr) && ids_same(&a->replicas, &b->replicas) &&
		    ids_same(&a->elr, &b->elr) &&
		    ids_same(&a->last_known_elr, &b->last_known_elr) && a->leader == b->leader &&
		    a->is_recovering == b->is_recovering;

	ASSERT(b->partition_epoch == a->partition_epoch ||
	       b->partition_epoch == a->partition_epoch + 1);
	ASSERT(b->leader_epoch == a->leader_epoch || b->leader_epoch == a->leader_epoch + 1 ||
	       (b->leader_epoch > a->leader_epoch && b->mirroring.was_copy));
	ASSERT(mirroring_equal(&a->mirroring, &b->mirroring) || b->leader_epoch > a->leader_epoch);
	ASSERT(same || b->partition_epoch == a->partition_epoch + 1);
	ASSERT(a->leader == b->leader || b->leader_epoch == a->leader_epoch + 1);
}

void image_check_step(const struct image *before, const struct image *after)
{
	ASSERT(after->next_producer_id >= before->next_producer_id);
	ASSERT(after->controller_epoch >= before->controller_epoch);
	for (int32_t i = 0; i < after->n_brokers; i++) {
		const struct image_broker *b = after->brokers[i],
					  *was = image_broker(before, b->id);

		ASSERT(was == NULL || b->epoch > was->epoch ||
		       (b->epoch == was->epoch && uuid_eq(b->incarnation, was->incarnation)));
	}
	for (int32_t i = 0; i < after->n_topics; i++) {
		const struct image_topic *t = image_topic_at(after, i);
		const struct image_topic *was = image_topic_by_id(before, t->id);

		if (was == NULL || was == t)
			continue;
		ASSERT(str_eq(was->name, t->name) && t->n_partitions >= was->n_partitions);
		for (int32_t p = 0; p < was->n_partitions; p++)
			check_partition_step(image_partition(was, p), image_partition(t, p));
	}
}
