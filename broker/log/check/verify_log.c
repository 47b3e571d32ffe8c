/* verify_log.c - a partition's files, one after the other. */
#include "broker/log/check/verify.h"

#include <stdio.h>

#include "broker/log/format/epoch_file.h"
#include "broker/log/holes.h"
#include "broker/log/format/partition_meta.h"
#include "broker/log/format/producer_file.h"
#include "broker/log/segment.h"
#include "broker/log/format/txn_index.h"
#include "broker/log/txn_checksums.h"
#include "common/wire/segment_check.h"

#define DIGITS 20
#define FILE_MAX ((size_t)1 << 30)

static const char *const suffixes[SEGMENT_FILES] = { ".log", ".index", ".timeindex" };

struct look {
	struct verify *v;
	struct verify_log *log;
	struct verify_names names;
	struct epoch_entry *epochs;
	int32_t n_epochs;
	int64_t adopted; /* segments below may end early */
	bool is_dense;
	bool lacks_records; /* it has fewer than offsets */
};
struct sealed { /* a segment */
	struct look *look;
	struct segment_source source;
	struct segment_facts facts;
	struct file *file[SEGMENT_FILES];
	bool is_last, is_torn, is_told[SEGMENT_FILES];
};

static void check_small_files(struct look *);
static void check_segment(struct look *, int64_t base, int64_t end, bool is_last);

static void path_in(const struct verify_log *l, const char *name, char out[SEGMENT_PATH_MAX])
{
	snprintf(out, SEGMENT_PATH_MAX, "%s/%s", l->dir, name);
}

static void tell(struct look *k, const char *name, const char *what)
{
	char path[SEGMENT_PATH_MAX];

	path_in(k->log, name, path);
	k->v->fault(k->v->arg, path, -1, what);
}

static bool base_of(const char *name, const char *suffix, int64_t *base)
{
	return strlen(name) == DIGITS + strlen(suffix) && strcmp(name + DIGITS, suffix) == 0 &&
	       parse_i64((struct str){ name, DIGITS }, base) == ERR_OK;
}

static int32_t next_segment(const struct look *k, int32_t at, int64_t *base)
{
	while (at < k->names.n && !base_of(k->names.v[at].name, ".log", base))
		at++;
	return at;
}

/* While a new segment takes the place of others, some of them may be there no more. */
static bool is_exchanging(const struct look *k)
{
	for (int32_t i = 0; i < k->names.n; i++)
		if (strstr(k->names.v[i].name, ".swap"))
			return true;
	return false;
}

static bool may_have_holes(const struct look *k)
{
	return is_exchanging(k) || verify_has(&k->names, HOLES_FILE);
}

void verify_log(struct verify *v, struct verify_log *log)
{
	struct look k = { .v = v, .log = log };
	int64_t base, end = 0;
	int32_t at;

	if (verify_list(v, log->dir, &k.names)) {
		log->is_damaged = true;
		v->fault(v->arg, log->dir, -1, "the directory cannot be read");
		return;
	}
	v->partitions++;
	log->was_lowered = verify_has(&k.names, "recovery-point-lowered");
	k.is_dense = !v->unfit && !may_have_holes(&k);
	if (v->unfit || is_exchanging(&k) || holes_adopted(v->env, log->dir, &k.adopted))
		k.adopted = INT64_MAX;
	check_small_files(&k);
	at = next_segment(&k, 0, &base);
	while (at < k.names.n) {
		at = next_segment(&k, at + 1, &end);
		check_segment(&k, base, end, at == k.names.n);
		base = end;
	}
	if (v->unfit && (k.lacks_records || may_have_holes(&k)))
		v->unfit(v->arg, log->dir, -1);
	mem_free(k.epochs);
	verify_names_free(&k.names);
}

/* ---- what lies beside the segments ----------------------------------------------------------- */

static void check_txns(struct look *k, const char *name)
{
	struct aborted_txn *txns = NULL;
	int32_t n_txns;
	size_t n;
	char *at;
	enum err e = small_file_read(k->v->env, k->log->dir, name, FILE_MAX, &at, &n);

	if (e == ERR_OK) {
		e = txn_index_decode((const uint8_t *)at, n, &txns, &n_txns);
		mem_free(at);
	}
	mem_free(txns);
	if (e != ERR_OK)
		tell(k, name, verify_text(e, "an entry is malformed"));
}

