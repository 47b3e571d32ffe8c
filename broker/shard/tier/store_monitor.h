/* store_monitor.h - checks that this broker reaches the cluster's object store, and collects the
 * results of its use for health and metrics.  The functions may be called on any shard. */
#pragma once
#include "common/base/base.h"

struct broker;
struct partition;
struct shard;

/* 0 until the store's id was read, and while it differs from the metadata's.  The broker then
 * neither writes nor deletes objects. */
uint64_t store_monitor_get_id(const struct broker *);

enum store_use { STORE_UPLOAD, STORE_DOWNLOAD, STORE_DELETE, STORE_USES };
struct store_result {
	enum store_use use;
	const struct partition *partition; /* NULL: it is gone */
	uint64_t object_id;
	int64_t bytes;
	enum err error;
	const char *why; /* with an error, which is logged here */
};
void store_monitor_note_result(struct shard *, const struct store_result *);
