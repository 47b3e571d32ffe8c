/* cmd_cluster.c - weir cluster ..., weir brokers ...: the cluster as a whole.
 *
 * Health is judged by health.h, from what the controller knows, so that it answers while brokers do
 * not.  Exit code 1 when anything is not as it should be. */
#include "common/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/health.h"
#include "controller/cli/model/node_list.h"
#include "controller/cli/client/cluster.h"
#include "controller/cli/base/json.h"
#include "controller/cli/local/local_view.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"

#include <inttypes.h>
#include <stdio.h>

/* Between two looks, each of which reads all metadata: a share of the time waited so far. */
#define WAIT_STEP_MS 20
#define WAIT_STEP_MAX_MS 1000
#define WAIT_SHARE 20
#define WAITING_SHOWN 5

static bool read_patience(struct cli *, int64_t *wait_ms);
static void print_text(struct cli *, const struct view *, const struct health *);
static void print_json(const struct view *, const struct health *);

static int64_t pause_ms(int64_t waited_ms)
{
	return i64_min(i64_max(WAIT_STEP_MS, waited_ms / WAIT_SHARE), WAIT_STEP_MAX_MS);
}

static int cmd_cluster_health(struct cli *cli)
{
	int64_t wait_ms, began_ms = cli_now_ms();
	struct arena_mark mark;
	struct health h;
	struct view v;
	int code;

	if (!read_patience(cli, &wait_ms))
		return CLI_USAGE;
	cli->connect_until_ms = wait_ms > 0 ? began_ms + wait_ms : 0;
	mark = arena_mark(&cli->mem);
	/* New heartbeats take time, so only the check that may be printed waits for them. */
	for (bool is_fresh = wait_ms == 0;; arena_release(&cli->mem, mark)) {
		bool is_over;

		if ((code = is_fresh ? health_load_fresh_view(cli, METADATA_BASIC, &v)
				     : health_load_view(cli, METADATA_BASIC, &v)))
			return code;
		health_judge(cli, &v, &h);
		is_over = h.is_well || cli->only_part || cli_now_ms() >= began_ms + wait_ms;
		if (is_over && is_fresh)
			break;
		is_fresh = is_over;
		view_fini(&v);
		cli_sleep_ms(pause_ms(cli_now_ms() - began_ms));
	}
	if (cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL)
		print_json(&v, &h);
	else
		print_text(cli, &v, &h);
	view_fini(&v);
	return h.is_well ? CLI_OK : CLI_FAILED;
}

/* Without a time of its own: as long as the cluster may take for anything, --timeout. */
static bool read_patience(struct cli *cli, int64_t *wait_ms)
{
	const char *flag = cli_switch(cli, "until-healthy") ? "until-healthy" : "wait";

	return cli_duration(cli, flag, cli_switch(cli, flag) ? cli->timeout_ms : 0, wait_ms);
}

static const char *partitions(struct cli *cli, int32_t n)
{
	return arena_printf(&cli->mem, "%d partition%s", n, n == 1 ? "" : "s").at;
}

/* False: no finding of at least that grade names a command. */
static bool print_next_finding(struct cli *cli, const struct health *h, enum grade least)
{
	for (int i = 0; i < h->n; i++) {
		if (!h->v[i].next || h->v[i].grade < least)
			continue;
		printf("  next: %s %s\n", cli->program, h->v[i].next);
		return true;
	}
	return false;
}

static void print_finding(struct cli *cli, const struct finding *f, const char *mark)
{
	for (int i = 0; i < i32_min(f->n_told, FINDING_TOLD_MAX); i++)
		printf("  %s %s\n", mark, text_of_user(cli, f->told[i]));
	if (f->n_told == 0)
		printf("  %s %s\n", mark, text_of_user(cli, f->detail));
	if (f->n_told > FINDING_TOLD_MAX)
		printf("      ... and %d more\n", f->n_told - FINDING_TOLD_MAX);
}

/* What the lines above do not say yet. */
static void print_findings(struct cli *cli, const struct health *h, const char *mark)
{
	for (int i = 0; i < h->n; i++)
		if (h->v[i].is_of_brokers && h->v[i].grade != GRADE_OK && !h->v[i].can_wait)
			print_finding(cli, &h->v[i], mark);
}

/* These leave the cluster HEALTHY, and are printed all the same. */
static void print_early_warnings(struct cli *cli, const struct health *h)
{
	for (int i = 0; i < h->n; i++)
		if ((h->v[i].is_of_clients || (h->v[i].is_of_brokers && h->v[i].can_wait)) &&
		    h->v[i].grade != GRADE_OK)
			print_finding(cli, &h->v[i], text_colored(cli, OUT_YELLOW, "!"));
}

