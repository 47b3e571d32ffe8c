/* cmd_brokers.c - weir brokers describe, logdirs, api-versions, unregister. */
#include "common/base/text.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/broker_dirs.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/json.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/client/view.h"
#include "controller/cli/model/dry_run.h"
#include "kafka/api_versions.h"

#include <inttypes.h>
#include <stdio.h>

#define ASK_MS 3000
enum { API_VERSIONS_VERSION = 0 };

static int find_broker(struct cli *cli, const struct view *v, const struct image_broker **out)
{
	int32_t id;

	if (parse_i32(str_of(cli->args[0]), &id))
		return cli_fail(cli, CLI_USAGE, "%s: a broker's id is a number", cli->args[0]);
	*out = image_broker(v->image, id);
	if (*out)
		return CLI_OK;
	return cli_fail(cli, CLI_MISSING, "no broker %d; see: weir brokers list", id);
}

struct dir_use {
	int64_t bytes; /* what deleted topics left counts, too */
	int32_t partitions;
};

static struct dir_use use_of(const struct describe_log_dirs_response_result *d)
{
	struct dir_use use = { 0 };

	for (int32_t t = 0; t < d->n_topics; t++) {
		for (int32_t p = 0; p < d->topics[t].n_partitions; p++)
			use.bytes += d->topics[t].partitions[p].partition_size;
		use.partitions +=
			broker_dirs_is_stray(&d->topics[t]) ? 0 : d->topics[t].n_partitions;
	}
	return use;
}

/* ---- logdirs ------------------------------------------------------------------------------- */

static void bytes_or_none(struct out *o, int64_t bytes)
{
	if (bytes < 0)
		out_none(o);
	else
		out_bytes(o, bytes);
}

static void dir_row(struct out *o, int32_t broker,
		    const struct describe_log_dirs_response_result *d)
{
	struct dir_use use = use_of(d);

	out_i64(o, broker);
	out_str(o, d->log_dir);
	out_i64(o, use.partitions);
	out_bytes(o, use.bytes);
	bytes_or_none(o, d->usable_bytes);
	bytes_or_none(o, d->total_bytes);
	o->color = d->error_code ? OUT_RED : OUT_PLAIN;
	if (d->error_code)
		out_z(o, kerr_name(d->error_code));
	else
		out_none(o);
}

/* Beside the table, so that its shape stays what scripts know. */
static void tell_strays(int32_t broker, const struct describe_log_dirs_response_result *d)
{
	for (int32_t i = 0; i < d->n_topics; i++)
		if (broker_dirs_is_stray(&d->topics[i]))
			fprintf(stderr,
				"broker %d: %.*s/%.*s has %" PRId64
				" bytes of a topic that no longer exists; remove the directory, or "
				"rename it back\n",
				broker, (int)d->log_dir.n, d->log_dir.at, (int)d->topics[i].name.n,
				d->topics[i].name.at, d->topics[i].partitions[0].partition_size);
}

static bool dir_rows(struct out *o, const struct image_broker *b)
{
	struct describe_log_dirs_response dirs;
	enum err e = broker_dirs_ask(o->cli, b, &dirs);

	if (e || dirs.error_code) {
		fprintf(stderr, "broker %d: %s\n", b->id,
			e ? err_text(e) : kerr_text(dirs.error_code));
		return false;
	}
	for (int32_t i = 0; i < dirs.n_results; i++) {
		dir_row(o, b->id, &dirs.results[i]);
		tell_strays(b->id, &dirs.results[i]);
	}
	return true;
}

