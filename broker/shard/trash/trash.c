/* trash.c - see trash.h.
 *
 *   timer or request -> start_job -> work (job): scan, expire, serve the request -> finish_job
 *
 * One job at a time, so nothing is purged while it is being staged. */
#include "broker/shard/trash/trash.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/start_marker.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/trash/trash_index.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_remnants.h"
#include "broker/shard/trash/trash_retention.h"
#include "broker/shard/trash/trash_stage.h"
#include "cluster/rpc.pb-c.h"
#include "common/base/log.h"
#include "common/base/uuid_pb.h"

#define TICK_MS 1000
#define CHANGE_POLL_MS 10
#define CHANGE_WAIT_MS 5000
#define URGENT_MS 12000 /* an idle partition among thousands is looked at every 10 s */
#define FULL_GRACE_MS 3000
#define MEASURE_MS 30000
#define MEASURE_ENTRY_MS 10                   /* a large trash is measured less often */
#define RECLAIMABLE_BYTES_MAX (INT64_MAX / 4) /* a manifest may claim any size */
#define MARGIN_BYTES_MAX (INT64_C(4) << 30)
#define ENTRIES_MAX 50000 /* of one rank in one log directory; then the oldest go */
#define TRIM_MARGINS 2    /* repeated trims leave so many times the free space of other entries */

struct trash {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	struct job job;
	bool is_busy, is_stopped;
	struct list calls;
	_Atomic int32_t n_changing;
	_Atomic bool has_changed;
	_Atomic bool has_staged[BROKER_DIRS_MAX];
	_Atomic int64_t urgent_until_ms;
	_Atomic int64_t reclaimable_bytes[BROKER_DIRS_MAX];
	/* The job's, while there is one. */
	struct trash_call *call; /* NULL: it only expires */
	struct prng prng;
	struct trash_index index[BROKER_DIRS_MAX];
	int64_t expires_ms[BROKER_DIRS_MAX]; /* of the next entry */
	int64_t measure_ms[BROKER_DIRS_MAX]; /* when the entries are measured next; 0: never */
	bool has_trims[BROKER_DIRS_MAX];
	int64_t trim_evicted_ms[BROKER_DIRS_MAX]; /* a repeated one, before its time; 0: never */
	int64_t floor_ms;                         /* trash_retention.h */
};

static void start_job(void *trash);
static void work(struct job *);
static void finish_job(struct job *);

struct trash *trash_new(struct broker *b)
{
	struct trash *t = mem_alloc(sizeof(*t));
	uint64_t seed;

	memcpy(&seed, b->incarnation.b, sizeof(seed));
	prng_seed(&t->prng, seed);
	t->broker = b;
	t->env = b->shards[0]->env;
	t->job = (struct job){ .work = work, .done = finish_job };
	timer_init(&t->timer, start_job, t);
	list_init(&t->calls);
	for (int i = 0; i < b->dirs->n; i++) {
		struct trash_index *x = &t->index[i];

		*x = (struct trash_index){ .env = t->env, .root = b->dirs->v[i].path };
		strmap_init(&x->rows, seed);
		if (!b->dirs->v[i].is_unusable && trash_index_scan(x, TRASH_SCAN_START))
			t->has_changed = x->has_staged = true; /* unknown */
		t->has_staged[i] = x->has_staged;
		t->expires_ms[i] = x->rows.n > 0 ? 0 : TRASH_NEVER;
	}
	return t;
}

void trash_start(struct trash *t)
{
	timer_after_ms(t->env, &t->timer, TICK_MS);
}

void trash_stop(struct trash *t)
{
	t->is_stopped = true;
	timer_clear(t->env, &t->timer);
}

void trash_free(struct trash *t)
{
	for (int i = 0; i < t->broker->dirs->n; i++)
		trash_index_fini(&t->index[i]);
	mem_free(t);
}

/* ---- for any thread -------------------------------------------------------------------------- */

static int64_t wanted_free_bytes(const struct broker *b, int64_t total_bytes)
{
	return 3 * atomic_load(&b->free_bytes_min) + i64_min(total_bytes / 20, MARGIN_BYTES_MAX);
}

bool trash_is_short(const struct broker *b, int dir, int64_t more_bytes)
{
	const struct dir *d = &b->dirs->v[dir];
	int64_t total = atomic_load(&d->total_bytes);

	return atomic_load(&d->is_full) || (total > 0 && atomic_load(&d->free_bytes) - more_bytes <
								 wanted_free_bytes(b, total));
}

