/* journal.c - see journal.h. */
#include "broker/log/journal/journal.h"

#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/format/run_marker.h"
#include "common/base/mark.h"

#define SIZE_TEXT_MAX 64

struct journal {
	struct file *file, *size_file;
	int64_t half_bytes;
	bool writes_in_place;
	_Atomic int64_t used;    /* the end of the last frame, counted over all laps */
	_Atomic int64_t pins[2]; /* by half; a lap is in half lap % 2 */
	_Atomic int64_t ends[2]; /* by half: like `used`, but of the frames that are written */
	_Atomic bool has_hole;   /* a full disk has refused a frame */
	_Atomic enum err lost;   /* of a failed write or sync, after which the file is left alone */
};

static enum err fill_with_zeros(struct journal *j)
{
	uint8_t *zeros = mem_alloc(JOURNAL_FRAME_MAX);
	int64_t bytes = 2 * j->half_bytes;
	enum err e = ERR_OK;

	for (int64_t at = 0; at < bytes && !e; at += JOURNAL_FRAME_MAX) {
		struct file_iov piece = { zeros, (size_t)i64_min(JOURNAL_FRAME_MAX, bytes - at) };

		e = j->file->ops->writev(j->file, &piece, 1, at);
	}
	mem_free(zeros);
	if (!e)
		e = j->file->ops->sync(j->file);
	/* This has cached large pages, which a small write dirties in full. */
	if (!e && j->file->ops->evict)
		j->file->ops->evict(j->file, 0, bytes);
	return e;
}

/* Not synced: after a power failure a broker does not claim to have all its records anyway. */
static enum err record_ends(struct journal *j, const int64_t ends[2])
{
	char text[SIZE_TEXT_MAX];
	int n = snprintf(text, sizeof(text), "%lld %019lld %019lld", 2 * (long long)j->half_bytes,
			 (long long)ends[0], (long long)ends[1]);

	return j->size_file->ops->writev(j->size_file, &(struct file_iov){ text, (size_t)n }, 1, 0);
}

static enum err create_size_file(struct journal *j, struct env *env, const char *root)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	snprintf(path, sizeof(path), "%s/" JOURNAL_SIZE_FILE, root);
	e = env->files->open(env, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_KEPT,
			     &j->size_file);
	return e ? e : record_ends(j, (int64_t[]){ 0, 0 });
}

/* 0: there is none, or its write was interrupted. */
static int64_t take_number(struct str *rest)
{
	struct str word;
	int64_t number;

	return !str_cut(rest, ' ', &word) || parse_i64(word, &number) ? 0 : number;
}

/* A power failure may tear any frame that was being overwritten, so the frames are checked only
 * while the run marker says that the directory is complete. */
enum err journal_check(struct env *env, const char *root, const char **damage)
{
	int64_t expected, ends[2];
	struct run_marker run;
	struct str rest;
	char *bytes;
	size_t n;
	enum err e = small_file_read(env, root, JOURNAL_SIZE_FILE, SIZE_TEXT_MAX, &bytes, &n);

	*damage = NULL;
	if (e)
		return e == ERR_NOT_FOUND || e == ERR_LIMIT ? ERR_OK : e;
	rest = (struct str){ bytes, n };
	expected = take_number(&rest);
	ends[0] = take_number(&rest);
	ends[1] = take_number(&rest);
	mem_free(bytes);
	if (expected <= 0 || (e = run_marker_read(env, root, &run)))
		return e;
	e = small_file_read(env, root, JOURNAL_FILE, JOURNAL_BYTES_MAX, &bytes, &n);
	if (e && e != ERR_NOT_FOUND)
		return e == ERR_LIMIT ? ERR_OK : e; /* the replay reports that */
	if (e || (int64_t)n < expected)
		*damage = "missing or truncated";
	else if (run.broker_epoch >= 0 && !journal_has_frames((uint8_t *)bytes, expected, ends))
		*damage = "damaged";
	mem_free(bytes);
	return *damage ? ERR_CORRUPT : ERR_OK;
}

enum err journal_create(struct env *env, const char *root, int64_t bytes, struct journal **out)
{
	struct journal *j = mem_alloc(sizeof(*j));
	char path[SMALL_PATH_MAX];
	enum err e;

	ASSERT(bytes >= JOURNAL_BYTES_MIN && bytes <= JOURNAL_BYTES_MAX);
	j->half_bytes = bytes / 2 / JOURNAL_BLOCK * JOURNAL_BLOCK;
	snprintf(path, sizeof(path), "%s/" JOURNAL_FILE, root);
	e = env->files->open(env, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_KEPT,
			     &j->file);
	if (e) {
		mem_free(j);
		return e;
	}
	if ((e = fill_with_zeros(j)) || (e = env->files->sync_dir(env, root)) ||
	    (e = create_size_file(j, env, root))) {
		journal_free(j);
		(void)!journal_remove(env, root); /* if it stays, it has no entries */
		return e;
	}
	j->writes_in_place = j->file->ops->writes_in_place(j->file);
	*out = j;
	return ERR_OK;
}

void journal_free(struct journal *j)
{
	if (!j)
		return;
	file_put(j->file);
	file_put(j->size_file);
	mem_free(j);
}

static enum err remove_durably(struct env *env, const char *root, const char *name)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	snprintf(path, sizeof(path), "%s/%s", root, name);
	e = env->files->unlink(env, path);
	if (e == ERR_NOT_FOUND)
		return ERR_OK;
	return e ? e : env->files->sync_dir(env, root);
}

