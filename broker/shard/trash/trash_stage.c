/* trash_stage.c - see trash_stage.h. */
#include "broker/shard/trash/trash_stage.h"

#include <stdio.h>

#include "broker/log/log.h"
#include "broker/log/holes.h"
#include "broker/log/format/partition_meta.h"
#include "broker/log/start_marker.h"
#include "broker/log/trash_files.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_markers.h"
#include "common/base/log.h"

#define STAGED_TOPIC "__restore"
#define INDEX_INTERVAL_BYTES 4096

static void make_name(const char *topic, int32_t partition, struct uuid id, enum logdir_fate fate,
		      char out[LOGDIR_NAME_MAX])
{
	char name[LOGDIR_NAME_MAX];

	snprintf(name, sizeof(name), "%s-%d", topic, partition);
	logdir_retired_name(name, id, fate, out);
}

void trash_stage_format_name(struct uuid topic_id, int32_t partition, char name[LOGDIR_NAME_MAX])
{
	make_name(STAGED_TOPIC, partition, topic_id, LOGDIR_STRAY, name);
}

bool trash_stage_is_name(const char *name)
{
	return logdir_is_stray(name) && strncmp(name, STAGED_TOPIC "-", sizeof(STAGED_TOPIC)) == 0;
}

bool trash_stage_copies(const Weir__TrashEntry *e)
{
	return e->reason != WEIR__TRASH_REASON__TRASH_TOPIC_DELETED &&
	       !logdir_is_stray(e->directory);
}

static void note_damage(Weir__TrashEntry *staged, int64_t offset)
{
	if (!staged->has_damaged_from || offset < staged->damaged_from)
		staged->damaged_from = offset;
	staged->has_damaged_from = true;
}

/* The sources share files with the log that they come from, so they are never written to. */
static enum err copy_sources(struct env *env, const struct trash_source *v, size_t n,
			     const char *path, Weir__TrashEntry *staged)
{
	struct trash_cursor c = { v[0].entry->start, v[0].entry->start, INT64_MAX };
	char from[SMALL_PATH_MAX];
	enum err e = env->files->mkdir(env, path);

	staged->start = c.next;
	staged->recovery_point = 0;
	staged->high_watermark = v[n - 1].entry->end;
	for (size_t i = 0; !e && i < n; i++) {
		snprintf(from, sizeof(from), "%s/%s", v[i].root, v[i].entry->directory);
		staged->compacted |= v[i].entry->compacted;
		staged->epoch = i32_max(staged->epoch, v[i].entry->epoch);
		e = trash_files_copy(env, from, path, &c, v[i].entry->end);
	}
	staged->end = c.next;
	if (c.damaged_from < INT64_MAX)
		note_damage(staged, c.damaged_from);
	return e;
}

/* As a start after a crash does: the entry was not flushed when it was removed. */
static enum err recover_log(struct env *env, const char *path, const struct trash_source *log_start,
			    bool is_copy, Weir__TrashEntry *staged)
{
	struct plog_options options = { .dir = path,
					.config = { .segment_bytes = INT32_MAX,
						    .segment_ms = INT64_MAX,
						    .segment_index_bytes = INT32_MAX,
						    .index_interval_bytes = INDEX_INTERVAL_BYTES,
						    .compacted = staged->compacted },
					.recovery_point = staged->recovery_point,
					.start_offset = staged->start };
	struct plog_recovery recovery;
	struct plog *log;
	enum err e = plog_open(env, &options, &log, &recovery);

	if (e)
		return e;
	if (is_copy && plog_end(log) < staged->end)
		note_damage(staged, plog_end(log));
	staged->start = plog_start(log);
	staged->end = plog_end(log);
	staged->recovery_point = i64_min(staged->recovery_point, staged->end);
	if (!staged->has_open_from)
		e = trash_markers_complete(env, log, log_start, staged);
	if (!e && staged->compacted)
		e = plog_expect_holes(log);
	if (!e)
		return plog_close(log);
	plog_drop(log);
	return e;
}

static bool belong_together(const struct trash_source *v, size_t n)
{
	for (size_t i = 1; i < n; i++) {
		const Weir__TrashEntry *a = v[i - 1].entry, *b = v[i].entry;

		if (!trash_stage_copies(a) || !trash_stage_copies(b) || b->start > a->end ||
		    a->partition != b->partition ||
		    memcmp(a->topic_id.data, b->topic_id.data, a->topic_id.len) != 0)
			return false;
	}
	return true;
}

