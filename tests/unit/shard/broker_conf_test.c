#include "broker/config/broker_conf.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/crypto/jaas.h"
#include "tests/lib/heard.h"
#include "tests/lib/test.h"

#define ASSIGNORS "org.apache.kafka.coordinator.group.assignor."

/* The file that comes with Kafka 4, as people run it. */
static const char kafkas[] =
	"process.roles=broker,controller\nnode.id=1\ncontroller.quorum.bootstrap.servers=localhost:"
	"9093\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n"
	"inter.broker.listener.name=PLAINTEXT\n"
	"advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
	"controller.listener.names=CONTROLLER\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,"
	"PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL\n"
	"num.network.threads=3\nnum.io.threads=8\nsocket.send.buffer.bytes=102400\n"
	"socket.receive.buffer.bytes=102400\nsocket.request.max.bytes=104857600\n"
	"log.dirs=/tmp/kraft-combined-logs\nnum.partitions=1\nnum.recovery.threads.per.data.dir=2\n"
	"offsets.topic.replication.factor=1\nshare.coordinator.state.topic.replication.factor=1\n"
	"share.coordinator.state.topic.min.isr=1\ntransaction.state.log.replication.factor=1\n"
	"transaction.state.log.min.isr=1\nlog.retention.hours=168\nlog.segment.bytes=1073741824\n"
	"log.retention.check.interval.ms=300000\n";
static const char least[] = "node.id=1\nlog.dirs=/d\ncontroller.quorum.bootstrap.servers=c:9093\n";

static struct broker_conf conf;
static struct conf_row rows[BROKER_ROWS_MAX];
static int n_rows;
static struct conf_store *store;
static char why[1024];

/* Loads both texts as one file, named f. */
static enum err load(const char *first, const char *second)
{
	char text[8192];
	enum err e;

	conf_free(store);
	conf = (struct broker_conf){ .host_name = "machine" };
	why[0] = '\0';
	n_rows = broker_conf_rows(rows);
	store = conf_new(rows, n_rows, &conf);
	conf_ask(store, broker_conf_judge);
	snprintf(text, sizeof(text), "%s%s", first, second);
	heard_begin();
	e = conf_parse(store, str_of(text), "f", why, sizeof(why));
	if (!e)
		e = broker_conf_finish(&conf, store, rows, n_rows, why, sizeof(why));
	heard_end();
	return e;
}

static bool refused_for(const char *text, const char *word)
{
	enum err e = load(least, text);

	return (e && strstr(why, word)) || FAIL("%s: %d %s", text, e, why);
}

static struct str value(const char *name)
{
	return conf_value(store, conf_find(rows, n_rows, str_of(name)));
}

TEST(kafkas_own_file_starts_without_a_warning)
{
	EXPECT_OK(load(kafkas, ""));
	EXPECT_Z(heard(), "");
	EXPECT_EQ(conf.n_listeners, 1);
	EXPECT_EQ(conf.num_partitions, 1);
	EXPECT(conf.auto_create_topics);
}

TEST(what_would_leave_a_broker_open_is_refused)
{
	EXPECT(refused_for("authorizer.class.name=a.B", "StandardAuthorizer"));
	EXPECT(refused_for("create.topic.policy.class.name=a.B", "policy"));
	EXPECT(refused_for("security.inter.broker.protocol=SASL_SSL", "SASL"));
	EXPECT(refused_for("listeners=OUT://:9092\nlistener.security.protocol.map=OUT:SSL",
			   "has no certificate"));
	EXPECT(refused_for("listeners=OUT://:9092", "listener.security.protocol.map"));
	EXPECT_OK(load(least, "authorizer.class.name=\nsecurity.inter.broker.protocol=PLAINTEXT"));
	EXPECT_Z(heard(), "");
}

/* As in Kafka: a listener's own options before the general ones; with SASL_SSL the general
 * ssl.client.auth is for nobody. */
