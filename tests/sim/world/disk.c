/* disk.c - struct files_ops on a disk in memory; names.c keeps the directories. */
#include "tests/sim/world/disk.h"

#include <stdio.h>

#include "tests/sim/world/disk_cache.h"

#define PARENT_BYTES 1024
#define RESERVE_LEFT_BYTES (32 << 20)

static struct disk *disk_of(struct env *env)
{
	return actor_of(env)->machine->disk;
}

static struct handle *handle_of(struct file *f)
{
	return CONTAINER_OF(f, struct handle, file);
}

struct disk *disk_new(struct world *w)
{
	struct disk *d = mem_alloc(sizeof(*d));

	d->world = w;
	d->size = d->bytes_max = d->quota = INT64_MAX;
	d->opens_left = -1;
	return d;
}

void disk_free(struct disk *d)
{
	names_free(d);
	mem_free(d);
}

void disk_fail(struct disk *d, unsigned faults, uint32_t den)
{
	d->faults = faults;
	d->fault_den = den;
	d->has_failed |= den > 0;
}

void disk_fail_below(struct disk *d, const char *dir)
{
	size_t n = strlen(dir);

	ASSERT(n < sizeof(d->dead));
	memcpy(d->dead, dir, n + 1);
	d->has_failed |= n > 0;
}

static void away(const char *dir, char out[2 * DEVICE_BYTES])
{
	snprintf(out, 2 * DEVICE_BYTES, "%.*s.away", DEVICE_BYTES, dir);
}

void disk_unmount(struct disk *d, const char *dir)
{
	char to[2 * DEVICE_BYTES];

	away(dir, to);
	ASSERT(names_rename(d, dir, to));
}

void disk_mount(struct disk *d, const char *dir)
{
	char from[2 * DEVICE_BYTES];

	away(dir, from);
	ASSERT(names_rename(d, from, dir));
}

void disk_set_size(struct disk *d, int64_t bytes)
{
	d->size = bytes;
}

void disk_limit(struct disk *d, int64_t bytes_max)
{
	d->bytes_max = bytes_max;
}

void disk_fill(struct disk *d, enum disk_fill fill)
{
	d->fill = fill;
	d->quota = fill == FILL_NONE ? INT64_MAX
				     : d->bytes + (fill == FILL_RESERVE ? RESERVE_LEFT_BYTES : 0);
}

bool disk_has_failed(const struct disk *d)
{
	return d->has_failed;
}

static int64_t capacity(const struct disk *d)
{
	return i64_min(d->size, i64_min(d->bytes_max, d->quota));
}

/* Does a full disk refuse a change that needs no space elsewhere? */
static bool refuses(const struct disk *d, enum disk_fill from)
{
	return d->fill >= (int)from && d->bytes >= d->quota && !d->world->is_watched;
}

void disk_starve(struct disk *d, int64_t opens)
{
	d->opens_left = opens;
}

int64_t disk_files_open(const struct disk *d)
{
	return d->n_open;
}

bool disk_is_sound(const struct disk *d)
{
	return d->fault_den == 0 && d->bytes_max == INT64_MAX && !d->dead[0] && d->opens_left < 0;
}

int64_t disk_bytes(const struct disk *d)
{
	return d->bytes;
}

int64_t disk_memory(const struct disk *d)
{
	size_t notes = sizeof(*d->pending) * (size_t)d->cap_pending; /* of names not yet synced */

	for (int i = 0; i < d->n_pending; i++)
		notes += strlen(d->pending[i].path) +
			 (d->pending[i].to ? strlen(d->pending[i].to) : 0);
	return d->memory + (int64_t)notes;
}

/* A machine has a device for each directory below the root. */
static void name_device(const char *path, char out[DEVICE_BYTES])
{
	size_t n = 1 + strcspn(path + 1, "/");

	ASSERT(n < DEVICE_BYTES);
	memcpy(out, path, n);
	out[n] = '\0';
}

static bool is_dead(const struct disk *d, const char *path)
{
	char device[DEVICE_BYTES];

	if (!d->dead[0] || d->world->is_watched)
		return false;
	name_device(path, device);
	return strcmp(device, d->dead) == 0;
}

static bool fails(struct disk *d, enum disk_fault kind, const char *path)
{
	return is_dead(d, path) ||
	       (!d->world->is_watched && (d->faults & kind) && d->fault_den > 0 &&
		world_odds(d->world, STREAM_DISK, 1, d->fault_den));
}

