/* journal_replay.c - see journal_replay.h. */
#include "broker/log/journal/journal_replay.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/log/format/clean_marker.h"
#include "broker/log/format/run_marker.h"
#include "broker/log/journal/log_journal.h"
#include "broker/log/state.h"
#include "common/base/log.h"
#include "common/base/mark.h"

struct journal_replay {
	struct env *env;
	const char *root;
	const char *only; /* the name of one partition directory; NULL: all */
	struct journal_entry *v;
	int32_t n, cap;
	int64_t logs, bytes; /* replayed */
	bool has_gap;        /* some entries could not be replayed */
};

static void collect_entry(void *arg, const struct journal_entry *e)
{
	struct journal_replay *r = arg;

	if (r->only && !str_eq(e->name, str_of(r->only)))
		return;
	if (r->n == r->cap) {
		r->cap = r->cap ? 2 * r->cap : 64;
		r->v = mem_grow(r->v, (size_t)r->cap * sizeof(*r->v));
	}
	r->v[r->n++] = *e;
}

static int compare_entries(const void *a, const void *b)
{
	const struct journal_entry *x = a, *y = b;
	int by_id = memcmp(x->id.b, y->id.b, sizeof(x->id.b));

	return by_id ? by_id : (x->at > y->at) - (x->at < y->at);
}

/* ERR_CORRUPT: the file has no id, so the entries may be current or stale. */
static enum err check_id(struct env *env, const char *dir, struct uuid id, bool *is_current)
{
	struct uuid other;
	char *text;
	size_t n;
	enum err e = small_file_read(env, dir, JOURNAL_ID_FILE, UUID_TEXT, &text, &n);

	*is_current = false;
	if (e)
		return e == ERR_NOT_FOUND ? ERR_OK : e == ERR_LIMIT ? ERR_CORRUPT : e;
	*is_current = small_file_resembles_id((struct str){ text, n }, id);
	if (!*is_current && uuid_parse((struct str){ text, n }, &other) != ERR_OK)
		e = ERR_CORRUPT;
	mem_free(text);
	return e;
}

static bool has_bytes(struct file *segment, const struct journal_entry *e)
{
	uint8_t *found = mem_alloc((size_t)e->n);
	size_t got;
	bool has = segment->ops->read(segment, found, (size_t)e->n, e->at, &got) == ERR_OK &&
		   got == (size_t)e->n && memcmp(found, e->bytes, got) == 0;

	mem_free(found);
	return has;
}

static void report_gap(struct journal_replay *r, const struct journal_entry *next, int64_t size)
{
	r->has_gap = true;
	log_error("log",
		  "the journal or the segment is damaged: this replica lacks its newest records, "
		  "and needs another replica to fetch them from",
		  F_Z("dir", r->root), F_STR("partition", next->name), F_I64("segment", next->base),
		  F_I64("segment_bytes", size), F_I64("journal_continues_at", next->at));
}

/* Bytes that are there are written, too: after a failed sync only the page cache may have them.  An
 * entry behind the file's end is not: the scan would miss a hole below the recovery point. */
static enum err write_entries(struct journal_replay *r, struct file *segment,
			      const struct journal_entry *v, int32_t n)
{
	int64_t size;
	enum err e = segment->ops->size(segment, &size);

	for (int32_t i = 0; !e && i < n; i++) {
		const struct journal_entry *entry = &v[i];
		struct file_iov bytes = { entry->bytes, (size_t)entry->n };

		if (entry->at > size) {
			report_gap(r, entry, size);
			break;
		}
		if (entry->at + entry->n > size)
			MARK(journal_restores_lost_bytes);
		e = segment->ops->writev(segment, &bytes, 1, entry->at);
		if (e == ERR_NOSPACE && has_bytes(segment, entry))
			e = ERR_OK;
		size = i64_max(size, entry->at + entry->n);
		r->bytes += entry->n;
	}
	return e ? e : segment->ops->sync(segment);
}

/* The entries of one id, which are for one segment.  Opening the log removes the sync marker. */
static enum err replay_segment(struct journal_replay *r, const struct journal_entry *v, int32_t n)
{
	const struct journal_entry *first = &v[0];
	char dir[SMALL_PATH_MAX], path[SEGMENT_PATH_MAX];
	struct file *segment;
	bool is_current;
	enum err e;

