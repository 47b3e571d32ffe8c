/* DescribeLogDirs(35): what lies in this broker's directories.  The image says which replicas it
 * should have, their shards say where each lies, how large it is and how far behind, and the same
 * of one that is on its way to another directory.
 *
 * What a deleted topic left (logdir.h, -stray) takes space that no topic of now explains: who asks
 * for everything is told of it, as a partition 0 of a topic that has the directory's name. */
#include "broker/api/handlers.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/api/fanout.h"
#include "broker/log/format/logdir.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/move.h"
#include "kafka/describe_log_dirs.h"

enum { OUT_BYTES, OUT_LAG, OUT_DIR }; /* out[] of a question */
enum { STRAYS_MAX = 200 };            /* told of one directory */

struct item { /* one replica, by topic and number */
	const struct image_topic *topic;
	int32_t partition;
	int64_t bytes, lag;
	int dir; /* -1: its shard does not have it */
	struct move_state future;
};
struct dirs_work {
	struct item *items;
	int32_t n, n_left; /* questions not yet answered */
};

struct strays {
	struct req *q;
	struct str names[STRAYS_MAX];
	int64_t bytes;
	int32_t n;
};

static struct strays *find_strays(struct req *, int dir);
static void take_stray(void *arg, const struct file_name *);
static void fill_strays(struct describe_log_dirs_response_result *, struct strays *,
			const char *root);
static void list_items(struct req *, const struct describe_log_dirs_request *);
static bool **mark_asked(struct req *, const struct describe_log_dirs_request *);
static void answer(struct query_op *, struct partition *);
static void done(struct req *, struct query_op *);
static void fill(struct req *);
static void fill_topics(struct req *, struct describe_log_dirs_response_result *, int dir,
			int32_t n_more);

enum api_ret handle_describe_log_dirs(struct req *q)
{
	struct dirs_work *w = q->work = ARENA_NEW(q, struct dirs_work, 1);
	struct fanout *f;

	if (q->image)
		list_items(q, q->in);
	if (w->n == 0) {
		fill(q);
		return API_DONE;
	}
	f = fanout_new(q);
	w->n_left = w->n;
	for (int32_t i = 0; i < w->n; i++)
		fanout_add(f, w->items[i].topic->id, w->items[i].partition, &w->items[i])->data =
			&w->items[i].future;
	return fanout_go(f, answer, done);
}

static void list_items(struct req *q, const struct describe_log_dirs_request *in)
{
	struct dirs_work *w = q->work;
	int32_t self = q->shard->broker->conf->node_id, n = 0;
	bool **asked = mark_asked(q, in);

	for (int pass = 0; pass < 2; pass++) {
		for (int32_t i = 0; i < q->image->n_topics; i++) {
			const struct image_topic *t = image_topic_at(q->image, i);
			if (asked && !asked[i])
				continue;
			for (int32_t p = 0; p < t->n_partitions; p++) {
				if (!image_ids_has(&image_partition(t, p)->replicas, self) ||
				    (asked && !asked[i][p]))
					continue;
				if (pass == 0)
					n++;
				else
					w->items[w->n++] = (struct item){ .topic = t,
									  .partition = p,
									  .dir = -1 };
			}
		}
		if (pass == 0)
			w->items = ARENA_NEW(q, struct item, n);
	}
}

/* Flags by place of the topic in the image and by partition; NULL asks for everything. */
static bool **mark_asked(struct req *q, const struct describe_log_dirs_request *in)
{
	bool **asked;

	if (in->n_topics < 0)
		return NULL;
	asked = ARENA_NEW(q, bool *, q->image->n_topics);
	for (int32_t i = 0; i < in->n_topics; i++) {
		int32_t at;
		if (!image_locate_topic(q->image, in->topics[i].topic, &at))
			continue;
		int32_t n = image_topic_at(q->image, at)->n_partitions;
		if (!asked[at])
			asked[at] = ARENA_NEW(q, bool, n);
		for (int32_t j = 0; j < in->topics[i].n_partitions; j++)
			if (in->topics[i].partitions[j] >= 0 && in->topics[i].partitions[j] < n)
				asked[at][in->topics[i].partitions[j]] = true;
	}
	return asked;
}

static void answer(struct query_op *op, struct partition *p)
{
	struct move_state *future = op->data;

	op->out[OUT_DIR] = p ? p->dir : -1;
	future->dir = -1;
	if (!p || !p->log)
		return;
	*future = move_state_of(p);
	op->out[OUT_BYTES] = plog_bytes(p->log);
	op->out[OUT_LAG] = i64_max(p->replica.high_watermark - p->replica.log_end, 0);
}

