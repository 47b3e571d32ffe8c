#include "broker/boot_sizes.h"

#include <stdio.h>
#include <unistd.h>

#include "common/base/log.h"

/* Together less than half of the limit, which also pays for the page cache. */
#define REQUESTS_SHARE 4
#define CLEANER_SHARE 8
#define POOLS_SHARE 16
#define BUFFER_BYTES_MIN (INT64_C(1) << 20)
/* By default the kernel slows writers from 15 % of the available memory on. */
#define DIRTY_SHARE INT64_C(10)

static int64_t share_of(int64_t bytes, int64_t parts)
{
	return i64_max(bytes / parts, BUFFER_BYTES_MIN);
}

/* Through the store, so that --print-config and DescribeConfigs report the effective value. */
static void set_bytes(struct boot *b, const char *option, int64_t bytes)
{
	char value[32], why[256];
	enum err e;

	(void)snprintf(value, sizeof(value), "%lld", (long long)bytes);
	e = conf_set(b->store, str_of(option), str_of(value), "memory limit", why, sizeof(why));
	ASSERT(e == ERR_OK);
	log_info("conf", "default lowered to fit the memory limit", F_Z("option", option),
		 F_I64("bytes", bytes));
}

void boot_choose_sizes(struct boot *b, struct resources r, struct loops_options *loops)
{
	static const char cleaner[] = "log.cleaner.dedupe.buffer.size";
	int64_t shards = i32_min(b->conf.shards > 0 ? b->conf.shards : r.cpus, BROKER_SHARDS_MAX);
	int64_t requests = share_of(r.memory_bytes, REQUESTS_SHARE);
	int64_t usual_requests = (shards + 7) / 8 * (int64_t)BROKER_QUEUED_BYTES;
	int64_t keys = share_of(r.memory_bytes, CLEANER_SHARE);
	int64_t memory = i64_min(r.memory_bytes, sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));

	loops->n_actors = (int)shards;
	loops->bufs_keep_bytes = (size_t)i64_min(share_of(r.memory_bytes, POOLS_SHARE * shards),
						 LOOPS_BUFS_KEEP_BYTES);
	if (b->conf.queued_bytes_max < 0 && requests < usual_requests)
		set_bytes(b, "queued.max.request.bytes", requests);
	else if (b->conf.queued_bytes_max < 0)
		b->conf.queued_bytes_max = usual_requests;
	if (b->conf.dirty_bytes_max < 0)
		b->conf.dirty_bytes_max =
			share_of(memory, DIRTY_SHARE * i32_max(b->conf.n_dirs, 1));
	if (!conf_is_set(b->store, conf_find(b->rows, b->n_rows, STR(cleaner))) &&
	    keys < b->conf.dynamic.cleaner_map_bytes)
		set_bytes(b, cleaner, keys);
}
