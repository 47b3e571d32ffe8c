/* topic_conf.c - the table first, then checking, then values.
 *
 * Names, defaults, ranges and broker synonyms are those of Kafka 4.x's topic configs.  A row's
 * `name` is the topic's config, its `alias` the broker option that gives the default.
 *
 * Every topic config of Kafka has a row, because a tool that copies topics loses all configs when
 * one is refused. */
#include "common/meta/config/topic_conf.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "common/meta/restoring.h"
#include "common/meta/topic_names.h"
#include "common/meta/config/retention_conf.h"

#define AT(field) offsetof(struct topic_conf, field)
/* Versions of clang-format disagree about braces in macros. */
/* clang-format off */
#define I64(n, broker, field, lo, hi, d, ...)                                                      \
	{                                                                                          \
		n, broker, CONF_I64, AT(field), lo, hi, d, NULL, true, .doc = __VA_ARGS__          \
	}
#define I32(n, broker, field, lo, hi, d, ...)                                                      \
	{                                                                                          \
		n, broker, CONF_I32, AT(field), lo, hi, d, NULL, true, .doc = __VA_ARGS__          \
	}
#define BOOL(n, broker, field, d, ...)                                                             \
	{                                                                                          \
		n, broker, CONF_BOOL, AT(field), 0, 0, d, NULL, true, .doc = __VA_ARGS__           \
	}
#define ENUM(n, broker, field, vals, d, ...)                                                       \
	{                                                                                          \
		n, broker, CONF_ENUM, AT(field), 0, 0, d, vals, true, .doc = __VA_ARGS__           \
	}
#define LIST(n, broker, field, vals, d, ...)                                                       \
	{                                                                                          \
		n, broker, CONF_LIST, AT(field), 0, 0, d, vals, true, .doc = __VA_ARGS__           \
	}
/* clang-format on */
#define NEVER "9223372036854775807"
#define MANY INT64_MAX
#define WEEK "604800000"

