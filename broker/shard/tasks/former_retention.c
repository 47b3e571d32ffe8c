/* former_retention.c - see former_retention.h.  The file has two lines: milliseconds and bytes.  It
 * is not synced: without it the current limits count. */
#include "broker/shard/tasks/former_retention.h"

#include <stdatomic.h>

#include "broker/log/format/small_file.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

#define FILE_NAME "retention-limits"
#define FILE_BYTES_MAX 64

static int64_t longer_limit(int64_t a, int64_t b)
{
	return a < 0 || b < 0 ? -1 : i64_max(a, b);
}

static void extend_limits(struct retention_limits *limits, struct retention_limits by)
{
	limits->ms = longer_limit(limits->ms, by.ms);
	limits->bytes = longer_limit(limits->bytes, by.bytes);
}

static bool are_equal(struct retention_limits a, struct retention_limits b)
{
	return a.ms == b.ms && a.bytes == b.bytes;
}

void former_retention_note(struct partition *p)
{
	struct former_retention *f = &p->former_retention;
	struct plog_config config = partition_log_config(p);
	struct retention_limits current = { config.retention_ms, config.retention_bytes };

	if (!are_equal(current, f->current))
		f->applied_ms = 0;
	f->current = current;
	extend_limits(&f->limits, current);
}

static void load_limits(struct partition *p, const char *dir)
{
	struct former_retention *f = &p->former_retention;
	struct retention_limits found;
	struct str rest = { 0 }, ms, bytes;
	char *text;
	enum err e = small_file_read(p->shard->env, dir, FILE_NAME, FILE_BYTES_MAX, &text, &rest.n);

	f->is_loaded = e != ERR_NOFILES;
	f->saved_dir = -1;
	rest.at = text;
	if (!e && small_file_line(&rest, &ms) && small_file_line(&rest, &bytes) &&
	    !parse_i64(ms, &found.ms) && !parse_i64(bytes, &found.bytes)) {
		extend_limits(&f->limits, found);
		f->saved = found;
		f->saved_dir = p->dir;
	}
	mem_free(text);
}

static bool is_saved(const struct partition *p)
{
	const struct former_retention *f = &p->former_retention;

	return f->is_loaded && f->saved_dir == p->dir && are_equal(f->saved, f->limits);
}

void former_retention_persist(struct partition *p)
{
	struct former_retention *f = &p->former_retention;
	char dir[PARTITION_PATH_MAX], buf[FILE_BYTES_MAX];
	struct text t;

	if (is_saved(p) || plog_end(p->log) == 0)
		return;
	partition_path(p, dir);
	if (!f->is_loaded)
		load_limits(p, dir);
	if (!f->is_loaded || is_saved(p) || atomic_load(&p->shard->broker->dirs->v[p->dir].is_full))
		return;
	text_init(&t, buf, sizeof(buf));
	text_printf(&t, "%lld\n%lld\n", (long long)f->limits.ms, (long long)f->limits.bytes);
	if (small_file_put(p->shard->env, dir, FILE_NAME, t.at, t.n) == ERR_NOFILES)
		return;
	f->saved = f->limits; /* any other failure was logged, and is not retried every second */
	f->saved_dir = p->dir;
}

void former_retention_note_run(struct partition *p, bool is_complete)
{
	struct former_retention *f = &p->former_retention;
	int64_t now_ms = i64_max(env_mono_ms(p->shard->env), 1);

	if (!is_complete || are_equal(f->limits, f->current))
		f->applied_ms = 0;
	else if (f->applied_ms == 0)
		f->applied_ms = now_ms;
	else if (now_ms - f->applied_ms >= p->shard->dynamic.trash_retention_ms)
		f->limits = f->current;
}
