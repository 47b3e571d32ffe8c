/* upload_job.h - the blocking part of an upload: checks the batches, completes the index, and
 * writes both objects. */
#pragma once
#include "broker/shard/tier/upload.h"

void upload_job_run(struct job *);
