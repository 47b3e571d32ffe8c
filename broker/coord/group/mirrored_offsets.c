/* mirrored_offsets.c - only changes are written, and never for a topic that the group's members
 * read.  This shard's image fences the manager, so a request that arrives after a switch changes
 * nothing. */
#include "broker/coord/group/mirrored_offsets.h"

#include "broker/coord/group/commits.h"
#include "broker/coord/group/share_job.h"
#include "broker/coord/share/share_conf.h"
#include "broker/coord/share/state_client.h"
#include "broker/core/group/copied_position.h"
#include "broker/core/group/offset_cuts.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "common/meta/mirrors.h"
#include "kafka/weir_mirror_offsets.h"

struct storing {
	struct coord *coord;
	struct coord_request *request;
	const struct weir_mirror_offsets_request *in;
	int32_t n_pending;
};
/* The write of one group.  `handle` only leads back here from the outcome. */
struct group_write {
	struct coord_request handle;
	struct storing *storing;
	int16_t *error_code;
};

static void end_write(struct storing *s)
{
	if (--s->n_pending == 0)
		coord_respond(s->request, KERR_NONE);
}

static void on_written(struct coord_request *handle, enum kerr e)
{
	struct group_write *w = CONTAINER_OF(handle, struct group_write, handle);

	if (e != KERR_NONE)
		*w->error_code = (int16_t)e;
	end_write(w->storing);
}

static void start_write(struct storing *s, struct coord_change *change, int16_t *error_code)
{
	struct group_write *w = arena_must(s->request->arena, sizeof(*w));

	w->storing = s;
	w->error_code = error_code;
	s->n_pending++;
	coord_change_go(change, &w->handle, on_written);
}

/* NULL: the manager's view of the topic is not this broker's. */
static const struct image_topic *find_copy(const struct storing *s, struct uuid id,
					   int64_t generation)
{
	const struct image_topic *t = image_topic_by_id(s->coord->p->shard->image, id);

	return t && (mirror_topic_is_read_only(t) || mirror_topic_is_promoted(t)) &&
			       t->mirror->generation == generation &&
			       str_eq(t->mirror->mirror, s->in->mirror)
		       ? t
		       : NULL;
}

/* While a write is in flight, the offsets in memory do not show what the log will hold.  Members
 * may commit all the time, but for other topics. */
static bool is_busy(struct coord_group *g)
{
	return !coord_rekey_group(g) || (g->n_writes > 0 && g->type->is_empty(g));
}

static bool is_copied(const struct offset_entry *e)
{
	return e && !e->is_local && e->expires_ms < 0;
}

static int64_t get_retention_ms(const struct coord *c)
{
	return c->p->shard->retention.v[RETENTION_OFFSETS_MINUTES] * 60000;
}

/* Returns whether the source's position is stored, and reports if that needs a warning. */
static bool takes_position(struct copied_position source, int64_t here, bool is_local,
			   struct weir_mirror_offsets_response_group *result)
{
	enum position_verdict verdict = copied_position_judge(source, here, is_local);

	result->is_ahead |= verdict == POSITION_KEPT_AHEAD;
	result->is_behind |= verdict == POSITION_KEPT_BEHIND;
	return verdict == POSITION_REPLACED;
}

/* Returns false if nothing is to be written. */
static bool make_entry(const struct coord *c, const struct offset_entry *have,
		       const struct weir_mirror_offsets_request_offset *o, bool is_promoted,
		       struct weir_mirror_offsets_response_group *result, struct offset_entry *out)
{
	struct copied_position source = { o->offset, o->has_moved, is_promoted };
	int64_t now_ms = env_wall_ms(c->env);

