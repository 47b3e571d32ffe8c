/* remote_cache.c - see remote_cache.h.
 *
 *   a miss -> ENTRY_QUEUED -> ENTRY_LOADING -> ENTRY_READY <-> ENTRY_WARMING
 *                  ^                \-> ENTRY_FAILED, until a reader comes after the back-off
 *
 * Any shard may run the budget.  It passes each decision to the entry's shard, which alone starts
 * jobs and frees entries, and never inside a reader's call. */
#include "broker/shard/tier/remote_cache.h"

#include <stdatomic.h>

#include "broker/core/tier/cache_budget.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/serve/cold_read.h"
#include "broker/shard/tier/remote_file.h"
#include "broker/shard/tier/store_monitor.h"
#include "common/base/log.h"
#include "common/base/spin.h"
#include "common/env/files_posix.h"

#define INDEX_POOL_BYTES (8 << 20)
#define MEMORY_POOL_BYTES (16 << 20)
#define FINISHED_BYTES (128 << 20) /* or a replay displaces the logs from the page cache */
#define INDEXES_MAX 2048
#define CHUNKS_MAX 1024
#define LOG_FILES_PER_CHUNK 4 /* the cache's descriptors, relative to those of the logs */
#define BUSY_TICK_MS 50       /* within the burst of the throttle */
#define IDLE_TICK_MS 500
#define WAKE_US 500000     /* waiting readers renew their requests and check their deadlines */
#define QUEUED_US 2000000  /* a request that is not renewed is dropped */
#define UNUSED_US 25000000 /* so most files are gone before the kernel writes them back */
#define WARM_US 500000     /* for so long a chunk that a job has read counts as warm */
#define AVOID_DIR_US 10000000
#define BACKOFF_MIN_US 250000
#define BACKOFF_MAX_US 4000000
#define INDEX_POSITION (-1)

struct remote_cache {
	atomic_flag lock; /* also for the slots and the lists of decided entries */
	struct cache_budget budget;
};

struct remote_reads {
	struct shard *shard;
	struct remote_cache *cache;
	struct strmap by_key;
	struct list entries, decided;
	struct nudge schedule;
	struct timer tick;
	int64_t avoid_until_us[BROKER_DIRS_MAX];
	struct read_ahead read_ahead;
};

struct entry_key { /* without padding */
	struct uuid topic_id;
	int64_t partition;
	uint64_t segment_id;
	int64_t position; /* of a chunk in its object, or INDEX_POSITION */
};

enum entry_state { ENTRY_QUEUED, ENTRY_LOADING, ENTRY_READY, ENTRY_WARMING, ENTRY_FAILED };

struct entry {
	struct entry_key key;
	struct remote_reads *home;
	struct list in_entries, in_decided;
	struct cache_slot slot;
	enum entry_state state;
	bool is_dropped; /* it is freed as soon as it has no job */
	bool is_warmed;  /* chunk.cached_us is the end of a job */
	int64_t used_us, retry_us, backoff_us;
	int64_t wake_us;        /* 0: no reader waits */
	struct tier_chunk part; /* of an index only `end`: that of its segment */
	struct remote_index index;
	struct remote_chunk chunk;
	struct job job;
	enum err error;
	char *why; /* while it is loading */
};

static struct str view_key(const struct entry_key *key)
{
	return (struct str){ (const char *)key, sizeof(*key) };
}

static bool is_index(const struct entry *e)
{
	return e->key.position == INDEX_POSITION;
}

static bool has_job(const struct entry *e)
{
	return e->state == ENTRY_LOADING || e->state == ENTRY_WARMING;
}

static struct partition *find_partition(const struct entry *e)
{
	return partition_find(e->home->shard, e->key.topic_id, (int32_t)e->key.partition);
}

static void request_schedule(struct remote_reads *r)
{
	if (!r->shard->is_stopping)
		nudge_send(r->shard->env, &r->schedule);
}

/* ---- the end of an entry --------------------------------------------------------------------- */

static void release_slot(struct entry *e)
{
	struct remote_cache *cache = e->home->cache;

	spin_lock(&cache->lock);
	cache_budget_release(&cache->budget, &e->slot);
	list_remove(&e->in_decided);
	spin_unlock(&cache->lock);
}

/* Readers no longer find it, so they start another download. */
static void drop_entry(struct entry *e)
{
	if (!e->is_dropped)
		strmap_remove(&e->home->by_key, view_key(&e->key));
	e->is_dropped = true;
}

