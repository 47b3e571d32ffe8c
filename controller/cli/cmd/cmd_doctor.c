/* cmd_doctor.c - weir doctor: can this machine use the cluster as a client would?
 *
 * A client asks one address and is then sent to the addresses that brokers advertise; most trouble
 * lies in the second step.  So every advertised address is resolved, dialled and asked. */
#include "common/base/text.h"
#include "common/base/version.h"
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/health.h"
#include "kafka/api_versions.h"
#include "kafka/apis.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>

#define ASK_MS 3000
#define SLOW_MS 100
#define FILES_MIN 1024
#define IDENTITY_VERSION 5 /* of ApiVersions: it names the expected node (KIP-1242) */

struct doctor {
	struct out out;
	enum grade worst;
};

static void say(struct doctor *d, const char *what, enum grade f, const char *detail)
{
	static const char *const words[] = { "ok", "doubtful", "broken", "unknown" };
	static const enum out_color colors[] = { OUT_GREEN, OUT_YELLOW, OUT_RED, OUT_YELLOW };

	out_z(&d->out, what);
	d->out.color = colors[f];
	out_z(&d->out, words[f]);
	out_z(&d->out, detail);
	d->worst = grade_combine(d->worst, f);
}

/* ---- brokers ------------------------------------------------------------------------------- */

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

/* Metadata shows that requests are served; ApiVersions works even without authentication. */
static enum grade probe_broker(struct cli *cli, struct addr at, int32_t id, const char *cluster_id,
			       const char **detail)
{
	struct api_versions_request in = { .client_software_name = STR("weir"),
					   .client_software_version = STR(WEIR_VERSION),
					   .cluster_id = str_of(cluster_id),
					   .node_id = id };
	struct api_versions_response out = { 0 };
	int64_t began_ms = cli_now_ms();
	enum err e = kafka_knock(cli, at, began_ms + ASK_MS);
	int64_t took_ms = cli_now_ms() - began_ms;

	if (e) {
		*detail = why_text(cli, e, at.host);
		return GRADE_CRITICAL;
	}
	e = cluster_request_at(
		cli, at, requests_make_call(API_API_VERSIONS, IDENTITY_VERSION, &in, &out), ASK_MS);
	if (!e && out.error_code == KERR_REBOOTSTRAP_REQUIRED) {
		*detail = "another broker or cluster responds there: correct advertised.listeners";
		return GRADE_CRITICAL;
	}
	if (e || out.error_code != KERR_NONE) {
		*detail = arena_printf(&cli->mem,
				       "a broker responds, but does not confirm its id: %s",
				       e ? err_text(e) : kerr_text(out.error_code))
				  .at;
		return GRADE_UNKNOWN;
	}
	*detail = arena_printf(&cli->mem, "responds in %" PRId64 " ms", took_ms).at;
	return took_ms >= SLOW_MS ? GRADE_WARNING : GRADE_OK;
}

static void check_broker(struct doctor *d, const struct view *v, const struct image_broker *b)
{
	struct cli *cli = d->out.cli;
	const char *what = arena_printf(&cli->mem, "broker %d", b->id).at;
	struct addr at;
	const char *detail;
	enum grade grade;

	if (b->is_fenced || b->n_endpoints == 0) {
		say(d, what, GRADE_CRITICAL,
		    b->is_held ? "it is fenced by hand; see: weir brokers unfence"
			       : "the controller receives no heartbeats from this broker; see: "
				 "weir brokers describe");
		return;
	}
	at = cluster_find_address(cli, b->id);
	if (is_loopback(at.host) && asked_from_afar(cli)) {
		say(d, what, GRADE_CRITICAL,
		    arena_printf(&cli->mem,
				 "the broker advertises %s, which sends every client to its own "
				 "machine: set advertised.listeners",
				 at.host)
			    .at);
		return;
	}
	grade = probe_broker(cli, at, b->id, v->controller->cluster_id, &detail);
	say(d, what, grade, arena_printf(&cli->mem, "%s:%d   %s", at.host, at.port, detail).at);
}

/* ---- the rest ------------------------------------------------------------------------------ */

