/* disk.h - a machine's disk: what processes see, and what the device has.
 *
 * Bytes that were written but not synced, and names whose directory was not synced, are at the
 * mercy of disk_power_loss: each dirty sector is lost, kept or torn by itself, each change of a
 * name is lost or kept by itself.  A killed process loses nothing: the page cache is the kernel's.
 * Files that a dead process left open cost memory only; its locks are gone with it. */
#pragma once
#include "tests/sim/world/world.h"

enum disk_fault { DISK_WRITE = 1, DISK_SYNC = 2, DISK_READ = 4 };

enum disk_fill {
	FILL_NONE,
	FILL_RESERVE,   /* half of the default log.dir.free.bytes.min is left */
	FILL_LAST_BYTE, /* no file grows or is created */
	FILL_COPYING,   /* copy-on-write: nor is one overwritten, truncated or renamed */
	FILL_FROZEN,    /* nor removed */
	FILLS
};

extern const struct files_ops disk_files;
struct disk *disk_new(struct world *);
void disk_set_size(struct disk *, int64_t bytes); /* unlimited at first */
void disk_free(struct disk *);
void disk_power_loss(struct disk *);
/* The power fails within an event: after so many more writes, syncs and changes of names, none has
 * any effect.  Then fn runs, which must power the machine off.  Any power loss ends the plan. */
void disk_plan_power_loss(struct disk *, int64_t changes, happen *fn, void *a, void *b);
/* From now on calls of these kinds fail with the odds of one in `den`; 0: none does.  As on Linux,
 * what a failed sync was to bring to the device is clean from then on: later syncs succeed without
 * it, reads still see it, until it is evicted. */
void disk_fail(struct disk *, unsigned faults, uint32_t den);
/* From now on nothing below that directory, "/data2", can be read or written; "": all can. */
void disk_fail_below(struct disk *, const char *dir);
/* The disk of that directory is unmounted: what was open stays open, an empty mount point is left.
 * And it is back, with all it had, in the place of whatever was made there. */
void disk_unmount(struct disk *, const char *dir);
void disk_mount(struct disk *, const char *dir);
/* A sector of [from, to) goes bad, on the device and in the cache: it has the bytes of the file's
 * first sectors, or no bytes that make sense. */
void disk_damage(struct file *, int64_t from, int64_t to, uint64_t place, bool is_misdirected);
bool disk_has_lost(const struct disk *); /* something that an eviction takes */
void disk_evict(struct disk *); /* clean pages: what comes back is what the device has */
void disk_limit(struct disk *, int64_t bytes_max); /* beyond it: ERR_NOSPACE */
/* Other files take the space, or give it back.  What the broker deletes meanwhile is free. */
void disk_fill(struct disk *, enum disk_fill);
bool disk_has_failed(const struct disk *);
void disk_starve(struct disk *, int64_t opens); /* after so many more: ERR_NOFILES; -1: never */
int64_t disk_files_open(const struct disk *);
bool disk_is_sound(const struct disk *); /* none of these */
int64_t disk_bytes(const struct disk *);
int64_t disk_memory(const struct disk *); /* what its bytes take of ours, twice and with room */
bool disk_has(struct disk *, const char *path);
bool disk_has_below(const struct disk *, const char *dir); /* any file */
/* For a conn that sends a part of a file: false when the file is shorter. */
bool disk_copy_out(struct file *, int64_t at, size_t n, void *to);

/* disk_copy.c.  The copy has what processes see now; free it with disk_free. */
struct disk *disk_copy(const struct disk *);
/* While no process runs there: the disk is emptied and gets the copy's files, synced. */
void disk_restore(struct disk *, const struct disk *copy);
/* The same without emptying it: files that the copy does not have stay. */
void disk_overwrite(struct disk *, const struct disk *copy);