/* The balancer's advice or progress is a note, not a problem. */
static void print_balancer_note(struct cli *cli, const struct health *h)
{
	for (int i = 0; i < h->n; i++)
		if (h->v[i].grade == GRADE_OK &&
		    strcmp(h->v[i].check, node_checks[CHECK_BALANCE].name) == 0)
			printf("  balancer     %s\n", text_of_user(cli, h->v[i].detail));
}

static void print_next(struct cli *cli, const struct view *v, const struct health *h)
{
	const Weir__ControllerState *c = v->controller;
	const char *remedy = h->fenced.n          ? local_remedy(cli, v, h->fenced.v[0])
			     : c->n_silent_voters ? local_remedy(cli, v, c->silent_voters[0])
						  : NULL;

	if (!h->fenced.n && print_next_finding(cli, h, GRADE_CRITICAL))
		return;
	if (h->fenced.n && image_broker(v->image, h->fenced.v[0])->is_held)
		printf("  next: %s brokers unfence %d\n", cli->program, h->fenced.v[0]);
	else if (remedy)
		printf("  next: %s\n", remedy);
	else if (h->fenced.n || (h->unconfirmed.n && !h->evidence[SOURCE_CONTROLLER].gap))
		printf("  next: %s brokers list\n", cli->program);
	else if (c->n_replaced_voters > 0)
		printf("  next: %s quorum remove-voter %d --yes && %s quorum add-voter %d\n",
		       cli->program, c->replaced_voters[0], cli->program, c->replaced_voters[0]);
	else if (h->parts.under_replicated > h->parts.copying || h->parts.offline)
		printf("  next: %s isr list --shrunk\n", cli->program);
	else if (h->parts.copying)
		printf("  next: %s replicas status\n", cli->program);
	else if (v->controller->n_silent_voters > 0 || h->is_leaderless)
		printf("  next: %s quorum describe\n", cli->program);
	else
		(void)print_next_finding(cli, h, GRADE_OK);
}

/* The first few partitions without a leader: what each of them waits for. */
static void print_waiting(struct cli *cli, const struct view *v)
{
	struct view_walk w;
	int n = 0;

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		const char *topic = cli_z(cli, w.topic->name);

		if (w.partition->leader >= 0 || n++ >= WAITING_SHOWN)
			continue;
		printf("      %s-%d %s\n", topic, w.number,
		       view_waits_for(cli, v, topic, w.number, w.partition));
	}
	if (n > WAITING_SHOWN)
		printf("      ... and %d more: %s topics find --offline\n", n - WAITING_SHOWN,
		       cli->program);
}

static void print_warnings(struct cli *cli, const struct view *v, const struct health *h)
{
	const char *mark = text_colored(cli, h->is_refusing ? OUT_RED : OUT_YELLOW, "!");

	if (!view_is_complete(v))
		printf("  %s no controller %s: no elections, no topic changes\n", mark,
		       link_refusal(cli) ? "can commit changes" : "responds");
	if (h->is_leaderless)
		printf("  %s no controller is active: no elections, no topic changes; existing "
		       "leaders keep serving\n",
		       mark);
	else if (v->controller->n_silent_voters > 0 &&
		 v->controller->n_silent_voters == (v->controller->n_voters - 1) / 2)
		printf("  %s one more controller failure would lose the quorum\n", mark);
	for (size_t i = 0; i < v->controller->n_replaced_voters; i++)
		printf("  %s controller %d runs with a different disk and cannot vote\n", mark,
		       v->controller->replaced_voters[i]);
	if (h->evidence[SOURCE_BROKERS].gap)
		printf("  %s the figures above may be out of date: %s\n", mark,
		       h->evidence[SOURCE_BROKERS].gap);
	if (h->brokers == 0)
		printf("  %s no broker has registered\n", mark);
	if (h->parts.offline)
		printf("  %s %s without leader: no writes, no reads\n", mark,
		       partitions(cli, h->parts.offline));
	print_waiting(cli, v);
	if (h->parts.under_min)
		printf("  %s %s under min.insync.replicas: acks=all writes are refused\n", mark,
		       partitions(cli, h->parts.under_min));
	if (h->parts.at_min)
		printf("  %s %s one failure away from refusing acks=all writes\n", mark,
		       partitions(cli, h->parts.at_min));
	print_findings(cli, h, mark);
	print_next(cli, v, h);
}

