/* backup_dir.c - see backup_dir.h. */
#include "controller/cli/backup/backup_dir.h"

#include "common/base/crc32c.h"
#include "common/base/map.h"
#include "common/base/text.h"
#include "controller/cli/backup/backup_store.h"
#include "controller/cli/base/files.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/store_client.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROOT_BYTES_MAX 3000 /* leaves room for the longest name below it */
#define FILE_BYTES ((int64_t)256 << 20)
#define MANIFEST "manifest"
#define DIRS_ABOVE_FILE 3 /* data/N/TOPIC-P */

static const char *path_in(const struct backup_dir *d, const char *name)
{
	return arena_printf(&d->cli->mem, "%s/%s", d->path, name).at;
}

const char *backup_dir_manifest_path(const struct backup_dir *d, int64_t generation)
{
	if (d->store)
		return backup_store_manifest_path(d->store, generation);
	if (generation == 0)
		return path_in(d, MANIFEST);
	return arena_printf(&d->cli->mem, "%s/" MANIFEST ".%lld", d->path, (long long)generation)
		.at;
}

static int fail_write(const struct backup_dir *d, const char *path)
{
	bool is_full = errno == ENOSPC || errno == EDQUOT;

	return cli_fail(d->cli, CLI_FAILED, "cannot write %s: %s%s; earlier generations are intact",
			path, strerror(errno),
			is_full ? ". The backup disk is full: add space, or run weir backup prune"
				: "");
}

/* ---- opening --------------------------------------------------------------------------------- */