void disk_plan_power_loss(struct disk *d, int64_t changes, happen *fn, void *a, void *b)
{
	d->outage.fn = fn;
	d->outage.a = a;
	d->outage.b = b;
	d->outage.changes_left = changes;
}

/* Counts a change.  False: the power is gone. */
static bool admit_change(struct disk *d)
{
	if (!d->outage.fn || d->world->is_watched)
		return true;
	if (d->outage.changes_left-- == 0)
		world_at(d->world, d->world->now_us, d->outage.fn, d->outage.a, d->outage.b);
	return d->outage.changes_left >= 0;
}

/* Of descriptors. */
static bool is_short(struct disk *d)
{
	if (d->world->is_watched || d->opens_left < 0)
		return false;
	if (d->opens_left == 0)
		return true;
	d->opens_left--;
	return false;
}

/* ---- bytes ---------------------------------------------------------------------------------- */

static int64_t taken(const struct inode *i)
{
	return i64_max(i->n, i->room);
}

void inode_put(struct disk *d, struct inode *i)
{
	if (!i || --i->refs > 0)
		return;
	d->bytes -= taken(i);
	d->memory -= i->cap + i->n_durable;
	mem_free(i->at);
	mem_free(i->durable);
	mem_free(i->cached_until_us);
	mem_free(i);
}

/* What is written again is not lost any more. */
static void touch(struct inode *i, int64_t from, int64_t to)
{
	i->dirty_from = i64_min(i->dirty_from, from);
	i->dirty_to = i64_max(i->dirty_to, to);
	if (from <= i->lost_from)
		i->lost_from = i64_max(i->lost_from, to);
	if (to >= i->lost_to)
		i->lost_to = i64_min(i->lost_to, from);
}

static void resize(struct disk *d, struct inode *i, int64_t n)
{
	int64_t was = taken(i);

	if (n > i->cap) {
		d->memory += i64_max(n, 2 * i->cap) - i->cap;
		i->cap = i64_max(n, 2 * i->cap);
		i->at = mem_grow(i->at, (size_t)i->cap);
	}
	if (n > i->n)
		memset(i->at + i->n, 0, (size_t)(n - i->n));
	touch(i, i64_min(n, i->n), i64_max(n, i->n));
	i->n = n;
	d->bytes += taken(i) - was;
}

static void make_durable(struct disk *d, struct inode *i)
{
	int64_t to = i64_min(i->dirty_to, i->n);

	d->memory += i->n - i->n_durable;
	i->durable = mem_grow(i->durable, (size_t)i->n + 1);
	if (i->n > i->n_durable)
		memset(i->durable + i->n_durable, 0, (size_t)(i->n - i->n_durable));
	if (to > i->dirty_from)
		memcpy(i->durable + i->dirty_from, i->at + i->dirty_from,
		       (size_t)(to - i->dirty_from));
	i->n_durable = i->n;
	i->dirty_from = INT64_MAX;
	i->dirty_to = 0;
}

static void evict(struct inode *i)
{
	int64_t to = i64_min(i->lost_to, i->n),
		kept = i64_min(to, i64_max(i->n_durable, i->lost_from));

	if (i->lost_from < kept)
		memcpy(i->at + i->lost_from, i->durable + i->lost_from,
		       (size_t)(kept - i->lost_from));
	if (kept < to && i->lost_from < to)
		memset(i->at + kept, 0, (size_t)(to - kept));
	i->lost_from = i->lost_to = 0;
}

void disk_damage(struct file *f, int64_t from, int64_t to, uint64_t place, bool is_misdirected)
{
	struct inode *i = handle_of(f)->inode;
	int64_t at = from + (int64_t)(place % (uint64_t)(to - from)), end, source = 0;

	at -= i64_min(at % SECTOR, at - from);
	end = i64_min(at - at % SECTOR + SECTOR, i64_min(to, i->n));
	for (; at < end; at++)
		i->at[at] = is_misdirected ? i->at[source++] : (uint8_t)~i->at[at];
	touch(i, from, end);
	make_durable(handle_of(f)->disk, i);
	handle_of(f)->disk->has_failed = true;
}

bool disk_has_lost(const struct disk *d)
{
	for (int k = 0; k < d->seen.n; k++)
		if (d->seen.v[k].inode &&
		    d->seen.v[k].inode->lost_from < d->seen.v[k].inode->lost_to)
			return true;
	return false;
}

