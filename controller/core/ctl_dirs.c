/* ctl_dirs.c - see ctl_dirs.h. */
#include "controller/core/ctl_dirs.h"

#include "common/meta/replica_dirs.h"

/* The caller adds up to `cap` partitions. */
static Weir__ReplicaDirsRecord *emit_assignment(struct ctl_result *r, int32_t broker,
						struct uuid topic_id, struct uuid dir, size_t cap)
{
	Weir__ReplicaDirsRecord *m = arena_must(r->arena, sizeof(*m));

	*m = (Weir__ReplicaDirsRecord)WEIR__REPLICA_DIRS_RECORD__INIT;
	m->broker = broker;
	m->topic_id = uuid_dup(r, topic_id);
	m->directory = uuid_dup(r, dir);
	m->partitions = arena_must(r->arena, cap * sizeof(*m->partitions));
	emit(r, WEIR__METADATA_RECORD__BODY_REPLICA_DIRS)->replica_dirs = m;
	return m;
}

struct uuid ctl_dirs_find_lacked(const Weir__RegisterBroker *m, const struct image_broker *old)
{
	struct uuid lacked = old->lacked_dir;
	int32_t n = old->lacks_dirs;

	for (int32_t i = 0; i < old->n_log_dirs; i++) {
		if (ctl_dirs_has(m, old->log_dirs[i]))
			continue;
		lacked = old->log_dirs[i];
		n++;
	}
	return n == 1 ? lacked : (struct uuid){ 0 };
}

/* A replica without an assignment may never have been created.  Naming the only directory that
 * could have it ends the doubt when that directory returns. */
void ctl_dirs_emit_lost(struct ctl_result *r, int32_t broker, const struct image_topic *t,
			int32_t partition)
{
	const struct image_broker *b = image_broker(r->ctl->image, broker);
	bool is_known = b && !uuid_is_zero(b->lacked_dir) &&
			!replica_dirs_is_registered(b, b->lacked_dir) &&
			uuid_is_zero(replica_dirs_get(image_partition(t, partition), broker));
	Weir__ReplicaDirsRecord *m =
		emit_assignment(r, broker, t->id, is_known ? b->lacked_dir : REPLICA_DIR_LOST, 1);

	m->partitions[m->n_partitions++] = partition;
}

/* Skips replicas that were removed meanwhile.  True: a partition has no leader. */
static bool assign_replicas(struct ctl_result *r, int32_t broker, const Weir__ReplicaDirsRecord *a)
{
	const struct image_topic *t = find_topic_by_id(r->ctl->image, &a->topic_id);
	Weir__ReplicaDirsRecord *m = NULL;
	bool is_leaderless = false;
	struct uuid dir;

	ASSERT(uuid_of(&a->directory, &dir));
	for (size_t i = 0; t != NULL && i < a->n_partitions; i++) {
		const struct image_partition *p = image_partition(t, a->partitions[i]);

		if (p == NULL || !image_ids_has(&p->replicas, broker))
			continue;
		if (m == NULL)
			m = emit_assignment(r, broker, t->id, dir, a->n_partitions);
		m->partitions[m->n_partitions++] = a->partitions[i];
		is_leaderless |= p->leader < 0;
	}
	return is_leaderless;
}

void decide_assign_dirs(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AssignDirs *m = cmd->assign_dirs;
	const struct image_broker *b = sender(r, m->broker, m->broker_epoch);
	bool needs_election = false;
	size_t n = 0;

	if (b == NULL)
		return;
	for (size_t i = 0; i < m->n_assignments; i++) {
		struct uuid dir;

		if (!uuid_of(&m->assignments[i]->directory, &dir) ||
		    !replica_dirs_is_registered(b, dir)) {
			refuse(r, KERR_LOG_DIR_NOT_FOUND,
			       "broker %d has not registered that log directory", b->id);
			return;
		}
		n += m->assignments[i]->n_partitions;
	}
	if (refuse_too_many(r, n, REQUEST_CHANGES_MAX, "partitions"))
		return;
	for (size_t i = 0; i < m->n_assignments; i++)
		needs_election |= assign_replicas(r, b->id, m->assignments[i]);
	if (needs_election && !b->is_fenced)
		elect_leaderless(r, view(r), NULL,
				 zprintf(r, "broker %d found its replica", b->id));
}

bool ctl_dirs_has(const Weir__RegisterBroker *m, struct uuid dir)
{
	for (size_t i = 0; i < m->n_log_dirs; i++)
		if (uuid_is(&m->log_dirs[i], dir))
			return true;
	return false;
}

/* The assignment after the registration.  Those of a broker that did not maintain them are stale,
 * and "the only directory" needs its id once the directories change. */
static struct uuid resolve_dir(const Weir__RegisterBroker *m, const struct image_broker *old,
			       const struct image_partition *p)
{
	struct uuid dir = { { 0 } };

	if (old != NULL && old->assigns_dirs)
		dir = replica_dirs_get(p, m->id);
	if (uuid_is_zero(dir) && old != NULL && old->n_log_dirs == 1 &&
	    (m->n_log_dirs > 1 || !ctl_dirs_has(m, old->log_dirs[0])))
		return old->log_dirs[0];
	return dir;
}

bool ctl_dirs_loses_replica(const Weir__RegisterBroker *m, const struct image_broker *old,
			    const struct image_partition *p)
{
	struct uuid dir = resolve_dir(m, old, p);

	return m->assigns_dirs && !uuid_is_zero(dir) && !ctl_dirs_has(m, dir);
}

/* All assignments that change get the same directory, so a topic needs one record. */
void ctl_dirs_carry_over(struct ctl_result *r, const Weir__RegisterBroker *m,
			 const struct image_broker *old)
{
	for (int32_t i = 0; m->assigns_dirs && i < r->ctl->image->n_topics; i++) {
		const struct image_topic *t = image_topic_at(r->ctl->image, i);
		Weir__ReplicaDirsRecord *record = NULL;

		for (int32_t n = 0; n < t->n_partitions; n++) {
			const struct image_partition *p = image_partition(t, n);
			struct uuid dir = resolve_dir(m, old, p);

			if (!image_ids_has(&p->replicas, m->id) ||
			    uuid_eq(dir, replica_dirs_get(p, m->id)))
				continue;
			if (record == NULL)
				record = emit_assignment(r, m->id, t->id, dir,
							 (size_t)t->n_partitions);
			record->partitions[record->n_partitions++] = n;
		}
	}
}
