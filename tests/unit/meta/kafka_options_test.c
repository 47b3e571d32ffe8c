/* Every option that Kafka defines is applied, refused or warned about: in a broker's file, in a
 * controller's file, and as a dynamic config.
 *
 * kafka_options.txt lists Kafka's options; tests/interop/app_options.py compares it with Kafka. */
#include "common/meta/config/kafka_options.h"

#include <stdio.h>

#include "broker/config/broker_conf.h"
#include "common/base/text.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/config/tls_options.h"
#include "common/wire/kerr.h"
#include "controller/server/options.h"
#include "tests/lib/heard.h"
#include "tests/lib/test.h"
#include "tests/story/ctlworld.h"

#define LIST "tests/unit/meta/kafka_options.txt"

struct definition {
	char resource[8], name[80], type[16], mode[16], def[160];
};

static struct str get_name(const struct definition *d)
{
	return (struct str){ d->name, strlen(d->name) };
}

/* Returns how many options the resource has. */
static int visit_definitions(const char *resource, void (*visit)(const struct definition *, void *),
			     void *arg)
{
	FILE *f = fopen(LIST, "re");
	char line[512];
	int n = 0;

	ASSERT(f);
	while (fgets(line, sizeof(line), f)) {
		struct definition d = { 0 };

		ASSERT(sscanf(line, "%7s %79s %15s %15s %159s", d.resource, d.name, d.type, d.mode,
			      d.def) >= 4);
		if (strcmp(d.resource, resource) != 0)
			continue;
		visit(&d, arg);
		n++;
	}
	ASSERT(fclose(f) == 0);
	return n;
}

/* A value of Kafka's type that is neither Kafka's default nor that of the row, if there is one. */
static const char *choose_value(const struct definition *d, const struct conf_row *row)
{
	if (strcmp(d->type, "BOOLEAN") == 0)
		return strcmp(d->def, "true") == 0 ? "false" : "true";
	if (strcmp(d->type, "DOUBLE") == 0)
		return "0.25";
	if (row && row->type == CONF_ENUM)
		return strrchr(row->values, ',') + 1;
	if (strstr(d->name, "cleanup.policy"))
		return "compact";
	if (strstr(d->name, "throttled.replicas"))
		return "*";
	if (strstr(d->name, "per.ip.overrides"))
		return "10.0.0.1:7";
	if (row && row->check)
		return strstr(d->name, ".type") ? "PEM" : row->def[0] ? "" : "weir";
	if (row && row->min > 7)
		return row->min > 2000 ? "2000000" : "2001";
	return "7";
}

/* ---- the table ------------------------------------------------------------------------------- */

static void compare_definition(const struct definition *d, void *arg)
{
	const struct kafka_option *o = kafka_option_find(get_name(d));

	(void)arg;
	if (!o || !str_eq(str_of(o->name), get_name(d)))
		FAIL("kafka_option_table.c lacks %s", d->name);
	else if (strcmp(o->usual, d->def) != 0 || o->is_dynamic != (d->mode[0] == 'd') ||
		 o->is_secret != (strcmp(d->type, "PASSWORD") == 0))
		FAIL("%s is %s and %s in Kafka, with the default '%s'", d->name, d->type, d->mode,
		     d->def);
}

TEST(the_table_has_kafkas_names_and_defaults)
{
	EXPECT(visit_definitions("broker", compare_definition, NULL) > 300);
	for (int i = 0; i < kafka_n_broker_options; i++)
		if (kafka_option_find(str_of(kafka_broker_options[i].name)) !=
		    &kafka_broker_options[i])
			FAIL("an earlier line hides %s", kafka_broker_options[i].name);
}

static bool is_applied(const struct conf_row *rows, int n, const char *name)
{
	return conf_find(rows, n, str_of(name)) != NULL;
}

static void expect_listed(const struct conf_row *rows, int n)
{
	for (const struct conf_row *r = rows; r != rows + n; r++)
		if (!kafka_option_find(str_of(r->name)) ||
		    (r->alias && !kafka_option_find(str_of(r->alias))))
			FAIL("kafka_option_table.c lacks %s or its alias", r->name);
}