bool trash_is_short_for_trims(const struct broker *b, int dir)
{
	int64_t margin = wanted_free_bytes(b, atomic_load(&b->dirs->v[dir].total_bytes));

	return trash_is_short(b, dir, (TRIM_MARGINS - 1) * margin);
}

bool trash_is_urgent(const struct broker *b, int dir)
{
	return trash_is_short_for_trims(b, dir) ||
	       (b->trash && env_mono_ms(b->trash->env) < atomic_load(&b->trash->urgent_until_ms));
}

int64_t trash_get_reclaimable_bytes(const struct trash *t, int dir)
{
	return atomic_load(&t->reclaimable_bytes[dir]);
}

void trash_begin_change(struct trash *t)
{
	atomic_fetch_add(&t->n_changing, 1);
}

void trash_end_change(struct trash *t)
{
	atomic_store(&t->has_changed, true);
	atomic_fetch_sub(&t->n_changing, 1);
}

int trash_find_staged(const struct shard *s, struct uuid topic_id, int32_t partition)
{
	const struct broker *b = s->broker;
	int unreadable = -1;

	for (int i = 0; b->trash && i < b->dirs->n; i++) {
		Weir__TrashEntry *entry = NULL;
		enum err e = ERR_NOT_FOUND;

		if (atomic_load(&b->trash->has_staged[i]))
			e = trash_stage_read(s->env, b->dirs->v[i].path, topic_id, partition,
					     &entry);
		trash_manifest_free(entry);
		if (!e)
			return i;
		unreadable = e == ERR_NOT_FOUND ? unreadable : i;
	}
	return unreadable;
}

/* ---- on shard 0 ------------------------------------------------------------------------------ */

static void queue_call(struct call *call)
{
	struct trash_call *c = CONTAINER_OF(call, struct trash_call, call);
	struct trash *t = call->to->broker->trash;

	c->since_ms = env_mono_ms(t->env);
	list_push_back(&t->calls, &c->node);
	start_job(t);
}

void trash_send(struct trash_call *c)
{
	c->call.to = c->call.from->broker->shards[0];
	c->call.work = queue_call;
	call_send(&c->call);
}

static bool is_measurement_due(const struct trash *t, int dir)
{
	return t->measure_ms[dir] != 0 && t->measure_ms[dir] <= env_mono_ms(t->env);
}

static bool has_work(const struct trash *t)
{
	for (int i = 0; i < t->broker->dirs->n; i++)
		if (t->expires_ms[i] != TRASH_NEVER &&
		    (t->expires_ms[i] <= env_mono_ms(t->env) || trash_is_short(t->broker, i, 0) ||
		     (t->has_trims[i] && trash_is_short_for_trims(t->broker, i)) ||
		     is_measurement_due(t, i) ||
		     t->floor_ms != trash_retention_get_floor(t->broker->shards[0])))
			return true;
	return atomic_load(&t->has_changed);
}

static void start_job(void *trash)
{
	struct trash *t = trash;
	struct trash_call *c = LIST_FIRST(&t->calls, struct trash_call, node);

	if (t->is_busy || t->is_stopped)
		return;
	timer_clear(t->env, &t->timer);
	if (c && atomic_load(&t->n_changing) > 0 &&
	    env_mono_ms(t->env) - c->since_ms < CHANGE_WAIT_MS) {
		timer_after_ms(t->env, &t->timer, CHANGE_POLL_MS);
		return;
	}
	if (!c && !has_work(t)) {
		timer_after_ms(t->env, &t->timer, TICK_MS);
		return;
	}
	if (c)
		list_remove(&c->node);
	t->call = c;
	t->floor_ms = trash_retention_get_floor(t->broker->shards[0]);
	t->is_busy = true;
	env_submit(t->env, &t->job);
}

static void finish_job(struct job *job)
{
	struct trash *t = CONTAINER_OF(job, struct trash, job);
	struct trash_call *c = t->call;

	t->is_busy = false;
	if (!t->is_stopped)
		timer_after_ms(t->env, &t->timer, list_empty(&t->calls) ? TICK_MS : 0);
	if (c)
		call_return(&c->call);
}

/* ---- in the job ------------------------------------------------------------------------------ */

static enum err scan_dir(struct trash *t, int dir, enum trash_scan how)
{
	enum err e = trash_index_scan(&t->index[dir], how);

	if (e == ERR_NOFILES)
		atomic_store(&t->has_changed, true);
	if (!e || t->index[dir].has_staged)
		atomic_store(&t->has_staged[dir], t->index[dir].has_staged);
	return e;
}