void disk_evict(struct disk *d)
{
	for (int k = 0; k < d->seen.n; k++)
		if (d->seen.v[k].inode)
			evict(d->seen.v[k].inode);
}

enum tear { ALL_LOST, ALL_KEPT, CUT_SHORT, EACH_FOR_ITSELF, TEARS };

/* What one sector of an unsynced range looks like after the power came back. */
static void tear_sector(struct disk *d, const struct inode *i, enum tear how, uint8_t *out,
			int64_t from)
{
	int64_t n_old = i64_max(0, i64_min(SECTOR, i->n_durable - from)),
		n_new = i64_max(0, i64_min(SECTOR, i->n - from)), keep = n_new;

	if (n_old > 0)
		memcpy(out, i->durable + from, (size_t)n_old);
	if (how == EACH_FOR_ITSELF && world_odds(d->world, STREAM_DISK, 1, 2))
		keep = (int64_t)world_chance(d->world, STREAM_DISK, (uint64_t)n_new + 1);
	if (how != ALL_LOST && keep > 0)
		memcpy(out, i->at + from, (size_t)keep);
}

void inode_power_loss(struct disk *d, struct inode *i)
{
	enum tear how = (enum tear)world_chance(d->world, STREAM_DISK, TEARS);
	int64_t from = i->dirty_from - i->dirty_from % SECTOR, n = i->n;
	uint8_t *out;

	evict(i);
	if (i->dirty_from > i->dirty_to && i->n == i->n_durable)
		return;
	from = i64_min(from, n);
	if (how == ALL_LOST || (how != ALL_KEPT && i->n < i->n_durable))
		n = i->n_durable;
	else if (how == CUT_SHORT) /* what was synced stays */
		n = i->n_durable +
		    (int64_t)world_chance(d->world, STREAM_DISK, (uint64_t)(n - i->n_durable) + 1);
	out = mem_alloc((size_t)n + SECTOR);
	if (i64_min(from, n) > 0)
		memcpy(out, i->at, (size_t)i64_min(from, n));
	for (int64_t at = from; at < n; at += SECTOR)
		tear_sector(d, i, how, out + at, at);
	resize(d, i, n);
	if (n > 0)
		memcpy(i->at, out, (size_t)n);
	mem_free(out);
	i->dirty_from = 0;
	i->dirty_to = n;
	make_durable(d, i);
}

bool disk_has(struct disk *d, const char *path)
{
	return names_find(&d->seen, path) != NULL;
}

bool disk_has_below(const struct disk *d, const char *dir)
{
	size_t n = strlen(dir);

	for (int i = 0; i < d->seen.n; i++)
		if (strncmp(d->seen.v[i].path, dir, n) == 0 && d->seen.v[i].path[n] == '/')
			return true;
	return false;
}

bool disk_copy_out(struct file *f, int64_t at, size_t n, void *to)
{
	struct inode *i;
	size_t got;

	if (f->buffered_from > 0 || !f->ops->open) /* some or all of it is in memory */
		return f->ops->read(f, to, n, at, &got) == ERR_OK && got == n;
	i = handle_of(f)->inode;
	if (at + (int64_t)n > i->n || fails(handle_of(f)->disk, DISK_READ, i->device))
		return false;
	disk_cache_read_range(handle_of(f)->disk, i, at, (int64_t)n);
	memcpy(to, i->at + at, n);
	return true;
}

/* Nothing is made in a directory that is not there; those of the root are, as mount points. */
static bool has_parent(struct disk *d, const char *path)
{
	char parent[PARENT_BYTES];
	int n = (int)(strrchr(path, '/') - path);

	snprintf(parent, sizeof(parent), "%.*s", n, path);
	if (n == 0 || strrchr(parent, '/') == parent)
		return true;
	return names_find(&d->seen, parent) || disk_has_below(d, parent);
}

/* ---- files ---------------------------------------------------------------------------------- */

static enum err disk_open(struct env *env, const char *path, unsigned flags, struct file **out)
{
	struct disk *d = disk_of(env);
	struct name *name = names_find(&d->seen, path);
	struct handle *h;