	if (o->offset < 0) {
		if (!is_copied(have))
			return false;
		*out = *have;
		out->expires_ms = now_ms + get_retention_ms(c);
		return true;
	}
	/* A promoted topic's offset must not expire while the group still runs at the source. */
	if (is_promoted && is_copied(have) && have->offset == o->offset) {
		*out = *have;
		out->committed_ms = now_ms;
		return have->committed_ms <= now_ms - get_retention_ms(c) / 10;
	}
	if (is_copied(have) && have->offset == o->offset && str_eq(have->metadata, o->metadata))
		return false;
	if (!takes_position(source, have ? have->offset : -1, have && have->is_local, result))
		return false;
	*out = (struct offset_entry){ .offset = o->offset,
				      .leader_epoch = o->leader_epoch,
				      .committed_ms = now_ms,
				      .expires_ms = -1,
				      .topic_id = o->topic_id,
				      .metadata = o->metadata };
	return true;
}

static void store_group(struct storing *s, const struct weir_mirror_offsets_request_group *in,
			struct weir_mirror_offsets_response_group *out)
{
	struct coord_group *g = coord_group(s->coord, in->group_id);
	const struct image_topic **topics, *previous = NULL;
	struct offset_entry *entries;
	struct coord_change *change;
	bool is_read = false;
	size_t texts = 0;
	int32_t n = 0;

	if (g && g->type->lacks_offsets) { /* a share group has that id here */
		out->is_read = true;
		return;
	}
	if (g && is_busy(g)) {
		out->error_code = KERR_UNSTABLE_OFFSET_COMMIT;
		return;
	}
	topics = mem_alloc(sizeof(const struct image_topic *) * (size_t)(in->n_offsets + 1));
	entries = mem_alloc(sizeof(*entries) * (size_t)(in->n_offsets + 1));
	for (int32_t i = 0; i < in->n_offsets; i++) {
		const struct weir_mirror_offsets_request_offset *o = &in->offsets[i];
		const struct image_topic *t = find_copy(s, o->topic_id, o->generation);
		const struct offset_entry *have;
		struct offset_entry lowered;

		if (!t || o->partition < 0 || o->partition >= t->n_partitions) {
			out->error_code = KERR_INVALID_UPDATE_VERSION;
			continue;
		}
		if (t != previous)
			is_read = g && g->type->reads(g, t->name);
		previous = t;
		out->is_read |= is_read && !mirror_topic_is_promoted(t);
		if (is_read)
			continue;
		have = g ? offsets_find_position(&g->offsets, t, o->partition, &lowered) : NULL;
		if (!make_entry(s->coord, have, o, mirror_topic_is_promoted(t), out, &entries[n]))
			continue;
		entries[n].partition = o->partition;
		entries[n].cut_epoch = log_cuts_get_epoch(&image_partition(t, o->partition)->cuts);
		texts += t->name.n + entries[n].metadata.n;
		topics[n++] = t;
	}
	if (n > 0) {
		change = coord_change_new(coord_group_make(s->coord, in->group_id), n, texts);
		for (int32_t i = 0; i < n; i++)
			coord_change_put(change, coord_change_text(change, topics[i]->name),
					 entries[i].partition, &entries[i]);
		start_write(s, change, &out->error_code);
	}
	mem_free(entries);
	mem_free((void *)topics);
}

/* The start offsets of one share group, as a request of their own: it may wait for another job. */
struct share_write {
	struct coord_request request;
	struct storing *storing;
	int32_t *places; /* of the job's partitions among the request's offsets */
};

static bool takes_start_offset(struct coord_request *a, int32_t i,
			       const struct share_state_op *have)
{
	const struct share_write *w = CONTAINER_OF(a, struct share_write, request);
	const struct weir_mirror_offsets_request_group *in = a->in;
	const struct weir_mirror_offsets_request_offset *o = &in->offsets[w->places[i]];
	const struct image_topic *t = find_copy(w->storing, o->topic_id, o->generation);
	struct weir_mirror_offsets_response_group *out = a->out;
	const struct image_partition *p;
	bool is_local;

	if (!t) {
		out->error_code = KERR_INVALID_UPDATE_VERSION;
		return false;
	}
	/* A leader stores its epoch when it delivers.  Progress before a truncation is void. */
	p = image_partition(t, o->partition);
	is_local = have->leader_epoch > i32_max(i32_max(p->mirroring.order_epoch, p->loss_epoch),
						log_cuts_get_epoch(&p->cuts));
	return have->start_offset != o->start_offset &&
	       takes_position((struct copied_position){ o->start_offset, o->has_moved,
							mirror_topic_is_promoted(t) },
			      have->start_offset, is_local, out);
}