/* check_txns reports a file that is malformed or cannot be read. */
static void check_txn_checksum(struct look *k, const struct txn_checksum *c)
{
	struct aborted_txn *txns = NULL;
	char name[DIGITS + sizeof(".txnindex")], *at;
	const char *fault = NULL;
	int32_t n_txns;
	size_t n;
	enum err e;

	snprintf(name, sizeof(name), "%020lld.txnindex", (long long)c->base);
	e = small_file_read(k->v->env, k->log->dir, name, FILE_MAX, &at, &n);
	if (e == ERR_NOT_FOUND)
		fault = "it is missing, but its segment has aborted transactions";
	else if (!e && !txn_index_decode((const uint8_t *)at, n, &txns, &n_txns) &&
		 !txn_checksum_matches(c, txns, n_txns))
		fault = "it does not match its checksum in " TXN_CHECKSUMS_FILE;
	if (fault && !txn_checksum_is_outdated(k->v->env, k->log->dir, c))
		tell(k, name, fault);
	mem_free(txns);
	mem_free(at);
}

static void check_txn_checksums(struct look *k)
{
	struct txn_checksums all = { 0 };
	struct plog_names names;
	enum err e = plog_names_read(k->v->env, k->log->dir, &names);

	if (e || txn_checksums_read(k->v->env, k->log->dir, &names, &all))
		tell(k, TXN_CHECKSUMS_FILE, "it cannot be read");
	for (int32_t i = 0; i < all.n; i++)
		check_txn_checksum(k, &all.v[i]);
	mem_free(all.v);
	plog_names_free(&names);
}

/* No gap between two segments shows these. */
static void check_lost_logs(struct look *k)
{
	struct segment_home home = { .dir = k->log->dir };
	char path[SEGMENT_PATH_MAX];
	struct plog_names names;

	if (plog_names_read(k->v->env, k->log->dir, &names))
		return;
	for (int32_t i = 0; i < names.n; i++) {
		if (!plog_names_shows_lost_log(&names, &names.v[i]))
			continue;
		segment_path(path, &home, names.v[i].base, ".log");
		k->v->fault(k->v->arg, path, -1, "it is missing, but its indexes are there");
	}
	plog_names_free(&names);
}

static void check_producers(struct look *k, const char *name, int64_t offset)
{
	struct producer_row *rows;
	int32_t n;
	enum err e = producer_file_read(k->v->env, k->log->dir, offset, &rows, &n);

	if (e != ERR_OK)
		tell(k, name, verify_text(e, "the checksum does not match, or a row is cut off"));
	mem_free(rows);
}

static void check_small_files(struct look *k)
{
	struct env *env = k->v->env;
	struct uuid id;
	enum err e = partition_meta_read(env, k->log->dir, &id);
	int64_t at;

	if (e != ERR_OK && e != ERR_NOT_FOUND)
		tell(k, "partition.metadata", verify_text(e, "it does not contain the topic's id"));
	e = epoch_file_read(env, k->log->dir, &k->epochs, &k->n_epochs);
	if (e != ERR_OK) {
		tell(k, EPOCH_FILE,
		     verify_text(e, "it is not a list of ascending epochs, or fails its checksum"));
		k->n_epochs = 0;
	}
	for (int32_t i = 0; i < k->names.n; i++)
		if (base_of(k->names.v[i].name, ".txnindex", &at))
			check_txns(k, k->names.v[i].name);
		else if (base_of(k->names.v[i].name, ".snapshot", &at))
			check_producers(k, k->names.v[i].name, at);
	if (verify_has(&k->names, TXN_CHECKSUMS_FILE) && !k->v->unfit && !is_exchanging(k))
		check_txn_checksums(k);
	check_lost_logs(k);
}

/* ---- a segment ------------------------------------------------------------------------------- */

static bool read_part(void *arg, enum segment_file file, int64_t at, void *to, size_t n)
{
	const struct sealed *s = arg;
	size_t got;

	return s->file[file]->ops->read(s->file[file], to, n, at, &got) == ERR_OK && got == n;
}

/* A broker that was killed may not have written down the newest epochs. */
static bool is_of_epoch(void *arg, int64_t offset, int32_t epoch)
{
	const struct look *k = ((const struct sealed *)arg)->look;
	int32_t known = leader_epoch_find(k->epochs, k->n_epochs, offset, epoch);

	return epoch == -1 || epoch == known ||
	       (!k->log->was_closed && epoch > k->epochs[k->n_epochs - 1].epoch);
}

