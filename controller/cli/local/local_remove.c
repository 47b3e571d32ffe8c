/* local_remove.c - deletes a local cluster's files.
 *
 * Each partition has its own directory, and on a file system mounted with discard each removal
 * waits for milliseconds.  Several processes therefore remove directories in parallel. */
#include "controller/cli/local/local.h"
#include "controller/cli/local/local_console.h"
#include "controller/cli/local/local_secure.h"

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define OPEN_FILES_MAX 16
#define REMOVERS 64
#define TREES_MIN 64 /* fewer are not worth a process */

struct tree {
	const char *path;
	ino_t inode;
};
struct trees {
	struct tree *v;
	int n, cap;
};

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	(void)st;
	(void)kind;
	(void)at;
	return remove(path);
}

static bool remove_tree(const char *path)
{
	return nftw(path, remove_one, OPEN_FILES_MAX, FTW_DEPTH | FTW_PHYS) == 0;
}

static void add_tree(struct trees *t, struct tree one)
{
	if (t->n == t->cap) {
		t->cap = t->cap ? 2 * t->cap : TREES_MIN;
		t->v = mem_grow(t->v, sizeof(*t->v) * (size_t)t->cap);
	}
	t->v[t->n++] = one;
}

/* What a link leads to is not ours. */
static DIR *open_dir(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	return fd < 0 ? NULL : fdopendir(fd);
}

/* The directories in it. */
static void find_trees(struct cli *cli, const char *path, struct trees *t)
{
	DIR *d = open_dir(path);

	for (struct dirent *e; d && (e = readdir(d));) {
		const char *below;

		if (e->d_type != DT_DIR || !strcmp(e->d_name, ".") || !strcmp(e->d_name, ".."))
			continue;
		below = arena_printf(&cli->mem, "%s/%s", path, e->d_name).at;
		add_tree(t, (struct tree){ below, e->d_ino });
	}
	if (d)
		closedir(d);
}

/* The kernel lets one at a time out of the directory above.  While this one is open its block is
 * not freed, so the waiting comes afterwards and keeps nobody else out. */
static void remove_partition(const char *path)
{
	DIR *d = open_dir(path);

	if (!d)
		return;
	for (struct dirent *e; (e = readdir(d));)
		if (e->d_type != DT_DIR)
			(void)unlinkat(dirfd(d), e->d_name, 0);
	(void)rmdir(path);
	closedir(d);
}

static int by_inode(const void *a, const void *b)
{
	const struct tree *x = a, *y = b;

	return (x->inode > y->inode) - (x->inode < y->inode);
}

/* Neighbours on the disk at the same time, so that it is told of their blocks together.  What they
 * leave, for whatever reason, the caller meets again. */
static void remove_side_by_side(const struct trees *t)
{
	pid_t pids[REMOVERS];

	qsort(t->v, (size_t)t->n, sizeof(*t->v), by_inode);
	for (int i = 0; i < REMOVERS; i++) {
		pids[i] = fork();
		if (pids[i] == 0) {
			for (int k = i; k < t->n; k += REMOVERS)
				remove_partition(t->v[k].path);
			_exit(0);
		}
	}
	for (int i = 0; i < REMOVERS; i++)
		if (pids[i] > 0)
			waitpid(pids[i], NULL, 0);
}

static bool has(struct cli *cli, const char *dir, const char *name)
{
	return access(arena_printf(&cli->mem, "%s/%s", dir, name).at, F_OK) == 0;
}

/* The one that we made, and those beside it that log.dirs has named since. */
static void find_log_dirs(struct local *l, const struct local_node *n, struct trees *t)
{
	struct trees all = { 0 };

	add_tree(t, (struct tree){ arena_printf(&l->cli->mem, "%s/data", n->dir).at, 0 });
	find_trees(l->cli, n->dir, &all);
	for (int i = 0; i < all.n; i++)
		if (strcmp(strrchr(all.v[i].path, '/'), "/data") != 0 &&
		    has(l->cli, all.v[i].path, "meta.properties"))
			add_tree(t, all.v[i]);
	mem_free(all.v);
}

static int remove_data(struct local *l)
{
	struct trees dirs = { 0 }, partitions = { 0 };
	int code = CLI_OK;

	for (int i = 0; i < l->n_nodes; i++)
		find_log_dirs(l, &l->nodes[i], &dirs);
	if (l->is_secure)
		add_tree(&dirs, (struct tree){ local_secure_dir(l), 0 });
	if (l->is_tiered)
		add_tree(&dirs, (struct tree){ local_get_store_dir(l), 0 });
	for (int i = 0; i < dirs.n; i++)
		find_trees(l->cli, dirs.v[i].path, &partitions);
	if (partitions.n >= TREES_MIN)
		remove_side_by_side(&partitions);
	for (int i = 0; i < dirs.n && !code; i++)
		if (access(dirs.v[i].path, F_OK) == 0 && !remove_tree(dirs.v[i].path))
			code = cli_fail(l->cli, CLI_FAILED, "cannot remove all of %s",
					dirs.v[i].path);
	mem_free(partitions.v);
	mem_free(dirs.v);
	return code;
}

/* Only what we made; a directory goes if that leaves it empty. */
int local_remove(struct local *l, bool keep_logs)
{
	int code = remove_data(l);

	if (code)
		return code;
	if (keep_logs) {
		rename(local_marker(l), local_failed_marker(l));
		return CLI_OK;
	}
	for (int i = 0; i < l->n_nodes; i++) {
		unlink(l->nodes[i].config);
		unlink(l->nodes[i].log);
		unlink(l->nodes[i].pid_file);
		unlink(local_console_file(l, &l->nodes[i]));
		rmdir(l->nodes[i].dir);
	}
	unlink(local_marker(l));
	unlink(local_failed_marker(l));
	rmdir(l->dir);
	return CLI_OK;
}
