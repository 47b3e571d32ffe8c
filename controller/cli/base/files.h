/* files.h - small files read and written whole. */
#pragma once
#include "controller/cli/base/cli.h"

#include <sys/types.h>

/* The text in cli->mem; ERR_NOT_FOUND when there is no such file, ERR_LIMIT when it has no end. */
must_check enum err file_read_all(struct cli *, const char *path, struct str *);
/* The same for what people write: UTF-8 whatever the file is in, without a byte order mark. */
must_check enum err file_read_text(struct cli *, const char *path, struct str *);
/* Replaces our own files, through a temporary name; ERR_EXISTS: what is there is no file. */
must_check enum err file_write_all(const char *path, struct str);
/* Where somebody chose the name: ERR_EXISTS when anything has it already. */
must_check enum err file_write_new(const char *path, struct str);
/* For secrets: mode 0600, synced, and whole or not at all.  ERR_EXISTS: it may not be replaced. */
must_check enum err file_write_private(const char *path, struct str, bool may_overwrite);
/* Replaces a file in the same way, with this mode and owner (-1: ours), and syncs its directory. */
struct file_access {
	mode_t mode;
	uid_t user;
	gid_t group;
};
must_check enum err file_write_owned(const char *path, struct str, struct file_access);
must_check enum err dirs_make(const char *path); /* and its parents */
bool file_write_fully(int fd, const char *at, size_t n); /* false: see errno */
bool path_sync(const char *path); /* a file or a directory; false: see errno */
const char *path_make_absolute(struct cli *, const char *path);
/* The last value of `key` in a .properties text, in cli->mem; null: not there. */
struct str properties_get(struct cli *, struct str text, const char *key);
/* Resolves the placeholders of config providers.  False: an error was printed. */
must_check bool properties_resolve(struct cli *, const char *path, struct str *text);