static int cmd_brokers_logdirs(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "BROKER", "broker", OUT_RIGHT },
		{ "DIRECTORY", "dir", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "USED", "used_bytes", OUT_RIGHT },
		{ "FREE", "usable_bytes", OUT_RIGHT },
		{ "DISK", "total_bytes", OUT_RIGHT },
		{ "ERROR", "error", OUT_LEFT },
	};
	const struct image_broker *one = NULL;
	int asked = 0, failed = 0;
	struct view v;
	struct out o;
	int code = view_load(cli, &v);

	if (!code && cli->n_args)
		code = find_broker(cli, &v, &one);
	if (code)
		goto out;
	if (!one)
		silent_brokers_detect(cli, BROKERS_REGISTERED, ASK_MS);
	out_begin(&o, cli, "LogDirList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < v.image->n_brokers; i++) {
		if (one && v.image->brokers[i] != one)
			continue;
		asked++;
		failed += !dir_rows(&o, v.image->brokers[i]);
	}
	out_end(&o);
	if (failed)
		code = failed < asked ? CLI_PARTLY : CLI_UNREACHABLE;
out:
	view_fini(&v);
	return code;
}

/* ---- describe ------------------------------------------------------------------------------ */

struct shares {
	int32_t leaders, replicas, out_of_sync, preferred;
};

static struct shares shares_of(const struct view *v, int32_t id)
{
	struct shares s = { 0 };
	struct view_walk w;

	view_walk_init(&w, v, NULL, 0);
	while (view_walk_partition(&w)) {
		bool holds = image_ids_has(&w.partition->replicas, id);

		s.leaders += w.partition->leader == id;
		s.replicas += holds;
		s.out_of_sync += holds && !image_ids_has(&w.partition->isr, id);
		s.preferred += w.partition->replicas.n && w.partition->replicas.v[0] == id;
	}
	return s;
}

