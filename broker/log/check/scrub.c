/* scrub.c - the check; what follows when something is wrong: repair.c. */
#include "broker/log/check/scrub_priv.h"

#include "broker/log/holes.h"
#include "broker/log/format/txn_index.h"

static const char *const suffixes[SEGMENT_FILES] = { ".log", ".index", ".timeindex" };

static bool read_part(void *arg, enum segment_file, int64_t at, void *to, size_t n);
static void take_problem(void *arg, enum segment_file, int64_t at, const char *what);
static bool is_of_epoch(void *arg, int64_t offset, int32_t epoch);
static enum err begin_check(struct scrub_round *);
static void check_some(struct scrub_round *, int64_t bytes);
static enum err check_txns(struct scrub_round *);

/* On the device and committed: only such a segment can be replaced. */
static bool is_settled(const struct plog *l, int32_t i, const struct scrub_order *o)
{
	return !l->v[i].dirty && plog_segment_end(l, i) <= o->bound;
}

static int32_t segment_for(const struct plog *l, const struct scrub_order *o)
{
	int32_t i = plog_segment_of(l, o->from);

	while (i < l->n - 1 && plog_segment_end(l, i) <= o->from)
		i++;
	if (l->failed || o->from >= l->end || (i == l->n - 1 && l->v[i].bytes == 0) ||
	    (o->from >= o->required_to && !is_settled(l, i, o)))
		return -1;
	return i;
}

/* Those whose markers lie in the segment. */
static void keep_aborted(struct scrub_round *r)
{
	int32_t n = 0;

	for (int32_t i = 0; i < r->order.n_aborted; i++) {
		const struct aborted_txn *t = &r->order.aborted[i];

		if (t->last_offset >= r->is.base && t->last_offset < r->is.end)
			r->order.aborted[n++] = *t;
	}
	r->order.n_aborted = n;
}

struct scrub *scrub_new(struct plog *l, struct env *env, const struct scrub_order *o)
{
	int32_t i = segment_for(l, o);
	size_t n_dir = strlen(l->dir) + 1;
	struct scrub_round *r;

	if (i < 0) {
		mem_free(o->epochs);
		mem_free(o->aborted);
		return NULL;
	}
	r = mem_alloc(sizeof(*r) + n_dir);
	memcpy(r->dir, l->dir, n_dir);
	r->order = *o;
	r->env = env;
	r->home = (struct segment_home){ .env = env, .dir = r->dir };
	r->is.base = l->v[i].base;
	r->is.end = plog_segment_end(l, i);
	r->is.is_active = i == l->n - 1 || !is_settled(l, i, o);
	/* The check opens the file itself, so it does not see buffered appends. */
	r->bytes =
		l->v[i].file ? file_count_written(l->v[i].file, 0, l->v[i].bytes) : l->v[i].bytes;
	r->is_dense = !plog_has_holes(l);
	r->interval_bytes = l->config.index_interval_bytes;
	r->exchange = (struct plog_exchange){ .env = env,
					      .dir = r->dir,
					      .base = r->is.base,
					      .end = r->is.end,
					      .old_bytes = r->bytes,
					      .generation = l->generation,
					      .is_void = l->home.has_swap &&
							 l->home.swap_base == r->is.base,
					      .n = 1,
					      .old = { r->is.base } };
	keep_aborted(r);
	return &r->is;
}

void scrub_free(struct scrub *s)
{
	struct scrub_round *r = CONTAINER_OF(s, struct scrub_round, is);

	scrub_close_files(r);
	if (r->window)
		compact_write_fini(&r->out);
	mem_free(r->window);
	mem_free(r->order.epochs);
	mem_free(r->order.aborted);
	mem_free(r);
}

void scrub_close_files(struct scrub_round *r)
{
	segment_check_fini(&r->check);
	for (int i = 0; i < SEGMENT_FILES; i++) {
		file_put(r->file[i]);
		r->file[i] = NULL;
	}
}

bool scrub_is_current(struct scrub *s, const struct plog *l)
{
	const struct plog_exchange *x = scrub_exchange(s);

	return s->is_active && l->v[l->n - 1].base == s->base ? l->generation == x->generation
							      : plog_exchange_fits(l, x);
}

struct plog_exchange *scrub_exchange(struct scrub *s)
{
	return &CONTAINER_OF(s, struct scrub_round, is)->exchange;
}

void scrub_fail(struct scrub_round *r, enum err e)
{
	if (e == ERR_OK)
		return;
	/* Retention, compaction or a truncation took the segment away. */
	r->is.err = e == ERR_NOT_FOUND ? ERR_INVALID : e;
	r->is.state = SCRUB_FAILED;
}

void scrub_work(struct scrub *s, int64_t bytes)
{
	struct scrub_round *r = CONTAINER_OF(s, struct scrub_round, is);

	ASSERT(s->state == SCRUB_ON || s->state == SCRUB_ROTTEN);
	if (s->state == SCRUB_ROTTEN || r->window) {
		s->state = SCRUB_ON;
		mend_some(r, bytes);
		return;
	}
	if (!r->file[SEGMENT_LOG])
		scrub_fail(r, begin_check(r));
	if (s->state == SCRUB_ON)
		check_some(r, bytes);
}

/* ---- the check ------------------------------------------------------------------------------- */

/* A missing index is made at the next start.  The active segment's files are still growing. */
static enum err begin_check(struct scrub_round *r)
{
	int64_t adopted = 0;
	enum err e = r->is_dense ? ERR_OK : holes_adopted(r->env, r->dir, &adopted);