TEST(each_listener_has_its_own_tls)
{
	static const char text[] =
		"listeners=IN://:1,OUT://:2,SSL://:3\nssl.keystore.location=a\n"
		"listener.security.protocol.map=IN:PLAINTEXT,out:ssl,SSL:SSL,CONTROLLER:SSL\n"
		"listener.name.out.ssl.keystore.location=b\nssl.client.auth=required\n"
		"listener.name.controller.ssl.keystore.location=c\n"
		"security.inter.broker.protocol=SSL\n";

	EXPECT_OK(load(least, text));
	EXPECT_STR(conf.listener[0].protocol, "PLAINTEXT");
	EXPECT_STR(conf.listener[1].protocol, "SSL");
	EXPECT_STR(conf.listener[1].tls.keystore, "b");
	EXPECT_EQ(conf.listener[1].tls.client_auth, TLS_AUTH_REQUIRED);
	EXPECT_STR(conf.listener[2].tls.keystore, "a");
	EXPECT_EQ(conf.inter_broker, 2);
	EXPECT(conf.is_tls_to_controllers);
	EXPECT_STR(conf.tls_to_controllers.keystore, "c");
	EXPECT(refused_for("ssl.client.auth=maybe", "none,requested,required"));
}

TEST(a_listener_says_how_its_callers_log_in)
{
	const struct sasl_conf *s = &conf.listener[1].sasl;

	EXPECT_OK(load(least,
		       "listeners=PLAINTEXT://:9092,OUT://:9093\n"
		       "listener.security.protocol.map=OUT:sasl_plaintext\n"
		       "sasl.enabled.mechanisms=PLAIN, SCRAM-SHA-512\n"
		       "connections.max.reauth.ms=7\n"
		       "listener.name.out.connections.max.reauth.ms=8\n"
		       "listener.name.out.plain.connections.max.reauth.ms=9\n"
		       "listener.name.out.plain.sasl.jaas.config=a.B required user_a=\"b\";"));
	EXPECT(!conf.listener[0].sasl.is_on);
	EXPECT(s->is_on && s->has[SASL_PLAIN] && s->has[SASL_SCRAM_512] && !s->has[SASL_SCRAM_256]);
	EXPECT_EQ(s->by[SASL_PLAIN].session_ms, 9);
	EXPECT_EQ(s->by[SASL_SCRAM_512].session_ms, 8);
	EXPECT_STR(s->by[SASL_PLAIN].jaas, "a.B required user_a=\"b\";");
	EXPECT_EQ(s->by[SASL_SCRAM_512].jaas.n, 0);
	EXPECT(strstr(heard(), "passwords") != NULL);
}

static enum err find_peer(const char *lines_of_it, struct sasl_peer *out)
{
	static struct arena mem;
	char text[512];

	arena_fini(&mem);
	arena_init(&mem, JAAS_ARENA_BYTES);
	snprintf(text, sizeof(text), "listeners=SASL_PLAINTEXT://:9092\n%s", lines_of_it);
	EXPECT_OK(load(least, text));
	return sasl_conf_peer(&mem, &conf.listener[0].sasl, conf.listener[0].name, out, why,
			      sizeof(why));
}

TEST(brokers_that_could_not_reach_each_other_do_not_start)
{
	struct sasl_peer p;

	EXPECT_OK(find_peer("sasl.jaas.config=a.B required username=\"b\" password=\"c\";", &p));
	EXPECT_EQ(p.mechanism, SASL_SCRAM_256);
	EXPECT_STR(p.user, "b");
	EXPECT_STR(p.password, "c");
	EXPECT_EQ(find_peer("sasl.jaas.config=a.B required user_b=\"c\";", &p), ERR_INVALID);
	EXPECT(strstr(why, "needs a username and a password") != NULL);
	EXPECT_EQ(find_peer("sasl.mechanism.inter.broker.protocol=PLAIN", &p), ERR_INVALID);
	EXPECT(strstr(why, "name it in sasl.enabled.mechanisms") != NULL);
}

TEST(a_mistake_in_what_keeps_others_out_is_named)
{
	EXPECT(refused_for("super.users=User:ops; admin", "write User:admin"));
	EXPECT(refused_for("super.users=User:ops,User:admin", "semicolon"));
	EXPECT_OK(load(least,
		       "listener.name.out.ssl.client.aut=required\nssl.client.auht=required\n"
		       "ssl.provider=SunJSSE\nsasl.jaas.confg=secret\n"));
	EXPECT(strstr(heard(), "did you mean listener.name.out.ssl.client.auth?"));
	EXPECT(strstr(heard(), "did you mean ssl.client.auth?"));
	EXPECT(strstr(heard(), "did you mean sasl.jaas.config?"));
	EXPECT(strstr(heard(), "ssl.provider=SunJSSE: has no effect") &&
	       !strstr(heard(), "secret"));
}