	if (is_short(d))
		return ERR_NOFILES;
	if (is_dead(d, path) || ((flags & (FILE_CREATE | FILE_TRUNCATE)) && !admit_change(d)))
		return ERR_IO;
	if (!name && !(flags & FILE_CREATE))
		return ERR_NOT_FOUND;
	if (name && (flags & FILE_EXCLUSIVE))
		return ERR_EXISTS;
	if (name && !name->inode)
		return ERR_IO;
	if (!name) {
		disk_note_wait(d, "create");
		if (!has_parent(d, path))
			return ERR_IO;
		if (d->bytes >= capacity(d))
			return ERR_NOSPACE;
		name = names_create(d, path, mem_alloc(sizeof(struct inode)));
		name->inode->dirty_from = INT64_MAX;
		name_device(path, name->inode->device);
	}
	if ((flags & FILE_TRUNCATE) && refuses(d, FILL_COPYING))
		return ERR_NOSPACE;
	if (flags & FILE_TRUNCATE)
		resize(d, name->inode, 0);
	h = mem_alloc(sizeof(*h));
	*h = (struct handle){ { .ops = &disk_files, .refs = 1, .fd = -1 },
			      d,
			      name->inode,
			      actor_of(env)->machine,
			      actor_of(env)->machine->life };
	name->inode->refs++;
	d->n_open++;
	*out = &h->file;
	return ERR_OK;
}

static void disk_close(struct file *f)
{
	struct handle *h = handle_of(f);

	if (h->inode->locked_by == h)
		h->inode->locked_by = NULL;
	h->disk->n_open--;
	inode_put(h->disk, h->inode);
	mem_free(h);
}

/* A turn cannot stop half way, so the actor blocks at its end, before its output leaves. */
static void block_if_frozen(const struct handle *h)
{
	const struct machine *m = h->machine;

	if (m->world->running && m->frozen_device && m->world->now_us < m->hung_until_us &&
	    strcmp(h->inode->device, m->frozen_device) == 0)
		m->world->running->is_blocked = true;
}

/* An observer may make a log write its buffer.  Unlike its reads, that leaves pages cached. */
static void cache_write(struct disk *d, struct inode *i, int64_t at, int64_t n)
{
	bool was_watched = d->world->is_watched;

	d->world->is_watched = false;
	disk_cache_write_range(d, i, at, n);
	d->world->is_watched = was_watched;
}

static enum err disk_writev(struct file *f, const struct file_iov *iov, int n, int64_t at)
{
	struct disk *d = handle_of(f)->disk;
	struct inode *i = handle_of(f)->inode;

	if (!admit_change(d))
		return ERR_IO;
	block_if_frozen(handle_of(f));
	for (int k = 0; k < n; k++) {
		int64_t bytes = (int64_t)iov[k].n, grow = i64_max(0, at + bytes - taken(i));
		bool is_full = (d->bytes + grow > capacity(d) &&
				(grow > 0 || d->bytes > d->bytes_max)) ||
			       refuses(d, FILL_COPYING),
		     is_broken = fails(d, DISK_WRITE, i->device);

		if (is_full || is_broken) /* a short write */
			bytes = (int64_t)world_chance(d->world, STREAM_DISK, (uint64_t)bytes + 1);
		if (is_full &&
		    d->fill != FILL_NONE) /* of an overwrite nothing, of an append not all */
			bytes = at < i->n ? 0 : bytes / 2;
		cache_write(d, i, at, bytes);
		if (at + bytes > i->n && bytes > 0)
			resize(d, i, at + bytes);
		if (bytes > 0)
			memcpy(i->at + at, iov[k].at, (size_t)bytes);
		touch(i, at, at + bytes);
		at += bytes;
		if (is_full || is_broken)
			return is_broken ? ERR_IO : ERR_NOSPACE;
	}
	return ERR_OK;
}

static enum err disk_read(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	struct inode *i = handle_of(f)->inode;

	*got = 0;
	if (fails(handle_of(f)->disk, DISK_READ, i->device) || at < i->unreadable_to)
		return ERR_IO;
	if (at >= i->n)
		return ERR_OK;
	*got = size_min(n, (size_t)(i->n - at));
	disk_cache_read_range(handle_of(f)->disk, i, at, (int64_t)*got);
	memcpy(to, i->at + at, *got);
	return ERR_OK;
}

static bool disk_is_warm(struct file *f, int64_t at, int64_t n)
{
	return disk_cache_has_range(handle_of(f)->disk, handle_of(f)->inode, at, n);
}