TEST(the_table_calls_applied_what_the_nodes_have_rows_for)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	int n = broker_conf_rows(rows);
	struct options controller;

	options_init(&controller);
	expect_listed(rows, n);
	expect_listed(controller.rows, controller.n_rows);
	for (int i = 0; i < kafka_n_broker_options; i++) {
		const struct kafka_option *o = &kafka_broker_options[i];
		bool of_brokers = is_applied(rows, n, o->name);
		bool of_controllers = is_applied(controller.rows, controller.n_rows, o->name);

		if ((o->status == KAFKA_BROKER) != of_brokers ||
		    (o->status == KAFKA_CONTROLLER) != (of_controllers && !of_brokers) ||
		    !o->why != (of_brokers || of_controllers || o->status == KAFKA_PROVIDER))
			FAIL("%s has the wrong status: brokers apply it: %d, controllers: %d",
			     o->name, of_brokers, of_controllers);
	}
	options_fini(&controller);
}

/* ---- files ----------------------------------------------------------------------------------- */

struct node_file {
	const struct conf_row *rows;
	int n_rows;
	struct conf_store *store;
	const void *options;
	size_t size;
};

static enum err parse_line(struct node_file *f, const char *name, const char *value, char *why,
			   size_t cap)
{
	char line[512];
	enum err e;

	(void)snprintf(line, sizeof(line), "%s=%s\n", name, value);
	heard_begin();
	e = conf_parse(f->store, str_of(line), "f", why, cap);
	heard_end();
	return e;
}

static void try_in_file(const struct definition *d, void *arg)
{
	struct node_file *f = arg;
	const struct conf_row *row = conf_find(f->rows, f->n_rows, get_name(d));
	const char *value = choose_value(d, row);
	char why[1024] = "", *before;
	bool is_refused, is_warned, has_effect;

	/* One decides on the other options' verdicts; the other is applied before conf_parse. */
	if (strcmp(d->name, "process.roles") == 0 || strcmp(d->name, "config.providers") == 0)
		return;
	if (!row && (parse_line(f, d->name, d->def, why, sizeof(why)) || heard_lines() > 0))
		FAIL("Kafka's default of %s is not accepted in silence: %s", d->name, why);
	before = mem_alloc(f->size);
	memcpy(before, f->options, f->size);
	is_refused = parse_line(f, d->name, value, why, sizeof(why)) == ERR_UNSUPPORTED;
	is_warned = strstr(heard(), d->name) && strstr(heard(), "no effect");
	has_effect = memcmp(before, f->options, f->size) != 0;
	if (is_refused + is_warned + has_effect != 1)
		FAIL("%s=%s: refused %d, warned %d, effect %d: %s", d->name, value, is_refused,
		     is_warned, has_effect, why);
	if (strcmp(d->type, "PASSWORD") == 0 && strstr(heard(), "=7"))
		FAIL("a password is logged: %s", heard());
	if (row)
		conf_reset(f->store, row);
	if (row && !row->def) /* its field keeps the value, which an alias sets once more */
		memcpy((void *)(uintptr_t)f->options, before, f->size);
	mem_free(before);
}

TEST(no_option_is_dropped_from_a_brokers_file)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	struct broker_conf conf = { 0 };
	struct node_file f = { rows, broker_conf_rows(rows), NULL, &conf, sizeof(conf) };

	f.store = conf_new(rows, f.n_rows, &conf);
	conf_ask(f.store, broker_conf_judge);
	EXPECT(visit_definitions("broker", try_in_file, &f) > 300);
	conf_free(f.store);
}

TEST(no_option_is_dropped_from_a_controllers_file)
{
	struct options o;
	struct node_file f;
	char why[512];

	options_init(&o);
	f = (struct node_file){ o.rows, o.n_rows, o.store, &o, sizeof(o) };
	EXPECT_OK(parse_line(&f, "group.stuck.ms", "7", why, sizeof(why)));
	EXPECT_Z(heard(), ""); /* without process.roles, a broker may read the file too */
	EXPECT_OK(conf_set(o.store, STR("process.roles"), STR("controller"), "--override", why,
			   sizeof(why)));
	EXPECT(visit_definitions("broker", try_in_file, &f) > 300);
	options_fini(&o);
}

TEST(options_of_earlier_kafkas_draw_a_warning_without_their_secrets)
{
	static const char *const names[] = { "zookeeper.ssl.keystore.password",
					     "password.encoder.secret",
					     "delegation.token.master.key" };
	char why[512];

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		EXPECT_EQ(kafka_option_judge(KAFKA_BROKER, false, str_of(names[i]), STR("hunter2"),
					     why, sizeof(why)),
			  CONF_WARNED);
		EXPECT(strstr(why, names[i]) && !strstr(why, "hunter2"));
	}
	EXPECT_EQ(kafka_option_judge(KAFKA_BROKER, false, STR("group.no.such"), STR("1"), why,
				     sizeof(why)),
		  CONF_UNKNOWN);
}