const struct conf_row topic_conf_rows[] = {
	BOOL(TOPIC_CONF_PINNED, NULL, is_pinned, "false",
	     "Keep the balancer from moving the topic's replicas and leaders, even lost replicas. "
	     "Described only where it is set."),
	LIST("cleanup.policy", "log.cleanup.policy", cleanup_policy, "delete,compact", "delete",
	     "How old records are removed: delete whole segments, compact by key, or both."),
	I32("compression.gzip.level", "compression.gzip.level", gzip_level, -1, 9, "-1",
	    "Level for compression.type=gzip; -1 is the library's default."),
	I32("compression.lz4.level", "compression.lz4.level", lz4_level, 1, 17, "9",
	    "Level for compression.type=lz4; 9 is the fast mode, other levels compress more and "
	    "are slow."),
	ENUM("compression.type", "compression.type", compression,
	     "producer,uncompressed,gzip,snappy,lz4,zstd", "producer",
	     "Codec of stored batches; producer keeps what the producer sent."),
	I32("compression.zstd.level", "compression.zstd.level", zstd_level, -131072, 22, "3",
	    "Level for compression.type=zstd."),
	I64("delete.retention.ms", "log.cleaner.delete.retention.ms", delete_retention_ms, 0, MANY,
	    "86400000", "How long a compacted topic keeps a tombstone."),
	BOOL("errors.deadletterqueue.group.enable", NULL, is_dead_letter_queue, "false",
	     "Let share groups write undeliverable records to the topic."),
	I64("file.delete.delay.ms", "log.segment.delete.delay.ms", file_delete_delay_ms, 0, MANY,
	    "60000", "How long a deleted segment's files stay on disk.", "0|100|60000"),
	ENUM("flush.ack", "log.flush.ack", flush_ack, "none,fsync", "none",
	     "When a replica counts for acks=all: once it has the records, or once its disk has "
	     "them (fsync). The latter survives a power failure of all brokers."),
	I64("flush.messages", "log.flush.interval.messages", flush_messages, 1, MANY, NEVER,
	    "Force a partition to disk after this many records.", "1|10|9223372036854775807"),
	I64("flush.ms", "log.flush.interval.ms", flush_ms, 0, MANY, NEVER,
	    "Force a partition to disk after this time.", "0|10|1000|9223372036854775807"),
	LIST("follower.replication.throttled.replicas", NULL, text, NULL, "",
	     "Replicas that fetch no faster than their broker's "
	     "follower.replication.throttled.rate "
	     "while they are not in sync: partition:broker pairs or *."),
	I32("index.interval.bytes", "log.index.interval.bytes", index_interval_bytes, 0, INT32_MAX,
	    "4096", "One index entry for this many bytes of log.", "0..4096"),
	LIST("leader.replication.throttled.replicas", NULL, text, NULL, "",
	     "Replicas that, as leaders, serve followers outside the ISR no faster than "
	     "leader.replication.throttled.rate: partition:broker pairs or *."),
	I64("local.retention.bytes", "log.local.retention.bytes", local_retention_bytes, -2, MANY,
	    "-2", "Bytes kept locally with tiered storage; -2 follows retention.bytes."),
	I64("local.retention.ms", "log.local.retention.ms", local_retention_ms, -2, MANY, "-2",
	    "Time kept locally with tiered storage; -2 follows retention.ms."),
	I64("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", max_compaction_lag_ms, 1,
	    MANY, NEVER, "Maximum time before a record is compacted."),
	I32("max.decompressed.message.bytes", "max.decompressed.message.bytes",
	    max_decompressed_bytes, 1, INT32_MAX - 8, "2147483639",
	    "The largest record that is accepted in a compressed batch, measured after "
	    "decompression."),
	I32("max.message.bytes", "message.max.bytes", max_message_bytes, 0, INT32_MAX, "1048588",
	    "The largest record batch that is accepted."),
	I64("message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms",
	    timestamp_after_max_ms, 0, MANY, "3600000",
	    "How far ahead of the broker's clock a record's timestamp may be."),
	I64("message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms",
	    timestamp_before_max_ms, 0, MANY, NEVER,
	    "How far behind the broker's clock a record's timestamp may be."),
	ENUM("message.timestamp.type", "log.message.timestamp.type", timestamp_type,
	     "CreateTime,LogAppendTime", "CreateTime",
	     "Whether a record's timestamp is set by the producer or by the broker.",
	     "CreateTime|LogAppendTime"),
	{ "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", CONF_F64,
	  AT(min_cleanable_dirty_ratio), 0, 1, "0.5", NULL, true,
	  .doc = "Share of uncompacted bytes that makes compaction worthwhile." },
	I64("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", min_compaction_lag_ms, 0,
	    MANY, "0", "Minimum time before a record is compacted."),
	I32("min.insync.replicas", "min.insync.replicas", min_insync_replicas, 1, INT32_MAX, "1",
	    "An acks=all write is refused while fewer replicas than this are in sync. If neither "
	    "the topic nor the cluster sets it: 2 with three or more replicas, otherwise 1."),
	BOOL("preallocate", "log.preallocate", preallocate, "false",
	     "Preallocate disk space for a whole segment when it is created, if the disk has "
	     "enough free space."),
	I64("remote.copy.interval.ms", "log.remote.copy.interval.ms", remote_copy_interval_ms, -1,
	    MANY, "3600000",
	    "With tiered storage: copy records after at most this time, even if their segment is "
	    "not full; -1 waits for the segment."),
	I64("remote.copy.lag.bytes", "log.remote.copy.lag.bytes", remote_copy_lag_bytes, -1, MANY,
	    "-1", "With tiered storage: copy a segment once this many bytes follow it."),
	I64("remote.copy.lag.ms", "log.remote.copy.lag.ms", remote_copy_lag_ms, -1, MANY, "0",
	    "With tiered storage: copy a segment once it is this old."),
	BOOL("remote.log.copy.disable", NULL, remote_copy_disabled, "false",
	     "With tiered storage: stop copying."),
	BOOL("remote.log.delete.on.disable", NULL, remote_delete_on_disable, "false",
	     "With tiered storage: allow switching it off, which deletes the remote records."),
	BOOL("remote.storage.enable", NULL, remote_storage, "false",
	     "Tiered storage: copy the records to the brokers' object store. Not for compacted "
	     "topics."),
	I64("retention.bytes", "log.retention.bytes", retention_bytes, -1, MANY, "-1",
	    "Delete the oldest segments of a partition larger than this; -1 no limit."),
	I64("retention.ms", "log.retention.ms", retention_ms, -1, MANY, WEEK,
	    "Delete segments older than this; -1 no limit."),
	I32("segment.bytes", "log.segment.bytes", segment_bytes, 1048576, INT32_MAX, "1073741824",
	    "A new segment is started before one grows past this size."),
	I32("segment.index.bytes", "log.index.size.max.bytes", segment_index_bytes, 4, INT32_MAX,
	    "10485760", "The largest index of a segment; a full one starts a new segment.",
	    "24|48|1024|10485760"),
	I64("segment.jitter.ms", "log.roll.jitter.ms", segment_jitter_ms, 0, MANY, "0",
	    "Maximum random jitter of the time at which a new segment is started.", "0|100"),
	I64("segment.ms", "log.roll.ms", segment_ms, 1, MANY, WEEK,
	    "A new segment is started after this time even if the old one is small."),
	BOOL("unclean.leader.election.enable", "unclean.leader.election.enable", unclean_election,
	     "false",
	     "Let an out-of-sync replica become leader when no other is left; this can lose "
	     "records."),
	LIST(RESTORE_CONFIG, NULL, text, NULL, NULL,
	     "Set by weir backup restore: the backup that fills or filled the topic."),
	LIST(TOPIC_KEY_HASH_CONFIG, NULL, text, NULL, NULL,
	     "Set by weir storage adopt on internal topics: their keys stay in the partitions that "
	     "Kafka chose."),
	/* After segment.bytes, so that it wins. */
	I32("internal.segment.bytes", NULL, segment_bytes, 256, INT32_MAX, NULL,
	    "segment.bytes below its minimum, for tests.", "8192..131072"),
};
const int topic_conf_n_rows = (int)ARRAY_LEN(topic_conf_rows);