static enum err disk_read_cached(struct file *f, void *to, size_t n, int64_t at, size_t *got)
{
	*got = 0;
	return disk_is_warm(f, at, (int64_t)n) ? disk_read(f, to, n, at, got) : ERR_PENDING;
}

static enum err disk_size(struct file *f, int64_t *bytes)
{
	*bytes = handle_of(f)->inode->n;
	return ERR_OK;
}

static void set_room(struct disk *d, struct inode *i, int64_t room)
{
	int64_t was = taken(i);

	i->room = room;
	d->bytes += taken(i) - was;
}

static enum err disk_truncate(struct file *f, int64_t bytes)
{
	struct inode *i = handle_of(f)->inode;

	disk_note_wait(handle_of(f)->disk, "truncate");
	if (!admit_change(handle_of(f)->disk) || fails(handle_of(f)->disk, DISK_WRITE, i->device))
		return ERR_IO;
	if (refuses(handle_of(f)->disk, FILL_COPYING))
		return ERR_NOSPACE;
	set_room(handle_of(f)->disk, i, 0);
	resize(handle_of(f)->disk, i, bytes);
	return ERR_OK;
}

static enum err disk_reserve(struct file *f, int64_t at, int64_t n)
{
	struct disk *d = handle_of(f)->disk;
	struct inode *i = handle_of(f)->inode;

	disk_note_wait(d, "reserve");
	if (fails(d, DISK_WRITE, i->device))
		return ERR_IO;
	if (d->bytes + i64_max(0, at + n - taken(i)) > capacity(d))
		return ERR_NOSPACE;
	set_room(d, i, i64_max(i->room, at + n));
	return ERR_OK;
}

static bool disk_writes_in_place(struct file *f)
{
	return !handle_of(f)->disk->world->has_copying_disks;
}

static enum err disk_sync(struct file *f)
{
	struct inode *i = handle_of(f)->inode;

	disk_note_wait(handle_of(f)->disk, "sync");
	if (!admit_change(handle_of(f)->disk))
		return ERR_IO;
	if (fails(handle_of(f)->disk, DISK_SYNC, i->device)) {
		i->lost_from =
			i->lost_to > 0 ? i64_min(i->lost_from, i->dirty_from) : i->dirty_from;
		i->lost_to = i64_max(i->lost_to, i->dirty_to);
		i->dirty_from = INT64_MAX;
		i->dirty_to = 0;
		return ERR_IO;
	}
	if (i->dirty_from <= i->dirty_to)
		make_durable(handle_of(f)->disk, i);
	return ERR_OK;
}

static enum err disk_lock(struct file *f)
{
	struct handle *h = handle_of(f), *by = h->inode->locked_by;

	if (by && by != h && by->life == by->machine->life)
		return ERR_LOCKED;
	h->inode->locked_by = h;
	return ERR_OK;
}

/* ---- directories ---------------------------------------------------------------------------- */

static enum err disk_sync_dir(struct env *env, const char *path)
{
	struct disk *d = disk_of(env);

	disk_note_wait(d, "sync_dir");
	if (is_short(d))
		return ERR_NOFILES;
	if (!admit_change(d) || fails(d, DISK_SYNC, path))
		return ERR_IO;
	names_sync(d, path);
	return ERR_OK;
}

static enum err disk_rename(struct env *env, const char *from, const char *to)
{
	disk_note_wait(disk_of(env), "rename");
	if (!admit_change(disk_of(env)) || is_dead(disk_of(env), to))
		return ERR_IO;
	if (refuses(disk_of(env), FILL_COPYING) && disk_has(disk_of(env), from))
		return ERR_NOSPACE;
	return names_rename(disk_of(env), from, to) ? ERR_OK : ERR_NOT_FOUND;
}

static enum err disk_unlink(struct env *env, const char *path)
{
	disk_note_wait(disk_of(env), "unlink");
	if (!admit_change(disk_of(env)) || is_dead(disk_of(env), path))
		return ERR_IO;
	if (refuses(disk_of(env), FILL_FROZEN) && disk_has(disk_of(env), path))
		return ERR_NOSPACE;
	return names_remove(disk_of(env), path, false) ? ERR_OK : ERR_NOT_FOUND;
}

static enum err disk_link(struct env *env, const char *from, const char *to)
{
	struct disk *d = disk_of(env);
	const struct name *name = names_find(&d->seen, from);

