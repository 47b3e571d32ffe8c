/* link.c - finds the active controller and sends it requests.
 *
 * A direct connection uses the frames of common/rpc.  The usual route is through a broker, which
 * forwards the request: Kafka's framing, API WeirControl, the protobuf as its payload. */
#include "controller/cli/client/link.h"
#include "common/base/text.h"
#include "common/rpc/proof.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/apache_kafka.h"
#include "controller/cli/client/broker_snapshot.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/client/link_exchange.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/saved.h"
#include "controller/cli/client/visibility.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* How long each address may take to answer; what the way adds to a request's own timeout. */
#define PROBE_MS 2000
#define ASK_AGAIN_MS 50
#define AGAIN_MS 300
#define ALIVE_MS 1000
#define ANSWER_SPARE_MS 2000 /* beyond the request's own timeout */
#define PAUSE_SHARE 10       /* of the time waited so far: what the next try waits for */
#define SEARCH_AGAIN (-1)    /* instead of an exit code: see cli.connect_until_ms */
#define STATE_ATTEMPTS 8
#define NOT_SERVING                                                                                \
	"too many connections, or a broker that no controller has accepted (see its log)"

static int connect_any(struct cli *, const char *what);
static int search(struct cli *, struct cli_link *, const char *what);
static void wait_for_active(struct cli *, const Weir__Status *, const char *what, bool *was_told);
static void drop_link(struct cli *);
static int64_t choose_controller_wait_ms(const struct cli *, enum metadata_need,
					 const Weir__Request *);
static int fail_silent(struct cli *, const Weir__Request *, const char *what, enum err);
static struct target active_of(struct cli *, const Weir__Status *);
static int call(struct cli *, enum metadata_need, const Weir__Request *, const char *what,
		Weir__Response **);
static int check_status(struct cli *, const Weir__Response *, const char *what);
static void note_lagging_brokers(struct cli *, const Weir__Status *);
static bool is_from_standby(const Weir__Status *);
static const char *describe_standby(struct cli *, const Weir__Status *);
static bool is_look(const Weir__Request *);
static bool can_broker_serve(enum metadata_need, const Weir__Request *);
static enum err ask_link(struct cli *, const Weir__Request *, int64_t deadline_ms,
			 Weir__Response **);
static int ask_orphan(struct cli *, enum metadata_need, const Weir__Request *, const char *what,
		      Weir__Response **);

/* A try reads all that a broker knows: the longer none helped, the rarer they become. */
static int64_t pause_ms(int64_t began_ms)
{
	return i64_max(ASK_AGAIN_MS, (cli_now_ms() - began_ms) / PAUSE_SHARE);
}

int link_call(struct cli *cli, const Weir__Request *request, const char *what, Weir__Response **out)
{
	return link_read_metadata(cli, METADATA_BASIC, request, what, out);
}

int link_read_metadata(struct cli *cli, enum metadata_need need, const Weir__Request *request,
		       const char *what, Weir__Response **out)
{
	int code = call(cli, need, request, what, out);

	return code ? code : check_status(cli, *out, what);
}

/* Only controllers set answered_by. */
static bool has_same_source(const Weir__Status *a, const Weir__Status *b)
{
	return a->has_answered_by == b->has_answered_by && a->answered_by == b->answered_by &&
	       is_from_standby(a) == is_from_standby(b);
}

static int describe_controller(struct cli *cli, enum metadata_need need, Weir__Response **out)
{
	Weir__DescribeController describe = WEIR__DESCRIBE_CONTROLLER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	int code;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	request.describe_controller = &describe;
	/* A new link then requests the snapshot too, which saves a round trip. */
	cli->reads_state = true;
	code = link_read_metadata(cli, need, &request, "describe the controller", out);
	cli->reads_state = false;
	if (!code && (*out)->body_case != WEIR__RESPONSE__BODY_CONTROLLER)
		return link_fail_unexpected(cli, "describe the controller");
	return code;
}

int link_read_state(struct cli *cli, enum metadata_need need, Weir__ReadSnapshot *read,
		    struct link_state *out)
{
	static const char what[] = "read the cluster's metadata";
	Weir__Request request = WEIR__REQUEST__INIT;
	Weir__Response *state, *snapshot;
	int code;

