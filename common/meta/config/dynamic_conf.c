/* dynamic_conf.c - the rows, and which level wins. */
#include "common/meta/config/dynamic_conf.h"

#include "common/base/log_level.h"
#include "common/base/text.h"
#include "common/meta/config/ip_overrides.h"
#include "common/meta/config/kafka_options.h"

#define NONE "9223372036854775807"
#define AT(field) offsetof(struct dynamic_conf, field)
/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define I64(name, field, lo, hi, def, ...)                                                         \
	{                                                                                          \
		name, NULL, CONF_I64, AT(field), lo, hi, def, NULL, true, .doc = __VA_ARGS__       \
	}
#define F64(name, field, def, ...)                                                                 \
	{                                                                                          \
		name, NULL, CONF_F64, AT(field), 0, 0, def, NULL, true, .doc = __VA_ARGS__         \
	}
/* clang-format on */

const struct conf_row dynamic_conf_rows[] = {
	I64("leader.replication.throttled.rate", leader_throttle, 1, INT64_MAX, NONE,
	    "bytes per second that this broker sends to throttled replicas that are not in sync"),
	I64("follower.replication.throttled.rate", follower_throttle, 1, INT64_MAX, NONE,
	    "bytes per second that this broker fetches for throttled replicas that are not in "
	    "sync"),
	I64("replica.alter.log.dirs.io.max.bytes.per.second", dirs_throttle, 1, INT64_MAX, NONE,
	    "bytes per second copied between this broker's log directories"),
	I64("producer.id.expiration.ms", producer_expiration_ms, 1, INT64_MAX / 4, "86400000",
	    "time after which the state of an idle producer expires"),
	I64("log.dir.free.bytes.min", free_bytes_min, 0, INT64_MAX / 4, "67108864",
	    "free bytes of a log directory below which produce requests to it are rejected"),
	I64("log.trash.retention.ms", trash_retention_ms, 0, INT64_MAX / 4, "3600000",
	    "how long deleted topics and trimmed records can be restored, while the disk has free "
	    "space; 0 disables the trash",
	    "0|2000|3600000"),
	I64("log.cache.leader.bytes", leader_cache_bytes, 0, INT64_MAX / 4, "268435456",
	    "newest bytes of each partition that its leader keeps in the page cache; older ones "
	    "are released once all readers have passed them; 0 releases nothing"),
	I64("log.cache.follower.bytes", follower_cache_bytes, 0, INT64_MAX / 4, "33554432",
	    "the same for a follower"),
	I64("log.cleaner.threads", cleaner_threads, 0, 64, "1",
	    "number of partitions compacted at the same time; 0 disables compaction", "0..4"),
	I64("log.cleaner.dedupe.buffer.size", cleaner_map_bytes, 1, INT64_MAX / 4, "134217728",
	    "memory for the key maps of compaction, total of all threads: 16 bytes per key",
	    "1024|65536|134217728"),
	F64("log.cleaner.io.buffer.load.factor", cleaner_load, "0.9",
	    "maximum load factor of the key maps; a higher one is slower"),
	I64("log.cleaner.io.buffer.size", cleaner_buffer_bytes, 1, INT32_MAX, "524288",
	    "memory for compaction's I/O buffers, total of all threads", "1024|524288"),
	F64("log.cleaner.io.max.bytes.per.second", cleaner_rate, "1.7976931348623157E308",
	    "bytes per second that compaction reads and writes, total of all threads; 0 or less: "
	    "no limit"),
	I64("log.cleaner.backoff.ms", cleaner_backoff_ms, 0, INT64_MAX / 4, "15000",
	    "how long compaction waits when there is nothing to compact", "10..5000"),
	I64("log.scrub.bytes.per.second", scrub_rate, 0, INT64_MAX, "2097152",
	    "bytes per second read from segments to detect corruption while other replicas "
	    "can repair it; 0 disables that, and the verification of fetched records",
	    "0|100000|2097152|1000000000"),
	I64("log.scrub.interval.ms", scrub_interval_ms, 1, INT64_MAX / 4, "1209600000",
	    "approximate interval at which each segment is scrubbed, if the scrub rate "
	    "allows it",
	    "10..5000"),
	{ "log.level", NULL, CONF_STR, AT(log_level), 0, 0, "info", NULL, true,
	  .doc = "log level: error, warn, info or debug; can be set per area: info,net=debug",
	  .check = log_levels_check },
	I64("max.connection.creation.rate", connections.rate_max, 0, INT32_MAX, "2147483647",
	    "new connections per second, for the broker or, with the prefix listener.name.NAME., "
	    "for a listener; further ones wait",
	    .is_scoped = true),
	I64("max.connections", connections.count_max, 0, INT32_MAX, "2147483647",
	    "maximum connections, for the broker or, with the prefix listener.name.NAME., for a "
	    "listener; further ones are closed",
	    .is_scoped = true),
	I64("max.connections.per.ip", connections_per_ip_max, 0, INT32_MAX, "2147483647",
	    "maximum connections from one IP address; further ones are closed"),
	{ "max.connections.per.ip.overrides", NULL, CONF_STR, AT(ip_overrides), 0, 0, "", NULL,
	  true,
	  .doc = "per-address overrides of max.connections.per.ip: 10.0.0.7:200,[fd00::7]:0" },
	{ "errors.deadletterqueue.topic.name.prefix", NULL, CONF_STR, AT(dead_letter_prefix), 0, 0,
	  "dlq.", NULL, true,
	  .doc = "the beginning that the name of a dead-letter topic must have; empty allows any" },
	{ "errors.deadletterqueue.auto.create.topics.enable", NULL, CONF_BOOL,
	  AT(creates_dead_letter_topics), 0, 0, "false", NULL, true,
	  .doc = "create a share group's dead-letter topic if it is missing" },
};
const int dynamic_conf_n_rows = (int)ARRAY_LEN(dynamic_conf_rows);