/* "2 (silent for 41s), 3" */
static const char *fenced_text(struct cli *cli, const struct view *v, const struct health *h)
{
	size_t cap = 48 * IMAGE_REPLICAS_MAX;
	struct text t;

	text_init(&t, arena_must(&cli->mem, cap), cap);
	for (int32_t i = 0; i < h->fenced.n; i++) {
		const Weir__BrokerState *b = view_broker_state(v, h->fenced.v[i]);

		text_printf(&t, "%s%d", i ? ", " : "", h->fenced.v[i]);
		if (image_broker(v->image, h->fenced.v[i])->is_held)
			text_printf(&t, " (fenced by an operator)");
		else if (b && b->has_last_contact_ms && b->last_contact_ms >= 0)
			text_printf(&t, " (silent for %s)",
				    text_of_duration(cli, b->last_contact_ms));
	}
	return t.at;
}

/* "2 of 3 up, silent: 103, leader 101 epoch 4, log end 40" */
static void print_controllers(struct cli *cli, const Weir__ControllerState *c,
			      const struct health *h)
{
	/* Only a leader notices a voter that hangs with its connections open. */
	printf("  controllers  %s%zu of %zu up", h->is_leaderless ? "at most " : "",
	       size_max(c->n_voters, 1) - c->n_silent_voters, size_max(c->n_voters, 1));
	for (size_t i = 0; i < c->n_silent_voters; i++)
		printf("%s%d", i ? ", " : ", silent: ", c->silent_voters[i]);
	if (h->is_leaderless)
		printf(", %s", text_colored(cli, OUT_RED, "none leads"));
	else
		printf(", leader %d", c->has_active ? c->active : c->id);
	printf(", epoch %" PRId64 ", log end %" PRId64 "\n", c->epoch, c->log_end);
}

static void print_text(struct cli *cli, const struct view *v, const struct health *h)
{
	const Weir__ControllerState *c = v->controller;
	enum grade writes = h->services[SERVICE_WRITES];
	bool is_at_risk =
		h->has_damage || h->parts.under_min + h->parts.offline + h->parts.conflicts > 0;
	enum out_color color = h->is_well                   ? OUT_GREEN
			       : h->worst == GRADE_CRITICAL ? OUT_RED
							    : OUT_YELLOW;

	printf("%s  cluster %s   data at risk: %s   writes blocked: %s\n",
	       text_colored(cli, color, health_verdict(h)), c->cluster_id,
	       is_at_risk                        ? "yes"
	       : h->evidence[SOURCE_BROKERS].gap ? "unknown"
						 : "no",
	       writes == GRADE_OK        ? "no"
	       : writes == GRADE_UNKNOWN ? "unknown"
					 : "yes");
	if (c->id < 0)
		printf("  controllers  %s\n",
		       link_refusal(cli) ? link_refusal(cli)
					 : "none responds: metadata cannot change until one does");
	else
		print_controllers(cli, c, h);
	printf("  brokers      %d of %d up", h->active, h->brokers);
	if (h->fenced.n)
		printf(", fenced: %s", fenced_text(cli, v, h));
	if (h->unconfirmed.n)
		printf(", no recent report: %s",
		       text_of_ids(cli, h->unconfirmed.v, h->unconfirmed.n));
	if (h->shutting_down)
		printf(", shutting down: %d", h->shutting_down);
	printf("\n  partitions   %d total, %d offline, %d under min.insync.replicas, %d "
	       "under-replicated, "
	       "%d leader%s not preferred\n",
	       h->parts.partitions, h->parts.offline, h->parts.under_min, h->parts.under_replicated,
	       h->parts.not_preferred, h->parts.not_preferred == 1 ? "" : "s");
	printf("  hosts        %s\n", h->tolerance.detail);
	if (h->parts.recovering)
		printf("  recovering   %s after an unclean election\n",
		       partitions(cli, h->parts.recovering));
	if (c->unclean_elections)
		printf("  unclean      %" PRId64
		       " unclean election%s since this controller started\n",
		       c->unclean_elections, c->unclean_elections == 1 ? "" : "s");
	print_balancer_note(cli, h);
	print_early_warnings(cli, h);
	if (!h->is_well)
		print_warnings(cli, v, h);
}