/* ---- IncrementalAlterConfigs ----------------------------------------------------------------- */

static char *as_field(const char *text)
{
	return (char *)(uintptr_t)text;
}

/* value NULL deletes the config. */
static const Weir__ConfigResult *alter_config(struct ctlworld *w, int32_t type,
					      const char *resource, const char *name,
					      const char *value)
{
	Weir__AlterConfig config = WEIR__ALTER_CONFIG__INIT, *configs = &config;
	Weir__AlterConfigsResource one = WEIR__ALTER_CONFIGS_RESOURCE__INIT, *resources = &one;
	Weir__AlterConfigs m = WEIR__ALTER_CONFIGS__INIT;
	const Weir__Response *response;

	config.name = as_field(name);
	config.value = as_field(value);
	config.op = value ? WEIR__CONFIG_OP__CONFIG_SET : WEIR__CONFIG_OP__CONFIG_DELETE;
	one.type = type;
	one.name = as_field(resource);
	one.configs = &configs;
	m.resources = &resources;
	one.n_configs = m.n_resources = 1;
	response =
		ctlworld_do(w, &(struct ctl_cmd){ .kind = CTL_ALTER_CONFIGS, .alter_configs = &m });
	ASSERT(response);
	return response->configs->resources[0];
}

/* The values that broker 1 works with. */
struct effective {
	struct dynamic_conf broker;
	struct topic_conf topic;
	struct group_conf group;
	bool is_throttled;
};

static void read_effective(const struct image *im, struct effective *out)
{
	const struct image_topic *t = image_topic_named(im, STR("t"));
	struct topic_conf fixed;

	memset(out, 0, sizeof(*out));
	topic_conf_defaults(&fixed);
	dynamic_conf_of(&out->broker, im, 1, &out->broker);
	topic_conf_of(&fixed, im, 1, t, &out->topic);
	out->group = group_conf_of(im, STR("g"));
	out->is_throttled =
		topic_conf_throttles(
			image_topic_config(t, STR("leader.replication.throttled.replicas")), 0,
			1) ||
		topic_conf_throttles(
			image_topic_config(t, STR("follower.replication.throttled.replicas")), 0,
			1);
}

/* The options that may succeed without effect: threads, buffers, metrics, timing, and details of
 * tiered storage, which cannot be switched on.  Deliberately not read from the table. */
static bool is_harmless(const char *name)
{
	static const char *const parts[] = { ".threads",
					     "num.replica.fetchers",
					     ".offload.enable",
					     ".assignment.interval.ms",
					     ".cached.buffer.",
					     "metric.reporters",
					     "sasl.login.refresh.",
					     ".ticket.renew.",
					     ".before.relogin",
					     "local.retention.",
					     "remote.copy.",
					     "remote.log.",
					     "remote.fetch.",
					     "remote.list.",
					     ".tiered." };

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		if (strstr(name, parts[i]))
			return true;
	return false;
}

static void try_as_dynamic(const struct definition *d, void *arg)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	struct ctlworld *w = arg;
	struct str name = get_name(d);
	const struct conf_row *row = conf_find(rows, broker_conf_rows(rows), name);
	int32_t type = d->resource[0] == 'b'   ? IMAGE_BROKER
		       : d->resource[0] == 't' ? IMAGE_TOPIC
					       : IMAGE_GROUP;
	const char *resource = type == IMAGE_BROKER ? "" : type == IMAGE_TOPIC ? "t" : "g", *value;
	const Weir__ConfigResult *result;
	struct effective before, after;
	bool is_explained;

	if (type != IMAGE_BROKER)
		row = type == IMAGE_TOPIC ? topic_conf_row(name) : group_conf_row(name);
	value = choose_value(d, row);
	read_effective(w->ctl.image, &before);
	result = alter_config(w, type, resource, d->name, value);
	read_effective(w->ctl.image, &after);
	is_explained = result->message && strstr(result->message, d->name) &&
		       !strstr(result->message, "Unknown") && !strstr(result->message, "no such") &&
		       !strstr(result->message, "must be between");
	if (!is_explained &&
	    (result->code || memcmp((char *)&before, (char *)&after, sizeof(before)) == 0))
		FAIL("%s %s=%s: %d %s", d->resource, d->name, value, result->code,
		     result->message ? result->message : "changes nothing, in silence");
	if (!result->code && is_explained && strstr(result->message, "no effect") &&
	    !is_harmless(d->name))
		FAIL("%s %s succeeds without effect", d->resource, d->name);
	if (d->mode[0] == 'f' && result->code != KERR_INVALID_REQUEST)
		FAIL("%s is fixed in Kafka, and is stored here", d->name);
	EXPECT_EQ(alter_config(w, type, resource, d->name, NULL)->code, KERR_NONE);
}

