/* trash_files.c - see trash_files.h. */
#include "broker/log/trash_files.h"

#include "broker/log/format/epoch_file.h"
#include "broker/log/dir_listing.h"
#include "broker/log/holes.h"
#include "broker/log/state.h"

#include <stdio.h>

#define COPY_BYTES (256 << 10)

/* Without this file, the gaps that Kafka's compaction left between segments would pass for loss. */
static enum err link_adoption(const struct plog *l, int64_t from, const char *dir)
{
	char old[SEGMENT_PATH_MAX], new[SEGMENT_PATH_MAX];
	struct env *env = l->home.env;
	int64_t adopted = 0;
	enum err e = plog_has_holes(l) ? holes_adopted(env, l->dir, &adopted) : ERR_OK;

	if (e || adopted <= from)
		return e;
	snprintf(old, sizeof(old), "%s/" HOLES_FILE, l->dir);
	snprintf(new, sizeof(new), "%s/" HOLES_FILE, dir);
	return uuid_is_zero(file_id(env, new)) ? env->files->link(env, old, new) : ERR_OK;
}

enum err trash_files_link(const struct plog *l, int64_t from, int64_t to, const char *dir)
{
	struct env *env = l->home.env;
	char old[SEGMENT_PATH_MAX], new[SEGMENT_PATH_MAX];
	struct uuid linked;
	enum err e = env->files->link ? link_adoption(l, from, dir) : ERR_UNSUPPORTED;

	for (int32_t i = plog_segment_of(l, from); !e && i < l->n && l->v[i].base < to; i++) {
		if (l->v[i].bytes == 0)
			continue;
		segment_path(old, &l->home, l->v[i].base, ".log");
		segment_path(new, &(struct segment_home){ .dir = dir }, l->v[i].base, ".log");
		linked = file_id(env, new);
		if (uuid_is_zero(linked))
			e = env->files->link(env, old, new);
		else if (!uuid_eq(linked, file_id(env, old)))
			e = ERR_EXISTS;
	}
	return e;
}

static enum err open_segment(const struct segment_home *home, int64_t base, unsigned flags,
			     struct file **out)
{
	char path[SEGMENT_PATH_MAX];

	segment_path(path, home, base, ".log");
	return home->env->files->open(home->env, path, flags, out);
}

static enum err copy_bytes(struct file *from, int64_t at, int64_t end,
			   const struct segment_home *to, int64_t base)
{
	struct file *file;
	uint8_t *buf;
	enum err e = open_segment(to, base, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file);

	if (e)
		return e;
	buf = mem_alloc(COPY_BYTES);
	for (int64_t done = 0; !e && at + done < end; done += COPY_BYTES) {
		size_t n = (size_t)i64_min(COPY_BYTES, end - at - done), got;

		if (!(e = from->ops->read(from, buf, n, at + done, &got)))
			e = got < n ? ERR_CORRUPT
				    : file->ops->writev(file, &(struct file_iov){ buf, n }, 1,
							done);
	}
	mem_free(buf);
	file_put(file);
	return e;
}

/* The copy is named after c->next even where compaction has removed that offset: a segment must
 * begin where the one before it ends (holes.c). */
static enum err copy_segment(const struct segment_home *from, int64_t base, int64_t bytes,
			     const char *to_dir, struct trash_cursor *c, int64_t end)
{
	int64_t first = -1, last = 0, new_base = c->next;
	enum log_walk_state state;
	struct file *file;
	struct log_walk hop;
	enum err e = open_segment(from, base, FILE_READ, &file);

	if (e)
		return e;
	log_walk_init(&hop, file, 0, bytes, base);
	while ((state = log_walk_next(&hop)) == LOG_WALK_BATCH && hop.batch.base_offset < end) {
		if (batch_last_offset(&hop.batch) < c->next)
			continue;
		first = first < 0 ? hop.at : first;
		last = hop.next;
		new_base = i64_min(new_base, hop.batch.base_offset);
		c->next = batch_last_offset(&hop.batch) + 1;
	}
	c->checked = i64_max(c->checked, i64_max(c->next, state == LOG_WALK_BATCH ? end : 0));
	if (state == LOG_WALK_FAILED)
		e = hop.err;
	else if (first >= 0)
		e = copy_bytes(file, first, last,
			       &(struct segment_home){ .env = from->env, .dir = to_dir }, new_base);
	file_put(file);
	return e;
}

