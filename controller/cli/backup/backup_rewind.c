/* backup_rewind.c - see backup_rewind.h. */
#include "controller/cli/backup/backup_rewind.h"

#include "common/base/map.h"
#include "controller/cli/backup/backup_read.h"

#include <stdio.h>

#define READ_BYTES (1 << 20)

const Weir__BackupManifest *backup_rewind_find_generation(struct backup_dir *d, int64_t restored,
							  int64_t until_ms)
{
	for (int i = d->n_earlier - 1; i >= 0; i--) {
		struct arena_mark mark = arena_mark(&d->cli->mem);
		Weir__BackupManifest *m = NULL;
		const char *problem;

		if (d->earlier[i] >= restored)
			continue;
		if ((problem = backup_dir_read_manifest(d, d->earlier[i], &m)))
			fprintf(stderr, "note: the offsets of generation %lld are not used: %s\n",
				(long long)d->earlier[i], problem);
		else if (m->time_ms <= until_ms)
			return m;
		arena_release(&d->cli->mem, mark);
	}
	return NULL;
}

const Weir__BackupManifest *backup_rewind_find_next(struct backup_dir *d, int64_t restored,
						    int64_t until_ms)
{
	for (int i = 0; i < d->n_earlier && d->earlier[i] < restored; i++) {
		struct arena_mark mark = arena_mark(&d->cli->mem);
		Weir__BackupManifest *m = NULL;

		if (!backup_dir_read_manifest(d, d->earlier[i], &m) && m->time_ms > until_ms)
			return m;
		arena_release(&d->cli->mem, mark);
	}
	return NULL;
}

static bool has_batch(const struct backup_dir *d, const char *path, const Weir__BackupFile *f,
		      const Weir__BackupBatch *wanted)
{
	struct batch b = { .base_offset = -1 };
	struct codec_buf buffer;

	backup_buffer_init(&buffer);
	for (int64_t at = 0; at < f->bytes && b.base_offset < wanted->base_offset;
	     at += (int64_t)buffer.n) {
		buffer.n = 0;
		if (backup_read_batches(d, path, f, at, READ_BYTES, &buffer))
			break;
		for (size_t i = 0; i < buffer.n && b.base_offset < wanted->base_offset;
		     i += (size_t)b.size)
			(void)batch_view(&b, buffer.at + i, (int64_t)(buffer.n - i));
	}
	codec_buf_fini(&buffer);
	return b.base_offset == wanted->base_offset && b.leader_epoch == wanted->leader_epoch &&
	       b.crc == wanted->crc;
}

/* A log that still has the last batch of `before` has the same records below it. */
static bool continues_log(const struct backup_dir *d, const Weir__BackupTopic *t, size_t number,
			  const Weir__BackupPartition *before)
{
	const Weir__BackupPartition *p = t->partitions[number];
	char path[BACKUP_PATH_BYTES];

	for (size_t i = 0; before->n_files > 0 && i < p->n_files; i++) {
		const Weir__BackupFile *f = p->files[i], *last = before->files[before->n_files - 1];

		if (f->generation == last->generation && f->base_offset == last->base_offset)
			return true;
		if (f->end_offset <= before->last->base_offset)
			continue;
		backup_file_path(d, t->name, (int32_t)number, f, path);
		return has_batch(d, path, f, before->last);
	}
	return false;
}

struct rewinding {
	struct arena *mem;
	bool *is_same_log; /* by partition */
	size_t n_partitions, n_unknown;
};

static struct str make_key(struct arena *mem, const Weir__BackupCommit *c)
{
	char *key = arena_must(mem, sizeof(c->partition) + c->group.len);

	memcpy(key, &c->partition, sizeof(c->partition));
	if (c->group.len > 0)
		memcpy(key + sizeof(c->partition), c->group.data, c->group.len);
	return (struct str){ key, sizeof(c->partition) + c->group.len };
}

/* The result has the groups of both lists: without a position, a group may start at the end. */
static void rewind_commits(struct rewinding *r, Weir__BackupCommit ***v, size_t *n,
			   Weir__BackupCommit **earlier, size_t n_earlier)
{
	Weir__BackupCommit **later = *v;
	size_t total = n_earlier + *n;
	struct strmap chosen;

	strmap_init(&chosen, 0);
	*n = 0;
	for (size_t i = 0; i < total; i++) {
		Weir__BackupCommit *c = i < n_earlier ? earlier[i] : later[i - n_earlier];
		struct str key = make_key(r->mem, c);
		Weir__BackupCommit *known = strmap_find(&chosen, key);

		/* The group was moved back, and that may have happened before --until. */
		if (known && c->offset < known->offset) {
			known->offset = c->offset;
			known->metadata.len = 0;
		}
		if (known || (size_t)c->partition >= r->n_partitions)
			continue;
		if (i >= n_earlier || !r->is_same_log[c->partition]) {
			c->offset = 0;
			c->metadata.len = 0;
			r->n_unknown++;
		}
		strmap_put(&chosen, key, c);
		BACKUP_PUSH(r->mem, *v, *n, c);
	}
	strmap_fini(&chosen);
}

size_t backup_rewind_topic(struct backup_dir *d, Weir__BackupTopic *t,
			   const Weir__BackupManifest *earlier)
{
	static const Weir__BackupTopic none = WEIR__BACKUP_TOPIC__INIT;
	const Weir__BackupTopic *before = backup_topic_named(earlier, t->name);
	struct rewinding r = { .mem = &d->cli->mem, .n_partitions = t->n_partitions };

	if (!before || memcmp(before->id.data, t->id.data, t->id.len) != 0 ||
	    before->n_commits + before->n_share_starts == 0)
		before = &none;
	r.is_same_log = arena_must(r.mem, t->n_partitions * sizeof(bool));
	for (size_t i = 0; i < size_min(t->n_partitions, before->n_partitions); i++)
		r.is_same_log[i] = continues_log(d, t, i, before->partitions[i]);
	rewind_commits(&r, &t->commits, &t->n_commits, before->commits, before->n_commits);
	rewind_commits(&r, &t->share_starts, &t->n_share_starts, before->share_starts,
		       before->n_share_starts);
	return r.n_unknown;
}
