/* trash_markers.c - see trash_markers.h. */
#include "broker/shard/trash/trash_markers.h"

#include <stdio.h>

#include "broker/log/batch_walk.h"
#include "broker/log/dir_listing.h"
#include "broker/log/format/logdir.h"
#include "broker/log/format/partition_meta.h"
#include "broker/log/segment.h"
#include "common/base/map.h"
#include "common/base/uuid_pb.h"
#include "common/wire/marker.h"

struct completion {
	struct env *env;
	struct plog *log;
	struct map open;      /* producer id -> the first offset of its open transaction */
	int32_t leader_epoch; /* of the log's last batch */
	int64_t next;         /* the live replica was read up to here */
	bool is_doubtful;     /* until the replica shows the log's last batch */
	enum err err;         /* of the staged log */
};

static void note_transaction(void *arg, const struct batch *b)
{
	struct completion *c = arg;
	uint64_t key = (uint64_t)b->producer_id;

	c->leader_epoch = b->leader_epoch;
	if (b->attributes & BATCH_CONTROL)
		mem_free(map_remove(&c->open, key));
	else if ((b->attributes & BATCH_TRANSACTIONAL) && !map_find(&c->open, key))
		map_put(&c->open, key,
			memcpy(mem_alloc(sizeof(int64_t)), &b->base_offset, sizeof(int64_t)));
}

static bool copy_marker(struct completion *c, const struct log_walk *w)
{
	uint8_t at[MARKER_BYTES_MAX];
	struct plog_batch b = { .header = at, .body = at + BATCH_HEADER_BYTES };
	size_t n = (size_t)w->batch.size, got = 0;
	struct plog_appended done;
	struct marker marker;

	if (n > sizeof(at) || w->file->ops->read(w->file, at, n, w->at, &got) || got < n)
		return false;
	batch_stamp(at, at, plog_end(c->log), c->leader_epoch);
	if (batch_view(&b.view, at, (int64_t)n) != BATCH_OK || b.view.size != (int64_t)n ||
	    !batch_crc_ok(&b.view) || !marker_read(&b.view, &marker))
		return false;
	c->err = plog_append(c->log, &b, 1, b.view.max_timestamp_ms, &done);
	note_transaction(c, &b.view);
	return !c->err;
}

/* After an accepted loss the replica may have other records below the staged log's end, and its
 * markers are then those of other transactions. */
static bool is_same_history(const struct completion *c, const struct batch *b)
{
	return batch_last_offset(b) == c->next - 1 ? b->leader_epoch == c->leader_epoch
						   : b->leader_epoch <= c->leader_epoch;
}

/* False: the search ends.  Behind a gap, a producer's next marker may be a later transaction's. */
static bool search_segment(struct completion *c, const char *dir, const struct found *segment)
{
	char path[SEGMENT_PATH_MAX];
	bool goes_on = true;
	struct log_walk w;
	struct file *file;

	segment_path(path, &(struct segment_home){ .dir = dir }, segment->base, ".log");
	if (c->env->files->open(c->env, path, FILE_READ, &file))
		return false;
	log_walk_init(&w, file, 0, segment->bytes, segment->base);
	while (goes_on && log_walk_next(&w) == LOG_WALK_BATCH) {
		if (batch_last_offset(&w.batch) < c->next) {
			goes_on = is_same_history(c, &w.batch);
			c->is_doubtful &= batch_last_offset(&w.batch) != c->next - 1;
			continue;
		}
		goes_on = w.batch.base_offset == c->next && !c->is_doubtful;
		c->next = batch_last_offset(&w.batch) + 1;
		if (goes_on && w.batch.attributes & BATCH_CONTROL &&
		    map_find(&c->open, (uint64_t)w.batch.producer_id))
			goes_on = copy_marker(c, &w) && c->open.n > 0;
	}
	file_put(file);
	return goes_on;
}

/* The replica's shard may change its files meanwhile.  A marker that is not found is left to the
 * leader (txn_orphans.h). */
static void search_replica(struct completion *c, const char *root, const Weir__TrashEntry *staged)
{
	const struct found *first;
	char dir[SMALL_PATH_MAX];
	struct plog_names names;
	struct uuid id;

	snprintf(dir, sizeof(dir), "%s/%s-%d", root, staged->topic, staged->partition);
	if (partition_meta_read(c->env, dir, &id) || !uuid_is(&staged->topic_id, id) ||
	    plog_names_read(c->env, dir, &names))
		return;
	first = plog_names_last(&names, ".log", c->next - 1);
	first = first ? first : plog_names_last(&names, ".log", c->next);
	for (const struct found *f = first; f && f < names.v + names.n; f++)
		if (found_is(f, ".log") && !search_segment(c, dir, f))
			break;
	plog_names_free(&names);
}

enum err trash_markers_complete(struct env *env, struct plog *log,
				const struct trash_source *log_start, Weir__TrashEntry *staged)
{
	struct completion c = { .env = env, .log = log, .next = plog_end(log) };

	map_init(&c.open, (uint64_t)staged->time_ms);
	c.err = plog_replay(log, 0, note_transaction, &c);
	if (!c.err && log_start && c.open.n > 0) {
		c.is_doubtful = log_start->is_doubtful;
		search_replica(&c, log_start->root, staged);
	}
	staged->has_open_from = true;
	staged->open_from = -1;
	MAP_FOR (slot, &c.open) {
		int64_t first = *(int64_t *)slot->value;

		staged->open_from =
			staged->open_from < 0 ? first : i64_min(staged->open_from, first);
		mem_free(slot->value);
	}
	map_fini(&c.open);
	return c.err;
}
