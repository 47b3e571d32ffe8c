/* bit_flip.c - see bit_flip.h. */
#include "controller/cli/chaos/faults/bit_flip.h"
#include "common/base/prng.h"
#include "common/wire/batch.h"
#include "controller/cli/base/files.h"
#include "controller/cli/chaos/testbed/testbed_priv.h"
#include "controller/cli/local/local_view.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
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

/* Chooses any closed segment, or the active one, which has the highest base offset. */
static bool choose_segment(const char *dir, bool is_closed, struct prng *random, struct damage *d)
{
	DIR *names = opendir(dir);
	int64_t active = -1, closed = -1, base;
	uint64_t n_closed = 0;

	for (struct dirent *e; names && (e = readdir(names));) {
		struct str name = str_of(e->d_name);

		if (!str_has_suffix(name, STR(".log")) ||
		    parse_i64((struct str){ name.at, name.n - strlen(".log") }, &base))
			continue;
		if (active >= 0 && prng_below(random, ++n_closed) == 0)
			closed = i64_min(active, base);
		active = i64_max(active, base);
	}
	if (names)
		closedir(names);
	base = is_closed ? closed : active;
	return base >= 0 && snprintf(d->path, sizeof(d->path), "%s/%020lld.log", dir,
				     (long long)base) < PATH_MAX;
}

/* Chooses a place in any whole batch from an offset on. */
static bool choose_place(int64_t from_offset, struct prng *random, struct damage *d)
{
	int fd = open(d->path, O_RDONLY | O_CLOEXEC);
	uint8_t header[BATCH_HEADER_BYTES];
	uint64_t n_seen = 0;
	struct stat st;
	struct batch b;

	if (fd < 0)
		return false;
	if (fstat(fd, &st) != 0)
		st.st_size = 0;
	for (int64_t at = 0;
	     pread(fd, header, sizeof(header), at) == sizeof(header) &&
	     batch_view(&b, header, sizeof(header)) == BATCH_OK && at + b.size <= st.st_size;
	     at += b.size) {
		if (b.base_offset < from_offset || prng_below(random, ++n_seen) != 0)
			continue;
		d->base_offset = b.base_offset;
		d->at = at + CRC_FROM +
			(int64_t)prng_below(random,
					    (uint64_t)(b.size - CRC_FROM - SAMPLE_BYTES + 1));
	}
	close(fd);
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
	struct str prefix = arena_printf(&cli->mem, "%s %d ", f->topic, f->partition), text, line;
	const char *path =
		arena_printf(&cli->mem, "%s/data/recovery-point-offset-checkpoint", f->node->dir)
			.at;
	int64_t offset;

	if (file_read_all(cli, path, &text))
		return 0;
	while (str_cut(&text, '\n', &line))
		if (str_skip_prefix(&line, prefix) && !parse_i64(line, &offset))
			return offset;
	return 0;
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
	return choose_segment(dir, false, random, d) &&
	       choose_place(read_recovery_point(f), random, d);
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
	is_closed = !is_leader && choose_segment(dir, true, &random, &d) &&
		    choose_place(0, &random, &d) && flip_bit(&random, &d);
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