static void check_controller(struct doctor *d, const struct view *v)
{
	const Weir__ControllerState *c = v->controller;
	struct cli *cli = d->out.cli;

	if (!view_is_complete(v) || (c->has_active && c->active < 0))
		say(d, "controller", GRADE_CRITICAL,
		    "no controller is active: metadata cannot change");
	else if (!view_is_current(v))
		say(d, "controller", GRADE_UNKNOWN,
		    arena_printf(&cli->mem, "%d responds, but the active one, %d, does not", c->id,
				 c->active)
			    .at);
	else
		say(d, "controller", c->n_silent_voters ? GRADE_WARNING : GRADE_OK,
		    arena_printf(&cli->mem, "%d is active, %zu of %zu respond", c->id,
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
			say(d, "metadata", GRADE_WARNING,
			    arena_printf(&d->out.cli->mem,
					 "broker %d is %" PRId64 " records behind the controller",
					 b->id, lag)
				    .at);
	}
}

static void say_finding(struct doctor *d, struct finding f, enum grade grade)
{
	for (int i = 0; i < i32_min(f.n_told, FINDING_TOLD_MAX); i++)
		say(d, f.check, grade, f.told[i]);
}

/* The controller has a row of its own. */
static bool concerns_clients(const struct finding *f)
{
	static const char *const always[] = { "settings", "registrations", "peers" };

	for (size_t i = 0; i < ARRAY_LEN(always); i++)
		if (strcmp(f->check, always[i]) == 0)
			return f->n_told > 0;
	return f->grade == GRADE_CRITICAL && !f->can_wait && strcmp(f->check, "controllers") != 0;
}

static void say_health(struct doctor *d, const struct view *v)
{
	struct health_facts facts = health_get_facts(d->out.cli, v);
	struct health h;

	health_of_cluster(&d->out.cli->mem, &facts, &h);
	for (const struct finding *f = h.v; f < h.v + h.n; f++) {
		if (!concerns_clients(f))
			continue;
		say_finding(d, *f, f->grade);
		if (f->n_told == 0)
			say(d, f->check, f->grade, f->detail);
	}
	if (view_is_current(v) && h.evidence[SOURCE_BROKERS].gap)
		say(d, "node reports", GRADE_UNKNOWN, h.evidence[SOURCE_BROKERS].gap);
}

static void say_unchecked(struct doctor *d, const struct view *v)
{
	const struct cli *cli = d->out.cli;

	if (cli->unseen & WEIR__HIDDEN_PART__HIDDEN_CONFIGS)
		say(d, "defaults", GRADE_UNKNOWN,
		    "ACLs hide configs: this check needs describe-configs on the cluster and all "
		    "topics");
	if (cli->unseen & WEIR__HIDDEN_PART__HIDDEN_CLUSTER)
		say(d, "node reports", GRADE_UNKNOWN,
		    "ACLs hide what the nodes report: this check needs describe on the cluster");
	else if (!view_is_current(v))
		say(d, "node reports", GRADE_UNKNOWN,
		    "only an active controller knows what the nodes report");
}

static int choose_exit_code(const struct doctor *d)
{
	if (d->worst == GRADE_UNKNOWN)
		return d->out.cli->unseen ? CLI_DENIED : CLI_FAILED;
	return d->worst == GRADE_CRITICAL ? CLI_FAILED : CLI_OK;
}

static void check_here(struct doctor *d)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0)
		return;
	say(d, "open files", files.rlim_cur < FILES_MIN ? GRADE_WARNING : GRADE_OK,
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
	struct doctor d = { .worst = GRADE_OK };
	struct view v;
	int code = health_load_fresh_view(cli, METADATA_BASIC, &v);

	if (code)
		return code;
	out_begin(&d.out, cli, "DoctorReport", columns, ARRAY_LEN(columns));
	check_controller(&d, &v);
	for (int32_t i = 0; i < v.image->n_brokers; i++)
		check_broker(&d, &v, v.image->brokers[i]);
	say_finding(&d, health_of_defaults(&cli->mem, v.image), GRADE_WARNING);
	say_finding(&d, health_of_clocks(&cli->mem, v.controller), GRADE_WARNING);
	say_health(&d, &v);
	say_unchecked(&d, &v);
	check_metadata(&d, &v);
	check_here(&d);
	out_end(&d.out);
	view_fini(&v);
	return choose_exit_code(&d);
}

const struct cmd doctor_commands[] = {
	{ "doctor", "", 0, 0, "check that a client on this machine can use the cluster",
	  "Connects to each broker's advertised address and checks that this broker responds\n"
	  "there. Also shows critical health checks, failing connections between brokers, and\n"
	  "brokers whose defaults for retention or cleanup.policy differ. Exit code 1 if a\n"
	  "result is broken or unknown, and 5 if it is unknown because of ACLs. A doubtful\n"
	  "result, such as one silent controller of three, does not stop clients and leaves the\n"
	  "exit code 0; weir cluster health judges the cluster itself.",
	  "weir doctor -b broker-1.example.net:9092",
	  .json = "DoctorReport[check:str result:str detail:str]", .run = cmd_doctor },
	{ 0 },
};
