/* disk_copy.c - file-level copies of a simulated disk, as `cp -a` makes and restores them. */
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"

static struct inode *clone_inode(struct disk *to, const struct inode *from)
{
	struct inode *i = mem_alloc(sizeof(*i));

	i->n = i->cap = i->n_durable = from->n;
	i->at = mem_alloc((size_t)i->n + 1);
	i->durable = mem_alloc((size_t)i->n + 1);
	if (i->n > 0) {
		memcpy(i->at, from->at, (size_t)i->n);
		memcpy(i->durable, from->at, (size_t)i->n);
	}
	i->dirty_from = INT64_MAX;
	memcpy(i->device, from->device, sizeof(i->device));
	to->bytes += i->n;
	to->memory += i->cap + i->n_durable;
	return i;
}

/* A file that is overwritten keeps its identity, as it does under cp. */
void disk_overwrite(struct disk *d, const struct disk *copy)
{
	for (int k = 0; k < copy->seen.n; k++) {
		const struct name *from = &copy->seen.v[k], *old = names_find(&d->seen, from->path);
		struct inode *inode = from->inode ? clone_inode(d, from->inode) : NULL;

		if (old && !inode)
			continue;
		if (old) {
			inode->id = old->inode->id;
			names_remove(d, from->path, false);
		}
		names_create(d, from->path, inode);
	}
	names_sync_all(d);
}

struct disk *disk_copy(const struct disk *d)
{
	struct disk *copy = disk_new(d->world);

	disk_overwrite(copy, d);
	return copy;
}

void disk_restore(struct disk *d, const struct disk *copy)
{
	while (d->seen.n > 0)
		names_remove(d, d->seen.v[d->seen.n - 1].path, true);
	disk_overwrite(d, copy);
}
