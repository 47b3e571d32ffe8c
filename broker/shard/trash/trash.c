/* trash.c - see trash.h.
 *
 * Each log directory has one job, which expires its entries or does one step of a request.
 * Requests run one at a time, and take each phase through all directories.  Nothing expires
 * meanwhile, so no entry is purged while it is staged or listed.
 *
 * A request fails when a directory is stalled.  A hung step keeps only its own directory's state
 * and the operation, which therefore has a copy of the request. */
#include "broker/shard/trash/trash.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/shard/dirs/dirs.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/trash/stage_batch.h"
#include "broker/shard/trash/staged_names.h"
#include "broker/shard/trash/trash_index.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_remnants.h"
#include "broker/shard/trash/trash_retention.h"
#include "broker/shard/trash/trash_space.h"
#include "broker/shard/trash/trash_stage.h"
#include "cluster/rpc.pb-c.h"
#include "common/base/arena_pb.h"
#include "common/base/log.h"

#define TICK_MS 1000
#define CHANGE_POLL_MS 10
#define CHANGE_WAIT_MS 5000
#define URGENT_MS 12000 /* an idle partition among thousands is looked at every 10 s */
#define FULL_GRACE_MS 3000
#define MEASURE_MS 30000
#define MEASURE_ENTRY_MS 10                   /* a large trash is measured less often */
#define RECLAIMABLE_BYTES_MAX (INT64_MAX / 4) /* a manifest may claim any size */
#define ENTRIES_MAX 50000 /* of one rank in one log directory; then the oldest go */
#define REQUEST_POLL_MS 100

enum phase { PHASE_FIND, PHASE_STAGE, PHASE_LIST, PHASE_PACK, PHASE_PURGE, PHASE_END };

struct operation { /* a request in progress; a step's job owns it while it runs */
	struct trash *trash;
	struct trash_call *call; /* gone if trash->operation is another one */
	struct arena mem;
	const Weir__TrashRequest *request;
	enum phase phase;
	int dir;
	bool is_running;
	struct job pack_job;
	struct prng prng;
	struct trash_source **sources; /* of each replica to stage */
	struct stage_batch batch;      /* of the current directory, which is busy until it ends */
	struct strmap names;           /* of the selected entries */
	Weir__TrashEntries list;       /* points into the indexes */
	enum kerr error;
	struct str message;
};
struct trash_dir {
	struct trash *trash;
	int dir;
	struct job job;
	bool is_busy;
	_Atomic bool has_changed, knows_staged;
	struct staged_names staged;
	/* The job's, while there is one. */
	struct operation *operation; /* NULL: it only expires */
	struct trash_index index;
	int64_t expires_ms; /* of the next entry; 0: not known */
	bool may_expire;    /* for the job: log.trash.retention.ms is confirmed (agreement.h) */
	int64_t measure_ms; /* when the entries are measured next; 0: never */
	bool has_trims, needs_sync;
	int64_t trim_evicted_ms; /* a repeated one, before its time; 0: never */
	int64_t floor_ms;        /* trash_retention.h */
};
struct trash {
	struct broker *broker;
	struct env *env; /* shard 0's */
	struct timer timer;
	bool is_stopped;
	struct list calls;
	struct operation *operation;
	struct prng prng;
	_Atomic int32_t n_changing;
	_Atomic int64_t urgent_until_ms;
	_Atomic int64_t reclaimable_bytes[BROKER_DIRS_MAX];
	struct trash_dir dirs[BROKER_DIRS_MAX];
};

static void start_jobs(void *trash);
static void work(struct job *);
static void finish_job(struct job *);
static void pack_response(struct job *);
static enum err scan_dir(struct trash *, int dir, enum trash_scan);

struct trash *trash_new(struct broker *b)
{
	struct trash *t = mem_alloc(sizeof(*t));
	uint64_t seed;

