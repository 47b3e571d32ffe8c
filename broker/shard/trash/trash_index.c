/* trash_index.c - see trash_index.h. */
#include "broker/shard/trash/trash_index.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/log/format/partition_meta.h"
#include "broker/log/log.h"
#include "broker/log/trash_files.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_stage.h"
#include "common/base/log.h"
#include "common/base/uuid_pb.h"

#define BLOCK_BYTES 4096 /* of most file systems */
#define SINGLE_SYNCS_MS 1000
#define SYNC_ALL_MIN 4 /* entries */

struct measurement {
	struct trash_index *index;
	struct trash_row *row;
	struct map *counted;
};

static void free_row(struct trash_row *row)
{
	trash_manifest_free(row->entry);
	mem_free(row);
}

static void free_rows(struct strmap *rows)
{
	STRMAP_FOR (slot, rows)
		free_row(slot->value);
	strmap_fini(rows);
}

static void note_name(void *rows, const struct file_name *name)
{
	size_t n = strlen(name->name);
	struct trash_row *row;

	if (!name->is_dir || !(logdir_is_deleted(name->name) || logdir_is_stray(name->name)) ||
	    strmap_find(rows, str_of(name->name)))
		return;
	row = mem_alloc(sizeof(*row) + n + 1);
	memcpy(row->name, name->name, n);
	strmap_put(rows, str_of(row->name), row);
}

static void add_size(void *bytes, const struct file_name *name)
{
	*(int64_t *)bytes += name->size_bytes;
}

static enum err describe_stray(struct env *env, const char *path, struct trash_row *row)
{
	Weir__TrashEntry entry = WEIR__TRASH_ENTRY__INIT;
	char topic_z[LOGDIR_NAME_MAX];
	struct trash_extent extent;
	struct str name, topic;
	struct uuid id;
	enum err e;

	if (!logdir_stray_parse(str_of(row->name), &name) ||
	    !logdir_parse(name, &topic, &entry.partition))
		return ERR_NOT_FOUND;
	if ((e = partition_meta_read(env, path, &id)) == ERR_NOT_FOUND || e == ERR_CORRUPT)
		id = (struct uuid){ { 0 } };
	else if (e)
		return e;
	if ((e = trash_files_measure(env, path, &extent)))
		return e;
	snprintf(topic_z, sizeof(topic_z), "%.*s", (int)topic.n, topic.at);
	entry.directory = row->name;
	entry.topic = topic_z;
	entry.topic_id = uuid_bytes(&id);
	entry.start = extent.start;
	entry.end = extent.end;
	entry.epoch = extent.leader_epoch;
	row->entry = trash_manifest_clone(&entry);
	return row->entry ? ERR_OK : ERR_NOT_FOUND;
}

/* The manifest names another directory.  It still describes the records if a staging was
 * interrupted after its rename; otherwise it is a leftover. */
static enum err adopt_manifest(struct trash_row *row)
{
	Weir__TrashEntry *read = row->entry, renamed = *read;

	renamed.directory = row->name;
	row->entry = trash_stage_is_name(row->name) ? trash_manifest_clone(&renamed) : NULL;
	trash_manifest_free(read);
	return row->entry ? ERR_OK : ERR_NOT_FOUND;
}

static bool is_part_of_log(const char *name)
{
	struct str replica, topic;
	int32_t partition;

	return logdir_deleted_parse(str_of(name), &replica) &&
	       logdir_parse(replica, &topic, &partition) &&
	       str_eq(topic, STR(TRASH_SEGMENTS_TOPIC));
}

/* A removal unlinks the manifest first, so one that is there and invalid is damaged or torn.  A
 * part of a log is not kept: nothing else names its topic, and restoring a -stray directory would
 * write to files that it shares with that log.  ERR_NOT_FOUND: the directory is to be removed. */
static enum err keep_damaged_entry(struct trash_index *x, const char *name, const char *dir)
{
	char path[SMALL_PATH_MAX + sizeof(LOGDIR_MANIFEST)];
	bool has_records = false;
	enum err e;

	snprintf(path, sizeof(path), "%s/" LOGDIR_MANIFEST, dir);
	if (uuid_is_zero(file_id(x->env, path)))
		return ERR_NOT_FOUND;
	if (!is_part_of_log(name) && (e = plog_has_records(x->env, dir, &has_records)))
		return e;
	if (!has_records) {
		log_warn("trash",
			 LOGDIR_MANIFEST
			 " is damaged, or torn by a crash or power failure, and its entry is "
			 "deleted: only another replica or a backup can restore these records",
			 F_Z("dir", dir));
		return ERR_NOT_FOUND;
	}
	snprintf(path, sizeof(path), "%.*s-stray", (int)(strlen(dir) - strlen("-delete")), dir);
	if ((e = x->env->files->rename(x->env, dir, path)))
		return e;
	x->has_made_stray = true;
	log_warn("trash",
		 LOGDIR_MANIFEST " is damaged, or torn by a crash or power failure, and its entry "
				 "is kept until it is purged: see weir trash list",
		 F_Z("as", path));
	return ERR_OK; /* without a sync: the next start would repeat it */
}

