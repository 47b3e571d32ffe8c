/* object_removal.c - see object_removal.h. */
#include "broker/shard/tier/object_removal.h"

#include "broker/shard/tier/store_id.h"

static enum err remove_part(struct object_removal *r, enum tier_part part, struct text *why)
{
	char key[STORE_KEY_BYTES];

	tier_format_key(&r->object, part, key);
	return r->store->remove(r->store, key, why);
}

/* The index goes first, so that none is ever without its records. */
static void remove_objects(struct job *job)
{
	struct object_removal *r = CONTAINER_OF(job, struct object_removal, job);
	struct text why;
	enum err e;

	text_init(&why, r->why, sizeof(r->why));
	for (; r->n_removed < r->n; r->n_removed++) {
		r->object.id = r->ids[r->n_removed];
		if ((r->error = remove_part(r, TIER_INDEX, &why)) ||
		    (r->error = remove_part(r, TIER_LOG, &why)))
			break;
	}
	if (r->n_removed > 0 &&
	    (e = store_id_check(r->store, r->object.cluster_id, r->store_id, &why))) {
		r->error = e;
		r->n_removed = 0;
	}
}

void object_removal_submit(struct env *env, struct object_removal *r)
{
	r->job.work = remove_objects;
	r->job.priority = JOB_UPLOAD;
	env_submit(env, &r->job);
}
