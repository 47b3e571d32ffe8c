/* local.c - the files of a local cluster: its shape, its nodes' configs, what their logs say. */
#include "controller/cli/local/local.h"
#include "common/base/text.h"
#include "controller/cli/base/files.h"
#include "controller/cli/client/profile.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LIST_BYTES 2048
#define LAST_WORDS 6    /* lines of a log worth showing */
#define BASE_PORT 19092 /* far below what the system hands out by itself (32768 and up) */
#define PORT_STEP 100
#define INNER_PORT 2 /* behind the broker's own; the next one is a controller's */

const char *local_marker(const struct local *l)
{
	return arena_printf(&l->cli->mem, "%s/cluster.properties", l->dir).at;
}

const char *local_get_store_dir(const struct local *l)
{
	return arena_printf(&l->cli->mem, "%s/store", l->dir).at;
}

/* --dir, else --name, else WEIR_LOCAL_DIR (weir local env), else the cluster of the profile, else
 * the one called dev. */
void local_init(struct local *l, struct cli *cli)
{
	const char *dir = cli_flag(cli, "dir"), *name = cli_flag(cli, "name");
	const char *env = getenv("WEIR_LOCAL_DIR");
	struct profile last;

	*l = (struct local){ .cli = cli,
			     .n_brokers = 3,
			     .n_controllers = 1,
			     .has_console = true,
			     .base_port = BASE_PORT,
			     .port_step = PORT_STEP };
	if (dir)
		l->dir = path_make_absolute(cli, dir);
	else if (!name && env && *env)
		l->dir = env;
	else if (!name && profile_load(cli, &last) && *last.dir) /* an address has none */
		l->dir = last.dir;
	else
		l->dir = arena_printf(&cli->mem, "%s/%s", profile_state_dir(cli),
				      name ? name : "dev")
				 .at;
	l->name = strrchr(l->dir, '/') ? strrchr(l->dir, '/') + 1 : l->dir;
}

bool local_exists(const struct local *l)
{
	return access(local_marker(l), F_OK) == 0;
}

const char *local_failed_marker(const struct local *l)
{
	return arena_printf(&l->cli->mem, "%s/failed.properties", l->dir).at;
}

static bool read_number(struct cli *cli, struct str text, const char *key, int32_t *out)
{
	struct str value = properties_get(cli, text, key);

	return !str_null(value) && !parse_i32(value, out) && *out > 0 && *out <= UINT16_MAX;
}

/* Nothing is guessed: at the usual ports there may be another cluster. */
static int read_marker(struct local *l, const char *path)
{
	struct str text;
	struct stat st;
	enum err e = file_read_text(l->cli, path, &text);

	if (e == ERR_NOT_FOUND)
		return cli_fail(l->cli, CLI_MISSING,
				"no local cluster in %s; start one: weir local up, or name another "
				"with --dir or --name",
				l->dir);
	if (e)
		return cli_fail(l->cli, CLI_FAILED, "%s: %s", path, err_text(e));
	if (!read_number(l->cli, text, "brokers", &l->n_brokers) ||
	    !read_number(l->cli, text, "controllers", &l->n_controllers) ||
	    !read_number(l->cli, text, "base.port", &l->base_port) ||
	    !read_number(l->cli, text, "port.step", &l->port_step) ||
	    l->n_brokers + l->n_controllers > LOCAL_NODES_MAX)
		return cli_fail(
			l->cli, CLI_FAILED,
			"%s is damaged: it needs one line each for brokers=, controllers= (at most "
			"%d nodes in total), base.port= and port.step=, matching the nodes' files",
			path, LOCAL_NODES_MAX);
	l->is_secure = str_eq(properties_get(l->cli, text, "secure"), STR("true"));
	l->is_tiered = str_eq(properties_get(l->cli, text, "tiered"), STR("true"));
	if (stat(path, &st) == 0)
		l->marker_ns = st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec;
	local_layout(l);
	return CLI_OK;
}

int local_open(struct local *l)
{
	return read_marker(l, local_marker(l));
}

int local_open_any(struct local *l)
{
	return read_marker(l, local_exists(l) ? local_marker(l) : local_failed_marker(l));
}

static void add_node(struct local *l, bool is_broker, int32_t id, int32_t port)
{
	struct local_node *n = &l->nodes[l->n_nodes++];
	struct arena *mem = &l->cli->mem;
	const char *role = is_broker ? "broker" : "controller";
	const char *dir = arena_printf(mem, "%s/%s-%d", l->dir, role, id).at;

	*n = (struct local_node){
		.id = id, .port = port, .is_broker = is_broker, .role = role, .dir = dir
	};
	n->inner_port = l->is_secure && is_broker ? port + INNER_PORT : 0;
	n->log = arena_printf(mem, "%s/%s.log", dir, role).at;
	n->config = arena_printf(mem, "%s/%s.properties", dir, role).at;
	n->pid_file = arena_printf(mem, "%s/pid", dir).at;
}

