/* clean_marker.c - the file whose presence says that every log was closed and synced.
 *
 * Parsed leniently: what matters is that it is there, and it is taken away either way. */
#include "broker/log/format/clean_marker.h"

#define TEXT_MAX 4096

struct str clean_marker_format(char buf[CLEAN_MARKER_BYTES], int64_t broker_epoch)
{
	struct text t;

	text_init(&t, buf, CLEAN_MARKER_BYTES);
	text_printf(&t, "{\"version\":0,\"brokerEpoch\":%lld}", (long long)broker_epoch);
	return (struct str){ t.at, t.n };
}

enum err clean_marker_write(struct env *env, const char *dir, int64_t broker_epoch)
{
	char buf[CLEAN_MARKER_BYTES];
	struct str text = clean_marker_format(buf, broker_epoch);

	return small_file_write(env, dir, CLEAN_MARKER_FILE, text.at, text.n);
}

enum err clean_marker_find(struct env *env, const char *dir, bool *found)
{
	char *text;
	size_t n;
	enum err e = small_file_read(env, dir, CLEAN_MARKER_FILE, TEXT_MAX, &text, &n);

	*found = e != ERR_NOT_FOUND;
	mem_free(text);
	return e == ERR_NOT_FOUND || e == ERR_LIMIT ? ERR_OK : e;
}

enum err clean_marker_read(struct env *env, const char *dir, bool *found, int64_t *broker_epoch)
{
	char *text;
	size_t n;
	enum err e = small_file_read(env, dir, CLEAN_MARKER_FILE, TEXT_MAX, &text, &n);

	*found = e != ERR_NOT_FOUND;
	*broker_epoch = -1;
	if (e == ERR_NOT_FOUND)
		return ERR_OK;
	if (e != ERR_OK && e != ERR_LIMIT)
		return e;
	if (e != ERR_OK || parse_i64(small_file_value((struct str){ text, n }, "\"brokerEpoch\""),
				     broker_epoch) != ERR_OK)
		*broker_epoch = -1;
	mem_free(text);
	return ERR_OK;
}

enum err clean_marker_remove(struct env *env, const char *dir)
{
	enum err e = small_file_remove(env, dir, CLEAN_MARKER_FILE);

	return e == ERR_OK ? env->files->sync_dir(env, dir) : e;
}
