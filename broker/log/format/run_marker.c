/* run_marker.c - see the header for what it proves. */
#include "broker/log/format/run_marker.h"

#include <stdio.h>

#include "broker/log/format/checkpoint.h"
#include "broker/log/format/clean_marker.h"
#include "common/base/crc32c.h"

#define FILE_NAME ".weir_running"
#define TEXT_MAX 4096
#define MARKER_BYTES 160

static struct uuid boot_id(struct env *);

bool run_marker_works(struct env *env)
{
	return !uuid_is_zero(boot_id(env));
}

/* Continues the checksum; -1 if it is -1 already, or the file cannot be read. */
static int64_t checksum_file(struct env *env, const char *dir, const char *name, int64_t crc)
{
	char *text;
	size_t n;

	if (crc < 0 || small_file_read(env, dir, name, CHECKPOINT_BYTES_MAX, &text, &n) != ERR_OK)
		return -1;
	crc = crc32c((uint32_t)crc, text, n);
	mem_free(text);
	return crc;
}

/* Of the files that a clean stop leaves; -1 if one cannot be read. */
static int64_t checksum_stop_files(struct env *env, const char *dir)
{
	return checksum_file(env, dir, CHECKPOINT_RECOVERY_POINT,
			     checksum_file(env, dir, CLEAN_MARKER_FILE, 0));
}

static bool has_other_stop_files(struct env *env, const char *dir, struct str marker)
{
	int64_t expected, found;

	if (parse_i64(small_file_value(marker, "\"checksum\""), &expected) != ERR_OK ||
	    expected < 0)
		return false;
	found = checksum_stop_files(env, dir);
	return found >= 0 && found != expected;
}

/* In place and always as long: a full disk must not stand between a restart and its proof, and one
 * write of so few bytes is whole or not there, whatever kills the process. */
static enum err write_marker(struct env *env, const char *path, int64_t broker_epoch,
			     bool is_running, int64_t checksum)
{
	char id[UUID_TEXT], file_text[UUID_TEXT], buf[MARKER_BYTES + 1];
	struct file_iov iov = { buf, MARKER_BYTES };
	struct file *file;
	struct text t;
	enum err e = env->files->open(env, path, FILE_WRITE | FILE_CREATE, &file);

	if (e)
		return e;
	uuid_text(boot_id(env), id);
	uuid_text(file_id(env, path), file_text);
	text_init(&t, buf, sizeof(buf));
	text_printf(&t,
		    "{\"version\":0,\"brokerEpoch\":%lld,\"bootId\":\"%s\",\"file\":\"%s\","
		    "\"checksum\":%lld,\"running\":%d}\n",
		    (long long)broker_epoch, id, file_text, (long long)checksum, is_running);
	ASSERT(!t.cut);
	memset(buf + t.n, ' ', MARKER_BYTES - t.n);
	e = file->ops->writev(file, &iov, 1, 0);
	if (!e && !is_running)
		e = file->ops->sync(file);
	file_put(file);
	return e;
}

enum err run_marker_write(struct env *env, const char *dir, int64_t broker_epoch)
{
	char path[SMALL_PATH_MAX];
	enum err e;

	if (!run_marker_works(env))
		return run_marker_remove(env, dir);
	snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
	/* Also without an epoch: a copy that is taken now must say that the broker was running. */
	e = write_marker(env, path, broker_epoch, true, -1);
	return e && broker_epoch < 0 ? run_marker_revoke(env, dir) : e;
}

enum err run_marker_renew(struct env *env, const char *dir)
{
	char path[SMALL_PATH_MAX], fresh[SMALL_PATH_MAX];
	struct run_marker was, now;
	enum err e = run_marker_read(env, dir, &was);

	if (e || was.broker_epoch < 0)
		return e;
	snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
	snprintf(fresh, sizeof(fresh), "%s/" FILE_NAME ".tmp", dir);
	if ((e = write_marker(env, fresh, was.broker_epoch, true, -1)) ||
	    (e = run_marker_read(env, dir, &now)))
		return e;
	/* A registration on another thread has changed it: the next checkpoint renews that one. */
	return now.broker_epoch == was.broker_epoch ? env->files->rename(env, fresh, path) : ERR_OK;
}