static void free_entry(struct entry *e)
{
	list_remove(&e->in_entries);
	remote_index_fini(&e->index);
	remote_chunk_fini(&e->chunk);
	mem_free(e->why);
	mem_free(e);
}

/* Wakes its readers, and frees it if it was dropped. */
static void settle_entry(struct entry *e)
{
	struct partition *p = e->wake_us ? find_partition(e) : NULL;

	e->wake_us = 0;
	if (e->is_dropped)
		release_slot(e); /* even during a job, which a stalled disk may hold for long */
	if (e->is_dropped && !has_job(e))
		free_entry(e);
	if (p && cold_read_is_served(p))
		cold_read_wake(p);
}

/* ---- log directories ------------------------------------------------------------------------- */

/* The cache yields well before the directory counts as full (space.h). */
static int64_t get_spare_bytes(const struct broker *b)
{
	return 2 * atomic_load(&b->free_bytes_min);
}

static bool is_dir_usable(const struct broker *b, int dir)
{
	const struct dir *d = &b->dirs->v[dir];

	return !atomic_load(&d->offline) && !dirs_is_stalled(b->dirs, dir) &&
	       !dirs_is_full(b->dirs, dir) && atomic_load(&d->free_bytes) >= get_spare_bytes(b);
}

static bool is_dir_tight(const struct broker *b, int dir)
{
	return atomic_load(&b->dirs->v[dir].free_bytes) - get_spare_bytes(b) <
	       b->conf->tier.cache_bytes;
}

static void avoid_dir(struct remote_reads *r, int dir, enum err e)
{
	int64_t now_us = env_mono_us(r->shard->env);

	if (now_us >= r->avoid_until_us[dir])
		log_warn("tier",
			 "the log directory cannot cache remote records, so their reads are slower",
			 F_Z("path", r->shard->broker->dirs->v[dir].path), F_Z("why", err_text(e)));
	r->avoid_until_us[dir] = now_us + AVOID_DIR_US;
}

static void choose_pool(struct entry *e, int dir)
{
	const struct broker *b = e->home->shard->broker;

	e->slot.bytes = e->part.range.bytes;
	if (is_index(e))
		e->slot.pool = POOL_INDEXES;
	else if (e->slot.bytes <= b->conf->tier.cache_bytes && is_dir_usable(b, dir) &&
		 e->used_us >= e->home->avoid_until_us[dir])
		e->slot.pool = POOL_DISK;
	else
		e->slot.pool = POOL_MEMORY;
	e->chunk.dir = e->slot.pool == POOL_DISK ? dir : -1;
}

/* ---- jobs ------------------------------------------------------------------------------------ */

static enum err download_chunk(struct entry *e, const struct tier_object *object, struct text *why)
{
	const struct broker *b = e->home->shard->broker;
	int64_t in_flight_bytes = b->conf->tier.n_downloads * e->part.range.bytes;
	struct remote_chunk *c = &e->chunk;

	if (c->dir >= 0)
		c->file_error = remote_file_create(e->job.home, b->dirs->v[c->dir].path,
						   get_spare_bytes(b) + in_flight_bytes, &c->file);
	if (c->file_error)
		return c->file_error;
	files_set_disk(c->file, dirs_get_disk(c->dir));
	return remote_chunk_download(c, b->object_store, object, &e->part, why);
}

static void run_download(struct job *job)
{
	struct entry *e = CONTAINER_OF(job, struct entry, job);
	const struct broker *b = e->home->shard->broker;
	struct tier_object object = { b->cluster_id, e->key.topic_id, (int32_t)e->key.partition,
				      e->key.segment_id };
	struct text why;

	text_init(&why, e->why, STORE_WHY_BYTES);
	if (is_index(e))
		e->error = remote_index_download(&e->index, b->object_store, &object, e->part.end,
						 &why);
	else
		e->error = download_chunk(e, &object, &why);
}

static void hold_entry(struct entry *e)
{
	struct remote_cache *cache = e->home->cache;
	int64_t bytes = is_index(e) ? remote_index_count_bytes(&e->index) : e->chunk.bytes;

	e->state = ENTRY_READY;
	spin_lock(&cache->lock);
	cache_budget_hold(&cache->budget, &e->slot, bytes, e->used_us);
	spin_unlock(&cache->lock);
}

static void fail_entry(struct entry *e)
{
	e->state = ENTRY_FAILED;
	e->backoff_us = i64_min(i64_max(2 * e->backoff_us, BACKOFF_MIN_US), BACKOFF_MAX_US);
	e->retry_us = e->used_us + e->backoff_us;
	release_slot(e);
	remote_chunk_fini(&e->chunk);
}

