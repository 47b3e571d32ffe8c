/* trash_put.c - see trash_put.h. */
#include "broker/shard/trash/trash_put.h"

#include <stdio.h>

#include "broker/core/partition/divergence.h"
#include "broker/log/holes.h"
#include "broker/log/journal/append_buffer.h"
#include "broker/log/trash_files.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/persist.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/trash/trash.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_retention.h"
#include "broker/shard/trash/trash_space.h"
#include "broker/shard/trash/trash_stage.h"
#include "common/base/log.h"
#include "common/base/uuid_pb.h"

/* The newest entry with records from the start of a log. */
struct trash_run {
	Weir__TrashReason reason;
	int dir;
	int32_t leader_epoch;
	bool has_holes;
	int64_t end, bytes, keep_ms;
	int64_t began_ms, trimmed_ms;        /* monotonic: the entry's creation; the last trim */
	char extension[TRASH_EXTENSION_MAX]; /* "": none yet */
	char path[];
};

struct trash_put {
	struct broker *broker;
	struct env *env;
	const char *name; /* of the partition */
	int dir;
	int32_t leader_epoch;
	int64_t segment_bytes, now_ms;
	struct trash_draft *draft; /* NULL: the trash is off, or short of space */
	bool is_on;
	struct trash_run *run; /* the partition's, until the end */
};

/* 0: no entry is made. */
static int64_t keep_ms_of(const struct shard *s, int dir, const struct image_topic *t)
{
	if (!s->broker->trash || dir < 0 || trash_is_short(s->broker, dir, 0))
		return 0;
	return trash_retention_choose(s, t);
}

static char *copy_text(struct arena *mem, struct str text)
{
	return (char *)(uintptr_t)arena_printf(mem, "%.*s", (int)text.n, text.at).at;
}

static void add_ids(int32_t *to, size_t *n, const struct image_ids *ids)
{
	for (int32_t i = 0; i < ids->n; i++)
		to[(*n)++] = ids->v[i];
}

static void describe_topic(struct arena *mem, Weir__TrashEntry *e, const struct image_topic *t)
{
	const struct image_partition *ip = image_partition(t, e->partition);
	struct image_ids targets;

	if (!ip)
		return;
	targets = image_targets(ip);
	e->partitions = t->n_partitions;
	e->epoch = i32_max(e->epoch, i32_max(ip->leader_epoch, ip->partition_epoch));
	e->replicas = arena_must(mem, sizeof(ip->replicas.v));
	e->complete = arena_must(mem, sizeof(ip->isr.v) + sizeof(ip->elr.v));
	add_ids(e->replicas, &e->n_replicas, &targets);
	add_ids(e->complete, &e->n_complete, &ip->isr);
	add_ids(e->complete, &e->n_complete, &ip->elr);
	e->configs = arena_must(mem, sizeof(*e->configs) * (size_t)(t->n_configs + 1));
	for (int32_t i = 0; i < t->n_configs; i++) {
		struct str value = image_topic_lasting_config(t, t->configs[i].name);
		Weir__TrashConfig *c;

		if (str_null(value))
			continue;
		c = e->configs[e->n_configs++] = arena_must(mem, sizeof(*c));
		weir__trash_config__init(c);
		c->name = copy_text(mem, t->configs[i].name);
		c->value = copy_text(mem, value);
	}
}

enum entry_name {
	NAME_OF_REPLICA, /* the replica's own directory becomes the entry */
	NAME_OF_PART,
};

/* `e` has reason, topic id, offsets and epoch; `name` is that of the replica's directory. */
static struct trash_draft *describe_entry(struct shard *s, int dir, struct str name,
					  enum entry_name naming, const struct image_topic *t,
					  Weir__TrashEntry e)
{
	char directory[LOGDIR_NAME_MAX];
	struct trash_draft *d;
	struct arena mem;
	struct str topic;

	if ((e.keep_ms = keep_ms_of(s, dir, t)) == 0 || !logdir_parse(name, &topic, &e.partition))
		return NULL;
	d = mem_alloc(sizeof(*d));
	d->unique = prng_uuid(&s->env->prng);
	arena_init(&mem, SIZE_MAX);
	if (naming == NAME_OF_PART)
		name = arena_printf(&mem, TRASH_SEGMENTS_TOPIC "-%d", e.partition);
	logdir_retired_name(copy_text(&mem, name), d->unique, LOGDIR_DELETE, directory);
	e.directory = directory;
	e.topic = copy_text(&mem, topic);
	e.time_ms = env_wall_ms(s->env);
	if (t)
		describe_topic(&mem, &e, t);
	d->entry = trash_manifest_clone(&e);
	ASSERT(d->entry);
	arena_fini(&mem);
	return d;
}