/* Fills w->places, and returns their number. */
static int32_t choose_share_partitions(struct share_write *w, const struct coord_group *g)
{
	const struct weir_mirror_offsets_request_group *in = w->request.in;
	struct weir_mirror_offsets_response_group *out = w->request.out;
	int32_t n = 0;

	for (int32_t i = 0; i < in->n_offsets; i++) {
		const struct weir_mirror_offsets_request_offset *o = &in->offsets[i];
		const struct image_topic *t = find_copy(w->storing, o->topic_id, o->generation);
		const struct share_group_entry *entry =
			g ? share_group_find_topic(share_of(g)->core, o->topic_id) : NULL;

		if (!t || !image_partition(t, o->partition) || o->start_offset < 0)
			out->error_code = KERR_INVALID_UPDATE_VERSION;
		else if (entry && entry->is_deleting)
			out->error_code = KERR_COORDINATOR_NOT_AVAILABLE;
		else if (g && g->type->reads(g, t->name))
			out->is_read |= !mirror_topic_is_promoted(t);
		else if (!g && mirror_topic_is_promoted(t) && !o->has_moved)
			out->is_behind = true; /* a group that was deleted here stays deleted */
		else
			w->places[n++] = i;
	}
	return n;
}

static void start_share_job(struct coord *c, struct coord_request *a)
{
	struct share_write *w = CONTAINER_OF(a, struct share_write, request);
	const struct weir_mirror_offsets_request_group *in = a->in;
	struct weir_mirror_offsets_response_group *out = a->out;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct coord_share_job *job;
	int32_t n;

	if (share_of(g) && coord_share_job_delays(g, a, false))
		return;
	out->is_refused =
		(g && !share_of(g)) || !share_conf_resolve(c->p->shard, a->group).is_enabled;
	n = out->is_refused ? 0 : choose_share_partitions(w, g);
	if (n == 0) {
		coord_respond(a, KERR_NONE);
		return;
	}
	job = coord_share_job_new(g ? g : coord_share_create(c, a->group), SHARE_JOB_COPY, a);
	coord_share_job_set_filter(job, takes_start_offset);
	for (int32_t i = 0; i < n; i++) {
		const struct weir_mirror_offsets_request_offset *o = &in->offsets[w->places[i]];

		coord_share_job_add_partition(job, o->topic_id, o->partition, o->start_offset,
					      &out->error_code);
	}
	coord_share_job_run(job);
}

static void on_share_job_done(struct coord_request *a)
{
	struct weir_mirror_offsets_response_group *out = a->out;

	if (a->error != KERR_NONE)
		out->error_code = (int16_t)a->error;
	end_write(CONTAINER_OF(a, struct share_write, request)->storing);
}

static void store_share_group(struct storing *s, const struct weir_mirror_offsets_request_group *in,
			      struct weir_mirror_offsets_response_group *out)
{
	struct arena *arena = s->request->arena;
	struct share_write *w = arena_must(arena, sizeof(*w));

	w->request = (struct coord_request){ .topic_id = s->request->topic_id,
					     .partition = s->request->partition,
					     .work = start_share_job,
					     .group = in->group_id,
					     .in = in,
					     .out = out,
					     .arena = arena,
					     .done = on_share_job_done };
	w->storing = s;
	w->places = arena_must(arena, sizeof(*w->places) * ((size_t)in->n_offsets + 1));
	s->n_pending++;
	coord_ask(&w->request, s->coord->p->shard, s->coord->p->shard);
}

