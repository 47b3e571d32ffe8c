/* offsets.c - see offsets.h. */
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "kafka/offset_for_leader_epoch.h"

#include <stdlib.h>

#define EPOCH_VERSION 4

/* Adds one task per partition, or with UP_TO_LOG_END one per replica. */
static void add_tasks(struct cli *cli, const struct view *v, const struct offsets *o,
		      int64_t time_ms, enum read_limit limit, struct partition_tasks *tasks)
{
	for (int i = 0; i < o->n; i++) {
		const struct image_partition *p = image_partition(o->v[i].topic, o->v[i].number);
		bool per_replica = limit == UP_TO_LOG_END;

		for (int32_t k = 0; k < (per_replica ? p->replicas.n : 1); k++) {
			const struct image_broker *b =
				per_replica ? image_broker(v->image, p->replicas.v[k]) : NULL;
			int32_t replica = b && !b->is_fenced ? b->id : DISPATCH_SKIP;

			dispatch_add_task(cli, tasks, o->v[i].topic->name, o->v[i].number,
					  per_replica ? replica : DISPATCH_LEADER, time_ms);
		}
	}
}

const struct partition_task *offsets_query(struct cli *cli, const struct view *v,
					   const struct offsets *o, int64_t time_ms,
					   enum read_limit limit)
{
	struct partition_tasks tasks = { 0 };

	add_tasks(cli, v, o, time_ms, limit, &tasks);
	dispatch_list_offsets(cli, &tasks, limit,
			      time_ms < 0 ? OFFSETS_DISPLAY_MS : CLUSTER_REQUEST_MS);
	return tasks.v;
}

int offsets_select(struct cli *cli, const struct view *v, const char *text, struct offsets *out)
{
	const struct image_topic *t = image_topic_named(v->image, str_of(text));
	struct topic_partition first = { 0 };

	out->n = t ? t->n_partitions : 1;
	if (!t && !strrchr(text, '-'))
		return view_has_topics(cli, v, &text, 1);
	if (!t && !cli_partition_arg(cli, text, &first))
		return CLI_USAGE;
	t = t ? t : image_topic_named(v->image, first.topic);
	if (!t || first.partition >= t->n_partitions)
		return cli_fail(cli, CLI_MISSING, "there is no %s (UNKNOWN_TOPIC_OR_PARTITION)",
				text);
	out->v = arena_must(&cli->mem, (size_t)out->n * sizeof(*out->v));
	for (int i = 0; i < out->n; i++)
		out->v[i] = (struct partition_offsets){ .topic = t, .number = first.partition + i };
	return CLI_OK;
}

static void fill_offsets(struct cli *cli, const struct view *v, struct offsets *o, bool with_ends,
			 int64_t timeout_ms)
{
	static const enum read_limit of_starts = UP_TO_HIGH_WATERMARK, of_ends = UP_TO_LOG_END;
	struct arena_mark mark = arena_mark(&cli->mem);
	struct partition_tasks tasks = { 0 };
	int end = 2 * o->n;

	add_tasks(cli, v, o, LIST_LATEST, UP_TO_HIGH_WATERMARK, &tasks);
	add_tasks(cli, v, o, LIST_EARLIEST, of_starts, &tasks);
	if (with_ends)
		add_tasks(cli, v, o, LIST_LATEST, of_ends, &tasks);
	for (int i = o->n; i < tasks.n; i++) /* a request may name a partition only once */
		tasks.v[i].arg = i < end ? &of_starts : &of_ends;
	dispatch_list_offsets(cli, &tasks, UP_TO_HIGH_WATERMARK, timeout_ms);
	for (int i = 0; i < o->n; i++) {
		struct partition_offsets *p = &o->v[i];
		int32_t n_ends = with_ends ? image_partition(p->topic, p->number)->replicas.n : 0;

		memset(&p->at, 0xff, sizeof(p->at)); /* every offset -1 */
		p->at.hw = dispatch_get_offset(&tasks.v[i]);
		p->at.start = dispatch_get_offset(&tasks.v[o->n + i]);
		for (int32_t k = 0; k < n_ends; k++)
			p->at.end[k] = dispatch_get_offset(&tasks.v[end++]);
	}
	arena_release(&cli->mem, mark);
}

void offsets_fill(struct cli *cli, const struct view *v, struct offsets *o)
{
	fill_offsets(cli, v, o, true, OFFSETS_DISPLAY_MS);
}

void offsets_load(struct cli *cli, const struct view *v, const char *const *names, int n_names,
		  struct offsets *out)
{
	struct view_walk w;
	int cap = 0;

	view_walk_init(&w, v, names, n_names);
	while (view_walk_partition(&w))
		cap++;
	*out = (struct offsets){ .v = arena_must(&cli->mem, (size_t)(cap + 1) * sizeof(*out->v)) };
	view_walk_init(&w, v, names, n_names);
	while (view_walk_partition(&w))
		out->v[out->n++] =
			(struct partition_offsets){ .topic = w.topic, .number = w.number };
	offsets_fill(cli, v, out);
}

