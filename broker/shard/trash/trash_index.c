/* trash_index.c - see trash_index.h. */
#include "broker/shard/trash/trash_index.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/log/format/partition_meta.h"
#include "broker/log/trash_files.h"
#include "broker/shard/trash/trash_manifest.h"
#include "broker/shard/trash/trash_stage.h"
#include "common/base/uuid_pb.h"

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
	if (!e && strcmp(row->entry->directory, row->name) != 0) {
		trash_manifest_free(row->entry);
		row->entry = NULL;
		e = ERR_NOT_FOUND;
	}
	if (e == ERR_NOT_FOUND && is_stray)
		e = describe_stray(x->env, path, row);
	if (e)
		return e;
	row->expires_ms = is_stray ? TRASH_NEVER : env_mono_ms(x->env) + row->entry->keep_ms;
	if (!row->entry->has_bytes)
		row->entry->has_bytes =
			!x->env->files->list(x->env, path, add_size, &row->entry->bytes);
	/* Shards do not wait for this: deleting a topic would take a sync for each partition. */
	if (how == TRASH_SCAN_START || is_stray || row->entry->start == row->entry->end ||
	    (e = small_file_sync(x->env, path, LOGDIR_MANIFEST)))
		return e;
	return x->env->files->sync_dir(x->env, x->root);
}

enum err trash_index_scan(struct trash_index *x, enum trash_scan how)
{
	struct strmap names, known = x->rows;
	enum err first;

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
	}
	strmap_fini(&names);
	free_rows(&known);
	return first;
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
	if (e != ERR_NOFILES && e != ERR_NOSPACE)
		trash_index_forget(x, row);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

void trash_index_forget(struct trash_index *x, struct trash_row *row)
{
	free_row(strmap_remove(&x->rows, str_of(row->name)));
}

static int compare_age(const void *a, const void *b)
{
	const struct trash_row *x = *(struct trash_row *const *)a,
			       *y = *(struct trash_row *const *)b;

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
	qsort(v, n, sizeof(*v), compare_age);
	return v;
}

void trash_index_fini(struct trash_index *x)
{
	free_rows(&x->rows);
}
