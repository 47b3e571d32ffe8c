#include "common/meta/config/group_conf.h"

#include "common/base/duration.h"
#include "common/base/text.h"
#include "common/meta/config/kafka_options.h"
#include "common/meta/topic_names.h"

#define AT(field) offsetof(struct group_conf, field)

bool group_conf_parse_reset(struct str value, int64_t *out)
{
	*out = str_eq(value, STR("earliest")) ? GROUP_RESET_EARLIEST : GROUP_RESET_LATEST;
	if (str_skip_prefix(&value, STR("by_duration:")))
		return duration_parse(value, out);
	return *out == GROUP_RESET_EARLIEST || str_eq(value, STR("latest"));
}

static enum err check_reset(struct str value, struct text *why)
{
	int64_t reset;

	if (group_conf_parse_reset(value, &reset))
		return ERR_OK;
	text_printf(why,
		    "must be latest, earliest, or by_duration: and an ISO 8601 duration, such as "
		    "by_duration:PT12H");
	return ERR_INVALID;
}

static enum err check_dead_letter_topic(struct str value, struct text *why)
{
	if (value.n > 0 && !topic_name_ok(value))
		text_printf(why, "is not a valid topic name");
	else if (str_has_prefix(value, STR("__")))
		text_printf(why, "must not begin with __, which marks internal topics");
	else
		return ERR_OK;
	return ERR_INVALID;
}

/* A row with an alias takes its default from that option of the broker. */
const struct conf_row group_conf_rows[] = {
	{ "consumer.session.timeout.ms", "group.consumer.session.timeout.ms", CONF_I32,
	  AT(session_ms), 1000, 1800000, NULL, NULL, true,
	  .doc = "a member that sends no heartbeat for this long is removed from the group" },
	{ "consumer.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms", CONF_I32,
	  AT(heartbeat_ms), 50, 60000, NULL, NULL, true,
	  .doc = "interval between a member's heartbeats while the group is stable" },
	{ "consumer.assignment.interval.ms", "group.consumer.assignment.interval.ms", CONF_I32,
	  AT(assignment_ms), 0, 15000, NULL, NULL, true,
	  .doc = "minimum time between two assignments" },
	{ GROUP_DEAD_LETTER_TOPIC, NULL, CONF_STR, AT(dead_letter_topic), 0, 0, "", NULL, true,
	  .doc = "the topic that gets a share group's rejected and undeliverable records; empty "
		 "drops them",
	  .check = check_dead_letter_topic },
	{ "errors.deadletterqueue.copy.record.enable", NULL, CONF_BOOL, AT(copies_dead_records), 0,
	  0, "false", NULL, true,
	  .doc = "a dead letter has the record's key, value and headers, and not only its "
		 "position" },
	{ "share.assignment.interval.ms", "group.share.assignment.interval.ms", CONF_I32,
	  AT(share_assignment_ms), SHARE_ASSIGNMENT_MS_RANGE, NULL, NULL, true,
	  .doc = "minimum time between two assignments of a share group" },
	{ "share.auto.offset.reset", NULL, CONF_STR, AT(share_reset), 0, 0, "latest", NULL, true,
	  .doc = "where a share group starts in a topic that is new to it: latest, earliest, or "
		 "by_duration:PT12H for a time in the past",
	  .check = check_reset },
	{ "share.delivery.count.limit", "group.share.delivery.count.limit", CONF_I32,
	  AT(share_deliveries_max), SHARE_DELIVERIES_RANGE, NULL, NULL, true,
	  .doc = "how often a share group delivers a record before it gives up" },
	{ "share.heartbeat.interval.ms", "group.share.heartbeat.interval.ms", CONF_I32,
	  AT(share_heartbeat_ms), SHARE_HEARTBEAT_MS_RANGE, NULL, NULL, true,
	  .doc = "interval between the heartbeats of a share group's member" },
	{ "share.isolation.level", NULL, CONF_ENUM, AT(share_isolation), 0, 0, "read_uncommitted",
	  "read_uncommitted,read_committed", true,
	  .doc = "whether a share group gets the records of open and aborted transactions" },
	{ "share.partition.max.record.locks", "group.share.partition.max.record.locks", CONF_I32,
	  AT(share_locks_max), SHARE_LOCKS_RANGE, NULL, NULL, true,
	  .doc = "how many unfinished records a share group may have in one partition" },
	{ "share.record.lock.duration.ms", "group.share.record.lock.duration.ms", CONF_I32,
	  AT(share_lock_ms), SHARE_LOCK_MS_RANGE, NULL, NULL, true,
	  .doc = "how long a share consumer may hold a record before it is delivered again" },
	{ "share.renew.acknowledge.enable", NULL, CONF_BOOL, AT(may_renew), 0, 0, "true", NULL,
	  true, .doc = "share consumers may renew their locks" },
	{ "share.session.timeout.ms", "group.share.session.timeout.ms", CONF_I32,
	  AT(share_session_ms), SHARE_SESSION_MS_RANGE, NULL, NULL, true,
	  .doc = "a share group's member that sends no heartbeat for this long is removed" },
};
const int group_conf_n_rows = (int)ARRAY_LEN(group_conf_rows);