static int compare_i64(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* *is_foreign: it has files, but neither a lock nor a manifest. */
static int list_dir(struct backup_dir *d, bool *is_foreign)
{
	DIR *dir = opendir(d->path);
	bool is_ours = false, is_empty = true;
	const struct dirent *e;
	int64_t generation;

	if (!dir)
		return cli_fail(d->cli, errno == ENOENT ? CLI_MISSING : CLI_FAILED, "%s: %s",
				d->path, strerror(errno));
	d->n_earlier = 0;
	while ((e = readdir(dir))) {
		is_ours |= strcmp(e->d_name, "lock") == 0 || strcmp(e->d_name, MANIFEST) == 0;
		is_empty &= e->d_name[0] == '.' || strcmp(e->d_name, "lost+found") == 0;
		if (strncmp(e->d_name, MANIFEST ".", sizeof(MANIFEST)) != 0 ||
		    parse_i64(str_of(e->d_name + sizeof(MANIFEST)), &generation) || generation < 1)
			continue;
		d->earlier = mem_grow(d->earlier, (size_t)(d->n_earlier + 1) * sizeof(int64_t));
		d->earlier[d->n_earlier++] = generation;
	}
	closedir(dir);
	if (d->n_earlier > 0)
		qsort(d->earlier, (size_t)d->n_earlier, sizeof(int64_t), compare_i64);
	*is_foreign = !is_ours && !is_empty;
	return CLI_OK;
}

/* A reader of a copy without the lock file goes on without a lock. */
static int lock_dir(struct backup_dir *d, bool to_write)
{
	const char *path = path_in(d, "lock");

	d->lock_fd = open(path, (to_write ? O_RDWR | O_CREAT : O_RDONLY) | O_CLOEXEC, 0600);
	if (d->lock_fd < 0)
		return to_write ? fail_write(d, path) : CLI_OK;
	if (flock(d->lock_fd, (to_write ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0)
		return CLI_OK;
	if (errno != EWOULDBLOCK)
		return cli_fail(d->cli, CLI_FAILED, "cannot lock %s: %s", path, strerror(errno));
	return cli_fail(d->cli, CLI_UNSAFE,
			"%s is in use by another weir backup; try again when it has finished",
			d->path);
}

int backup_dir_open(struct backup_dir *d, struct cli *cli, const char *path, bool to_write)
{
	bool is_foreign = false;
	enum err e;
	int code;

	*d = (struct backup_dir){ .cli = cli, .path = path, .lock_fd = -1 };
	if (!*path || strlen(path) > ROOT_BYTES_MAX)
		return cli_fail(cli, CLI_USAGE, "the directory's name is empty or too long");
	if (store_client_is_url(path))
		return backup_store_open(d, to_write);
	if (cli_flag(cli, "store-config"))
		return cli_fail(cli, CLI_USAGE,
				"--store-config needs s3://BUCKET/PREFIX or file:///PATH, not %s",
				path);
	if (to_write && (e = dirs_make(path)))
		return cli_fail(cli, CLI_FAILED, "cannot create %s: %s", path, err_text(e));
	if ((code = list_dir(d, &is_foreign)))
		return code;
	if (to_write && is_foreign)
		return cli_fail(cli, CLI_UNSAFE,
				"%s has files but is not a backup; name a new or empty directory",
				path);
	code = lock_dir(d, to_write);
	return code ? code : list_dir(d, &is_foreign);
}

void backup_dir_close(struct backup_dir *d)
{
	if (d->lock_fd >= 0)
		close(d->lock_fd);
	if (d->store)
		backup_store_close(d->store);
	mem_free(d->earlier);
}

int backup_dir_check_store(const struct backup_dir *d)
{
	return d->store ? backup_store_check_requests(d->store) : CLI_OK;
}

/* ---- manifests ------------------------------------------------------------------------------- */

bool backup_dir_is_new(const struct backup_dir *d)
{
	if (d->store)
		return !backup_store_has_generation(d->store, 0);
	return d->n_earlier == 0 && access(backup_dir_manifest_path(d, 0), F_OK) != 0 &&
	       errno == ENOENT;
}

const char *backup_dir_read_manifest(struct backup_dir *d, int64_t generation,
				     Weir__BackupManifest **m)
{
	const char *problem;
	struct str bytes;
	enum err e;

	if (d->store)
		return backup_store_read_manifest(d->store, generation, m);
	if ((e = file_read_all(d->cli, backup_dir_manifest_path(d, generation), &bytes)))
		return e == ERR_NOT_FOUND ? "missing" : err_text(e);
	problem = backup_manifest_parse(&d->cli->mem, bytes, m);
	if (!problem && generation > 0 && (*m)->generation != generation)
		return "damaged: it describes another generation";
	return problem;
}

int backup_dir_load(struct backup_dir *d, int64_t generation, Weir__BackupManifest **m)
{
	const char *problem = backup_dir_read_manifest(d, 0, m);

	if (!problem && (generation == 0 || generation == (*m)->generation))
		return CLI_OK;
	if (generation > 0 && !(problem = backup_dir_read_manifest(d, generation, m)))
		return CLI_OK;
	if (d->store)
		return backup_store_fail_load(d->store, generation, problem);
	if (generation > 0 && access(backup_dir_manifest_path(d, generation), F_OK) != 0)
		return cli_fail(d->cli, CLI_MISSING, "%s is missing; see: weir backup list %s",
				backup_dir_manifest_path(d, generation), d->path);
	if (generation == 0 && d->n_earlier > 0)
		return cli_fail(d->cli, CLI_FAILED,
				"%s: %s. To go back one generation, move %s to its place",
				backup_dir_manifest_path(d, 0), problem,
				backup_dir_manifest_path(d, d->earlier[d->n_earlier - 1]));
	if (backup_dir_is_new(d))
		return cli_fail(d->cli, CLI_MISSING,
				"%s is missing: the directory has no finished backup",
				backup_dir_manifest_path(d, 0));
	return cli_fail(d->cli, CLI_FAILED, "%s: %s%s", backup_dir_manifest_path(d, generation),
			problem,
			generation > 0 ? ""
				       : ". There is no earlier generation: if a second attempt "
					 "fails too, back up to a new directory");
}

int backup_dir_check_newest(const struct backup_dir *d, const Weir__BackupManifest *m)
{
	if (d->n_earlier == 0 || d->earlier[d->n_earlier - 1] <= m->generation)
		return CLI_OK;
	return cli_fail(d->cli, CLI_UNSAFE,
			"%s/manifest is older than manifest.%lld; put the newest in its place",
			d->path, (long long)d->earlier[d->n_earlier - 1]);
}

static bool write_at(int fd, struct str bytes, int64_t at)
{
	for (size_t done = 0; done < bytes.n;) {
		ssize_t n = pwrite(fd, bytes.at + done, bytes.n - done, at + (int64_t)done);

		if (n < 0)
			return false;
		done += (size_t)n;
	}
	return true;
}

/* Keeps the errno of the first failure. */
static bool close_after(int fd, bool ok)
{
	int why = errno;

	if (fd >= 0 && close(fd) != 0 && ok)
		return false;
	errno = why;
	return ok;
}

static int write_manifest(struct backup_dir *d, const Weir__BackupManifest *m, const char *path)
{
	const char *temporary = path_in(d, MANIFEST ".new");
	struct str bytes = backup_manifest_pack(&d->cli->mem, m);
	int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (!close_after(fd, fd >= 0 && write_at(fd, bytes, 0) && fsync(fd) == 0) ||
	    !path_sync(d->path) || rename(temporary, path) != 0 || !path_sync(d->path))
		return fail_write(d, path);
	return CLI_OK;
}

/* The files of this generation with their directory, and the one that may have grown. */
static int sync_partition(struct backup_dir *d, const Weir__BackupTopic *t, size_t number,
			  const Weir__BackupTopic *before, int64_t generation)
{
	const Weir__BackupPartition *p = t->partitions[number];
	const Weir__BackupPartition *was =
		before && number < before->n_partitions ? before->partitions[number] : NULL;
	char path[BACKUP_PATH_BYTES];

	for (size_t i = 0; i < p->n_files; i++) {
		bool is_new = p->files[i]->generation == generation;

		if (!is_new && (!was || p->files[i]->end_offset <= was->end_offset))
			continue;
		backup_file_path(d, t->name, (int32_t)number, p->files[i], path);
		if (!path_sync(path))
			return fail_write(d, path);
		*strrchr(path, '/') = '\0';
		if (is_new && i + 1 == p->n_files && !path_sync(path))
			return fail_write(d, path);
	}
	return CLI_OK;
}

int backup_dir_commit(struct backup_dir *d, const Weir__BackupManifest *previous,
		      const Weir__BackupManifest *next)
{
	const char *data = path_in(d, "data");
	const char *own =
		arena_printf(&d->cli->mem, "%s/%lld", data, (long long)next->generation).at;
	bool is_foreign;
	int code = CLI_OK;

	if (d->store)
		return backup_store_commit(d->store, next);
	for (size_t i = 0; i < next->n_topics; i++) {
		const Weir__BackupTopic *t = next->topics[i];
		const Weir__BackupTopic *before = backup_topic_named(previous, t->name);

		for (size_t k = 0; !code && k < t->n_partitions; k++)
			code = sync_partition(d, t, k, before, next->generation);
	}
	if (!code && (!path_sync(own) || !path_sync(data)) && errno != ENOENT)
		code = fail_write(d, own);
	if (!code && previous)
		code = write_manifest(d, previous,
				      backup_dir_manifest_path(d, previous->generation));
	code = code ? code : list_dir(d, &is_foreign);
	return code ? code : backup_dir_replace_newest(d, next);
}

int backup_dir_replace_newest(struct backup_dir *d, const Weir__BackupManifest *m)
{
	if (d->store)
		return backup_store_commit(d->store, m);
	return write_manifest(d, m, backup_dir_manifest_path(d, 0));
}

/* ---- files of batches ------------------------------------------------------------------------ */

void backup_file_path(const struct backup_dir *d, const char *topic, int32_t partition,
		      const Weir__BackupFile *f, char out[BACKUP_PATH_BYTES])
{
	if (d->store)
		snprintf(out, BACKUP_PATH_BYTES, "%s/data/%s-%d/%020lld.%016llx.log", d->path,
			 topic, partition, (long long)f->base_offset,
			 (unsigned long long)f->object_id);
	else
		snprintf(out, BACKUP_PATH_BYTES, "%s/data/%lld/%s-%d/%020lld.log", d->path,
			 (long long)f->generation, topic, partition, (long long)f->base_offset);
}

void backup_file_begin(const struct backup_dir *d, Weir__BackupFile *f)
{
	if (d->store)
		backup_store_begin_file(d->store, f);
}

bool backup_file_can_grow(const struct backup_dir *d, const Weir__BackupFile *f)
{
	return d->store ? backup_store_is_staged(d->store, f) : f->bytes < FILE_BYTES;
}

const char *backup_file_read(const struct backup_dir *d, const char *path, int64_t at, int64_t n,
			     void *to)
{
	ssize_t got = 1;
	int fd;

	if (d->store)
		return backup_store_read(d->store, path, at, n, to);
	if ((fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
		return errno == ENOENT ? "missing" : strerror(errno);
	for (int64_t done = 0; done < n && got > 0; done += got)
		got = pread(fd, (char *)to + done, (size_t)(n - done), at + done);
	if (!close_after(fd, got >= 0))
		return strerror(errno);
	return got > 0 ? NULL : BACKUP_TRUNCATED;
}

static int64_t get_file_size(const struct backup_dir *d, const char *path)
{
	struct stat st;

	if (d->store)
		return backup_store_get_size(d->store, path);
	return stat(path, &st) == 0 ? st.st_size : -1;
}

bool backup_dir_has_files(const struct backup_dir *d, const char *topic, int32_t number,
			  const Weir__BackupPartition *p)
{
	char path[BACKUP_PATH_BYTES];

	for (size_t i = 0; i < p->n_files; i++) {
		backup_file_path(d, topic, number, p->files[i], path);
		if (get_file_size(d, path) < p->files[i]->bytes)
			return false;
	}
	return true;
}

/* Only the owner may read the records. */
static bool make_parents(const struct backup_dir *d, const char *path)
{
	char parent[BACKUP_PATH_BYTES];

	for (const char *at = path + strlen(d->path) + 1; (at = strchr(at, '/')); at++) {
		snprintf(parent, sizeof(parent), "%.*s", (int)(at - path), path);
		if (mkdir(parent, 0700) != 0 && errno != EEXIST)
			return false;
	}
	return true;
}

/* The truncation removes what an interrupted run left.  Writeback starts at once, so that little is
 * left for the commit to wait for. */
static int append_to_disk(const struct backup_dir *d, const char *path, const Weir__BackupFile *f,
			  struct str batches)
{
	int fd = f->bytes > 0 || make_parents(d, path)
			 ? open(path, O_WRONLY | O_CLOEXEC | (f->bytes > 0 ? 0 : O_CREAT), 0600)
			 : -1;
	bool ok = fd >= 0 && ftruncate(fd, f->bytes) == 0 && write_at(fd, batches, f->bytes);

	if (ok)
		(void)sync_file_range(fd, f->bytes, 0, SYNC_FILE_RANGE_WRITE);
	return close_after(fd, ok) ? CLI_OK : fail_write(d, path);
}

int backup_file_append(const struct backup_dir *d, const char *path, Weir__BackupFile *f,
		       struct str batches)
{
	int code = d->store ? backup_store_append(d->store, path, f, batches)
			    : append_to_disk(d, path, f, batches);

	if (code)
		return code;
	f->bytes += (int64_t)batches.n;
	f->crc = crc32c(f->crc, batches.at, batches.n);
	return CLI_OK;
}

/* ---- pruning --------------------------------------------------------------------------------- */

struct file_use {
	int64_t bytes; /* the most that a manifest covers */
};
struct used_files {
	struct arena mem;
	struct strmap by_path; /* -> struct file_use */
};

static void note_file(const struct backup_dir *d, const char *path, int64_t bytes,
		      struct used_files *used)
{
	struct str name = str_of(path + strlen(d->path));
	struct file_use *use = strmap_find(&used->by_path, name);

	if (!use) {
		use = arena_must(&used->mem, sizeof(*use));
		strmap_put(&used->by_path, arena_str(&used->mem, name), use);
	}
	use->bytes = i64_max(use->bytes, bytes);
}

static void note_partition(struct backup_dir *d, const Weir__BackupTopic *t, size_t number,
			   struct used_files *used)
{
	char path[BACKUP_PATH_BYTES];

	for (size_t i = 0; i < t->partitions[number]->n_files; i++) {
		const Weir__BackupFile *f = t->partitions[number]->files[i];

		backup_file_path(d, t->name, (int32_t)number, f, path);
		note_file(d, path, f->bytes, used);
	}
}

/* False: the manifest cannot be read, so any file may be in use. */
static bool note_manifest(struct backup_dir *d, int64_t generation, struct used_files *used)
{
	struct arena_mark mark = arena_mark(&d->cli->mem);
	Weir__BackupManifest *m = NULL;
	const char *problem = backup_dir_read_manifest(d, generation, &m);

	if (problem)
		fprintf(stderr, "note: %s: %s; no old files are removed while it is there\n",
			backup_dir_manifest_path(d, generation), problem);
	note_file(d, backup_dir_manifest_path(d, generation), INT64_MAX, used);
	for (size_t i = 0; !problem && i < m->n_topics; i++)
		for (size_t k = 0; k < m->topics[i]->n_partitions; k++)
			note_partition(d, m->topics[i], k, used);
	arena_release(&d->cli->mem, mark);
	return !problem;
}

static void remove_empty_parents(char *path)
{
	for (int i = 0; i < DIRS_ABOVE_FILE; i++) {
		*strrchr(path, '/') = '\0';
		if (rmdir(path) != 0)
			return;
	}
}

/* Deletes the file if `use` is NULL.  Returns the bytes that were freed. */
static int64_t shrink_file(char *path, const struct file_use *use)
{
	struct stat st;

	if (stat(path, &st) != 0 || (use && st.st_size <= use->bytes))
		return 0;
	if ((use ? truncate(path, use->bytes) : unlink(path)) != 0) {
		fprintf(stderr, "note: cannot %s %s: %s\n", use ? "truncate" : "delete", path,
			strerror(errno));
		return 0;
	}
	if (!use)
		remove_empty_parents(path);
	return st.st_size - (use ? use->bytes : 0);
}

static int64_t remove_unused(struct backup_dir *d, const struct used_files *used)
{
	char pattern[2 * BACKUP_PATH_BYTES], *to = pattern;
	int64_t freed = 0;
	glob_t found;

	for (const char *c = d->path; *c; *to++ = *c++)
		if (strchr("\\*?[", *c))
			*to++ = '\\';
	snprintf(to, BACKUP_PATH_BYTES / 4, "/data/[1-9]*/*-[0-9]*/[0-9]*.log");
	if (glob(pattern, GLOB_NOSORT | GLOB_PERIOD, NULL, &found) != 0)
		return 0;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		char *path = found.gl_pathv[i], *name = path + strlen(path);

		for (int slashes = 0; slashes <= DIRS_ABOVE_FILE;)
			slashes += *--name == '/';
		freed += shrink_file(path, strmap_find(&used->by_path, str_of(name)));
	}
	globfree(&found);
	return freed;
}

int backup_dir_delete_manifest(struct backup_dir *d, int64_t generation)
{
	const char *path = backup_dir_manifest_path(d, generation);

	if (d->store)
		return backup_store_delete_generation(d->store, generation);
	if (unlink(path) != 0)
		return cli_fail(d->cli, CLI_FAILED, "cannot delete %s: %s", path, strerror(errno));
	return CLI_OK;
}

/* The deletion of manifests is synced first, so that none returns without its files. */
void backup_dir_remove_unused(struct backup_dir *d)
{
	struct used_files used;
	bool is_foreign, is_known;
	int64_t freed = 0;

	if (d->store ? !backup_store_refresh(d->store) : list_dir(d, &is_foreign) != CLI_OK)
		return;
	arena_init(&used.mem, d->cli->mem.max_bytes);
	strmap_init(&used.by_path, 0);
	is_known = backup_dir_is_new(d) || note_manifest(d, 0, &used);
	for (int i = 0; is_known && i < d->n_earlier; i++)
		is_known = note_manifest(d, d->earlier[i], &used);
	if (is_known && d->store)
		freed = backup_store_remove_unused(d->store, &used.by_path);
	else if (is_known && path_sync(d->path))
		freed = remove_unused(d, &used);
	if (freed > 0)
		fprintf(stderr, "deleted %s of data that no generation uses\n",
			text_of_bytes(d->cli, freed));
	strmap_fini(&used.by_path);
	arena_fini(&used.mem);
}