enum err journal_remove(struct env *env, const char *root)
{
	enum err e = remove_durably(env, root, JOURNAL_SIZE_FILE);

	return e ? e : remove_durably(env, root, JOURNAL_FILE);
}

int64_t journal_entry_max(const struct journal *j)
{
	return i64_min(JOURNAL_ENTRY_MAX, j->half_bytes / 2);
}

bool journal_writes_in_place(const struct journal *j)
{
	return j->writes_in_place;
}

/* Laps count from 1, and a lap that is just full is still the current one. */
static int64_t find_lap(const struct journal *j, int64_t used)
{
	return 1 + i64_max(used - 1, 0) / j->half_bytes;
}

int64_t journal_lap(const struct journal *j)
{
	return find_lap(j, atomic_load(&j->used));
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

/* Returns the lap of a new frame, pinned once, and its position in the file.  0: this half has no
 * space for it, and the other one is still pinned.  The pin comes before the claim, so that a
 * thread that sees the claim also sees the pin.  A retry means that another thread has advanced. */
static int64_t claim_space(struct journal *j, int64_t bytes, int64_t *at)
{
	for (int64_t used = atomic_load(&j->used);;) {
		int64_t lap = find_lap(j, used), from = used;

		if (used + bytes > lap * j->half_bytes) {
			from = lap++ * j->half_bytes;
			if (atomic_load(&j->pins[lap % 2]) > 0) {
				MARK(journal_is_full);
				return 0;
			}
			MARK(journal_begins_a_lap);
		}
		atomic_fetch_add(&j->pins[lap % 2], 1);
		if (atomic_compare_exchange_strong(&j->used, &used, from + bytes)) {
			*at = lap % 2 * j->half_bytes + from % j->half_bytes;
			return lap;
		}
		journal_unpin(j, lap);
	}
}

/* False if the segment cannot be read: its own sync will tell. */
static bool copy_entry(const struct journal_write *w, uint8_t *to)
{
	size_t n = (size_t)w->entry.n, got;

	to = journal_put_entry(to, &w->entry);
	return w->segment->ops->read(w->segment, to, n, w->entry.at, &got) == ERR_OK && got == n;
}

static void note_frame_end(struct journal *j, int64_t lap, int64_t at, int64_t n)
{
	int64_t end = (lap - 1) * j->half_bytes + at % j->half_bytes + n;
	int64_t known = atomic_load(&j->ends[lap % 2]);

	while (known < end && !atomic_compare_exchange_weak(&j->ends[lap % 2], &known, end))
		;
}

/* The entries from `first` to before `end`, which take `bytes` with the frame's head. */
static void write_frame(struct journal *j, struct journal_write *first, struct journal_write *end,
			int64_t bytes)
{
	int64_t at = 0, n = JOURNAL_FRAME_HEAD, lap = claim_space(j, journal_pad_frame(bytes), &at);
	uint8_t *frame;
	enum err e;

	if (lap == 0)
		return;
	frame = mem_grow(NULL, (size_t)journal_pad_frame(bytes));
	for (struct journal_write *w = first; w != end; w = w->next) {
		if (!copy_entry(w, frame + n))
			continue;
		n += measure_entry(w);
		w->lap = lap;
	}
	n = journal_seal_frame(frame, n, lap);
	e = j->file->ops->writev(j->file, &(struct file_iov){ frame, (size_t)n }, 1, at);
	if (e == ERR_IO) /* a full copy-on-write disk that refuses a write has lost nothing */
		atomic_store(&j->lost, e);
	if (e)
		atomic_store(&j->has_hole, true);
	else
		note_frame_end(j, lap, at, n);
	for (struct journal_write *w = first; w != end; w = w->next) {
		w->lap = e ? 0 : w->lap;
		atomic_fetch_add(&j->pins[lap % 2], w->lap > 0);
	}
	journal_unpin(j, lap);
	mem_free(frame);
}

void journal_append(struct journal *j, struct journal_write *first)
{
	int64_t frame_max = i64_min(j->half_bytes, JOURNAL_FRAME_MAX);

	for (struct journal_write *end = first; first && !atomic_load(&j->lost); first = end) {
		int64_t bytes = JOURNAL_FRAME_HEAD;

		for (; end && bytes + measure_entry(end) <= frame_max; end = end->next)
			bytes += measure_entry(end);
		ASSERT(end != first);
		write_frame(j, first, end, bytes);
	}
}

/* A refused sync has lost pages, and later entries would lie behind a gap. */
enum err journal_sync(struct journal *j, struct journal_write *first)
{
	int64_t ends[2] = { atomic_load(&j->ends[0]), atomic_load(&j->ends[1]) };
	struct journal_write *written = first;
	enum err e = atomic_load(&j->lost);

	while (written && written->lap == 0)
		written = written->next;
	if (!e && written && (e = j->file->ops->sync(j->file)))
		atomic_store(&j->lost, e);
	/* Only a copy-on-write disk refuses these writes, and no appends are buffered there. */
	if (!e && written && !atomic_load(&j->has_hole) && record_ends(j, ends) == ERR_IO) {
		e = ERR_IO;
		atomic_store(&j->lost, e);
	}
	for (struct journal_write *w = first; e && w; w = w->next) {
		if (w->lap > 0)
			journal_unpin(j, w->lap);
		w->lap = 0;
	}
	return e == ERR_NOSPACE ? ERR_OK : e;
}
