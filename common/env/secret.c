#include "common/env/secret.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/base/text.h"
#include "common/env/env.h"

#define FILE_BYTES_MAX 4096
#define LOOK_EVERY_US 1000000
#define HOW_TO_MAKE "copy it from another node, or make the first one: openssl rand -base64 32"

static enum err read_file(struct env *, const struct secret *, struct str *text);
static void doubt(struct env *, const char *path);

static void keep(struct secret *s, struct str line)
{
	memcpy(s->line[s->n].at, line.at, line.n);
	s->line[s->n++].n = line.n;
}

bool secret_parse(struct str text, struct secret *s, char *why, size_t cap)
{
	struct str line;

	s->n = 0;
	why[0] = '\0';
	if (text.n >= 3 &&
	    memcmp(text.at, "\xef\xbb\xbf", 3) == 0) /* as some editors begin a file */
		text = (struct str){ text.at + 3, text.n - 3 };
	while (str_cut(&text, '\n', &line) && !why[0]) {
		line = str_trim(line);
		if (line.n == 0 || line.at[0] == '#')
			continue;
		if (line.n < SECRET_BYTES_MIN)
			snprintf(
				why, cap,
				"has a secret of %zu characters: use at least %d random characters",
				line.n, SECRET_BYTES_MIN);
		else if (line.n > SECRET_BYTES_MAX)
			snprintf(why, cap,
				 "has a line longer than %d characters, too long for a secret",
				 SECRET_BYTES_MAX);
		else if (s->n == SECRET_LINES_MAX)
			snprintf(why, cap,
				 "has more than two lines: only the current secret and its "
				 "replacement are allowed");
		else
			keep(s, line);
	}
	if (s->n == 0 && !why[0])
		snprintf(why, cap, "is empty: " HOW_TO_MAKE);
	return !why[0];
}

enum err secret_open(struct env *env, struct str path, bool is_required, struct secret *s,
		     char *why, size_t cap)
{
	char text[FILE_BYTES_MAX], wrong[200];
	struct str all = { text, sizeof(text) };
	enum err e;

	*s = (struct secret){ .is_required = is_required };
	if (path.n == 0)
		return ERR_OK;
	s->path = path;
	e = read_file(env, s, &all);
	snprintf(wrong, sizeof(wrong), "%s",
		 e == ERR_NOT_FOUND ? "does not exist: " HOW_TO_MAKE
				    : "cannot be read; the previous log line gives the cause");
	if (!e && !secret_parse(all, s, wrong, sizeof(wrong)))
		e = ERR_INVALID;
	if (e)
		snprintf(why, cap, "cluster.secret.file: %.*s %s", (int)path.n, path.at, wrong);
	return e;
}

void secret_renew(struct env *env, struct secret *s)
{
	struct secret now = *s;
	char text[FILE_BYTES_MAX], wrong[200] = "cannot be read";
	struct str all = { text, sizeof(text) };

	if (s->n == 0 || s->is_sasl || env_mono_us(env) - s->read_us < LOOK_EVERY_US)
		return;
	s->read_us = env_mono_us(env);
	if (read_file(env, s, &all) || !secret_parse(all, &now, wrong, sizeof(wrong))) {
		log_warn("conf", "cannot reload the cluster secret; the previous one stays in use",
			 F_STR("cluster.secret.file", s->path), F_Z("why", wrong));
		return;
	}
	*s = now;
}

/* ---- the file -------------------------------------------------------------------------------- */

static enum err read_file(struct env *env, const struct secret *s, struct str *text)
{
	char path[4096];
	struct file *f;
	size_t got = 0;
	enum err e;

	if (s->path.n >= sizeof(path))
		return ERR_LIMIT;
	memcpy(path, s->path.at, s->path.n);
	path[s->path.n] = '\0';
	if ((e = env->files->open(env, path, FILE_READ, &f)))
		return e;
	e = env->files->read(f, (char *)(uintptr_t)text->at, text->n, 0, &got);
	file_put(f);
	text->n = got;
	if (!e && s->read_us == 0)
		doubt(env, path);
	return e;
}

/* Whoever reads it is a node. */
static void doubt(struct env *env, const char *path)
{
	if (env->files->is_open_to_all && env->files->is_open_to_all(env, path))
		log_warn("conf", "every user of this machine can read the cluster's secret",
			 F_Z("cluster.secret.file", path),
			 F_Z("way_out", "run chmod o= on the file"));
}
