/* space.c - one statvfs per log directory and second, in a job: it may block on a sick device.
 *
 * Twice the minimum to end it, so that a disk at the edge does not flap. */
#include "broker/shard/dirs/space.h"

#include <stdatomic.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"
#include "common/base/log.h"
#include "common/meta/topic_names.h"

#define LOOK_MS 1000
#define ROOM_BYTES (1 << 20) /* the least that counts as room again */
#define MEASURES_PER_RESERVE 16
#define MEASURE_BYTES_MIN (64 << 10)
#define MEASURE_BYTES_MAX (4 << 20)

struct wakeup { /* of a shard's fetchers */
	struct nudge nudge;
	struct shard *shard;
	void (*changed)(struct shard *);
};
struct measurement { /* of one log directory */
	struct job job;
	struct space *space;
	int dir;
	bool is_busy;
};
struct space {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	struct measurement measurements[BROKER_DIRS_MAX];
	uint32_t space_changes; /* dirs->n_space_changes at the last wakeup */
	struct wakeup wakeups[BROKER_SHARDS_MAX];
};

static void on_timer(void *arg);
static void wake_fetchers(struct nudge *);
static void look_work(struct job *);
static void look_done(struct job *);

struct space *space_new(struct broker *b, void (*changed)(struct shard *))
{
	struct space *s = mem_alloc(sizeof(*s));

	s->broker = b;
	s->env = b->shards[0]->env;
	for (int i = 0; i < b->dirs->n; i++)
		s->measurements[i] = (struct measurement){
			.job = { .work = look_work, .done = look_done, .disk = dirs_get_disk(i) },
			.space = s,
			.dir = i,
		};
	timer_init(&s->timer, on_timer, s);
	for (int i = 0; i < b->n_shards; i++) {
		nudge_init(&s->wakeups[i].nudge, wake_fetchers);
		s->wakeups[i].shard = b->shards[i];
		s->wakeups[i].changed = changed;
	}
	return s;
}

void space_free(struct space *s)
{
	mem_free(s);
}

void space_start(struct space *s)
{
	on_timer(s);
}

void space_stop(struct space *s)
{
	timer_clear(s->env, &s->timer);
}

static void on_timer(void *arg)
{
	struct space *s = arg;

	timer_after_ms(s->env, &s->timer, LOOK_MS);
	dirs_record_failures(s->broker->dirs);
	for (int i = 0; i < s->broker->dirs->n; i++) {
		struct measurement *m = &s->measurements[i];

		if (m->is_busy)
			continue;
		m->is_busy = true;
		env_submit(s->env, &m->job);
	}
}

/* Returns the free bytes, or -1.  Any thread. */
static int64_t measure(struct broker *b, struct env *env, int dir)
{
	struct dir *d = &b->dirs->v[dir];
	int64_t min = atomic_load(&b->free_bytes_min), left, total;

	if (env->files->space(env, d->path, &left, &total))
		return -1;
	atomic_store(&d->free_bytes, left);
	atomic_store(&d->total_bytes, total);
	if (left < min && dirs_set_full(b->dirs, dir, true))
		log_error("dirs",
			  "the log directory is nearly full: produce requests are refused until it "
			  "has free space",
			  F_Z("path", d->path), F_I64("free_bytes", left),
			  F_I64("log.dir.free.bytes.min", min));
	return left;
}

static void count_inodes(struct env *env, struct dir *d)
{
	int64_t n_free, total;

	if (!env->files->inodes || env->files->inodes(env, d->path, &n_free, &total))
		return;
	atomic_store(&d->free_inodes, n_free);
	atomic_store(&d->total_inodes, total);
}