static void describe_json(const struct view *v, const struct image_broker *b,
			  const struct describe_log_dirs_response *dirs)
{
	const Weir__BrokerState *state = view_broker_state(v, b->id);
	struct shares s = shares_of(v, b->id);
	struct json j = { 0 };
	char id[UUID_TEXT];

	uuid_text(b->incarnation, id);
	json_object(&j, NULL);
	json_str(&j, "kind", STR("BrokerDescription"));
	json_i64(&j, "version", 1);
	json_i64(&j, "id", b->id);
	json_str(&j, "state", str_of(census_broker_text(b)));
	json_str(&j, "rack", b->rack);
	json_bool(&j, "drained", b->is_drained);
	json_i64(&j, "epoch", b->epoch);
	json_str(&j, "incarnation", str_of(id));
	json_bool(&j, "connected", state && state->connected);
	json_i64(&j, "last_contact_ms", state ? state->last_contact_ms : -1);
	json_i64(&j, "leaders", s.leaders);
	json_i64(&j, "preferred", s.preferred);
	json_i64(&j, "replicas", s.replicas);
	json_i64(&j, "out_of_sync", s.out_of_sync);
	json_array(&j, "endpoints");
	for (int32_t i = 0; i < b->n_endpoints; i++) {
		json_object(&j, NULL);
		json_str(&j, "name", b->endpoints[i].name);
		json_str(&j, "host", b->endpoints[i].host);
		json_i64(&j, "port", b->endpoints[i].port);
		json_str(&j, "protocol", b->endpoints[i].protocol);
		json_close(&j);
	}
	json_close(&j);
	json_array(&j, "log_dirs");
	for (int32_t i = 0; i < dirs->n_results; i++) {
		json_object(&j, NULL);
		json_str(&j, "dir", dirs->results[i].log_dir);
		json_i64(&j, "used_bytes", use_of(&dirs->results[i]).bytes);
		json_i64(&j, "usable_bytes", dirs->results[i].usable_bytes);
		json_i64(&j, "total_bytes", dirs->results[i].total_bytes);
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

static void describe_text(struct cli *cli, const struct view *v, const struct image_broker *b,
			  const struct describe_log_dirs_response *dirs)
{
	const Weir__BrokerState *state = view_broker_state(v, b->id);
	struct shares s = shares_of(v, b->id);

	printf("broker %d   %s   rack %s   epoch %" PRId64, b->id,
	       text_colored(cli, b->is_fenced ? OUT_RED : OUT_PLAIN, census_broker_text(b)),
	       text_of_user_str(cli, b->rack), b->epoch);
	if (state && state->has_last_contact_ms && state->last_contact_ms >= 0)
		printf("   last contact %s ago", text_of_duration(cli, state->last_contact_ms));
	printf("\n  partitions   leads %d, preferred leader of %d, %d replicas, %d out of sync\n",
	       s.leaders, s.preferred, s.replicas, s.out_of_sync);
	for (int32_t i = 0; i < b->n_endpoints; i++)
		printf("  listener     %.*s://%.*s:%d (%.*s)\n", (int)b->endpoints[i].name.n,
		       b->endpoints[i].name.at, (int)b->endpoints[i].host.n,
		       b->endpoints[i].host.at, b->endpoints[i].port,
		       (int)b->endpoints[i].protocol.n, b->endpoints[i].protocol.at);
	for (int32_t i = 0; i < dirs->n_results; i++)
		printf("  directory    %.*s   %s used, %s of %s free%s%s\n",
		       (int)dirs->results[i].log_dir.n, dirs->results[i].log_dir.at,
		       text_of_bytes(cli, use_of(&dirs->results[i]).bytes),
		       text_of_bytes(cli, i64_max(0, dirs->results[i].usable_bytes)),
		       text_of_bytes(cli, i64_max(0, dirs->results[i].total_bytes)),
		       dirs->results[i].error_code ? "   " : "",
		       dirs->results[i].error_code ? kerr_name(dirs->results[i].error_code) : "");
	if (dirs->n_results == 0)
		puts("  directory    the broker does not respond");
	for (int32_t i = 0; i < b->n_configs; i++)
		printf("  config       %.*s=%s\n", (int)b->configs[i].name.n, b->configs[i].name.at,
		       text_of_user_str(
			       cli, dynamic_conf_mask(b->configs[i].name, b->configs[i].value)));
	if (b->is_held)
		printf("  next: an operator fenced this broker; to undo that: weir brokers unfence "
		       "%d\n",
		       b->id);
	else if (b->is_fenced)
		puts("  next: check the broker's log, or restart it");
	else if (s.out_of_sync)
		puts("  next: weir isr list --shrunk");
	if (b->is_drained)
		printf("  drained      it gets no new replicas; to use it again: weir brokers "
		       "undrain "
		       "%d\n",
		       b->id);
}

static int cmd_brokers_describe(struct cli *cli)
{
	struct describe_log_dirs_response dirs = { 0 };
	const struct image_broker *b;
	struct view v;
	int code = view_load(cli, &v);

	if (!code && !(code = find_broker(cli, &v, &b))) {
		/* A broker that is down is described all the same: that is when people look. */
		if (broker_dirs_ask(cli, b, &dirs))
			dirs.n_results = 0;
		if (dirs.n_results == 0 && !out_is_for_people(cli))
			dispatch_warn_silent(cli, b->id);
		if (out_is_for_people(cli))
			describe_text(cli, &v, b, &dirs);
		else
			describe_json(&v, b, &dirs);
	}
	view_fini(&v);
	return code;
}

/* ---- api-versions -------------------------------------------------------------------------- */

static const char *api_name(struct cli *cli, int key)
{
	for (int i = 0; i < KAFKA_APIS; i++)
		if (kafka_apis[i].key == key)
			return kafka_apis[i].name;
	return arena_printf(&cli->mem, "api %d", key).at;
}

static int cmd_brokers_api_versions(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "KEY", "key", OUT_RIGHT },
		{ "API", "name", OUT_LEFT },
		{ "MIN", "min", OUT_RIGHT },
		{ "MAX", "max", OUT_RIGHT },
	};
	struct api_versions_request in;
	struct api_versions_response out;
	const struct image_broker *b;
	enum err e = ERR_OK;
	struct view v;
	struct out o;
	int code = view_load(cli, &v);

	if (code || (code = find_broker(cli, &v, &b)))
		goto out;
	schema_init(&api_versions_request_schema, &in);
	e = cluster_request(cli, b->id,
			    requests_make_call(API_API_VERSIONS, API_VERSIONS_VERSION, &in, &out),
			    ASK_MS);
	if (e) {
		code = cli_fail(cli, CLI_UNREACHABLE, "broker %d: %s", b->id, err_text(e));
		goto out;
	}
	out_begin(&o, cli, "ApiVersionList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < out.n_api_keys; i++) {
		out_i64(&o, out.api_keys[i].api_key);
		out_z(&o, api_name(cli, out.api_keys[i].api_key));
		out_i64(&o, out.api_keys[i].min_version);
		out_i64(&o, out.api_keys[i].max_version);
	}
	out_end(&o);
out:
	view_fini(&v);
	return code;
}

