/* mlog_write.c - the file of a snapshot is written. */
#include "common/base/text.h"
#include "controller/server/mlog/mlog_disk.h"

struct snapshot_writer {
	struct file *file;
	int64_t offset, epoch, at, n;
	uint8_t *chunk;
	size_t used, cap;
	bool is_tiered;
	enum err e;
};

static void flush_chunk(struct snapshot_writer *w)
{
	struct file_iov iov = { w->chunk, w->used };

	if (w->e == ERR_OK && w->used > 0)
		w->e = w->file->ops->writev(w->file, &iov, 1, w->at);
	w->at += (int64_t)w->used;
	w->used = 0;
}

/* Gathers a quarter of a megabyte per write. */
static void write_entry(struct snapshot_writer *w, const Weir__MetadataRecord *m, int64_t durable)
{
	size_t size = m != NULL ? weir__metadata_record__get_packed_size(m) : 0,
	       need = MLOG_ENTRY + size;
	struct mlog_head h = { (uint32_t)size, w->offset, w->epoch, durable, 0 };

	if (w->used + need > w->cap) {
		flush_chunk(w);
		w->cap = size_max(w->cap, size_max(need, 256 << 10));
		w->chunk = mem_grow(w->chunk, w->cap);
	}
	if (m != NULL)
		(void)weir__metadata_record__pack(m, w->chunk + w->used + MLOG_ENTRY);
	mlog_put_entry(w->chunk + w->used, &h);
	w->used += need;
}

static void write_record(void *arg, const Weir__MetadataRecord *m)
{
	struct snapshot_writer *w = arg;

	write_entry(w, m, 0);
	w->n++;
	if (m->body_case == WEIR__METADATA_RECORD__BODY_REMOTE_LOG)
		w->is_tiered |= m->remote_log->is_open || m->remote_log->n_garbage_ids > 0;
}

/* Written beside, synced, renamed, directory synced: there is never half a snapshot
 * by that name. */
enum err mlog_write_snapshot(struct env *env, const char *dir, int64_t offset, int64_t epoch,
			     mlog_dump *dump, void *state)
{
	struct snapshot_writer w = { .offset = offset, .epoch = epoch };
	char path[4096], tmp[4096];
	struct text t;

	mlog_path(dir, MLOG_SNAPSHOT, offset, path, sizeof(path));
	text_init(&t, tmp, sizeof(tmp));
	text_printf(&t, "%s.tmp", path);
	w.e = env->files->open(env, tmp,
			       FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_SECRET,
			       &w.file);
	if (w.e != ERR_OK)
		return w.e;
	w.cap = 256 << 10;
	w.chunk = mem_alloc(w.cap);
	mlog_put_header(w.chunk, MLOG_SNAPSHOT, offset);
	w.used = MLOG_HEADER;
	dump(state, write_record, &w);
	write_entry(&w, NULL, w.n);
	flush_chunk(&w);
	if (w.is_tiered) {
		mlog_put_tiered_header(w.chunk, offset);
		w.at = 0;
		w.used = MLOG_HEADER;
		flush_chunk(&w);
	}
	if (w.e == ERR_OK)
		w.e = w.file->ops->sync(w.file);
	file_put(w.file);
	mem_free(w.chunk);
	if (w.e == ERR_OK)
		w.e = env->files->rename(env, tmp, path);
	if (w.e == ERR_OK)
		return env->files->sync_dir(env, dir);
	(void)env->files->unlink(env, tmp); /* on a full disk, the log needs its space */
	return w.e;
}