/* The directory is synced because run_marker_renew leaves its rename unsynced. */
enum err run_marker_prepare_stop(struct env *env, const char *dir, int64_t clean_epoch)
{
	char path[SMALL_PATH_MAX], buf[CLEAN_MARKER_BYTES];
	struct str clean = clean_marker_format(buf, clean_epoch);
	struct run_marker was;
	int64_t checksum;
	enum err e = run_marker_read(env, dir, &was);

	if (e || !was.was_running)
		return e;
	snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
	checksum = checksum_file(env, dir, CHECKPOINT_RECOVERY_POINT, crc32c(0, clean.at, clean.n));
	e = write_marker(env, path, was.broker_epoch, false, checksum);
	return e ? e : env->files->sync_dir(env, dir);
}

/* If both fail, the next start takes the directory for a copy, and its replicas catch up first. */
void run_marker_stop(struct env *env, const char *dir)
{
	char path[SMALL_PATH_MAX];
	struct run_marker was;

	snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
	if (run_marker_read(env, dir, &was) != ERR_OK ||
	    (was.was_running && write_marker(env, path, was.broker_epoch, false,
					     checksum_stop_files(env, dir)) != ERR_OK))
		(void)env->files->unlink(env, path);
}

enum err run_marker_read(struct env *env, const char *dir, struct run_marker *out)
{
	struct uuid boot = boot_id(env), was, file;
	char path[SMALL_PATH_MAX];
	int64_t epoch;
	char *text;
	size_t n;
	enum err e = small_file_read(env, dir, FILE_NAME, TEXT_MAX, &text, &n);
	struct str all;

	*out = (struct run_marker){ .broker_epoch = -1 };
	if (e != ERR_OK)
		return e == ERR_NOT_FOUND || e == ERR_LIMIT ? ERR_OK : e;
	all = (struct str){ text, n };
	/* Only a clean stop syncs the marker, so an incomplete one is a running broker's.  Other
	 * files than that stop has left show a copy that lacked the marker, or had an old one. */
	if (parse_i64(small_file_value(all, "\"brokerEpoch\""), &epoch) != ERR_OK ||
	    !str_has_suffix(str_trim(all), STR("}")) || has_other_stop_files(env, dir, all)) {
		out->was_running = true;
		mem_free(text);
		return ERR_OK;
	}
	snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
	out->was_running = str_eq(small_file_value(all, "\"running\""), STR("1"));
	out->is_old = small_file_value(all, "\"checksum\"").n == 0;
	out->is_copy = uuid_parse(small_file_value(all, "\"file\""), &file) != ERR_OK ||
		       !uuid_eq(file, file_id(env, path));
	if (!out->is_copy && !uuid_is_zero(boot) &&
	    uuid_parse(small_file_value(all, "\"bootId\""), &was) == ERR_OK && uuid_eq(boot, was))
		out->broker_epoch = epoch;
	mem_free(text);
	return ERR_OK;
}

enum err run_marker_remove(struct env *env, const char *dir)
{
	return small_file_remove(env, dir, FILE_NAME);
}

/* The unlink needs no space and no descriptor, so only its failure counts. */
enum err run_marker_revoke(struct env *env, const char *dir)
{
	char path[SMALL_PATH_MAX];
	struct file *empty;
	enum err e = run_marker_remove(env, dir);

	snprintf(path, sizeof(path), "%s/" FILE_NAME, dir);
	if (!e && env->files->open(env, path, FILE_WRITE | FILE_CREATE, &empty) == ERR_OK)
		file_put(empty);
	return e;
}

static struct uuid boot_id(struct env *env)
{
	struct uuid id = { { 0 } };

	if (env->files->boot_id)
		env->files->boot_id(env, &id);
	return id;
}
