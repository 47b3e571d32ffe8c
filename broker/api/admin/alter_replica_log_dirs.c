/* AlterReplicaLogDirs(34): replicas of this broker move between its log directories (KIP-113).
 * Answered when the move has begun; DescribeLogDirs shows how far it is. */
#include "broker/api/handlers.h"

#include <stdatomic.h>

#include "broker/api/fanout.h"
#include "broker/client/authz.h"
#include "broker/shard/balance/disk_choices.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/move.h"
#include "common/base/text.h"
#include "common/meta/topic_names.h"
#include "kafka/alter_replica_log_dirs.h"

struct topic_move { /* one topic of one directory in the request */
	const struct alter_replica_log_dirs_request_topic *topic;
	struct alter_replica_log_dirs_response_result *result;
	int dir;
	enum kerr error;
};

static void fill(struct req *, struct fanout *, const struct topic_move *);
static enum kerr find_dir(const struct broker *, struct str path, int *dir);
static void answer(struct query_op *, struct partition *);
static void done(struct req *, struct query_op *);

/* A topic has one result, also if its partitions go to several directories. */
static void allocate_results(struct req *q, struct topic_move *v, int32_t n)
{
	struct alter_replica_log_dirs_response *out = q->out;
	struct strmap by_name;

	out->results = schema_new(&alter_replica_log_dirs_response_result_schema, &q->arena, n);
	strmap_init(&by_name, prng_u64(&q->shard->env->prng));
	for (int32_t i = 0; i < n; i++) {
		v[i].result = strmap_find(&by_name, v[i].topic->name);
		if (!v[i].result) {
			v[i].result = &out->results[out->n_results++];
			v[i].result->topic_name = v[i].topic->name;
			strmap_put(&by_name, v[i].topic->name, v[i].result);
		}
		v[i].result->n_partitions += v[i].topic->n_partitions;
	}
	strmap_fini(&by_name);
	for (int32_t i = 0; i < out->n_results; i++) {
		struct alter_replica_log_dirs_response_result *r = &out->results[i];

		r->partitions = schema_new(&alter_replica_log_dirs_response_partition_schema,
					   &q->arena, r->n_partitions);
		r->n_partitions = 0;
	}
}

enum api_ret handle_alter_replica_log_dirs(struct req *q)
{
	const struct alter_replica_log_dirs_request *in = q->in;
	struct fanout *f = fanout_new(q);
	struct topic_move *v;
	int32_t n = 0;

	for (int32_t i = 0; i < in->n_dirs; i++)
		n += i32_max(in->dirs[i].n_topics, 0);
	v = ARENA_NEW(q, struct topic_move, n);
	for (int32_t i = 0, at = 0; i < in->n_dirs; i++) {
		int dir = -1;
		enum kerr e = find_dir(q->shard->broker, in->dirs[i].path, &dir);

		if (!authz_authorize_cluster(q, ACL_ALTER))
			e = KERR_CLUSTER_AUTHORIZATION_FAILED;
		for (int32_t j = 0; j < in->dirs[i].n_topics; j++)
			v[at++] = (struct topic_move){ &in->dirs[i].topics[j], NULL, dir, e };
	}
	allocate_results(q, v, n);
	for (int32_t i = 0; i < n; i++)
		fill(q, f, &v[i]);
	return fanout_go(f, answer, done);
}

static bool has_replica(const struct broker *b, const struct image_topic *t, int32_t partition)
{
	const struct image_partition *p = t ? image_partition(t, partition) : NULL;

	return p && image_ids_has(&p->replicas, b->conf->node_id);
}

static void fill(struct req *q, struct fanout *f, const struct topic_move *m)
{
	struct alter_replica_log_dirs_response_result *r = m->result;
	const struct image_topic *t = api_topic(q, r->topic_name, (struct uuid){ { 0 } });
	bool is_valid_name = topic_name_ok(r->topic_name); /* each preference hashes it */

	for (int32_t i = 0; i < m->topic->n_partitions; i++) {
		struct alter_replica_log_dirs_response_partition *p =
			&r->partitions[r->n_partitions++];

		p->partition_index = m->topic->partitions[i];
		p->error_code = (int16_t)m->error;
		if (m->error != KERR_NONE)
			continue;
		if (is_valid_name && !has_replica(q->shard->broker, t, p->partition_index))
			disk_choices_prefer(q->shard->broker->disk_choices, r->topic_name,
					    p->partition_index, m->dir);
		if (t && image_partition(t, p->partition_index))
			fanout_add(f, t->id, p->partition_index, p)->in[0] = m->dir;
		else
			p->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
	}
}

static struct str trim_slashes(struct str path)
{
	while (path.n > 1 && path.at[path.n - 1] == '/')
		path.n--;
	return path;
}

/* Returns a directory as log.dirs spells it, which may be a relative path. */
static struct str get_configured_path(struct str list, int dir)
{
	struct str one;

	while (str_cut(&list, ',', &one))
		if (str_trim(one).n > 0 && dir-- == 0)
			return trim_slashes(str_trim(one));
	return (struct str){ 0 };
}

static enum kerr find_dir(const struct broker *b, struct str path, int *dir)
{
	const struct dirs *dirs = b->dirs;

	path = trim_slashes(path);
	for (int i = 0; i < dirs->n; i++)
		if (str_eq(str_of(dirs->v[i].path), path) ||
		    str_eq(get_configured_path(b->conf->log_dirs, i), path)) {
			*dir = i;
			return atomic_load(&dirs->v[i].offline) ? KERR_KAFKA_STORAGE_ERROR
								: KERR_NONE;
		}
	return KERR_LOG_DIR_NOT_FOUND;
}

/* One that has not come yet, or is being opened, can be asked for again in a moment, as Kafka's
 * tools do. */
static void answer(struct query_op *op, struct partition *p)
{
	if (!p || p->state == PARTITION_OPENING)
		op->error = KERR_REPLICA_NOT_AVAILABLE;
	else if (p->state == PARTITION_OFFLINE)
		op->error = KERR_KAFKA_STORAGE_ERROR;
	else
		move_request(p, (int)op->in[0]);
}

static void done(struct req *q, struct query_op *op)
{
	struct alter_replica_log_dirs_response_partition *p = op->slot;

	(void)q;
	p->error_code = (int16_t)op->error;
}
