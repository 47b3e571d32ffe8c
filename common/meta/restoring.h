/* restoring.h - conventions between the brokers and the commands that restore topics. */
#pragma once
#include "common/base/base.h"
#include "common/base/text.h"

/* The epochs of a topic from the trash begin so far above the highest that its entries know: a
 * broker or a client may have seen later ones. */
#define TRASH_EPOCH_GAP 1000

/* A topic config that names the backup.  While it begins with RESTORE_RUNNING, leaders accept
 * batches at given offsets (WeirAppend). */
#define RESTORE_CONFIG "internal.restore"
#define RESTORE_RUNNING "running: "
#define RESTORE_DONE "done: "

/* The producer ids of restored batches lie in [2^62, 2^62 + 2^61).  Controllers stay far below,
 * so a live producer is never mistaken for one of the cluster that was backed up. */
static inline int64_t producer_id_as_restored(int64_t id)
{
	return (id & ((INT64_C(1) << 61) - 1)) | INT64_C(1) << 62;
}

static inline bool producer_id_is_restored(int64_t id)
{
	return id == producer_id_as_restored(id);
}

static inline bool restore_is_running(struct str config)
{
	return str_has_prefix(config, STR(RESTORE_RUNNING));
}
