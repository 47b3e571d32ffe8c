#include "broker/mirror/manager/log_starts.h"

#include "common/wire/kerr.h"
#include "kafka/apis.h"
#include "kafka/list_offsets.h"

#define EARLIEST_OFFSET (-2)
#define CONSUMER (-1) /* as a replica id */

struct new_partition {
	Weir__MirrorTopicChange *creation;
	int32_t number;
};

void log_starts_queue(struct mirror_task *t, struct task_list *queues, Weir__MirrorTopicChange *c,
		      const struct metadata_response_topic *in)
{
	c->n_partitions = (size_t)in->n_partitions;
	c->partitions = (Weir__MirrorPartitionEnd **)arena_must(
		&t->arena, sizeof(Weir__MirrorPartitionEnd *) * c->n_partitions);
	for (int32_t i = 0; i < in->n_partitions; i++) {
		struct new_partition *p = arena_must(&t->arena, sizeof(*p));

		c->partitions[i] = arena_must(&t->arena, sizeof(*c->partitions[i]));
		weir__mirror_partition_end__init(c->partitions[i]);
		c->partitions[i]->partition = i;
		c->partitions[i]->has_end = true;
		*p = (struct new_partition){ c, in->partitions[i].partition_index };
		if (in->partitions[i].leader_id >= 0)
			task_enqueue(t, queues, in->partitions[i].leader_id, p);
	}
}

static void on_starts(struct task_call *c, const void *response)
{
	const struct list_offsets_response *r = response;
	const struct new_partition *p;
	struct strmap creations;

	strmap_init(&creations, c->task->manager->seed);
	while ((p = task_dequeue(c->arg)))
		strmap_put(&creations, str_of(p->creation->create->name), p->creation);
	for (int32_t i = 0; r && i < r->n_topics; i++) {
		Weir__MirrorTopicChange *creation = strmap_find(&creations, r->topics[i].name);

		for (int32_t j = 0; creation && j < r->topics[i].n_partitions; j++) {
			const struct list_offsets_response_partition *in =
				&r->topics[i].partitions[j];

			if (in->error_code == KERR_NONE &&
			    (size_t)in->partition_index < creation->n_partitions)
				creation->partitions[in->partition_index]->end = in->offset;
		}
	}
	strmap_fini(&creations);
}

static void request_starts(struct mirror_task *t, struct task_queue *queue)
{
	struct task_call *c = task_call_new(t, on_starts, queue);
	struct list_offsets_request *request = TASK_NEW(c, list_offsets_request, 1);
	struct list_offsets_request_partition *partitions =
		TASK_NEW(c, list_offsets_request_partition, queue->items.n);
	struct list_offsets_request_topic *topic = NULL;

	request->replica_id = CONSUMER;
	request->topics = TASK_NEW(c, list_offsets_request_topic, queue->items.n);
	for (int32_t i = 0; i < queue->items.n; i++) {
		const struct new_partition *p = queue->items.v[i];

		if (!topic || topic->name.at != p->creation->create->name) {
			topic = &request->topics[request->n_topics++];
			topic->name = str_of(p->creation->create->name);
			topic->partitions = &partitions[i];
		}
		partitions[i].partition_index = p->number;
		partitions[i].timestamp = EARLIEST_OFFSET;
		topic->n_partitions++;
	}
	task_send_source(c, queue->key, API_LIST_OFFSETS, 2, 7, request);
}

void log_starts_read(struct mirror_task *t, const struct task_list *queues)
{
	for (int32_t i = 0; i < queues->n; i++)
		request_starts(t, queues->v[i]);
}
