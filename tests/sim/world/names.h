/* names.h - the directories of a simulated disk, and its inodes; for disk.c and names.c only.
 *
 * Two name spaces: `seen` by processes, and `durable`.  Changes that no directory sync has made
 * durable yet wait in order as `pending`; a power loss takes some of them along. */
#pragma once
#include "tests/sim/world/world.h"

#define SECTOR 512
#define DEVICE_BYTES 16 /* the first part of a path */

struct handle;
struct inode {
	uint8_t *at, *durable;
	int64_t n, cap, n_durable;
	int64_t room; /* has blocks up to here; may be below n */
	int64_t dirty_from, dirty_to; /* differs from the device at most here; from > to: nowhere */
	int refs;
	uint64_t id; /* of its first name; it outlives the power, as an inode's number does */
	int64_t lost_from, lost_to; /* a sync of it failed: clean, and not on the device */
	int64_t unreadable_to;      /* the device fails a read that begins below */
	int64_t *cached_until_us, n_pages; /* disk_cache.c */
	struct handle *locked_by;
	char device[DEVICE_BYTES];
};
struct name {
	char *path;
	struct inode *inode; /* NULL: a directory */
	uint64_t id;         /* of this name space; a new name keeps it */
	uint32_t hash;       /* of the path */
};
struct names {
	struct name *v; /* in the order they came */
	int n, cap;
	uint64_t last_id;
};
struct change {
	enum { NAME_CREATE, NAME_RENAME, NAME_REMOVE, NAME_REMOVE_TREE } kind;
	char *path, *to;
	struct inode *inode;
};
struct disk {
	struct world *world;
	struct names seen, durable;
	struct change *pending;
	int n_pending, cap_pending;
	int64_t bytes, bytes_max, memory;
	int64_t n_open; /* those that dead processes left, too */
	int64_t opens_left; /* files that may be opened yet; below 0: any number */
	unsigned faults;
	uint32_t fault_den;
	char dead[DEVICE_BYTES]; /* a device that answers nothing; empty: none */
	uint8_t n_power_losses;
	int64_t size;  /* of the device: a limit that is no fault */
	int64_t quota; /* disk_fill: a second limit, which needs no repair */
	int fill;      /* enum disk_fill */
	struct { /* disk_plan_power_loss */
		happen *fn; /* NULL: none is planned */
		void *a, *b;
		int64_t changes_left; /* below 0: the power is gone */
	} outage;
	bool has_failed; /* any call, ever, with ERR_IO */
};
struct handle {
	struct file file;
	struct disk *disk;
	struct inode *inode;
	struct machine *machine;
	uint32_t life;
};

struct name *names_find(struct names *, const char *path);
bool name_is_in(const char *path, const char *dir);
struct name *names_create(struct disk *, const char *path, struct inode *);
bool names_rename(struct disk *, const char *from, const char *to);
bool names_remove(struct disk *, const char *path, bool is_tree);
void names_sync(struct disk *, const char *dir);
void names_sync_all(struct disk *);
void names_free(struct disk *);

/* disk.c */
void inode_put(struct disk *, struct inode *);
void inode_power_loss(struct disk *, struct inode *);
