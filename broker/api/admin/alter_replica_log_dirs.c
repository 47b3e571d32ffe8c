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
#include "kafka/alter_replica_log_dirs.h"

static void fill(struct req *, struct fanout *, const struct alter_replica_log_dirs_request_dir *,
		 int *at);
static enum kerr find_dir(const struct broker *, struct str path, int *dir);
static void answer(struct query_op *, struct partition *);
static void done(struct req *, struct query_op *);

enum api_ret handle_alter_replica_log_dirs(struct req *q)
{
	const struct alter_replica_log_dirs_request *in = q->in;
	struct alter_replica_log_dirs_response *out = q->out;
	struct fanout *f = fanout_new(q);
	int at = 0;

	for (int32_t i = 0; i < in->n_dirs; i++)
		out->n_results += i32_max(in->dirs[i].n_topics, 0);
	out->results = schema_new(&alter_replica_log_dirs_response_result_schema, &q->arena,
				  out->n_results);
	for (int32_t i = 0; i < in->n_dirs; i++)
		fill(q, f, &in->dirs[i], &at);
	return fanout_go(f, answer, done);
}

static bool has_replica(const struct broker *b, const struct image_topic *t, int32_t partition)
{
	const struct image_partition *p = t ? image_partition(t, partition) : NULL;

	return p && image_ids_has(&p->replicas, b->conf->node_id);
}

/* One result per directory and topic, in the order of the request. */
static void fill(struct req *q, struct fanout *f,
		 const struct alter_replica_log_dirs_request_dir *in, int *at)
{
	struct alter_replica_log_dirs_response *out = q->out;
	int dir = -1;
	enum kerr e = find_dir(q->shard->broker, in->path, &dir);

	if (!authz_authorize_cluster(q, ACL_ALTER))
		e = KERR_CLUSTER_AUTHORIZATION_FAILED;
	for (int32_t i = 0; i < in->n_topics; i++) {
		struct alter_replica_log_dirs_response_result *r = &out->results[(*at)++];
		const struct image_topic *t =
			api_topic(q, in->topics[i].name, (struct uuid){ { 0 } });
		r->topic_name = in->topics[i].name;
		r->n_partitions = in->topics[i].n_partitions;
		r->partitions = schema_new(&alter_replica_log_dirs_response_partition_schema,
					   &q->arena, r->n_partitions);
		for (int32_t j = 0; j < r->n_partitions; j++) {
			struct alter_replica_log_dirs_response_partition *p = &r->partitions[j];
			p->partition_index = in->topics[i].partitions[j];
			p->error_code = (int16_t)e;
			if (e == KERR_NONE && !has_replica(q->shard->broker, t, p->partition_index))
				disk_choices_prefer(q->shard->broker->disk_choices, r->topic_name,
						    p->partition_index, dir);
			if (e == KERR_NONE && !(t && image_partition(t, p->partition_index)))
				p->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
			if (p->error_code == KERR_NONE)
				fanout_add(f, t->id, p->partition_index, p)->in[0] = dir;
		}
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