static bool policy_of(struct str value, bool *is_deleted, bool *is_compacted);
static bool is_replica_list(struct str);
static void set_row(struct topic_conf *, const struct conf_row *, struct str value);
static struct str configured(const struct image_config *, int32_t n, struct str name);

/* Forty rows: a scan, because nothing asks on the hot path. */
const struct conf_row *topic_conf_row(struct str name)
{
	for (int i = 0; i < topic_conf_n_rows; i++)
		if (str_eq(str_of(topic_conf_rows[i].name), name))
			return &topic_conf_rows[i];
	return NULL;
}

static bool names_replicas(const struct conf_row *row)
{
	return row->at == AT(text) && !topic_conf_is_extension(row);
}

/* What the row's type and range cannot say is checked by hand: policy words, a float's range, gzip
 * level 0 (which Kafka refuses). */
enum err topic_conf_check(struct str name, struct str value, char *why, size_t cap)
{
	const struct conf_row *row = topic_conf_row(name);
	struct topic_conf v = { 0 };
	struct text t;
	double f;
	int64_t n;
	enum err e;

	text_init(&t, why, cap);
	if (row == NULL) {
		const char *near = conf_nearest(topic_conf_rows, topic_conf_n_rows, name);

		text_printf(&t, "Unknown topic config name: %.*s", (int)name.n, name.at);
		if (near != NULL)
			text_printf(&t, "; did you mean %s?", near);
		return ERR_NOT_FOUND;
	}
	if (row->at == AT(retention_bytes) && parse_i64(str_trim(value), &n) == ERR_OK && n < 0)
		return ERR_OK; /* as in Kafka, any negative number means no limit */
	if (names_replicas(row) && is_replica_list(str_trim(value)))
		return ERR_OK; /* such lists are long, so a valid one is parsed only once */
	if ((e = conf_check(row, value, why, cap)) != ERR_OK)
		return e;
	if (row->at == AT(cleanup_policy) && !policy_of(value, &v.is_deleted, &v.is_compacted)) {
		text_printf(&t, "cleanup.policy=%.*s: must be delete, compact or compact,delete",
			    (int)value.n, value.at);
		return ERR_INVALID;
	}
	if (names_replicas(row)) {
		text_printf(&t, "%s: must be * or partition:broker pairs, as in 0:1,0:2",
			    row->name);
		return ERR_INVALID;
	}
	if (row->type == CONF_F64 && (parse_f64(str_trim(value), &f) != ERR_OK || f < 0 || f > 1)) {
		text_printf(&t, "%s=%.*s: must be between 0 and 1", row->name, (int)value.n,
			    value.at);
		return ERR_LIMIT;
	}
	if (row->at == AT(gzip_level) && str_eq(str_trim(value), STR("0"))) {
		text_printf(&t, "compression.gzip.level=0: must be -1 or between 1 and 9");
		return ERR_LIMIT;
	}
	return ERR_OK;
}