	disk_note_wait(d, "link");
	if (!admit_change(d) || is_dead(d, to) || !has_parent(d, to) || !name ||
	    names_find(&d->seen, to))
		return ERR_IO;
	names_create(d, to, name->inode);
	return ERR_OK;
}

static enum err disk_mkdir(struct env *env, const char *path)
{
	struct disk *d = disk_of(env);

	disk_note_wait(d, "mkdir");
	if (!admit_change(d) || is_dead(d, path) || !has_parent(d, path))
		return ERR_IO;
	if (names_find(&d->seen, path))
		return ERR_OK;
	if (refuses(d, FILL_COPYING) && !disk_has_below(d, path))
		return ERR_NOSPACE;
	names_create(d, path, NULL);
	return ERR_OK;
}

static enum err disk_rmdir(struct env *env, const char *path)
{
	disk_note_wait(disk_of(env), "rmdir");
	if (is_short(disk_of(env)))
		return ERR_NOFILES;
	if (!admit_change(disk_of(env)) || is_dead(disk_of(env), path))
		return ERR_IO;
	if (refuses(disk_of(env), FILL_FROZEN) && disk_has(disk_of(env), path))
		return ERR_NOSPACE;
	(void)names_remove(disk_of(env), path, true);
	return ERR_OK;
}

static enum err disk_list(struct env *env, const char *path,
			  void (*each)(void *arg, const struct file_name *), void *arg)
{
	struct names *names = &disk_of(env)->seen;
	bool is_seen = names_find(names, path) != NULL;

	disk_note_wait(disk_of(env), "list");
	if (is_short(disk_of(env)))
		return ERR_NOFILES;
	if (is_dead(disk_of(env), path))
		return ERR_IO;
	for (int k = 0; k < names->n; k++) {
		const struct name *name = &names->v[k];

		if (!name_is_in(name->path, path))
			continue;
		is_seen = true;
		each(arg,
		     &(struct file_name){ name->path + strlen(path) + 1, !name->inode,
					  name->inode ? name->inode->n : 0,
					  name->inode && taken(name->inode) > name->inode->n });
	}
	return is_seen ? ERR_OK : ERR_NOT_FOUND;
}

static enum err disk_space(struct env *env, const char *path, int64_t *free_bytes,
			   int64_t *total_bytes)
{
	struct disk *d = disk_of(env);

	(void)path;
	*total_bytes = capacity(d);
	*free_bytes = i64_max(0, capacity(d) - d->bytes);
	return ERR_OK;
}

static void disk_warm(struct file *f, int64_t at, int64_t n)
{
	disk_cache_read_range(handle_of(f)->disk, handle_of(f)->inode, at, n);
}

static void disk_boot_id(struct env *env, struct uuid *out)
{
	*out = (struct uuid){ { 1, disk_of(env)->n_power_losses } };
}

static void disk_file_id(struct env *env, const char *path, struct uuid *out)
{
	const struct name *name = names_find(&disk_of(env)->seen, path);

	*out = (struct uuid){ { 0 } };
	if (name)
		memcpy(out->b, name->inode ? &name->inode->id : &name->id, sizeof(name->id));
}

/* Its latency is the delay of its job. */
static enum err disk_probe(struct file *f)
{
	return is_dead(handle_of(f)->disk, handle_of(f)->inode->device) ? ERR_IO : ERR_OK;
}

/* Calls take no time here, and every disk counts as lightly used. */
static void disk_observe(struct env *env, int disk, int64_t now_ms, struct disk_activity *out)
{
	(void)env;
	(void)disk;
	*out = (struct disk_activity){ .bytes = now_ms };
}

const struct files_ops disk_files = {
	.open = disk_open,
	.close = disk_close,
	.writev = disk_writev,
	.read = disk_read,
	.read_cached = disk_read_cached,
	.size = disk_size,
	.truncate = disk_truncate,
	.reserve = disk_reserve,
	.writes_in_place = disk_writes_in_place,
	.sync = disk_sync,
	.lock = disk_lock,
	.sync_dir = disk_sync_dir,
	.rename = disk_rename,
	.link = disk_link,
	.unlink = disk_unlink,
	.mkdir = disk_mkdir,
	.rmdir = disk_rmdir,
	.list = disk_list,
	.space = disk_space,
	.warm = disk_warm,
	.is_warm = disk_is_warm,
	.boot_id = disk_boot_id,
	.file_id = disk_file_id,
	.probe = disk_probe,
	.observe = disk_observe,
};