	request.body_case = WEIR__REQUEST__BODY_READ_SNAPSHOT;
	request.read_snapshot = read;
	for (int i = 0; i < STATE_ATTEMPTS; i++) {
		if ((code = describe_controller(cli, need, &state)) ||
		    (code = link_read_metadata(cli, need, &request, what, &snapshot)))
			return code;
		if (snapshot->body_case != WEIR__RESPONSE__BODY_SNAPSHOT)
			return link_fail_unexpected(cli, what);
		*out = (struct link_state){ state->controller, snapshot->snapshot };
		if (has_same_source(state->status, snapshot->status))
			return CLI_OK;
	}
	return cli_fail(cli, CLI_UNREACHABLE,
			"%s: the active controller changed during each of %d attempts; see: weir "
			"quorum describe",
			what, STATE_ATTEMPTS);
}

/* An older controller says the one, an older broker on the way to it the other. */
int link_try(struct cli *cli, const Weir__Request *request, const char *what, bool *is_known,
	     Weir__Response **out)
{
	int code = call(cli, METADATA_BASIC, request, what, out);

	*is_known = code || !(*out)->status ||
		    ((*out)->status->code != KERR_UNSUPPORTED_VERSION &&
		     (*out)->status->code != KERR_INVALID_REQUEST);
	return code || !*is_known ? code : check_status(cli, *out, what);
}

static int check_status(struct cli *cli, const Weir__Response *response, const char *what)
{
	const Weir__Status *status = response->status;
	int code;

	if (!status) /* files of metadata have none */
		return CLI_OK;
	if (status->code == KERR_NONE) {
		if ((code = visibility_check(cli, status)))
			drop_link(cli); /* the next answer may be on its way already */
		return code;
	}
	return cli_fail_code(cli, status->code,
			     str_of(status->message ? status->message : kerr_text(status->code)),
			     "%s", what);
}

/* The node was killed, or it is a broker that stops or has lost its controller. */
static bool is_interrupted(enum err e, Weir__Response *const *response)
{
	return e ? e == ERR_CLOSED : (*response)->status->code == KERR_NETWORK_EXCEPTION;
}

/* A deposed controller of an older release also refuses the changes that it has logged, which its
 * successor may still commit.  Any release may have committed a part of a very large change. */
static void warn_of_unknown_outcome(struct cli *cli, const Weir__Request *request, const char *what)
{
	if (cli->link->was_active && !is_look(request) && !cli_switch(cli, "dry-run"))
		fprintf(stderr,
			"warning: %s: the controller lost its leadership, so the change may take "
			"effect even if an error follows\n",
			what);
}

/* CLI_OK: there is an answer, which may be a refusal. */
static int call(struct cli *cli, enum metadata_need need, const Weir__Request *request,
		const char *what, Weir__Response **out)
{
	int64_t began_ms = cli_now_ms();
	int64_t wait_ms = is_look(request) ? 0 : cli_wait_ms(cli);
	int64_t deadline_ms = began_ms + i64_max(cli->timeout_ms, wait_ms) + ANSWER_SPARE_MS;
	const Weir__Status *status;
	enum err e;
	int code;

	if (cli_flag(cli, "saved"))
		return saved_call(cli, request, what, out);
	for (bool was_told = false;; cli_sleep_ms(pause_ms(began_ms))) {
		if (!cli->link && (code = connect_any(cli, what))) {
			if (code != SEARCH_AGAIN)
				return code;
			began_ms = cli_now_ms(); /* the request's own time has not begun */
			deadline_ms = began_ms + cli->timeout_ms + ANSWER_SPARE_MS;
			continue;
		}
		if (cli->link->is_orphan) {
			/* wait_for_active has announced the whole timeout. */
			int64_t patience_ms =
				was_told && !can_broker_serve(need, request)
					? cli->timeout_ms
					: choose_controller_wait_ms(cli, need, request);

			if (cli->link->is_kafka || cli_now_ms() >= began_ms + patience_ms)
				return ask_orphan(cli, need, request, what, out);
			drop_link(cli); /* a controller may be on its way */
			continue;
		}
		e = ask_link(cli, request, deadline_ms, out);
		if (is_look(request) && is_interrupted(e, out) &&
		    cli_now_ms() < began_ms + cli->timeout_ms) {
			drop_link(cli); /* another node may know as much */
			continue;
		}
		if (e)
			return fail_silent(cli, request, what, e);
		status = (*out)->status;
		if (need == METADATA_FOR_CHANGE && is_from_standby(status)) {
			drop_link(cli);
			if (cli_now_ms() >=
			    began_ms + choose_controller_wait_ms(cli, need, request))
				return cli_fail(cli, CLI_UNREACHABLE, "%s: %s", what,
						describe_standby(cli, status));
			continue;
		}
		if (status->code == KERR_NOT_CONTROLLER)
			warn_of_unknown_outcome(cli, request, what);
		if (status->code != KERR_NOT_CONTROLLER ||
		    cli_now_ms() + ASK_AGAIN_MS >= began_ms + cli->timeout_ms)
			break;
		wait_for_active(cli, status, what, &was_told);
	}
	if ((request->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT ||
	     need == METADATA_FOLLOWED) &&
	    is_from_standby(status) && !cli->is_standby_told) {
		fprintf(stderr, "note: %s\n", describe_standby(cli, status));
		cli->is_standby_told = true;
	}
	note_lagging_brokers(cli, status);
	return CLI_OK;
}

