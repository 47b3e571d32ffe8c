#include "broker/coord/share/share_conf.h"

#include "broker/coord/share/share_bounds.h"
#include "broker/shard/base/shard.h"
#include "common/base/text.h"
#include "common/meta/config/group_conf.h"

#define BOUNDED(field, own)                                                                        \
	{ offsetof(struct share_limits, field), offsetof(struct group_conf, own) }

static const struct bounded {
	size_t in_limits, in_group;
} bounded[] = {
	BOUNDED(session_ms, share_session_ms),         BOUNDED(heartbeat_ms, share_heartbeat_ms),
	BOUNDED(assignment_ms, share_assignment_ms),   BOUNDED(lock_ms, share_lock_ms),
	BOUNDED(deliveries_max, share_deliveries_max), BOUNDED(locks_max, share_locks_max),
};

static int32_t get_field(const void *conf, size_t at)
{
	int32_t value;

	memcpy(&value, (const char *)conf + at, sizeof(value));
	return value;
}

/* The bounds may have changed since a group's value was stored. */
static struct share_limits resolve_limits(const struct broker_conf *conf,
					  const struct group_conf *own)
{
	struct share_limits limits = conf->share;

	for (const struct bounded *b = bounded; b != bounded + ARRAY_LEN(bounded); b++) {
		int32_t value = get_field(own, b->in_group);

		if (value < 0)
			continue;
		value = i32_max(value, get_field(&conf->share_min, b->in_limits));
		value = i32_min(value, get_field(&conf->share_max, b->in_limits));
		memcpy((char *)&limits + b->in_limits, &value, sizeof(value));
	}
	return limits;
}

struct share_conf share_conf_resolve(const struct shard *s, struct str group)
{
	const struct broker_conf *conf = s->broker->conf;
	int32_t level = s->image ? image_feature(s->image, STR("share.version")) : 0;
	struct group_conf own = group_conf_of(s->image, group);
	struct share_limits limits = resolve_limits(conf, &own);
	int64_t reset;

	if (!group_conf_parse_reset(own.share_reset, &reset))
		reset = GROUP_RESET_LATEST;
	return (struct share_conf){
		.is_enabled = level >= 1,
		.session_ms = limits.session_ms,
		.heartbeat_ms = i32_min(limits.heartbeat_ms, limits.session_ms / 2),
		.assignment_ms = limits.assignment_ms,
		.size_max = conf->share_size_max,
		.is_heartbeat_set = own.share_heartbeat_ms >= 0,
		.lock_ms = limits.lock_ms,
		.deliveries_max = limits.deliveries_max,
		.locks_max = limits.locks_max,
		.reset = reset >= 0                      ? SHARE_RESET_BY_DURATION
			 : reset == GROUP_RESET_EARLIEST ? SHARE_RESET_EARLIEST
							 : SHARE_RESET_LATEST,
		.reset_duration_ms = i64_max(reset, 0),
		.is_read_committed = own.share_isolation == 1,
		.may_renew = own.may_renew,
		.dead_letter_topic = level >= 2 ? own.dead_letter_topic : STR(""),
		.copies_dead_records = own.copies_dead_records,
	};
}

bool share_bounds_check(const struct shard *s, struct str name, struct str value, struct text *why)
{
	const struct broker_conf *conf = s->broker->conf;
	const struct conf_row *row = group_conf_row(name);
	int64_t n;

	for (const struct bounded *b = bounded; row && b != bounded + ARRAY_LEN(bounded); b++) {
		int32_t min = get_field(&conf->share_min, b->in_limits);
		int32_t max = get_field(&conf->share_max, b->in_limits);

		if (row->at != b->in_group || parse_i64(str_trim(value), &n) ||
		    (n >= min && n <= max))
			continue;
		text_printf(
			why,
			"%s=%lld: must be between %d and %d; the broker option group.share.%s.%s "
			"sets this bound",
			row->name, (long long)n, min, max, n < min ? "min" : "max",
			row->name + strlen("share."));
		return false;
	}
	return true;
}

bool share_bounds_check_topic(const struct shard *s, struct str topic, struct text *why)
{
	struct dynamic_conf now = s->broker->conf->dynamic;
	struct str prefix;

	if (s->image)
		dynamic_conf_of(&s->broker->conf->dynamic, s->image, s->broker->conf->node_id,
				&now);
	prefix = str_trim(now.dead_letter_prefix);
	if (str_has_prefix(topic, prefix))
		return true;
	text_printf(why,
		    "the name of a dead-letter topic must begin with '%.*s'; the broker option "
		    "errors.deadletterqueue.topic.name.prefix sets this prefix",
		    (int)prefix.n, prefix.at);
	return false;
}