static void finish_download(struct job *job)
{
	struct entry *e = CONTAINER_OF(job, struct entry, job);
	struct shard *s = e->home->shard;
	struct store_result result = { .use = STORE_DOWNLOAD,
				       .partition = find_partition(e),
				       .object_id = e->key.segment_id,
				       .bytes = e->chunk.bytes,
				       .error = e->error,
				       .why = e->why };

	if (e->chunk.file_error && e->chunk.dir >= 0) {
		avoid_dir(e->home, e->chunk.dir, e->chunk.file_error);
		drop_entry(e);
	} else if (!s->is_stopping) {
		store_monitor_note_result(s, &result);
	}
	mem_free(e->why);
	e->why = NULL;
	e->used_us = env_mono_us(s->env);
	if (e->error || e->is_dropped)
		fail_entry(e);
	else
		hold_entry(e);
	request_schedule(e->home);
	settle_entry(e);
}

static void start_download(struct entry *e)
{
	if (!is_index(e) && e->chunk.dir < 0)
		e->chunk.file = remote_file_create_in_memory(e->part.range.bytes);
	e->state = ENTRY_LOADING;
	e->why = mem_alloc(STORE_WHY_BYTES);
	e->job = (struct job){ .priority = JOB_DOWNLOAD,
			       .work = run_download,
			       .done = finish_download };
	env_submit(e->home->shard->env, &e->job);
}

static void run_warming(struct job *job)
{
	const struct remote_chunk *c = &CONTAINER_OF(job, struct entry, job)->chunk;

	c->file->ops->warm(c->file, 0, c->bytes);
}

/* The chunk now counts as warm, or memory pressure could stall its readers. */
static void finish_warming(struct job *job)
{
	struct entry *e = CONTAINER_OF(job, struct entry, job);

	e->state = ENTRY_READY;
	e->is_warmed = true;
	e->chunk.cached_us = env_mono_us(job->home);
	settle_entry(e);
}

static void keep_warm(struct entry *e)
{
	if (e->is_warmed && e->used_us - e->chunk.cached_us < WARM_US)
		return;
	e->is_warmed = false;
	if (remote_chunk_is_warm(&e->chunk)) {
		e->chunk.cached_us = e->used_us;
		return;
	}
	e->state = ENTRY_WARMING;
	e->job = (struct job){ .disk = dirs_get_disk(e->chunk.dir),
			       .priority = JOB_READ,
			       .bytes = e->chunk.bytes,
			       .work = run_warming,
			       .done = finish_warming };
	env_submit(e->home->shard->env, &e->job);
}

/* ---- scheduling ------------------------------------------------------------------------------ */

static bool is_being_sent(const struct cache_slot *slot)
{
	const struct file *f = CONTAINER_OF(slot, const struct entry, slot)->chunk.file;

	return f && atomic_load(&f->refs) > 1;
}

/* Returns the shard that has to carry it out; NULL: there is nothing to do now. */
static struct remote_reads *make_decision(struct remote_reads *r)
{
	struct broker *b = r->shard->broker;
	int64_t rate = b->conf->tier.download_rate, now_us = env_mono_us(r->shard->env);
	struct remote_reads *owner = NULL;
	struct cache_slot *slot;

	if (throttle_wait_us(&b->download_throttle, rate, now_us) > 0)
		return NULL;
	spin_lock(&r->cache->lock);
	slot = cache_budget_decide(&r->cache->budget);
	if (slot) {
		struct entry *e = CONTAINER_OF(slot, struct entry, slot);

		if (slot->state == SLOT_LOADING)
			throttle_take(&b->download_throttle, rate, now_us, slot->bytes);
		owner = e->home;
		list_push_back(&owner->decided, &e->in_decided);
	}
	spin_unlock(&r->cache->lock);
	return owner;
}

static struct entry *pop_decided(struct remote_reads *r)
{
	struct entry *e;

	spin_lock(&r->cache->lock);
	e = LIST_FIRST(&r->decided, struct entry, in_decided);
	if (e)
		list_remove(&e->in_decided);
	spin_unlock(&r->cache->lock);
	return e;
}

