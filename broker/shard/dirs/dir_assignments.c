/* dir_assignments.c - see dir_assignments.h. */
#include "broker/shard/dirs/dir_assignments.h"

#include <stdlib.h>

#include "broker/shard/base/ctl.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "common/base/uuid_pb.h"
#include "common/meta/replica_dirs.h"

#define LINGER_MS 100
#define RETRY_MS 1000
#define TIMEOUT_MS 5000
#define BATCH_MAX 10000

struct dir_assignments {
	struct shard *shard;
	struct timer timer;
	struct ctl_call call;
	struct arena arena; /* of the request in flight */
	bool is_in_flight;
	int64_t sent_offset; /* of the image that the request was made from */
	Weir__Request request;
	Weir__AssignDirs body;
};
struct dir_assignment {
	struct uuid topic_id;
	int32_t dir, partition;
};

static bool is_out_of_date(const struct partition *p, const struct image_partition *ip)
{
	const struct image_broker *self = image_broker(p->shard->image, p->replica.self);
	struct uuid recorded = replica_dirs_get(ip, p->replica.self);

	if (p->state != PARTITION_OPEN || !self || !self->assigns_dirs)
		return false;
	if (p->is_missing && replica_dirs_is_missing(p->shard->image, ip, self->id))
		return false;
	return uuid_is_zero(recorded) ? self->n_log_dirs > 1
				      : !uuid_eq(recorded, p->shard->broker->dirs->v[p->dir].id);
}

static int compare_assignments(const void *x, const void *y)
{
	const struct dir_assignment *a = x, *b = y;
	int order = memcmp(&a->topic_id, &b->topic_id, sizeof(a->topic_id));

	return order ? order : a->dir != b->dir ? a->dir - b->dir : a->partition - b->partition;
}

/* One record for each topic and directory. */
static void fill_request(struct dir_assignments *a, struct dir_assignment *v, size_t n)
{
	const struct broker *b = a->shard->broker;
	int32_t *numbers = arena_must(&a->arena, n * sizeof(*numbers));
	Weir__ReplicaDirsRecord *record = NULL;

	qsort(v, n, sizeof(*v), compare_assignments);
	weir__request__init(&a->request);
	weir__assign_dirs__init(&a->body);
	a->request.body_case = WEIR__REQUEST__BODY_ASSIGN_DIRS;
	a->request.assign_dirs = &a->body;
	a->body.broker = b->conf->node_id;
	a->body.broker_epoch = image_broker(a->shard->image, a->body.broker)->epoch;
	a->body.assignments = arena_must(&a->arena, n * sizeof(*a->body.assignments));
	for (size_t i = 0; i < n; i++) {
		if (!record || v[i].dir != v[i - 1].dir ||
		    !uuid_eq(v[i].topic_id, v[i - 1].topic_id)) {
			record = arena_must(&a->arena, sizeof(*record));
			weir__replica_dirs_record__init(record);
			record->broker = a->body.broker;
			record->topic_id = uuid_bytes(&v[i].topic_id);
			record->directory = uuid_bytes(&b->dirs->v[v[i].dir].id);
			record->partitions = &numbers[i];
			a->body.assignments[a->body.n_assignments++] = record;
		}
		record->partitions[record->n_partitions++] = v[i].partition;
	}
}

static void on_response(struct ctl_call *call)
{
	struct dir_assignments *a = CONTAINER_OF(call, struct dir_assignments, call);

	a->is_in_flight = false;
	arena_fini(&a->arena);
	if (call->code != KERR_NONE)
		a->sent_offset = -1;
	if (!a->shard->is_stopping)
		timer_after_ms(a->shard->env, &a->timer,
			       call->code == KERR_NONE ? LINGER_MS : RETRY_MS);
}

static void send_differences(void *arg)
{
	struct dir_assignments *a = arg;
	struct shard *s = a->shard;
	size_t n = 0, cap = size_min(s->partitions.n, BATCH_MAX);
	struct dir_assignment *v;

	if (s->is_stopping || cap == 0)
		return;
	if (s->image->offset == a->sent_offset) { /* the last request's records are still to come */
		timer_after_ms(s->env, &a->timer, LINGER_MS);
		return;
	}
	arena_init(&a->arena, SIZE_MAX);
	v = arena_must(&a->arena, cap * sizeof(*v));
	MAP_FOR (slot, &s->partitions) {
		const struct partition *p = slot->value;
		const struct image_topic *t = image_topic_by_id(s->image, p->topic_id);

		if (n < cap && is_out_of_date(p, image_partition(t, p->number)))
			v[n++] = (struct dir_assignment){ p->topic_id, p->dir, p->number };
	}
	if (n == 0) {
		arena_fini(&a->arena);
		return;
	}
	fill_request(a, v, n);
	a->is_in_flight = true;
	a->sent_offset = s->image->offset;
	a->call = (struct ctl_call){ .request = &a->request,
				     .timeout_ms = TIMEOUT_MS,
				     .arena = &a->arena,
				     .done = on_response };
	ctl_ask(s, &a->call);
}

void dir_assignments_schedule(struct shard *s)
{
	struct dir_assignments *a = s->dir_assignments;

	if (!a) {
		a = s->dir_assignments = mem_alloc(sizeof(*a));
		a->shard = s;
		timer_init(&a->timer, send_differences, a);
	}
	if (!a->is_in_flight && !a->timer.set && !s->is_stopping)
		timer_after_ms(s->env, &a->timer, LINGER_MS);
}

void dir_assignments_check(const struct partition *p, const struct image_partition *ip)
{
	if (is_out_of_date(p, ip))
		dir_assignments_schedule(p->shard);
}

void dir_assignments_free(struct shard *s)
{
	struct dir_assignments *a = s->dir_assignments;

	if (!a)
		return;
	timer_clear(s->env, &a->timer);
	if (a->is_in_flight)
		arena_fini(&a->arena);
	mem_free(a);
}
