/* options.c - the rows of the controller's options, and what the node makes of them.
 *
 * Two kinds of row: `own` has an effect here; the topic configs under their broker names are the
 * defaults of new topics.  What else Kafka has is in common/meta/config/kafka_options.c: brokers'
 * options draw a warning only if process.roles says that no broker reads the file. */
#include "controller/server/options.h"

#include <stdio.h>

#include "common/base/log_level.h"
#include "common/base/redact.h"
#include "common/base/text.h"
#include "common/env/address.h"
#include "common/meta/config/kafka_options.h"
#include "common/rpc/node_authn.h"
#include "controller/server/listener_sasl.h"

#define AT(f) offsetof(struct options, f)
#define HEARTBEATS 8 /* of the active controller, within the time after which it counts as gone */
/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define STRING(n, alias, f, d, ...)                                                                \
	{                                                                                          \
		n, alias, CONF_STR, AT(f), 0, 0, d, NULL, false, .doc = __VA_ARGS__                \
	}
#define LIST(n, alias, f, d, ...)                                                                  \
	{                                                                                          \
		n, alias, CONF_LIST, AT(f), 0, 0, d, NULL, false, .doc = __VA_ARGS__               \
	}
#define PATHS(n, alias, f, d, ...)                                                                 \
	{                                                                                          \
		n, alias, CONF_PATHS, AT(f), 0, 0, d, NULL, false, .doc = __VA_ARGS__              \
	}
#define NUMBER(n, alias, kind, f, lo, hi, d, ...)                                                  \
	{                                                                                          \
		n, alias, kind, AT(f), lo, hi, d, NULL, false, .doc = __VA_ARGS__                  \
	}
#define FLAG(n, f, d, ...)                                                                         \
	{                                                                                          \
		n, NULL, CONF_BOOL, AT(f), 0, 0, d, NULL, false, .doc = __VA_ARGS__                \
	}
/* clang-format on */

