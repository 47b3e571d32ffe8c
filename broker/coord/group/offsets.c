/* offsets.c - OffsetCommit, OffsetFetch and OffsetDelete. */
#include "broker/coord/group/offsets.h"

#include "broker/coord/group/commits.h"
#include "broker/core/group/consumer_group.h"
#include "broker/core/group/offset_cuts.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/audit/audit.h"
#include "kafka/offset_commit.h"
#include "kafka/offset_delete.h"
#include "kafka/offset_fetch.h"

/* How long an OffsetFetch waits for a transaction's marker, which mostly follows in milliseconds.
 * That saves the client its retry backoff. */
#define STABLE_WAIT_MS 100
#define FETCH_BYTES_MAX ((size_t)256 << 20) /* of memory; no frame could hold the response */

static enum kerr may_commit(struct coord *, const struct coord_request *);
static bool delay_until_stable(struct coord *, struct coord_request *, const struct coord_group *);
static void fetch_all(const struct coord *, struct coord_request *, const struct coord_group *);
static void fetch_topic(const struct coord *, struct coord_request *, const struct coord_group *,
			const struct offset_fetch_request_group_topic *,
			struct offset_fetch_response_group_topic *);

static const struct image *image_of(const struct coord *c)
{
	return c->p->shard->image;
}

static const struct image_topic *topic_of(const struct coord *c, const struct coord_request *a,
					  const struct offset_commit_request_topic *t)
{
	return a->version >= 10 ? image_topic_by_id(image_of(c), t->topic_id)
				: image_topic_named(image_of(c), t->name);
}

/* ---- OffsetCommit ---------------------------------------------------------------------------- */

static void audit_commit(struct coord *c, struct coord_request *a, const struct image_topic *t,
			 const struct offset_commit_request_partition *p, const int16_t *error)
{
	struct offset_entry lowered;
	const struct offset_entry *old = offsets_find_position(&coord_group(c, a->group)->offsets,
							       t, p->partition_index, &lowered);

	audit_add_offset(a->audit, (struct audit_offset){ .topic = t->name,
							  .topic_id = t->id,
							  .partition = p->partition_index,
							  .from = old ? old->offset : -1,
							  .to = p->committed_offset,
							  .error = error });
}

static void take_topic(struct coord *c, struct coord_request *a, struct coord_change *change,
		       int32_t i)
{
	const struct offset_commit_request *in = a->in;
	const struct offset_commit_request_topic *t = &in->topics[i];
	struct offset_commit_response_topic *out =
		&((struct offset_commit_response *)a->out)->topics[i];
	const struct image_topic *known = topic_of(c, a, t);
	struct str name = known ? coord_change_text(change, known->name) : (struct str){ 0 };
	int64_t now = env_wall_ms(c->env);

	for (int32_t j = 0; j < t->n_partitions; j++) {
		const struct offset_commit_request_partition *p = &t->partitions[j];
		enum kerr e = coord_check_offset(c, known, a->version >= 10, p->partition_index,
						 p->committed_metadata);

		out->partitions[j].error_code = (int16_t)e;
		if (e != KERR_NONE)
			continue;
		if (a->audit)
			audit_commit(c, a, known, p, &out->partitions[j].error_code);
		coord_change_commit(
			change, known, name, p->partition_index,
			&(struct offset_entry){
				.offset = p->committed_offset,
				.leader_epoch = p->committed_leader_epoch,
				.committed_ms = p->commit_timestamp < 0 ? now : p->commit_timestamp,
				.expires_ms = in->retention_time_ms < 0
						      ? -1
						      : now + i64_min(in->retention_time_ms,
								      INT64_MAX - now),
				.topic_id = known->id,
				.is_local = image_partition(known, 0)->mirroring.is_copy,
				.metadata = p->committed_metadata });
	}
}

/* One outcome for all that were written; the others have theirs. */
static void answer_commit(struct coord_request *a, enum kerr e)
{
	struct offset_commit_response *out = a->out;

	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t j = 0; j < out->topics[i].n_partitions; j++)
			if (out->topics[i].partitions[j].error_code == KERR_NONE)
				out->topics[i].partitions[j].error_code = (int16_t)e;
	coord_respond(a, KERR_NONE);
}

