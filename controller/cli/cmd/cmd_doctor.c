/* cmd_doctor.c - weir doctor: can this machine use the cluster as a client would?
 *
 * A client asks one address and is then sent to the addresses that brokers advertise; most trouble
 * lies in the second step.  So every advertised address is resolved, dialled and asked. */
#include "common/base/text.h"
#include "common/meta/health/health.h"
#include "controller/cli/commands.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"
#include "kafka/apis.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>

#define ASK_MS 3000
#define SLOW_MS 100
#define FILES_MIN 1024

enum result { FINE, DOUBTFUL, BROKEN };

struct doctor {
	struct out out;
	int broken;
};

static void say(struct doctor *d, const char *what, enum result f, const char *detail)
{
	static const char *const words[] = { "ok", "doubtful", "broken" };
	static const enum out_color colors[] = { OUT_GREEN, OUT_YELLOW, OUT_RED };

	out_z(&d->out, what);
	d->out.color = colors[f];
	out_z(&d->out, words[f]);
	out_z(&d->out, detail);
	d->broken += f == BROKEN;
}

/* ---- brokers ------------------------------------------------------------------------------- */

static enum err ask_metadata(struct cli *cli, struct addr at, int64_t *took_ms)
{
	int64_t began_ms = cli_now_ms();
	enum err e = kafka_knock(cli, at, began_ms + ASK_MS);

	*took_ms = cli_now_ms() - began_ms;
	return e;
}

static bool is_loopback(const char *host)
{
	return strncmp(host, "127.", 4) == 0 || strcmp(host, "localhost") == 0 ||
	       strcmp(host, "::1") == 0;
}

/* Was the cluster asked under an address that is not this machine's own? */
static bool asked_from_afar(struct cli *cli)
{
	const struct routes *routes = cluster_get_routes(cli);

	return cli_flag(cli, "bootstrap") && routes->n_bootstrap > 0 &&
	       !is_loopback(routes->v[0].address.host);
}

static const char *why_text(struct cli *cli, enum err e, const char *host)
{
	if (e == ERR_NOT_FOUND)
		return arena_printf(&cli->mem,
				    "%s does not resolve here: advertised.listeners must name an "
				    "address that clients can resolve",
				    host)
			.at;
	if (e == ERR_REFUSED)
		return "nothing listens on this port: a wrong port in advertised.listeners, or a "
		       "firewall";
	if (e == ERR_UNREACHABLE)
		return "no route to this host: a wrong host in advertised.listeners, or a firewall";
	if (e == ERR_TIMEOUT)
		return "no response: a firewall, or the broker hangs";
	return err_text(e);
}

static void check_broker(struct doctor *d, const struct image_broker *b)
{
	struct cli *cli = d->out.cli;
	const char *what = arena_printf(&cli->mem, "broker %d", b->id).at;
	struct addr at;
	int64_t took_ms;
	enum err e;

	if (b->is_fenced || b->n_endpoints == 0) {
		say(d, what, BROKEN,
		    "the controller receives no heartbeats from this broker; see: weir brokers "
		    "describe");
		return;
	}
	at = cluster_find_address(cli, b->id);
	if (is_loopback(at.host) && asked_from_afar(cli)) {
		say(d, what, BROKEN,
		    arena_printf(&cli->mem,
				 "the broker advertises %s, which sends every client to its own "
				 "machine: set advertised.listeners",
				 at.host)
			    .at);
		return;
	}
	e = ask_metadata(cli, at, &took_ms);
	say(d, what,
	    e                    ? BROKEN
	    : took_ms >= SLOW_MS ? DOUBTFUL
				 : FINE,
	    arena_printf(&cli->mem, "%s:%d   %s", at.host, at.port,
			 e ? why_text(cli, e, at.host)
			   : arena_printf(&cli->mem, "responds in %" PRId64 " ms", took_ms).at)
		    .at);
}

/* ---- the rest ------------------------------------------------------------------------------ */

static void check_controller(struct doctor *d, const struct view *v)
{
	const Weir__ControllerState *c = v->controller;
	struct cli *cli = d->out.cli;

	if (c->id < 0 || (c->has_active && c->active < 0))
		say(d, "controller", BROKEN, "no controller is active: metadata cannot change");
	else
		say(d, "controller", c->n_silent_voters ? DOUBTFUL : FINE,
		    arena_printf(&cli->mem, "%d is active, %zu of %zu respond",
				 c->has_active ? c->active : c->id,
				 size_max(c->n_voters, 1) - c->n_silent_voters,
				 size_max(c->n_voters, 1))
			    .at);
}

static void check_metadata(struct doctor *d, const struct view *v)
{
	for (size_t i = 0; i < v->controller->n_brokers; i++) {
		const Weir__BrokerState *b = v->controller->brokers[i];
		int64_t lag = v->controller->log_end - b->metadata_offset;

		if (b->connected && b->has_metadata_offset && lag > 1000)
			say(d, "metadata", DOUBTFUL,
			    arena_printf(&d->out.cli->mem,
					 "broker %d is %" PRId64 " records behind the controller",
					 b->id, lag)
				    .at);
	}
}

static void say_finding(struct doctor *d, struct finding f)
{
	for (int i = 0; i < i32_min(f.n_told, FINDING_TOLD_MAX); i++)
		say(d, f.check, DOUBTFUL, f.told[i]);
}

static void say_reported(struct doctor *d, const struct view *v, enum node_check check)
{
	struct finding f = { .check = node_checks[check].name };
	Weir__NodeFindings *all = findings_new(&d->out.cli->mem);

	findings_merge_check(&d->out.cli->mem, all, v->controller->findings, check);
	finding_add_reported(&d->out.cli->mem, &f, all, check);
	say_finding(d, f);
}

static void check_here(struct doctor *d)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return;
	say(d, "open files", files.rlim_cur < FILES_MIN ? DOUBTFUL : FINE,
	    arena_printf(&d->out.cli->mem,
			 "this shell's limit is %llu; a broker needs one for each client, and is "
			 "faster with three for each busy partition",
			 (unsigned long long)files.rlim_cur)
		    .at);
}

static int cmd_doctor(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "CHECK", "check", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
		{ "DETAIL", "detail", OUT_LEFT },
	};
	struct doctor d = { .broken = 0 };
	struct view v;
	int code = view_load(cli, &v);

	if (code)
		return code;
	out_begin(&d.out, cli, "DoctorReport", columns, ARRAY_LEN(columns));
	check_controller(&d, &v);
	for (int32_t i = 0; i < v.image->n_brokers; i++)
		check_broker(&d, v.image->brokers[i]);
	say_finding(&d, health_of_defaults(&cli->mem, v.image));
	say_finding(&d, health_of_clocks(&cli->mem, v.controller));
	say_reported(&d, &v, CHECK_SETTINGS);
	say_reported(&d, &v, CHECK_REGISTRATIONS);
	check_metadata(&d, &v);
	check_here(&d);
	out_end(&d.out);
	view_fini(&v);
	return d.broken ? CLI_FAILED : CLI_OK;
}

const struct cmd doctor_commands[] = {
	{ "doctor", "", 0, 0, "check that a client on this machine can use the cluster",
	  "Resolves each broker's advertised address, connects to it and sends a request. Exit\n"
	  "code 1 if a check fails. Also reports brokers whose defaults for retention or\n"
	  "cleanup.policy differ.",
	  "weir doctor -b broker-1.example.net:9092",
	  .json = "DoctorReport[check:str result:str detail:str]", .run = cmd_doctor },
	{ 0 },
};