static const struct conf_row own[] = {
	NUMBER("node.id", "controller.id", CONF_I32, node_id, 0, INT32_MAX, NULL,
	       "Id of this node; required."),
	STRING("broker.id", NULL, broker_id, "", "Used as node.id if that is not set."),
	LIST("process.roles", NULL, process_roles, "",
	     "If the only role is controller, options that only brokers read cause a warning."),
	LIST("listeners", NULL, listeners, "",
	     "Address to listen on, NAME://host:port; of several, the one named in "
	     "controller.listener.names."),
	LIST("advertised.listeners", NULL, advertised, "",
	     "Address by which other nodes reach a controller that listens on every interface and "
	     "is not in controller.quorum.voters."),
	LIST("controller.listener.names", NULL, controller_names, "CONTROLLER",
	     "Names of the listeners that brokers and the CLI connect to."),
	STRING("listener.security.protocol.map", NULL, security_map, "",
	       "NAME:PROTOCOL pairs for listeners not named after their protocol."),
	FLAG("controller.tls.migration.enable", migrates_tls, "false",
	     "Whether the listener accepts both TLS and plaintext; set it while turning on TLS in "
	     "a running cluster.  Outgoing connections follow listener.security.protocol.map."),
	LIST("controller.quorum.voters", NULL, quorum_voters, "",
	     "id@host:port of each controller: the voters of a new cluster."),
	LIST("controller.quorum.bootstrap.servers", NULL, quorum_servers, "",
	     "host:port of the controllers that a joining controller contacts."),
	NUMBER("controller.quorum.fetch.timeout.ms", NULL, CONF_I64, election_ms, 10, INT32_MAX,
	       "500",
	       "Time without contact with the active controller after which another one is elected "
	       "(at most twice this); a closed connection starts an election at once."),
	STRING("controller.http.listener", "admin.listeners", http_listener, "",
	       "host:port of the HTTP listener: /console, /metrics, /livez, /readyz and /v1/...; "
	       ":port listens on every address, empty disables it."),
	STRING("controller.http.tls.listener.name", NULL, http_tls_name, "",
	       "Turns on HTTPS for controller.http.listener, with the ssl.* options of this "
	       "listener "
	       "name: the controller's own, or any other; empty means plain HTTP."),
	PATHS("metadata.log.dir", NULL, metadata_dir, "", "Directory of the metadata log."),
	PATHS("log.dirs", "log.dir", log_dirs, "",
	      "Without metadata.log.dir, the metadata log is kept in weir-controller under the "
	      "first of these directories."),
	STRING("log.level", NULL, log_level, "info",
	       "Log level: error, warn, info or debug; can be set per area: info,quorum=debug.  "
	       "The brokers' cluster-wide config takes precedence.",
	       .check = log_levels_check),
	STRING("cluster.id", NULL, cluster_id, "",
	       "Id of the cluster; if not set, one is generated at the first start."),
	AUDIT_CONF_ROWS(AT(audit)),
	STRING("cluster.secret.file", NULL, secret_file, "",
	       "File with the secret by which brokers and controllers authenticate each other, the "
	       "same on every node.  Without it, any client that connects to a controller may do "
	       "anything."),
	FLAG("cluster.secret.required", secret_required, "true",
	     "Whether nodes without the secret are rejected; set it to false while adding the "
	     "secret to a running cluster."),
	STRING("sasl.mechanism.controller.protocol", NULL, sasl.mechanism, "SCRAM-SHA-256",
	       NODE_AUTHN_MECHANISM_DOC),
	STRING("sasl.jaas.config", NULL, sasl.jaas, "",
	       "With SASL on the listener: the username and password of the nodes.",
	       .is_scoped = true, .is_secret = true),
	STRING(JAAS_FILE_OPTION, NULL, sasl.jaas_path, "", JAAS_FILE_DOC),
	STRING("authorizer.class.name", NULL, sasl.authorizer, "",
	       "With SASL on the listener: if set, further PLAIN users must be in super.users."),
	STRING("super.users", NULL, sasl.super_users, "",
	       "With SASL on the listener: the PLAIN users that may act as nodes."),
	STRING("cluster.admin.file", NULL, admin_file, "",
	       "Client properties file with the first user of a cluster that has none. If the file "
	       "is missing, the active controller writes it with a random password."),
	NUMBER("broker.session.timeout.ms", NULL, CONF_I64, session_timeout_ms, 1, INT32_MAX,
	       "9000", "A broker that is silent for this long is fenced."),
	NUMBER("broker.disconnect.grace.ms", NULL, CONF_I64, disconnect_grace_ms, 0, INT32_MAX,
	       "30",
	       "How long a broker whose connection closed may take to reconnect before it is "
	       "fenced.",
	       "0|30|1000"),
	NUMBER("broker.stall.max.ms", NULL, CONF_I64, stall_max_ms, 1, INT32_MAX, "1000",
	       "How long a broker may stall.  A broker that is silent for longer is fenced before "
	       "its session expires if other brokers get no response from it either.",
	       "100|1000|60000"),
	FLAG("disk.demotion.enable", demotion_enable, "true",
	     "Whether replicas on a slow or hung disk give up leadership and leave the ISR."),
	NUMBER("disk.slow.min.ms", NULL, CONF_I64, disk_slow_ms, 1, INT32_MAX, "50",
	       "A broker's disk that syncs a small write faster than this is never slow, however "
	       "fast the other brokers' disks are.",
	       "5|50|1000"),
	NUMBER("cluster.clock.tolerance.ms", NULL, CONF_I64, clock_tolerance_ms, 1000,
	       INT64_MAX / 4, "30000",
	       "A broker whose clock is further than this from that of the majority of the nodes "
	       "deletes and expires nothing by time, and uses the majority's time."),
	FLAG("auto.leader.rebalance.enable", rebalance_enable, "true",
	     "Periodically move leadership back to the preferred replicas.", "true|false"),
	NUMBER("leader.imbalance.check.interval.seconds", NULL, CONF_I64, rebalance_interval_s, 1,
	       INT32_MAX, "300", "How often leadership is moved back to the preferred replicas.",
	       "1|5|300"),
	NUMBER("unclean.leader.election.interval.ms", NULL, CONF_I64, unclean_interval_ms, 1,
	       INT32_MAX, "300000", "How often to try an unclean election where topics allow it.",
	       "100..5000"),
	NUMBER("metadata.log.max.record.bytes.between.snapshots", NULL, CONF_I64, snapshot_bytes, 1,
	       INT64_MAX, "20971520",
	       "A snapshot of the metadata is written after this many bytes of log.",
	       "512..20971520"),
	FLAG("delete.topic.enable", delete_topic_enable, "true", "Whether topics may be deleted."),
	NUMBER("num.partitions", NULL, CONF_I32, num_partitions, 1, 10000, "1",
	       "Default number of partitions of a new topic."),
	NUMBER("default.replication.factor", NULL, CONF_I32, replication_factor, -1,
	       IMAGE_REPLICAS_MAX, "-1",
	       "Default replication factor of a new topic; -1: three, or the number of brokers if "
	       "there are fewer."),
	NUMBER("min.insync.replicas", NULL, CONF_I32, min_insync, -1, IMAGE_REPLICAS_MAX, "-1",
	       "Value given to a new topic that does not set it; -1: 2 with three or more "
	       "replicas."),
};