static void print_json_checks(struct json *j, const char *key, const struct health *h,
			      enum grade least)
{
	json_array(j, key);
	for (int i = 0; i < h->n; i++) {
		if (h->v[i].grade < least)
			continue;
		json_object(j, NULL);
		json_str(j, "check", str_of(h->v[i].check));
		json_str(j, "result", str_of(grade_text(h->v[i].grade)));
		json_str(j, "detail", str_of(h->v[i].detail));
		json_str(j, "source", str_of(h->evidence[h->v[i].source].source));
		json_i64(j, "age_ms", h->evidence[h->v[i].source].age_ms);
		json_close(j);
	}
	json_close(j);
}

static void print_json(const struct view *v, const struct health *h)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("ClusterHealth"));
	json_i64(&j, "version", 1);
	json_str(&j, "verdict", str_of(health_verdict(h)));
	json_bool(&j, "healthy", h->is_well);
	json_str(&j, "cluster_id", str_of(v->controller->cluster_id));
	json_i64(&j, "controller",
		 v->controller->has_active ? v->controller->active : v->controller->id);
	json_i64(&j, "controllers", (int64_t)size_max(v->controller->n_voters, 1));
	json_ids(&j, "silent_controllers", v->controller->silent_voters,
		 (int)v->controller->n_silent_voters);
	json_ids(&j, "replaced_controllers", v->controller->replaced_voters,
		 (int)v->controller->n_replaced_voters);
	json_i64(&j, "controller_epoch", v->controller->epoch);
	json_i64(&j, "metadata_log_end", v->controller->log_end);
	json_i64(&j, "brokers", h->brokers);
	json_i64(&j, "brokers_up", h->active);
	json_ids(&j, "fenced", h->fenced.v, h->fenced.n);
	json_i64(&j, "partitions", h->parts.partitions);
	json_i64(&j, "offline", h->parts.offline);
	json_i64(&j, "under_min_isr", h->parts.under_min);
	json_i64(&j, "at_min_isr", h->parts.at_min);
	json_i64(&j, "under_replicated", h->parts.under_replicated);
	json_i64(&j, "not_preferred", h->parts.not_preferred);
	json_i64(&j, "recovering", h->parts.recovering);
	json_i64(&j, "unclean_elections", v->controller->unclean_elections);
	for (int i = 0; i < SERVICES; i++)
		json_str(&j, health_service_names[i],
			 str_of(health_format_outcome(h->services[i])));
	json_i64(&j, "tolerated_host_failures", h->tolerance.hosts);
	print_json_checks(&j, "findings", h, GRADE_WARNING);
	print_json_checks(&j, "checks", h, GRADE_OK);
	json_close(&j);
	json_end(&j);
}

/* ---- weir brokers list --------------------------------------------------------------------- */

/* The listener that this command uses.  On hosts of `weir node`, that may be the inter-broker
 * listener, which refuses clients. */
static struct addr choose_client_address(struct cli *cli, const struct view *v,
					 const struct image_broker *b)
{
	const struct image_endpoint *e = b->endpoints;

	if (b->n_endpoints == 0)
		return (struct addr){ "-", 0 };
	if (b->n_endpoints > 1 && !node_list_find_host(v->image, b->id, true))
		return cluster_find_address(cli, b->id);
	for (int32_t i = 0; i < b->n_endpoints; i++)
		if (str_same(b->endpoints[i].name, STR("CLIENTS")))
			e = &b->endpoints[i];
	return (struct addr){ cli_z(cli, e->host), e->port };
}

static void broker_row(struct out *o, const struct view *v, const struct image_broker *b)
{
	const Weir__BrokerState *state = view_broker_state(v, b->id);
	int32_t leaders = 0, replicas = 0, out_of_sync = 0;
	struct view_walk w;
	struct addr address = choose_client_address(o->cli, v, b);

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		bool holds = image_ids_has(&w.partition->replicas, b->id);

		leaders += w.partition->leader == b->id;
		replicas += holds;
		out_of_sync += holds && !image_ids_has(&w.partition->isr, b->id);
	}
	out_i64(o, b->id);
	o->color = b->is_fenced ? OUT_RED : OUT_PLAIN;
	out_z(o, census_broker_text(b));
	out_i64(o, leaders);
	out_i64(o, replicas);
	o->color = out_of_sync ? OUT_YELLOW : OUT_PLAIN;
	out_i64(o, out_of_sync);
	out_str(o, b->rack);
	out_str(o, arena_printf(&o->cli->mem, "%s:%d", address.host, address.port));
	out_i64(o, b->epoch);
	if (state && state->has_last_contact_ms)
		out_duration(o, state->last_contact_ms);
	else
		out_none(o);
	if (state && state->has_metadata_offset)
		out_i64(o, v->controller->log_end - state->metadata_offset);
	else
		out_none(o);
}

