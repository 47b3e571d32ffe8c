/* adopt.c - see adopt.h.
 *
 * Kafka's indexes are filled up with zeros while their segment is written, and entries of its older
 * followers speak of several batches at once: our checks would take both for damage. */
#include "broker/log/adopt.h"

#include "broker/log/holes.h"
#include "broker/log/format/position_file.h"
#include "broker/log/format/run_marker.h"
#include "broker/log/format/small_file.h"
#include "broker/log/state.h"

#include <stdio.h>

#define INTERVAL_BYTES 4096 /* the default of index.interval.bytes; any other would do */

static enum err index_anew(struct env *env, const char *dir, int64_t base)
{
	const struct segment_home home = { .env = env, .dir = dir };
	struct segment_writer w = { 0 };
	int64_t end, end_offset;
	struct segment s;
	enum err e;

	segment_init(&s, base, 0);
	segment_attach(&s, &w, INTERVAL_BYTES);
	if (!(e = segment_open(&home, &s)) && !(e = s.file->ops->size(s.file, &s.bytes)) &&
	    !(e = segment_reindex(&home, &s, s.bytes, &w, &end, &end_offset)) &&
	    !(e = segment_finish(&home, &s, &w)))
		e = plog_sync_segment(&s);
	segment_close(&s);
	mem_free(w.tails);
	return e;
}

enum err adopt_fit(struct env *env, const char *partition_dir, int64_t base)
{
	return base < 0 ? holes_adopt(env, partition_dir) : index_anew(env, partition_dir, base);
}

enum err adopt_dir(struct env *env, const char *dir, const char *cluster_id, int32_t epoch)
{
	const struct position_file mark = { .cluster = position_file_hash_cluster(cluster_id),
					    .broker_epoch = -1,
					    .epoch = epoch };
	char from[SMALL_PATH_MAX], to[SMALL_PATH_MAX];
	uint8_t position[POSITION_FILE_BYTES];
	enum err e;

	/* Both files may be left by an earlier use with Weir: brokers would then refuse the adopted
	 * metadata, and take Kafka's checkpoints for a restored copy. */
	position_file_encode(&mark, position);
	if ((e = small_file_write(env, dir, POSITION_FILE, position, sizeof(position))) ||
	    (e = run_marker_remove(env, dir)))
		return e;
	snprintf(from, sizeof(from), "%s/" ADOPT_METADATA, dir);
	snprintf(to, sizeof(to), "%s/" ADOPT_METADATA_ASIDE, dir);
	e = env->files->rename(env, from, to);
	return e && e != ERR_NOT_FOUND ? e : env->files->sync_dir(env, dir);
}

/* Kafka's tool for formatting may create the log's directory, but only a running node this file. */
bool adopt_is_needed(struct env *env, const char *dir)
{
	char path[SMALL_PATH_MAX];

	snprintf(path, sizeof(path), "%s/" ADOPT_METADATA "/quorum-state", dir);
	return !uuid_is_zero(file_id(env, path));
}