static void schedule_downloads(struct nudge *n)
{
	struct remote_reads *r = CONTAINER_OF(n, struct remote_reads, schedule), *owner;
	struct entry *e;

	if (r->shard->is_stopping)
		return;
	while ((owner = make_decision(r)))
		if (owner != r)
			nudge_send(owner->shard->env, &owner->schedule);
	while ((e = pop_decided(r))) {
		if (e->state == ENTRY_QUEUED) {
			start_download(e);
		} else {
			drop_entry(e);
			settle_entry(e);
		}
	}
}

/* Also one that a response still holds, or a client that does not read could block all others. */
static bool has_expired(const struct entry *e, int64_t now_us)
{
	const struct broker *b = e->home->shard->broker;
	int dir = e->chunk.dir;

	if (dir >= 0 && (!is_dir_usable(b, dir) || (e->slot.is_finished && is_dir_tight(b, dir))))
		return true;
	return !has_job(e) &&
	       now_us - e->used_us > (e->state == ENTRY_QUEUED ? QUEUED_US : UNUSED_US);
}

static void tick_within(struct remote_reads *r, int64_t ms)
{
	if (!r->tick.set || r->tick.at_us > env_mono_us(r->shard->env) + ms * 1000)
		timer_after_ms(r->shard->env, &r->tick, ms);
}

static void on_tick(void *arg)
{
	struct remote_reads *r = arg;
	int64_t now_us = env_mono_us(r->shard->env);
	bool is_busy = false;

	LIST_FOR (e, &r->entries, struct entry, in_entries) {
		is_busy |= e->state == ENTRY_QUEUED || e->wake_us;
		if (has_expired(e, now_us))
			drop_entry(e);
		if (e->is_dropped || (e->wake_us && now_us >= e->wake_us))
			settle_entry(e);
	}
	request_schedule(r);
	if (!list_empty(&r->entries))
		tick_within(r, is_busy ? BUSY_TICK_MS : IDLE_TICK_MS);
}

/* ---- readers --------------------------------------------------------------------------------- */

static struct entry *add_entry(struct remote_reads *r, const struct entry_key *key,
			       const struct tier_chunk *part)
{
	struct entry *e = mem_alloc(sizeof(*e));

	*e = (struct entry){ .key = *key, .home = r, .part = *part };
	list_init(&e->in_decided);
	list_push_back(&r->entries, &e->in_entries);
	strmap_put(&r->by_key, view_key(&e->key), e);
	return e;
}

/* False: the budget has refused a new entry.  An evicted one is readable until it is dropped. */
static bool request_slot(struct entry *e, enum remote_need need, int dir)
{
	struct remote_cache *cache = e->home->cache;
	bool is_accepted = true;

	spin_lock(&cache->lock);
	if (e->state == ENTRY_QUEUED && e->slot.state == SLOT_IDLE)
		choose_pool(e, dir);
	if (e->state == ENTRY_QUEUED || e->slot.state != SLOT_IDLE)
		is_accepted = cache_budget_request(&cache->budget, &e->slot, need == REMOTE_AHEAD,
						   e->used_us);
	spin_unlock(&cache->lock);
	return is_accepted;
}

static void note_waiter(struct entry *e)
{
	if (!e->wake_us)
		e->wake_us = e->used_us + WAKE_US;
	tick_within(e->home, BUSY_TICK_MS);
}

static enum err use_entry(struct entry *e, enum remote_need need, int dir)
{
	e->used_us = env_mono_us(e->home->shard->env);
	if (e->state == ENTRY_FAILED && (need != REMOTE_NOW || e->used_us < e->retry_us))
		return ERR_IO;
	if (e->state == ENTRY_FAILED)
		e->state = ENTRY_QUEUED;
	if (!request_slot(e, need, dir)) {
		drop_entry(e);
		free_entry(e);
		return ERR_PENDING;
	}
	if (e->state == ENTRY_READY && need == REMOTE_NOW && !is_index(e))
		keep_warm(e);
	if (e->state == ENTRY_READY)
		return ERR_OK;
	if (e->state == ENTRY_QUEUED)
		request_schedule(e->home);
	if (need == REMOTE_NOW)
		note_waiter(e);
	return ERR_PENDING;
}

static enum err get_entry(const struct partition *p, uint64_t segment_id,
			  const struct tier_chunk *part, enum remote_need need, struct entry **out)
{
	struct entry_key key = { p->topic_id, p->number, segment_id, part->range.at };
	struct remote_reads *r = p->shard->remote_reads;

	if (!r || p->shard->is_stopping)
		return ERR_IO;
	*out = strmap_find(&r->by_key, view_key(&key));
	if (need == REMOTE_CACHED)
		return *out && (*out)->state == ENTRY_READY ? ERR_OK : ERR_PENDING;
	if (!*out)
		*out = add_entry(r, &key, part);
	return use_entry(*out, need, p->dir);
}

