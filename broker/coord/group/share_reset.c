/* share_reset.c - AlterShareGroupOffsets and DeleteShareGroupOffsets: validates them, and turns
 * them into a job (share_job.h). */
#include "broker/coord/group/share_requests.h"

#include "broker/coord/group/share_job.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"
#include "kafka/alter_share_group_offsets.h"
#include "kafka/delete_share_group_offsets.h"

#define REFUSE(part, code, message)                                                                \
	((part)->error_code = (code), (part)->error_message = STR(message))

/* Returns false if the request was refused, or waits. */
static bool admit_request(struct coord_group *g, struct coord_request *a, int16_t *error_code,
			  struct str *error_message)
{
	if (!share_of(g)) {
		*error_code = KERR_GROUP_ID_NOT_FOUND;
		*error_message = coord_share_explain_absence(a, g);
	} else if (!g->type->is_empty(g)) {
		*error_code = KERR_NON_EMPTY_GROUP;
		*error_message = STR("The share group is not empty: stop its consumers first.");
	} else {
		return !coord_share_job_delays(g, a, false);
	}
	coord_respond(a, KERR_NONE);
	return false;
}

/* Returns whether the request has named the partition before. */
static bool note_partition(struct strmap *seen, struct arena *arena, struct uuid topic,
			   int32_t partition)
{
	struct str key = { NULL, sizeof(topic) + sizeof(partition) };
	char *text = arena_must(arena, key.n);

	memcpy(text, &topic, sizeof(topic));
	memcpy(text + sizeof(topic), &partition, sizeof(partition));
	key.at = text;
	if (strmap_find(seen, key))
		return true;
	strmap_put(seen, key, text);
	return false;
}

/* ---- AlterShareGroupOffsets ------------------------------------------------------------------ */

/* Fills the topic's response, and returns how many of its partitions are to be reset. */
static int32_t check_offsets(const struct coord_group *g, struct coord_request *a,
			     const struct alter_share_group_offsets_request_topic *in,
			     struct alter_share_group_offsets_response_topic *out,
			     struct strmap *seen)
{
	const struct image_topic *t = image_topic_named(a->at->p->shard->image, in->topic_name);
	const struct share_group_entry *entry =
		g && t ? share_group_find_topic(share_of(g)->core, t->id) : NULL;
	int32_t n = 0;

	out->topic_name = in->topic_name;
	if (t)
		out->topic_id = t->id;
	out->n_partitions = in->n_partitions;
	out->partitions = schema_new(&alter_share_group_offsets_response_partition_schema, a->arena,
				     in->n_partitions);
	for (int32_t i = 0; i < in->n_partitions; i++) {
		struct alter_share_group_offsets_response_partition *p = &out->partitions[i];

		p->partition_index = in->partitions[i].partition_index;
		if (!t || p->partition_index < 0 || p->partition_index >= t->n_partitions)
			p->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
		else if (in->partitions[i].start_offset < -1)
			REFUSE(p, KERR_INVALID_REQUEST,
			       "The start offset must be 0 or more, or -1 for "
			       "share.auto.offset.reset.");
		else if (note_partition(seen, a->arena, t->id, p->partition_index))
			REFUSE(p, KERR_INVALID_REQUEST, "The request names the partition twice.");
		else if (entry && entry->is_deleting)
			REFUSE(p, KERR_COORDINATOR_NOT_AVAILABLE,
			       "The group's offsets of this topic are still being deleted: retry.");
		else
			n++;
	}
	return n;
}

void coord_share_alter_offsets(struct coord *c, struct coord_request *a)
{
	const struct alter_share_group_offsets_request *in = a->in;
	struct alter_share_group_offsets_response *out = a->out;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct coord_share_job *job;
	struct strmap seen;
	int32_t n = 0;

	if (g && !admit_request(g, a, &out->error_code, &out->error_message))
		return;
	out->n_responses = in->n_topics;
	out->responses = schema_new(&alter_share_group_offsets_response_topic_schema, a->arena,
				    in->n_topics);
	strmap_init(&seen, groups_of(c)->by_id.seed);
	for (int32_t i = 0; i < in->n_topics; i++)
		n += check_offsets(g, a, &in->topics[i], &out->responses[i], &seen);
	strmap_fini(&seen);
	if (n == 0) {
		coord_respond(a, KERR_NONE);
		return;
	}
	job = coord_share_job_new(g ? g : coord_share_create(c, a->group), SHARE_JOB_RESET, a);
	for (int32_t i = 0; i < in->n_topics; i++)
		for (int32_t k = 0; k < in->topics[i].n_partitions; k++) {
			struct alter_share_group_offsets_response_partition *p =
				&out->responses[i].partitions[k];

			if (p->error_code == KERR_NONE)
				coord_share_job_add_partition(
					job, out->responses[i].topic_id, p->partition_index,
					in->topics[i].partitions[k].start_offset, &p->error_code);
		}
	coord_share_job_run(job);
}

/* ---- DeleteShareGroupOffsets ----------------------------------------------------------------- */

void coord_share_delete_offsets(struct coord *c, struct coord_request *a)
{
	const struct delete_share_group_offsets_request *in = a->in;
	struct delete_share_group_offsets_response *out = a->out;
	struct coord_group *g = coord_group_visible(c, a->group);
	struct coord_share_job *job;
	struct strmap seen;

	if (!admit_request(g, a, &out->error_code, &out->error_message))
		return;
	out->n_responses = in->n_topics;
	out->responses = schema_new(&delete_share_group_offsets_response_topic_schema, a->arena,
				    in->n_topics);
	job = coord_share_job_new(g, SHARE_JOB_DELETE_TOPICS, a);
	strmap_init(&seen, groups_of(c)->by_id.seed);
	for (int32_t i = 0; i < in->n_topics; i++) {
		struct delete_share_group_offsets_response_topic *to = &out->responses[i];
		const struct image_topic *t =
			image_topic_named(c->p->shard->image, in->topics[i].topic_name);
		struct share_group_entry *entry =
			t ? share_group_find_topic(share_of(g)->core, t->id) : NULL;

		to->topic_name = in->topics[i].topic_name;
		if (!t) {
			to->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
			continue;
		}
		to->topic_id = t->id;
		if (!share_group_has_state(entry))
			REFUSE(to, KERR_UNKNOWN_TOPIC_OR_PARTITION,
			       "There is no offset information to delete.");
		else if (note_partition(&seen, a->arena, t->id, 0))
			REFUSE(to, KERR_INVALID_REQUEST, "The request names the topic twice.");
		else
			coord_share_job_add_deletion(job, entry, &to->error_code);
	}
	strmap_fini(&seen);
	coord_share_job_run(job);
}