static void note_lagging_brokers(struct cli *cli, const Weir__Status *s)
{
	if (s->n_lagging_brokers == 0 || !cli->cmd) /* Kafka's tools print no notes */
		return;
	fprintf(stderr,
		"note: the change is committed, but %s %s had not applied it when the wait ended; "
		"see: weir cluster health\n",
		s->n_lagging_brokers == 1 ? "broker" : "brokers",
		text_of_ids(cli, s->lagging_brokers, (int)s->n_lagging_brokers));
}

/* A controller that is not active serves reads too, however far it lags. */
static bool is_from_standby(const Weir__Status *s)
{
	return s->code == KERR_NONE && s->has_answered_by &&
	       !(s->has_active_controller && s->active_controller == s->answered_by);
}

static const char *describe_standby(struct cli *cli, const Weir__Status *s)
{
	return arena_printf(&cli->mem,
			    "%s, and the metadata of controller %d may be out of date; see: weir "
			    "quorum describe",
			    s->has_active_controller ? "another controller is active"
						     : "no controller is active",
			    s->answered_by)
		.at;
}

/* A broker reconnects up to a second after a controller has started, so a request waits briefly
 * unless the broker's metadata will do.  Changes and reads with --follow wait longer. */
static int64_t choose_controller_wait_ms(const struct cli *cli, enum metadata_need need,
					 const Weir__Request *request)
{
	if (need == METADATA_FOLLOWED)
		return cli->timeout_ms;
	if (!is_look(request) || need == METADATA_FOR_CHANGE)
		return cli_flag(cli, "timeout") ? cli->timeout_ms : PROBE_MS;
	if (cli->is_orphan_told && need == METADATA_BASIC)
		return 0; /* a controller's response would not match the metadata already read */
	if (can_broker_serve(need, request) && !(cli->sight & VISIBILITY_PLANS))
		return 0;
	return i64_min(cli->timeout_ms, PROBE_MS);
}

static int fail_silent(struct cli *cli, const Weir__Request *request, const char *what, enum err e)
{
	const struct addr *to = &cli->link->target.addr;
	bool is_forwarded = !cli->link->target.is_controller && e == ERR_TIMEOUT;

	return cli_fail(
		cli, CLI_UNREACHABLE, "%s: %s:%d did not respond: %s%s%s", what, to->host, to->port,
		err_text(e), is_forwarded ? "; this broker may be waiting for the controller" : "",
		is_look(request) ? "" : "; the request may have taken effect, or still may");
}

/* What the search for it has asked already is not asked again. */
static enum err ask_link(struct cli *cli, const Weir__Request *request, int64_t deadline_ms,
			 Weir__Response **out)
{
	Weir__Response *probed = cli->link->probed;
	enum err e;

	cli->link->probed = NULL;
	if (probed && request->body_case == WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER)
		return link_copy_response(cli, probed, out);
	if (cli->link->is_read) { /* link_read_state sends nothing in between */
		ASSERT(request->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT);
		cli->link->is_read = false;
		if ((e = link_receive(cli, cli->link, deadline_ms, out)) ||
		    !request->read_snapshot->with_remote_segments)
			return e;
	}
	return link_exchange(cli, cli->link, request, deadline_ms, out);
}