static enum err remove_row(struct trash *t, int dir, struct trash_row *row, const char *why)
{
	log_info("trash", "entry removed", F_Z("topic", row->entry->topic),
		 F_I64("partition", row->entry->partition), F_I64("from", row->entry->start),
		 F_I64("to", row->entry->end), F_Z("why", why));
	return trash_index_remove(&t->index[dir], row);
}

/* Asks the disk itself: what space.h knows is a second old. */
static bool lacks_space(struct trash *t, int dir, enum trash_rank rank)
{
	int64_t left, total, margins = rank == TRASH_REPEATED_TRIM ? TRIM_MARGINS : 1;

	return !t->env->files->space(t->env, t->index[dir].root, &left, &total) &&
	       left / margins < wanted_free_bytes(t->broker, total);
}

/* The last trim that extends an entry gets the whole retention, too. */
static int64_t find_expiry(const struct trash *t, const struct trash_row *row)
{
	if (row->since_ms == TRASH_NEVER)
		return TRASH_NEVER;
	return row->since_ms + trash_retention_apply_floor(row->entry, t->floor_ms) +
	       (row->rank == TRASH_REPEATED_TRIM ? TRASH_EXTEND_MS(row->entry->keep_ms) : 0);
}

/* Counts the entries by rank.  A single trim may have been repeated since, which matters only when
 * entries are about to go. */
static void update_ranks(struct trash *t, int dir, int64_t now_ms, uint32_t counts[TRASH_RANKS])
{
	struct trash_index *x = &t->index[dir];
	bool is_crowded = x->rows.n > ENTRIES_MAX || lacks_space(t, dir, TRASH_REPEATED_TRIM);

	STRMAP_FOR (slot, &x->rows) {
		struct trash_row *row = slot->value;

		if (row->rank == TRASH_SINGLE_TRIM && (is_crowded || find_expiry(t, row) <= now_ms))
			(void)!trash_index_refresh(x, row);
		counts[row->rank]++;
	}
	t->has_trims[dir] = counts[TRASH_OTHER] < x->rows.n;
}

/* An evicted trim frees its space only when the log has removed its own links, too.  Other entries
 * wait for that, but only briefly while producers are refused. */
static bool may_evict(const struct trash *t, int dir, enum trash_rank rank, bool is_full)
{
	int64_t evicted_ms = t->trim_evicted_ms[dir];

	return rank == TRASH_REPEATED_TRIM || evicted_ms == 0 ||
	       env_mono_ms(t->env) - evicted_ms >= (is_full ? FULL_GRACE_MS : URGENT_MS);
}

static void expire_dir(struct trash *t, int dir)
{
	struct trash_index *x = &t->index[dir];
	int64_t now_ms = env_mono_ms(t->env);
	/* A file system may refuse writes and still report free bytes. */
	bool is_full = atomic_load(&t->broker->dirs->v[dir].is_full), is_short = true;
	uint32_t counts[TRASH_RANKS] = { 0 };
	struct trash_row **rows;

	update_ranks(t, dir, now_ms, counts);
	rows = trash_index_sort(x);
	for (uint32_t i = 0, n = x->rows.n; i < n; i++) {
		int64_t expires_ms = find_expiry(t, rows[i]);
		enum trash_rank rank = rows[i]->rank;
		const char *why = NULL;

		if (expires_ms == TRASH_NEVER)
			continue;
		if (expires_ms <= now_ms)
			why = "its retention has expired";
		else if ((is_full || (is_short = is_short && lacks_space(t, dir, rank))) &&
			 may_evict(t, dir, rank, is_full))
			why = "the disk is short of space";
		else if (counts[rank] > ENTRIES_MAX)
			why = "too many entries";
		if (!why || remove_row(t, dir, rows[i], why)) {
			t->expires_ms[dir] = i64_min(t->expires_ms[dir], expires_ms);
			continue;
		}
		counts[rank]--;
		if (rank == TRASH_REPEATED_TRIM && expires_ms > now_ms)
			t->trim_evicted_ms[dir] = now_ms;
	}
	mem_free(rows);
}

/* The size of a whole replica is known.  A part of a log shares segments with the log and grows
 * without notice, so it counts only as measured, and is measured periodically. */
