/* weir-broker: options, then one loop per shard until SIGTERM.
 *
 * Exit codes: 0 stopped as asked, 1 could not start or failed, 2 wrong options. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "broker/boot.h"
#include "broker/boot_sizes.h"
#include "broker/ready_line.h"
#include "broker/shard/dirs/dirs.h"
#include "broker/shard/shard_image.h"
#include "common/audit/files.h"
#include "common/base/log_level.h"
#include "common/base/redact.h"
#include "common/base/text.h"
#include "common/env/files_posix.h"
#include "common/env/files_watched.h"
#include "common/env/options_file.h"
#include "common/env/owner_check.h"
#include "common/net/audit_writer.h"
#include "common/net/download.h"
#include "common/net/http_client.h"
#include "common/net/log_writer.h"
#include "common/net/loop.h"
#include "common/net/sasl_provider.h"
#include "common/net/service.h"
#include "common/store/open.h"

/* A broker that waits for its controllers, or catches up, may do so for hours. */
#define READY_WITHIN_MS 30000
/* For closing the logs; with the controlled shutdown it stays below the units' TimeoutStopSec. */
#define STOP_WITHIN_S 150
#define STOP_STALLED_WITHIN_S 15

static const char usage[] =
	"usage: weir-broker CONFIG " SERVER_USAGE_FLAGS "\n"
	"       weir-broker --version | --help\n"
	"Runs a broker: it keeps replicas of partitions and serves clients.  CONFIG is a\n"
	"server.properties with at least node.id, listeners, log.dirs and\n"
	"controller.quorum.bootstrap.servers; --print-config has every option.\n" SERVER_USAGE_ENV;

struct shard_closes {
	struct mail mail;
	struct deferred_closes closes;
};
struct process {
	struct boot boot;
	struct loops_options loops_options;
	struct loops *loops;
	struct service service;
	char absolute_dirs[BROKER_DIRS_MAX][PATH_MAX];
	struct shard_closes closes[BROKER_SHARDS_MAX];
	struct ready_line ready_line;
	struct mail stop;
	int n_signals;
	bool has_failed;
};

static int load_config(struct process *, const struct server_arguments *);
static int print_config(const struct boot *);
static int check_files(void *process);
static int load_and_check(const struct server_arguments *);
static int run(struct process *);
static int set_up(struct process *);
static bool is_ready(void *arg);
static void on_signal(void *arg, int signo);
static void on_stopped(void *arg);

int main(int argc, char **argv)
{
	static struct process process;
	static struct server_arguments a;
	int status;

	files_open_standard();
	service_detect_journal();
	files_check_cache_tests();
	status = server_arguments_parse(argc, argv, "weir-broker", usage, &a);
	if (status >= 0)
		return status;
	boot_init(&process.boot);
	process.boot.download = &net_download;
	if ((status = load_config(&process, &a)) == 0 && a.mode == SERVER_PRINT_CONFIG)
		status = print_config(&process.boot);
	else if (status == 0 && a.mode == SERVER_CHECK_CONFIG)
		status = owner_check_run(&(struct config_check){
			&a, process.boot.conf.dir[0], check_files, &process, load_and_check });
	else if (status == 0)
		status = run(&process);
	/* Requests may be half way between shards, and nobody is left to bring them to an end:
	 * their memory is the kernel's to take. */
	if (process.has_failed) {
		(void)log_writer_flush();
		_exit(status);
	}
	boot_free(&process.boot, status == 0 && process.n_signals == 1);
	if (process.loops)
		loops_free(process.loops);
	return status;
}

/* Kafka's protocol names a log directory by its absolute path. */
static void make_dirs_absolute(struct process *p)
{
	struct broker_conf *c = &p->boot.conf;
	char here[PATH_MAX];
	struct text t;

	if (!getcwd(here, sizeof(here)) || access(here, X_OK) != 0)
		return;
	for (int i = 0; i < c->n_dirs; i++) {
		if (c->dir[i].at[0] == '/')
			continue;
		text_init(&t, p->absolute_dirs[i], PATH_MAX);
		text_printf(&t, "%s/%.*s", here[1] ? here : "", (int)c->dir[i].n, c->dir[i].at);
		if (!t.cut)
			c->dir[i] = (struct str){ t.at, t.n };
	}
}

static int load_config(struct process *p, const struct server_arguments *a)
{
	char why[1024] = "";
	enum err e = options_file_load(p->boot.store, a, why, sizeof(why));

	p->boot.create_http_client = net_http_client_create;
	p->boot.open_store = store_open;
	p->boot.broker.sasl_providers = &net_sasl_providers;
	jaas_file_export_krb5_conf();
	if (!e)
		boot_choose_sizes(&p->boot, resources_get(), &p->loops_options);
	if (gethostname(p->boot.conf.host_name, sizeof(p->boot.conf.host_name) - 1))
		p->boot.conf.host_name[0] = '\0';
	if (!e)
		e = jaas_file_read(p->boot.conf.sasl.jaas_path, &p->boot.conf.sasl.jaas_file, why,
				   sizeof(why));
	if (!e)
		e = boot_conf_finish(&p->boot, why, sizeof(why));
	if (e)
		server_print_error("error", why);
	else
		make_dirs_absolute(p);
	return e ? 1 : 0;
}