int cmd_brokers_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_RIGHT },
		{ "STATE", "state", OUT_LEFT },
		{ "LEADERS", "leaders", OUT_RIGHT },
		{ "REPLICAS", "replicas", OUT_RIGHT },
		{ "OUT-OF-SYNC", "out_of_sync", OUT_RIGHT },
		{ "RACK", "rack", OUT_LEFT },
		{ "ADDRESS", "address", OUT_LEFT },
		{ "EPOCH", "epoch", OUT_RIGHT | OUT_WIDE },
		{ "LAST CONTACT", "last_contact_ms", OUT_RIGHT },
		{ "METADATA LAG", "metadata_lag", OUT_RIGHT | OUT_WIDE },
	};
	struct view v;
	struct out o;
	int code = view_load(cli, &v);

	if (code)
		return code;
	out_begin(&o, cli, "BrokerList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < v.image->n_brokers; i++)
		broker_row(&o, &v, v.image->brokers[i]);
	out_end(&o);
	view_fini(&v);
	return CLI_OK;
}

#define JSON_FEATURE_CHANGES "FeatureChangeList[feature:str old:int new:int result:str error:str?]"

const struct cmd cluster_commands[] = {
	{ "cluster health", "", 0, 0, "report whether the cluster is healthy, and what is at risk",
	  "Exit code 0 if the cluster is healthy and 1 if not, for scripts and monitors. The\n"
	  "checks cover the faults that make clients fail: offline partitions, partitions below\n"
	  "min.insync.replicas, full or failed disks, brokers that are down or reject clients,\n"
	  "and replicas that share a rack. Without recent evidence the verdict is UNKNOWN.",
	  "weir cluster health\nweir cluster health --until-healthy 60s",
	  .json = "ClusterHealth{verdict:str healthy:bool cluster_id:str controller:int "
		  "controllers:int silent_controllers:[int] replaced_controllers:[int] "
		  "controller_epoch:int metadata_log_end:int brokers:int brokers_up:int "
		  "fenced:[int] partitions:int offline:int under_min_isr:int at_min_isr:int "
		  "under_replicated:int not_preferred:int recovering:int unclean_elections:int "
		  "writes:str reads:str commits:str tolerated_host_failures:int "
		  "findings:[{check:str result:str detail:str source:str age_ms:int}] "
		  "checks:[{check:str result:str detail:str source:str age_ms:int}]}",
	  .can_watch = true, .run = cmd_cluster_health, .sight = VISIBILITY_ALL,
	  .flags = { { "until-healthy", 0, "?TIME",
		       "wait up to TIME until the cluster is healthy (default: --timeout)" },
		     { "wait", 0, "?TIME", "the same as --until-healthy" } } },
	{ "cluster check", "", 0, 0, "run every health check and list the results",
	  "Runs the checks of cluster health and adds early warnings, such as a disk that is\n"
	  "filling up or a past unclean election. Exit code 1 if a result is not ok. --nagios\n"
	  "prints one line with performance data and uses the exit codes of Nagios plugins: 0\n"
	  "ok, 1 warning, 2 critical, 3 unknown.",
	  "weir cluster check\nweir cluster check --nagios",
	  .json = "CheckList[check:str result:str detail:str source:str age_ms:int?]",
	  .can_watch = true, .run = cmd_cluster_check, .sight = VISIBILITY_ALL,
	  .flags = { { "nagios", 0, NULL, "use the output and exit codes of a Nagios plugin" } } },
	{ "cluster can-restart", "NODE", 1, 1,
	  "check whether a broker or controller can be stopped safely",
	  "Exit code 0 if it can. Exit code 6 if partitions would go offline or reject acks=all\n"
	  "writes (they are listed), or if the controller quorum would lose its majority.\n"
	  "Exit code 3 if that is unknown, because controllers or other brokers do not report.\n"
	  "A broker and a controller with the same id count as one node.",
	  "weir cluster can-restart 2",
	  .json = "CanRestart{node:int role:str safe:bool result:str unknown:str? "
		  "loses_quorum:bool below_min_isr:int offline:int "
		  "partitions:[{topic:str partition:int harm:str isr:[int] "
		  "min_insync_replicas:int}]}",
	  .complete = COMPLETE_BROKERS, .can_watch = true, .run = cmd_cluster_can_restart,
	  .sight = VISIBILITY_ALL,
	  .flags = { { "all", 0, NULL, "list every affected partition" },
		     { "broker-only", 0, NULL, "the controller with the same id keeps running" },
		     { "ignore-single", 0, NULL,
		       "allow partitions with a single replica to go offline" } } },
	{ "cluster restart", "", 0, 0, "restart or upgrade all nodes, one host at a time",
	  "Runs your shell command for each host, with {host} replaced. If it contains {id},\n"
	  "{role} or {unit}, it runs for each node. Each step waits until the cluster is healthy\n"
	  "and can spare the nodes, and then until they have restarted. The active controller is\n"
	  "last. It stops at the first problem; the same command then resumes. Exit code 6 if a\n"
	  "step would cause downtime, 3 if a result is unknown.",
	  "weir cluster restart --exec 'ssh {host} sudo systemctl restart weir.target'\n"
	  "weir cluster restart --exec 'weir local restart {id}' --dry-run",
	  .run = cmd_cluster_restart, .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .flags = { { "exec", 0, "COMMAND", "the shell command that restarts a host or a node" },
		     { "dry-run", 0, NULL, "print and check the steps, but run nothing" },
		     { "wait", 0, "TIME", "the limit for each command and wait (default: 15m)" },
		     { "from-start", 0, NULL, "do not resume an unfinished restart" },
		     { "ignore-single", 0, NULL,
		       "allow partitions with a single replica to go offline" },
		     { "allow-downtime", 0, NULL,
		       "allow any partition, and the quorum, to be unavailable during a step" },
		     { "ignore-check", 0, "NAME",
		       "do not wait for this row of weir cluster check; may be repeated" } } },
	{ "cluster info", "", 0, 0, "show a short summary of the cluster", NULL,
	  "weir cluster info",
	  .json = "ClusterInfo{cluster_id:str controller:int controller_epoch:int "
		  "metadata_log_end:int brokers:int brokers_up:int topics:int partitions:int "
		  "replicas:int}",
	  .can_watch = true, .run = cmd_cluster_info },
	{ "cluster id", "", 0, 0, "print the cluster id", NULL, "weir cluster id",
	  .json = "ClusterId{cluster_id:str}", .run = cmd_cluster_id },
	{ "cluster top", "", 0, 0, "show the throughput of the brokers and the busiest partitions",
	  "Rates are measured over --interval. On a terminal the table refreshes until you\n"
	  "interrupt it; in a pipe, or with -o json, it is printed once.",
	  "weir cluster top\nweir cluster top --interval 5s -o json",
	  .json = "ClusterTop{verdict:str interval_ms:int brokers:[{id:int state:str leaders:int "
		  "replicas:int out_of_sync:int records_per_s:int bytes_per_s:int bytes:int}] "
		  "partitions:[{topic:str partition:int leader:int records_per_s:int leo:int "
		  "behind:int}]}",
	  .can_watch = true, .run = cmd_cluster_top, .sight = VISIBILITY_ALL,
	  .flags = { { "interval", 0, "TIME", "how long to measure (default: 1s)" },
		     { "partitions", 0, "N", "how many partitions to show (default: 10)" } } },
	{ "cluster describe-errors", "[NAME|CODE]", 0, 1,
	  "list Kafka's error codes and their meanings", NULL, "weir cluster describe-errors 19",
	  .json = "ErrorList[code:int name:str retriable:bool meaning:str]",
	  .run = cmd_cluster_describe_errors },
	{ "cluster features", "", 0, 0, "list the finalized feature levels", NULL,
	  "weir cluster features", .json = "FeatureList[feature:str level:int]",
	  .run = cmd_cluster_features },
	{ "cluster features upgrade", "FEATURE[=LEVEL]...", 1, CLI_ARGS_MAX, "raise feature levels",
	  "LEVEL defaults to the highest level that this version of weir supports.",
	  "weir cluster features upgrade metadata.version --dry-run", .json = JSON_FEATURE_CHANGES,
	  .run = cmd_cluster_features_upgrade, .flags = { FLAG_DRY_RUN } },
	{ "cluster features downgrade", "FEATURE=LEVEL...", 1, CLI_ARGS_MAX, "lower feature levels",
	  NULL, "weir cluster features downgrade metadata.version=1 --dry-run",
	  .json = JSON_FEATURE_CHANGES, .run = cmd_cluster_features_downgrade,
	  .flags = { FLAG_DRY_RUN,
		     { "unsafe", 0, NULL, "downgrade even if metadata is lost" },
		     FLAG_YES } },
	{ 0 },
};