/* ERR_NOT_FOUND: it is no entry, or not yet. */
static enum err read_row(struct trash_index *x, struct trash_row *row, enum trash_scan how)
{
	bool is_stray = logdir_is_stray(row->name);
	char path[SMALL_PATH_MAX];
	enum err e;

	if (is_stray && how != TRASH_SCAN_STRAYS)
		return ERR_OK;
	snprintf(path, sizeof(path), "%s/%s", x->root, row->name);
	e = trash_manifest_read(x->env, path, &row->entry);
	if (e == ERR_NOT_FOUND && how == TRASH_SCAN_START)
		return keep_damaged_entry(x, row->name, path);
	if (!e && strcmp(row->entry->directory, row->name) != 0)
		e = adopt_manifest(row);
	if (e == ERR_NOT_FOUND && is_stray)
		e = describe_stray(x->env, path, row);
	if (e)
		return e;
	row->since_ms = is_stray ? TRASH_NEVER : env_mono_ms(x->env);
	row->rank = !is_stray && trash_entry_is_trim(row->entry) ? TRASH_SINGLE_TRIM : TRASH_OTHER;
	if (!row->entry->has_bytes)
		row->entry->has_bytes =
			!x->env->files->list(x->env, path, add_size, &row->entry->bytes);
	row->needs_sync =
		how != TRASH_SCAN_START && !is_stray && row->entry->start != row->entry->end;
	return ERR_OK;
}

/* Shards do not wait for these syncs: deleting a topic would take two for each partition.  On a
 * slow disk they would keep requests waiting for minutes, so one sync of the file system takes
 * over.  That is not the first choice, because it also waits for all other writes. */
static enum err sync_new_rows(struct trash_index *x, int64_t n_left)
{
	const struct files_ops *files = x->env->files;
	int64_t deadline_ms = env_mono_ms(x->env) + SINGLE_SYNCS_MS;
	enum err first = ERR_OK, e;
	bool syncs_all = false;
	char path[SMALL_PATH_MAX];

	STRMAP_FOR (slot, &x->rows) {
		struct trash_row *row = slot->value;

		if (!row->needs_sync)
			continue;
		syncs_all |= files->sync_all && n_left-- >= SYNC_ALL_MIN &&
			     env_mono_ms(x->env) >= deadline_ms;
		snprintf(path, sizeof(path), "%s/%s", x->root, row->name);
		if (!syncs_all && (e = small_file_sync(x->env, path, LOGDIR_MANIFEST)) && !first &&
		    e != ERR_NOT_FOUND)
			first = e;
	}
	e = (syncs_all ? files->sync_all : files->sync_dir)(x->env, x->root);
	e = first ? first : e;
	STRMAP_FOR (slot, &x->rows)
		((struct trash_row *)slot->value)->needs_sync &= e == ERR_NOFILES;
	return e;
}

enum err trash_index_scan(struct trash_index *x, enum trash_scan how)
{
	struct strmap names, known = x->rows;
	enum err first, synced;
	int64_t n_new = 0;

	strmap_init(&names, known.seed);
	if ((first = x->env->files->list(x->env, x->root, note_name, &names))) {
		free_rows(&names);
		return first;
	}
	strmap_init(&x->rows, known.seed);
	x->has_staged = false;
	STRMAP_FOR (slot, &names) {
		struct trash_row *row = slot->value, *old = strmap_remove(&known, slot->key);
		enum err e = old ? ERR_OK : read_row(x, row, how);

		x->has_staged |= trash_stage_is_name(row->name);
		if (e == ERR_NOT_FOUND && how == TRASH_SCAN_START)
			e = logdir_remove(x->env, x->root, row->name);
		if (!first && e != ERR_NOT_FOUND)
			first = e;
		if (old || !row->entry) {
			free_row(row);
			row = old;
		}
		if (row)
			strmap_put(&x->rows, str_of(row->name), row);
		n_new += row && row->needs_sync;
	}
	strmap_fini(&names);
	free_rows(&known);
	synced = n_new > 0 ? sync_new_rows(x, n_new) : ERR_OK;
	return first ? first : synced;
}

/* The manifest goes first: what a crash leaves half removed is no entry. */
enum err trash_index_remove(struct trash_index *x, struct trash_row *row)
{
	char name[LOGDIR_NAME_MAX], path[SMALL_PATH_MAX];
	enum err e = ERR_OK;

