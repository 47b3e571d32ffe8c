/* weir-broker: options, then one loop per shard until SIGTERM.
 *
 *   weir-broker CONFIG [--override KEY=VALUE]... [--check-config | --print-config] [--version]
 *
 * Exit codes: 0 stopped as asked, 1 could not start or failed, 2 wrong options. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "broker/boot.h"
#include "broker/shard/shard_image.h"
#include "common/base/log_level.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/env/files_posix.h"
#include "common/env/options_file.h"
#include "common/net/download.h"
#include "common/net/loop.h"
#include "common/net/service.h"

/* A broker that waits for its controllers, or catches up, may do so for hours. */
#define READY_WITHIN_MS 30000

enum mode { RUN, CHECK, PRINT };
struct arguments {
	const char *config;
	enum mode mode;
	const char **overrides; /* as many as there are arguments */
	int n_overrides;
};
struct process {
	struct boot boot;
	struct loops *loops;
	struct service service;
	int n_signals;
	bool has_failed;
};

static int usage(FILE *);
static int parse_arguments(int argc, char **argv, struct arguments *);
static int load_config(struct process *, const struct arguments *);
static int print_config(const struct boot *);
static int check_files(struct process *, const char *config);
static int run(struct process *);
static int set_up(struct process *);
static bool is_ready(void *arg);
static void on_signal(void *arg, int signo);
static void on_stopped(void *arg);

int main(int argc, char **argv)
{
	static struct process process;
	static struct arguments a;
	int status;

	files_open_standard();
	status = parse_arguments(argc, argv, &a);
	if (status >= 0)
		return status;
	boot_init(&process.boot);
	process.boot.download = &net_download;
	if ((status = load_config(&process, &a)) == 0 && a.mode == PRINT)
		status = print_config(&process.boot);
	else if (status == 0 && a.mode == CHECK)
		status = check_files(&process, a.config);
	else if (status == 0)
		status = run(&process);
	/* Requests may be half way between shards, and nobody is left to bring them to an end:
	 * their memory is the kernel's to take. */
	if (process.has_failed)
		_exit(status);
	boot_free(&process.boot, status == 0 && process.n_signals == 1);
	if (process.loops)
		loops_free(process.loops);
	return status;
}

static int usage(FILE *to)
{
	fprintf(to,
		"usage: weir-broker CONFIG [--override KEY=VALUE]... [--check-config | "
		"--print-config]\n"
		"       weir-broker --version | --help\n"
		"Runs a broker: it keeps replicas of partitions and serves clients.  CONFIG is a\n"
		"server.properties with at least node.id, listeners, log.dirs and\n"
		"controller.quorum.bootstrap.servers; --print-config has every option.\n");
	return to == stdout ? 0 : 2;
}

/* Negative: go on. */
static int parse_arguments(int argc, char **argv, struct arguments *a)
{
	a->overrides = mem_alloc((size_t)argc * sizeof(*a->overrides));
	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--version") == 0) {
			printf("weir-broker %s\n", WEIR_VERSION);
			return 0;
		}
		if (strcmp(argv[i], "--help") == 0)
			return usage(stdout);
		if (strcmp(argv[i], "--check-config") == 0)
			a->mode = CHECK;
		else if (strcmp(argv[i], "--print-config") == 0)
			a->mode = PRINT;
		else if (strcmp(argv[i], "--override") == 0 && i + 1 < argc)
			a->overrides[a->n_overrides++] = argv[++i];
		else if (strncmp(argv[i], "--override=", 11) == 0)
			a->overrides[a->n_overrides++] = argv[i] + 11;
		else if (argv[i][0] != '-' && !a->config)
			a->config = argv[i];
		else {
			fprintf(stderr, "error: weir-broker does not know '%s'\n", argv[i]);
			return usage(stderr);
		}
	}
	if (!a->config) {
		fprintf(stderr, "error: weir-broker needs the path of its configuration file\n");
		return usage(stderr);
	}
	return -1;
}

