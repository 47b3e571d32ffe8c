/* load_reporter.c - see load_reporter.h. */
#include "broker/shard/balance/load_reporter.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/base/ctl.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/tasks/move.h"
#include "broker/shard/tasks/pass.h"
#include "broker/shard/trash/trash.h"
#include "common/base/uuid_pb.h"
#include "common/meta/config/balancer_conf.h"

#define CHECK_MS 1000 /* for other settings, or another controller */
#define AWAKE_MS 300000
#define PIECE_ROWS 2048
#define WINDOW_INTERVALS 6             /* over which traffic is averaged */
#define FREE_BYTES_MAX (INT64_MAX / 2) /* a file system may claim to have no limit */
#define ARENA_MAX (16 << 20)

struct row {
	struct uuid topic_id;
	int32_t partition, disk;
	int64_t bytes, growth_bytes, write_rate, read_rate;
	struct move_state future;
};
struct load_reporter {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	bool is_collecting, is_stopping;
	int64_t awake_until_ms;
	/* Of the report in progress, or else the last one. */
	int64_t began_ms, broker_epoch, controller_epoch, window_ms;
	int32_t piece;
	struct call call;
	/* The visited shard owns the rest during the call. */
	int shard;
	struct pass pass;
	bool has_more;
	struct row *rows;
	size_t n_rows, cap_rows;
	int64_t dir_bytes[BROKER_DIRS_MAX];
};

/* ---- on each shard --------------------------------------------------------------------------- */

static void measure_partition(struct partition *p, void *arg)
{
	struct load_reporter *r = arg;
	const struct replica *replica = &p->replica;
	struct row row = { p->topic_id, p->number, p->dir, .future = { .dir = -1 } };

	if (p->state == PARTITION_OPEN) {
		struct load_sample sample = {
			.written_bytes = plog_written(p->log),
			.is_in_sync = replica->isr & replica_mask_of(replica, &replica->self, 1),
			.now_ms = r->began_ms,
			.window_ms = r->window_ms,
		};

		load_meter_add_sample(&p->load, &sample);
		row.bytes = plog_bytes(p->log);
		row.growth_bytes = p->forecast_growth_bytes;
		row.write_rate = p->load.write_rate;
		row.read_rate = p->load.read_rate;
		row.future = move_state_of(p);
		r->dir_bytes[p->dir] += row.bytes;
		if (row.future.dir >= 0)
			r->dir_bytes[row.future.dir] += row.future.bytes;
	}
	if (r->n_rows == r->cap_rows) {
		r->cap_rows = r->cap_rows ? 2 * r->cap_rows : 64;
		r->rows = mem_grow(r->rows, r->cap_rows * sizeof(*r->rows));
	}
	r->rows[r->n_rows++] = row;
}

static void measure_some(struct call *call)
{
	struct load_reporter *r = CONTAINER_OF(call, struct load_reporter, call);

	r->has_more = !call->to->is_stopping && pass_some(&r->pass, call->to, measure_partition, r);
	call_return(call);
}

/* ---- the message ----------------------------------------------------------------------------- */