static struct trash_draft *make_draft(struct shard *s, int dir, struct str name,
				      enum entry_name naming, const struct image_topic *t,
				      Weir__TrashEntry e)
{
	struct trash_draft *d = describe_entry(s, dir, name, naming, t, e);

	if (d) {
		d->trash = s->broker->trash;
		trash_begin_change(d->trash);
	}
	return d;
}

static void describe_log(const struct partition *p, Weir__TrashEntry *e)
{
	e->start = plog_start(p->log);
	e->end = plog_end(p->log);
	e->has_log_epoch = true;
	e->log_epoch = epoch_cache_latest(&p->epochs);
	e->high_watermark = i64_max(e->start, i64_min(p->replica.high_watermark, e->end));
	e->recovery_point = persist_recovery_point(p);
	e->compacted = plog_has_holes(p->log);
	e->has_open_from = e->reason == WEIR__TRASH_REASON__TRASH_TOPIC_DELETED;
	e->open_from = unstable_first(&p->producers.unstable, e->end);
}

void trash_put_update_draft(struct partition *p)
{
	if (!p->trash || !p->trash->is_measured)
		return;
	describe_log(p, p->trash->entry);
	p->trash->is_measured = !plog_failed(p->log);
}

static Weir__TrashEntry describe_replica(const struct partition *p, Weir__TrashReason reason)
{
	Weir__TrashEntry e = WEIR__TRASH_ENTRY__INIT;

	e.reason = reason;
	e.topic_id = uuid_bytes(&p->topic_id);
	e.epoch = i32_max(0, i32_max(p->replica.leader_epoch, p->replica.partition_epoch));
	e.has_leader_epoch = p->replica.leader_epoch >= 0;
	e.leader_epoch = p->replica.leader_epoch;
	e.has_compacted = true;
	e.compacted = p->conf.is_compacted;
	e.has_metadata_offset = reason == WEIR__TRASH_REASON__TRASH_TOPIC_DELETED;
	e.metadata_offset = e.has_metadata_offset ? p->shard->image_before : 0;
	e.has_copied_end = p->mirroring.was_copy;
	e.copied_end = p->mirroring.is_copy ? INT64_MAX : p->mirroring.copied_end;
	if (p->state == PARTITION_OPEN)
		describe_log(p, &e);
	return e;
}

struct trash_draft *trash_put_draft(struct partition *p, const struct image_topic *t)
{
	struct trash_draft *d =
		make_draft(p->shard, p->dir, str_of(p->dir_name), NAME_OF_REPLICA, t,
			   describe_replica(p, WEIR__TRASH_REASON__TRASH_TOPIC_DELETED));

	if (d)
		d->is_measured = p->state == PARTITION_OPEN;
	return d;
}

static struct trash_draft *draft_moved_replica(struct shard *s, int dir, struct str name,
					       const struct image_topic *t, int32_t partition,
					       Weir__TrashEntry e)
{
	struct trash_draft *d = make_draft(s, dir, name, NAME_OF_REPLICA, t, e);

	if (d)
		d->doubtful_epoch = divergence_find_doubtful_epoch(image_partition(t, partition));
	return d;
}

struct trash_draft *trash_put_draft_moved(struct partition *p, const struct image_topic *t)
{
	return draft_moved_replica(p->shard, p->dir, str_of(p->dir_name), t, p->number,
				   describe_replica(p, WEIR__TRASH_REASON__TRASH_TRUNCATED));
}

struct trash_draft *trash_put_draft_found(struct shard *s, const struct dirs_row *row,
					  const struct image_topic *t, int32_t partition)
{
	Weir__TrashEntry e = WEIR__TRASH_ENTRY__INIT;

	e.reason = WEIR__TRASH_REASON__TRASH_TRUNCATED;
	e.topic_id = uuid_bytes(&t->id);
	e.start = e.end = row->log_start;
	return draft_moved_replica(s, row->dir, row->name, t, partition, e);
}

struct trash_draft *trash_put_draft_outdated(struct partition *p, int dir)
{
	Weir__TrashEntry e = describe_replica(p, WEIR__TRASH_REASON__TRASH_TRUNCATED);

