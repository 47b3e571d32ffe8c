/* second_copy.c - see second_copy.h. */
#include "broker/shard/dirs/second_copy.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/core/partition/replica_copies.h"
#include "broker/log/format/logdir.h"
#include "broker/log/format/order_file.h"
#include "broker/log/format/position_file.h"
#include "broker/log/format/run_marker.h"
#include "broker/log/trash_files.h"
#include "common/base/log.h"

#define KEY_BYTES (LOGDIR_NAME_MAX + 32)

struct found_copy {
	struct dir *dir;
	struct replica_copy content;
	struct placement placed;
	int64_t metadata_offset; /* at which its log directory was last used; 0: unknown */
};

static enum err read_copy(struct env *env, struct dir *dir, const char *name, struct found_copy *c)
{
	char path[SMALL_PATH_MAX];
	struct position_file position;
	struct trash_extent extent;
	enum err e;

	*c = (struct found_copy){ .dir = dir };
	snprintf(path, sizeof(path), "%s/%s", dir->path, name);
	if ((e = trash_files_measure(env, path, &extent)) ||
	    (e = partition_meta_placement(env, path, &c->placed)))
		return e;
	c->content.end = extent.end;
	c->content.last_epoch = extent.last_epoch;
	if ((e = order_file_read(env, path, &c->content.order_epoch)) && e != ERR_CORRUPT)
		return e;
	if (!(e = position_file_read(env, dir->path, &position)))
		c->metadata_offset = position.offset;
	return e == ERR_NOT_FOUND || e == ERR_CORRUPT ? ERR_OK : e;
}

static bool was_used_later(const struct found_copy *a, const struct found_copy *b)
{
	if (a->metadata_offset > 0 && b->metadata_offset > 0 &&
	    a->metadata_offset != b->metadata_offset)
		return a->metadata_offset > b->metadata_offset;
	return placement_is_later(a->placed, b->placed);
}

/* The broker then registers as after a power loss, and leaves every ISR and ELR. */
static enum err forget_epoch(struct env *env, struct dir *dir)
{
	enum err e = dir->previous_epoch < 0 ? ERR_OK : run_marker_write(env, dir->path, -1);

	dir->previous_epoch = -1;
	return e == ERR_NOSPACE ? ERR_OK : e;
}

static void add_outdated(struct dirs *d, struct dirs_row *row, int dir, const char *stray)
{
	struct dirs_row *copy = mem_alloc(sizeof(*copy) + strlen(stray) + 1);

	memcpy(copy->text, stray, strlen(stray));
	copy->name = row->name;
	copy->dir = dir;
	copy->outdated = row->outdated;
	row->outdated = copy;
	d->has_outdated = true;
}

static struct str format_key(char key[KEY_BYTES], int dir, const char *name)
{
	snprintf(key, KEY_BYTES, "%s/%d/second", name, dir);
	return str_of(key);
}

/* No lookup by name finds this row, so put_strays_aside retries the rename until there is space. */
static void defer_rename(struct dirs *d, int dir, const char *name)
{
	struct dirs_row *copy = mem_alloc(sizeof(*copy) + KEY_BYTES);

	copy->name = (struct str){ copy->text, strlen(name) };
	copy->dir = dir;
	copy->topic_id = prng_uuid(&d->env->prng); /* only makes the -stray name unique */
	strmap_put(&d->found, format_key(copy->text, dir, name), copy);
}

enum err second_copy_vacate(struct env *env, struct dirs *d, int dir, const char *name)
{
	char key[KEY_BYTES], stray[LOGDIR_NAME_MAX];
	struct dirs_row *copy = strmap_find(&d->found, format_key(key, dir, name));
	enum err e;

	if (!copy || copy->is_claimed)
		return ERR_OK;
	e = logdir_set_aside(env, d->v[dir].path, name, copy->topic_id, stray);
	if (e && e != ERR_NOT_FOUND)
		return e;
	copy->is_claimed = true;
	atomic_store(&copy->taken, true);
	atomic_store(&d->v[dir].has_strays, true);
	return ERR_OK;
}

enum err second_copy_resolve(struct dirs *d, struct dirs_row *row, int dir, const char *name)
{
	struct found_copy first, second, *kept = &first, *other = &second;
	char stray[LOGDIR_NAME_MAX];
	bool is_expected, is_measured;
	enum err e;
	int order;

	if ((e = read_copy(d->env, &d->v[row->dir], name, &first)) ||
	    (e = read_copy(d->env, &d->v[dir], name, &second)))
		return e;
	is_measured = !first.dir->has_old_journal && !second.dir->has_old_journal;
	order = is_measured ? replica_copies_compare(first.content, second.content) : 0;
	if (order < 0 || (order == 0 && was_used_later(&second, &first))) {
		kept = &second;
		other = &first;
		row->dir = dir;
		row->recovery_point = row->high_watermark = row->log_start = 0;
		row->compacted_to = row->tombstones_removed_to = row->passed_loss_epoch = 0;
		row->is_checkpointed = false;
	}
	/* Otherwise the replica may owe its place in the ISR or ELR to the other copy. */
	is_expected = was_used_later(kept, other);
	if (!is_expected &&
	    ((e = forget_epoch(d->env, kept->dir)) || (e = forget_epoch(d->env, other->dir))))
		return e;
	d->has_namesakes = true; /* the checkpoints still list the other copy */
	e = logdir_set_aside(d->env, other->dir->path, name, prng_uuid(&d->env->prng), stray);
	log_warn("dirs",
		 e ? "a replica is in two log directories: the other copy cannot be renamed"
		   : "a replica is in two log directories: the other copy goes to the trash",
		 F_Z("partition", name), F_Z("kept", kept->dir->path),
		 F_I64("log_end", kept->content.end), F_Z("other", other->dir->path),
		 F_I64("other_log_end", other->content.end));
	if (e == ERR_NOSPACE)
		defer_rename(d, (int)(other->dir - d->v), name);
	if (e)
		return e == ERR_NOSPACE ? ERR_OK : e;
	atomic_store(&other->dir->has_strays, true);
	if (is_measured && (is_expected || other->content.end == 0))
		add_outdated(d, row, (int)(other->dir - d->v), stray);
	return ERR_OK;
}
