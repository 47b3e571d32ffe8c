/* future_log.h - the copy that a move builds in its target directory.
 *
 * Every function blocks, and runs in a job of that directory.  None knows the partition, which may
 * be gone before a hung job returns.  The shard uses the struct only between two jobs. */
#pragma once
#include "broker/log/log.h"
#include "broker/log/format/small_file.h"

struct future_log {
	struct env *env;
	struct plog *log; /* NULL: not open */
	struct uuid topic_id;
	struct plog_config config;
	bool has_holes;      /* the replica's log was compacted */
	int32_t last_epoch;  /* of the last batch that it had when it was opened */
	int64_t last_offset; /* the same; -1: it had none */
	char path[SMALL_PATH_MAX];
};

/* ERR_EXISTS: the directory belongs to another topic. */
must_check enum err future_log_open(struct future_log *, bool is_new);
must_check enum err future_log_truncate(struct future_log *, int64_t offset);
must_check enum err future_log_restart(struct future_log *, int64_t offset);
must_check enum err future_log_append(struct future_log *, const uint8_t *batches, size_t n,
				      int64_t now_ms);
must_check enum err future_log_flush(struct future_log *);