TEST(logins_that_nobody_could_pass_are_refused)
{
	static const char sasl[] = "listeners=SASL_PLAINTEXT://:9092\n";
	char text[256];

	snprintf(text, sizeof(text), "%ssasl.enabled.mechanisms=GSSAPI,PLAIN,SCRAM-SHA-1", sasl);
	EXPECT(refused_for(text, "SCRAM-SHA-1 is not supported"));
	snprintf(text, sizeof(text), "%ssasl.enabled.mechanisms=PLAIN,OAUTHBEARER", sasl);
	EXPECT(refused_for(text, "sasl.oauthbearer.jwks.endpoint.url"));
	snprintf(text, sizeof(text),
		 "%ssasl.enabled.mechanisms=OAUTHBEARER\n"
		 "sasl.oauthbearer.jwks.endpoint.url=file:///keys",
		 sasl);
	EXPECT(refused_for(text, "sasl.oauthbearer.expected.audience"));
	snprintf(text, sizeof(text), "%ssasl.enabled.mechanisms=,", sasl);
	EXPECT(refused_for(text, "no client could authenticate"));
	snprintf(text, sizeof(text), "%ssasl.enabled.mechanisms=PLAIN\nsasl.jaas.config=a secret",
		 sasl);
	EXPECT(refused_for(text, "must"));
	EXPECT(!strstr(why, "secret"));
}

/* Whatever the controllers decide, or nobody does, is neither silent nor shown as in force. */
TEST(what_has_no_effect_is_said_and_not_shown)
{
	EXPECT_OK(
		load(least,
		     "unclean.leader.election.enable=true\nmin.insync.replicas=2\n"
		     "delete.topic.enable=false\nlog.cleaner.enable=false\nzookeeper.connect=z:1\n"
		     "num.replica.fetchers=4\nauto.leader.rebalance.enable=true\n"
		     "log.local.retention.ms=7\nbroker.session.timeout.ms=900\n"));
	EXPECT(strstr(heard(), "unclean.leader.election.enable") &&
	       strstr(heard(), "the controllers decide"));
	EXPECT(strstr(heard(), "min.insync.replicas"));
	EXPECT(strstr(heard(),
		      "f:6: delete.topic.enable=false: has no effect here: the controllers"));
	EXPECT(strstr(heard(), "log.cleaner.enable=false") &&
	       strstr(heard(), "zookeeper.connect: has no effect"));
	EXPECT(strstr(heard(), "fetchers") && !strstr(heard(), "rebalance"));
	EXPECT_STR(value("unclean.leader.election.enable"), "false");
	EXPECT(!conf.topic.unclean_election);
	EXPECT(!strstr(heard(), "log.local.retention.ms") && conf.topic.local_retention_ms == 7);
	EXPECT(strstr(heard(), "broker.session.timeout.ms"));

	EXPECT_OK(load(kafkas, "unclean.leader.election.enable=true\ndelete.topic.enable=false\n"));
	EXPECT_Z(heard(), ""); /* the controller reads the same file */
	EXPECT_STR(value("unclean.leader.election.enable"), "true");
}

TEST(a_retention_of_zero_is_refused)
{
	EXPECT(refused_for("log.retention.hours=0", "delete every record"));
	EXPECT(refused_for("log.retention.minutes=0", "delete every record"));
	EXPECT(refused_for("log.retention.ms=0", "delete every record"));
	EXPECT(refused_for("log.retention.bytes=0", "delete every record"));
}

TEST(groups_that_could_not_work_are_refused)
{
	EXPECT(refused_for("group.consumer.session.timeout.ms=5000", "two heartbeats"));
	EXPECT(refused_for("group.min.session.timeout.ms=9000\ngroup.max.session.timeout.ms=8000",
			   "no member could join"));
	EXPECT(refused_for("offsets.topic.segment.bytes=1000", "offsets.topic.segment.bytes"));
	EXPECT_OK(load(least, "group.consumer.session.timeout.ms=5001"));
}