static int load_config(struct process *p, const struct arguments *a)
{
	char why[1024] = "";
	enum err e = options_file_read(p->boot.store, a->config, why, sizeof(why));

	for (int i = 0; !e && i < a->n_overrides; i++)
		e = boot_override(&p->boot, a->overrides[i], why, sizeof(why));
	if (gethostname(p->boot.conf.host_name, sizeof(p->boot.conf.host_name) - 1))
		p->boot.conf.host_name[0] = '\0';
	if (!e)
		e = jaas_file_read(p->boot.conf.sasl.jaas_path, &p->boot.conf.sasl.jaas_file, why,
				   sizeof(why));
	if (!e)
		e = boot_conf_finish(&p->boot, why, sizeof(why));
	if (e)
		fprintf(stderr, "error: %s\n", why);
	return e ? 1 : 0;
}

static int print_config(const struct boot *p)
{
	const struct conf_row *rows = p->rows;

	for (int i = 0; i < p->n_rows; i++) {
		struct str v = conf_shown(p->store, &rows[i]);
		printf("# %s\n%s%s=%.*s\n", rows[i].doc, conf_is_set(p->store, &rows[i]) ? "" : "#",
		       rows[i].name, (int)v.n, v.at ? v.at : "");
	}
	return 0;
}

static int check_files(struct process *p, const char *config)
{
	struct loops_options o = { .n_actors = 1, .on_signal = on_signal, .arg = p };
	char why[1024] = "the event loops cannot be set up";
	struct env *env;

	if (!loops_new(&o, &p->loops)) {
		env = loops_env(p->loops, 0);
		if (!boot_check(&p->boot, &env, 1, why, sizeof(why))) {
			printf("%s: ok\n", config);
			return 0;
		}
	}
	fprintf(stderr, "error: %s\n", why);
	return 1;
}

/* ---- running --------------------------------------------------------------------------------- */

static int run(struct process *p)
{
	char name[32];
	int status;

	snprintf(name, sizeof(name), "broker-%d", p->boot.conf.node_id);
	log_set_name(name);
	log_follow(p->boot.conf.dynamic.log_level);
	status = set_up(p);
	if (status == 0)
		loops_run(p->loops);
	return p->has_failed ? 1 : status;
}

static void on_failed(void *arg)
{
	struct process *p = arg;

	p->has_failed = true;
	boot_stop_now(&p->boot);
	loops_stop(p->loops);
}

/* One shard per online core unless num.network.threads says otherwise. */
static int set_up(struct process *p)
{
	const struct broker_conf *conf = &p->boot.conf;
	struct env *env[BROKER_SHARDS_MAX];
	char why[512] = "";
	struct loops_options o = { .n_io_threads = conf->io_threads,
				   .on_signal = on_signal,
				   .arg = p };
	long cores = sysconf(_SC_NPROCESSORS_ONLN);

	o.n_actors = conf->shards > 0 ? conf->shards
		     : cores > 0      ? i32_min((int32_t)cores, BROKER_SHARDS_MAX)
				      : 1;
	if (loops_new(&o, &p->loops)) {
		fprintf(stderr, "error: the event loops cannot be set up\n");
		return 1;
	}
	for (int i = 0; i < o.n_actors; i++)
		env[i] = loops_env(p->loops, i);
	p->boot.broker.log_level = log_follow;
	p->boot.broker.failed = on_failed;
	p->boot.broker.failed_arg = p;
	if (boot_start(&p->boot, env, o.n_actors, why, sizeof(why))) {
		fprintf(stderr, "error: %s\n", why);
		return 1;
	}
	p->service = (struct service){ .is_ready = is_ready,
				       .arg = p,
				       .waits_for = "a controller to take it into service" };
	service_begin(&p->service, env[0], READY_WITHIN_MS);
	return 0;
}

static bool is_ready(void *arg)
{
	const struct process *p = arg;

	return shard_is_in_service(p->boot.broker.shards[0]);
}

/* The first signal asks politely and waits for the controller.  The second is a kill without the
 * name: it waits for nothing, and a start finds all that was written. */
static void on_signal(void *arg, int signo)
{
	struct process *p = arg;

	if (p->n_signals++ > 0) {
		log_warn("broker", "stopped at once", F_I64("signal", signo));
		_exit(0);
	}
	log_info("broker", "stopping: moving leaders away", F_I64("signal", signo));
	service_stopping();
	boot_stop(&p->boot, on_stopped, p);
}

static void on_stopped(void *arg)
{
	struct process *p = arg;

	loops_stop(p->loops);
}