/* Another controller is asked the next time, the one that was named if any. */
static void wait_for_active(struct cli *cli, const Weir__Status *status, const char *what,
			    bool *was_told)
{
	if (!status->has_active_controller && !*was_told) {
		fprintf(stderr, "%s: waiting (--timeout, now %s): %s\n", what,
			text_of_duration(cli, cli->timeout_ms),
			status->message ? status->message : kerr_text(status->code));
		*was_told = true;
	}
	drop_link(cli);
}

static void drop_link(struct cli *cli)
{
	link_close(cli->link);
	cli->link = NULL;
}

void link_refresh(struct cli *cli)
{
	if (cli->link && cli->link->is_orphan)
		drop_link(cli);
}

enum err link_poll(struct cli *cli, const Weir__Request *request, Weir__Response **out)
{
	enum err e = ERR_CLOSED;

	if (cli->link && !cli->link->is_orphan)
		e = ask_link(cli, request, cli_now_ms() + cli->timeout_ms + ANSWER_SPARE_MS, out);
	if (!e && (*out)->status->code != KERR_NONE)
		e = ERR_REFUSED;
	if (e)
		drop_link(cli);
	return e;
}

enum err link_ask(struct cli *cli, struct addr controller, const Weir__Request *request,
		  int64_t deadline_ms, Weir__Response **out)
{
	struct cli_link link = { .target = { controller, true } };
	enum err e = link_open(cli, &link, deadline_ms);

	if (!e)
		e = link_exchange(cli, &link, request, deadline_ms, out);
	kafka_close(&link.conn);
	if (!e && (*out)->status->code != KERR_NONE)
		e = ERR_REFUSED;
	return e;
}

struct cli_link *link_new_direct(struct addr controller)
{
	struct cli_link *link = mem_alloc(sizeof(*link));

	arena_init(&link->mem, SIZE_MAX);
	controller.host = arena_c_string(&link->mem, str_of(controller.host));
	link->target = (struct target){ controller, true };
	link->conn.fd = -1;
	return link;
}

enum err link_send_direct(struct cli *cli, struct cli_link *link, const Weir__Request *request,
			  int64_t deadline_ms, Weir__Response **out, const char **why)
{
	struct addr to = link->target.addr;
	enum err e = link->conn.fd < 0 ? link_open(cli, link, deadline_ms) : ERR_OK;

	if (!e)
		e = link_exchange(cli, link, request, deadline_ms, out);
	if (!e)
		return ERR_OK;
	*why = kafka_refusal(&link->conn);
	if (!*why)
		*why = arena_printf(&cli->mem, "%s:%d: %s", to.host, to.port, err_text(e)).at;
	return e;
}

const char *link_refusal(const struct cli *cli)
{
	return cli->link ? cli->link->refusal : NULL;
}

bool link_is_to_weir(const struct cli *cli)
{
	return cli->link && !cli->link->is_orphan;
}

bool link_is_to_broker(const struct cli *cli)
{
	return link_is_to_weir(cli) && !cli->link->target.is_controller;
}

bool link_is_to_kafka(const struct cli *cli)
{
	return cli->link && cli->link->is_kafka;
}

void link_close(struct cli_link *link)
{
	if (!link)
		return;
	kafka_close(&link->conn);
	arena_fini(&link->mem);
	mem_free(link);
}

/* ---- choosing whom to ask ------------------------------------------------------------------ */

/* The snapshot behind the small question: both are on the way before the first answer is read. */
static enum err ask_both(struct cli *cli, struct cli_link *link, const Weir__Request *probe,
			 int64_t deadline_ms, Weir__Response **out)
{
	Weir__ReadSnapshot read = WEIR__READ_SNAPSHOT__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	enum err e;

	request.body_case = WEIR__REQUEST__BODY_READ_SNAPSHOT;
	request.read_snapshot = &read;
	if ((e = link_send(cli, link, probe, deadline_ms)) ||
	    (e = link_send(cli, link, &request, deadline_ms)))
		return e;
	return link_receive(cli, link, deadline_ms, out);
}

/* A controller that knows of no active one says why, and its broker passes it on as it came.
 * Whatever else is refused says no more than that no controller was reached. */
static const char *refusal_in(const Weir__Status *s)
{
	bool is_denied = s->code == PROOF_REFUSED;

	return is_denied || (s->has_answered_by && !s->has_active_controller) ? s->message : NULL;
}