/* "3:1": partition 3 on broker 1. */
static bool parse_pair(struct str pair, int32_t *partition, int32_t *broker)
{
	struct str left;

	pair = str_trim(pair);
	return str_cut(&pair, ':', &left) && parse_i32(left, partition) == ERR_OK &&
	       parse_i32(pair, broker) == ERR_OK && *partition >= 0 && *broker >= 0;
}

static bool is_replica_list(struct str list)
{
	struct str one;
	int32_t partition, broker;

	if (str_eq(list, STR("*")))
		return true;
	while (list.n > 0 && str_cut(&list, ',', &one))
		if (!parse_pair(one, &partition, &broker))
			return false;
	return true;
}

bool topic_conf_throttles(struct str list, int32_t partition, int32_t broker)
{
	struct str one;
	int32_t p, b;

	list = str_trim(list);
	if (str_eq(list, STR("*")))
		return true;
	while (list.n > 0 && str_cut(&list, ',', &one))
		if (parse_pair(one, &p, &b) && p == partition && b == broker)
			return true;
	return false;
}

bool topic_conf_is_shared(const struct conf_row *row)
{
	return strcmp(row->name, "min.insync.replicas") == 0;
}

bool topic_conf_is_extension(const struct conf_row *row)
{
	return strcmp(row->name, "flush.ack") == 0 || strcmp(row->name, RESTORE_CONFIG) == 0 ||
	       strcmp(row->name, TOPIC_KEY_HASH_CONFIG) == 0 || row->at == AT(is_pinned) ||
	       row->at == AT(remote_copy_interval_ms);
}

const char *topic_conf_explain_idle(const struct image *im, struct str name, struct str value)
{
	bool needs_store = str_has_prefix(name, STR("remote.")) ||
			   str_has_prefix(name, STR("local.retention."));
	const struct conf_row *row = needs_store ? topic_conf_row(name) : NULL;

	if (row == NULL || str_null(value) || str_same(str_trim(value), str_of(row->def)))
		return NULL;
	for (int32_t i = 0; im && i < im->n_brokers; i++)
		if (im->brokers[i]->has_store)
			return NULL;
	return "the brokers have no tiered storage";
}

enum retention_option topic_conf_retention_option(const struct conf_row *row)
{
	switch (row->at) {
	case AT(cleanup_policy): return RETENTION_POLICY;
	case AT(retention_ms): return RETENTION_MS;
	case AT(retention_bytes): return RETENTION_BYTES;
	case AT(delete_retention_ms): return RETENTION_TOMBSTONE_MS;
	case AT(min_compaction_lag_ms): return RETENTION_COMPACTION_LAG_MS;
	default: return RETENTION_OPTIONS;
	}
}

void topic_conf_defaults(struct topic_conf *c)
{
	*c = (struct topic_conf){ 0 };
	for (int i = 0; i < topic_conf_n_rows; i++)
		if (topic_conf_rows[i].def != NULL)
			set_row(c, &topic_conf_rows[i], str_of(topic_conf_rows[i].def));
}

static bool keeps_nothing_at_zero(const struct conf_row *row)
{
	return row->at == AT(retention_ms) || row->at == AT(retention_bytes);
}

