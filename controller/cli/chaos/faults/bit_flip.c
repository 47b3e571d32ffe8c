/* bit_flip.c - see bit_flip.h. */
#include "controller/cli/chaos/faults/bit_flip.h"
#include "broker/log/format/checkpoint.h"
#include "common/base/prng.h"
#include "common/wire/batch.h"
#include "controller/cli/chaos/testbed/testbed_priv.h"
#include "controller/cli/local/local_view.h"
#include "controller/cli/offline/log_dirs.h"
#include "controller/cli/offline/segments.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define CRC_FROM 21 /* the first byte of a batch that its CRC covers */
#define SAMPLE_BYTES 32
#define REQUEST_MS 2000
#define REPAIR_MS 120000
#define POLL_MS 50

/* The bytes around the flipped bit: the damage lasts as long as the file has them. */
struct damage {
	char path[PATH_MAX];
	int64_t at, base_offset;
	uint8_t sample[SAMPLE_BYTES];
};

/* Chooses any closed segment, or the active one, which is the last. */
static bool choose_segment(struct cli *cli, const char *dir, bool is_closed, struct prng *random,
			   struct damage *d)
{
	struct partition_reader r;
	bool is_found = !partition_reader_open(&r, cli, dir) && r.n_segments > (is_closed ? 1 : 0);
	uint64_t active = (uint64_t)r.n_segments - 1;

	if (is_found)
		snprintf(d->path, sizeof(d->path), "%s",
			 r.segments[is_closed ? prng_below(random, active) : active]);
	partition_reader_close(&r);
	return is_found;
}

/* Chooses a place in any whole batch from an offset on. */
static bool choose_place(struct cli *cli, int64_t from_offset, struct prng *random,
			 struct damage *d)
{
	struct segment_reader r;
	uint64_t n_seen = 0;

	if (segment_reader_open(&r, cli, d->path))
		return false;
	while (!segment_reader_next(&r)) {
		uint64_t n_places = (uint64_t)(r.batch.size - CRC_FROM - SAMPLE_BYTES + 1);

		if (r.batch.base_offset < from_offset || prng_below(random, ++n_seen) != 0)
			continue;
		d->base_offset = r.batch.base_offset;
		d->at = r.batch_at + CRC_FROM + (int64_t)prng_below(random, n_places);
	}
	segment_reader_close(&r);
	return n_seen > 0;
}

static bool flip_bit(struct prng *random, struct damage *d)
{
	int fd = open(d->path, O_RDWR | O_CLOEXEC);
	uint64_t bit = prng_below(random, 8ull * SAMPLE_BYTES);
	bool is_flipped = fd >= 0 && pread(fd, d->sample, SAMPLE_BYTES, d->at) == SAMPLE_BYTES;

	d->sample[bit / 8] ^= (uint8_t)(1u << bit % 8);
	is_flipped = is_flipped && pwrite(fd, d->sample, SAMPLE_BYTES, d->at) == SAMPLE_BYTES;
	if (fd >= 0)
		close(fd);
	return is_flipped;
}

/* After a crash, a broker checks the records from this offset on. */
static int64_t read_recovery_point(struct fault *f)
{
	struct cli *cli = f->local->cli;
	const char *dir = arena_printf(&cli->mem, "%s/data", f->node->dir).at;

	return log_dirs_read_checkpoint(cli, dir, CHECKPOINT_RECOVERY_POINT, str_of(f->topic),
					f->partition);
}

/* False: no other replica is in sync, so that nothing could repair the damage. */
static bool read_role(struct fault *f, bool *is_leader)
{
	struct image *image = local_image(f->local, cli_now_ms() + REQUEST_MS);
	const struct image_topic *t = image ? image_topic_named(image, str_of(f->topic)) : NULL;
	const struct image_partition *p =
		t && f->partition < t->n_partitions ? image_partition(t, f->partition) : NULL;
	bool has_copy = p && p->isr.n > 1;

	*is_leader = p && p->leader == f->node->id;
	image_put(image);
	return has_copy;
}

static bool choose_unsynced(struct fault *f, const char *dir, struct prng *random, struct damage *d)
{
	return choose_segment(f->local->cli, dir, false, random, d) &&
	       choose_place(f->local->cli, read_recovery_point(f), random, d);
}

/* The place is chosen again after the kill, because the broker may have synced in between. */
static enum fault_result flip_in_crash(struct fault *f, const char *dir, struct prng *random,
				       struct damage *d)
{
	bool is_flipped;

	if (!choose_unsynced(f, dir, random, d))
		return FAULT_SKIPPED;
	if (!testbed_kill_node(f))
		return FAULT_FAILED;
	is_flipped = choose_unsynced(f, dir, random, d) && flip_bit(random, d);
	if (testbed_restart_node(f) != FAULT_DONE)
		return FAULT_FAILED;
	return is_flipped ? FAULT_DONE : FAULT_SKIPPED;
}

/* A leader sends its files to consumers unchecked, as Kafka does, so it is corrupted in a crash. */
enum fault_result bit_flip_inject(struct fault *f)
{
	struct damage d = { 0 };
	enum fault_result result;
	struct prng random;
	bool is_leader, is_closed;
	const char *name, *dir;

	if (!f->topic || !read_role(f, &is_leader)) {
		text_printf(f->detail, "the broker has no partition with another replica in sync; "
				       "use a replication factor of 3");
		return FAULT_SKIPPED;
	}
	name = arena_printf(&f->local->cli->mem, "%s-%d", f->topic, f->partition).at;
	dir = arena_printf(&f->local->cli->mem, "%s/data/%s", f->node->dir, name).at;
	prng_seed(&random, f->seed);
	is_closed = !is_leader && choose_segment(f->local->cli, dir, true, &random, &d) &&
		    choose_place(f->local->cli, 0, &random, &d) && flip_bit(&random, &d);
	result = is_closed ? FAULT_DONE : flip_in_crash(f, dir, &random, &d);
	if (result == FAULT_SKIPPED)
		text_printf(f->detail, "%s has no new records to corrupt; raise the rate", name);
	if (result != FAULT_DONE)
		return result;
	text_printf(f->detail, "a bit of %s at offset %lld was flipped in %s", name,
		    (long long)d.base_offset, is_closed ? "a closed segment" : "a crash");
	f->state = memcpy(mem_alloc(sizeof(d)), &d, sizeof(d));
	return FAULT_DONE;
}

static bool is_damaged(const struct damage *d)
{
	int fd = open(d->path, O_RDONLY | O_CLOEXEC);
	uint8_t now[SAMPLE_BYTES];
	bool is_same = fd >= 0 && pread(fd, now, sizeof(now), d->at) == sizeof(now) &&
		       memcmp(now, d->sample, sizeof(now)) == 0;

	if (fd >= 0)
		close(fd);
	return is_same;
}

enum fault_result bit_flip_await_repair(struct fault *f)
{
	int64_t deadline_ms = cli_now_ms() + REPAIR_MS;
	struct damage *d = f->state;
	bool is_left;

	while ((is_left = is_damaged(d)) && cli_now_ms() < deadline_ms)
		cli_sleep_ms(POLL_MS);
	if (is_left)
		text_printf(f->detail, "the broker did not repair %s within %d s", d->path,
			    REPAIR_MS / 1000);
	mem_free(d);
	f->state = NULL;
	return is_left ? FAULT_FAILED : FAULT_DONE;
}
