/* kafka_options.c - see kafka_options.h.  In the order of the alphabet, but for what is refused. */
#include "common/meta/kafka_options.h"

#include "common/base/text.h"

#define REPORTERS "there are no plug-ins that report metrics"
#define POLICY "a policy would not be enforced"
#define ZOOKEEPER "brokers find their controllers by controller.quorum.bootstrap.servers"

static const struct kafka_option options[] = {
	{ .name = "alter.config.policy.class.name", .says = POLICY, .is_refused = true },
	{ .name = "create.topic.policy.class.name", .says = POLICY, .is_refused = true },
	{ .name = "add.partitions.to.txn.*" },
	{ .name = "advertised.listeners", .role = KAFKA_BROKER },
	{ .name = "allow.everyone.if.no.acl.found", .role = KAFKA_BROKER },
	{ .name = "alter.log.dirs.replication.quota.window.*" },
	{ .name = "authorizer.class.name", .role = KAFKA_BROKER },
	{ .name = "auto.create.topics.enable", .role = KAFKA_BROKER },
	{ .name = "auto.leader.rebalance.enable", .role = KAFKA_CONTROLLER, .usual = "true" },
	{ .name = "background.threads", .dynamic = true },
	{ .name = "broker.disconnect.grace.ms", .role = KAFKA_CONTROLLER },
	{ .name = "broker.heartbeat.interval.ms", .role = KAFKA_BROKER },
	{ .name = "broker.id", .role = KAFKA_BROKER },
	{ .name = "broker.id.generation.enable" },
	{ .name = "broker.isolation.enable", .role = KAFKA_BROKER },
	{ .name = "broker.rack", .role = KAFKA_BROKER },
	{ .name = "broker.session.timeout.ms", .role = KAFKA_BROKER },
	{ .name = "client.quota.callback.class", .says = "quotas are those of `weir quotas`" },
	{ .name = "cluster.id", .role = KAFKA_BROKER },
	{ .name = "config.providers*",
	  .dynamic = true,
	  .says = "values are taken as they are written, nothing is looked up" },
	{ .name = "connection.failed.authentication.delay.ms", .role = KAFKA_BROKER },
	{ .name = "connection.max.request.bytes", .role = KAFKA_BROKER },
	{ .name = "connections.max.idle.ms", .role = KAFKA_BROKER },
	{ .name = "connections.max.reauth.ms", .role = KAFKA_BROKER },
	{ .name = "control.plane.listener.name" },
	{ .name = "controlled.shutdown.enable",
	  .usual = "true",
	  .says = "leaders always move away before a broker stops" },
	{ .name = "controlled.shutdown.max.retries" },
	{ .name = "controlled.shutdown.retry.backoff.ms" },
	{ .name = "controlled.shutdown.timeout.ms", .role = KAFKA_BROKER },
	{ .name = "controller.http.listener", .role = KAFKA_CONTROLLER },
	{ .name = "controller.listener.names", .role = KAFKA_BROKER },
	{ .name = "controller.quorum.*" },
	{ .name = "controller.quota.window.*" },
	{ .name = "controller.socket.timeout.ms" },
	{ .name = "cordoned.log.dirs",
	  .dynamic = true,
	  .says = "new replicas may be placed in any of log.dirs" },
	{ .name = "default.replication.factor", .role = KAFKA_BROKER },
	{ .name = "delegation.token.*" },
	{ .name = "delete.records.purgatory.purge.interval.requests" },
	{ .name = "delete.topic.enable", .role = KAFKA_CONTROLLER, .usual = "true" },
	{ .name = "early.start.listeners" },
	{ .name = "fetch.max.bytes", .role = KAFKA_BROKER },
	{ .name = "fetch.purgatory.purge.interval.requests" },
	{ .name = "follower.fetch.last.tiered.offset.enable", .dynamic = true },
	{ .name = "follower.replication.throttled.rate", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "group.*" },
	{ .name = "group.consumer.assignment.interval.ms", .dynamic = true },
	{ .name = "group.coordinator.cached.buffer.max.bytes", .dynamic = true },
	{ .name = "group.share.assignment.interval.ms", .dynamic = true },
	{ .name = "group.streams.assignment.interval.ms", .dynamic = true },
	{ .name = "initial.broker.registration.timeout.ms" },
	{ .name = "http.actions.enable", .role = KAFKA_BROKER },
	{ .name = "http.listener", .role = KAFKA_BROKER },
	{ .name = "http.messages.enable", .role = KAFKA_BROKER },
	{ .name = "http.metrics.public", .role = KAFKA_BROKER },
	{ .name = "http.tls.listener.name", .role = KAFKA_BROKER },
	{ .name = "inter.broker.listener.name", .role = KAFKA_BROKER },
	{ .name = "inter.broker.protocol.version" },
	{ .name = "kafka.metrics.*" },
	{ .name = "kafka.metrics.reporters", .says = REPORTERS },
	{ .name = "leader.imbalance.check.interval.seconds",
	  .role = KAFKA_CONTROLLER,
	  .usual = "300" },
	{ .name = "leader.imbalance.per.broker.percentage" },
	{ .name = "leader.replication.throttled.rate", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "listener.name.*", .role = KAFKA_BROKER, .dynamic = true, .is_whole = true },
	{ .name = "listener.security.protocol.map", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "listeners", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.cleaner.backoff.ms", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.cleaner.dedupe.buffer.size", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.cleaner.enable",
	  .usual = "true",
	  .says = "topics with cleanup.policy=compact are compacted; log.cleaner.threads=0 stops "
		  "it" },
	{ .name = "log.cleaner.io.buffer.load.factor", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.cleaner.io.buffer.size", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.cleaner.io.max.bytes.per.second", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.cleaner.threads", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.dir", .role = KAFKA_BROKER },
	{ .name = "log.dir.failure.timeout.ms" },
	{ .name = "log.dir.free.bytes.min", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "log.dirs", .role = KAFKA_BROKER },
	{ .name = "log.flush.offset.checkpoint.interval.ms" },
	{ .name = "log.flush.scheduler.interval.ms", .role = KAFKA_BROKER },
	{ .name = "log.flush.start.offset.checkpoint.interval.ms" },
	{ .name = "log.message.downconversion.enable" },
	{ .name = "log.message.format.version" },
	{ .name = "log.message.timestamp.difference.max.ms",
	  .usual = "9223372036854775807",
	  .says = "log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms have "
		  "taken its place" },
	{ .name = "log.retention.check.interval.ms", .role = KAFKA_BROKER },
	{ .name = "log.retention.hours", .role = KAFKA_BROKER },
	{ .name = "log.retention.minutes", .role = KAFKA_BROKER },
	{ .name = "log.roll.hours", .role = KAFKA_BROKER },
	{ .name = "log.roll.jitter.hours", .role = KAFKA_BROKER },
	{ .name = "max.connection.creation.rate",
	  .dynamic = true,
	  .usual = "2147483647",
	  .says = "connections may come as fast as they like; max.connections bounds how many" },
	{ .name = "max.connections", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "max.connections.per.ip", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "max.connections.per.ip.overrides",
	  .dynamic = true,
	  .says = "max.connections.per.ip counts for every address" },
	{ .name = "max.incremental.fetch.session.cache.slots", .role = KAFKA_BROKER },
	{ .name = "max.request.partition.size.limit", .role = KAFKA_BROKER },
	{ .name = "metadata.*" },
	{ .name = "metadata.log.dir" },
	{ .name = "metric.reporters",
	  .dynamic = true,
	  .usual = "org.apache.kafka.common.metrics.JmxReporter",
	  .says = REPORTERS },
	{ .name = "auto.include.jmx.reporter" },
	{ .name = "metrics.*" },
	{ .name = "node.id", .role = KAFKA_BROKER },
	{ .name = "num.io.threads", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "num.network.threads", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "num.partitions", .role = KAFKA_BROKER },
	{ .name = "num.recovery.threads.per.data.dir", .dynamic = true },
	{ .name = "num.replica.alter.log.dirs.threads" },
	{ .name = "num.replica.fetchers", .dynamic = true },
	{ .name = "offset.metadata.max.bytes" },
	{ .name = "offsets.*" },
	{ .name = "password.encoder.*" },
	{ .name = "principal.builder.class", .dynamic = true },
	{ .name = "process.roles", .role = KAFKA_BROKER },
	{ .name = "producer.id.expiration.check.interval.ms", .role = KAFKA_BROKER },
	{ .name = "producer.id.expiration.ms", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "producer.purgatory.purge.interval.requests" },
	{ .name = "queued.max.request.bytes", .role = KAFKA_BROKER },
	{ .name = "queued.max.requests" },
	{ .name = "quota.*" },
	{ .name = "remote.*" },
	{ .name = "remote.fetch.max.wait.ms", .dynamic = true },
	{ .name = "remote.list.offsets.request.timeout.ms", .dynamic = true },
	{ .name = "remote.log.index.file.cache.total.size.bytes", .dynamic = true },
	{ .name = "remote.log.manager.copier.thread.pool.size", .dynamic = true },
	{ .name = "remote.log.manager.copy.max.bytes.per.second", .dynamic = true },
	{ .name = "remote.log.manager.expiration.thread.pool.size", .dynamic = true },
	{ .name = "remote.log.manager.fetch.max.bytes.per.second", .dynamic = true },
	{ .name = "remote.log.manager.follower.thread.pool.size", .dynamic = true },
	{ .name = "remote.log.reader.threads", .dynamic = true },
	{ .name = "remote.log.storage.system.enable",
	  .usual = "false",
	  .says = "every record stays on the brokers' disks" },
	{ .name = "replica.*", .role = KAFKA_BROKER },
	{ .name = "replica.alter.log.dirs.io.max.bytes.per.second",
	  .role = KAFKA_BROKER,
	  .dynamic = true },
	{ .name = "replica.selector.class", .says = "consumers read from leaders alone" },
	{ .name = "replica.socket.*" },
	{ .name = "replication.quota.window.*" },
	{ .name = "request.timeout.ms" },
	{ .name = "reserved.broker.max.id" },
	{ .name = "sasl.*", .role = KAFKA_BROKER, .dynamic = true, .is_whole = true },
	{ .name = "sasl.client.callback.handler.class" },
	{ .name = "sasl.enabled.mechanisms", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "sasl.jaas.config", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "sasl.kerberos.*", .dynamic = true },
	{ .name = "sasl.login.*", .dynamic = true },
	{ .name = "sasl.mechanism.controller.protocol" },
	{ .name = "sasl.mechanism.inter.broker.protocol", .role = KAFKA_BROKER, .dynamic = true },
	{ .name = "sasl.oauthbearer.*" },
	{ .name = "sasl.server.callback.handler.class",
	  .says = "logins are checked by `weir users`, sasl.jaas.config and "
		  "sasl.oauthbearer.*" },
	{ .name = "sasl.server.max.receive.size", .role = KAFKA_BROKER },
	{ .name = "security.inter.broker.protocol", .role = KAFKA_BROKER },
	{ .name = "security.providers" },
	{ .name = "share.*" },
	{ .name = "share.coordinator.cached.buffer.max.bytes", .dynamic = true },
	{ .name = "socket.*" },
	{ .name = "socket.request.max.bytes", .role = KAFKA_BROKER },
	{ .name = "ssl.*", .dynamic = true, .is_whole = true },
	{ .name = "ssl.engine.factory.class", .dynamic = true },
	{ .name = "ssl.keymanager.algorithm", .dynamic = true },
	{ .name = "ssl.protocol", .dynamic = true },
	{ .name = "ssl.provider", .dynamic = true },
	{ .name = "ssl.secure.random.implementation", .dynamic = true },
	{ .name = "ssl.trustmanager.algorithm", .dynamic = true },
	{ .name = "super.users", .role = KAFKA_BROKER },
	{ .name = "telemetry.max.bytes" },
	{ .name = "transaction.*" },
	{ .name = "transaction.partition.verification.enable", .dynamic = true },
	{ .name = "transactional.id.expiration.ms" },
	{ .name = "unclean.leader.election.interval.ms",
	  .role = KAFKA_CONTROLLER,
	  .usual = "300000" },
	{ .name = "unstable.*" },
	{ .name = "zookeeper.*", .says = ZOOKEEPER },
};