/* The message has the broker's name for the config: the topic's name has no effect on a broker. */
static enum err check_as_default(const struct conf_row *row, struct str value, char *why,
				 size_t cap)
{
	char text[512];
	enum err e = topic_conf_check(str_of(row->name), value, text, sizeof(text));
	bool is_named = str_has_prefix(str_of(text), str_of(row->name));

	snprintf(why, cap, "%s%s", is_named ? row->alias : "",
		 text + (is_named ? strlen(row->name) : 0));
	return e;
}

enum err topic_conf_check_default(struct str broker_name, struct str value, char *why, size_t cap)
{
	for (int i = 0; i < topic_conf_n_rows; i++) {
		const struct conf_row *row = &topic_conf_rows[i];
		int64_t n;

		if (!row->alias || !str_eq(str_of(row->alias), broker_name))
			continue;
		if (!keeps_nothing_at_zero(row) || parse_i64(str_trim(value), &n) || n > 0)
			return check_as_default(row, value, why, cap);
		if (n < 0) /* brokers compare these defaults, so "no limit" has one spelling */
			return conf_check(row, value, why, cap);
		snprintf(why, cap, "%s=0: %s", row->alias, TOPIC_CONF_KEEPS_NOTHING);
		return ERR_LIMIT;
	}
	if (topic_conf_row(broker_name))
		return topic_conf_check(broker_name, value, why, cap);
	snprintf(why, cap, "%.*s is not a default of topics", (int)broker_name.n, broker_name.at);
	return ERR_NOT_FOUND;
}

/* Rows without an alias exist for topics only. */
int topic_conf_broker_rows(struct conf_row *out, size_t at)
{
	int n = 0;

	for (int i = 0; i < topic_conf_n_rows; i++) {
		struct conf_row *r = &out[n];

		if (topic_conf_rows[i].alias == NULL)
			continue;
		*r = topic_conf_rows[i];
		r->name = r->alias;
		r->alias = NULL;
		r->at += at;
		r->zero = keeps_nothing_at_zero(&topic_conf_rows[i]) ? TOPIC_CONF_KEEPS_NOTHING
								     : NULL;
		n++;
	}
	return n;
}

void topic_conf_settle(struct topic_conf *c)
{
	if (!str_null(c->cleanup_policy))
		(void)policy_of(c->cleanup_policy, &c->is_deleted, &c->is_compacted);
	c->cleanup_policy = (struct str){ NULL, 0 };
}

/* From the weakest to the strongest would set fields twice; so per row the strongest that is set
 * wins: topic, this broker, all brokers, and `fixed` (options file, else default) below them.  The
 * rows of retention_conf.h come from the topic or else from all brokers together. */
void topic_conf_of(const struct topic_conf *fixed, const struct image *im, int32_t self,
		   const struct image_topic *topic, struct topic_conf *out)
{
	const struct image_broker *me = image_broker(im, self);
	struct retention_conf retention = { 0 };

	*out = *fixed;
	retention_conf_from_topic(&retention, fixed);
	retention = retention_conf_effective(&retention, im, self);
	retention_conf_to_topic(&retention, out);
	for (int i = 0; i < topic_conf_n_rows; i++) {
		const struct conf_row *row = &topic_conf_rows[i];
		struct str broker_name = str_of(row->alias), v = { NULL, 0 };

		if (topic != NULL)
			v = image_topic_config(topic, str_of(row->name));
		if (topic != NULL && str_null(v))
			v = image_topic_default(topic, str_of(row->name));
		if (str_null(v) && topic_conf_retention_option(row) != RETENTION_OPTIONS)
			continue;
		if (topic_conf_is_shared(row))
			set_row(out, row, str_of(row->def));
		else if (str_null(v) && me != NULL)
			v = configured(me->configs, me->n_configs, broker_name);
		if (str_null(v))
			v = configured(im->broker_configs, im->n_broker_configs, broker_name);
		if (!str_null(v))
			set_row(out, row, v);
	}
	/* One that Kafka created lacks retention.bytes, and must not inherit it. */
	if (topic != NULL && str_eq(topic->name, STR("__share_group_state"))) {
		out->retention_ms = out->retention_bytes = -1;
		out->is_compacted = false;
	}
	/* A broker's default may change after tiering has begun. */
	out->ignores_compaction = out->is_compacted && out->remote_storage && topic &&
				  remote_logs_have_open(im, topic->id);
	out->is_compacted &= !out->ignores_compaction;
}