	snprintf(name, sizeof(name), "%s", row->name);
	if (logdir_is_stray(name))
		e = logdir_rename(x->env, x->root, row->name, (struct uuid){ { 0 } }, LOGDIR_DELETE,
				  name);
	snprintf(path, sizeof(path), "%s/%s", x->root, name);
	if (!e && !(e = small_file_remove(x->env, path, LOGDIR_MANIFEST)))
		e = logdir_remove(x->env, x->root, name);
	if (e == ERR_IO && row->rank != TRASH_OTHER) /* a shard may have just extended it */
		e = logdir_remove(x->env, x->root, name);
	if (e != ERR_NOFILES && e != ERR_NOSPACE)
		trash_index_forget(x, row);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

enum err trash_index_set_aside(struct trash_index *x, struct trash_row *row, struct uuid unique)
{
	char name[LOGDIR_NAME_MAX], aside[LOGDIR_NAME_MAX];
	char from[SMALL_PATH_MAX], to[SMALL_PATH_MAX];
	enum err e;

	snprintf(name, sizeof(name), "%s-%d", row->entry->topic, row->entry->partition);
	logdir_retired_name(name, unique, LOGDIR_STRAY, aside);
	snprintf(from, sizeof(from), "%s/%s", x->root, row->name);
	snprintf(to, sizeof(to), "%s/%s", x->root, aside);
	if ((e = x->env->files->rename(x->env, from, to)))
		return e;
	log_warn("trash", "the replica of an interrupted restore was put aside", F_Z("as", to));
	trash_index_forget(x, row);
	return x->env->files->sync_dir(x->env, x->root);
}

void trash_index_forget(struct trash_index *x, struct trash_row *row)
{
	free_row(strmap_remove(&x->rows, str_of(row->name)));
}

static void note_extension(void *arg, const struct file_name *name)
{
	struct trash_row *row = arg;

	if (trash_extension_apply(str_of(name->name), row->entry))
		row->rank = TRASH_REPEATED_TRIM;
}

enum err trash_index_refresh(struct trash_index *x, struct trash_row *row)
{
	char path[SMALL_PATH_MAX];

	if (row->rank == TRASH_OTHER)
		return ERR_OK;
	snprintf(path, sizeof(path), "%s/%s", x->root, row->name);
	return x->env->files->list(x->env, path, note_extension, row);
}

/* False: its log still has this segment, or another entry was charged for it. */
static bool claim_segment(const struct measurement *m, const char *name)
{
	const Weir__TrashEntry *entry = m->row->entry;
	char path[SMALL_PATH_MAX];
	uint64_t inode;
	struct uuid id;

	snprintf(path, sizeof(path), "%s/%s/%s", m->index->root, m->row->name, name);
	id = file_id(m->index->env, path);
	if (uuid_is_zero(id))
		return true;
	memcpy(&inode, id.b, sizeof(inode));
	if (map_find(m->counted, inode))
		return false;
	map_put(m->counted, inode, m->row);
	snprintf(path, sizeof(path), "%s/%s-%d/%s", m->index->root, entry->topic, entry->partition,
		 name);
	return !uuid_eq(id, file_id(m->index->env, path));
}

static void add_blocks(void *arg, const struct file_name *name)
{
	const struct measurement *m = arg;
	int64_t blocks = (name->size_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES;

	if (blocks > 0 && (!strstr(name->name, ".log") || claim_segment(m, name->name)))
		m->row->entry->disk_bytes += blocks * BLOCK_BYTES;
}

void trash_index_measure(struct trash_index *x, struct trash_row *row, struct map *counted)
{
	struct measurement m = { x, row, counted };
	char path[SMALL_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", x->root, row->name);
	row->entry->disk_bytes = BLOCK_BYTES; /* the directory */
	row->entry->has_disk_bytes = !x->env->files->list(x->env, path, add_blocks, &m);
}

static int compare_rows(const void *a, const void *b)
{
	const struct trash_row *x = *(struct trash_row *const *)a,
			       *y = *(struct trash_row *const *)b;

	if (x->rank != y->rank)
		return x->rank < y->rank ? -1 : 1;
	if (x->entry->time_ms != y->entry->time_ms)
		return x->entry->time_ms < y->entry->time_ms ? -1 : 1;
	return strcmp(x->name, y->name);
}

struct trash_row **trash_index_sort(const struct trash_index *x)
{
	struct trash_row **v = mem_alloc(sizeof(*v) * (x->rows.n + 1));
	size_t n = 0;

	STRMAP_FOR (slot, &x->rows)
		v[n++] = slot->value;
	qsort(v, n, sizeof(*v), compare_rows);
	return v;
}

void trash_index_fini(struct trash_index *x)
{
	free_rows(&x->rows);
}
