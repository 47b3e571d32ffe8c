/* txn_index.c - aborted transactions on disk; the format is in txn_index.h. */
#include "broker/log/format/txn_index.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/log/format/small_file.h"
#include "common/base/endian.h"
#include "common/base/log.h"

#define FILE_MAX ((size_t)1 << 30)
#define NAME_MAX_N 48
#define SUFFIX ".txnindex"

static enum err read_one(struct env *, const char *dir, const char *name, struct aborted_txn **v,
			 int32_t *n);
static enum err write_one(struct env *, const char *dir, const struct txn_index_row *, int32_t n,
			  bool *was_current);
static void name_of(char out[NAME_MAX_N], int64_t base);

enum err txn_index_write(struct env *env, const char *dir, const struct txn_index_row *v, int32_t n)
{
	bool was_current = false;

	for (int32_t i = 0, end; i < n; i = end) {
		enum err e;

		for (end = i + 1; end < n && v[end].segment == v[i].segment;)
			end++;
		if ((e = write_one(env, dir, v + i, end - i, &was_current)))
			return e;
	}
	/* A killed process may not have synced the name of a file that is left as it is. */
	return was_current ? env->files->sync_dir(env, dir) : ERR_OK;
}

static enum err write_one(struct env *env, const char *dir, const struct txn_index_row *v,
			  int32_t n, bool *was_current)
{
	size_t size = (size_t)n * TXN_INDEX_ROW_BYTES;
	uint8_t *at = mem_alloc(size), *to = at;
	char name[NAME_MAX_N];
	enum err e;

	for (int32_t i = 0; i < n; i++, to += TXN_INDEX_ROW_BYTES)
		txn_index_entry(&v[i].txn, to);
	name_of(name, v->segment);
	*was_current = small_file_has_content(env, dir, name, at, size);
	e = *was_current ? ERR_OK : small_file_write(env, dir, name, at, size);
	mem_free(at);
	return e;
}

void txn_index_entry(const struct aborted_txn *t, uint8_t out[TXN_INDEX_ROW_BYTES])
{
	store_be16(out, 0);
	store_be64(out + 2, (uint64_t)t->producer_id);
	store_be64(out + 10, (uint64_t)t->first_offset);
	store_be64(out + 18, (uint64_t)t->last_offset);
	store_be64(out + 26, (uint64_t)t->last_stable);
}

static int compare_markers(const void *a, const void *b)
{
	const struct aborted_txn *x = a, *y = b;

	return (x->last_offset > y->last_offset) - (x->last_offset < y->last_offset);
}

/* A kill during an exchange of segments (segment_swap.h) may leave rows only in a .swap file. */
enum err txn_index_read(struct env *env, const char *dir, const struct plog_names *names,
			struct aborted_txn **v, int32_t *n)
{
	enum err e = ERR_OK, worst = ERR_OK;
	bool has_swap = false;

	*v = NULL;
	*n = 0;
	for (int32_t i = 0; !e && i < names->n; i++) {
		const struct found *f = &names->v[i];
		bool is_swap = found_is(f, SUFFIX ".swap");
		char name[NAME_MAX_N];

		if (!is_swap && !found_is(f, SUFFIX))
			continue;
		has_swap |= is_swap;
		snprintf(name, sizeof(name), "%020lld%s", (long long)f->base, f->suffix);
		e = read_one(env, dir, name, v, n);
		if (e != ERR_CORRUPT)
			continue;
		log_warn("log", "an index of aborted transactions is damaged", F_Z("dir", dir),
			 F_I64("segment", f->base));
		worst = e;
		e = ERR_OK;
	}
	if (has_swap && *n > 0)
		qsort(*v, (size_t)*n, sizeof(**v), compare_markers);
	return e ? e : worst;
}

static enum err read_one(struct env *env, const char *dir, const char *name, struct aborted_txn **v,
			 int32_t *n)
{
	struct aborted_txn *rows;
	char *at;
	int32_t more;
	size_t size;
	enum err e;

	if ((e = small_file_read(env, dir, name, FILE_MAX, &at, &size)))
		return e == ERR_NOT_FOUND ? ERR_OK : e;
	e = txn_index_decode((const uint8_t *)at, size, &rows, &more);
	mem_free(at);
	if (e || more == 0) {
		mem_free(rows);
		return e;
	}
	*v = mem_grow(*v, (size_t)(*n + more) * sizeof(**v));
	memcpy(*v + *n, rows, (size_t)more * sizeof(*rows));
	*n += more;
	mem_free(rows);
	return ERR_OK;
}

enum err txn_index_decode(const uint8_t *at, size_t size, struct aborted_txn **v, int32_t *n)
{
	int64_t before = -1;

	*v = NULL;
	*n = 0;
	if (size % TXN_INDEX_ROW_BYTES != 0)
		return ERR_CORRUPT;
	*v = mem_alloc(size / TXN_INDEX_ROW_BYTES * sizeof(**v) + 1);
	for (; size > 0; size -= TXN_INDEX_ROW_BYTES, at += TXN_INDEX_ROW_BYTES) {
		struct aborted_txn t = { .producer_id = (int64_t)load_be64(at + 2),
					 .first_offset = (int64_t)load_be64(at + 10),
					 .last_offset = (int64_t)load_be64(at + 18),
					 .last_stable = (int64_t)load_be64(at + 26) };
		if (load_be16(at) != 0 || t.first_offset < 0 || t.last_offset < t.first_offset ||
		    t.last_offset <= before)
			return ERR_CORRUPT;
		before = t.last_offset;
		(*v)[(*n)++] = t;
	}
	return ERR_OK;
}

/* A damaged file stays as it is: a start notices it, and replays all markers. */
static enum err truncate_one(struct env *env, const char *dir, int64_t base, int64_t end)
{
	struct aborted_txn *rows;
	char name[NAME_MAX_N], *at;
	int32_t n, n_kept;
	size_t size;
	enum err e;

	name_of(name, base);
	if ((e = small_file_read(env, dir, name, FILE_MAX, &at, &size)))
		return e == ERR_NOT_FOUND ? ERR_OK : e;
	n_kept = txn_index_decode((const uint8_t *)at, size, &rows, &n)
			 ? n
			 : aborted_txn_from(rows, n, end);
	if (n_kept > 0 && n_kept < n)
		e = small_file_write(env, dir, name, at, (size_t)n_kept * TXN_INDEX_ROW_BYTES);
	else if (n_kept < n && !(e = small_file_remove(env, dir, name)))
		e = env->files->sync_dir(env, dir);
	mem_free(rows);
	mem_free(at);
	return e;
}

enum err txn_index_truncate(struct env *env, const char *dir, const struct plog_names *names,
			    int64_t from_segment, int64_t end)
{
	enum err e = ERR_OK;

	for (int32_t i = names->n - 1; !e && i >= 0 && names->v[i].base >= from_segment; i--)
		if (found_is(&names->v[i], SUFFIX))
			e = truncate_one(env, dir, names->v[i].base, end);
	return e;
}

enum err txn_index_remove(struct env *env, const char *dir, int64_t segment)
{
	char name[NAME_MAX_N];
	enum err e;

	name_of(name, segment);
	e = small_file_remove(env, dir, name);
	return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static void name_of(char out[NAME_MAX_N], int64_t base)
{
	snprintf(out, NAME_MAX_N, "%020lld" SUFFIX, (long long)base);
}