/* Returns how many of the group's offsets lie beyond their limit or are old; with a change it
 * rewrites them.  An idle group's copied offset would otherwise expire after the switch. */
static int32_t limit_offsets(const struct coord_group *g, const struct strmap *limits,
			     struct coord_change *change, size_t *texts)
{
	int64_t now_ms = env_wall_ms(g->at->env), old_ms = now_ms - get_retention_ms(g->at) / 10;
	int32_t n = 0;

	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		const struct weir_mirror_offsets_request_limit *l = strmap_find(limits, t->name);

		if (!l || g->type->reads(g, t->name))
			continue;
		OFFSETS_FOR (e, t) {
			struct offset_entry limited = *e;

			if (!uuid_eq(e->topic_id, l->topic_id) || e->partition >= l->n_ends)
				continue;
			if (e->offset > l->ends[e->partition]) {
				limited.offset = l->ends[e->partition];
				limited.leader_epoch = -1;
			} else if (!is_copied(e) || e->committed_ms > old_ms) {
				continue;
			}
			n++;
			*texts += t->name.n + e->metadata.n;
			limited.committed_ms = now_ms;
			if (change)
				coord_change_put(change, coord_change_text(change, t->name),
						 e->partition, &limited);
		}
	}
	return n;
}

static void apply_limits(struct storing *s, int16_t *error_code)
{
	struct group_coord *groups = groups_of(s->coord);
	struct strmap limits;

	strmap_init(&limits, groups->by_id.seed);
	for (int32_t i = 0; i < s->in->n_limits; i++) {
		struct weir_mirror_offsets_request_limit *l = &s->in->limits[i];
		const struct image_topic *t = find_copy(s, l->topic_id, l->generation);

		if (t && mirror_topic_is_read_only(t))
			strmap_put(&limits, t->name, l);
		else
			*error_code = KERR_INVALID_UPDATE_VERSION;
	}
	/* Writes take effect when they are committed, so the map does not change in the walk. */
	STRMAP_FOR (slot, &groups->by_id) {
		struct coord_group *g = slot->value;
		struct coord_change *change;
		size_t texts = 0;
		int32_t n = limit_offsets(g, &limits, NULL, &texts);

		if (n == 0)
			continue;
		if (is_busy(g)) {
			*error_code = KERR_UNSTABLE_OFFSET_COMMIT;
			continue;
		}
		change = coord_change_new(g, n, texts);
		(void)limit_offsets(g, &limits, change, &texts);
		start_write(s, change, error_code);
	}
	strmap_fini(&limits);
}

void coord_store_mirrored(struct coord *c, struct coord_request *a)
{
	const struct weir_mirror_offsets_request *in = a->in;
	struct weir_mirror_offsets_response *out = a->out;
	const struct image *image = c->p->shard->image;
	const struct image_topic *home = image_topic_by_id(image, a->topic_id);
	struct storing *s;

	if (coord_wait_for_takeover(c, a))
		return;
	if (!home || !mirror_find(image, in->mirror) ||
	    mirror_find_manager(image, in->mirror) != in->manager) {
		coord_respond(a, KERR_INVALID_UPDATE_VERSION);
		return;
	}
	s = arena_must(a->arena, sizeof(*s));
	*s = (struct storing){ c, a, in, 1 };
	out->groups =
		schema_new(&weir_mirror_offsets_response_group_schema, a->arena, in->n_groups);
	out->n_groups = in->n_groups;
	out->has_share_support = true;
	for (int32_t i = 0; i < in->n_groups; i++) {
		if (coord_partition_of(in->groups[i].group_id, home) != a->partition)
			out->groups[i].error_code = KERR_NOT_COORDINATOR;
		else if (in->groups[i].is_share)
			store_share_group(s, &in->groups[i], &out->groups[i]);
		else
			store_group(s, &in->groups[i], &out->groups[i]);
	}
	if (in->n_limits > 0)
		apply_limits(s, &out->error_code);
	end_write(s);
}