	r->is_whole =
		r->is_dense || (!r->is.is_active && holes_is_whole(adopted, r->is.base, r->is.end));
	r->source = (struct segment_source){ .arg = r,
					     .base_offset = r->is.base,
					     .size = { -1, -1, -1 },
					     .end_offset = r->is.end,
					     .is_whole = r->is_whole,
					     .is_dense = r->is_dense,
					     .is_of_epoch = is_of_epoch,
					     .read = read_part,
					     .problem = take_problem };
	for (int i = 0; i < (r->is.is_active ? 1 : SEGMENT_FILES) && !e; i++) {
		char path[SEGMENT_PATH_MAX];

		segment_path(path, &r->home, r->is.base, suffixes[i]);
		e = r->env->files->open(r->env, path, FILE_READ, &r->file[i]);
		if (e == ERR_NOT_FOUND && i != SEGMENT_LOG)
			e = ERR_OK;
		else if (e == ERR_OK)
			e = r->file[i]->ops->size(r->file[i], &r->source.size[i]);
	}
	if (e == ERR_OK && (r->source.size[SEGMENT_LOG] < r->bytes ||
			    (r->source.size[SEGMENT_LOG] > r->bytes && !r->is.is_active)))
		take_problem(r, SEGMENT_LOG, 0, "its file has the wrong size");
	if (e == ERR_OK)
		r->bytes = r->source.size[SEGMENT_LOG] =
			i64_min(r->source.size[SEGMENT_LOG], r->bytes);
	segment_check_begin(&r->check, &r->source, &r->facts);
	return e;
}

static bool read_part(void *arg, enum segment_file file, int64_t at, void *to, size_t n)
{
	struct scrub_round *r = arg;
	size_t got;

	r->read_err = r->file[file]->ops->read(r->file[file], to, n, at, &got);
	if (file == SEGMENT_LOG)
		r->is.read_bytes += (int64_t)got;
	return r->read_err == ERR_OK && got == n;
}

/* The first one is told; what lies behind it may only follow from it. */
static void take_problem(void *arg, enum segment_file file, int64_t at, const char *what)
{
	struct scrub_round *r = arg;

	(void)at;
	if (!r->is.what)
		r->is.what = file == SEGMENT_LOG     ? what
			     : file == SEGMENT_INDEX ? "an entry of the .index is wrong"
						     : "an entry of the .timeindex is wrong";
	r->is_log_rotten |= file == SEGMENT_LOG;
	r->are_indexes_rotten |= file != SEGMENT_LOG && !r->is_log_rotten;
}

/* -1: a log of long ago. */
static bool is_of_epoch(void *arg, int64_t offset, int32_t epoch)
{
	return epoch == -1 || scrub_epoch_of(arg, offset, epoch) == epoch;
}

int32_t scrub_epoch_of(const struct scrub_round *r, int64_t offset, int32_t otherwise)
{
	return leader_epoch_find(r->order.epochs, r->order.n_epochs, offset, otherwise);
}

static void check_some(struct scrub_round *r, int64_t bytes)
{
	enum err e;

	if (segment_check_some(&r->check, bytes))
		return;
	/* What cannot be read may still be mended. */
	e = r->read_err && r->read_err != ERR_IO ? r->read_err : ERR_OK;
	if (!e && !r->is.is_active)
		e = check_txns(r);
	scrub_close_files(r);
	if (e != ERR_OK) {
		scrub_fail(r, e);
	} else if (r->is.what) {
		r->is.state = SCRUB_ROTTEN;
		r->is.from = r->is.to = r->is.end;
		if (!r->is.is_active)
			mend_begin(r);
	} else {
		r->is.state = SCRUB_SOUND;
	}
}

/* After a compaction transactions may be known here whose markers are gone from the file. */
static bool are_known(const struct scrub_round *r, const uint8_t *bytes, size_t n)
{
	int32_t rows = (int32_t)(n / TXN_INDEX_ROW_BYTES), k = 0;

	if (n % TXN_INDEX_ROW_BYTES != 0 || (r->is_dense && rows != r->order.n_aborted))
		return false;
	for (int32_t i = 0; i < rows; i++, k++) {
		uint8_t want[TXN_INDEX_ROW_BYTES];

		for (;; k++) {
			if (k == r->order.n_aborted)
				return false;
			txn_index_entry(&r->order.aborted[k], want);
			if (memcmp(want, bytes + (size_t)i * TXN_INDEX_ROW_BYTES, sizeof(want)) ==
			    0)
				break;
		}
	}
	return true;
}

static enum err check_txns(struct scrub_round *r)
{
	char path[SEGMENT_PATH_MAX];
	struct file *file;
	int64_t size = 0;
	size_t got = 0;
	uint8_t *bytes;
	enum err e;

	segment_path(path, &r->home, r->is.base, ".txnindex");
	e = r->env->files->open(r->env, path, FILE_READ, &file);
	if (e == ERR_NOT_FOUND && !(r->is_dense && r->order.n_aborted > 0))
		return ERR_OK;
	if (e == ERR_NOT_FOUND) {
		r->is.what = r->is.what ? r->is.what : "its .txnindex is gone";
		r->are_indexes_rotten = true;
		return ERR_OK;
	}
	if (e != ERR_OK)
		return e;
	e = file->ops->size(file, &size);
	bytes = mem_alloc((size_t)size + 1);
	if (e == ERR_OK)
		e = file->ops->read(file, bytes, (size_t)size, 0, &got);
	if (e == ERR_OK && !are_known(r, bytes, got)) {
		r->is.what = r->is.what ? r->is.what : "an entry of the .txnindex is wrong";
		r->are_indexes_rotten = true;
	}
	mem_free(bytes);
	file_put(file);
	return e;
}
