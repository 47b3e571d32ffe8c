/* directory.c - see directory.h.
 *
 * A put writes a file in the folder KEY~partial, syncs it, and links it to KEY.  A link never
 * replaces a file, on NFS either.  What a crash leaves in that folder belongs to the key: the next
 * put or remove of the key deletes it, and listings omit it.
 *
 * The root is never created, because its absence may mean that a volume is not mounted.  Functions
 * that return an int return 0 or an errno value. */
#include "common/store/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/store/checks.h"

#define PARTIAL "~partial"
#define PATH_BYTES (STORE_KEY_BYTES + NAME_MAX + 2)
#define BUFFER_BYTES (64 << 10)
#define CREATE_ATTEMPTS 100

struct directory {
	struct store base;
	_Atomic bool is_cancelled;
	char url[PATH_MAX];
};

struct operation {
	struct directory *store;
	const char *verb, *key;
	int root;
	char partial[PATH_BYTES];
	struct text *why;
};

static enum err explain_failure(const struct operation *op, enum err e, const char *cause)
{
	text_printf(op->why, "cannot %s %s/", op->verb, op->store->url);
	text_shown(op->why, str_of(op->key));
	text_printf(op->why, ": %s", cause);
	return e;
}

/* Never ERR_NOT_FOUND or ERR_EXISTS, which are statements about the key. */
static enum err explain_errno(const struct operation *op, int error)
{
	enum err e = error == EACCES ? ERR_DENIED : err_of_errno(error);

	if (e == ERR_NOT_FOUND || e == ERR_EXISTS)
		e = ERR_IO;
	return e ? explain_failure(op, e, strerrordesc_np(error)) : ERR_OK;
}

static enum err check_cancelled(const struct operation *op)
{
	return op->store->is_cancelled ? explain_failure(op, ERR_CLOSED, "cancelled") : ERR_OK;
}