void local_layout(struct local *l)
{
	l->n_nodes = 0;
	for (int32_t i = 0; i < l->n_controllers; i++)
		add_node(l, false, LOCAL_CONTROLLER_FIRST + i,
			 l->base_port + LOCAL_CONTROLLER_PORT + i * l->port_step);
	for (int32_t i = 0; i < l->n_brokers; i++)
		add_node(l, true, 1 + i, l->base_port + i * l->port_step);
}

static const char *addresses(const struct local *l, bool brokers)
{
	struct text t;

	text_init(&t, arena_must(&l->cli->mem, LIST_BYTES), LIST_BYTES);
	for (int i = 0; i < l->n_nodes; i++)
		if (l->nodes[i].is_broker == brokers)
			text_printf(&t, "%s127.0.0.1:%d", t.n ? "," : "", l->nodes[i].port);
	return t.at;
}

/* Within apostrophes only they mean something. */
const char *local_quoted(struct cli *cli, const char *word)
{
	size_t n = strlen(word), cap = 4 * n + 3;
	struct text t;

	if (n && strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
			      "/._-+,:@%") == n)
		return word;
	text_init(&t, arena_must(&cli->mem, cap), cap);
	text_str(&t, STR("'"));
	for (; *word; word++)
		text_printf(&t, *word == '\'' ? "'\\''" : "%c", *word);
	text_str(&t, STR("'"));
	return t.at;
}

const char *local_bootstrap(const struct local *l)
{
	return addresses(l, true);
}

const char *local_controllers(const struct local *l)
{
	return addresses(l, false);
}

/* ---- what the logs say --------------------------------------------------------------------- */

void local_show_ignored(struct local *l, const struct local_node *n)
{
	static const char sign[] = " WARN  conf option ignored why=";
	struct str text, line;

	if (file_read_all(l->cli, n->log, &text) || text.n <= (size_t)n->log_from)
		return;
	text = (struct str){ text.at + n->log_from, text.n - (size_t)n->log_from };
	while (str_cut(&text, '\n', &line)) {
		const char *at = memmem(line.at, line.n, sign, sizeof(sign) - 1);

		if (!at)
			continue;
		at += sizeof(sign) - 1;
		fprintf(stderr, "warning: %s %d ignores an option: %.*s\n", n->role, n->id,
			(int)(line.at + line.n - at), at);
	}
}

void local_show_last_words(struct local *l, const struct local_node *n)
{
	struct str text, line;
	const char *from;

	if (file_read_all(l->cli, n->log, &text) || text.n <= (size_t)n->log_from)
		return;
	text = (struct str){ text.at + n->log_from, text.n - (size_t)n->log_from };
	from = text.at + text.n;
	for (int lines = 0; from > text.at; from--)
		if (from[-1] == '\n' && from != text.at + text.n && ++lines == LAST_WORDS)
			break;
	text = (struct str){ from, (size_t)(text.at + text.n - from) };
	fprintf(stderr, "last lines of %s:\n", n->log);
	while (str_cut(&text, '\n', &line))
		if (line.n)
			fprintf(stderr, "  %.*s\n", (int)line.n, line.at);
}

struct str local_read_option(struct local *l, const char *path, const char *key)
{
	struct str text;

	return file_read_text(l->cli, path, &text) ? (struct str){ 0 }
						   : properties_get(l->cli, text, key);
}

const char *local_partition_dir(struct local *l, int32_t broker, const char *partition)
{
	const char *home = arena_printf(&l->cli->mem, "%s/broker-%d", l->dir, broker).at;
	const char *conf = arena_printf(&l->cli->mem, "%s/broker.properties", home).at;
	const char *path = NULL, *first = NULL;
	struct str dirs = local_read_option(l, conf, "log.dirs"), dir;

	while (str_cut(&dirs, ',', &dir)) {
		dir = str_trim(dir);
		path = arena_printf(&l->cli->mem, "%.*s/%s", (int)dir.n, dir.at, partition).at;
		if (access(path, F_OK) == 0)
			return path;
		first = first ? first : path;
	}
	return first ? first : arena_printf(&l->cli->mem, "%s/data/%s", home, partition).at;
}

bool local_holds(struct local *l, int32_t broker, const char *cluster_id)
{
	struct str text;

	return local_exists(l) &&
	       !file_read_all(l->cli, local_partition_dir(l, broker, "meta.properties"), &text) &&
	       str_eq(properties_get(l->cli, text, "cluster.id"), str_of(cluster_id));
}

const char *local_log_path(struct cli *cli)
{
	const char *broker = cli_flag(cli, "broker");
	struct local l;
	int32_t id;

	if (!broker)
		return cli->args[0];
	local_init(&l, cli);
	if (parse_i32(str_of(broker), &id)) /* no such folder: whoever opens it says so */
		return arena_printf(&cli->mem, "%s/broker-%s", l.dir, broker).at;
	return local_partition_dir(&l, id, cli->args[0]);
}
