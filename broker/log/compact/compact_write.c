#include "broker/log/compact/compact_write.h"

#include "broker/log/state.h"
#include "broker/log/format/txn_index.h"

#define WRITE_BACK_BYTES (512 << 10)

static enum err write_txns(struct compact_writer *, struct compact_txns *);

void compact_write_init(struct compact_writer *w, const struct segment_home *home,
			size_t buffer_bytes)
{
	*w = (struct compact_writer){ .home = *home, .cap_made = buffer_bytes };
	w->home.more = ".cleaned";
	w->made = mem_alloc(buffer_bytes);
}

void compact_write_fini(struct compact_writer *w)
{
	segment_close(&w->segment);
	mem_free(w->indexes.tails);
	mem_free(w->made);
}

static enum err sync_names(const struct compact_writer *w)
{
	return w->home.env->files->sync_dir(w->home.env, w->home.dir);
}

/* A start that finds a .cleaned file removes .swap files: those of the last exchange must have
 * their own names by then. */
enum err compact_write_begin(struct compact_writer *w, int64_t base, int64_t index_interval_bytes)
{
	enum err e = sync_names(w);

	segment_close(&w->segment);
	segment_init(&w->segment, base, 0);
	segment_attach(&w->segment, &w->indexes, index_interval_bytes);
	w->n_pieces = 0;
	w->n_made = 0;
	w->at = 0;
	return e == ERR_OK ? segment_create(&w->home, &w->segment, FILE_KEPT) : e;
}

enum err compact_write_same(struct compact_writer *w, const struct batch *b)
{
	enum err e = compact_write_piece(w, b->at, (size_t)b->size);

	if (e == ERR_OK)
		compact_write_note(w, b);
	return e;
}

enum err compact_write_new(struct compact_writer *w, const struct batch *b, const uint8_t *header,
			   struct str body)
{
	size_t n = BATCH_HEADER_BYTES + body.n;
	uint8_t *at;
	enum err e = n > w->cap_made - w->n_made ? compact_write_flush(w) : ERR_OK;

	if (e == ERR_OK && n > w->cap_made) {
		w->cap_made = n;
		w->made = mem_grow(w->made, n); /* nothing points into it after a flush */
	}
	if (e != ERR_OK)
		return e;
	at = w->made + w->n_made;
	memcpy(at, header, BATCH_HEADER_BYTES);
	if (body.n > 0)
		memcpy(at + BATCH_HEADER_BYTES, body.at, body.n);
	w->n_made += n;
	e = compact_write_piece(w, at, n);
	if (e == ERR_OK)
		compact_write_note(w, b);
	return e;
}

enum err compact_write_piece(struct compact_writer *w, const void *at, size_t n)
{
	struct file_iov *last = w->n_pieces > 0 ? &w->piece[w->n_pieces - 1] : NULL;

	if (last && (const uint8_t *)last->at + last->n == at) {
		last->n += n;
		return ERR_OK;
	}
	w->piece[w->n_pieces++] = (struct file_iov){ at, n };
	return w->n_pieces == WRITE_PIECES ? compact_write_flush(w) : ERR_OK;
}

void compact_write_note(struct compact_writer *w, const struct batch *b)
{
	segment_note(&w->home, &w->segment, &w->indexes, b, w->segment.bytes);
	w->segment.bytes += b->size;
}

/* Left to the last sync, a whole segment would be in the device's queue before anybody else's
 * bytes, and the kernel would keep the core until it is. */
static void write_back(struct compact_writer *w, int64_t from, int64_t to)
{
	struct file *f = w->segment.file;

	from -= from % WRITE_BACK_BYTES;
	to -= to % WRITE_BACK_BYTES;
	if (to == from || !f->ops->write_back)
		return;
	env_give_way(w->home.env);
	f->ops->write_back(f, from, to - from);
	env_give_way(w->home.env);
}

enum err compact_write_flush(struct compact_writer *w)
{
	int64_t n = 0;
	enum err e;

	if (w->n_pieces == 0)
		return ERR_OK;
	for (int i = 0; i < w->n_pieces; i++)
		n += (int64_t)w->piece[i].n;
	env_give_way(w->home.env);
	e = w->segment.file->ops->writev(w->segment.file, w->piece, w->n_pieces, w->at);
	write_back(w, w->at, w->at + n);
	w->at += n;
	w->written_bytes += n;
	w->n_pieces = 0;
	w->n_made = 0;
	return e;
}

enum err compact_write_end(struct compact_writer *w, struct compact_txns *txns)
{
	enum err e = compact_write_flush(w);

	if (e == ERR_OK)
		e = segment_finish(&w->home, &w->segment, &w->indexes);
	if (e == ERR_OK)
		e = plog_sync_segment(&w->segment);
	if (e == ERR_OK && txns)
		e = write_txns(w, txns);
	segment_detach(&w->segment);
	segment_close(&w->segment);
	return e == ERR_OK ? sync_names(w) : e;
}

static enum err write_txns(struct compact_writer *w, struct compact_txns *txns)
{
	size_t n = (size_t)txns->n_kept * TXN_INDEX_ROW_BYTES;
	uint8_t *bytes = mem_alloc(n + 1);
	char path[SEGMENT_PATH_MAX];
	struct file *file;
	enum err e;

	for (int32_t i = 0; i < txns->n_kept; i++)
		txn_index_entry(&txns->kept[i], bytes + (size_t)i * TXN_INDEX_ROW_BYTES);
	segment_path(path, &w->home, w->segment.base, ".txnindex");
	e = w->home.env->files->open(w->home.env, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE,
				     &file);
	if (e == ERR_OK) {
		e = n > 0 ? file->ops->writev(file, &(struct file_iov){ bytes, n }, 1, 0) : ERR_OK;
		if (e == ERR_OK)
			e = file->ops->sync(file);
		file_put(file);
	}
	mem_free(bytes);
	return e;
}