void coord_commit(struct coord *c, struct coord_request *a)
{
	const struct offset_commit_request *in = a->in;
	struct offset_commit_response *out = a->out;
	const struct coord_group *g = coord_group(c, a->group);
	struct coord_change *change;
	size_t texts = 0, record_bytes = 0;
	int32_t n = 0;
	enum kerr e;

	if (g && g->has_paused_commits && g->n_writes > 0 &&
	    groups_of(c)->rewrite.stage == REWRITE_COPY) {
		coord_wait(c, a);
		return;
	}
	if (coord_rekey_delays(c, a, ACCESS_WRITE))
		return;
	e = may_commit(c, a);
	out->topics = schema_new(&offset_commit_response_topic_schema, a->arena, in->n_topics);
	out->n_topics = in->n_topics;
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct offset_commit_request_topic *t = &in->topics[i];
		const struct image_topic *known = topic_of(c, a, t);
		out->topics[i].partitions = schema_new(&offset_commit_response_partition_schema,
						       a->arena, t->n_partitions);
		out->topics[i].n_partitions = t->n_partitions;
		out->topics[i].name = t->name;
		out->topics[i].topic_id = t->topic_id;
		if (known) {
			texts += known->name.n;
			record_bytes +=
				coord_change_measure(a->group, known->name, t->n_partitions);
		}
		n += t->n_partitions;
		for (int32_t j = 0; j < t->n_partitions; j++) {
			out->topics[i].partitions[j].partition_index =
				t->partitions[j].partition_index;
			texts += t->partitions[j].committed_metadata.n;
		}
	}
	if (e != KERR_NONE || (e = coord_change_check_size(c, record_bytes + texts)) != KERR_NONE) {
		answer_commit(a, e);
		return;
	}
	change = coord_change_new(coord_group_make(c, a->group), n, texts);
	for (int32_t i = 0; i < in->n_topics; i++)
		take_topic(c, a, change, i);
	coord_change_go(change, a, answer_commit);
}

static struct consumer_place *list_partitions(const struct coord_request *a, int32_t *n)
{
	const struct offset_commit_request *in = a->in;
	struct consumer_place *v;
	size_t cap = 1;

	for (int32_t i = 0; i < in->n_topics; i++)
		cap += (size_t)in->topics[i].n_partitions;
	v = arena_must(a->arena, sizeof(*v) * cap);
	*n = 0;
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct image_topic *t = topic_of(a->at, a, &in->topics[i]);
		for (int32_t k = 0; k < in->topics[i].n_partitions; k++)
			v[(*n)++] = (struct consumer_place){
				t ? t->id : (struct uuid){ { 0 } },
				in->topics[i].partitions[k].partition_index
			};
	}
	return v;
}

/* A group that nobody knows may be made by who is no member of it: a consumer that
 * assigns itself. */
static enum kerr may_commit(struct coord *c, const struct coord_request *a)
{
	const struct offset_commit_request *in = a->in;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct group_commit commit = { .request = a,
				       .member_id = in->member_id,
				       .instance = in->group_instance_id,
				       .generation = in->generation_id_or_member_epoch,
				       .list_partitions = list_partitions };

	if (g)
		return g->type->may_commit(g, &commit);
	if (in->generation_id_or_member_epoch < 0)
		return KERR_NONE;
	return a->version >= 9 ? KERR_GROUP_ID_NOT_FOUND : KERR_ILLEGAL_GENERATION;
}

enum kerr coord_check_offset(const struct coord *c, const struct image_topic *t, bool is_by_id,
			     int32_t partition, struct str metadata)
{
	if (!t && is_by_id)
		return KERR_UNKNOWN_TOPIC_ID;
	if (!t || partition < 0 || partition >= t->n_partitions)
		return KERR_UNKNOWN_TOPIC_OR_PARTITION;
	if (metadata.n > (size_t)c->p->shard->broker->conf->offset_metadata_max)
		return KERR_OFFSET_METADATA_TOO_LARGE;
	return KERR_NONE;
}

/* ---- OffsetFetch ----------------------------------------------------------------------------- */

/* A request that names a member must have that member's current epoch. */
static enum kerr may_fetch(const struct coord_group *g, const struct offset_fetch_request_group *in)
{
	if (!g || !g->type->may_fetch || str_null(in->member_id) || in->member_epoch < 0)
		return KERR_NONE;
	return g->type->may_fetch(g, in->member_id, in->member_epoch);
}

static bool is_response_too_large(const struct coord_request *a)
{
	return a->arena->used_bytes > FETCH_BYTES_MAX;
}

/* What a group did not commit, or a group that does not exist, is an answer, too: -1. */
void coord_fetch_offsets(struct coord *c, struct coord_request *a)
{
	const struct offset_fetch_request_group *in = a->in;
	struct offset_fetch_response_group *out = a->out;
	const struct coord_group *g = coord_group(c, a->group);

	if (coord_wait_for_takeover(c, a) || coord_rekey_delays(c, a, ACCESS_READ))
		return;
	if (a->wants_stable && g && delay_until_stable(c, a, g))
		return;
	out->error_code = (int16_t)may_fetch(g, in);
	if (out->error_code != KERR_NONE) {
		/* nothing is told */
	} else if (in->n_topics < 0) {
		fetch_all(c, a, g);
	} else {
		out->topics = schema_new(&offset_fetch_response_group_topic_schema, a->arena,
					 in->n_topics);
		out->n_topics = in->n_topics;
		for (int32_t i = 0; i < in->n_topics; i++)
			fetch_topic(c, a, g, &in->topics[i], &out->topics[i]);
	}
	if (is_response_too_large(a))
		out->n_topics = 0;
	coord_respond(a, is_response_too_large(a) ? KERR_INVALID_REQUEST : KERR_NONE);
}

