/* cmd_log_verify.c - weir log verify: the files of brokers that are stopped, one row a fault.  What
 * is checked: check/verify.h. */
#include "broker/log/check/verify.h"
#include "common/env/files_posix.h"
#include "controller/cli/commands.h"
#include "controller/cli/local/local.h"
#include "controller/cli/offline/log_dirs.h"
#include "controller/cli/base/out.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

struct faults {
	struct out out;
	int64_t n;
};

static void take_fault(void *arg, const char *path, int64_t at, const char *what)
{
	struct faults *f = arg;

	out_z(&f->out, path);
	if (at >= 0)
		out_i64(&f->out, at);
	else
		out_none(&f->out);
	out_z(&f->out, what);
	f->n++;
}

static int refuse(struct cli *cli, const char *dir, enum err e)
{
	if (e == ERR_LOCKED)
		return cli_fail(cli, CLI_UNSAFE,
				"a broker is using %s, and its writes in progress would look like "
				"faults: stop it first",
				dir);
	if (e == ERR_NOT_FOUND)
		return cli_fail(cli, CLI_MISSING,
				"%s is neither a broker's log directory (one of log.dirs) nor a "
				"partition's directory in one%s",
				dir, log_dirs_below(cli, dir));
	return cli_fail(cli, CLI_FAILED, "%s: %s", dir, err_text(e));
}

/* Why nobody could look into it: the system's reason is lost below. */
static int refuse_unread(struct cli *cli, const char *dir, int why)
{
	if (why == ENOTDIR)
		return cli_fail(cli, CLI_FAILED,
				"%s is a file, not a directory; to check one segment: weir log "
				"dump %s --verify",
				dir, local_quoted(cli, dir));
	return cli_fail(cli, why == ENOENT ? CLI_MISSING : CLI_FAILED, "%s: %s", dir,
			strerror(why));
}

static int check(struct cli *cli, struct verify *v, const char *arg)
{
	const char *dir = log_dirs_path(cli, arg);
	int why = log_dirs_unread(dir);
	enum err e = why ? ERR_OK : verify_dir(v, dir);

	if (why)
		return refuse_unread(cli, dir, why);
	return e ? refuse(cli, dir, e) : CLI_OK;
}

static void sum_up(struct cli *cli, const struct verify *v, int64_t n_faults)
{
	printf("%" PRId64 " fault%s in %" PRId64 " partition%s: %" PRId64 " segment%s, %s\n",
	       n_faults, n_faults == 1 ? "" : "s", v->partitions, v->partitions == 1 ? "" : "s",
	       v->segments, v->segments == 1 ? "" : "s", text_of_bytes(cli, v->bytes));
	if (v->torn > 0)
		printf("%" PRId64 " of the logs end%s in an interrupted write, which the broker "
		       "truncates at its next start\n",
		       v->torn, v->torn == 1 ? "s" : "");
	if (v->journals > 0)
		printf("the newest records may be in .weir_journal alone, which the broker replays "
		       "at its next start: do not remove it\n");
}

/* A directory that is refused does not hide what others have. */
int cmd_log_verify(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "FILE", "file", OUT_LEFT },
		{ "AT", "at", OUT_RIGHT },
		{ "FAULT", "fault", OUT_LEFT },
	};
	struct env env = { .files = &files_posix };
	struct faults faults = { .n = 0 };
	struct verify v = { .env = &env, .arg = &faults, .fault = take_fault };
	int code = CLI_OK, n_refused = 0;

	out_begin(&faults.out, cli, "FaultList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < cli->n_args; i++) {
		int wrong = check(cli, &v, cli->args[i]);

		n_refused += wrong != CLI_OK;
		code = code ? code : wrong;
	}
	if (n_refused == cli->n_args) {
		out_drop(&faults.out);
		return code;
	}
	if (faults.n > 0 || !out_is_for_people(cli))
		out_end(&faults.out);
	else
		out_drop(&faults.out);
	if (out_is_for_people(cli))
		sum_up(cli, &v, faults.n);
	if (faults.n > 0 && out_is_for_people(cli))
		puts("If another replica is in sync, move the partition's directory away: its "
		     "broker then replicates it again.");
	return faults.n > 0 ? CLI_FAILED : code;
}
