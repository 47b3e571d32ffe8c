/* remote_range.c - see remote_range.h. */
#include "broker/shard/partition/remote_range.h"

#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"

const struct remote_log *partition_get_remote(const struct partition *p)
{
	const struct image *image = p->shard->image;
	const struct remote_log *remote;

	if (!image || !image->remote_logs)
		return NULL;
	remote = remote_log_find(image, p->topic_id, p->number);
	return remote && remote->is_open ? remote : NULL;
}

int64_t partition_count_missing(const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);

	return remote && remote->n_segments > 0 ? i64_max(p->replica.log_start - remote->end, 0)
						: 0;
}

int64_t partition_get_start(const struct partition *p)
{
	const struct remote_log *remote = partition_get_remote(p);

	if (!remote)
		return p->replica.log_start;
	return remote->n_segments > 0 ? remote->start
				      : i64_max(remote->start, p->replica.log_start);
}