enum err trash_files_keep_tail(const struct plog *l, int64_t from, const char *dir)
{
	int32_t i = plog_segment_of(l, from);
	struct trash_cursor c = { from, from, INT64_MAX };
	enum err e = copy_segment(&l->home, l->v[i].base, l->v[i].bytes, dir, &c, l->end);

	return e || i + 1 == l->n ? e : trash_files_link(l, l->v[i + 1].base, l->end, dir);
}

/* Compaction leaves holes only within segments (holes.c), so a gap before `offset` is a loss. */
static void check_reach(struct trash_cursor *c, int64_t adopted, int64_t offset)
{
	if (c->checked < offset && holes_is_whole(adopted, c->checked, offset))
		c->damaged_from = i64_min(c->damaged_from, c->checked);
	c->checked = i64_max(c->checked, offset);
}

enum err trash_files_copy(struct env *env, const char *from_dir, const char *to_dir,
			  struct trash_cursor *c, int64_t end)
{
	struct segment_home from = { .env = env, .dir = from_dir };
	struct plog_names names = { 0 };
	int64_t adopted;
	enum err e = holes_adopted(env, from_dir, &adopted);

	e = e ? e : plog_names_read(env, from_dir, &names);
	for (int32_t i = 0; !e && i < names.n; i++) {
		if (!found_is(&names.v[i], ".log"))
			continue;
		check_reach(c, adopted, i64_min(names.v[i].base, end));
		e = copy_segment(&from, names.v[i].base, names.v[i].bytes, to_dir, c, end);
	}
	check_reach(c, adopted, end);
	plog_names_free(&names);
	return e;
}

static enum err measure_end(const struct segment_home *home, const struct found *segment,
			    struct trash_extent *out)
{
	enum log_walk_state state;
	struct file *file;
	struct log_walk hop;
	enum err e = open_segment(home, segment->base, FILE_READ, &file);

	if (e)
		return e;
	log_walk_init(&hop, file, 0, segment->bytes, segment->base);
	while ((state = log_walk_next(&hop)) == LOG_WALK_BATCH) {
		out->last_epoch = i32_max(0, hop.batch.leader_epoch);
		out->leader_epoch = i32_max(out->leader_epoch, out->last_epoch);
	}
	out->end = hop.next_offset;
	file_put(file);
	return state == LOG_WALK_FAILED ? hop.err : ERR_OK;
}

enum err trash_files_measure(struct env *env, const char *dir, struct trash_extent *out)
{
	const struct found *last = NULL;
	struct plog_names names = { 0 };
	struct epoch_entry *epochs = NULL;
	int32_t n_epochs = 0;
	enum err e = plog_names_read(env, dir, &names);

	*out = (struct trash_extent){ .last_epoch = -1, .has_holes = names.has_holes };
	for (int32_t i = 0; !e && i < names.n; i++) {
		if (!found_is(&names.v[i], ".log"))
			continue;
		if (!last)
			out->start = names.v[i].base;
		if (!last || names.v[i].bytes > 0)
			last = &names.v[i];
	}
	if (last)
		e = measure_end(&(struct segment_home){ .env = env, .dir = dir }, last, out);
	if (!e && !epoch_file_read(env, dir, &epochs, &n_epochs) && n_epochs > 0)
		out->leader_epoch = i32_max(out->leader_epoch, epochs[n_epochs - 1].epoch);
	mem_free(epochs);
	plog_names_free(&names);
	return e;
}