static enum err find_listener(struct options *, struct resolved *, char *why, size_t cap);
static enum err take_unnamed(const struct options *, struct resolved *, char *why, size_t cap);
static const char *take_tls(const struct options *, struct str name, struct resolved *);
static enum conf_verdict judge(const void *options, struct str key, struct str value, char *why,
			       size_t cap);
static enum err find_http(const struct options *, struct resolved *, char *why, size_t cap);
static enum err find_servers(const struct options *, struct resolved *, char *why, size_t cap);
static struct str first(struct str list);
static const char *read_server(struct str, bool has_id, struct quorum_server *);
static const char *refuse_protocol(const struct options *, struct str name);

/* min.insync.replicas is both: an own row (the default written into new topics, -1 for "2 with
 * three replicas") and a topic config; the own row wins, the other is left out. */
void options_init(struct options *o)
{
	int n = 0;

	*o = (struct options){ .node_id = -1 };
	o->rows = mem_alloc((ARRAY_LEN(own) + (size_t)topic_conf_n_rows + TLS_CONF_ROWS) *
			    sizeof(*o->rows));
	for (size_t i = 0; i < ARRAY_LEN(own); i++)
		o->rows[n++] = own[i];
	n += topic_conf_broker_rows(o->rows + n, AT(topic));
	for (int i = (int)ARRAY_LEN(own); i < n; i++)
		if (strcmp(o->rows[i].name, "min.insync.replicas") == 0)
			o->rows[i--] = o->rows[--n];
	n += tls_conf_rows(o->rows + n, AT(tls));
	o->n_rows = n;
	topic_conf_defaults(&o->topic);
	o->store = conf_new(o->rows, n, o);
	conf_ask(o->store, judge);
}

static enum conf_verdict judge(const void *options, struct str key, struct str value, char *why,
			       size_t cap)
{
	struct str roles = ((const struct options *)options)->process_roles;
	bool is_shared = roles.n == 0 || address_names(roles, STR("broker"));

	return kafka_option_judge(KAFKA_CONTROLLER, is_shared, key, value, why, cap);
}

void options_fini(struct options *o)
{
	conf_free(o->store);
	mem_free(o->rows);
}

/* Prints them as a properties file. */
void options_print(const struct options *o)
{
	for (int i = 0; i < o->n_rows; i++) {
		struct str v = redact_option(o->rows[i].name, o->rows[i].alias,
					     conf_shown(o->store, &o->rows[i]));

		if (!str_null(v))
			printf("# %s\n%s=%.*s\n", o->rows[i].doc, o->rows[i].name, (int)v.n, v.at);
	}
}

/* From text to numbers and addresses; every failure names the option and the way out. */
enum err options_resolve(struct options *o, struct resolved *out, char *why, size_t cap)
{
	struct str dir = o->metadata_dir.n > 0 ? o->metadata_dir : str_trim(first(o->log_dirs));