	memcpy(&seed, b->incarnation.b, sizeof(seed));
	prng_seed(&t->prng, seed);
	t->broker = b;
	t->env = b->shards[0]->env;
	timer_init(&t->timer, start_jobs, t);
	list_init(&t->calls);
	for (int i = 0; i < b->dirs->n; i++) {
		struct trash_dir *d = &t->dirs[i];

		d->trash = t;
		d->dir = i;
		d->job = (struct job){ .work = work, .done = finish_job, .disk = dirs_get_disk(i) };
		d->index = (struct trash_index){ .env = t->env, .root = b->dirs->v[i].path };
		strmap_init(&d->index.rows, seed);
		d->knows_staged = b->dirs->v[i].is_unusable;
		if (!b->dirs->v[i].is_unusable && scan_dir(t, i, TRASH_SCAN_START))
			d->has_changed = true;
		if (d->index.has_made_stray)
			atomic_store(&b->dirs->v[i].has_strays, true);
		d->expires_ms = d->index.rows.n > 0 ? 0 : TRASH_NEVER;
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

static void free_operation(struct operation *op)
{
	mem_free(op->list.entries);
	strmap_fini(&op->names);
	arena_fini(&op->mem);
	mem_free(op);
}

void trash_free(struct trash *t)
{
	for (int i = 0; i < t->broker->dirs->n; i++) {
		trash_index_fini(&t->dirs[i].index);
		staged_names_fini(&t->dirs[i].staged);
	}
	mem_free(t);
}

/* ---- for any thread -------------------------------------------------------------------------- */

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
	for (int i = 0; i < t->broker->dirs->n; i++)
		atomic_store(&t->dirs[i].has_changed, true);
	atomic_fetch_sub(&t->n_changing, 1);
}

int trash_find_staged(const struct shard *s, struct uuid topic_id, int32_t partition)
{
	const struct broker *b = s->broker;
	int unreadable = -1;

	for (int i = 0; b->trash && i < b->dirs->n; i++) {
		Weir__TrashEntry *entry = NULL;
		enum err e;

		if (atomic_load(&b->trash->dirs[i].knows_staged))
			e = staged_names_find(&b->trash->dirs[i].staged, topic_id, partition);
		else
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
	start_jobs(t);
}

void trash_send(struct trash_call *c)
{
	c->call.to = c->call.from->broker->shards[0];
	c->call.work = queue_call;
	call_send(&c->call);
}

static bool is_measurement_due(const struct trash *t, int dir)
{
	return t->dirs[dir].measure_ms != 0 && t->dirs[dir].measure_ms <= env_mono_ms(t->env);
}

static bool is_expiry_due(const struct trash *t, const struct trash_dir *d)
{
	return d->expires_ms == 0 || (d->expires_ms <= env_mono_ms(t->env) &&
				      agreement_confirms_settings(t->broker->shards[0]));
}

static bool has_work(const struct trash *t, int dir)
{
	const struct trash_dir *d = &t->dirs[dir];

	return atomic_load(&d->has_changed) ||
	       (d->expires_ms != TRASH_NEVER &&
		(is_expiry_due(t, d) || trash_is_short(t->broker, dir, 0) ||
		 (d->has_trims && trash_is_short_for_trims(t->broker, dir)) ||
		 is_measurement_due(t, dir) ||
		 d->floor_ms != trash_retention_get_floor(t->broker->shards[0])));
}

static void submit_job(struct trash_dir *d, struct operation *op)
{
	d->operation = op;
	d->floor_ms = trash_retention_get_floor(d->trash->broker->shards[0]);
	d->may_expire = agreement_confirms_settings(d->trash->broker->shards[0]);
	d->is_busy = true;
	env_submit(d->trash->env, &d->job);
}

static const void *copy_message(struct arena *mem, const ProtobufCMessage *m)
{
	uint8_t *at = arena_must(mem, protobuf_c_message_get_packed_size(m) + 1);
	size_t n = protobuf_c_message_pack(m, at);
	ProtobufCAllocator allocator = arena_pb(mem);
	const ProtobufCMessage *copy = protobuf_c_message_unpack(m->descriptor, &allocator, n, at);

	ASSERT(copy);
	return copy;
}

static void begin_operation(struct trash *t, struct trash_call *c)
{
	struct operation *op = t->operation = mem_alloc(sizeof(*op));
	const Weir__TrashRequest *m;

	list_remove(&c->node);
	*op = (struct operation){ .trash = t, .call = c, .list = WEIR__TRASH_ENTRIES__INIT };
	op->list.has_is_tiered = op->list.is_tiered = t->broker->object_store != NULL;
	arena_init(&op->mem, SIZE_MAX);
	m = op->request = copy_message(&op->mem, &c->request->base);
	op->phase = m->n_stage > 0 ? PHASE_FIND : PHASE_LIST;
	prng_seed(&op->prng, prng_u64(&t->prng));
	strmap_init(&op->names, prng_u64(&t->prng));
	for (size_t i = 0; i < m->n_directories; i++)
		strmap_put(&op->names, str_of(m->directories[i]), op);
	op->sources = arena_must(&op->mem, sizeof(*op->sources) * (m->n_stage + 1));
	for (size_t i = 0; i < m->n_stage; i++)
		op->sources[i] = arena_must(&op->mem, sizeof(**op->sources) *
							      (m->stage[i]->n_directories + 1));
}

static void end_operation(struct trash *t, enum kerr error, struct str message)
{
	struct operation *op = t->operation;
	struct trash_call *c = op->call;

	c->error = error;
	if (error)
		c->text = arena_str(c->arena, message);
	t->operation = NULL;
	if (!op->is_running)
		free_operation(op);
	timer_after_ms(t->env, &t->timer, list_empty(&t->calls) ? TICK_MS : 0);
	call_return(&c->call);
}

static void refuse(struct operation *op, enum kerr error, struct str message)
{
	op->error = error;
	op->message = message;
}

static void refuse_staging(struct operation *op, const Weir__TrashStage *m, enum err e)
{
	refuse(op, KERR_KAFKA_STORAGE_ERROR,
	       arena_printf(&op->mem, "%.255s cannot be prepared: %s%s",
			    m->n_directories > 0 ? m->directories[0] : "", err_text(e),
			    e == ERR_NOT_FOUND ? "; another restore or a purge may have taken it"
					       : ""));
}

static void check_sources(struct operation *op)
{
	for (size_t i = 0; i < op->request->n_stage && !op->error; i++) {
		const Weir__TrashStage *m = op->request->stage[i];

		if (m->n_directories == 0)
			refuse_staging(op, m, ERR_INVALID);
		for (size_t k = 0; k < m->n_directories && !op->error; k++)
			if (!op->sources[i][k].entry)
				refuse_staging(op, m, ERR_NOT_FOUND);
	}
}

static void end_step(struct operation *op)
{
	op->is_running = false;
	if (op->phase != PHASE_PACK && ++op->dir < op->trash->broker->dirs->n)
		return;
	if (op->phase == PHASE_FIND)
		check_sources(op);
	op->dir = 0;
	op->phase++;
}

static void find_remnants(struct operation *op, const struct trash_index *x, bool is_online)
{
	const Weir__TrashRequest *m = op->request;

	if (m->find_remnants && m->purge && m->topic)
		trash_remnants_find(&op->mem, x, is_online, m, &op->list);
}

/* In place of a step. */
static void note_offline_dir(struct operation *op)
{
	const char *root = op->trash->broker->dirs->v[op->dir].path;

	if (op->phase == PHASE_LIST)
		find_remnants(op, &(struct trash_index){ .root = root }, false);
	for (size_t i = 0; i < op->request->n_stage && !op->error; i++)
		for (size_t k = 0; k < op->request->stage[i]->n_directories && !op->error; k++)
			if (op->sources[i][k].root == root)
				refuse_staging(op, op->request->stage[i], ERR_IO);
}

/* -1: none.  Packing needs no disk, and writes into the caller's memory. */
static int find_stalled_dir(const struct operation *op)
{
	const struct dirs *dirs = op->trash->broker->dirs;

	for (int i = 0; op->phase != PHASE_PACK && op->phase != PHASE_END && i < dirs->n; i++)
		if (dirs_is_stalled(dirs, i) &&
		    (!atomic_load(&dirs->v[i].offline) || (op->is_running && op->dir == i)))
			return i;
	return -1;
}

static void finish_packing(struct job *job)
{
	struct operation *op = CONTAINER_OF(job, struct operation, pack_job);

	end_step(op);
	start_jobs(op->trash);
}

static void start_step(struct trash *t, struct operation *op)
{
	while (op->phase != PHASE_PACK && op->phase != PHASE_END &&
	       atomic_load(&t->broker->dirs->v[op->dir].offline)) {
		note_offline_dir(op);
		end_step(op);
	}
	if (op->phase == PHASE_END) {
		end_operation(t, op->error, op->message);
	} else if (op->phase == PHASE_PACK) {
		op->is_running = true;
		op->pack_job = (struct job){ .work = pack_response, .done = finish_packing };
		env_submit(t->env, &op->pack_job);
	} else if (!t->dirs[op->dir].is_busy) {
		op->is_running = true;
		if (op->phase == PHASE_STAGE)
			stage_batch_init(&op->batch, t->broker, op->dir, &op->mem,
					 op->request->n_stage);
		submit_job(&t->dirs[op->dir], op);
	}
}

static void start_expiry(struct trash *t)
{
	for (int i = 0; i < t->broker->dirs->n; i++)
		if (!t->dirs[i].is_busy && has_work(t, i))
			submit_job(&t->dirs[i], NULL);
}

static void continue_operation(struct trash *t)
{
	int stalled = find_stalled_dir(t->operation);
	char text[SMALL_PATH_MAX + 128];

	timer_after_ms(t->env, &t->timer, REQUEST_POLL_MS);
	if (stalled < 0) {
		if (!t->operation->is_running)
			start_step(t, t->operation);
		return;
	}
	snprintf(text, sizeof(text),
		 "the trash in %s cannot be read: its disk is stalled; retry when it responds",
		 t->broker->dirs->v[stalled].path);
	start_expiry(t); /* repeated requests must not keep the other disks from it */
	end_operation(t, KERR_KAFKA_STORAGE_ERROR, str_of(text));
}

static void start_jobs(void *trash)
{
	struct trash *t = trash;
	struct trash_call *c = LIST_FIRST(&t->calls, struct trash_call, node);

	if (t->is_stopped)
		return;
	if (c && !t->operation &&
	    (atomic_load(&t->n_changing) == 0 ||
	     env_mono_ms(t->env) - c->since_ms >= CHANGE_WAIT_MS))
		begin_operation(t, c);
	if (t->operation) {
		continue_operation(t);
		return;
	}
	timer_after_ms(t->env, &t->timer, c ? CHANGE_POLL_MS : TICK_MS);
	if (!c)
		start_expiry(t);
}

static void release_dir(struct trash_dir *d)
{
	struct trash *t = d->trash;

	d->is_busy = false;
	if (d->operation && d->operation != t->operation)
		free_operation(d->operation);
	else if (d->operation)
		end_step(d->operation);
	if (t->operation)
		start_jobs(t);
}

static void finish_staging(struct stage_batch *b)
{
	struct operation *op = CONTAINER_OF(b, struct operation, batch);
	struct trash_dir *d = &op->trash->dirs[op->dir];

	for (const struct stage_task *k = b->tasks; k < b->tasks + b->n_tasks; k++) {
		struct trash_row *row;

		if (k->err && !op->error)
			refuse_staging(op, k->request, k->err);
		if (!k->is_staged)
			continue;
		if ((row = strmap_find(&d->index.rows, str_of(k->name))))
			trash_index_forget(&d->index, row); /* it was staged again */
		strmap_put(&op->names, arena_str(&op->mem, str_of(k->name)), op);
	}
	atomic_store(&d->has_changed, true);
	release_dir(d);
}

static void finish_job(struct job *job)
{
	struct trash_dir *d = CONTAINER_OF(job, struct trash_dir, job);
	struct operation *op = d->operation;

	if (op && op == d->trash->operation && op->phase == PHASE_STAGE && !op->error &&
	    op->batch.n_tasks > 0 && !d->trash->is_stopped)
		stage_batch_submit(&op->batch, d->trash->env, finish_staging);
	else
		release_dir(d);
}

/* ---- in the job ------------------------------------------------------------------------------ */

static enum err scan_dir(struct trash *t, int dir, enum trash_scan how)
{
	struct trash_dir *d = &t->dirs[dir];
	enum err e, loaded;

	atomic_store(&d->has_changed, false);
	e = trash_index_scan(&d->index, how);
	d->index.has_staged |= e != ERR_OK; /* unknown */
	loaded = staged_names_load(&d->staged, &d->index);
	if (!loaded)
		atomic_store(&d->knows_staged, true);
	if (e == ERR_NOFILES || loaded == ERR_NOFILES)
		atomic_store(&d->has_changed, true);
	return e ? e : loaded;
}

static enum err remove_row(struct trash *t, int dir, struct trash_row *row, const char *why)
{
	log_info("trash", "entry removed", F_Z("topic", row->entry->topic),
		 F_I64("partition", row->entry->partition), F_I64("from", row->entry->start),
		 F_I64("to", row->entry->end), F_Z("why", why));
	return trash_index_remove(&t->dirs[dir].index, row);
}

/* The last trim that extends an entry gets the whole retention, too. */
static int64_t find_expiry(const struct trash_dir *d, const struct trash_row *row)
{
	if (row->since_ms == TRASH_NEVER)
		return TRASH_NEVER;
	return row->since_ms + trash_retention_apply_floor(row->entry, d->floor_ms) +
	       (row->rank == TRASH_REPEATED_TRIM ? TRASH_EXTEND_MS(row->entry->keep_ms) : 0);
}

/* Counts the entries by rank.  A single trim may have been repeated since, which matters only when
 * entries are about to go. */
static void update_ranks(struct trash *t, int dir, int64_t now_ms, uint32_t counts[TRASH_RANKS])
{
	struct trash_index *x = &t->dirs[dir].index;
	bool is_crowded =
		x->rows.n > ENTRIES_MAX || trash_lacks_space(t->broker, x, TRASH_REPEATED_TRIM);

	STRMAP_FOR (slot, &x->rows) {
		struct trash_row *row = slot->value;

		if (row->rank == TRASH_SINGLE_TRIM &&
		    (is_crowded || find_expiry(&t->dirs[dir], row) <= now_ms))
			(void)!trash_index_refresh(x, row);
		counts[row->rank]++;
	}
	t->dirs[dir].has_trims = counts[TRASH_OTHER] < x->rows.n;
}

/* An evicted trim frees its space only when the log has removed its own links, too.  Other entries
 * wait for that, but only briefly while producers are refused. */
static bool may_evict(const struct trash *t, int dir, enum trash_rank rank, bool is_full)
{
	int64_t evicted_ms = t->dirs[dir].trim_evicted_ms;

	return rank == TRASH_REPEATED_TRIM || evicted_ms == 0 ||
	       env_mono_ms(t->env) - evicted_ms >= (is_full ? FULL_GRACE_MS : URGENT_MS);
}

static void expire_dir(struct trash *t, int dir)
{
	struct trash_index *x = &t->dirs[dir].index;
	int64_t now_ms = env_mono_ms(t->env);
	/* A file system may refuse writes and still report free bytes. */
	bool is_full = atomic_load(&t->broker->dirs->v[dir].is_full), is_short = true;
	uint32_t counts[TRASH_RANKS] = { 0 };
	struct trash_row **rows;

	update_ranks(t, dir, now_ms, counts);
	rows = trash_index_sort(x);
	for (uint32_t i = 0, n = x->rows.n; i < n; i++) {
		int64_t expires_ms = find_expiry(&t->dirs[dir], rows[i]);
		enum trash_rank rank = rows[i]->rank;
		const char *why = NULL;

		if (expires_ms == TRASH_NEVER)
			continue;
		if (expires_ms <= now_ms && t->dirs[dir].may_expire)
			why = "its retention has expired";
		else if ((is_full ||
			  (is_short = is_short && trash_lacks_space(t->broker, x, rank))) &&
			 may_evict(t, dir, rank, is_full))
			why = "the disk is short of space";
		else if (counts[rank] > ENTRIES_MAX)
			why = "too many entries";
		if (!why || remove_row(t, dir, rows[i], why)) {
			t->dirs[dir].expires_ms = i64_min(t->dirs[dir].expires_ms, expires_ms);
			continue;
		}
		counts[rank]--;
		if (rank == TRASH_REPEATED_TRIM && expires_ms > now_ms)
			t->dirs[dir].trim_evicted_ms = now_ms;
	}
	mem_free(rows);
}

/* The size of a whole replica is known.  A part of a log shares segments with the log and grows
 * without notice, so it counts only as measured, and is measured periodically. */
static void count_reclaimable(struct trash *t, int dir)
{
	struct trash_index *x = &t->dirs[dir].index;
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
		t->dirs[dir].measure_ms = 0;
	else if (is_due || t->dirs[dir].measure_ms == 0)
		t->dirs[dir].measure_ms =
			env_mono_ms(t->env) + MEASURE_MS + (int64_t)x->rows.n * MEASURE_ENTRY_MS;
}

static void find_sources(struct operation *op, struct trash_index *x)
{
	for (size_t i = 0; i < op->request->n_stage; i++) {
		const Weir__TrashStage *m = op->request->stage[i];

		for (size_t k = 0; k < m->n_directories && !op->error; k++) {
			struct trash_row *row = strmap_find(&x->rows, str_of(m->directories[k]));
			enum err e;

			if (!row || op->sources[i][k].entry)
				continue;
			if ((e = trash_index_refresh(x, row)))
				refuse_staging(op, m, e);
			op->sources[i][k] = (struct trash_source){
				x->root, copy_message(&op->mem, &row->entry->base), m->is_doubtful
			};
		}
	}
}

static void plan_staging(struct operation *op, struct trash_index *x)
{
	for (size_t i = 0; i < op->request->n_stage && !op->error; i++) {
		const Weir__TrashStage *m = op->request->stage[i];
		enum err e = stage_batch_add(&op->batch, x, m, op->sources[i], &op->prng);

		if (e)
			refuse_staging(op, m, e);
	}
}

static bool is_selected(const Weir__TrashRequest *m, const struct strmap *names,
			const struct trash_row *row)
{
	return (!m->topic || strcmp(m->topic, row->entry->topic) == 0) &&
	       (names->n == 0 || strmap_find(names, str_of(row->name)));
}

static void refuse_unreadable(struct operation *op, const char *root, enum err e)
{
	refuse(op, KERR_KAFKA_STORAGE_ERROR,
	       arena_printf(&op->mem, "the trash in %s cannot be read: %s", root, err_text(e)));
}

static void list_selected(struct trash *t, int dir, struct operation *op)
{
	Weir__TrashEntries *list = &op->list;
	struct trash_index *x = &t->dirs[dir].index;
	struct map counted;
	enum err failed;

	map_init(&counted, x->rows.seed);
	list->entries =
		mem_grow(list->entries, sizeof(*list->entries) * (list->n_entries + x->rows.n + 1));
	STRMAP_FOR (slot, &x->rows) {
		struct trash_row *row = slot->value;
		Weir__TrashEntry *e = row->entry;

		if (!is_selected(op->request, &op->names, row))
			continue;
		if (dirs_check(t->broker->dirs, dir) && (failed = trash_index_refresh(x, row)))
			refuse_unreadable(op, x->root, failed);
		trash_index_measure(x, row, &counted);
		e->has_staged = e->staged = trash_stage_is_name(row->name);
		e->has_expires_in_ms = row->since_ms != TRASH_NEVER;
		e->expires_in_ms =
			i64_max(find_expiry(&t->dirs[dir], row) - env_mono_ms(t->env), 0);
		list->entries[list->n_entries++] = e;
	}
	map_fini(&counted);
}

static void pack_response(struct job *job)
{
	struct operation *op = CONTAINER_OF(job, struct operation, pack_job);
	Weir__Response response = WEIR__RESPONSE__INIT;
	Weir__Status ok = WEIR__STATUS__INIT;
	uint8_t *at;

	if (op->error)
		return;
	response.status = &ok;
	response.body_case = WEIR__RESPONSE__BODY_TRASH;
	response.trash = &op->list;
	if ((at = arena_alloc(op->call->arena, weir__response__get_packed_size(&response))))
		op->call->text = (struct str){ (char *)at, weir__response__pack(&response, at) };
	else
		refuse(op, KERR_MESSAGE_TOO_LARGE,
		       STR("The trash has too many entries for one response: name a topic."));
}

static void purge_selected(struct trash *t, int dir, struct operation *op)
{
	struct trash_row **rows = trash_index_sort(&t->dirs[dir].index);
	uint32_t n = t->dirs[dir].index.rows.n;
	const char *root = t->dirs[dir].index.root;
	enum err e;

	for (uint32_t i = 0; i < n; i++)
		if (is_selected(op->request, &op->names, rows[i]) &&
		    (e = remove_row(t, dir, rows[i], "purged")) && !op->error)
			refuse(op, KERR_KAFKA_STORAGE_ERROR,
			       arena_printf(&op->mem, "an entry in %s cannot be removed: %s", root,
					    err_text(e)));
	mem_free(rows);
	/* A power failure must not bring them back, nor those of a purge whose sync failed. */
	t->dirs[dir].needs_sync |= t->dirs[dir].index.rows.n < n;
	e = t->dirs[dir].needs_sync ? t->env->files->sync_dir(t->env, root) : ERR_OK;
	t->dirs[dir].needs_sync = e != ERR_OK;
	if (e == ERR_IO)
		dirs_fail(t->broker->dirs, dir);
	if (e && !op->error)
		refuse(op, KERR_KAFKA_STORAGE_ERROR,
		       arena_printf(&op->mem, "%s cannot be synced: %s", root, err_text(e)));
	if (t->dirs[dir].index.has_staged)
		atomic_store(&t->dirs[dir].has_changed, true);
	atomic_store(&t->urgent_until_ms, env_mono_ms(t->env) + URGENT_MS);
}

static void run_step(struct trash *t, int dir, struct operation *op)
{
	const Weir__TrashRequest *m = op->request;
	struct trash_index *x = &t->dirs[dir].index;
	enum err e;

	if (op->phase == PHASE_PURGE) {
		if (m->purge && m->n_stage == 0)
			purge_selected(t, dir, op);
	} else if (op->phase == PHASE_STAGE) {
		plan_staging(op, x);
	} else if ((e = scan_dir(t, dir, TRASH_SCAN_STRAYS))) {
		/* `weir topics undelete` would take an incomplete list for the truth. */
		refuse_unreadable(op, x->root, e);
	} else if (op->phase == PHASE_FIND) {
		find_sources(op, x);
	} else if (!op->error) {
		list_selected(t, dir, op);
		find_remnants(op, x, true);
	}
}

static void forget_entries(struct trash_dir *d)
{
	uint64_t seed = d->index.rows.seed;

	trash_index_fini(&d->index);
	strmap_init(&d->index.rows, seed);
	d->expires_ms = TRASH_NEVER;
	atomic_store(&d->has_changed, false);
	atomic_store(&d->trash->reclaimable_bytes[d->dir], 0);
}

static void work(struct job *job)
{
	struct trash_dir *d = CONTAINER_OF(job, struct trash_dir, job);
	struct operation *op = d->operation;
	struct trash *t = d->trash;

	if (!dirs_check(t->broker->dirs, d->dir)) {
		forget_entries(d);
		if (op)
			note_offline_dir(op);
		return;
	}
	if (op)
		run_step(t, d->dir, op);
	if (op && op->phase != PHASE_PURGE) {
		d->expires_ms = 0; /* in case the last step never comes */
		return;
	}
	if (atomic_load(&d->has_changed))
		(void)scan_dir(t, d->dir, TRASH_SCAN_NEW);
	d->expires_ms = TRASH_NEVER;
	expire_dir(t, d->dir);
	count_reclaimable(t, d->dir);
}
