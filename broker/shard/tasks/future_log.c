/* future_log.c - see future_log.h. */
#include "broker/shard/tasks/future_log.h"

#include "broker/log/format/partition_meta.h"
#include "broker/log/format/producer_file.h"
#include "broker/log/format/txn_index.h"
#include "broker/log/holes.h"

#define BATCHES_MAX 64

static void note_last(void *arg, const struct batch *b)
{
	struct future_log *f = arg;

	f->last_epoch = b->leader_epoch;
	f->last_offset = batch_last_offset(b);
}

enum err future_log_open(struct future_log *f, bool is_new)
{
	struct plog_options o = {
		.dir = f->path, .config = f->config, .replay = note_last, .arg = f
	};
	struct plog_recovery found;
	struct uuid id;
	enum err e;

	f->last_offset = -1;
	if (is_new && ((e = f->env->files->mkdir(f->env, f->path)) ||
		       (e = partition_meta_write(f->env, f->path, f->topic_id))))
		return e;
	if ((e = partition_meta_read(f->env, f->path, &id)))
		return e;
	return uuid_eq(id, f->topic_id) ? plog_open(f->env, &o, &f->log, &found) : ERR_EXISTS;
}

/* A producer snapshot is removed before the records that it covers. */
enum err future_log_truncate(struct future_log *f, int64_t offset)
{
	enum err e = producer_file_drop_above(f->env, f->path, offset);

	if (!e)
		e = txn_index_remove(f->env, f->path, plog_segment_base(f->log, offset));
	return e ? e : plog_truncate(f->log, offset);
}

enum err future_log_restart(struct future_log *f, int64_t offset)
{
	enum err e = producer_file_drop_above(f->env, f->path, -1);

	if (e || (plog_start(f->log) == offset && plog_end(f->log) == offset))
		return e;
	return plog_restart(f->log, offset);
}

static enum err mark_holes(struct future_log *f)
{
	return f->has_holes ? plog_expect_holes(f->log) : ERR_OK;
}

enum err future_log_append(struct future_log *f, const uint8_t *batches, size_t n, int64_t now_ms)
{
	const uint8_t *at = batches, *end = batches + n;
	enum err e = mark_holes(f);

	while (!e && at < end) {
		struct plog_batch v[BATCHES_MAX];
		struct plog_appended done;
		int k = 0;

		do {
			struct batch b;

			if (batch_view(&b, at, end - at) != BATCH_OK || b.size > end - at)
				return ERR_CORRUPT;
			v[k++] = (struct plog_batch){ at, at + BATCH_HEADER_BYTES, b };
			at += b.size;
		} while (k < BATCHES_MAX && at < end);
		/* The replica's log may start within its first batch. */
		if (plog_start(f->log) == plog_end(f->log) &&
		    v[0].view.base_offset < plog_end(f->log))
			e = plog_restart(f->log, v[0].view.base_offset);
		if (!e)
			e = plog_append(f->log, v, k, now_ms, &done);
	}
	return e;
}

/* One flush covers only a few segments. */
enum err future_log_flush(struct future_log *f)
{
	enum err e = mark_holes(f);

	for (int32_t i = 0; !e && i < plog_segments(f->log); i++) {
		e = plog_flush_now(f->log);
		if (plog_recovery_point(f->log) == plog_end(f->log))
			break;
	}
	return e;
}
