/* cmd_about.c - weir cluster info and id, weir cheat. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/view.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- cluster info, id ---------------------------------------------------------------------- */

static void count(const struct view *v, int32_t *active, int64_t *partitions, int64_t *replicas)
{
	struct view_walk w;

	*active = 0;
	*partitions = *replicas = 0;
	for (int32_t i = 0; i < v->image->n_brokers; i++)
		*active += image_broker_active(v->image, v->image->brokers[i]->id);
	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		++*partitions;
		*replicas += w.partition->replicas.n;
	}
}

static const char *describe_controller(struct cli *cli, const struct view *v)
{
	const Weir__ControllerState *c = v->controller;

	if (!view_is_complete(v))
		return "none responds";
	return arena_printf(&cli->mem, "%d epoch %" PRId64 ", metadata log end %" PRId64 "%s",
			    c->id, c->epoch, c->log_end, view_is_current(v) ? "" : " (not active)")
		.at;
}

int cmd_cluster_info(struct cli *cli)
{
	int64_t partitions, replicas;
	struct json j = { 0 };
	int32_t active;
	struct view v;
	int code = view_load(cli, &v);

	if (code)
		return code;
	count(&v, &active, &partitions, &replicas);
	if (out_is_for_people(cli)) {
		printf("cluster     %s\ncontroller  %s\nbrokers     %d of %d up\n"
		       "topics      %d with %" PRId64 " partitions, %" PRId64 " replicas\n",
		       v.controller->cluster_id, describe_controller(cli, &v), active,
		       v.image->n_brokers, v.image->n_topics, partitions, replicas);
	} else {
		json_object(&j, NULL);
		json_str(&j, "kind", STR("ClusterInfo"));
		json_i64(&j, "version", 1);
		json_str(&j, "cluster_id", str_of(v.controller->cluster_id));
		json_i64(&j, "controller", v.controller->id);
		json_i64(&j, "controller_epoch", v.controller->epoch);
		json_i64(&j, "metadata_log_end", v.controller->log_end);
		json_i64(&j, "brokers", v.image->n_brokers);
		json_i64(&j, "brokers_up", active);
		json_i64(&j, "topics", v.image->n_topics);
		json_i64(&j, "partitions", partitions);
		json_i64(&j, "replicas", replicas);
		json_close(&j);
		json_end(&j);
	}
	view_fini(&v);
	return CLI_OK;
}

int cmd_cluster_id(struct cli *cli)
{
	struct json j = { 0 };
	struct view v;
	int code = view_load(cli, &v);

	if (code)
		return code;
	if (out_is_for_people(cli) || cli->format == FORMAT_NAME) {
		puts(v.controller->cluster_id);
	} else {
		json_object(&j, NULL);
		json_str(&j, "kind", STR("ClusterId"));
		json_i64(&j, "version", 1);
		json_str(&j, "cluster_id", str_of(v.controller->cluster_id));
		json_close(&j);
		json_end(&j);
	}
	view_fini(&v);
	return CLI_OK;
}

/* Needs no cluster. */
int cmd_cluster_describe_errors(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "CODE", "code", OUT_RIGHT },
		{ "NAME", "name", OUT_LEFT },
		{ "RETRY", "retriable", OUT_LEFT },
		{ "MEANING", "meaning", OUT_LEFT },
	};
	static const struct {
		const char *name;
		int code;
	} rows[] = {
#define ROW(name, code, retriable, text) { #name, code },
		KERR_ROWS(ROW)
#undef ROW
	};
	const char *only = cli->n_args ? cli->args[0] : NULL;
	int32_t number;
	struct out o;
	int told = 0;

	if (only && parse_i32(str_of(only), &number))
		number = INT32_MIN;
	out_begin(&o, cli, "ErrorList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		if (only && strcmp(rows[i].name, only) != 0 && rows[i].code != number)
			continue;
		out_i64(&o, rows[i].code);
		out_z(&o, rows[i].name);
		out_bool(&o, kerr_retriable(rows[i].code));
		out_z(&o, kerr_text(rows[i].code));
		told++;
	}
	if (told) {
		out_end(&o);
		return CLI_OK;
	}
	out_drop(&o);
	return cli_fail(cli, CLI_MISSING,
			"unknown error %s; list all errors with: weir cluster describe-errors",
			only);
}

/* ---- cheat --------------------------------------------------------------------------------- */

/* Recipes by what one wants, where the table of commands is by what there is. */
static const struct {
	const char *topic, *text;
} sheets[] = {
	{ "start", "weir local up                        # one controller and three brokers\n"
		   "weir topics create orders -p 6\n"
		   "seq 1 1000 | weir topics produce orders\n"
		   "weir topics consume orders --from -3\n"
		   "weir topics describe orders\n"
		   "weir local purge" },
	{ "restart", "weir cluster can-restart 2           # exit code 0: safe, 6: not now\n"
		     "systemctl restart weir-broker@2      # leaders move away first\n"
		     "weir cluster health --wait 60        # wait until the ISRs recover\n"
		     "weir leaders balance" },
	{ "slow", "weir isr list --shrunk               # which replicas lag\n"
		  "weir partitions describe orders-2 -w # their current lag\n"
		  "weir isr history orders-2            # since when, and why\n"
		  "weir brokers logdirs                 # check for a full disk" },
	{ "leaderless", "weir topics find --offline\n"
			"weir partitions epochs orders-2      # the last leader, and why it left\n"
			"weir leaders elect orders-2 --unclean                    # show the loss\n"
			"weir leaders elect orders-2 --unclean --allow-data-loss  # accept it" },
	{ "grow", "weir brokers list                    # check that the new broker is up\n"
		  "weir replicas rebalance --dry-run    # preview the moves\n"
		  "weir replicas rebalance --throttle 50MB/s\n"
		  "weir replicas status -w              # in another terminal" },
	{ "shrink", "weir brokers drain 3 --dry-run\n"
		    "weir brokers drain 3 --throttle 50MB/s\n"
		    "systemctl disable --now weir-broker@3\n"
		    "weir brokers unregister 3 --yes" },
	{ "incident", "weir metadata snapshot save incident.weir   # keep the evidence\n"
		      "weir metadata log dump -o jsonl > decisions.jsonl\n"
		      "weir metadata diff 5 15                     # what records 6 to 15 changed\n"
		      "weir topics describe --saved incident.weir  # works without the cluster" },
	{ "scripts",
	  "weir topics list -o name | while read t; do weir configs get topics/$t; done\n"
	  "weir partitions list -o json | jq '.items[] | select(.leader < 0)'\n"
	  "weir brokers list --columns id,address --no-headers\n"
	  "weir cluster health >/dev/null || page-somebody" },
	{ "kafka", "ln -s $(command -v weir) kafka-topics.sh    # Kafka's flags and output\n"
		   "./kafka-topics.sh --bootstrap-server localhost:19092 --describe\n"
		   "weir topics describe -o kafka" },
};

int cmd_cheat(struct cli *cli)
{
	bool found = false;

	for (size_t i = 0; i < ARRAY_LEN(sheets); i++) {
		if (cli->n_args && strcmp(cli->args[0], sheets[i].topic) != 0)
			continue;
		printf("%s# %s\n%s\n", found ? "\n" : "", sheets[i].topic, sheets[i].text);
		found = true;
	}
	return found ? CLI_OK
		     : cli_fail(cli, CLI_MISSING, "no sheet %s; see: weir cheat", cli->args[0]);
}