static bool is_undecided(const struct coord *c, const struct coord_request *a,
			 const struct coord_group *g)
{
	const struct offset_fetch_request_group *in = a->in;

	if (list_empty(&groups_of(c)->pending))
		return false;
	if (in->n_topics < 0)
		return coord_change_is_pending(g, (struct str){ 0 }, 0);
	for (int32_t i = 0; i < in->n_topics; i++) {
		const struct image_topic *t =
			a->version >= 10 ? image_topic_by_id(image_of(c), in->topics[i].topic_id)
					 : NULL;
		struct str name = t ? t->name : in->topics[i].name;
		for (int32_t j = 0; j < in->topics[i].n_partition_indexes; j++)
			if (coord_change_is_pending(g, name, in->topics[i].partition_indexes[j]))
				return true;
	}
	return false;
}

static bool delay_until_stable(struct coord *c, struct coord_request *a,
			       const struct coord_group *g)
{
	int64_t now_ms = env_mono_ms(c->env);

	if (!is_undecided(c, a, g))
		return false;
	if (a->stable_until_ms == 0) /* once for a request, however many groups it names */
		a->stable_until_ms = now_ms + STABLE_WAIT_MS;
	if (now_ms >= a->stable_until_ms)
		return false;
	coord_wait_briefly(c, a, a->stable_until_ms - now_ms);
	return true;
}

static void refuse_unstable(const struct coord_request *a, const struct coord_group *g,
			    struct str topic, struct offset_fetch_response_group_topic *out)
{
	for (int32_t i = 0; a->wants_stable && g && i < out->n_partitions; i++) {
		int32_t p = out->partitions[i].partition_index;

		if (coord_change_is_pending(g, topic, p))
			out->partitions[i] = (struct offset_fetch_response_group_partition){
				.partition_index = p,
				.committed_offset = -1,
				.committed_leader_epoch = -1,
				.metadata = STR(""),
				.error_code = KERR_UNSTABLE_OFFSET_COMMIT,
			};
	}
}

static struct offset_fetch_response_group_partition found(struct coord_request *a,
							  const struct coord_group *g,
							  const struct image_topic *t,
							  int32_t partition)
{
	struct offset_entry lowered;
	const struct offset_entry *e =
		g ? offsets_find_position(&g->offsets, t, partition, &lowered) : NULL;

	return (struct offset_fetch_response_group_partition){
		.partition_index = partition,
		.committed_offset = e ? e->offset : -1,
		.committed_leader_epoch = e ? e->leader_epoch : -1,
		.metadata =
			e && !is_response_too_large(a) ? arena_str(a->arena, e->metadata) : STR(""),
	};
}

static void fetch_all(const struct coord *c, struct coord_request *a, const struct coord_group *g)
{
	struct offset_fetch_response_group *out = a->out;

	if (!g)
		return;
	out->topics = schema_new(&offset_fetch_response_group_topic_schema, a->arena,
				 (int32_t)g->offsets.topics.n);
	STRMAP_FOR (slot, &g->offsets.topics) {
		const struct offsets_topic *t = slot->value;
		const struct image_topic *known = image_topic_named(image_of(c), t->name);
		struct offset_fetch_response_group_topic *to = &out->topics[out->n_topics];

		if (!known)
			continue;
		to->name = arena_str(a->arena, t->name);
		to->topic_id = known->id;
		to->partitions =
			schema_new(&offset_fetch_response_group_partition_schema, a->arena, t->n);
		OFFSETS_FOR (e, t)
			if (uuid_eq(e->topic_id, known->id))
				to->partitions[to->n_partitions++] =
					found(a, g, known, e->partition);
		refuse_unstable(a, g, t->name, to);
		out->n_topics += to->n_partitions > 0;
	}
}

static void fetch_topic(const struct coord *c, struct coord_request *a, const struct coord_group *g,
			const struct offset_fetch_request_group_topic *in,
			struct offset_fetch_response_group_topic *out)
{
	const struct image_topic *known = a->version >= 10
						  ? image_topic_by_id(image_of(c), in->topic_id)
						  : image_topic_named(image_of(c), in->name);

