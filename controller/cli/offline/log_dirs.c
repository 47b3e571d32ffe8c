/* log_dirs.c - see log_dirs.h. */
#include "controller/cli/offline/log_dirs.h"
#include "broker/log/format/logdir.h"
#include "common/base/order.h"
#include "common/base/text.h"
#include "controller/cli/base/files.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define DEPTH 2 /* CLUSTER/broker-1/data */
#define NAMED_MAX 8
#define FOUND_MAX 64

bool log_dirs_is_partition(const char *path)
{
	const char *slash = strrchr(path, '/');
	struct str topic;
	int32_t partition;

	return logdir_parse(str_of(slash ? slash + 1 : path), &topic, &partition);
}

const char *log_dirs_path(struct cli *cli, const char *arg)
{
	size_t n = strlen(arg);
	char real[PATH_MAX];
	const char *path;

	while (n > 1 && arg[n - 1] == '/')
		n--;
	path = arena_printf(&cli->mem, "%.*s", (int)n, arg).at;
	if (log_dirs_is_partition(path) || !realpath(path, real) || !log_dirs_is_partition(real))
		return path;
	return arena_printf(&cli->mem, "%s", real).at;
}

int log_dirs_unread(const char *dir)
{
	DIR *d = opendir(dir);

	if (!d)
		return errno;
	closedir(d);
	return access(dir, X_OK) == 0 ? 0 : errno;
}

int64_t log_dirs_read_checkpoint(struct cli *cli, const char *dir, const char *file,
				 struct str topic, int32_t partition)
{
	struct str prefix = arena_printf(&cli->mem, "%.*s %d ", (int)topic.n, topic.at, partition);
	struct str text, line;
	int64_t offset;

	if (file_read_all(cli, arena_printf(&cli->mem, "%s/%s", dir, file).at, &text))
		return -1;
	while (str_cut(&text, '\n', &line))
		if (str_skip_prefix(&line, prefix) && !parse_i64(str_trim(line), &offset))
			return offset;
	return -1;
}

/* ---- below ----------------------------------------------------------------------------------- */

struct search {
	struct cli *cli;
	const char *found[FOUND_MAX];
	int n;
};

static bool holds(struct search *s, const char *dir, const char *name)
{
	return access(arena_printf(&s->cli->mem, "%s/%s", dir, name).at, F_OK) == 0;
}

static void look_below(struct search *s, const char *dir, int depth)
{
	DIR *d = opendir(dir);

	for (struct dirent *f; d && s->n < FOUND_MAX && (f = readdir(d));) {
		const char *path = arena_printf(&s->cli->mem, "%s/%s", dir, f->d_name).at;

		if (f->d_name[0] == '.')
			continue;
		if (holds(s, path, "meta.properties") && !holds(s, path, "quorum-state"))
			s->found[s->n++] = path;
		else if (depth > 1)
			look_below(s, path, depth - 1);
	}
	if (d)
		closedir(d);
}

const char *log_dirs_below(struct cli *cli, const char *dir)
{
	struct search s = { .cli = cli };
	const char *text = "";

	look_below(&s, dir, DEPTH);
	qsort(s.found, (size_t)s.n, sizeof(*s.found), compare_c_strings);
	for (int i = 0; i < s.n && i < NAMED_MAX; i++)
		text = arena_printf(&cli->mem, "%s%s%s", text, i ? ", " : "", s.found[i]).at;
	if (s.n == 0)
		return "";
	return arena_printf(&cli->mem, "; below it %s %s%s", s.n == 1 ? "is" : "are", text,
			    s.n > NAMED_MAX ? ", ..." : "")
		.at;
}