TEST(the_finer_unit_counts_and_is_shown)
{
	EXPECT_OK(load(least, "log.retention.hours=24\nlog.roll.hours=2\nlog.roll.jitter.hours=1\n"
			      "log.flush.scheduler.interval.ms=5000\n"));
	EXPECT_STR(value("log.retention.ms"), "86400000");
	EXPECT_EQ(conf.topic.retention_ms, 86400000);
	EXPECT_EQ(conf.topic.segment_ms, 7200000);
	EXPECT_EQ(conf.topic.segment_jitter_ms, 3600000);
	EXPECT_EQ(conf.topic.flush_ms, 5000);
	EXPECT_OK(load(least, "log.retention.hours=24\nlog.retention.minutes=3\n"));
	EXPECT_EQ(conf.topic.retention_ms, 180000);
	EXPECT_OK(
		load(least, "log.retention.ms=9\nlog.retention.minutes=3\nlog.retention.hours=-1"));
	EXPECT_EQ(conf.topic.retention_ms, 9);
	EXPECT_OK(load(least, "log.retention.hours=-1"));
	EXPECT_EQ(conf.topic.retention_ms, -1);
}

TEST(listeners_as_people_write_them)
{
	EXPECT_OK(load(least, "listeners=plaintext://:9092,\n"));
	EXPECT_EQ(conf.n_listeners, 1);
	EXPECT_OK(load(least, "listeners=A://:1,PLAINTEXT://:2\n"
			      "listener.security.protocol.map=a:plaintext\n"));
	EXPECT_EQ(conf.inter_broker, 1);
	EXPECT_OK(load(least, "listeners=A://:1,PLAINTEXT://:2\ninter.broker.listener.name=a\n"
			      "listener.security.protocol.map=A:PLAINTEXT\n"));
	EXPECT_EQ(conf.inter_broker, 0);
	EXPECT(refused_for("listeners=A://h:1,a://h:2\nlistener.security.protocol.map=A:PLAINTEXT",
			   "two are called a"));
	/* One port, both families. */
	EXPECT_OK(load(least, "listeners=PLAINTEXT://1.2.3.4:1,PLAINTEXT://[::2]:1\n"));
	EXPECT(refused_for("listeners=PLAINTEXT://h:90920", "port"));
	EXPECT(refused_for("advertised.listeners=X://h:1", "not among listeners"));
}

/* 0.0.0.0 and its like help nobody. */
TEST(clients_are_told_a_name_not_a_wildcard)
{
	static const char *const any[] = { "", "0.0.0.0", "[::]" };
	char text[128];

	for (size_t i = 0; i < ARRAY_LEN(any); i++) {
		snprintf(text, sizeof(text), "listeners=PLAINTEXT://%s:9092", any[i]);
		EXPECT_OK(load(least, text));
		EXPECT_Z(conf.listener[0].advertised.host, "machine");
		snprintf(text, sizeof(text), "advertised.listeners=PLAINTEXT://%s:9", any[i]);
		EXPECT_OK(load(least, text));
		EXPECT_Z(conf.listener[0].advertised.host, "machine");
	}
}

TEST(a_strange_rack_is_taken_and_said)
{
	EXPECT_OK(load(least, "broker.rack=${ZONE}"));
	EXPECT_STR(conf.rack, "${ZONE}");
	EXPECT(strstr(heard(), "looks like a mistake") && strstr(heard(), "placeholder"));
}

TEST(words_count_in_any_letter_case)
{
	EXPECT_OK(load(least,
		       "listeners=SSL://:1\nssl.keystore.location=a\nssl.client.auth=REQUESTED\n"
		       "listener.name.ssl.ssl.client.auth=Required\n"
		       "group.consumer.migration.policy=DISABLED\ncompression.type=ZSTD\n"
		       "auto.create.topics.enable=FALSE\nprocess.roles=BROKER\n"
		       "controlled.shutdown.enable=TRUE\n"));
	EXPECT_Z(heard(), "");
	EXPECT_EQ(conf.tls.client_auth, TLS_AUTH_REQUESTED);
	EXPECT_EQ(conf.listener[0].tls.client_auth, TLS_AUTH_REQUIRED);
	EXPECT_EQ(conf.topic.compression, TOPIC_ZSTD);
	EXPECT_STR(value("group.consumer.migration.policy"), "disabled");
	EXPECT(!conf.auto_create_topics);
}