static void done(struct req *q, struct query_op *op)
{
	struct dirs_work *w = q->work;
	struct item *item = op->slot;

	item->bytes = op->out[OUT_BYTES];
	item->lag = op->out[OUT_LAG];
	item->dir = (int)op->out[OUT_DIR];
	if (--w->n_left == 0)
		fill(q);
}

static int64_t written(const struct broker *b)
{
	int64_t bytes = 0;

	for (int i = 0; i < b->n_shards; i++)
		bytes += metric_read(&b->shards[i]->counts.sums[COUNT_BYTES_IN]) +
			 metric_read(&b->shards[i]->counts.sums[COUNT_COPIED_IN]);
	return bytes;
}

static void fill(struct req *q)
{
	struct describe_log_dirs_response *out = q->out;
	const struct dirs *dirs = q->shard->broker->dirs;
	struct env *env = q->shard->env;

	out->written_bytes = written(q->shard->broker);
	out->n_results = dirs->n;
	out->results = schema_new(&describe_log_dirs_response_result_schema, &q->arena, dirs->n);
	for (int i = 0; i < dirs->n; i++) {
		struct describe_log_dirs_response_result *r = &out->results[i];
		r->log_dir = str_of(dirs->v[i].path);
		if (dirs->v[i].offline) {
			r->error_code = KERR_KAFKA_STORAGE_ERROR;
			continue;
		}
		if (q->head.api_version >= 4 &&
		    env->files->space(env, dirs->v[i].path, &r->usable_bytes, &r->total_bytes))
			r->usable_bytes = r->total_bytes = -1;
		struct strays *strays = find_strays(q, i);
		fill_topics(q, r, i, strays ? strays->n : 0);
		if (strays)
			fill_strays(r, strays, dirs->v[i].path);
	}
}

/* NULL: none, or not asked for. */
static struct strays *find_strays(struct req *q, int dir)
{
	const struct describe_log_dirs_request *in = q->in;
	struct dir *d = &q->shard->broker->dirs->v[dir];
	struct strays *s;

	if (in->n_topics >= 0 || !atomic_load(&d->has_strays))
		return NULL;
	s = ARENA_NEW(q, struct strays, 1);
	s->q = q;
	if (q->shard->env->files->list(q->shard->env, d->path, take_stray, s))
		return NULL;
	atomic_store(&d->has_strays, s->n > 0);
	return s;
}

static void take_stray(void *arg, const struct file_name *name)
{
	struct strays *s = arg;

	if (name->is_dir && logdir_is_stray(name->name) && s->n < STRAYS_MAX)
		s->names[s->n++] = arena_str(&s->q->arena, str_of(name->name));
}

static void take_bytes(void *arg, const struct file_name *name)
{
	((struct strays *)arg)->bytes += name->size_bytes;
}

static void fill_strays(struct describe_log_dirs_response_result *r, struct strays *s,
			const char *root)
{
	struct env *env = s->q->shard->env;
	char path[SMALL_PATH_MAX];

	for (int32_t i = 0; i < s->n; i++) {
		struct describe_log_dirs_response_topic *t = &r->topics[r->n_topics];

		snprintf(path, sizeof(path), "%s/%.*s", root, (int)s->names[i].n, s->names[i].at);
		s->bytes = 0;
		if (env->files->list(env, path, take_bytes, s))
			continue; /* removed meanwhile */
		t->name = s->names[i];
		t->partitions =
			schema_new(&describe_log_dirs_response_partition_schema, &s->q->arena, 1);
		t->partitions[0].partition_size = s->bytes;
		t->n_partitions = 1;
		r->n_topics++;
	}
}

/* The items of a topic are next to each other. */
static void fill_topics(struct req *q, struct describe_log_dirs_response_result *r, int dir,
			int32_t n_more)
{
	const struct dirs_work *w = q->work;
	struct describe_log_dirs_response_topic *t = NULL;
	const struct image_topic *last = NULL;

	r->topics = schema_new(&describe_log_dirs_response_topic_schema, &q->arena, w->n + n_more);
	for (int32_t i = 0; i < w->n; i++) {
		const struct item *item = &w->items[i];
		bool is_future = item->future.dir == dir;
		if (item->dir != dir && !is_future)
			continue;
		if (item->topic != last) {
			last = item->topic;
			t = &r->topics[r->n_topics++];
			t->name = last->name;
			t->partitions = schema_new(&describe_log_dirs_response_partition_schema,
						   &q->arena, last->n_partitions);
		}
		t->partitions[t->n_partitions++] = (struct describe_log_dirs_response_partition){
			.partition_index = item->partition,
			.partition_size = is_future ? item->future.bytes : item->bytes,
			.offset_lag = is_future ? item->future.lag : item->lag,
			.is_future_key = is_future,
		};
	}
}