struct str topic_conf_drop_compaction(struct str policy)
{
	bool is_deleted = false, is_compacted = false;

	(void)policy_of(policy, &is_deleted, &is_compacted);
	if (!is_compacted)
		return policy;
	return is_deleted ? STR("delete") : STR("");
}

/* For one value from a record, which the controller has checked; what this version cannot read
 * leaves the field alone. */
void topic_conf_set(struct topic_conf *c, struct str name, struct str value)
{
	const struct conf_row *row = topic_conf_row(name);
	char why[256];

	if (row != NULL && row->at != AT(text) &&
	    conf_check(row, value, why, sizeof(why)) == ERR_OK)
		set_row(c, row, value);
}

struct str topic_conf_text(const struct topic_conf *c, const struct conf_row *row, char *tmp,
			   size_t cap)
{
	const char *field = (const char *)c + row->at;
	struct str rest, one = { "", 0 };
	struct text t;

	text_init(&t, tmp, cap);
	switch (row->type) {
	case CONF_I32: text_printf(&t, "%d", *(const int32_t *)(const void *)field); break;
	case CONF_I64:
		text_printf(&t, "%lld", (long long)*(const int64_t *)(const void *)field);
		break;
	case CONF_BOOL:
		text_printf(&t, "%s", *(const bool *)(const void *)field ? "true" : "false");
		break;
	case CONF_F64: text_printf(&t, "%g", *(const double *)(const void *)field); break;
	case CONF_ENUM:
		rest = str_of(row->values);
		for (int32_t i = *(const int32_t *)(const void *)field; i >= 0; i--)
			(void)str_cut(&rest, ',', &one);
		text_str(&t, one);
		break;
	case CONF_STR:
	case CONF_PATHS:
	case CONF_LIST:
		if (row->at == AT(cleanup_policy))
			text_printf(&t, "%s%s%s", c->is_compacted ? "compact" : "",
				    c->is_compacted && c->is_deleted ? "," : "",
				    c->is_deleted ? "delete" : "");
		break;
	}
	return (struct str){ t.at, t.n };
}

/* A list of words; an empty list keeps everything for ever. */
static bool policy_of(struct str value, bool *is_deleted, bool *is_compacted)
{
	struct str rest = str_trim(value), one;

	*is_deleted = *is_compacted = false;
	while (rest.n > 0 && str_cut(&rest, ',', &one)) {
		one = str_trim(one);
		if (str_eq(one, STR("delete")))
			*is_deleted = true;
		else if (str_eq(one, STR("compact")))
			*is_compacted = true;
		else
			return false;
	}
	return true;
}

/* The value was checked when it was stored; a value from a newer version that this one cannot read
 * leaves the field alone. */
static void set_row(struct topic_conf *c, const struct conf_row *row, struct str value)
{
	void *field = (char *)c + row->at;
	struct str rest, one;
	int32_t i = 0;
	enum err e = ERR_OK;

	value = str_trim(value);
	switch (row->type) {
	case CONF_I32: e = parse_i32(value, field); break;
	case CONF_I64: e = parse_i64(value, field); break;
	case CONF_BOOL: e = parse_bool(value, field); break;
	case CONF_F64: e = parse_f64(value, field); break;
	case CONF_ENUM:
		rest = str_of(row->values);
		for (; str_cut(&rest, ',', &one); i++)
			if (str_eq(one, value))
				*(int32_t *)field = i;
		break;
	case CONF_STR:
	case CONF_PATHS:
	case CONF_LIST:
		if (row->at == AT(cleanup_policy))
			(void)policy_of(value, &c->is_deleted, &c->is_compacted);
		break;
	}
	(void)e;
}

/* Linear: a broker has a handful of dynamic configs. */
static struct str configured(const struct image_config *v, int32_t n, struct str name)
{
	for (int32_t i = 0; i < n; i++)
		if (str_eq(v[i].name, name))
			return v[i].value;
	return (struct str){ NULL, 0 };
}
