/* file_checks.h - takes a replica offline when its files were removed by hand.
 *
 * One job checks many logs of a log directory, while they stay in use.  A log may remove a segment
 * itself meanwhile, so a missing file is confirmed with the log borrowed. */
#pragma once

struct partition;
struct shard;

void file_checks_add(struct partition *); /* every second; skips a log that is not due */
void file_checks_submit(struct shard *);
void file_checks_free(struct shard *); /* at the end of the process */