static int compare_rows(const void *left, const void *right)
{
	const struct row *a = left, *b = right;
	int order = memcmp(a->topic_id.b, b->topic_id.b, sizeof(a->topic_id.b));

	return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static void describe_future(Weir__TopicLoad *t, const struct row *row, size_t n, struct arena *a)
{
	Weir__FutureReplica *f = arena_must(a, sizeof(*f));

	if (!t->futures)
		t->futures = arena_must(a, n * sizeof(Weir__FutureReplica *));
	weir__future_replica__init(f);
	f->partition = row->partition;
	f->disk = row->future.dir;
	f->bytes = row->future.bytes;
	t->futures[t->n_futures++] = f;
}

static Weir__TopicLoad *describe_topic(const struct row *rows, size_t n, struct arena *a)
{
	Weir__TopicLoad *t = arena_must(a, sizeof(*t));

	weir__topic_load__init(t);
	t->topic_id = uuid_bytes(&rows->topic_id);
	t->n_partitions = t->n_disks = t->n_bytes = t->n_growth_bytes = n;
	t->n_write_rates = t->n_read_rates = n;
	t->partitions = arena_must(a, 2 * n * sizeof(int32_t));
	t->disks = t->partitions + n;
	t->bytes = arena_must(a, 4 * n * sizeof(int64_t));
	t->growth_bytes = t->bytes + n;
	t->write_rates = t->bytes + 2 * n;
	t->read_rates = t->bytes + 3 * n;
	for (size_t i = 0; i < n; i++) {
		t->partitions[i] = rows[i].partition;
		t->disks[i] = rows[i].disk;
		t->bytes[i] = rows[i].bytes;
		t->growth_bytes[i] = rows[i].growth_bytes;
		t->write_rates[i] = rows[i].write_rate;
		t->read_rates[i] = rows[i].read_rate;
		if (rows[i].future.dir >= 0)
			describe_future(t, &rows[i], n, a);
	}
	return t;
}

/* The files of a replica that has just left count as free.  Otherwise each move would shrink the
 * disk until they are deleted, and call for the next move.  So does the trash, which gives way. */
static Weir__DiskLoad *describe_disk(const struct load_reporter *r, int dir, struct arena *a)
{
	const struct dir *d = &r->broker->dirs->v[dir];
	Weir__DiskLoad *out = arena_must(a, sizeof(*out));
	int64_t bytes = r->dir_bytes[dir] + atomic_load(&d->deleted_bytes) +
			trash_get_reclaimable_bytes(r->broker->trash, dir) +
			i64_min(atomic_load(&d->free_bytes), FREE_BYTES_MAX);

	weir__disk_load__init(out);
	out->path = (char *)(uintptr_t)d->path;
	out->has_is_failed = out->is_failed = atomic_load(&d->offline);
	bytes = i64_min(bytes, atomic_load(&d->total_bytes)) -
		atomic_load(&r->broker->free_bytes_min);
	out->has_capacity_bytes = true;
	out->capacity_bytes = out->is_failed ? 0 : i64_max(bytes, 0);
	return out;
}

static void send_piece(struct load_reporter *r, bool is_last)
{
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__LoadReport m = WEIR__LOAD_REPORT__INIT;
	Weir__DiskLoad *disks[BROKER_DIRS_MAX];
	struct arena a;

	arena_init(&a, ARENA_MAX);
	if (r->n_rows > 0)
		qsort(r->rows, r->n_rows, sizeof(*r->rows), compare_rows);
	m.topics = arena_must(&a, (r->n_rows + 1) * sizeof(Weir__TopicLoad *));
	for (size_t first = 0, end = 0; first < r->n_rows; first = end) {
		while (end < r->n_rows && uuid_eq(r->rows[end].topic_id, r->rows[first].topic_id))
			end++;
		m.topics[m.n_topics++] = describe_topic(r->rows + first, end - first, &a);
	}
	m.broker = r->broker->conf->node_id;
	m.broker_epoch = r->broker_epoch;
	m.has_piece = true;
	m.piece = r->piece++;
	m.has_is_last = m.is_last = m.has_copy_rate = m.has_duration_ms = is_last;
	m.copy_rate = copy_pacing_get_limit(r->broker->copy_pacing);
	m.duration_ms = i64_max(env_mono_ms(r->env) - r->began_ms, 0);
	m.disks = disks;
	for (int i = 0; is_last && i < r->broker->dirs->n; i++)
		disks[m.n_disks++] = describe_disk(r, i, &a);
	request.body_case = WEIR__REQUEST__BODY_LOAD_REPORT;
	request.load_report = &m;
	r->broker->ctl->push(r->broker->ctl, &request);
	r->n_rows = 0;
	arena_fini(&a);
}

/* ---- on shard 0 ------------------------------------------------------------------------------ */

/* Always through the timer: a call to shard 0 itself would not let requests in between. */
static void continue_report(struct call *call)
{
	struct load_reporter *r = CONTAINER_OF(call, struct load_reporter, call);

	if (r->is_stopping)
		return;
	r->shard += !r->has_more;
	r->is_collecting = r->shard < r->broker->n_shards;
	if (!r->is_collecting || r->n_rows >= PIECE_ROWS)
		send_piece(r, !r->is_collecting);
	timer_after_ms(r->env, &r->timer, 1);
}

/* A disk that was not measured yet would seem to have no room. */
static bool are_disks_measured(const struct dirs *dirs)
{
	for (int i = 0; i < dirs->n; i++)
		if (!atomic_load(&dirs->v[i].offline) && atomic_load(&dirs->v[i].total_bytes) == 0)
			return false;
	return true;
}

/* Returns the time until the next check; 0: a report has begun. */
static int64_t begin_report_if_due(struct load_reporter *r)
{
	const struct image *im = r->broker->shards[0]->image;
	const struct image_broker *self = im ? image_broker(im, r->broker->conf->node_id) : NULL;
	int64_t now_ms = i64_max(env_mono_ms(r->env), 1), left_ms;
	struct balancer_conf conf;

	if (!self)
		return CHECK_MS;
	conf = balancer_conf_of(im);
	if (conf.mode == BALANCER_OFF && !im->is_balancer_applying && now_ms >= r->awake_until_ms)
		return CHECK_MS;
	if (self->is_fenced || !are_disks_measured(r->broker->dirs))
		return i64_min(conf.interval_ms, CHECK_MS);
	left_ms = r->began_ms + conf.interval_ms - now_ms;
	if (left_ms > 0 && self->epoch == r->broker_epoch &&
	    im->controller_epoch == r->controller_epoch)
		return i64_min(left_ms, CHECK_MS);
	r->began_ms = now_ms;
	r->broker_epoch = self->epoch;
	r->controller_epoch = im->controller_epoch;
	r->window_ms = WINDOW_INTERVALS * conf.interval_ms;
	r->shard = r->piece = 0;
	memset(r->dir_bytes, 0, sizeof(r->dir_bytes));
	r->is_collecting = true;
	return 0;
}

static void on_timer(void *arg)
{
	struct load_reporter *r = arg;
	int64_t wait_ms = r->is_collecting ? 0 : begin_report_if_due(r);

	if (wait_ms > 0) {
		timer_after_ms(r->env, &r->timer, wait_ms);
		return;
	}
	r->call = (struct call){ .from = r->broker->shards[0],
				 .to = r->broker->shards[r->shard],
				 .work = measure_some,
				 .done = continue_report };
	call_send(&r->call);
}

struct load_reporter *load_reporter_new(struct broker *b)
{
	struct load_reporter *r = mem_alloc(sizeof(*r));

	r->broker = b;
	r->env = b->shards[0]->env;
	r->broker_epoch = -1;
	timer_init(&r->timer, on_timer, r);
	return r;
}

void load_reporter_free(struct load_reporter *r)
{
	mem_free(r->rows);
	mem_free(r);
}

void load_reporter_start(struct load_reporter *r)
{
	timer_after_ms(r->env, &r->timer, CHECK_MS);
}

void load_reporter_stop(struct load_reporter *r)
{
	r->is_stopping = true;
	timer_clear(r->env, &r->timer);
}

void load_reporter_wake(struct load_reporter *r)
{
	r->awake_until_ms = env_mono_ms(r->env) + AWAKE_MS;
	if (!r->is_collecting && !r->is_stopping)
		timer_after_ms(r->env, &r->timer, 0);
}
