/* checked_file.c - see checked_file.h. */
#include "broker/log/format/checked_file.h"

#include <stdio.h>

#include "common/base/crc32c.h"
#include "common/base/endian.h"

#define NS_PER_SECOND 1000000000
enum { MODIFIED_AT = 16, CONTENT_CRC_AT = 24, OWN_CRC_AT = 28, RECORD_BYTES = 32 };

static struct uuid identify_file(struct env *env, const char *dir, const char *name)
{
	char path[SMALL_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	return file_id(env, path);
}

/* The old checksum goes first, because a later file may get the same id again.  Without space or
 * a descriptor for the new one, the file stays unchecked. */
enum err checked_file_write(struct env *env, const char *dir, const char *name, const void *at,
			    size_t n)
{
	char crc_name[SMALL_PATH_MAX];
	uint8_t record[RECORD_BYTES];
	struct uuid id;
	enum err e;

	snprintf(crc_name, sizeof(crc_name), "%s" CHECKED_FILE_SUFFIX, name);
	if (small_file_remove(env, dir, crc_name) == ERR_IO)
		return ERR_IO;
	if ((e = small_file_write(env, dir, name, at, n)))
		return e;
	id = identify_file(env, dir, name);
	if (uuid_is_zero(id))
		return ERR_OK;
	memcpy(record, id.b, sizeof(id.b));
	store_be64(record + MODIFIED_AT,
		   (uint64_t)small_file_read_times(env, dir, name).modified_ns);
	store_be32(record + CONTENT_CRC_AT, crc32c(0, at, n));
	store_be32(record + OWN_CRC_AT, crc32c(0, record, OWN_CRC_AT));
	e = small_file_put(env, dir, crc_name, record, sizeof(record));
	return e == ERR_IO ? e : ERR_OK;
}

static bool describes_file(struct env *env, const char *dir, const char *name,
			   const uint8_t *record)
{
	int64_t written_ns = (int64_t)load_be64(record + MODIFIED_AT);
	struct file_times now = small_file_read_times(env, dir, name);
	struct uuid id = identify_file(env, dir, name);
	bool has_same_id = memcmp(record, id.b, sizeof(id.b)) == 0;

	if (!now.modified_ns || !written_ns)
		return has_same_id;
	if (now.modified_ns == written_ns ||
	    now.modified_ns == written_ns - written_ns % NS_PER_SECOND) /* tar keeps seconds */
		return true;
	/* An earlier time is that of a backup which was copied over the file. */
	return has_same_id && now.born_ns && now.modified_ns > written_ns;
}

/* ERR_NOT_FOUND: it is missing or torn. */
static enum err read_record(struct env *env, const char *dir, const char *name,
			    uint8_t record[RECORD_BYTES])
{
	char crc_name[SMALL_PATH_MAX], *bytes;
	size_t n;
	enum err e;

	snprintf(crc_name, sizeof(crc_name), "%s" CHECKED_FILE_SUFFIX, name);
	if ((e = small_file_read(env, dir, crc_name, RECORD_BYTES, &bytes, &n)))
		return e == ERR_LIMIT ? ERR_NOT_FOUND : e;
	memcpy(record, bytes, n);
	mem_free(bytes);
	return n == RECORD_BYTES && load_be32(record + OWN_CRC_AT) == crc32c(0, record, OWN_CRC_AT)
		       ? ERR_OK
		       : ERR_NOT_FOUND;
}

static bool matches_text(const uint8_t *record, struct str text)
{
	return load_be32(record + CONTENT_CRC_AT) == crc32c(0, text.at, text.n);
}

/* describes_file comes last: it costs system calls, and matters only after a mismatch. */
static enum err check_content(struct env *env, const char *dir, const char *name, struct str text)
{
	uint8_t record[RECORD_BYTES];
	enum err e = read_record(env, dir, name, record);

	if (e || matches_text(record, text))
		return e == ERR_NOT_FOUND ? ERR_OK : e;
	return describes_file(env, dir, name, record) ? ERR_CORRUPT : ERR_OK;
}

enum err checked_file_compare(struct env *env, const char *dir, const char *name, struct str text)
{
	uint8_t record[RECORD_BYTES];
	enum err e = read_record(env, dir, name, record);

	if (e)
		return e;
	if (!describes_file(env, dir, name, record))
		return ERR_NOT_FOUND;
	return matches_text(record, text) ? ERR_OK : ERR_CORRUPT;
}

enum err checked_file_read(struct env *env, const char *dir, const char *name, size_t max,
			   char **at, size_t *n)
{
	enum err e = small_file_read(env, dir, name, max, at, n);

	if (!e && (e = check_content(env, dir, name, (struct str){ *at, *n }))) {
		mem_free(*at);
		*at = NULL;
	}
	return e;
}
