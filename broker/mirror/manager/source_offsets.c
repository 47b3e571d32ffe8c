#include "broker/mirror/manager/source_offsets.h"

#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/list_offsets.h"

#define CONSUMER (-1) /* as a replica id */

struct queried_topic {
	struct str name;
	Weir__MirrorPartitionEnd **offsets;
	size_t n_offsets;
};
struct queried_partition {
	struct queried_topic *topic;
	int32_t number;
};

Weir__MirrorPartitionEnd **source_offsets_queue(struct mirror_task *t, struct task_list *queues,
						const struct metadata_response_topic *in,
						int64_t fallback)
{
	struct queried_topic *topic = arena_must(&t->arena, sizeof(*topic));

	topic->name = arena_str(&t->arena, in->name);
	topic->n_offsets = (size_t)in->n_partitions;
	topic->offsets = (Weir__MirrorPartitionEnd **)arena_must(
		&t->arena, sizeof(Weir__MirrorPartitionEnd *) * topic->n_offsets);
	for (int32_t i = 0; i < in->n_partitions; i++) {
		struct queried_partition *p = arena_must(&t->arena, sizeof(*p));

		topic->offsets[i] = arena_must(&t->arena, sizeof(*topic->offsets[i]));
		weir__mirror_partition_end__init(topic->offsets[i]);
		topic->offsets[i]->partition = i;
		topic->offsets[i]->has_end = true;
		topic->offsets[i]->end = fallback;
		*p = (struct queried_partition){ topic, in->partitions[i].partition_index };
		if (in->partitions[i].leader_id >= 0)
			task_enqueue(t, queues, in->partitions[i].leader_id, p);
	}
	return topic->offsets;
}

static void on_offsets(struct task_call *c, const void *response)
{
	const struct list_offsets_response *r = response;
	const struct queried_partition *p;
	struct strmap topics;

	strmap_init(&topics, c->task->manager->seed);
	while ((p = task_dequeue(c->arg)))
		strmap_put(&topics, p->topic->name, p->topic);
	for (int32_t i = 0; r && i < r->n_topics; i++) {
		struct queried_topic *topic = strmap_find(&topics, r->topics[i].name);

		for (int32_t j = 0; topic && j < r->topics[i].n_partitions; j++) {
			const struct list_offsets_response_partition *in =
				&r->topics[i].partitions[j];

			if (in->error_code == KERR_NONE &&
			    (size_t)in->partition_index < topic->n_offsets)
				topic->offsets[in->partition_index]->end = in->offset;
		}
	}
	strmap_fini(&topics);
}

static void request_offsets(struct mirror_task *t, struct task_queue *queue,
			    enum source_bound bound)
{
	struct task_call *c = task_call_new(t, on_offsets, queue);
	struct list_offsets_request *request = TASK_NEW(c, list_offsets_request, 1);
	struct list_offsets_request_partition *partitions =
		TASK_NEW(c, list_offsets_request_partition, queue->items.n);
	struct list_offsets_request_topic *topic = NULL;

	request->replica_id = CONSUMER;
	request->topics = TASK_NEW(c, list_offsets_request_topic, queue->items.n);
	for (int32_t i = 0; i < queue->items.n; i++) {
		const struct queried_partition *p = queue->items.v[i];

		if (!topic || topic->name.at != p->topic->name.at) {
			topic = &request->topics[request->n_topics++];
			topic->name = p->topic->name;
			topic->partitions = &partitions[i];
		}
		partitions[i].partition_index = p->number;
		partitions[i].timestamp = bound;
		topic->n_partitions++;
	}
	task_send_source(c, queue->key, API_LIST_OFFSETS, 2, 7, request);
}

void source_offsets_read(struct mirror_task *t, const struct task_list *queues,
			 enum source_bound bound)
{
	for (int32_t i = 0; i < queues->n; i++)
		request_offsets(t, queues->v[i], bound);
}