static void take(struct dynamic_conf *, const struct image_config *, int32_t n,
		 struct str listener);

/* *listener stays null for a key of the whole broker. */
static const struct conf_row *find_row(struct str key, struct str *listener)
{
	struct conf_scope split = { 0 };

	while (conf_split_scope(key, &split)) {
		const struct conf_row *row =
			conf_find(dynamic_conf_rows, dynamic_conf_n_rows, split.name);

		if (row != NULL && row->is_scoped) {
			*listener = split.scope;
			return row;
		}
	}
	return conf_find(dynamic_conf_rows, dynamic_conf_n_rows, key);
}

const struct conf_row *dynamic_conf_row(struct str key)
{
	return find_row(key, &(struct str){ 0 });
}

enum err dynamic_conf_check(const struct conf_row *row, struct str value, char *why, size_t cap)
{
	return row->at == AT(ip_overrides) ? ip_overrides_check(value, why, cap)
					   : conf_check(row, value, why, cap);
}

bool dynamic_conf_is_unlimited(const struct conf_row *row, struct str value)
{
	const struct conf_row *own = dynamic_conf_row(str_of(row->name));

	return own != NULL && strcmp(own->def, NONE) == 0 && str_eq(value, str_of(NONE));
}

/* Everybody who may look at the cluster would read it. */
static bool is_secret(struct str name)
{
	static const char *const ends[] = { ".password", "sasl.jaas.config", ".keystore.key" };

	for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
		size_t n = strlen(ends[i]);

		if (name.n >= n && memcmp(name.at + name.n - n, ends[i], n) == 0)
			return true;
	}
	return false;
}

/* Kafka's clients drop the remark in a successful response, so only harmless options are kept.  An
 * unknown name may be a plug-in's, as in Kafka. */
bool dynamic_conf_is_kept(struct str name, const char **excuse)
{
	const struct kafka_option *o = kafka_option_find(name);
	bool is_kept = (!o || o->is_tuning) && !is_secret(name);

	if (o && o->why)
		*excuse = o->why;
	else if (o && o->status == KAFKA_CONTROLLER)
		*excuse = KAFKA_CONTROLLERS_DECIDE;
	else if (!is_kept)
		*excuse = "set it in each broker's file and restart";
	else if (o)
		*excuse =
			"it is read only at startup: set it in the broker's file, too, and restart";
	else
		*excuse = "this server has no such option";
	return is_kept;
}

struct str dynamic_conf_mask(struct str name, struct str value)
{
	return !str_null(value) && kafka_option_is_hidden(name) ? STR("(hidden)") : value;
}

struct str dynamic_conf_mask_record(const Weir__ConfigRecord *c, struct str value)
{
	return c->resource_type == IMAGE_BROKER ? dynamic_conf_mask(str_of(c->name), value) : value;
}

int dynamic_conf_broker_rows(struct conf_row *out, size_t at)
{
	for (int i = 0; i < dynamic_conf_n_rows; i++) {
		out[i] = dynamic_conf_rows[i];
		out[i].at += at;
	}
	return dynamic_conf_n_rows;
}

/* From the weakest level to the strongest. */
static void take_levels(struct dynamic_conf *c, const struct image *im, int32_t self,
			struct str listener)
{
	const struct image_broker *me = image_broker(im, self);

	take(c, im->broker_configs, im->n_broker_configs, listener);
	if (me != NULL)
		take(c, me->configs, me->n_configs, listener);
}

void dynamic_conf_of(const struct dynamic_conf *file, const struct image *im, int32_t self,
		     struct dynamic_conf *out)
{
	*out = *file;
	take_levels(out, im, self, (struct str){ 0 });
}

struct connection_limits dynamic_conf_of_listener(struct connection_limits file,
						  const struct image *im, int32_t self,
						  struct str listener)
{
	struct dynamic_conf c = { .connections = file };

	take_levels(&c, im, self, listener);
	return c.connections;
}

/* Checked when it was stored; what this version cannot read leaves the field alone. */
static void take(struct dynamic_conf *c, const struct image_config *v, int32_t n,
		 struct str listener)
{
	char why[256];

	for (int32_t i = 0; i < n; i++) {
		struct str scope = { 0 };
		const struct conf_row *row = find_row(v[i].name, &scope);
		int64_t value;
		double number;
		bool is_on;

		if (row == NULL || !str_same(scope, listener) ||
		    conf_check(row, v[i].value, why, sizeof(why)) != ERR_OK)
			continue;
		if (row->type == CONF_STR)
			memcpy((char *)c + row->at, &v[i].value, sizeof(v[i].value));
		else if (row->type == CONF_F64 &&
			 parse_f64(str_trim(v[i].value), &number) == ERR_OK)
			memcpy((char *)c + row->at, &number, sizeof(number));
		else if (row->type == CONF_BOOL &&
			 parse_bool(str_trim(v[i].value), &is_on) == ERR_OK)
			memcpy((char *)c + row->at, &is_on, sizeof(is_on));
		else if (row->type == CONF_I64 && parse_i64(str_trim(v[i].value), &value) == ERR_OK)
			memcpy((char *)c + row->at, &value, sizeof(value));
	}
}