TEST(numbers_that_kafka_allows_are_lowered_to_the_limit)
{
	EXPECT_OK(load(least, "num.network.threads=128\nnum.io.threads=512\n"
			      "connections.max.idle.ms=9223372036854775807\n"));
	EXPECT_EQ(conf.shards, BROKER_SHARDS_MAX);
	EXPECT_STR(value("num.io.threads"), "256");
	EXPECT_EQ(heard_lines(), 3);
	EXPECT(strstr(heard(), "option=num.network.threads value=128 limit=64"));
	EXPECT(refused_for("num.network.threads=-1", "must be between"));
}

TEST(quotes_and_comments_in_free_text_draw_a_warning)
{
	EXPECT_OK(load(least, "super.users=\"User:a;User:b\"\nssl.key.password='hunter2'\n"
			      "cluster.secret.file=/s # of the cluster\n"));
	EXPECT_EQ(heard_lines(), 3);
	EXPECT(strstr(heard(), "option=super.users why=\"has quotes"));
	EXPECT(strstr(heard(), "option=cluster.secret.file why=\"has a comment"));
	EXPECT(!strstr(heard(), "hunter2"));
	EXPECT_OK(load(least, "super.users=User:CN=a,O=\"b, c\"\nssl.key.password=a #b\n"));
	EXPECT_Z(heard(), "");
}

TEST(assignors_are_named_by_class_or_short_name)
{
	static const struct {
		const char *given, *applied;
		int n_warnings;
	} cases[] = {
		{ ASSIGNORS "RangeAssignor, " ASSIGNORS "UniformAssignor", "range,uniform", 0 },
		{ ASSIGNORS "UniformAssignor", "uniform", 0 },
		{ "uniform,RANGE,", "uniform,range", 0 },
		{ "org.example.Mine,range", "range", 1 },
		{ "org.example.Mine", "uniform,range", 1 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char text[512];

		snprintf(text, sizeof(text), "group.consumer.assignors=%s", cases[i].given);
		EXPECT_OK(load(least, text));
		EXPECT(str_eq(conf.consumer_assignors, str_of(cases[i].applied)));
		EXPECT_EQ(heard_lines(), cases[i].n_warnings);
	}
}

TEST(only_the_consumer_protocol_can_be_switched_off)
{
	EXPECT_OK(load(least, "group.coordinator.rebalance.protocols=CLASSIC"));
	EXPECT(conf.is_consumer_protocol_off && heard_lines() == 0);
	EXPECT_OK(load(least, "group.coordinator.rebalance.protocols=classic,consumer,streams"));
	EXPECT(!conf.is_consumer_protocol_off && heard_lines() == 0);
	EXPECT_OK(load(least, "group.coordinator.rebalance.protocols=consumer,streams,share"));
	EXPECT(!conf.is_consumer_protocol_off);
	EXPECT(strstr(heard(), "lacks classic") && strstr(heard(), "'streams' is left out"));
	EXPECT(!strstr(heard(), "'share' is left out"));
}

TEST(an_option_of_one_listener_is_applied_or_draws_a_warning)
{
	static const char *const ignored[] = {
		"listener.name.plaintxt.max.connections=1",
		"listener.name.controller.max.connections=1",
		"listener.name.plaintxt.ssl.client.auth=required",
		"listener.name.plaintext.num.network.threads=9",
		"listener.name.plaintext.max.connections.per.ip=1",
		"listener.name.plaintext.plain.sasl.server.callback.handler.class=a.B",
		"max.connections.per.ip.overrides=10.0.0.1:5,localhost:9",
	};

	EXPECT_OK(load(least,
		       "max.connections=9\nlistener.name.plaintext.max.connection.creation.rate=5\n"
		       "listener.name.controller.plain.sasl.jaas.config=a.B required;\n"));
	EXPECT_Z(heard(), "");
	EXPECT_EQ(conf.listener[0].connections.count_max, INT32_MAX);
	EXPECT_EQ(conf.listener[0].connections.rate_max, 5);
	EXPECT_EQ(conf.dynamic.connections.rate_max, INT32_MAX);
	for (size_t i = 0; i < ARRAY_LEN(ignored); i++) {
		EXPECT_OK(load(least, ignored[i]));
		if (heard_lines() != 1 || strstr(heard(), "no such option"))
			FAIL("%s: %s", ignored[i], heard());
	}
	EXPECT(refused_for("listener.name.plaintext.principal.builder.class=a.B", "ACLs"));
}
