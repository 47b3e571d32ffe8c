/* disk_cache.c - see disk_cache.h. */
#include "tests/sim/world/disk_cache.h"

void disk_note_wait(const struct disk *d, const char *operation)
{
	const struct actor *a = d->world->running;

	if (a && a->machine->on_disk_wait && !d->world->is_watched)
		a->machine->on_disk_wait(a->machine, operation);
}

static bool is_tracked(const struct disk *d, int64_t n)
{
	return d->world->cache_us > 0 && !d->world->is_watched && n > 0;
}

static void use_pages(const struct disk *d, struct inode *i, int64_t at, int64_t n)
{
	int64_t end = (at + n + SECTOR - 1) / SECTOR;

	if (!is_tracked(d, n))
		return;
	if (end > i->n_pages) {
		i->cached_until_us =
			mem_grow(i->cached_until_us, (size_t)end * 2 * sizeof(int64_t));
		while (i->n_pages < end * 2)
			i->cached_until_us[i->n_pages++] = 0;
	}
	for (int64_t page = at / SECTOR; page < end; page++)
		i->cached_until_us[page] = d->world->now_us + d->world->cache_us;
}

bool disk_cache_has_range(struct disk *d, struct inode *i, int64_t at, int64_t n)
{
	n = i64_min(n, i->n - at);
	if (!is_tracked(d, n))
		return true;
	for (int64_t page = at / SECTOR; page * SECTOR < at + n; page++)
		if (page >= i->n_pages || i->cached_until_us[page] <= d->world->now_us)
			return false;
	use_pages(d, i, at, n);
	return true;
}

void disk_cache_read_range(struct disk *d, struct inode *i, int64_t at, int64_t n)
{
	if (disk_cache_has_range(d, i, at, n))
		return;
	disk_note_wait(d, "a read of a cold page");
	use_pages(d, i, at, i64_min(n, i->n - at));
}

void disk_cache_write_range(struct disk *d, struct inode *i, int64_t at, int64_t n)
{
	if (n > 0 && at % SECTOR != 0 && !disk_cache_has_range(d, i, at - 1, 1))
		disk_note_wait(d, "a write into a cold page");
	use_pages(d, i, at, n);
}