	*out = (struct resolved){ .dir = "" };
	if (o->node_id < 0 && (parse_i32(o->broker_id, &o->node_id) || o->node_id < 0)) {
		(void)snprintf(why, cap,
			       "node.id is not set: give every controller and broker a unique id");
		return ERR_INVALID;
	}
	if (dir.n == 0 || dir.n > sizeof(out->dir) - 32) {
		(void)snprintf(
			why, cap,
			"metadata.log.dir is not set: name a directory for the metadata log");
		return ERR_INVALID;
	}
	(void)snprintf(out->dir, sizeof(out->dir), "%.*s%s", (int)dir.n, dir.at,
		       o->metadata_dir.n > 0 ? "" : "/weir-controller");
	topic_conf_settle(&o->topic);
	out->node = (struct node_options){
		.id = o->node_id,
		.dir = out->dir,
		.ctl = { .default_partitions = o->num_partitions,
			 .default_replication_factor =
				 o->replication_factor == 0 ? -1 : o->replication_factor,
			 .default_min_insync = o->min_insync,
			 .delete_topic_enable = o->delete_topic_enable,
			 .topic = o->topic },
		.session_timeout_ms = o->session_timeout_ms,
		.disconnect_grace_ms = o->disconnect_grace_ms,
		.stall_max_ms = o->stall_max_ms,
		.demotion_enable = o->demotion_enable,
		.disk_slow_ms = o->disk_slow_ms,
		.clock_tolerance_ms = o->clock_tolerance_ms,
		.rebalance_enable = o->rebalance_enable,
		.rebalance_interval_ms = o->rebalance_interval_s * 1000,
		.unclean_interval_ms = o->unclean_interval_ms,
		.secret_file = o->secret_file,
		.secret_required = o->secret_required,
		.migrates_tls = o->migrates_tls,
		.admin_file = o->admin_file,
		.quorum = { .id = o->node_id,
			    .dir = out->dir,
			    .snapshot_bytes = o->snapshot_bytes,
			    .election_ms = o->election_ms,
			    .heartbeat_ms = i64_max(1, o->election_ms / HEARTBEATS) },
	};
	if (find_listener(o, out, why, cap) != ERR_OK || find_http(o, out, why, cap) != ERR_OK ||
	    listener_sasl_resolve(o, out, why, cap) != ERR_OK)
		return ERR_INVALID;
	return find_servers(o, out, why, cap);
}

static enum err find_http_tls(const struct options *o, struct resolved *out, char *why, size_t cap)
{
	struct options scoped = *o;
	const char *lack;

	out->has_http_tls = o->http_listener.n > 0 && o->http_tls_name.n > 0;
	if (!out->has_http_tls)
		return ERR_OK;
	conf_scoped(o->store, o->http_tls_name, &scoped);
	out->http_tls = scoped.tls;
	lack = tls_conf_lack(&out->http_tls);
	if (lack)
		(void)snprintf(why, cap, "controller.http.tls.listener.name: listener %.*s %s",
			       (int)o->http_tls_name.n, o->http_tls_name.at, lack);
	return lack ? ERR_INVALID : ERR_OK;
}

static enum err find_http(const struct options *o, struct resolved *out, char *why, size_t cap)
{
	const char *wrong =
		o->http_listener.n > 0 ? address_parse(o->http_listener, &out->http) : NULL;

	if (o->http_listener.n == 0)
		out->http.port = -1;
	if (wrong)
		(void)snprintf(why, cap, "controller.http.listener '%.*s' %s",
			       (int)o->http_listener.n, o->http_listener.at, wrong);
	return wrong ? ERR_INVALID : find_http_tls(o, out, why, cap);
}

static bool is_any_host(const char *host)
{
	return host[0] == 0 || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ||
	       strcmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0;
}

/* One server with our port, that is not plainly another machine, is this very controller. */
static bool is_alone(const struct quorum_options *q, const struct peer_addr *self)
{
	const struct quorum_server *only = &q->servers[0];

	if (q->n_servers == 0)
		return true;
	if (q->n_servers > 1)
		return false;
	return only->id == q->id || (only->id < 0 && only->addr.port == self->port &&
				     (strcmp(only->addr.host, self->host) == 0 ||
				      is_any_host(self->host) || is_any_host(only->addr.host)));
}

/* The other entries may be those of a broker that shares the file. */
static struct peer_addr find_advertised(const struct options *o, const struct resolved *r)
{
	struct str rest = o->advertised, one, name;
	struct peer_addr addr;

	while (address_is_any(r->listen.host) && str_cut(&rest, ',', &one))
		if (!address_parse_listener(str_trim(one), &name, &addr) &&
		    str_same(name, r->listener_name) && !address_is_any(addr.host))
			return addr;
	return r->listen;
}

/* The voters, else whom to ask; and under which address the others find this one. */
static enum err find_servers(const struct options *o, struct resolved *out, char *why, size_t cap)
{
	struct quorum_options *q = &out->node.quorum;
	bool has_ids = o->quorum_voters.n > 0;
	struct str rest = has_ids ? o->quorum_voters : o->quorum_servers, one;