static void count_reclaimable(struct trash *t, int dir)
{
	struct trash_index *x = &t->index[dir];
	bool is_due = is_measurement_due(t, dir), has_parts = false;
	struct map counted;
	int64_t bytes = 0;

	map_init(&counted, x->rows.seed);
	STRMAP_FOR (slot, &x->rows) {
		struct trash_row *row = slot->value;
		const Weir__TrashEntry *e = row->entry;
		bool is_part = trash_stage_copies(e);
		int64_t size;

		if (row->since_ms == TRASH_NEVER)
			continue;
		if (is_due)
			trash_index_measure(x, row, &counted);
		size = e->has_disk_bytes ? e->disk_bytes : is_part ? 0 : e->bytes;
		bytes += i64_min(i64_max(size, 0), RECLAIMABLE_BYTES_MAX - bytes);
		has_parts |= is_part;
	}
	map_fini(&counted);
	atomic_store(&t->reclaimable_bytes[dir], bytes);
	if (!has_parts)
		t->measure_ms[dir] = 0;
	else if (is_due || t->measure_ms[dir] == 0)
		t->measure_ms[dir] =
			env_mono_ms(t->env) + MEASURE_MS + (int64_t)x->rows.n * MEASURE_ENTRY_MS;
}

static void refuse(struct trash_call *c, enum kerr error, struct str message)
{
	c->error = error;
	c->text = message;
}

/* No checkpoint has the log start of a replica that has just been restored. */
static enum err mark_start(struct trash *t, int dir, const char *name, int64_t start)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	if (start == 0)
		return ERR_OK;
	snprintf(path, sizeof(path), "%s/%s", t->index[dir].root, name);
	e = start_marker_put(t->env, path, start);
	return e ? e : t->env->files->sync_dir(t->env, path);
}

static void stage_replica(struct trash *t, const Weir__TrashStage *m, struct strmap *staged)
{
	struct trash_source *v = mem_alloc(sizeof(*v) * (m->n_directories + 1));
	struct trash_call *c = t->call;
	struct trash_row *row = NULL;
	char name[LOGDIR_NAME_MAX];
	int dir = 0;
	struct uuid id;
	enum err e = uuid_of(&m->topic_id, &id) && m->n_directories > 0 ? ERR_OK : ERR_INVALID;
	int64_t bytes = 0;

	for (size_t i = 0; !e && i < m->n_directories; i++) {
		for (dir = 0; dir < t->broker->dirs->n; dir++)
			if ((row = strmap_find(&t->index[dir].rows, str_of(m->directories[i]))))
				break;
		if (!row || !dirs_check(t->broker->dirs, dir)) {
			e = ERR_NOT_FOUND;
			break;
		}
		e = trash_index_refresh(&t->index[dir], row);
		v[i] = (struct trash_source){ t->index[dir].root, row->entry };
		bytes += trash_stage_copies(row->entry) ? row->entry->bytes : 0;
	}
	if (!e && bytes > 0 && trash_is_short(t->broker, dir, bytes))
		e = ERR_NOSPACE;
	if (!e) {
		atomic_store(&t->has_staged[dir], true);
		e = trash_stage(t->env, v, m->n_directories, id, prng_uuid(&t->prng), name);
		if (!e)
			e = mark_start(t, dir, name, v[0].entry->start);
		if (!e && strcmp(name, row->name) == 0)
			trash_index_forget(&t->index[dir], row);
	}
	if (e)
		refuse(c, KERR_KAFKA_STORAGE_ERROR,
		       arena_printf(c->arena, "%.255s cannot be prepared: %s",
				    m->n_directories > 0 ? m->directories[0] : "", err_text(e)));
	else
		strmap_put(staged, arena_str(c->arena, str_of(name)), t);
	mem_free(v);
}

static bool is_selected(const Weir__TrashRequest *m, const struct strmap *names,
			const struct trash_row *row)
{
	return (!m->topic || strcmp(m->topic, row->entry->topic) == 0) &&
	       (names->n == 0 || strmap_find(names, str_of(row->name)));
}

static void refuse_unreadable(struct trash *t, int dir, enum err e)
{
	refuse(t->call, KERR_KAFKA_STORAGE_ERROR,
	       arena_printf(t->call->arena, "the trash in %s cannot be read: %s",
			    t->index[dir].root, err_text(e)));
}

static void list_selected(struct trash *t, int dir, const struct strmap *names,
			  Weir__TrashEntries *list)
{
	struct trash_index *x = &t->index[dir];
	struct map counted;
	enum err failed;

	map_init(&counted, x->rows.seed);
	list->entries =
		mem_grow(list->entries, sizeof(*list->entries) * (list->n_entries + x->rows.n + 1));
	STRMAP_FOR (slot, &x->rows) {
		struct trash_row *row = slot->value;
		Weir__TrashEntry *e = row->entry;

		if (!is_selected(t->call->request, names, row))
			continue;
		if (dirs_check(t->broker->dirs, dir) && (failed = trash_index_refresh(x, row)))
			refuse_unreadable(t, dir, failed);
		trash_index_measure(x, row, &counted);
		e->has_staged = e->staged = trash_stage_is_name(row->name);
		e->has_expires_in_ms = row->since_ms != TRASH_NEVER;
		e->expires_in_ms = i64_max(find_expiry(t, row) - env_mono_ms(t->env), 0);
		list->entries[list->n_entries++] = e;
	}
	map_fini(&counted);
}

