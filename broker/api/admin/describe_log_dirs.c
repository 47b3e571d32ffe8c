/* DescribeLogDirs(35): what lies in this broker's directories.  The image says which replicas it
 * should have, their shards say where each lies, how large it is and how far behind, and the same
 * of one that is on its way to another directory.
 *
 * What a deleted topic left (logdir.h, -stray) takes space that no topic of now explains: who asks
 * for everything is told of it, as a partition 0 of a topic that has the directory's name.  Jobs
 * list those first.  A stalled directory gets an error, like one that is offline. */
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
enum { STALL_POLL_MS = 100 };

struct item { /* one replica, by topic and number */
	const struct image_topic *topic;
	int32_t partition;
	int64_t bytes, lag;
	int dir; /* -1: its shard does not have it */
	struct move_state future;
};
struct stray {
	char name[LOGDIR_NAME_MAX];
	int64_t bytes; /* -1: removed meanwhile */
};
struct dirs_work {
	struct item *items;
	int32_t n, n_left; /* questions not yet answered */
	int next_dir;      /* to list */
	struct stray *strays[BROKER_DIRS_MAX];
	int32_t n_strays[BROKER_DIRS_MAX];
	bool was_stalled[BROKER_DIRS_MAX];
};
struct listing { /* on the heap: on a hung disk it outlives its request */
	struct job job;
	struct timer timer;
	struct req *q; /* NULL: it has gone on without the result */
	struct dirs *dirs;
	int dir;
	struct stray strays[STRAYS_MAX];
	int32_t n;
};

static bool start_listing(struct req *);
static void fill_strays(struct req *, struct describe_log_dirs_response_result *, int dir);
static void list_items(struct req *, const struct describe_log_dirs_request *);
static bool **mark_asked(struct req *, const struct describe_log_dirs_request *);
static void answer(struct query_op *, struct partition *);
static void done(struct req *, struct query_op *);
static void fill(struct req *);
static void fill_topics(struct req *, struct describe_log_dirs_response_result *, int dir,
			int32_t n_more);

static enum api_ret continue_request(struct req *q)
{
	struct dirs_work *w = q->work;
	struct fanout *f;

	if (start_listing(q))
		return API_WAIT;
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

enum api_ret handle_describe_log_dirs(struct req *q)
{
	q->work = ARENA_NEW(q, struct dirs_work, 1);
	return continue_request(q);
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
	for (int32_t i = 0; i < in->n_topics; i++)
		api_mark_partitions(q, asked, in->topics[i].topic, in->topics[i].partitions,
				    in->topics[i].n_partitions);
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
	const struct dirs_work *w = q->work;
	struct describe_log_dirs_response *out = q->out;
	const struct dirs *dirs = q->shard->broker->dirs;
	struct env *env = q->shard->env;

	out->written_bytes = written(q->shard->broker);
	out->n_results = dirs->n;
	out->results = schema_new(&describe_log_dirs_response_result_schema, &q->arena, dirs->n);
	for (int i = 0; i < dirs->n; i++) {
		struct describe_log_dirs_response_result *r = &out->results[i];
		r->log_dir = str_of(dirs->v[i].path);
		if (dirs->v[i].offline || w->was_stalled[i]) {
			r->error_code = KERR_KAFKA_STORAGE_ERROR;
			continue;
		}
		if (q->head.api_version >= 4 &&
		    env->files->space(env, dirs->v[i].path, &r->usable_bytes, &r->total_bytes))
			r->usable_bytes = r->total_bytes = -1;
		fill_topics(q, r, i, w->n_strays[i]);
		fill_strays(q, r, i);
	}
}

static void take_stray(void *arg, const struct file_name *name)
{
	struct listing *l = arg;

	if (name->is_dir && logdir_is_stray(name->name) && l->n < STRAYS_MAX)
		snprintf(l->strays[l->n++].name, LOGDIR_NAME_MAX, "%s", name->name);
}

static void take_bytes(void *arg, const struct file_name *name)
{
	((struct stray *)arg)->bytes += name->size_bytes;
}

static void list_strays(struct job *job)
{
	struct listing *l = CONTAINER_OF(job, struct listing, job);
	struct dir *d = &l->dirs->v[l->dir];
	char path[SMALL_PATH_MAX];

	if (job->home->files->list(job->home, d->path, take_stray, l))
		l->n = 0;
	else
		atomic_store(&d->has_strays, l->n > 0);
	for (struct stray *s = l->strays; s < l->strays + l->n; s++) {
		snprintf(path, sizeof(path), "%s/%.*s", d->path, LOGDIR_NAME_MAX, s->name);
		if (job->home->files->list(job->home, path, take_bytes, s))
			s->bytes = -1;
	}
}

static void resume_request(struct listing *l)
{
	struct req *q = l->q;

	l->q = NULL;
	timer_clear(q->shard->env, &l->timer);
	if (continue_request(q) == API_DONE)
		req_done(q);
}

static void finish_listing(struct job *job)
{
	struct listing *l = CONTAINER_OF(job, struct listing, job);

	if (l->q) {
		struct dirs_work *w = l->q->work;

		w->strays[l->dir] = ARENA_NEW(l->q, struct stray, l->n);
		for (int32_t i = 0; i < l->n; i++)
			if (l->strays[i].bytes >= 0)
				w->strays[l->dir][w->n_strays[l->dir]++] = l->strays[i];
		resume_request(l);
	}
	mem_free(l);
}

static void check_listing(void *arg)
{
	struct listing *l = arg;
	struct dirs_work *w = l->q->work;

	w->was_stalled[l->dir] = dirs_is_stalled(l->dirs, l->dir);
	if (w->was_stalled[l->dir])
		resume_request(l);
	else
		timer_after_ms(l->q->shard->env, &l->timer, STALL_POLL_MS);
}

/* False: no directory is left to list. */
static bool start_listing(struct req *q)
{
	const struct describe_log_dirs_request *in = q->in;
	struct dirs *dirs = q->shard->broker->dirs;
	struct dirs_work *w = q->work;

	while (w->next_dir < dirs->n) {
		int dir = w->next_dir++;
		struct listing *l;

		w->was_stalled[dir] = dirs_is_stalled(dirs, dir);
		if (in->n_topics >= 0 || w->was_stalled[dir] ||
		    atomic_load(&dirs->v[dir].offline) || !atomic_load(&dirs->v[dir].has_strays))
			continue;
		l = mem_alloc(sizeof(*l));
		l->q = q;
		l->dirs = dirs;
		l->dir = dir;
		l->job = (struct job){ .work = list_strays,
				       .done = finish_listing,
				       .disk = dirs_get_disk(dir),
				       .priority = JOB_READ };
		timer_init(&l->timer, check_listing, l);
		timer_after_ms(q->shard->env, &l->timer, STALL_POLL_MS);
		env_submit(q->shard->env, &l->job);
		return true;
	}
	return false;
}

static void fill_strays(struct req *q, struct describe_log_dirs_response_result *r, int dir)
{
	const struct dirs_work *w = q->work;

	for (int32_t i = 0; i < w->n_strays[dir]; i++) {
		struct describe_log_dirs_response_topic *t = &r->topics[r->n_topics++];

		t->name = str_of(w->strays[dir][i].name);
		t->partitions =
			schema_new(&describe_log_dirs_response_partition_schema, &q->arena, 1);
		t->partitions[0].partition_size = w->strays[dir][i].bytes;
		t->n_partitions = 1;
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