	q->self = find_advertised(o, out);
	while (str_cut(&rest, ',', &one)) {
		struct quorum_server *s = &q->servers[q->n_servers];
		const char *wrong = "exceeds the maximum number of controllers";

		one = str_trim(one);
		if (one.n == 0)
			continue;
		if (q->n_servers < QUORUM_SERVERS_MAX)
			wrong = read_server(one, has_ids, s);
		if (wrong) {
			(void)snprintf(why, cap, "controller.quorum.%s: '%.*s' %s",
				       has_ids ? "voters" : "bootstrap.servers", (int)one.n, one.at,
				       wrong);
			return ERR_INVALID;
		}
		if (s->id == q->id)
			q->self = s->addr;
		q->n_servers++;
	}
	q->is_sole = is_alone(q, &out->listen) || is_alone(q, &q->self);
	return ERR_OK;
}

/* id@host:port, or host:port without ids; NULL, or what is wrong. */
static const char *read_server(struct str text, bool has_id, struct quorum_server *out)
{
	struct str id;

	out->id = -1;
	if (has_id &&
	    (!str_cut(&text, '@', &id) || str_null(text) || parse_i32(id, &out->id) || out->id < 0))
		return "is not id@host:port";
	return address_parse(text, &out->addr);
}

/* Our listener, else our place among the voters, else the first bootstrap server. */
static enum err find_listener(struct options *o, struct resolved *out, char *why, size_t cap)
{
	struct str rest = o->listeners, one, name;
	struct quorum_server s;
	int32_t n = 0;

	while (str_cut(&rest, ',', &one))
		n += str_trim(one).n > 0;
	rest = o->listeners;
	while (str_cut(&rest, ',', &one)) {
		const char *wrong;

		one = str_trim(one);
		if (one.n == 0)
			continue;
		wrong = address_parse_listener(one, &name, &out->listen);
		if (!wrong && n > 1 && !address_names(o->controller_names, name))
			continue;
		if (!wrong)
			wrong = refuse_protocol(o, name);
		if (!wrong)
			wrong = take_tls(o, name, out);
		if (!wrong)
			return ERR_OK;
		(void)snprintf(why, cap, "listeners: '%.*s' %s", (int)one.n, one.at, wrong);
		return ERR_INVALID;
	}
	rest = o->quorum_voters;
	while (n == 0 && str_cut(&rest, ',', &one))
		if (!read_server(str_trim(one), true, &s) && s.id == o->node_id) {
			out->listen = s.addr;
			return take_unnamed(o, out, why, cap);
		}
	if (n == 0 && !address_parse(str_trim(first(o->quorum_servers)), &out->listen))
		return take_unnamed(o, out, why, cap);
	(void)snprintf(why, cap,
		       "no listener for the controller: set listeners=CONTROLLER://host:port");
	return ERR_INVALID;
}

/* Unlike a broker's, a listener without a protocol is PLAINTEXT: so controllers' files say it. */
static const char *refuse_protocol(const struct options *o, struct str name)
{
	struct str protocol = address_protocol(o->security_map, name);
	bool is_said =
		protocol.at != name.at || address_names(STR("SSL,SASL_PLAINTEXT,SASL_SSL"), name);

	return is_said ? address_refuse_protocol(protocol) : NULL;
}

/* A listener that only the quorum's addresses say has the name by which brokers look for it. */
static enum err take_unnamed(const struct options *o, struct resolved *out, char *why, size_t cap)
{
	struct str name = str_trim(first(o->controller_names));
	const char *wrong = refuse_protocol(o, name);

	wrong = wrong ? wrong : take_tls(o, name, out);
	if (!wrong)
		return ERR_OK;
	(void)snprintf(why, cap, "listener %.*s %s", (int)name.n, name.at, wrong);
	return ERR_INVALID;
}

static const char *take_tls(const struct options *o, struct str name, struct resolved *out)
{
	struct options of_listener = *o;

	out->listener_name = name;
	out->connects_with_tls = address_has_tls(address_protocol(o->security_map, name));
	out->has_tls = out->connects_with_tls || o->migrates_tls;
	if (!out->has_tls)
		return NULL;
	/* As in Kafka, only the listener's own ssl.client.auth counts for SASL_SSL. */
	if (address_has_sasl(address_protocol(o->security_map, name)))
		of_listener.tls.client_auth = TLS_AUTH_NONE;
	conf_scoped(o->store, name, &of_listener);
	out->tls = of_listener.tls;
	out->node.requires_certificate =
		out->tls.client_auth == TLS_AUTH_REQUIRED && !o->migrates_tls;
	return tls_conf_lack(&out->tls);
}

static struct str first(struct str list)
{
	struct str one = { "", 0 };

	if (list.n > 0)
		(void)str_cut(&list, ',', &one);
	return one;
}
