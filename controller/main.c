/* main.c - weir-controller: options, directory, node, listener, loop.
 *
 * Exit codes: 0 stopped as asked, 1 could not start or the log failed, 2 wrong usage. */
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/audit/files.h"
#include "common/base/log_level.h"
#include "common/base/text.h"
#include "common/env/files_posix.h"
#include "common/env/options_file.h"
#include "common/env/owner_check.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/net/audit_writer.h"
#include "common/net/log_writer.h"
#include "common/net/loop.h"
#include "common/net/service.h"
#include "controller/server/boot.h"
#include "controller/server/initial_state.h"
#include "controller/server/metadata_path.h"

enum { READY_WITHIN_MS = 10000 /* or its majority is yet to be started */ };

struct program {
	struct loops *loops;
	struct controller_boot boot;
	struct service service;
	struct str log_level; /* of the file */
	bool has_failed, is_leaving;
};

static const char usage[] =
	"usage: weir-controller CONFIG " SERVER_USAGE_FLAGS "\n"
	"       weir-controller --version | --help\n"
	"Runs the controller of a cluster: CONFIG is a server.properties with at least node.id,\n"
	"listeners=CONTROLLER://host:port and metadata.log.dir; --print-config has every\n"
	"option.\n" SERVER_USAGE_ENV;

static int check_files(void *resolved);
static int load_and_check(const struct server_arguments *);
static int run(struct resolved *, const struct options *);
static bool is_ready(void *arg);
static void on_configured(void *arg, const struct image *);
static void on_signal(void *arg, int signo);
static void end(void *arg);
static void on_failed(void *arg);
static int complain(const char *why);

static int load_options(const struct server_arguments *a, struct arena *mem, struct options *o,
			struct resolved *r)
{
	char why[1024] = "";

	arena_init(mem, INITIAL_STATE_ARENA_BYTES);
	options_init(o);
	if (options_file_load(o->store, a, why, sizeof(why)) ||
	    metadata_path_resolve(o, r, why, sizeof(why)) ||
	    (a->mode != SERVER_PRINT_CONFIG && initial_state_load(mem, o, r, why, sizeof(why))))
		return complain(why);
	return 0;
}

int main(int argc, char **argv)
{
	static struct server_arguments a;
	struct options o;
	struct resolved r;
	struct arena mem;
	int code;

	files_open_standard();
	service_detect_journal();
	code = server_arguments_parse(argc, argv, "weir-controller", usage, &a);
	if (code >= 0)
		return code;
	code = load_options(&a, &mem, &o, &r);
	if (code == 0 && a.mode == SERVER_CHECK_CONFIG)
		audit_files_warn_if_unusable(&o.audit);
	if (code == 0 && a.mode == SERVER_PRINT_CONFIG)
		options_print(&o);
	else if (code == 0 && a.mode == SERVER_CHECK_CONFIG)
		code = owner_check_run(&(struct config_check){ &a, str_of(r.dir), check_files, &r,
							       load_and_check });
	else if (code == 0)
		code = run(&r, &o);
	options_fini(&o);
	arena_fini(&mem);
	return code;
}

/* Only warnings: this controller may join a cluster that has users, and never need the file. */
static void check_admin_file(const struct resolved *r)
{
	const struct quorum_options *q = &r->node.quorum;
	struct str file = r->node.admin_file, dir = str_of(r->dir);
	char path[PATH_MAX];

	if (file.n == 0 || metadata_path_has_log(r->dir))
		return;
	(void)snprintf(path, sizeof(path), "%.*s", (int)file.n, file.at);
	if (access(path, R_OK) == 0)
		return;
	while (dir.n > 1 && str_has_suffix(dir, STR("/")))
		dir.n--;
	/* The metadata directory is created at the start. */
	if (access(path, F_OK) == 0 ||
	    (access(dirname(path), W_OK | X_OK) != 0 && !str_eq(str_of(path), dir)))
		log_warn("conf",
			 "this file can be neither read nor created, so a new cluster would have "
			 "no user",
			 F_STR("cluster.admin.file", file));
	else if (q->n_servers > 1)
		log_warn("conf",
			 "only the controller that is elected first writes this file: to have it "
			 "on a known host, write the same one on every controller before the start",
			 F_STR("cluster.admin.file", file));
}