	e.start = e.end = e.high_watermark = e.recovery_point = 0; /* trash_put_write measures it */
	e.compacted |= p->conf.is_compacted;
	return make_draft(p->shard, dir, str_of(p->dir_name), NAME_OF_PART,
			  image_topic_by_id(p->shard->image, p->topic_id), e);
}

enum err trash_put_write(struct env *env, struct trash_draft *d, const char *dir)
{
	struct trash_extent extent;
	enum err e;

	if (!d->is_measured) {
		if ((e = trash_files_measure(env, dir, &extent)))
			return e;
		d->entry->start = i64_min(i64_max(d->entry->start, extent.start), extent.end);
		d->entry->end = extent.end;
		d->entry->epoch = i32_max(d->entry->epoch, extent.leader_epoch);
		d->entry->has_log_epoch = true;
		d->entry->log_epoch = extent.leader_epoch;
		d->entry->compacted |= extent.has_holes;
		d->entry->has_compacted |= extent.has_holes;
		if (d->doubtful_epoch > 0 &&
		    (extent.last_epoch >= d->doubtful_epoch || d->entry->start == extent.end))
			return ERR_NOT_FOUND;
	}
	return trash_manifest_write(env, dir, d->entry, false);
}

void trash_put_free(struct trash_draft *d)
{
	if (!d)
		return;
	if (d->trash)
		trash_end_change(d->trash);
	trash_manifest_free(d->entry);
	mem_free(d);
}

static enum err fill_entry(const struct trash_put *put, struct plog *log, const char *path)
{
	const Weir__TrashEntry *entry = put->draft->entry;
	enum err e = plog_write_buffer(log);

	if (e)
		return e;
	if (entry->reason != WEIR__TRASH_REASON__TRASH_TRUNCATED)
		e = trash_files_link(log, entry->start, entry->end, path);
	else if (trash_is_short(put->broker, put->dir, i64_min(entry->bytes, put->segment_bytes)))
		e = ERR_NOSPACE;
	else
		e = trash_files_keep_tail(log, entry->start, path);
	return e ? e : trash_manifest_write(put->env, path, entry, false);
}

void trash_put_end_run(struct partition *p)
{
	mem_free(p->trash_run);
	p->trash_run = NULL;
}

static enum err write_extension(struct env *env, struct trash_run *run, int64_t end, int64_t bytes)
{
	char name[TRASH_EXTENSION_MAX], from[SMALL_PATH_MAX], to[SMALL_PATH_MAX];
	struct file *file = NULL;
	enum err e;

	trash_extension_format(name, end, bytes);
	snprintf(from, sizeof(from), "%s/%s", run->path, run->extension);
	snprintf(to, sizeof(to), "%s/%s", run->path, name);
	e = run->extension[0] ? env->files->rename(env, from, to)
			      : env->files->open(env, to, FILE_WRITE | FILE_CREATE, &file);
	if (e)
		return e;
	file_put(file);
	memcpy(run->extension, name, strlen(name) + 1);
	run->end = end;
	run->bytes = bytes;
	return ERR_OK;
}

/* The entry of a repeated trim gets its extension at once, which marks it as routine. */
static void begin_run(struct trash_put *put, const Weir__TrashEntry *entry, const char *path,
		      bool is_repeated)
{
	struct trash_run *run = mem_alloc(sizeof(*run) + strlen(path) + 1);

	*run = (struct trash_run){ .reason = entry->reason,
				   .dir = put->dir,
				   .leader_epoch = put->leader_epoch,
				   .has_holes = entry->compacted,
				   .end = entry->end,
				   .bytes = entry->bytes,
				   .keep_ms = entry->keep_ms };
	run->began_ms = run->trimmed_ms = put->now_ms;
	memcpy(run->path, path, strlen(path) + 1);
	mem_free(put->run);
	put->run = run;
	if (is_repeated)
		(void)write_extension(put->env, run, run->end, run->bytes);
}

/* False: the records need a new entry, for example because the last one was purged. */
static bool extend_run(struct trash_put *put, struct plog *log, const Weir__TrashEntry *more)
{
	struct trash_run *run = put->run;
	char manifest[SMALL_PATH_MAX];

	if (run->end != more->start || run->reason != more->reason || run->dir != put->dir ||
	    run->leader_epoch != put->leader_epoch || run->has_holes != more->compacted ||
	    run->trimmed_ms - run->began_ms >= TRASH_EXTEND_MS(run->keep_ms) ||
	    run->keep_ms != more->keep_ms || more->end > more->high_watermark)
		return false;
	snprintf(manifest, sizeof(manifest), "%s/" LOGDIR_MANIFEST, run->path);
	return !uuid_is_zero(file_id(put->env, manifest)) && !plog_write_buffer(log) &&
	       !trash_files_link(log, more->start, more->end, run->path) &&
	       !write_extension(put->env, run, more->end, run->bytes + more->bytes);
}