	out->name = in->name;
	out->topic_id = in->topic_id;
	out->n_partitions = in->n_partition_indexes;
	out->partitions = schema_new(&offset_fetch_response_group_partition_schema, a->arena,
				     in->n_partition_indexes);
	for (int32_t i = 0; i < in->n_partition_indexes; i++) {
		int32_t p = in->partition_indexes[i];
		out->partitions[i] = found(a, g, known, p);
		if (!known && a->version >= 10)
			out->partitions[i].error_code = KERR_UNKNOWN_TOPIC_ID;
	}
	if (known)
		refuse_unstable(a, g, known->name, out);
}

/* ---- OffsetDelete ---------------------------------------------------------------------------- */

/* Only consumers tell the coordinator which topics they read. */
static bool has_opaque_members(const struct coord_group *g)
{
	struct group_status status = g->type->describe(g);

	return status.n_members > 0 && !str_eq(status.protocol_type, STR("consumer"));
}

static void answer_delete(struct coord_request *a, enum kerr e)
{
	((struct offset_delete_response *)a->out)->error_code = (int16_t)e;
	coord_respond(a, KERR_NONE);
}

/* A request may repeat a topic or a partition; only the first mention costs work and a record. */
struct deleted_topic {
	struct str name; /* the change's copy */
	bool is_read;
	struct map removed; /* of partitions */
};
struct deletion {
	struct coord_request *request;
	struct coord_group *group;
	struct coord_change *change;
	struct strmap topics; /* struct deleted_topic */
};

static struct deleted_topic *add_deleted_topic(struct deletion *d, struct str name)
{
	struct deleted_topic *t = strmap_find(&d->topics, name);

	if (t)
		return t;
	t = mem_alloc(sizeof(*t));
	t->name = coord_change_text(d->change, name);
	t->is_read = d->group->type->reads(d->group, name);
	map_init(&t->removed, d->topics.seed);
	strmap_put(&d->topics, t->name, t);
	return t;
}

/* The offsets of topics that a member reads cannot be deleted. */
static enum kerr delete_offset(struct deletion *d, const struct image_topic *known,
			       int32_t partition)
{
	struct deleted_topic *t;

	if (!known || partition < 0 || partition >= known->n_partitions)
		return KERR_UNKNOWN_TOPIC_OR_PARTITION;
	t = add_deleted_topic(d, known->name);
	if (t->is_read)
		return KERR_GROUP_SUBSCRIBED_TO_TOPIC;
	if (!map_find(&t->removed, (uint64_t)partition) &&
	    (offsets_of_topic(&d->group->offsets, known, partition) ||
	     coord_change_is_pending(d->group, t->name, partition))) {
		map_put(&t->removed, (uint64_t)partition, t);
		coord_change_remove(d->change, t->name, partition);
	}
	return KERR_NONE;
}

static void delete_topic_offsets(struct deletion *d, const struct offset_delete_request_topic *in,
				 struct offset_delete_response_topic *out)
{
	const struct image_topic *known = image_topic_named(image_of(d->group->at), in->name);

	out->name = in->name;
	out->n_partitions = in->n_partitions;
	out->partitions = schema_new(&offset_delete_response_partition_schema, d->request->arena,
				     in->n_partitions);
	for (int32_t i = 0; i < in->n_partitions; i++) {
		int32_t partition = in->partitions[i].partition_index;

		out->partitions[i].partition_index = partition;
		out->partitions[i].error_code = (int16_t)delete_offset(d, known, partition);
	}
}

void coord_delete_offsets(struct coord *c, struct coord_request *a)
{
	const struct offset_delete_request *in = a->in;
	struct offset_delete_response *out = a->out;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct deletion d = { .request = a, .group = g };
	size_t texts = 0;
	int32_t n = 0;

	if (coord_wait_for_takeover(c, a) || coord_rekey_delays(c, a, ACCESS_WRITE))
		return;
	if (g && g->type->lacks_offsets)
		g = NULL;
	if (!g || has_opaque_members(g)) {
		out->error_code = (int16_t)(g ? KERR_NON_EMPTY_GROUP : KERR_GROUP_ID_NOT_FOUND);
		coord_respond(a, KERR_NONE);
		return;
	}
	for (int32_t i = 0; i < in->n_topics; i++) {
		n += in->topics[i].n_partitions;
		texts += in->topics[i].name.n;
	}
	d.change = coord_change_new(g, n, texts);
	strmap_init(&d.topics, groups_of(c)->by_id.seed);
	out->topics = schema_new(&offset_delete_response_topic_schema, a->arena, in->n_topics);
	out->n_topics = in->n_topics;
	for (int32_t i = 0; i < in->n_topics; i++)
		delete_topic_offsets(&d, &in->topics[i], &out->topics[i]);
	STRMAP_FOR (slot, &d.topics) {
		map_fini(&((struct deleted_topic *)slot->value)->removed);
		mem_free(slot->value);
	}
	strmap_fini(&d.topics);
	coord_change_go(d.change, a, answer_delete);
}
