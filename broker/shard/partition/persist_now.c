/* persist_now.c - see persist_now.h. */
#include "broker/shard/partition/persist_now.h"

#include <stdio.h>

#include "broker/log/format/epoch_file.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/partition_rebuild.h"
#include "broker/shard/partition/producer_rows.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/epoch_list.h"
#include "common/base/log.h"

static enum err persist_producers_beside(struct partition *, const struct plog *, const char *dir);

/* A start drops an epoch without records, so it is written with its first one.  Otherwise a
 * thousand idle partitions would cost two thousand syncs when they are created or change leader. */
bool persist_is_saved(const struct partition *p)
{
	const struct epoch_cache *c = &p->epochs;
	int64_t end = p->log ? plog_end(p->log) : -1;
	bool is_blank = p->epochs_saved == 0 && end == 0;
	bool is_deferred = c->version == p->epochs_deferred && c->changed_from == end;

	return c->version == p->epochs_saved || is_blank || is_deferred;
}

enum err persist_epochs_now(struct partition *p)
{
	struct epoch_list rows = epoch_list_get(p);
	char dir[PARTITION_PATH_MAX];

	if (persist_is_saved(p))
		return ERR_OK;
	partition_path(p, dir);
	return epoch_file_write(p->shard->env, dir, rows.v, rows.n);
}

enum err persist_producers_now(struct partition *p)
{
	char dir[PARTITION_PATH_MAX];
	enum err e = partition_rebuild_now(p, p->log);

	partition_path(p, dir);
	return e ? e : persist_producers_beside(p, p->log, dir);
}

static enum err persist_producers_beside(struct partition *p, const struct plog *copy,
					 const char *dir)
{
	struct producers_copy *c;
	enum err e = partition_know_producers(p);

	if (e)
		return e;
	c = producers_copy(p, plog_end(p->log));
	producers_copy_add_aborts(c, p, copy);
	snprintf(c->dir, sizeof(c->dir), "%s", dir);
	e = producers_copy_write(p->shard->env, c);
	producers_copy_free(c);
	return e;
}

enum err persist_producers_unsynced(struct partition *p)
{
	struct env *env = p->shard->env;
	struct producers_copy *c;
	enum err e = partition_rebuild_now(p, p->log);

	if (e)
		return e;
	c = producers_copy(p, plog_end(p->log));
	producers_copy_add_aborts(c, p, p->log);
	e = producers_copy_write_aborts(env, c);
	if (!e)
		e = producer_file_put(env, c->dir, c->offset, c->rows, c->n);
	producers_copy_free(c);
	return e;
}

struct producers_copy *producers_copy(const struct partition *p, int64_t offset)
{
	int32_t n = producers_count(&p->producers);
	const struct producer_entry **rows = mem_alloc(sizeof(*rows) * (size_t)(n + 1));
	size_t room = (size_t)n * PRODUCER_ROWS_MAX + (size_t)p->producers.unstable.n;
	struct producers_copy *c;

	n = producers_rows(&p->producers, 0, rows, n);
	c = mem_alloc(sizeof(*c) + sizeof(c->rows[0]) * room);
	c->offset = offset;
	c->n = producer_rows_of_ended(&p->producers, p->replica.high_watermark, c->rows);
	c->n += producer_rows_of(rows, n, c->rows + c->n);
	mem_free(rows);
	partition_path(p, c->dir);
	return c;
}

/* A partition that never had an aborted transaction has no file to write or remove. */
void producers_copy_add_checksums(struct producers_copy *c, const struct partition *p,
				  const struct plog *log)
{
	c->updates_checksums = aborts_may_have_checksums(p);
	if (c->updates_checksums)
		c->checksums = txn_checksums_compute(log, p->aborted.v, p->aborted.n, c->offset);
}

void producers_copy_add_aborts(struct producers_copy *c, const struct partition *p,
			       const struct plog *log)
{
	c->aborts = aborts_all(p, log, &c->n_aborts);
	producers_copy_add_checksums(c, p, log);
}

void producers_copy_free(struct producers_copy *c)
{
	mem_free(c->checksums.v);
	mem_free(c->aborts);
	mem_free(c);
}

enum err producers_copy_write_aborts(struct env *env, const struct producers_copy *c)
{
	enum err e = txn_index_write(env, c->dir, c->aborts, c->n_aborts);

	return e || !c->updates_checksums ? e : txn_checksums_write(env, c->dir, &c->checksums);
}

/* The aborts first: below a snapshot nobody looks for their markers. */
enum err producers_copy_write(struct env *env, const struct producers_copy *c)
{
	enum err e = producers_copy_write_aborts(env, c);

	return e ? e : producer_file_write(env, c->dir, c->offset, c->rows, c->n);
}

enum err persist_load_epochs(struct env *env, struct partition *p, const char *dir)
{
	struct epoch_entry *v = NULL;
	int32_t n = 0;
	enum err e = epoch_file_read(env, dir, &v, &n);

	for (int32_t i = 0; i < n; i++)
		epoch_cache_assign(&p->epochs, v[i].epoch, v[i].start_offset);
	p->epochs.changed_from = INT64_MAX;
	mem_free(v);
	if (e == ERR_CORRUPT)
		log_warn("partition",
			 EPOCH_FILE " is damaged and is rebuilt from the log: check the disk",
			 F_Z("dir", dir));
	return e == ERR_CORRUPT ? ERR_OK : e;
}

enum err persist_load_producers(struct env *env, struct producers *producers, const char *dir,
				struct plog_names *names, int64_t upto, int64_t *at)
{
	struct producer_row *v = NULL;
	int32_t n = 0;
	enum err e = producer_file_newest(env, dir, names, upto, &v, &n, at);

	producers_clear(producers);
	if (!e) {
		producer_rows_load(producers, v, n);
		producers->is_past_copy = *at > producers->copied_end;
	}
	mem_free(v);
	return e;
}
