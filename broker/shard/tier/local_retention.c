/* local_retention.c - see local_retention.h. */
#include "broker/shard/tier/local_retention.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/shard/tier/store_monitor.h"
#include "common/meta/restoring.h"

#define STALLED_UPLOAD_MS 10000

static const struct retention_limits no_limits = { -1, -1 };

static int64_t resolve_limit(int64_t local, int64_t total)
{
	if (local < 0)
		return total;
	return total < 0 ? local : i64_min(local, total);
}

static struct retention_limits resolve_limits(const struct partition *p)
{
	const struct retention_limits *total = &p->former_retention.current;

	return (struct retention_limits){ resolve_limit(p->conf.local_retention_ms, total->ms),
					  resolve_limit(p->conf.local_retention_bytes,
							total->bytes) };
}

/* A broker with the wrong store could not read the records back. */
static bool may_rely_on_store(const struct partition *p, const struct remote_log *remote)
{
	const struct broker *b = p->shard->broker;

	return p->conf.remote_storage && !p->conf.remote_copy_disabled && b->object_store &&
	       store_monitor_get_id(b) == remote->store_id;
}

/* Its image may be late, and the remote log open already.  Until it knows, it deletes only what its
 * leader has deleted. */
static bool is_follower_before_open(const struct partition *p)
{
	return p->conf.remote_storage && p->shard->broker->object_store && !partition_is_leader(p);
}

struct retention_limits local_retention_get_limits(const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);

	if (!remote)
		return is_follower_before_open(p) ? no_limits : p->former_retention.current;
	/* Trimmed records may never have been uploaded: they go first, through the trash. */
	if (plog_start(p->log) < remote->start || !may_rely_on_store(p, remote))
		return no_limits;
	return resolve_limits(p);
}

bool local_retention_waits_for_source(const struct partition *p)
{
	return p->mirroring.is_copy && !partition_get_remote(p) &&
	       p->copy.topic_state != WEIR__MIRROR_TOPIC_STATE__MIRROR_DETACHED &&
	       !dirs_is_filling(p->shard->broker->dirs, p->dir);
}

/* Followers take over the leader's log start. */
static int64_t get_bound_of_copy(const struct partition *p)
{
	if (!local_retention_waits_for_source(p))
		return INT64_MAX;
	return i64_max(plog_start(p->log), partition_is_leader(p) ? p->copy.source_start : 0);
}

bool local_retention_is_restoring(const struct partition *p)
{
	const struct image_topic *topic =
		partition_get_remote(p) ? image_topic_by_id(p->shard->image, p->topic_id) : NULL;

	return topic && restore_is_running(image_topic_config(topic, STR(RESTORE_CONFIG)));
}

int64_t local_retention_get_bound(const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);
	int64_t committed = p->replica.high_watermark;

	if (!remote)
		return i64_min(committed, get_bound_of_copy(p));
	/* A mirror compares the last batch with its source's, and so does a resumed restore. */
	if (p->is_read_only || local_retention_is_restoring(p))
		committed--;
	return i64_max(p->replica.log_start, i64_min(committed, remote->end));
}

/* Judged by the metadata, because followers do not see the leader's errors. */
static bool is_upload_stalled(const struct partition *p, const struct remote_log *remote)
{
	bool is_due = remote->upload_id != 0 || p->conf.remote_copy_lag_ms == 0 ||
		      p->conf.remote_copy_lag_bytes == 0;

	return is_due && env_wall_ms(p->shard->env) - remote->uploaded_ms > STALLED_UPLOAD_MS &&
	       plog_bytes_between(p->log, remote->end, plog_end(p->log)) / 2 >
		       p->conf.segment_bytes;
}

struct retention_limits local_retention_forecast_limits(const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);

	return remote && may_rely_on_store(p, remote) && !is_upload_stalled(p, remote)
		       ? resolve_limits(p)
		       : p->former_retention.current;
}