/* ---- unregister ---------------------------------------------------------------------------- */

/* A broker that comes back registers anew, so what is dangerous is only to forget replicas. */
static int check_unregister(struct cli *cli, const struct view *v, const struct image_broker *b)
{
	const Weir__BrokerState *state = view_broker_state(v, b->id);
	struct shares s = shares_of(v, b->id);

	/* Held is fenced with a process that runs, which would be back with its next heartbeat. */
	if (!b->is_fenced || (b->is_held && state && state->connected))
		return cli_fail(
			cli, CLI_UNSAFE,
			"broker %d is up and would register again immediately: stop it first",
			b->id);
	if (s.replicas && !cli_switch(cli, "keep-replicas"))
		return cli_fail(cli, CLI_UNSAFE,
				"broker %d still holds %d replicas: move them first (weir replicas "
				"reassign --drain %d), or add --keep-replicas",
				b->id, s.replicas, b->id);
	return CLI_OK;
}

static int find_broker_to_unregister(struct cli *cli, int32_t *id)
{
	const struct image_broker *b;
	struct view v;
	int code = view_load_for_change(cli, &v);

	if (!code && !(code = find_broker(cli, &v, &b)) && !(code = check_unregister(cli, &v, b)))
		*id = b->id;
	view_fini(&v);
	return code;
}

static int cmd_brokers_unregister(struct cli *cli)
{
	Weir__UnregisterBroker unregister = WEIR__UNREGISTER_BROKER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	bool dry = cli_switch(cli, "dry-run");
	Weir__Response *response;
	int code = find_broker_to_unregister(cli, &unregister.id);

	request.body_case = WEIR__REQUEST__BODY_UNREGISTER_BROKER;
	request.unregister_broker = &unregister;
	if (!code && dry)
		dry_run_require_alter_cluster(cli);
	/* The broker may have started during the prompt. */
	if (!code && !dry && !(code = confirm(cli, "unregister broker", cli->args[0], NULL)) &&
	    !(code = find_broker_to_unregister(cli, &unregister.id)))
		code = link_call(cli, &request, "unregister the broker", &response);
	if (!code && out_is_for_people(cli))
		printf("broker %s   registered -> unregistered%s\n", cli->args[0],
		       dry ? "   (dry run)" : "");
	else if (!code)
		printf("{\"kind\":\"BrokerChange\",\"version\":1,\"id\":%s,\"result\":\"%s\"}\n",
		       cli->args[0], dry ? "would be unregistered" : "unregistered");
	return code;
}

#define JSON_BROKER_STATES "BrokerStateChangeList[id:int old:str new:str leaders:int result:str]"