static enum err begin_operation(struct operation *op, struct store *s, const char *verb,
				const char *key, struct text *why)
{
	enum err e;

	*op = (struct operation){ CONTAINER_OF(s, struct directory, base), verb, key, .why = why };
	if ((e = store_check_key(key, why)) || (e = check_cancelled(op)))
		return e;
	(void)snprintf(op->partial, PATH_BYTES, "%s" PARTIAL "/", key);
	op->root = open(s->url + strlen(DIRECTORY_SCHEME), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (op->root >= 0)
		return ERR_OK;
	if (errno != ENOENT && errno != ENOTDIR)
		return explain_errno(op, errno);
	text_printf(why, "the directory of %s does not exist: create or mount it", s->url);
	return ERR_INVALID;
}

/* ---- folders --------------------------------------------------------------------------------- */

static DIR *open_folder(int root, const char *path)
{
	int fd = openat(root, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *folder = fd < 0 ? NULL : fdopendir(fd);

	if (fd >= 0 && !folder)
		close(fd);
	return folder;
}

static int create_folder(int root, const char *path)
{
	return mkdirat(root, path, 0777) && errno != EEXIST ? errno : 0;
}

/* A folder that is gone needs only the sync of its parent. */
static int sync_folder(int root, const char *path)
{
	int fd = openat(root, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), error;

	if (fd < 0)
		return errno == ENOENT ? 0 : errno;
	error = fsync(fd) ? errno : 0;
	close(fd);
	return error;
}

static int visit_parents(int root, const char *path, int (*visit)(int root, const char *path))
{
	char parent[PATH_BYTES];
	int error = 0;

	for (const char *end = strchr(path, '/'); end && !error; end = strchr(end + 1, '/')) {
		(void)snprintf(parent, sizeof(parent), "%.*s", (int)(end - path), path);
		error = visit(root, parent);
	}
	return error;
}

/* All of them, because another writer may have created one and not yet synced it. */
static int sync_parents(const struct operation *op)
{
	return fsync(op->root) ? errno : visit_parents(op->root, op->key, sync_folder);
}

/* As in S3, a folder exists only while it has an object. */
static void remove_empty_folders(struct operation *op)
{
	for (char *end; (end = strrchr(op->partial, '/'));) {
		*end = '\0';
		if (unlinkat(op->root, op->partial, AT_REMOVEDIR) && errno != ENOENT)
			return;
	}
}

static int remove_partial_files(const struct operation *op)
{
	char path[PATH_BYTES];
	DIR *folder;
	int error = 0;

	(void)snprintf(path, sizeof(path), "%s" PARTIAL, op->key);
	if (!(folder = open_folder(op->root, path)))
		return errno == ENOENT ? 0 : errno;
	for (const struct dirent *entry; (entry = readdir(folder));)
		if (entry->d_name[0] != '.' && unlinkat(dirfd(folder), entry->d_name, 0) &&
		    errno != ENOENT)
			error = errno;
	closedir(folder);
	return error;
}

/* ---- reading --------------------------------------------------------------------------------- */

static enum err read_size(const struct operation *op, int64_t *bytes)
{
	struct stat st = { 0 };

	if (fstatat(op->root, op->key, &st, 0) && errno != ENOENT)
		return explain_errno(op, errno);
	*bytes = st.st_size;
	return S_ISREG(st.st_mode) ? ERR_OK
				   : explain_failure(op, ERR_NOT_FOUND, "the object is missing");
}

static enum err read_range(const struct operation *op, int64_t at, int64_t end,
			   struct store_sink sink)
{
	char buffer[BUFFER_BYTES] not_zeroed;
	int fd = openat(op->root, op->key, O_RDONLY | O_CLOEXEC);
	enum err e = ERR_OK;

	if (fd < 0)
		return explain_errno(op, errno);
	while (!e && at < end && !(e = check_cancelled(op))) {
		ssize_t n = pread(fd, buffer, (size_t)i64_min(end - at, BUFFER_BYTES), at);

		if (n <= 0)
			e = explain_errno(op, n < 0 ? errno : EIO);
		else
			e = sink.write(sink.arg, (struct str){ buffer, (size_t)n });
		at += n;
	}
	close(fd);
	return e;
}

static enum err get_object(struct store *s, const char *key, struct store_range range,
			   struct store_sink sink, struct text *why)
{
	struct operation op;
	int64_t bytes = 0;
	enum err e = begin_operation(&op, s, "read", key, why);

	if (e)
		return e;
	if (!(e = read_size(&op, &bytes)) && i64_max(range.bytes, 0) > bytes - range.at)
		e = explain_failure(&op, ERR_CORRUPT, "the object is truncated");
	if (!e)
		e = read_range(&op, range.at, range.bytes < 0 ? bytes : range.at + range.bytes,
			       sink);
	if (e && why->n == 0)
		explain_failure(&op, e, err_text(e));
	close(op.root);
	return e;
}

static enum err get_object_size(struct store *s, const char *key, int64_t *bytes, struct text *why)
{
	struct operation op;
	enum err e = begin_operation(&op, s, "read", key, why);

	if (e)
		return e;
	e = read_size(&op, bytes);
	close(op.root);
	return e;
}

static enum err visit_entries(const struct operation *op, DIR *folder, store_visit_fn *visit,
			      void *arg)
{
	const struct dirent *entry;
	char key[PATH_BYTES];
	struct stat st;
	enum err e;

	for (errno = 0; (entry = readdir(folder)); errno = 0) {
		const char *name = entry->d_name;
		bool is_partial = str_has_suffix(str_of(name), STR(PARTIAL));
		struct store_entry found;

		if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
		    (is_partial && !op->store->base.lists_unfinished))
			continue;
		if (fstatat(dirfd(folder), name, &st, 0)) {
			if (errno == ENOENT)
				continue;
			break;
		}
		(void)snprintf(key, sizeof(key), "%s%s%s", op->key, name,
			       S_ISDIR(st.st_mode) ? "/" : "");
		found = (struct store_entry){ str_of(key), S_ISDIR(st.st_mode) ? 0 : st.st_size };
		if (is_partial && S_ISDIR(st.st_mode))
			found = (struct store_entry){ { key, found.key.n - strlen(PARTIAL "/") },
						      -1 };
		if ((e = visit(arg, &found)))
			return e;
	}
	return explain_errno(op, errno);
}

static enum err list_folder(struct store *s, const char *key, store_visit_fn *visit, void *arg,
			    struct text *why)
{
	struct operation op;
	DIR *folder;
	enum err e = begin_operation(&op, s, "list", key, why);

	if (e)
		return e;
	if ((folder = open_folder(op.root, key[0] ? key : "."))) {
		e = visit_entries(&op, folder, visit, arg);
		closedir(folder);
	} else if (errno != ENOENT && errno != ENOTDIR) {
		e = explain_errno(&op, errno);
	}
	close(op.root);
	return e;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Another call may remove a folder between its creation and its use. */
static int create_partial_file(const struct operation *op, char path[PATH_BYTES], int *fd)
{
	unsigned long long id;
	int error = ENOENT;

	if (getentropy(&id, sizeof(id)))
		return errno;
	(void)snprintf(path, PATH_BYTES, "%s" PARTIAL "/%016llx", op->key, id);
	for (int i = 0; i < CREATE_ATTEMPTS && error == ENOENT; i++)
		if (!(error = visit_parents(op->root, path, create_folder)) &&
		    (*fd = openat(op->root, path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)) <
			    0)
			error = errno;
	return error;
}

static enum err write_body(const struct operation *op, int fd, const struct store_body *body)
{
	char buffer[BUFFER_BYTES] not_zeroed;
	enum err e;

	for (int64_t at = 0; at < body->bytes; at += BUFFER_BYTES) {
		size_t n = (size_t)i64_min(body->bytes - at, BUFFER_BYTES);
		ssize_t written;

		if ((e = check_cancelled(op)))
			return e;
		if ((e = body->read(body->arg, buffer, n, at)))
			return explain_failure(op, e, "its source cannot be read");
		if ((written = write(fd, buffer, n)) != (ssize_t)n)
			return explain_errno(op, written < 0 ? errno : ENOSPC);
	}
	return fsync(fd) ? explain_errno(op, errno) : ERR_OK;
}

/* A link also fails if a faster writer of this key has removed our file. */
static enum err link_object(const struct operation *op, const char *path,
			    const struct store_body *body)
{
	int error = linkat(op->root, path, op->root, op->key, 0) ? errno : 0;

	if (error && faccessat(op->root, op->key, F_OK, 0) == 0)
		return store_compare_object(&op->store->base, op->key, body, op->why);
	return explain_errno(op, error);
}

static enum err put_object(struct store *s, const char *key, const struct store_body *body,
			   struct text *why)
{
	struct operation op;
	char path[PATH_BYTES];
	int fd = -1;
	enum err e = begin_operation(&op, s, "write", key, why);

	if (e)
		return e;
	e = explain_errno(&op, create_partial_file(&op, path, &fd));
	if (fd >= 0) {
		e = write_body(&op, fd, body);
		close(fd);
		if (!e && !(e = link_object(&op, path, body)))
			(void)remove_partial_files(&op);
		(void)unlinkat(op.root, path, 0);
	}
	remove_empty_folders(&op);
	if (!e)
		e = explain_errno(&op, sync_parents(&op));
	close(op.root);
	return e;
}

/* It syncs, because the caller will forget the key. */
static enum err remove_object(struct store *s, const char *key, struct text *why)
{
	struct operation op;
	enum err e = begin_operation(&op, s, "delete", key, why);
	int error;

	if (e)
		return e;
	error = remove_partial_files(&op);
	if (unlinkat(op.root, key, 0) && errno != ENOENT)
		error = errno;
	remove_empty_folders(&op);
	e = explain_errno(&op, error ? error : sync_parents(&op));
	close(op.root);
	return e;
}

static void cancel_calls(struct store *s)
{
	CONTAINER_OF(s, struct directory, base)->is_cancelled = true;
}

static void destroy_store(struct store *s)
{
	mem_free(CONTAINER_OF(s, struct directory, base));
}

enum err directory_store_open(struct str url, struct store **out, struct text *why)
{
	struct directory *d;

	if (!str_has_prefix(url, STR(DIRECTORY_SCHEME "/")) || url.n >= PATH_MAX) {
		text_printf(why,
			    "a directory's URL needs an absolute path, as in file:///mnt/weir");
		return ERR_INVALID;
	}
	d = mem_alloc(sizeof(*d));
	memcpy(d->url, url.at, url.n);
	d->base = (struct store){ .url = d->url,
				  .put = put_object,
				  .get = get_object,
				  .get_size = get_object_size,
				  .remove = remove_object,
				  .list = list_folder,
				  .cancel = cancel_calls,
				  .destroy = destroy_store };
	*out = &d->base;
	return ERR_OK;
}