/* A controller that was just started or elected knows the active one, but shows no metadata yet.
 * The request goes there, and is retried. */
static bool is_catching_up(struct target to, const Weir__Status *s)
{
	return to.is_controller && s->code == KERR_NOT_CONTROLLER && s->has_active_controller;
}

/* A node may take the connection and never answer (paused), or not know the api: a small question
 * first, so that the next one is tried in time. */
static enum err try_target(struct cli *cli, struct cli_link *link, struct target to,
			   int64_t patience_ms, struct target *active)
{
	Weir__DescribeController describe = WEIR__DESCRIBE_CONTROLLER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	int64_t deadline_ms = cli_now_ms() + patience_ms;
	Weir__Response *response;
	enum err e;

	request.body_case = WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER;
	request.describe_controller = &describe;
	link->target = to;
	link->probed = NULL;
	link->is_read = cli->reads_state && !to.is_controller;
	e = link_open(cli, link, deadline_ms);
	if (!e)
		e = link->is_read ? ask_both(cli, link, &request, deadline_ms, &response)
				  : link_exchange(cli, link, &request, deadline_ms, &response);
	link->has_heard = !e;
	if (!e && response->status->code != KERR_NONE && !is_catching_up(to, response->status)) {
		e = ERR_REFUSED;
		link->refusal = refusal_in(response->status);
	}
	if (!e) {
		link->probed = response->status->code == KERR_NONE ? response : NULL;
		link->was_active =
			to.is_controller && link->probed && !is_from_standby(response->status);
		*active = active_of(cli, response->status);
	}
	if (e) {
		const char *why = kafka_refusal(&link->conn);

		link->refusal = why ? why : link->refusal;
		kafka_close(&link->conn);
	}
	return e;
}

/* Port 0: the one that answered, or nobody. */
static struct target active_of(struct cli *cli, const Weir__Status *s)
{
	struct target t = { .is_controller = true };

	if (s->has_active_controller && s->active_controller != s->answered_by && s->active_host)
		t.addr = (struct addr){ cli_z(cli, str_of(s->active_host)), s->active_port };
	return t;
}

/* A standby is left for the active controller, if that can be reached from here. */
static void go_to_active(struct cli *cli, struct cli_link *link, struct target standby,
			 struct target active, int64_t patience_ms)
{
	struct target next;

	if (!standby.is_controller || active.addr.port == 0)
		return;
	kafka_close(&link->conn);
	if (try_target(cli, link, active, patience_ms, &next) &&
	    try_target(cli, link, standby, patience_ms, &next))
		link->target = standby; /* gone meanwhile: the question will say so */
}

/* No controller answers, but this broker does: it becomes the link, for looking only. */
static bool adopt_orphan(struct cli *cli, struct cli_link *link, struct target broker,
			 const char *tried)
{
	struct addr at = broker.addr;

	if (broker_snapshot_load(cli, at, &link->snapshot, &link->controller))
		return false;
	link->target = broker;
	link->is_orphan = true;
	if (link->refusal) {
		link->why_orphan =
			arena_printf(&cli->mem,
				     "broker %s:%d responds, but the controllers that it reaches "
				     "cannot commit changes: %s. Start the controllers that are "
				     "down; for a local cluster: weir local up",
				     at.host, at.port, link->refusal)
				.at;
		return true;
	}
	link->why_orphan =
		arena_printf(
			&cli->mem,
			"broker %s:%d responds, but the controller does not: it is down, paused or "
			"unreachable (tried %s). Start the controller; for a local cluster: weir "
			"local status, then weir local resume 101 or weir local restart 101",
			at.host, at.port, tried)
			.at;
	return true;
}

static int adopt_kafka(struct cli *cli, struct cli_link *link, struct target node)
{
	link->is_kafka = true;
	if (!apache_kafka_supports(cli))
		return apache_kafka_fail(cli, node.addr);
	if (!adopt_orphan(cli, link, node, ""))
		return cli_fail(
			cli, CLI_UNREACHABLE,
			"%s:%d is Apache Kafka, not Weir, and did not describe its cluster: "
			"that needs a broker of Kafka 4.0 or later that responds in time",
			node.addr.host, node.addr.port);
	if (!cli->is_orphan_told)
		fprintf(stderr, "note: %s:%d is Apache Kafka, not Weir; using Kafka's protocol\n",
			node.addr.host, node.addr.port);
	return CLI_OK;
}