static void begin_cluster(struct ctlworld *w)
{
	Weir__CreateTopic topic = WEIR__CREATE_TOPIC__INIT, *topics = &topic;
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;

	ctlworld_init(w);
	(void)ctlworld_do(w, &(struct ctl_cmd){ .kind = CTL_ACTIVATE, .activate.controller = 101 });
	ctlworld_register(w, 1, NULL, true, false);
	ctlworld_broker(w, CTL_UNFENCE, 1, "caught up");
	topic.name = as_field("t");
	m.topics = &topics;
	m.n_topics = 1;
	ASSERT(ctlworld_do(w, &(struct ctl_cmd){ .kind = CTL_CREATE_TOPICS, .create_topics = &m }));
}

TEST(no_dynamic_config_is_dropped)
{
	struct ctlworld w;

	begin_cluster(&w);
	EXPECT(visit_definitions("broker", try_as_dynamic, &w) > 300);
	EXPECT(visit_definitions("topic", try_as_dynamic, &w) > 30);
	EXPECT_EQ(image_feature(w.ctl.image, STR("group.version")), 1);
	EXPECT(visit_definitions("group", try_as_dynamic, &w) > 20);
	ctlworld_fini(&w);
}

/* Returns whether the config has changed any value of broker 1 or of its listener OUT. */
static bool has_effect(const struct image *im, const struct effective *before)
{
	struct connection_limits own =
		dynamic_conf_of_listener(CONNECTION_LIMITS_NONE, im, 1, STR("OUT"));
	struct effective after;

	read_effective(im, &after);
	return memcmp((const char *)before, (char *)&after, sizeof(after)) != 0 ||
	       own.count_max != INT32_MAX || own.rate_max != INT32_MAX;
}

/* For the cluster and for one broker, each with and without a listener's prefix. */
static void try_in_every_scope(const struct definition *d, void *arg)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	const char *value = choose_value(d, conf_find(rows, broker_conf_rows(rows), get_name(d)));
	struct ctlworld *w = arg;

	for (int scope = 0; scope < 4; scope++) {
		const char *broker = scope & 1 ? "1" : "";
		bool is_listeners = scope & 2;
		/* Brokers apply these outside the image: tests/e2e/tls_rotation.py. */
		bool is_store = is_listeners && *broker && tls_option_is_named(get_name(d));
		struct effective before;
		char name[128];
		int32_t code;

		(void)snprintf(name, sizeof(name), "%s%s", is_listeners ? "listener.name.out." : "",
			       d->name);
		read_effective(w->ctl.image, &before);
		code = alter_config(w, IMAGE_BROKER, broker, name, value)->code;
		if (!code && !is_harmless(name) && !is_store && !has_effect(w->ctl.image, &before))
			FAIL("%s of brokers/%s succeeds without effect", name, broker);
		if (code && is_harmless(name) && d->mode[0] == 'd' && !is_listeners)
			FAIL("the tuning option %s of brokers/%s is refused", name, broker);
		EXPECT_EQ(alter_config(w, IMAGE_BROKER, broker, name, NULL)->code, KERR_NONE);
	}
}

TEST(a_broker_config_is_applied_or_refused_unless_it_only_tunes)
{
	struct ctlworld w;

	begin_cluster(&w);
	EXPECT(visit_definitions("broker", try_in_every_scope, &w) > 300);
	EXPECT_EQ(alter_config(&w, IMAGE_BROKER, "1", "cordoned.log.dirs", "")->code, KERR_NONE);
	/* This default may differ from the broker's file. */
	EXPECT_EQ(alter_config(&w, IMAGE_BROKER, "1", "ssl.client.auth", "none")->code,
		  KERR_INVALID_REQUEST);
	ctlworld_fini(&w);
}

struct stored_config {
	int32_t type;
	const char *resource, *name, *value;
};

