/* files.c - reads and writes whole files.  A file is replaced atomically, by a rename. */
#include "controller/cli/base/files.h"
#include "common/base/conf/properties.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/env/config_providers.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 4096
#define CHUNK 4096
#define TEXT_BYTES_MAX ((size_t)64 << 20)
#define FILE_BYTES_MAX ((size_t)256 << 20) /* far beyond any that we write */

/* Whoever types a command hears when a place is closed to him, or of the wrong kind. */
static enum err err_of(int why)
{
	if (why == EISDIR || why == ENOTDIR)
		return why == EISDIR ? ERR_IS_DIR : ERR_NOT_DIR;
	return why == EACCES || why == EPERM || why == EROFS ? ERR_DENIED : err_of_errno(why);
}

enum err file_read_all(struct cli *cli, const char *path, struct str *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	size_t n = 0, cap = CHUNK;
	enum err e = ERR_OK;
	char *at = NULL;
	ssize_t got = 0;

	/* A socket, or the pipe of another user, cannot be opened again. */
	if (fd < 0 && strcmp(path, "/dev/stdin") == 0)
		fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
	if (fd < 0)
		return errno == ENOENT || errno == ENOTDIR ? ERR_NOT_FOUND : err_of(errno);
	for (;; cap *= 2) { /* by reading, not by size: files of /proc say 0 */
		at = mem_grow(at, cap);
		while (n < cap && (got = read(fd, at + n, cap - n)) > 0)
			n += (size_t)got;
		if (n < cap || cap >= FILE_BYTES_MAX)
			break;
	}
	if (n == cap)
		e = ERR_LIMIT;
	else if (got < 0)
		e = err_of(errno);
	else
		*out = arena_str(&cli->mem, (struct str){ at, n });
	close(fd);
	mem_free(at);
	return e;
}

enum err file_read_text(struct cli *cli, const char *path, struct str *out)
{
	struct str file;
	enum err e = file_read_all(cli, strcmp(path, "-") == 0 ? "/dev/stdin" : path, &file);
	char *to, *at;
	size_t n;

	if (e || file.n > TEXT_BYTES_MAX)
		return e ? e : ERR_LIMIT;
	at = to = arena_must(&cli->mem, UTF8_BYTES_MAX(file.n));
	n = utf8_of_file(file, at);
	for (size_t i = 0; i < n; i++) /* each line may begin with a mark */
		if (at[i] != UTF8_GUESSED)
			*to++ = at[i];
	*out = (struct str){ at, (size_t)(to - at) };
	if (out->n >= 3 && memcmp(at, "\xef\xbb\xbf", 3) == 0)
		*out = (struct str){ at + 3, out->n - 3 };
	return ERR_OK;
}

/* A device or a pipe must not become a file; a link is replaced, what it names is not touched. */
static bool may_replace(const char *path)
{
	struct stat st;

	return stat(path, &st) != 0 || S_ISREG(st.st_mode);
}

static enum err fill(FILE *f, struct str text)
{
	bool ok = fwrite(text.at, 1, text.n, f) == text.n;
	int why = errno;

	if (fclose(f) != 0)
		return err_of(errno);
	return ok ? ERR_OK : err_of(why);
}

enum err file_write_all(const char *path, struct str text)
{
	char temporary[PATH_BYTES];
	struct text t;
	enum err e;
	FILE *f;

	text_init(&t, temporary, sizeof(temporary));
	text_printf(&t, "%s.new", path);
	if (t.cut)
		return ERR_LIMIT;
	if (!may_replace(path))
		return ERR_EXISTS;
	if (!(f = fopen(temporary, "we")))
		return err_of(errno);
	e = fill(f, text);
	if (!e && rename(temporary, path) != 0)
		e = err_of(errno);
	if (e)
		unlink(temporary);
	return e;
}

enum err file_write_new(const char *path, struct str text)
{
	FILE *f = fopen(path, "wxe");
	enum err e;