static void pack_response(struct trash *t, Weir__TrashEntries *list)
{
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	uint8_t *at;

	response.status = &ok;
	response.body_case = WEIR__RESPONSE__BODY_TRASH;
	response.trash = list;
	if ((at = arena_alloc(t->call->arena, weir__response__get_packed_size(&response))))
		t->call->text = (struct str){ (char *)at, weir__response__pack(&response, at) };
	else
		refuse(t->call, KERR_MESSAGE_TOO_LARGE,
		       STR("The trash has too many entries for one response: name a topic."));
}

static void pack_selected(struct trash *t, const struct strmap *names)
{
	const Weir__TrashRequest *m = t->call->request;
	Weir__TrashEntries list = WEIR__TRASH_ENTRIES__INIT;
	struct arena mem;

	arena_init(&mem, SIZE_MAX);
	for (int i = 0; i < t->broker->dirs->n; i++)
		list_selected(t, i, names, &list);
	if (m->find_remnants && m->purge && m->topic)
		trash_remnants_find(&mem, t->broker->dirs, t->index, m, &list);
	if (!t->call->error)
		pack_response(t, &list);
	mem_free(list.entries);
	arena_fini(&mem);
}

static void purge_selected(struct trash *t, int dir, const struct strmap *names)
{
	struct trash_row **rows = trash_index_sort(&t->index[dir]);
	uint32_t n = t->index[dir].rows.n;
	enum err e;

	for (uint32_t i = 0; i < n; i++)
		if (is_selected(t->call->request, names, rows[i]) &&
		    (e = remove_row(t, dir, rows[i], "purged")) && !t->call->error)
			refuse(t->call, KERR_KAFKA_STORAGE_ERROR,
			       arena_printf(t->call->arena, "an entry in %s cannot be removed: %s",
					    t->index[dir].root, err_text(e)));
	mem_free(rows);
	/* A power failure must not bring them back. */
	if (t->index[dir].rows.n < n &&
	    t->env->files->sync_dir(t->env, t->index[dir].root) == ERR_IO)
		dirs_fail(t->broker->dirs, dir);
	atomic_store(&t->urgent_until_ms, env_mono_ms(t->env) + URGENT_MS);
}

/* A list that lacks entries would be taken for the truth by `weir topics undelete`. */
static void scan_for_call(struct trash *t)
{
	enum err e;

	for (int i = 0; i < t->broker->dirs->n; i++)
		if (dirs_check(t->broker->dirs, i) && (e = scan_dir(t, i, TRASH_SCAN_STRAYS)))
			refuse_unreadable(t, i, e);
}

static void serve_call(struct trash *t)
{
	struct trash_call *c = t->call;
	const Weir__TrashRequest *m = c->request;
	struct strmap names;

	strmap_init(&names, prng_u64(&t->prng));
	scan_for_call(t);
	for (size_t i = 0; i < m->n_stage && !c->error; i++)
		stage_replica(t, m->stage[i], &names);
	if (m->n_stage > 0)
		scan_for_call(t);
	for (size_t i = 0; i < m->n_directories; i++)
		strmap_put(&names, str_of(m->directories[i]), t);
	if (!c->error)
		pack_selected(t, &names);
	for (int i = 0; m->purge && m->n_stage == 0 && i < t->broker->dirs->n; i++)
		if (dirs_check(t->broker->dirs, i))
			purge_selected(t, i, &names);
	strmap_fini(&names);
}

static void work(struct job *job)
{
	struct trash *t = CONTAINER_OF(job, struct trash, job);
	bool has_changed = atomic_exchange(&t->has_changed, false);

	if (t->call)
		serve_call(t);
	for (int i = 0; i < t->broker->dirs->n; i++) {
		t->expires_ms[i] = TRASH_NEVER;
		if (!dirs_check(t->broker->dirs, i)) {
			uint64_t seed = t->index[i].rows.seed;

			trash_index_fini(&t->index[i]);
			strmap_init(&t->index[i].rows, seed);
			atomic_store(&t->reclaimable_bytes[i], 0);
			continue;
		}
		if (has_changed && !t->call)
			(void)scan_dir(t, i, TRASH_SCAN_NEW);
		expire_dir(t, i);
		count_reclaimable(t, i);
	}
}
