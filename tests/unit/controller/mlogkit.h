/* mlogkit.h - a metadata log on a disk in memory, whose jobs run when the test says so.
 * A record's level is its offset. */
#pragma once
#include "controller/server/mlog/mlog.h"
#include "tests/lib/fakefiles.h"

#define DIR "/meta"

struct mlogkit {
	struct fakefs fs;
	struct job *jobs; /* submitted, oldest first */
	struct mlog *log;
	int64_t seq, end_of[1024]; /* numbers given out, and where the log ended then */
	int64_t committed, promised, replayed, snapshot_records, first_level;
	int fails;
	char why[512];
	int64_t snapshot_bytes;
	int freed, installs;
};

extern struct mlogkit *mlogkit_now; /* whose callbacks and jobs it is; _init sets it */

void mlogkit_init(struct mlogkit *);
enum err mlogkit_open(struct mlogkit *); /* and looks at every record */
void mlogkit_close(struct mlogkit *);    /* when all jobs are done */
void mlogkit_fini(struct mlogkit *);
bool mlogkit_run(void); /* the oldest job; false: there is none */
/* A batch of n records, on its way to the disk; epoch 1 unless said otherwise. */
void mlogkit_append(struct mlogkit *, int n);
void mlogkit_append_in(struct mlogkit *, int64_t epoch, int n);
void mlogkit_put_term(struct mlogkit *, int64_t term);
void mlogkit_written(struct mlogkit *); /* what was done until now goes to the disk */
