/* checked_file.h - a small file in one of Kafka's formats, with its checksum in <name>.crc:
 *
 *   0 16 the file's id (env.h)    16 8 its modification time in ns    24 4 crc32c of its content
 *   28 4 crc32c of these 28 bytes
 *
 * A changed digit still parses, and these formats have no room for a checksum.  It applies to a
 * file with that time, which copies keep, and to the same file if that was later changed in place.
 * Kafka and older releases ignore <name>.crc and replace the file by one with another id and time.
 * Such a file is read unchecked, like one whose .crc is missing or torn, so the .crc needs no sync.
 * All functions block. */
#pragma once
#include "broker/log/format/small_file.h"

#define CHECKED_FILE_SUFFIX ".crc"

/* Like small_file_write. */
must_check enum err checked_file_write(struct env *, const char *dir, const char *name,
				       const void *at, size_t n);
/* Like small_file_read; ERR_CORRUPT if the content has changed since it was written. */
must_check enum err checked_file_read(struct env *, const char *dir, const char *name, size_t max,
				      char **at, size_t *n);
/* Did checked_file_write store this text, whatever the file holds now?  ERR_CORRUPT: it stored
 * another.  ERR_NOT_FOUND: no checksum applies to the file. */
must_check enum err checked_file_compare(struct env *, const char *dir, const char *name,
					 struct str text);