/* Sets the config together with compression.type. */
static int32_t alter_with_another(struct ctlworld *w, const struct stored_config *c,
				  bool replaces_all)
{
	Weir__AlterConfig own = WEIR__ALTER_CONFIG__INIT, other = own,
			  *configs[] = { &own, &other };
	Weir__AlterConfigsResource one = WEIR__ALTER_CONFIGS_RESOURCE__INIT, *resources = &one;
	Weir__AlterConfigs m = WEIR__ALTER_CONFIGS__INIT;
	struct ctl_cmd cmd = { .kind = CTL_ALTER_CONFIGS, .alter_configs = &m };

	own.op = other.op = WEIR__CONFIG_OP__CONFIG_SET;
	own.name = as_field(c->name);
	own.value = as_field(c->value);
	other.name = as_field("compression.type");
	other.value = as_field(replaces_all ? "lz4" : "zstd");
	one.type = c->type;
	one.name = as_field(c->resource);
	one.has_replace_all = one.replace_all = replaces_all;
	one.configs = configs;
	one.n_configs = 2;
	m.resources = &resources;
	m.n_resources = 1;
	return ctlworld_do(w, &cmd)->configs->resources[0]->code;
}

static void replay_config(struct ctlworld *w, const struct stored_config *c)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__ConfigRecord record = WEIR__CONFIG_RECORD__INIT;

	record.resource_type = c->type;
	record.resource = as_field(c->resource);
	record.name = as_field(c->name);
	record.value = as_field(c->value);
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &record;
	EXPECT_OK(image_apply(w->ctl.image, &m));
}

TEST(a_refused_value_that_a_release_stored_blocks_nothing)
{
	static const struct stored_config cases[] = {
		{ IMAGE_BROKER, "1", "cordoned.log.dirs", "/two" },
		{ IMAGE_BROKER, "", "listener.name.out.ssl.client.auth", "required" },
		{ IMAGE_BROKER, "1", "unclean.leader.election.enable", "true" },
		{ IMAGE_TOPIC, "t", "remote.storage.enable", "true" },
	};
	struct ctlworld w;

	begin_cluster(&w);
	for (const struct stored_config *c = cases; c != cases + ARRAY_LEN(cases); c++) {
		replay_config(&w, c);
		EXPECT(alter_config(&w, c->type, c->resource, c->name, c->value)->code);
		EXPECT(!alter_config(&w, c->type, c->resource, "compression.type", "gzip")->code);
		EXPECT(!alter_with_another(&w, c, false) && !alter_with_another(&w, c, true));
		EXPECT(!alter_config(&w, c->type, c->resource, c->name, NULL)->code);
		EXPECT(alter_with_another(&w, c, false) && alter_with_another(&w, c, true));
	}
	ctlworld_fini(&w);
}

TEST(a_fixed_option_of_weir_is_not_stored_as_an_unknown_one)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	int n = broker_conf_rows(rows);
	struct ctlworld w;

	begin_cluster(&w);
	for (int i = 0; i < n; i++) {
		const char *said = alter_config(&w, IMAGE_BROKER, "1", rows[i].name, "7")->message;

		if (!rows[i].dynamic && (!said || strstr(said, "no such option")))
			FAIL("%s: %s", rows[i].name, said ? said : "stored in silence");
	}
	EXPECT_EQ(alter_config(&w, IMAGE_BROKER, "1", "authorizer.report.only", "true")->code,
		  KERR_INVALID_REQUEST);
	ctlworld_fini(&w);
}

TEST(a_listeners_dynamic_limit_is_checked_and_holds_for_it_alone)
{
	static const char name[] = "listener.name.my.out.max.connections";
	struct dynamic_conf broker = { .connections = CONNECTION_LIMITS_NONE };
	struct ctlworld w;

	begin_cluster(&w);
	EXPECT_EQ(alter_config(&w, IMAGE_BROKER, "", name, "-1")->code, KERR_INVALID_CONFIG);
	EXPECT(!alter_config(&w, IMAGE_BROKER, "", name, "5")->message);
	EXPECT(!alter_config(&w, IMAGE_BROKER, "1", name, "3")->message);
	EXPECT(!alter_config(&w, IMAGE_BROKER, "", "max.connection.creation.rate", "9")->message);
	for (int32_t id = 1; id <= 2; id++) {
		struct connection_limits own = dynamic_conf_of_listener(
			CONNECTION_LIMITS_NONE, w.ctl.image, id, STR("MY.OUT"));

		EXPECT_EQ(own.count_max, id == 1 ? 3 : 5);
		EXPECT_EQ(own.rate_max, INT32_MAX);
	}
	EXPECT_EQ(dynamic_conf_of_listener(CONNECTION_LIMITS_NONE, w.ctl.image, 1, STR("my"))
			  .count_max,
		  INT32_MAX);
	dynamic_conf_of(&broker, w.ctl.image, 1, &broker);
	EXPECT_EQ(broker.connections.count_max, INT32_MAX);
	ctlworld_fini(&w);
}