	snprintf(dir, sizeof(dir), "%s/%.*s", r->root, (int)first->name.n, first->name.at);
	if ((e = check_id(r->env, dir, first->id, &is_current)) == ERR_CORRUPT) {
		r->has_gap = true;
		log_error("log",
			  JOURNAL_ID_FILE " is damaged: this replica may lack its newest records, "
					  "and needs another replica to fetch them from",
			  F_Z("dir", r->root), F_STR("partition", first->name));
		return ERR_OK;
	}
	if (e)
		return e;
	if (!is_current) {
		MARK(journal_entry_is_stale);
		return ERR_OK;
	}
	segment_path(path, &(struct segment_home){ .env = r->env, .dir = dir }, first->base,
		     ".log");
	if ((e = r->env->files->open(r->env, path, FILE_READ | FILE_WRITE, &segment)))
		return e == ERR_NOT_FOUND ? ERR_OK : e;
	if (!(e = plog_sync_begins(r->env, dir)))
		e = write_entries(r, segment, v, n);
	file_put(segment);
	r->logs++;
	return e;
}

static enum err replay_file(struct journal_replay *r)
{
	char *file;
	size_t bytes;
	enum err e =
		small_file_read(r->env, r->root, JOURNAL_FILE, JOURNAL_BYTES_MAX, &file, &bytes);

	if (e == ERR_LIMIT)
		log_error("log", "the journal is larger than any that this release writes",
			  F_Z("dir", r->root), F_Z("file", JOURNAL_FILE));
	if (e)
		return e;
	journal_parse((const uint8_t *)file, (int64_t)bytes, collect_entry, r);
	if (r->n > 0)
		qsort(r->v, (size_t)r->n, sizeof(*r->v), compare_entries);
	for (int32_t from = 0, to = 0; !e && from < r->n; from = to) {
		while (to < r->n && uuid_eq(r->v[to].id, r->v[from].id))
			to++;
		e = replay_segment(r, r->v + from, to - from);
	}
	mem_free(r->v);
	mem_free(file);
	return e;
}

static enum err set_journal_aside(struct env *env, const char *root)
{
	char from[SMALL_PATH_MAX], to[SMALL_PATH_MAX];
	enum err e;

	snprintf(from, sizeof(from), "%s/" JOURNAL_FILE, root);
	snprintf(to, sizeof(to), "%s/" JOURNAL_FILE ".corrupt", root);
	if ((e = env->files->rename(env, from, to)))
		return e;
	log_warn("log", "the journal is kept, because it has records that were not replayed",
		 F_Z("file", to));
	return env->files->sync_dir(env, root);
}

/* Before the evidence of damage is removed, so that another crash cannot forget the damage. */
static enum err void_run_marker(struct env *env, const char *root)
{
	struct run_marker run;
	enum err e = run_marker_read(env, root, &run);

	return e || run.broker_epoch < 0 ? e : run_marker_write(env, root, -1);
}

static enum err check_for_damage(struct env *env, const char *root, bool *is_damaged)
{
	const char *damage;
	char message[160];
	enum err e = journal_check(env, root, &damage);

	*is_damaged = e == ERR_CORRUPT;
	if (!*is_damaged)
		return e;
	snprintf(message, sizeof(message),
		 "the journal is %s: replicas may lack their newest records, and need other "
		 "replicas to fetch them from",
		 damage);
	log_error("log", message, F_Z("dir", root), F_Z("file", JOURNAL_FILE));
	return void_run_marker(env, root);
}

/* A clean stop removes the journal.  One beside the marker has outlived a release that ignores it,
 * and may have truncated the logs. */
enum err journal_recover(struct env *env, const char *root)
{
	struct journal_replay r = { .env = env, .root = root };
	bool is_clean, is_damaged;
	enum err e = clean_marker_find(env, root, &is_clean);

	if (e)
		return e;
	if (is_clean) {
		e = journal_remove(env, root);
		return e == ERR_NOSPACE ? ERR_OK : e;
	}
	if ((e = check_for_damage(env, root, &is_damaged)))
		return e;
	if ((e = replay_file(&r)) && e != ERR_NOT_FOUND)
		return e;
	if (e && !is_damaged)
		return ERR_OK;
	if (!e)
		log_info("log", "journal replayed", F_Z("dir", root), F_I64("logs", r.logs),
			 F_I64("bytes", r.bytes));
	if (r.has_gap && ((e = void_run_marker(env, root)) || (e = set_journal_aside(env, root))))
		return e;
	if ((e = journal_remove(env, root)))
		return e;
	return r.has_gap || is_damaged ? ERR_CORRUPT : ERR_OK;
}

enum err journal_replay_log(struct env *env, const char *root, const char *name, bool *has_gap)
{
	struct journal_replay r = { .env = env, .root = root, .only = name };
	char dir[SMALL_PATH_MAX];
	enum err e = replay_file(&r);

	MARK(journal_replayed_late);
	*has_gap |= r.has_gap;
	if (e && e != ERR_NOT_FOUND)
		return e;
	snprintf(dir, sizeof(dir), "%s/%s", root, name);
	return plog_remove_journal_id(env, dir);
}