static bool is_state(const Weir__Request *request)
{
	return request->body_case == WEIR__REQUEST__BODY_DESCRIBE_CONTROLLER ||
	       request->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT;
}

static bool can_broker_serve(enum metadata_need need, const Weir__Request *request)
{
	return is_state(request) && need == METADATA_BASIC;
}

/* True: the request changes nothing. */
static bool is_look(const Weir__Request *request)
{
	return is_state(request) || request->body_case == WEIR__REQUEST__BODY_READ_LOG ||
	       request->body_case == WEIR__REQUEST__BODY_DESCRIBE_QUORUM ||
	       request->body_case == WEIR__REQUEST__BODY_DESCRIBE_HOSTS ||
	       request->body_case == WEIR__REQUEST__BODY_DESCRIBE_BALANCER;
}

static int ask_orphan(struct cli *cli, enum metadata_need need, const Weir__Request *request,
		      const char *what, Weir__Response **out)
{
	static Weir__Status fine = WEIR__STATUS__INIT;
	Weir__Response *r = arena_must(&cli->mem, sizeof(*r));
	struct cli_link *link = cli->link;

	if (!can_broker_serve(need, request))
		return link->is_kafka
			       ? apache_kafka_fail(cli, link->target.addr)
			       : cli_fail(cli, CLI_UNREACHABLE, "%s: %s", what, link->why_orphan);
	weir__response__init(r);
	r->status = &fine;
	*out = r;
	if (request->body_case == WEIR__REQUEST__BODY_READ_SNAPSHOT) {
		r->body_case = WEIR__RESPONSE__BODY_SNAPSHOT;
		r->snapshot = link->snapshot;
		return CLI_OK;
	}
	if (!cli->is_orphan_told && !link->is_kafka)
		fprintf(stderr, "note: no controller %s; showing the metadata of broker %s:%d\n",
			link->refusal ? "can commit changes" : "responds", link->target.addr.host,
			link->target.addr.port);
	cli->is_orphan_told = true;
	r->body_case = WEIR__RESPONSE__BODY_CONTROLLER;
	r->controller = link->controller;
	return link_copy_response(cli, r, out) ? CLI_FAILED : CLI_OK;
}

static int connect_any(struct cli *cli, const char *what)
{
	struct cli_link *link = mem_alloc(sizeof(*link));
	struct arena command = cli->mem;
	int code;

	link->conn.fd = -1;
	arena_init(&cli->mem, command.max_bytes);
	code = search(cli, link, what);
	link->mem = cli->mem;
	cli->mem = command;
	if (code)
		link_close(link);
	else
		cli->link = link;
	return code;
}

static const char *closed_text(struct cli *cli)
{
	if (cli->tls)
		return "connection closed: not a broker, a port without TLS, " NOT_SERVING;
	return arena_printf(
		       &cli->mem,
		       "connection closed: not a broker, a port that needs TLS or SASL (%s), %s",
		       client_conf_describe_remedy(cli), NOT_SERVING)
		.at;
}

/* Requests to brokers start at the address that has just responded. */
static void set_bootstrap(struct cli *cli, const struct target *to, int n,
			  const struct target *found)
{
	struct broker_addresses brokers = { 0 };
	int first = 0;

	for (int i = 0; i < n; i++) {
		if (&to[i] == found)
			first = brokers.n;
		if (!to[i].is_controller)
			brokers.at[brokers.n++] = to[i].addr;
	}
	cluster_set_bootstrap(cli, &brokers, first);
}

/* The result of trying each address once. */
struct round {
	const struct target *found; /* leads to a controller */
	const struct target *alive; /* a broker that responds, but reaches no controller */
	const struct target *kafka;
	bool met_silence;
	char tried[1024]; /* the other addresses, each with its problem */
};

static enum err try_any_role(struct cli *cli, struct cli_link *link, struct target *to,
			     int64_t patience_ms, struct target *active)
{
	struct target as_controller = { to->addr, true };
	enum err e = try_target(cli, link, *to, patience_ms, active);

	/* A controller closes the connection on a request that is meant for a broker. */
	if (e != ERR_CLOSED || to->is_controller ||
	    try_target(cli, link, as_controller, patience_ms, active))
		return e;
	*to = as_controller;
	return ERR_OK;
}