void offsets_add_topic(struct cli *cli, struct topic_selection *s, const struct image_topic *t)
{
	if (s->n > 0 && s->v[s->n - 1] == t)
		return;
	s->v = cli_grow_array(cli, s->v, s->n, sizeof(*s->v));
	s->v[s->n++] = t;
}

static int compare_topics(const void *a, const void *b)
{
	const struct image_topic *const *x = a, *const *y = b;

	return str_cmp((*x)->name, (*y)->name);
}

void offsets_load_bounds(struct cli *cli, const struct view *v, struct topic_selection *s,
			 int64_t timeout_ms, struct offsets *out)
{
	*out = (struct offsets){ 0 };
	if (s->n == 0)
		return;
	qsort(s->v, (size_t)s->n, sizeof(*s->v), compare_topics);
	for (int i = 0; i < s->n; i++) {
		if (i > 0 && s->v[i] == s->v[i - 1])
			continue;
		for (int32_t number = 0; number < s->v[i]->n_partitions; number++) {
			out->v = cli_grow_array(cli, out->v, out->n, sizeof(*out->v));
			out->v[out->n++] =
				(struct partition_offsets){ .topic = s->v[i], .number = number };
		}
	}
	fill_offsets(cli, v, out, false, timeout_ms);
}

/* The first partition of the topic, by bisection; NULL: none of it is here. */
static struct partition_offsets *first_of(const struct offsets *o, struct str topic)
{
	int low = 0, high = o->n;

	while (low < high) {
		int middle = low + (high - low) / 2;

		if (str_cmp(o->v[middle].topic->name, topic) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < o->n && str_eq(o->v[low].topic->name, topic) ? &o->v[low] : NULL;
}

const struct replica_offsets *
offsets_find_partition(const struct offsets *o, const struct image_topic *topic, int32_t number)
{
	const struct partition_offsets *first = first_of(o, topic->name);

	ASSERT(first && number < topic->n_partitions);
	return &first[number].at;
}

enum err offsets_query_epoch_end(struct cli *cli, const struct epoch_query *q,
				 struct epoch_entry *end)
{
	struct offset_for_leader_epoch_request_partition partition = {
		.partition = q->partition.partition,
		.current_leader_epoch = q->current_epoch,
		.leader_epoch = q->epoch,
	};
	struct offset_for_leader_epoch_request_topic topic = { q->partition.topic, &partition, 1 };
	struct offset_for_leader_epoch_request in = { .replica_id = q->replica_id,
						      .topics = &topic,
						      .n_topics = 1 };
	struct offset_for_leader_epoch_response out;
	enum err e = cluster_request(
		cli, q->broker,
		requests_make_call(API_OFFSET_FOR_LEADER_EPOCH, EPOCH_VERSION, &in, &out),
		OFFSETS_DISPLAY_MS);

	*end = (struct epoch_entry){ EPOCH_NONE, OFFSET_NONE };
	if (!e && out.n_topics == 1 && out.topics->n_partitions == 1 &&
	    !out.topics->partitions->error_code)
		*end = (struct epoch_entry){ out.topics->partitions->leader_epoch,
					     out.topics->partitions->end_offset };
	return e;
}

/* An epoch starts where the previous one ends.  Only the leader of the caller's metadata is asked:
 * another one may have a different history. */
int64_t offsets_find_epoch_start(struct cli *cli, const struct image_topic *t, int32_t number,
				 int32_t leader_epoch)
{
	const struct image_partition *p = image_partition(t, number);
	struct epoch_query q = { .partition = { t->name, number },
				 .broker = p->leader,
				 .replica_id = -1,
				 .current_epoch = p->leader_epoch,
				 .epoch = i32_max(leader_epoch - 1, 0) };
	struct epoch_entry end;

	if (p->leader < 0)
		return -1;
	if (offsets_query_epoch_end(cli, &q, &end)) {
		dispatch_warn_silent(cli, p->leader);
		return -1;
	}
	return leader_epoch == 0 ? 0 : end.start_offset;
}

/* ---- shown ----------------------------------------------------------------------------------- */

void offsets_end_and_lag(struct out *o, const struct image_partition *p,
			 const struct replica_offsets *at, int32_t i)
{
	int64_t leader_end = -1;

	for (int32_t k = 0; k < p->replicas.n; k++)
		if (p->replicas.v[k] == p->leader)
			leader_end = at->end[k];
	out_known(o, at->end[i]);
	if (at->end[i] < 0 || leader_end < 0)
		out_none(o);
	else
		out_i64(o, i64_max(0, leader_end - at->end[i]));
}
