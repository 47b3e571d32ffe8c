/* store_monitor.h - checks that this broker reaches the cluster's object store, and collects the
 * results of its use for health and metrics.  The first two functions work on any shard. */
#pragma once
#include "common/meta/health/findings.h"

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

extern const char *const store_use_names[STORE_USES];

struct tier_totals { /* of the partitions that this broker leads */
	int64_t segments, bytes, garbage, pending_bytes;
};
struct store_metrics {
	bool is_up;
	int64_t operations[STORE_USES], errors[STORE_USES], bytes[STORE_USES];
	struct tier_totals totals;
};

/* On shard 0.  They do nothing without an object store. */
void store_monitor_start(struct broker *);
void store_monitor_stop(struct broker *);
void store_monitor_free(struct broker *);
void store_monitor_report(const struct broker *, struct arena *, Weir__NodeFindings *);
void store_monitor_get_metrics(const struct broker *, struct store_metrics *);
