/* local_files.c - see local_files.h.
 *
 * A new broker gets a copy of the first broker's file, including later edits, with its own id,
 * ports and directories. */
#include "controller/cli/local/local_files.h"
#include "common/base/text.h"
#include "controller/cli/base/config_units.h"
#include "controller/cli/base/files.h"
#include "controller/cli/local/local_secure.h"

#include <ctype.h>

#define FILE_BYTES 16384

static bool write_overrides(struct text *t, struct local *l, const char *flag)
{
	const char *pair;

	for (int i = 0; (pair = cli_flag_at(l->cli, flag, i)); i++) {
		if (!strchr(pair, '=') || pair[0] == '=') {
			cli_fail(l->cli, CLI_USAGE, "--%s %s: write KEY=VALUE", flag, pair);
			return false;
		}
		struct str key = { pair, strcspn(pair, "=") };
		text_printf(t, "%.*s=%s\n", (int)key.n, key.at,
			    config_plain_value(l->cli, key, pair + key.n + 1));
	}
	return true;
}

static bool write_config(struct text *t, struct local *l, const struct local_node *n)
{
	text_printf(t, "node.id=%d\nprocess.roles=%s\nlog.dirs=%s/data\n", n->id, n->role, n->dir);
	if (l->is_secure)
		local_secure_options(t, l, n);
	else
		text_printf(t, "listeners=%s://127.0.0.1:%d\n",
			    n->is_broker ? "PLAINTEXT" : "CONTROLLER", n->port);
	text_printf(t, "controller.listener.names=CONTROLLER\n");
	text_printf(t, "controller.quorum.bootstrap.servers=%s\n", local_controllers(l));
	for (int32_t i = 0; i < l->n_controllers && !n->is_broker && l->n_controllers > 1; i++)
		text_printf(t, "%s%d@127.0.0.1:%d%s",
			    i ? "," : "controller.quorum.voters=", l->nodes[i].id, l->nodes[i].port,
			    i + 1 < l->n_controllers ? "" : "\n");
	if (l->is_tiered && n->is_broker)
		text_printf(t,
			    "remote.log.storage.system.enable=true\nremote.storage.url=file://%s\n"
			    "log.retention.check.interval.ms=1000\n",
			    local_get_store_dir(l));
	return write_overrides(t, l, n->is_broker ? "config" : "controller-config");
}

static enum err write_mark(struct local *l)
{
	return file_write_all(
		local_marker(l),
		arena_printf(&l->cli->mem,
			     "brokers=%d\ncontrollers=%d\nbase.port=%d\nport.step=%d\n%s%s",
			     l->n_brokers, l->n_controllers, l->base_port, l->port_step,
			     l->is_secure ? "secure=true\n" : "",
			     l->is_tiered ? "tiered=true\n" : ""));
}

static int refuse(struct local *l, enum err e)
{
	return e ? cli_fail(l->cli, CLI_FAILED, "%s: %s", l->dir, err_text(e)) : CLI_OK;
}

static enum err write_node(struct local *l, const struct local_node *n, struct str text)
{
	enum err e = dirs_make(arena_printf(&l->cli->mem, "%s/data", n->dir).at);

	return e ? e : file_write_all(n->config, text);
}

/* What is refused leaves nothing behind. */
int local_files_make(struct local *l)
{
	struct text t[LOCAL_NODES_MAX];
	enum err e = ERR_OK;

	for (int i = 0; i < l->n_nodes; i++) {
		text_init(&t[i], arena_must(&l->cli->mem, FILE_BYTES), FILE_BYTES);
		if (!write_config(&t[i], l, &l->nodes[i]))
			return CLI_USAGE;
		if (t[i].cut)
			return cli_fail(l->cli, CLI_USAGE,
					"the configuration is larger than %d bytes", FILE_BYTES);
	}
	for (int i = 0; !e && i < l->n_nodes; i++)
		e = write_node(l, &l->nodes[i], (struct str){ t[i].at, t[i].n });
	if (!e && l->is_secure)
		e = local_secure_make(l);
	if (!e && l->is_tiered)
		e = dirs_make(local_get_store_dir(l));
	return refuse(l, e ? e : write_mark(l));
}

/* ---- more brokers ---------------------------------------------------------------------------- */

/* As a whole: broker-1 is not the beginning of broker-12, nor of a file broker-1.pem. */
static bool begins(struct str text, const char *word)
{
	size_t n = strlen(word);

	return text.n >= n && memcmp(text.at, word, n) == 0 &&
	       (text.n == n || strchr("/, \r\n", text.at[n]));
}

/* ":19092" is one of the first broker's ports, whose range has a controller's, too; its length, or
 * 0. */
static size_t read_port(const struct local *l, struct str text, int32_t *port)
{
	size_t n = 1;

	while (text.at[0] == ':' && n < text.n && isdigit((unsigned char)text.at[n]))
		n++;
	if (n == 1 || parse_i32((struct str){ text.at + 1, n - 1 }, port))
		return 0;
	*port -= l->nodes[l->n_controllers].port;
	return *port >= 0 && *port < l->port_step && *port != LOCAL_CONTROLLER_PORT ? n : 0;
}

/* How much of the text is the first broker's alone, and what n has there. */
static size_t translate(struct local *l, struct str text, const struct local_node *n,
			struct str *out)
{
	/* However the way to them is written. */
	const char *dir = strrchr(l->nodes[l->n_controllers].dir, '/'), *id = "node.id=1";
	int32_t port;
	size_t len;

	if (begins(text, id)) {
		*out = arena_printf(&l->cli->mem, "node.id=%d", n->id);
		return strlen(id);
	}
	if (begins(text, dir)) {
		*out = str_of(strrchr(n->dir, '/'));
		return strlen(dir);
	}
	if (l->is_secure && begins(text, "/broker-1.pem")) {
		*out = arena_printf(&l->cli->mem, "/broker-%d.pem", n->id);
		return strlen("/broker-1.pem");
	}
	if ((len = read_port(l, text, &port)) > 0)
		*out = arena_printf(&l->cli->mem, ":%d", n->port + port);
	return len;
}

static bool transcribe(struct local *l, struct str from, const struct local_node *n, struct text *t)
{
	struct str own;

	for (size_t at = 0, len; at < from.n; at += len) {
		struct str rest = { from.at + at, from.n - at };

		len = translate(l, rest, n, &own);
		text_str(t, len ? own : (struct str){ rest.at, 1 });
		len += !len;
	}
	return !t->cut;
}

int local_files_grow(struct local *l, int32_t had)
{
	const char *first = l->nodes[l->n_controllers].config;
	struct str from;
	struct text t;
	enum err e = file_read_all(l->cli, first, &from);

	if (e)
		return cli_fail(l->cli, CLI_FAILED, "%s: %s", first, err_text(e));
	for (int i = l->n_controllers + had; !e && i < l->n_nodes; i++) {
		size_t cap = 2 * from.n + FILE_BYTES;

		text_init(&t, arena_must(&l->cli->mem, cap), cap);
		e = transcribe(l, from, &l->nodes[i], &t)
			    ? write_node(l, &l->nodes[i], (struct str){ t.at, t.n })
			    : ERR_LIMIT;
	}
	if (!e && l->is_secure)
		e = local_secure_grow(l, l->n_controllers + had);
	return refuse(l, e ? e : write_mark(l));
}
