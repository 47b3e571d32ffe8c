/* journal.c - see journal.h. */
#include "broker/log/journal/journal.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/small_file.h"
#include "common/base/mark.h"

struct journal {
	struct file *file;
	int64_t half_bytes;
	_Atomic int64_t lap;     /* in half lap % 2 */
	_Atomic int64_t pins[2]; /* by half */
	int64_t at;              /* of the next frame, in its half */
	enum err lost;           /* of a failed write or sync, after which the file is left alone */
	int64_t frame_max;
	uint8_t *frame; /* points into `memory`, aligned for direct I/O */
	uint8_t memory[];
};

static enum err fill_with_zeros(struct journal *j)
{
	int64_t bytes = 2 * j->half_bytes;
	enum err e = ERR_OK;

	for (int64_t at = 0; at < bytes && !e; at += j->frame_max) {
		struct file_iov zeros = { j->frame, (size_t)i64_min(j->frame_max, bytes - at) };

		e = j->file->ops->writev(j->file, &zeros, 1, at);
	}
	if (!e)
		e = j->file->ops->sync(j->file);
	/* Without direct I/O this caches large pages, which a small write dirties in full. */
	if (!e && j->file->ops->evict)
		j->file->ops->evict(j->file, 0, bytes);
	return e;
}

enum err journal_create(struct env *env, const char *root, int64_t bytes, struct journal **out)
{
	int64_t half_bytes = bytes / 2 / JOURNAL_BLOCK * JOURNAL_BLOCK;
	int64_t frame_max = i64_min(half_bytes, JOURNAL_FRAME_MAX);
	struct journal *j = mem_alloc(sizeof(*j) + (size_t)frame_max + JOURNAL_BLOCK);
	char path[SMALL_PATH_MAX];
	enum err e;

	ASSERT(bytes >= JOURNAL_BYTES_MIN && bytes <= JOURNAL_BYTES_MAX);
	j->half_bytes = half_bytes;
	j->frame_max = frame_max;
	j->frame = j->memory + (JOURNAL_BLOCK - (uintptr_t)j->memory % JOURNAL_BLOCK);
	atomic_init(&j->lap, 1);
	snprintf(path, sizeof(path), "%s/" JOURNAL_FILE, root);
	e = env->files->open(env, path,
			     FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_KEPT | FILE_DIRECT,
			     &j->file);
	if (e) {
		mem_free(j);
		return e;
	}
	if ((e = fill_with_zeros(j)) || (e = env->files->sync_dir(env, root))) {
		journal_free(j);
		(void)env->files->unlink(env, path); /* if it stays, it has no entries */
		return e;
	}
	*out = j;
	return ERR_OK;
}

void journal_free(struct journal *j)
{
	if (j)
		file_put(j->file);
	mem_free(j);
}

enum err journal_remove(struct env *env, const char *root)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	snprintf(path, sizeof(path), "%s/" JOURNAL_FILE, root);
	e = env->files->unlink(env, path);
	if (e == ERR_NOT_FOUND)
		return ERR_OK;
	return e ? e : env->files->sync_dir(env, root);
}

int64_t journal_entry_max(const struct journal *j)
{
	return i64_min(JOURNAL_ENTRY_MAX, j->half_bytes / 2);
}

int64_t journal_lap(const struct journal *j)
{
	return atomic_load(&j->lap);
}

void journal_unpin(struct journal *j, int64_t lap)
{
	int64_t before = atomic_fetch_sub(&j->pins[lap % 2], 1);

	ASSERT(before > 0);
}

static int64_t measure_entry(const struct journal_write *w)
{
	return JOURNAL_ENTRY_HEAD + (int64_t)w->entry.name.n + w->entry.n;
}

/* False: this half has no space for it, and the other one is still pinned. */
static bool make_space(struct journal *j, const struct journal_write *w)
{
	int64_t next = journal_lap(j) + 1;

	if (j->at + JOURNAL_FRAME_HEAD + measure_entry(w) <= j->half_bytes)
		return true;
	if (atomic_load(&j->pins[next % 2]) > 0) {
		MARK(journal_is_full);
		return false;
	}
	MARK(journal_begins_a_lap);
	j->at = 0;
	atomic_store(&j->lap, next);
	return true;
}

/* False if the segment was truncated meanwhile, or cannot be read: its own sync will tell. */
static bool copy_entry(const struct journal_write *w, uint8_t *to)
{
	size_t n = (size_t)w->entry.n, got;

	to = journal_put_entry(to, &w->entry);
	if (w->copy) {
		memcpy(to, w->copy, n);
		return true;
	}
	return w->segment->ops->read(w->segment, to, n, w->entry.at, &got) == ERR_OK && got == n;
}

/* Takes as many entries from the list as fit. */
static enum err write_frame(struct journal *j, struct journal_write **list)
{
	int64_t lap = journal_lap(j), n = JOURNAL_FRAME_HEAD;
	int64_t space = i64_min(j->frame_max, j->half_bytes - j->at);
	struct file_iov frame = { j->frame, 0 };
	struct journal_write *w;
	enum err e;

	for (w = *list; w && n + measure_entry(w) <= space; w = w->next) {
		if (!copy_entry(w, j->frame + n))
			continue;
		n += measure_entry(w);
		w->lap = lap;
		atomic_fetch_add(&j->pins[lap % 2], 1);
	}
	ASSERT(w != *list);
	*list = w;
	frame.n = (size_t)journal_seal_frame(j->frame, n, lap);
	e = j->file->ops->writev(j->file, &frame, 1, lap % 2 * j->half_bytes + j->at);
	if (!e)
		j->at += (int64_t)frame.n;
	return e;
}

enum err journal_append(struct journal *j, struct journal_write *first)
{
	struct journal_write *rest = first;
	enum err e = j->lost;

	while (!e && rest && make_space(j, rest))
		e = write_frame(j, &rest);
	/* A full copy-on-write disk that refuses a write has lost nothing; one that refuses a sync
	 * has, and later entries would lie behind a gap. */
	if (e == ERR_IO)
		j->lost = e;
	if (!e && rest != first)
		e = j->lost = j->file->ops->sync(j->file);
	for (struct journal_write *w = first; e && w; w = w->next) {
		if (w->lap > 0)
			journal_unpin(j, w->lap);
		w->lap = 0;
	}
	return e == ERR_NOSPACE ? ERR_OK : e;
}