/* Once a broker has responded without a controller, the remaining addresses get less time. */
static void try_targets(struct cli *cli, struct cli_link *link, struct target *to, int n,
			int64_t patience_ms, int64_t knock_ms, struct round *r)
{
	struct target active;
	struct text tried;

	*r = (struct round){ 0 };
	text_init(&tried, r->tried, sizeof(r->tried));
	for (struct target *t = to; t < to + n; t++) {
		enum err e = try_any_role(cli, link, t, patience_ms, &active);

		if (e == ERR_CLOSED && !r->kafka &&
		    apache_kafka_detect(cli, t->addr, cli_now_ms() + cli->timeout_ms))
			r->kafka = t;
		if (e && !r->kafka && !r->alive && !t->is_controller &&
		    (link->has_heard || !kafka_knock(cli, t->addr, cli_now_ms() + knock_ms))) {
			r->alive = t;
			/* The broker may have been stalled itself, and not its controller. */
			if (e == ERR_TIMEOUT)
				e = try_target(cli, link, *t, AGAIN_MS, &active);
		}
		if (!e) {
			r->found = t;
			set_bootstrap(cli, to, n, t->is_controller ? r->alive : t);
			go_to_active(cli, link, *t, active, patience_ms);
			return;
		}
		if (r->kafka)
			continue;
		r->met_silence |= e == ERR_TIMEOUT;
		text_printf(&tried, "%s%s:%d (%s)", t > to ? ", " : "", t->addr.host, t->addr.port,
			    link->has_heard   ? "the broker cannot reach a controller"
			    : e == ERR_CLOSED ? closed_text(cli)
					      : err_text(e));
		/* A busy Kafka may not have closed the connection in time. */
		if (r->alive == t && !link->has_heard &&
		    apache_kafka_detect(cli, t->addr, cli_now_ms() + PROBE_MS))
			r->kafka = t;
		if (r->alive)
			patience_ms = i64_min(patience_ms, AGAIN_MS);
	}
	set_bootstrap(cli, to, n, r->kafka ? r->kafka : r->alive);
}

static int fail_search(struct cli *cli, const struct round *r, const char *what)
{
	if (geteuid() != 0 && access("/etc/weir/host.properties", F_OK) == 0)
		fputs("note: root has the profile for this host's cluster: use sudo\n", stderr);
	return cli_fail(cli, CLI_UNREACHABLE,
			"%s: cannot reach the controller through %s. Give the cluster's address "
			"with %s host:port, %sor start a cluster: weir local up",
			what, r->tried, cli->tool ? "--bootstrap-server" : "-b",
			r->met_silence ? "wait longer with --timeout, " : "");
}

/* A silent node may only be busy.  With --timeout, each further round gives it twice the time, up
 * to its share of the time that remains. */
static int search(struct cli *cli, struct cli_link *link, const char *what)
{
	int64_t deadline_ms = cli_now_ms() + (cli_flag(cli, "timeout") ? cli->timeout_ms : 0);
	int64_t patience_ms = i64_min(cli->timeout_ms, PROBE_MS), knock_ms = ALIVE_MS, share_ms;
	struct target to[TARGETS_MAX];
	struct round r;
	int n;

	if (!link_find_targets(cli, to, &n))
		return CLI_USAGE;
	do {
		try_targets(cli, link, to, n, patience_ms, knock_ms, &r);
		if (r.found)
			return CLI_OK;
		if (r.kafka)
			return adopt_kafka(cli, link, *r.kafka);
		if (r.alive && adopt_orphan(cli, link, *r.alive, r.tried))
			return CLI_OK;
		if (link->refusal)
			return cli_fail(cli, CLI_UNREACHABLE, "%s: %s", what, link->refusal);
		share_ms = (deadline_ms - cli_now_ms()) / i32_max(n, 1);
		knock_ms = i64_min(ALIVE_MS, share_ms / 3);
		patience_ms = i64_min(2 * patience_ms, share_ms - knock_ms);
	} while (r.met_silence && knock_ms >= ASK_AGAIN_MS);
	return cli_now_ms() < cli->connect_until_ms ? SEARCH_AGAIN : fail_search(cli, &r, what);
}

int link_fail_unexpected(struct cli *cli, const char *what)
{
	return cli_fail(cli, CLI_FAILED, "%s: unexpected response type", what);
}
