/* dirty_bytes.c - see dirty_bytes.h. */
#include "broker/shard/partition/dirty_bytes.h"

#include <stdatomic.h>

#include "broker/shard/base/shard.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/partition/partition.h"
#include "common/meta/topic_names.h"

#define UNITS 4096
#define SHARE_OF_REST 4

static _Atomic int64_t *get_total(const struct partition *p)
{
	return &p->shard->broker->dirs->v[p->dirty.dir].dirty_units;
}

void dirty_bytes_add(struct partition *p, int64_t bytes)
{
	int64_t limit = p->shard->broker->conf->dirty_bytes_max, units;
	struct dirty_bytes *d = &p->dirty;

	d->bytes = i64_max(d->bytes + bytes, 0);
	units = limit > 0 ? d->bytes / i64_max(limit / UNITS, 1) : 0;
	if (units == d->units)
		return;
	if (d->dir != p->dir) { /* the replica has moved */
		atomic_fetch_sub(get_total(p), d->units);
		d->units = 0;
		d->dir = p->dir;
	}
	atomic_fetch_add(get_total(p), units - d->units);
	d->units = units;
}

void dirty_bytes_clear(struct partition *p)
{
	dirty_bytes_add(p, -p->dirty.bytes);
}

bool dirty_bytes_need_flush(const struct partition *p)
{
	return p->dirty.units > 0 && atomic_load(get_total(p)) > UNITS / 2;
}

/* The clients of all topics depend on the internal ones. */
bool dirty_bytes_must_wait(const struct partition *p)
{
	return p->dirty.units > 0 &&
	       p->dirty.units > SHARE_OF_REST * (UNITS - atomic_load(get_total(p))) &&
	       !topic_name_internal(p->topic);
}
