/* new_quorum.c - see new_quorum.h. */
#include "controller/cli/offline/new_quorum.h"

#include "controller/cli/offline/log_dirs.h"
#include "controller/cli/base/out.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIR_BYTES_MAX 2000

int new_quorum_is_ours(struct cli *cli, const char *path, const char *server)
{
	struct stat st;

	if (stat(path, &st) != 0 || st.st_uid == geteuid())
		return CLI_OK;
	return cli_fail(cli, CLI_DENIED,
			"%s belongs to another user: run this as the user of the %s", path, server);
}

/* An attempt that was killed at its beginning leaves the lock and the temporary file. */
static void note_name(void *is_used, const struct file_name *f)
{
	*(bool *)is_used |= strcmp(f->name, "lost+found") != 0 && strcmp(f->name, ".lock") != 0 &&
			    strcmp(f->name, "meta.properties.tmp") != 0;
}

/* A broker deletes partitions with all that is in them, and a disk that is replaced takes both. */
static bool lies_in_a_nodes(struct cli *cli, const char *dir)
{
	char *above = (char *)(uintptr_t)arena_printf(&cli->mem, "%s", dir).at;

	do {
		above = dirname(above);
		if (access(arena_printf(&cli->mem, "%s/meta.properties", above).at, F_OK) == 0)
			return true;
	} while (strchr(above + 1, '/') || (above[0] != '/' && above[0] != '.'));
	return false;
}

int new_quorum_place(struct cli *cli, const char *dir, struct recover *r)
{
	int why = strlen(dir) > DIR_BYTES_MAX ? ENAMETOOLONG : log_dirs_unread(dir);
	bool is_used = false;
	int64_t id;

	if (!cli_number(cli, "id", -1, &id))
		return CLI_USAGE;
	if (!dir[0])
		return cli_fail(cli, CLI_USAGE,
				"the new controller needs its own directory: see --help");
	if (id < 0 || id > INT32_MAX)
		return cli_fail(cli, CLI_USAGE,
				"the new controller needs a directory, and its node.id: --id N");
	r->id = (int32_t)id;
	r->dir = dir;
	if (why != ENAMETOOLONG && lies_in_a_nodes(cli, dir))
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s is inside the directory of another node: name a directory outside it",
			dir);
	if (why)
		return why == ENOENT ? CLI_OK
				     : cli_fail(cli, CLI_FAILED, "%s: %s", dir, strerror(why));
	if (r->env->files->list(r->env, dir, note_name, &is_used) || is_used)
		return cli_fail(cli, CLI_UNSAFE,
				"%s is not empty: move its contents away, or name a new directory",
				dir);
	return new_quorum_is_ours(cli, dir, "controller");
}

int new_quorum_write(struct cli *cli, struct recover *r)
{
	char why[1024];

	ASSERT(getrandom(&r->env->prng, sizeof(r->env->prng), 0) == sizeof(r->env->prng));
	if (recover_write_new(r, why, sizeof(why)) != ERR_OK)
		return cli_fail(cli, CLI_FAILED, "%s", why);
	if (out_is_for_people(cli))
		printf("done. Start a controller with node.id=%d and metadata.log.dir=%s: it is "
		       "the only voter.\n"
		       "Start other controllers with empty directories only; then make each a "
		       "voter with weir quorum add-voter ID\n",
		       r->id, text_of_user(cli, r->dir));
	return CLI_OK;
}

int32_t new_quorum_users(const struct image *im)
{
	const struct meta_rows *u = im->users;
	int32_t n = 0;

	for (int32_t i = 0; u && i < u->n; i++)
		n += user_at(u, i)->name.n > 0 &&
		     (i == 0 || !str_eq(user_at(u, i)->name, user_at(u, i - 1)->name));
	return n;
}