enum err remote_cache_get_index(const struct partition *p, const struct remote_segment *segment,
				enum remote_need need, struct remote_index **out)
{
	struct tier_chunk whole = { .end = segment->end, .range.at = INDEX_POSITION };
	struct entry *entry = NULL;
	enum err e = get_entry(p, segment->id, &whole, need, &entry);

	*out = e ? NULL : &entry->index;
	return e;
}

enum err remote_cache_get_chunk(const struct partition *p, uint64_t segment_id,
				const struct tier_chunk *part, enum remote_need need,
				struct remote_chunk **out)
{
	struct entry *entry = NULL;
	enum err e = get_entry(p, segment_id, part, need, &entry);

	*out = e ? NULL : &entry->chunk;
	return e;
}

static void finish_entry(struct entry *e)
{
	spin_lock(&e->home->cache->lock);
	e->slot.is_finished = true;
	spin_unlock(&e->home->cache->lock);
	request_schedule(e->home);
}

void remote_cache_finish_index(struct remote_index *index)
{
	finish_entry(CONTAINER_OF(index, struct entry, index));
}

void remote_cache_finish_chunk(struct remote_chunk *chunk)
{
	finish_entry(CONTAINER_OF(chunk, struct entry, chunk));
}

enum err remote_cache_reject_chunk(struct remote_chunk *chunk, enum err why)
{
	struct entry *e = CONTAINER_OF(chunk, struct entry, chunk);

	if (chunk->dir < 0)
		return ERR_IO;
	avoid_dir(e->home, chunk->dir, why);
	drop_entry(e);
	note_waiter(e);
	return ERR_PENDING;
}

struct read_ahead *remote_cache_get_read_ahead(const struct shard *s)
{
	return &s->remote_reads->read_ahead;
}

/* ---- start and stop -------------------------------------------------------------------------- */

static struct remote_cache *create_cache(const struct shard *s)
{
	const struct broker *b = s->broker;
	int32_t n_files = i32_min(s->files.n_limit * b->n_shards / LOG_FILES_PER_CHUNK, CHUNKS_MAX);
	struct remote_cache *cache = mem_alloc(sizeof(*cache));

	cache->budget = (struct cache_budget){
		.pools[POOL_INDEXES] = { .bytes_max = INDEX_POOL_BYTES, .slots_max = INDEXES_MAX },
		.pools[POOL_DISK] = { .bytes_max = b->conf->tier.cache_bytes,
				      .slots_max = n_files,
				      .finished_bytes_max = FINISHED_BYTES },
		.pools[POOL_MEMORY] = { .bytes_max = MEMORY_POOL_BYTES, .slots_max = CHUNKS_MAX },
		.loads_max = b->conf->tier.n_downloads,
		.is_pinned = is_being_sent,
	};
	cache_budget_init(&cache->budget);
	for (int i = 0; i < b->dirs->n; i++)
		if (!b->dirs->v[i].is_unusable)
			remote_file_remove_leftover(s->env, b->dirs->v[i].path);
	return cache;
}

void remote_cache_init(struct shard *s)
{
	struct remote_reads *r;

	if (!s->broker->object_store)
		return;
	if (s->id == 0)
		s->broker->remote_cache = create_cache(s);
	r = s->remote_reads = mem_alloc(sizeof(*r));
	r->shard = s;
	r->cache = s->broker->remote_cache;
	strmap_init(&r->by_key, s->partitions.seed);
	list_init(&r->entries);
	list_init(&r->decided);
	nudge_init(&r->schedule, schedule_downloads);
	timer_init(&r->tick, on_tick, r);
}

void remote_cache_stop(struct shard *s)
{
	if (!s->remote_reads)
		return;
	timer_clear(s->env, &s->remote_reads->tick);
	LIST_FOR (e, &s->remote_reads->entries, struct entry, in_entries) {
		drop_entry(e);
		release_slot(e);
	}
}

void remote_cache_free(struct shard *s)
{
	struct remote_reads *r = s->remote_reads;

	if (!r)
		return;
	LIST_FOR (e, &r->entries, struct entry, in_entries)
		free_entry(e);
	if (s->id == 0)
		mem_free(r->cache);
	strmap_fini(&r->by_key);
	mem_free(r);
}