const struct cmd brokers_commands[] = {
	{ "brokers list", "", 0, 0, "list the brokers with their state, leaders and replicas", NULL,
	  "weir brokers list -o wide",
	  .json = "BrokerList[id:int state:str leaders:int replicas:int out_of_sync:int rack:str? "
		  "address:str epoch:int last_contact_ms:int? metadata_lag:int?]",
	  .can_watch = true, .run = cmd_brokers_list },
	{ "brokers describe", "ID", 1, 1, "show a broker's listeners, log directories and load",
	  NULL, "weir brokers describe 2",
	  .json = "BrokerDescription{id:int state:str rack:str? drained:bool epoch:int "
		  "incarnation:str connected:bool last_contact_ms:int leaders:int preferred:int "
		  "replicas:int out_of_sync:int endpoints:[{name:str host:str port:int "
		  "protocol:str}] log_dirs:[{dir:str used_bytes:int usable_bytes:int "
		  "total_bytes:int}]}",
	  .complete = COMPLETE_BROKERS, .can_watch = true, .run = cmd_brokers_describe },
	{ "brokers logdirs", "[ID]", 0, 1, "list the brokers' log directories and their free space",
	  NULL, "weir brokers logdirs 2",
	  .json = "LogDirList[broker:int dir:str partitions:int used_bytes:int usable_bytes:int? "
		  "total_bytes:int? error:str?]",
	  .complete = COMPLETE_BROKERS, .can_watch = true, .run = cmd_brokers_logdirs },
	{ "brokers api-versions", "ID", 1, 1,
	  "list the Kafka APIs and versions that a broker supports", NULL,
	  "weir brokers api-versions 1", .json = "ApiVersionList[key:int name:str min:int max:int]",
	  .complete = COMPLETE_BROKERS, .run = cmd_brokers_api_versions },
	{ "brokers drain", "ID", 1, 1, "move every replica off a broker, to decommission it",
	  "The broker is listed as drained and gets no new replicas until weir brokers undrain,\n"
	  "unless an assignment names it or a topic is restored from its trash.\n"
	  "This is the same as weir replicas reassign --drain ID.",
	  "weir brokers drain 3 --dry-run", .json = JSON_REASSIGNMENTS,
	  .complete = COMPLETE_BROKERS, .run = cmd_brokers_drain, .flags = { FLAGS_REASSIGN } },
	{ "brokers undrain", "ID", 1, 1,
	  "give a drained broker its share of replicas and leaders again",
	  "Moves replicas from the brokers that have the most until the counts are even. New\n"
	  "topics use the broker again.",
	  "weir brokers undrain 3 --dry-run", .json = JSON_REASSIGNMENTS,
	  .complete = COMPLETE_BROKERS, .run = cmd_brokers_undrain,
	  .sight = VISIBILITY_ALL | VISIBILITY_PLANS, .flags = { FLAGS_REASSIGN } },
	{ "brokers fence", "ID", 1, 1, "take a running broker out of service",
	  "The broker gives up its leaderships and leaves every ISR, but keeps fetching. It\n"
	  "stays fenced, even across restarts, until weir brokers unfence. The command refuses\n"
	  "if a partition would go offline or fall below min.insync.replicas.",
	  "weir brokers fence 3 --dry-run\nweir brokers fence 3", .json = JSON_BROKER_STATES,
	  .complete = COMPLETE_BROKERS, .run = cmd_brokers_fence,
	  .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .flags = { FLAG_DRY_RUN,
		     { "allow-unavailable", 0, NULL,
		       "fence even if partitions become unavailable" } } },
	{ "brokers unfence", "ID", 1, 1, "return a manually fenced broker to service",
	  "Waits until the broker is unfenced. Its replicas rejoin their ISRs afterwards, which\n"
	  "weir isr watch shows.",
	  "weir brokers unfence 3", .json = JSON_BROKER_STATES, .complete = COMPLETE_BROKERS,
	  .run = cmd_brokers_unfence, .flags = { FLAG_DRY_RUN } },
	{ "brokers unregister", "ID", 1, 1,
	  "remove the registration of a broker that will not return",
	  "The command refuses while the broker is up or has replicas assigned to it. It cannot\n"
	  "see the broker's trash, which may have the records that an unclean election gave up.",
	  "weir brokers unregister 3 --yes", .json = "BrokerChange{id:int result:str}",
	  .complete = COMPLETE_BROKERS, .run = cmd_brokers_unregister,
	  .sight = VISIBILITY_ALL | VISIBILITY_PLANS,
	  .flags = { FLAG_YES,
		     FLAG_DRY_RUN,
		     { "keep-replicas", 0, NULL,
		       "unregister even if replicas are assigned to the broker" } } },
	{ 0 },
};