/* No whole batch follows: the write did not get to its end, or the device not to these bytes. */
static bool ends_torn(struct sealed *s, int64_t at)
{
	int64_t left = s->source.size[SEGMENT_LOG] - at;
	uint8_t head[BATCH_HEADER_BYTES];
	struct batch b;

	if (!s->is_last || s->look->log->was_closed)
		return false;
	if (left < BATCH_HEADER_BYTES || !read_part(s, SEGMENT_LOG, at, head, sizeof(head)))
		return left < BATCH_HEADER_BYTES;
	if (batch_view(&b, head, sizeof(head)) == BATCH_OK ? b.size <= left : head[16] != 0)
		return false;
	return !segment_may_hide_batch(&s->source, at, s->facts.next_offset);
}

static void take_problem(void *arg, enum segment_file file, int64_t at, const char *what)
{
	struct sealed *s = arg;
	struct segment_home home = { .env = s->look->v->env, .dir = s->look->log->dir };
	char path[SEGMENT_PATH_MAX];

	if (file == SEGMENT_LOG && at >= 0 && ends_torn(s, at)) {
		s->is_torn = true;
		return;
	}
	/* Indexes know more than can be read of it, and one wrong entry spoils others. */
	if ((file != SEGMENT_LOG && (s->is_torn || s->look->log->is_damaged)) || s->is_told[file])
		return;
	s->is_told[file] = true;
	if (file != SEGMENT_LOG && s->look->v->unfit)
		return;
	s->look->log->is_damaged |= file == SEGMENT_LOG;
	segment_path(path, &home, s->source.base_offset, suffixes[file]);
	s->look->v->fault(s->look->v->arg, path, at, what);
}

/* Its indexes are made anew at the next start. */
static bool is_left_out(const struct sealed *s, int file)
{
	return file != SEGMENT_LOG && s->is_last && !s->look->log->was_closed;
}

static enum err open_files(struct sealed *s)
{
	const struct segment_home home = { .env = s->look->v->env, .dir = s->look->log->dir };
	enum err e = ERR_OK;

	for (int i = 0; i < SEGMENT_FILES && !e; i++) {
		char path[SEGMENT_PATH_MAX];

		s->source.size[i] = -1;
		if (is_left_out(s, i))
			continue;
		segment_path(path, &home, s->source.base_offset, suffixes[i]);
		e = home.env->files->open(home.env, path, FILE_READ, &s->file[i]);
		if (e == ERR_NOT_FOUND && i != SEGMENT_LOG)
			e = ERR_OK;
		else if (e == ERR_OK)
			e = s->file[i]->ops->size(s->file[i], &s->source.size[i]);
	}
	return e;
}

static void check_segment(struct look *k, int64_t base, int64_t end, bool is_last)
{
	struct sealed s = { .look = k, .facts.next_offset = base, .is_last = is_last };

	k->log->is_damaged = false;
	s.source = (struct segment_source){ .arg = &s,
					    .base_offset = base,
					    .end_offset = is_last ? 0 : end,
					    .is_whole = holes_is_whole(k->adopted, base, end),
					    .is_dense = k->is_dense,
					    .is_of_epoch = k->n_epochs > 0 ? is_of_epoch : NULL,
					    .read = read_part,
					    .problem = take_problem };
	if (open_files(&s) == ERR_OK)
		segment_check(&s.source, &s.facts);
	else
		take_problem(&s, SEGMENT_LOG, -1, "it cannot be read");
	for (int i = 0; i < SEGMENT_FILES; i++)
		file_put(s.file[i]);
	if (k->v->unfit && (s.is_told[SEGMENT_INDEX] || s.is_told[SEGMENT_TIMEINDEX] ||
			    is_left_out(&s, SEGMENT_INDEX)))
		k->v->unfit(k->v->arg, k->log->dir, base);
	k->lacks_records |= !k->log->is_damaged &&
			    s.facts.records < (is_last ? s.facts.next_offset : end) - base;
	k->log->end = s.facts.next_offset;
	k->v->segments++;
	k->v->bytes += i64_max(s.source.size[SEGMENT_LOG], 0);
	k->v->torn += s.is_torn;
}