const struct kafka_option *kafka_options(int *n)
{
	*n = (int)ARRAY_LEN(options);
	return options;
}

static bool fits(const char *pattern, struct str name)
{
	size_t n = strlen(pattern);

	if (pattern[n - 1] == '*')
		return name.n >= n - 1 && memcmp(pattern, name.at, n - 1) == 0;
	return str_eq(str_of(pattern), name);
}

/* Only names that no row has come here, at a start or when somebody changes a broker's config. */
const struct kafka_option *kafka_option(struct str name)
{
	const struct kafka_option *best = NULL;

	for (size_t i = 0; name.n && i < ARRAY_LEN(options); i++)
		if (fits(options[i].name, name) &&
		    (!best || strlen(options[i].name) > strlen(best->name)))
			best = &options[i];
	return best;
}

enum conf_verdict kafka_option_judge(enum kafka_role reader, bool is_shared, struct str name,
				     struct str value, char *why, size_t cap)
{
	const struct kafka_option *o = kafka_option(name);
	const char *says = o ? o->says : NULL;
	struct text t;

	/* Never with its value, which may be a password. */
	if (!o || (o->is_whole && (reader == KAFKA_BROKER || o->role != KAFKA_BROKER)))
		return CONF_UNKNOWN;
	if (!value.n || (o->usual && str_same(value, str_of(o->usual))))
		return CONF_QUIET;
	if (reader == KAFKA_BROKER && o->role == KAFKA_CONTROLLER && !is_shared)
		says = KAFKA_CONTROLLERS_DECIDE;
	if (!says)
		return CONF_QUIET;
	text_init(&t, why, cap);
	text_printf(&t, "%.*s=%.*s: %s%s", (int)name.n, name.at, (int)value.n, value.at,
		    o->is_refused ? "" : "has no effect here: ", says);
	if (o->is_refused)
		text_str(&t, STR("; take the line out to go on without it"));
	return o->is_refused ? CONF_REFUSED : CONF_WARNED;
}
