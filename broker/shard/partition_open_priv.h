/* partition_open_priv.h - a log that is being opened: partition_open.c takes the steps, on the
 * shard; partition_load.c does the work, on a thread of the pool. */
#pragma once
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/aborts.h"
#include "broker/shard/partition/partition.h"

enum open_state {
	OPEN_WAITS, /* an older directory of this name is on its way out */
	OPEN_LACKS, /* room, or a descriptor: it may take days, and nobody waits for it */
	OPEN_WORKS, /* on a thread of the pool, or about to try for its name again */
	OPEN_REPORTS, /* the log is open, and the controller has yet to learn of its damage */
};
/* What lay in its directory. */
enum open_left {
	LEFT_OURS,
	LEFT_NOTHING, /* that counts: it was never made, or is another topic's */
	LEFT_TAKEN,   /* somebody took it away since the start */
};
struct open_job {
	struct job job;
	struct partition *p;
	enum open_state state;
	enum open_left left;
	struct dirs_row *found; /* NULL: a new directory */
	bool is_namesake; /* the checkpoints may have offsets of an earlier one of this name */
	struct plog_options options;
	struct plog_recovery recovery;
	struct plog *log;
	enum err err;
	enum err producers_err; /* the log is open all the same, so nothing is retried */
	uint32_t epochs_loaded; /* version of the epochs as the file has them */
	bool has_journal_gap;   /* found by a replay that a full disk had put off */
	bool is_learning;       /* from batches */
	struct uuid stray_id;   /* for a directory that does not say whose it is */
	int64_t snapshot;       /* offset of the producer snapshot that was loaded; -1 */
	int64_t next;           /* up to here the producers are known; -1: nothing is */
	struct loaded_aborts aborts;
	bool is_of_before;      /* the replica was assigned before this process began */
	bool has_gap;           /* records are missing before that */
	int64_t image_offset;   /* of the metadata that assigned the replica */
	bool has_begun;         /* the job has used its log directory */
	bool was_tried;         /* the directory may have been made then */
	bool has_other_replicas;
	bool is_mirrored;
	int64_t remote_end;     /* the object store has the records below it */
	bool is_staged;         /* its records come from the trash (trash_stage.h) */
	int64_t staged_start, staged_high_watermark;
	struct timer again;
	int64_t since_ms, pause_ms;
	char path[]; /* ten thousand of these may wait */
};

void partition_load(struct job *);
/* Of plog_options: each batch behind the snapshot. */
void partition_load_batch(void *open_job, const struct batch *);