	if (!f)
		return err_of(errno);
	e = fill(f, text);
	if (e)
		unlink(path);
	return e;
}

static enum err write_synced(const char *path, struct str text, bool may_overwrite,
			     const struct file_access *access)
{
	char temporary[PATH_BYTES];
	struct text t;
	enum err e = ERR_OK;
	int fd;

	text_init(&t, temporary, sizeof(temporary));
	text_printf(&t, "%s.XXXXXX", path);
	if (t.cut)
		return ERR_LIMIT;
	if ((fd = mkostemp(temporary, O_CLOEXEC)) < 0)
		return err_of(errno);
	if ((access &&
	     (fchown(fd, access->user, access->group) != 0 || fchmod(fd, access->mode) != 0)) ||
	    !file_write_fully(fd, text.at, text.n) || fsync(fd) != 0 ||
	    (may_overwrite ? rename(temporary, path) : link(temporary, path)) != 0)
		e = errno == EEXIST ? ERR_EXISTS : err_of(errno);
	close(fd);
	if (e || !may_overwrite)
		unlink(temporary);
	return e;
}

enum err file_write_private(const char *path, struct str text, bool may_overwrite)
{
	return write_synced(path, text, may_overwrite, NULL);
}

bool path_sync(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), error;

	if (fd < 0)
		return false;
	error = fsync(fd) == 0 ? 0 : errno;
	close(fd);
	errno = error;
	return error == 0;
}

static bool sync_parent(const char *path)
{
	char copy[PATH_BYTES];

	(void)snprintf(copy, sizeof(copy), "%s", path);
	return path_sync(dirname(copy));
}

enum err file_write_owned(const char *path, struct str text, struct file_access access)
{
	enum err e = write_synced(path, text, true, &access);

	return e || sync_parent(path) ? e : err_of(errno);
}

enum err dirs_make(const char *path)
{
	char part[PATH_BYTES];
	size_t n = strlen(path);

	if (n >= sizeof(part))
		return ERR_LIMIT;
	for (size_t i = 1; i <= n; i++) {
		if (path[i] != '/' && path[i] != '\0')
			continue;
		memcpy(part, path, i);
		part[i] = '\0';
		if (mkdir(part, 0755) != 0) {
			if (errno != EEXIST)
				return err_of(errno);
		} else if (!sync_parent(part) && errno != EACCES && errno != EINVAL) {
			return err_of(
				errno); /* the parent need not be readable, or support a sync */
		}
	}
	return ERR_OK;
}

struct str properties_get(struct cli *cli, struct str text, const char *key)
{
	struct properties *file = properties_new(text);
	struct str last = { 0 };
	struct property one;
	const char *why;

	while (!properties_next(file, &one, &why))
		if (str_eq(one.key, str_of(key)))
			last = arena_str(&cli->mem, one.value);
	properties_free(file);
	return last;
}

bool properties_resolve(struct cli *cli, const char *path, struct str *text)
{
	struct config_providers providers = { .mem = &cli->mem };
	char why[1024];

	config_providers_scan(&providers, *text);
	if (!config_providers_resolve_file(&providers, path, text, why, sizeof(why)))
		return true;
	cli_fail(cli, CLI_USAGE, "%s", why);
	return false;
}

bool file_write_fully(int fd, const char *at, size_t n)
{
	for (size_t done = 0; done < n;) {
		ssize_t written = write(fd, at + done, n - done);

		if (written == 0)
			errno = EIO;
		if (written <= 0 && errno != EINTR)
			return false;
		done += written < 0 ? 0 : (size_t)written;
	}
	return true;
}

const char *path_make_absolute(struct cli *cli, const char *path)
{
	char here[PATH_MAX];

	if (path[0] == '/' || !getcwd(here, sizeof(here)))
		return path;
	return arena_printf(&cli->mem, "%s/%s", here, path).at;
}
