/* files_posix.h - struct files_ops on the kernel's files.
 *
 * Callable on any thread; the env argument is not used.  Failures are logged here
 * with path and errno, because the caller sees an enum err only. */
#pragma once
#include "common/env/env.h"

extern const struct files_ops files_posix;

/* First thing in main: whoever was started without a standard descriptor (>&-) would get a socket
 * or a log for it, and print into that.  What stands there instead can only be read, so that
 * printing still fails. */
void files_open_standard(void);
/* Before any thread starts: finds out which tests for cached pages a seccomp filter allows. */
void files_check_cache_tests(void);
/* The disk of a file, for jobs that know only the file.  Files of other kinds have DISK_NONE. */
void files_set_disk(struct file *, int disk);
int files_get_disk(const struct file *);

/* The last close of a deleted file frees its blocks, and waits for the disk. */
struct deferred_closes {
	struct env *env;
	int (*find_disk)(const char *path); /* for struct job */
};
/* From now on the calling thread, which is that actor's, leaves those to jobs.  NULL: no longer. */
void files_defer_closes(const struct deferred_closes *);