static int print_config(const struct boot *p)
{
	const struct conf_row *rows = p->rows;

	for (int i = 0; i < p->n_rows; i++) {
		struct str v =
			redact_option(rows[i].name, rows[i].alias, conf_shown(p->store, &rows[i]));
		printf("# %s\n%s%s=%.*s\n", rows[i].doc, conf_is_set(p->store, &rows[i]) ? "" : "#",
		       rows[i].name, (int)v.n, v.at ? v.at : "");
	}
	return 0;
}

static int check_files(void *process)
{
	struct process *p = process;
	struct loops_options o = { .n_actors = 1, .on_signal = on_signal, .arg = p };
	char why[1024] = "the event loops cannot be set up";
	struct env *env;

	audit_files_warn_if_unusable(&p->boot.conf.audit);
	if (!loops_new(&o, &p->loops)) {
		env = loops_env(p->loops, 0);
		if (!boot_check(&p->boot, &env, 1, why, sizeof(why)))
			return 0;
	}
	server_print_error("error", why);
	return 1;
}

static int load_and_check(const struct server_arguments *a)
{
	static struct process p;

	boot_init(&p.boot);
	p.boot.download = &net_download;
	return load_config(&p, a) || check_files(&p);
}

/* ---- running --------------------------------------------------------------------------------- */

static int run(struct process *p)
{
	char name[32];
	int status;

	snprintf(name, sizeof(name), "broker-%d", p->boot.conf.node_id);
	log_set_name(name);
	log_writer_start();
	log_follow(p->boot.conf.dynamic.log_level);
	audit_writer_start(&p->boot.conf.audit, name);
	status = set_up(p);
	if (status == 0)
		loops_run(p->loops);
	audit_writer_stop();
	files_defer_closes(NULL);
	return p->has_failed ? 1 : status;
}

static void limit_stop(const struct process *p, int32_t handover_ms)
{
	bool is_stalled = dirs_is_any_stalled(p->boot.broker.dirs);

	service_limit_stop((unsigned)(handover_ms / 1000 +
				      (is_stalled ? STOP_STALLED_WITHIN_S : STOP_WITHIN_S)));
}

static void defer_closes(struct mail *m)
{
	files_defer_closes(&CONTAINER_OF(m, struct shard_closes, mail)->closes);
}

static void on_failed(void *arg)
{
	struct process *p = arg;

	p->has_failed = true;
	limit_stop(p, 0);
	boot_stop_now(&p->boot);
	loops_stop(p->loops);
}

static int set_up(struct process *p)
{
	const struct broker_conf *conf = &p->boot.conf;
	struct env *env[BROKER_SHARDS_MAX];
	const struct files_ops *files = files_watch_dirs(conf->dir, conf->n_dirs);
	char why[1024] = "";
	struct loops_options o = p->loops_options;

	o.n_io_threads = conf->io_threads;
	o.has_watchdog = true;
	o.on_signal = on_signal;
	o.arg = p;
	if (loops_new(&o, &p->loops)) {
		fprintf(stderr, "error: the event loops cannot be set up\n");
		return 1;
	}
	for (int i = 0; i < o.n_actors; i++)
		env[i] = loops_env(p->loops, i);
	for (int i = 0; i <= o.n_actors; i++)
		loops_env(p->loops, i)->files = files;
	p->boot.watchdog_env = loops_env(p->loops, o.n_actors);
	p->boot.broker.log_level = log_follow;
	p->boot.broker.failed = on_failed;
	p->boot.broker.failed_arg = p;
	if (boot_start(&p->boot, env, o.n_actors, why, sizeof(why))) {
		(void)log_writer_flush(); /* the message may refer to the last line */
		server_print_error("error", why);
		return 1;
	}
	ready_line_start(&p->ready_line, p->boot.broker.shards, o.n_actors);
	for (int i = 0; i < o.n_actors; i++) {
		p->closes[i].mail.fn = defer_closes;
		p->closes[i].closes = (struct deferred_closes){ env[i], files_find_disk };
		env_post(env[i], &p->closes[i].mail);
	}
	p->service = (struct service){ .is_ready = is_ready,
				       .arg = p,
				       .waits_for = "a controller to unfence this broker" };
	service_begin(&p->service, env[0], READY_WITHIN_MS);
	return 0;
}

static bool is_ready(void *arg)
{
	const struct process *p = arg;

	return shard_is_in_service(p->boot.broker.shards[0]);
}

static void begin_stop(struct mail *m)
{
	struct process *p = CONTAINER_OF(m, struct process, stop);

	if (!p->has_failed)
		boot_stop(&p->boot, on_stopped, p);
}

/* On the watchdog, because shard 0 may hang in an append.  The first signal begins a controlled
 * shutdown.  The second exits at once, and the next start recovers the logs. */
static void on_signal(void *arg, int signo)
{
	struct process *p = arg;

	if (p->n_signals++ > 0) {
		log_warn("broker", "stopped without controlled shutdown", F_I64("signal", signo));
		(void)log_writer_flush();
		_exit(0);
	}
	log_info("broker", "stopping: moving leaders away", F_I64("signal", signo));
	service_stopping();
	limit_stop(p, p->boot.conf.shutdown_timeout_ms);
	p->stop.fn = begin_stop;
	env_post(loops_env(p->loops, 0), &p->stop);
}

static void on_stopped(void *arg)
{
	struct process *p = arg;

	limit_stop(p, 0);
	loops_stop(p->loops);
}