/* On a thread of the io pool; the shards read the flags without asking. */
static void look_work(struct job *job)
{
	const struct measurement *m = CONTAINER_OF(job, struct measurement, job);
	struct broker *b = m->space->broker;
	struct dir *d = &b->dirs->v[m->dir];
	int64_t enough = i64_max(2 * atomic_load(&b->free_bytes_min), ROOM_BYTES), left;

	if (!dirs_check(b->dirs, m->dir))
		return;
	left = measure(b, job->home, m->dir);
	count_inodes(job->home, d);
	dirs_retry_markers(b->dirs, m->dir);
	if (left < enough || atomic_load(&d->has_clean_marker) ||
	    !dirs_set_full(b->dirs, m->dir, false))
		return;
	atomic_store(&d->caught_up_bytes, 0);
	atomic_store(&d->full_at_ms, 0); /* that forecast was made without free space */
	log_info("dirs", "the log directory has free space again", F_Z("path", d->path),
		 F_I64("free_bytes", left));
}

/* A fetcher in a long poll would tell its leader only when that ends. */
static void look_done(struct job *job)
{
	struct measurement *m = CONTAINER_OF(job, struct measurement, job);
	struct space *s = m->space;
	uint32_t n = atomic_load(&s->broker->dirs->n_space_changes);

	m->is_busy = false;
	if (n == s->space_changes || !s->timer.set)
		return;
	s->space_changes = n;
	for (int i = 0; i < s->broker->n_shards; i++)
		nudge_send(s->wakeups[i].shard->env, &s->wakeups[i].nudge);
}

static void wake_fetchers(struct nudge *n)
{
	struct wakeup *w = CONTAINER_OF(n, struct wakeup, nudge);

	w->changed(w->shard);
}

static bool is_internal(const struct partition *p)
{
	return topic_name_internal(p->topic);
}

static bool is_in_isr(const struct partition *p)
{
	return (p->replica.isr & replica_mask_of(&p->replica, &p->replica.self, 1)) != 0;
}

/* Fast producers write more than the whole reserve between two runs of the job.  On ext4 and XFS
 * statvfs reads counters in memory, and returns even if the disk hangs or is frozen. */
void space_note_append(struct partition *p, int64_t bytes)
{
	struct shard *s = p->shard;
	struct dir *d = &s->broker->dirs->v[p->dir];
	int64_t step;

	if (atomic_load(&d->is_full) && !is_in_isr(p) && !is_internal(p))
		atomic_fetch_add(&d->caught_up_bytes, bytes);
	if ((s->bytes_to_measure -= bytes) > 0)
		return;
	step = s->dynamic.free_bytes_min / MEASURES_PER_RESERVE / s->broker->n_shards;
	s->bytes_to_measure = i64_min(i64_max(step, MEASURE_BYTES_MIN), MEASURE_BYTES_MAX);
	(void)measure(s->broker, s->env, p->dir);
}

void space_measure(struct shard *s, int dir)
{
	(void)measure(s->broker, s->env, dir);
}

bool space_can_take(const struct broker *b, int dir, int64_t bytes)
{
	const struct dir *d = &b->dirs->v[dir];

	return !atomic_load(&d->is_full) &&
	       (atomic_load(&d->total_bytes) == 0 ||
		bytes <= atomic_load(&d->free_bytes) - atomic_load(&b->free_bytes_min));
}

bool space_opens_reserve(const struct partition *p)
{
	return is_internal(p) || dirs_is_full(p->shard->broker->dirs, p->dir);
}

/* A member of the ISR lacks only what was in flight.  Other followers may lack more than the
 * reserve holds: together they take half of what is left, which keeps the rest for markers. */
bool space_admits_fetched(const struct partition *p, bool uses_reserve)
{
	const struct dir *d = &p->shard->broker->dirs->v[p->dir];

	if (!atomic_load(&d->is_full))
		return true;
	if (!space_admits_append(p))
		return false;
	if (is_internal(p))
		return true;
	return uses_reserve &&
	       (is_in_isr(p) || atomic_load(&d->caught_up_bytes) < atomic_load(&d->free_bytes));
}

bool space_admits_append(const struct partition *p)
{
	return !atomic_load(&p->shard->broker->dirs->v[p->dir].has_clean_marker);
}