static int check_files(void *resolved)
{
	struct resolved *r = resolved;
	struct loops_options o = { .n_actors = 1, .n_io_threads = 1, .on_signal = on_signal };
	char why[1024] = "";
	struct loops *loops;
	enum err e = loops_new(&o, &loops);

	if (e)
		return complain(err_text(e));
	e = controller_check(loops_env(loops, 0), r, why, sizeof(why));
	loops_free(loops);
	check_admin_file(r);
	return e ? complain(why) : 0;
}

static int load_and_check(const struct server_arguments *a)
{
	struct options o;
	struct arena mem;
	struct resolved r;

	return load_options(a, &mem, &o, &r) || check_files(&r);
}

/* One actor: decisions are short, and a single thread is what makes them an order.  Two io threads,
 * one for the log's rounds and one for snapshots. */
static int run(struct resolved *r, const struct options *o)
{
	struct program p = { .log_level = o->log_level };
	struct loops_options lo = {
		.n_actors = 1, .n_io_threads = 2, .on_signal = on_signal, .arg = &p
	};
	char why[1024] = "", name[32];
	enum err e;

	(void)snprintf(name, sizeof(name), "controller-%d", r->node.id);
	log_set_name(name);
	log_writer_start();
	log_follow(o->log_level);
	if ((e = loops_new(&lo, &p.loops)) != ERR_OK)
		return complain(err_text(e));
	audit_writer_start(&o->audit, name);
	e = controller_start(&p.boot, loops_env(p.loops, 0), r, o->cluster_id, why, sizeof(why));
	if (e == ERR_OK) {
		p.boot.node->failed = on_failed;
		p.boot.node->configured = on_configured;
		p.boot.node->arg = &p;
		p.service = (struct service){ .is_ready = is_ready,
					      .arg = &p,
					      .waits_for = "a majority of the controllers" };
		service_begin(&p.service, loops_env(p.loops, 0), READY_WITHIN_MS);
		loops_run(p.loops);
	} else {
		(void)complain(why);
	}
	controller_free(&p.boot);
	audit_writer_stop();
	loops_free(p.loops);
	if (e == ERR_OK && !p.has_failed)
		log_info("controller", "stopped", F_I64("node", r->node.id));
	return e != ERR_OK || p.has_failed;
}

static bool is_ready(void *arg)
{
	const struct program *p = arg;

	return quorum_leader(p->boot.node->quorum) >= 0;
}

/* What is set for every broker holds for controllers, too: they are asked when a cluster is. */
static bool is_ready(void *arg);
static void on_configured(void *arg, const struct image *im)
{
	struct dynamic_conf file = { .log_level = ((struct program *)arg)->log_level }, now;

	dynamic_conf_of(&file, im, -1, &now);
	log_follow(now.log_level);
}

/* A second signal waits for nothing: what was answered is on disk. */
static void on_signal(void *arg, int signo)
{
	struct program *p = arg;

	if (p->is_leaving || p->has_failed) {
		log_warn("controller", "stopped at once", F_I64("signal", signo));
		(void)log_writer_flush();
		_exit(p->has_failed);
	}
	p->is_leaving = true;
	service_stopping();
	node_leave(p->boot.node, end, p);
}

static void end(void *arg)
{
	struct program *p = arg;
	struct env *env = loops_env(p->loops, 0);

	controller_stop(&p->boot);
	env->ops->stop(env);
}

/* The metadata log can take nothing more.  Ending is the honest answer: brokers keep their roles
 * and serve on, and a supervisor can bring us back. */
static void on_failed(void *arg)
{
	struct program *p = arg;

	p->has_failed = true;
	end(p);
}

static int complain(const char *why)
{
	(void)log_writer_flush(); /* the message may refer to the last line */
	server_print_error("weir-controller", why);
	return 1;
}