/* Returns whether the trim before this one is still within its retention. */
static bool note_trim(struct trash_run *run, int64_t now_ms)
{
	if (!run || now_ms - run->trimmed_ms >= run->keep_ms)
		return false;
	run->trimmed_ms = now_ms;
	return true;
}

bool trash_put_skip_trim(struct partition *p)
{
	struct shard *s = p->shard;

	if (keep_ms_of(s, p->dir, image_topic_by_id(s->image, p->topic_id)) != 0)
		return false;
	(void)note_trim(p->trash_run, env_mono_ms(s->env));
	return true;
}

struct trash_put *trash_put_begin(struct partition *p, Weir__TrashReason reason)
{
	struct shard *s = p->shard;
	const struct image_topic *t = image_topic_by_id(s->image, p->topic_id);
	struct trash_put *put = mem_alloc(sizeof(*put));

	*put = (struct trash_put){ .broker = s->broker,
				   .env = s->env,
				   .name = p->dir_name,
				   .dir = p->dir,
				   .leader_epoch = p->replica.leader_epoch,
				   .segment_bytes = p->conf.segment_bytes,
				   .now_ms = env_mono_ms(s->env),
				   .is_on = s->broker->trash && trash_retention_choose(s, t) != 0,
				   .run = p->trash_run };
	put->draft = describe_entry(s, p->dir, str_of(p->dir_name), NAME_OF_PART, t,
				    describe_replica(p, reason));
	p->trash_run = NULL;
	return put;
}

void trash_put_end(struct trash_put *put, struct partition *p)
{
	if (!put)
		return;
	p->trash_run = put->run;
	trash_put_free(put->draft);
	mem_free(put);
}

static enum err put_records(struct trash_put *put, struct plog *log, int64_t from, int64_t to)
{
	const char *root = put->broker->dirs->v[put->dir].path;
	Weir__TrashEntry *entry = put->draft->entry;
	char path[SMALL_PATH_MAX];
	bool is_repeated;
	enum err e;

	entry->start = i64_max(from, entry->start);
	entry->end = i64_min(to, entry->end);
	entry->has_bytes = true; /* not its files' sizes: many entries may share one segment */
	entry->bytes = plog_bytes_between(log, entry->start, entry->end);
	if (entry->start >= entry->end)
		return ERR_OK;
	if (!dirs_check(put->broker->dirs, put->dir))
		return ERR_IO;
	is_repeated = trash_entry_is_trim(entry) && note_trim(put->run, put->now_ms);
	if (is_repeated &&
	    (trash_is_short_for_trims(put->broker, put->dir) || extend_run(put, log, entry)))
		return ERR_OK;
	entry->time_ms = env_wall_ms(put->env); /* the job may have waited for a long time */
	trash_begin_change(put->broker->trash);
	snprintf(path, sizeof(path), "%s/%s", root, entry->directory);
	if (!(e = put->env->files->mkdir(put->env, path)) && (e = fill_entry(put, log, path)) &&
	    logdir_remove(put->env, root, entry->directory))
		log_warn("trash", "an incomplete entry stays until the next start",
			 F_Z("path", path));
	/* An extension counts as committed. */
	if (!e && trash_entry_is_trim(entry) && entry->end <= entry->high_watermark)
		begin_run(put, entry, path, is_repeated);
	trash_end_change(put->broker->trash);
	return e;
}

enum err trash_try_records(struct trash_put *put, struct plog *log, int64_t from, int64_t to)
{
	if (!put->is_on || i64_max(from, plog_start(log)) >= to)
		return ERR_OK;
	return put->draft ? put_records(put, log, from, to) : ERR_NOSPACE;
}

void trash_put_records(struct trash_put *put, struct plog *log, int64_t from, int64_t to)
{
	enum err e = put->draft ? put_records(put, log, from, to) : ERR_OK;

	if (e)
		log_warn("trash", "records are removed without an entry in the trash",
			 F_Z("partition", put->name), F_I64("from", i64_max(from, plog_start(log))),
			 F_I64("to", i64_min(to, plog_end(log))), F_Z("error", err_text(e)));
}
