/* adopt.h - the little that changes in a log directory of Apache Kafka before a broker of ours
 * starts on it.  No record is touched; each step is durable, blocks, and may be taken again. */
#pragma once
#include "common/env/env.h"

#define ADOPT_METADATA "__cluster_metadata-0"
/* No partition's name: our brokers pass it over, and Kafka's refuse to start beside it. */
#define ADOPT_METADATA_ASIDE ADOPT_METADATA ".adopted"

/* What `unfit` of struct verify has named. */
must_check enum err adopt_fit(struct env *, const char *partition_dir, int64_t base);
/* Renames Kafka's metadata log, if it is there, and marks the directory (position_file.h) with
 * the last epoch in which that log has metadata. */
must_check enum err adopt_dir(struct env *, const char *dir, const char *cluster_id, int32_t epoch);
/* Whether Kafka has run on the directory and left its metadata log there.  Changes nothing. */
bool adopt_is_needed(struct env *, const char *dir);
