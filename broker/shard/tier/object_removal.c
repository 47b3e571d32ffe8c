/* object_removal.c - see object_removal.h. */
#include "broker/shard/tier/object_removal.h"

static enum err remove_part(struct object_removal *r, enum tier_part part)
{
	char key[STORE_KEY_BYTES];
	struct text why;

	text_init(&why, r->why, sizeof(r->why));
	tier_format_key(&r->object, part, key);
	return r->store->remove(r->store, key, &why);
}

/* The index goes first, so that none is ever without its records. */
static void remove_objects(struct job *job)
{
	struct object_removal *r = CONTAINER_OF(job, struct object_removal, job);

	for (; r->n_removed < r->n; r->n_removed++) {
		r->object.id = r->ids[r->n_removed];
		if ((r->error = remove_part(r, TIER_INDEX)) ||
		    (r->error = remove_part(r, TIER_LOG)))
			return;
	}
}

void object_removal_submit(struct env *env, struct object_removal *r)
{
	r->job.work = remove_objects;
	r->job.priority = JOB_UPLOAD;
	env_submit(env, &r->job);
}
