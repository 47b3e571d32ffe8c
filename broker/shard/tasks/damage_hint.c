/* damage_hint.c - see damage_hint.h.  Each place has two lines: its first offset and its end. */
#include "broker/shard/tasks/damage_hint.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

#include "broker/log/dir_listing.h"
#include "broker/log/format/small_file.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"

#define RETRY_MS 10000

struct damage_hint {
	struct job job;
	struct partition *p;
	bool is_saving;
	bool is_counted; /* in the broker's n_damaged_at_start */
	int dir;         /* after a move the file may be older than `text` */
	enum err err;    /* of the last save */
	int64_t retry_ms;
	char text[DAMAGE_HINT_BYTES_MAX]; /* of the last load or save; empty: no file */
	char path[PARTITION_PATH_MAX];
};

static struct damage_hint *get_hint(struct partition *p)
{
	if (!p->scrubbed.hint) {
		p->scrubbed.hint = mem_alloc(sizeof(*p->scrubbed.hint));
		p->scrubbed.hint->p = p;
		p->scrubbed.hint->dir = p->dir;
	}
	return p->scrubbed.hint;
}

static void set_counted(struct damage_hint *h, bool is_counted)
{
	atomic_fetch_add(&h->p->shard->broker->n_damaged_at_start, is_counted - h->is_counted);
	h->is_counted = is_counted;
}

void damage_hint_count(struct partition *p)
{
	set_counted(get_hint(p), true);
}

/* Stops at the first invalid place. */
static int parse_places(struct str rest, struct scrub_place v[SCRUB_PLACES_MAX])
{
	struct str from, to;
	int n = 0;

	for (; n < SCRUB_PLACES_MAX; n++) {
		v[n] = (struct scrub_place){ .is_hint = true };
		if (!small_file_line(&rest, &from) || !small_file_line(&rest, &to) ||
		    parse_i64(from, &v[n].from) || parse_i64(to, &v[n].to) ||
		    v[n].from < (n > 0 ? v[n - 1].from : 0) || v[n].to <= v[n].from)
			break;
	}
	return n;
}

enum err damage_hint_load(struct partition *p, const char *dir,
			  struct scrub_place v[SCRUB_PLACES_MAX], int *n)
{
	struct damage_hint *h = get_hint(p);
	size_t size = 0;
	char *text;
	enum err e = small_file_read(p->shard->env, dir, DAMAGE_HINT_FILE,
				     DAMAGE_HINT_BYTES_MAX - 1, &text, &size);

	*n = e ? 0 : parse_places((struct str){ text, size }, v);
	if (!e)
		snprintf(h->text, sizeof(h->text), "%s", text);
	mem_free(text);
	h->dir = p->dir;
	set_counted(h, *n > 0);
	return e == ERR_NOFILES ? e : ERR_OK;
}

void damage_hint_format(const struct partition *p, char out[DAMAGE_HINT_BYTES_MAX])
{
	const struct scrub_note *n = p->scrubbed.note;
	struct text t;

	out[0] = '\0';
	text_init(&t, out, DAMAGE_HINT_BYTES_MAX);
	for (int i = 0; n && i < n->n; i++)
		text_printf(&t, "%" PRId64 "\n%" PRId64 "\n", n->v[i].from, n->v[i].to);
}

enum err damage_hint_write(struct env *env, const char *dir, const char *text)
{
	return text[0] ? small_file_write(env, dir, DAMAGE_HINT_FILE, text, strlen(text))
		       : small_file_remove(env, dir, DAMAGE_HINT_FILE);
}

static void run_save(struct job *job)
{
	struct damage_hint *h = CONTAINER_OF(job, struct damage_hint, job);

	h->err = damage_hint_write(job->home, h->path, h->text);
}

static void end_save(struct job *job)
{
	struct damage_hint *h = CONTAINER_OF(job, struct damage_hint, job);

	h->is_saving = false;
	h->retry_ms = env_mono_ms(h->p->shard->env) + RETRY_MS;
	partition_job_back(h->p);
}

static bool needs_save(const struct damage_hint *h, const char *text)
{
	const struct partition *p = h->p;

	if (h->is_saving || p->is_dropped || p->shard->is_stopping)
		return false;
	return strcmp(h->text, text) != 0 || h->dir != p->dir ||
	       (h->err && h->retry_ms <= env_mono_ms(p->shard->env));
}

void damage_hint_save(struct partition *p)
{
	char buf[DAMAGE_HINT_BYTES_MAX] = "";
	struct damage_hint *h;

	if (!p->scrubbed.note && !p->scrubbed.hint)
		return;
	h = get_hint(p);
	damage_hint_format(p, buf);
	if (!buf[0])
		set_counted(h, false);
	if (!needs_save(h, buf))
		return;
	memcpy(h->text, buf, sizeof(buf));
	partition_path(p, h->path);
	h->dir = p->dir;
	h->is_saving = true;
	h->job = (struct job){ .work = run_save, .done = end_save, .lane = LANE_BULK };
	p->n_jobs++;
	partition_submit(p, &h->job);
}

void damage_hint_free(struct partition *p)
{
	if (p->scrubbed.hint)
		set_counted(p->scrubbed.hint, false);
	mem_free(p->scrubbed.hint);
	p->scrubbed.hint = NULL;
}