/* The manifest names the directory, and a start removes a -delete directory that it does not name.
 * So a whole replica is renamed first, and in between is an entry that must be staged again.  A
 * copy is renamed last, because only the manifest says which topic its records belong to.
 * The manifest of an empty replica is synced too: it shows that no record is missing. */
static enum err finish_stage(struct env *env, const char *root, const char *from, bool is_copy,
			     struct uuid topic_id, const Weir__TrashEntry *staged)
{
	char to[SMALL_PATH_MAX];
	struct uuid was;
	enum err e = partition_meta_read(env, from, &was);

	snprintf(to, sizeof(to), "%s/%s", root, staged->directory);
	if (e || !uuid_eq(was, topic_id))
		e = partition_meta_write(env, from, topic_id);
	else if (staged->end > 0)
		e = partition_meta_sync(env, from);
	if (!e && is_copy)
		e = trash_manifest_write(env, from, staged, true);
	if (e || (e = env->files->rename(env, from, to)) || (e = env->files->sync_dir(env, root)))
		return e;
	return is_copy ? ERR_OK : trash_manifest_write(env, to, staged, true);
}

/* No checkpoint has the log start of a replica that has just been restored. */
static enum err mark_start(struct env *env, const char *root, const char *name, int64_t start)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	if (start == 0)
		return ERR_OK;
	snprintf(path, sizeof(path), "%s/%s", root, name);
	e = start_marker_put(env, path, start);
	return e ? e : env->files->sync_dir(env, path);
}

enum err trash_stage(struct env *env, const struct trash_source *v, size_t n, struct uuid topic_id,
		     struct uuid unique, char name[LOGDIR_NAME_MAX])
{
	const struct trash_source *last = &v[n - 1];
	bool is_copy = trash_stage_copies(last->entry);
	bool is_log_start = is_copy && last->entry->reason != WEIR__TRASH_REASON__TRASH_TRUNCATED;
	char copy[LOGDIR_NAME_MAX], path[SMALL_PATH_MAX];
	Weir__TrashEntry staged = *last->entry;
	enum err e = ERR_OK;

	if (!belong_together(v, n))
		return ERR_INVALID;
	make_name(STAGED_TOPIC, staged.partition, topic_id, LOGDIR_STRAY, name);
	make_name(TRASH_SEGMENTS_TOPIC, staged.partition, unique, LOGDIR_DELETE, copy);
	snprintf(path, sizeof(path), "%s/%s", last->root, is_copy ? copy : staged.directory);
	staged.directory = name;
	staged.has_bytes = staged.has_expires_in_ms = staged.has_staged = false;
	if (is_copy)
		e = copy_sources(env, v, n, path, &staged);
	staged.has_compacted = true;
	if (!e && !(e = recover_log(env, path, is_log_start ? last : NULL, is_copy, &staged)))
		e = finish_stage(env, last->root, path, is_copy, topic_id, &staged);
	if (e && is_copy && logdir_remove(env, last->root, copy))
		log_warn("trash", "an incomplete copy stays until the next start",
			 F_Z("path", path));
	return e ? e : mark_start(env, last->root, name, v[0].entry->start);
}

enum err trash_stage_read(struct env *env, const char *root, struct uuid topic_id,
			  int32_t partition, Weir__TrashEntry **out)
{
	char name[LOGDIR_NAME_MAX], path[SMALL_PATH_MAX];
	enum err e;

	make_name(STAGED_TOPIC, partition, topic_id, LOGDIR_STRAY, name);
	snprintf(path, sizeof(path), "%s/%s", root, name);
	if ((e = trash_manifest_read(env, path, out)) || strcmp((*out)->directory, name) == 0)
		return e;
	trash_manifest_free(*out);
	*out = NULL;
	return ERR_NOT_FOUND;
}

/* If the power takes the rename back, the next start adopts it again. */
enum err trash_stage_adopt(struct env *env, const char *root, const Weir__TrashEntry *staged,
			   const char *path, bool is_namesake)
{
	char from[SMALL_PATH_MAX];
	enum err e;

	snprintf(from, sizeof(from), "%s/%s", root, staged->directory);
	if (is_namesake && (e = plog_void_point(env, from)))
		return e;
	if ((e = env->files->rename(env, from, path)) ||
	    (staged->end > 0 && (e = env->files->sync_dir(env, root))))
		return e;
	log_info("trash", "replica restored", F_Z("path", path), F_I64("from", staged->start),
		 F_I64("to", staged->end));
	return small_file_remove(env, path, LOGDIR_MANIFEST);
}