const struct conf_row *group_conf_row(struct str name)
{
	for (int i = 0; i < group_conf_n_rows; i++)
		if (str_eq(str_of(group_conf_rows[i].name), name))
			return &group_conf_rows[i];
	return NULL;
}

enum err group_conf_check(struct str name, struct str value, char *why, size_t cap)
{
	const struct conf_row *row = group_conf_row(name);
	const struct kafka_option *refused;
	const char *near;
	struct text t;

	if (row)
		return conf_check(row, value, why, cap);
	text_init(&t, why, cap);
	if ((refused = kafka_option_find_group(name))) {
		text_printf(&t, "%s cannot be set: %s", refused->name, refused->why);
		return ERR_UNSUPPORTED;
	}
	text_printf(&t, "Unknown group config name: %.*s", (int)name.n, name.at);
	if ((near = conf_nearest(group_conf_rows, group_conf_n_rows, name)))
		text_printf(&t, "; did you mean %s?", near);
	return ERR_NOT_FOUND;
}

/* Checked when it was stored; a value that this version cannot read leaves the field alone. */
static void take_value(void *field, const struct conf_row *row, struct str value)
{
	struct str words = str_of(row->values), word;
	int32_t n;
	bool is_on;

	if (row->type == CONF_STR)
		memcpy(field, &value, sizeof(value));
	else if (row->type == CONF_BOOL && parse_bool(value, &is_on) == ERR_OK)
		memcpy(field, &is_on, sizeof(is_on));
	else if (row->type == CONF_I32 && parse_i32(value, &n) == ERR_OK)
		memcpy(field, &n, sizeof(n));
	for (n = 0; row->type == CONF_ENUM && str_cut(&words, ',', &word); n++)
		if (str_eq(word, value))
			memcpy(field, &n, sizeof(n));
}

struct group_conf group_conf_of(const struct image *im, struct str group)
{
	const struct image_group *g = im && im->n_groups > 0 ? image_group(im, group) : NULL;
	struct group_conf c = { .assignment_ms = -1,
				.share_session_ms = -1,
				.share_heartbeat_ms = -1,
				.share_assignment_ms = -1,
				.share_lock_ms = -1,
				.share_deliveries_max = -1,
				.share_locks_max = -1,
				.may_renew = true,
				.share_reset = STR("latest"),
				.dead_letter_topic = STR("") };

	for (int32_t i = 0; g && i < g->n_configs; i++) {
		const struct conf_row *row = group_conf_row(g->configs[i].name);

		if (row)
			take_value((char *)&c + row->at, row, str_trim(g->configs[i].value));
	}
	return c;
}
