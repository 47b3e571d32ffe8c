/* ctl_tier_config.c - which configs a tiered topic may have. */
#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "common/meta/restoring.h"
#include "controller/core/ctl_tier.h"

#define AS_TOTAL (-2) /* local.retention.* follows retention.* */

static const struct kerr_why fine = { KERR_NONE, NULL };

const char *explain_missing_store(struct ctl_result *r)
{
	const struct image *im = r->ctl->image;

	for (int32_t i = 0; i < im->n_brokers; i++)
		if (!im->brokers[i]->has_store)
			return zprintf(
				r,
				"broker %d has no tiered storage: start every broker with "
				"remote.log.storage.system.enable=true and remote.storage.url, "
				"and unregister those that are gone",
				im->brokers[i]->id);
	return NULL;
}

struct kerr_why check_tier_switch(struct ctl_result *r, struct str name, struct str value)
{
	const char *missing;
	bool is_on = false;

	if (!str_eq(name, STR("remote.storage.enable")) ||
	    parse_bool(str_trim(value), &is_on) != ERR_OK || !is_on ||
	    !(missing = explain_missing_store(r)))
		return fine;
	return because(r, KERR_INVALID_CONFIG, "remote.storage.enable cannot be true: %s", missing);
}

struct limits { /* of time, or of size */
	int64_t total, local, lag;
};

static const char *check_limits(struct ctl_result *r, const char *unit, struct limits l,
				bool is_copy_disabled)
{
	long long total = i64_max(l.total, -1), local = l.local == AS_TOTAL ? total : l.local;

	if (total >= 0 && (local < 0 || local > total))
		return zprintf(r,
			       "local.retention.%s (%lld) must not keep more than retention.%s "
			       "(%lld): lower it, or set it to -2.",
			       unit, local, unit, total);
	if (is_copy_disabled && local != total)
		return zprintf(r,
			       "With remote.log.copy.disable=true, local.retention.%s (%lld) must "
			       "be -2 or equal to retention.%s (%lld).",
			       unit, local, unit, total);
	if (local >= 0 && l.lag > local)
		return zprintf(
			r, "remote.copy.lag.%s (%lld) must not exceed the local retention (%lld).",
			unit, (long long)l.lag, local);
	return NULL;
}

struct faults {
	const char *v[3];
};

static struct faults find_faults(struct ctl_result *r, const struct topic_conf *c)
{
	struct limits time = { c->retention_ms, c->local_retention_ms, c->remote_copy_lag_ms };
	struct limits size = { c->retention_bytes, c->local_retention_bytes,
			       c->remote_copy_lag_bytes };
	struct faults f = { { NULL } };

	if (!c->remote_storage)
		return f;
	if (c->is_compacted)
		f.v[0] = "A compacted topic cannot be tiered: remote.storage.enable=true needs "
			 "cleanup.policy=delete.";
	f.v[1] = check_limits(r, "ms", time, c->remote_copy_disabled);
	f.v[2] = check_limits(r, "bytes", size, c->remote_copy_disabled);
	return f;
}

/* Releases without tiered storage accepted any of these values.  So no rule applies where they have
 * no effect, and a fault that the topic already has blocks no change. */
struct kerr_why check_tier_configs(struct ctl_result *r, const struct image_topic *t,
				   const struct topic_conf *to)
{
	struct topic_conf was;
	struct faults before, after = find_faults(r, to);

	topic_conf_of(&r->ctl->options->topic, r->ctl->image, -1, t, &was);
	if ((!was.remote_storage && !to->remote_storage) ||
	    (!remote_logs_are_in_use(r->ctl->image) && explain_missing_store(r)))
		return fine;
	if (!to->remote_storage && !to->remote_delete_on_disable)
		return because(
			r, KERR_INVALID_CONFIG,
			"Switching remote.storage.enable off deletes the records in the object "
			"store: confirm it with remote.log.delete.on.disable=true, or keep "
			"them and stop uploads with remote.log.copy.disable=true.");
	/* A restore ends by setting the saved retention, and could not finish after a refusal. */
	if (t && !to->is_compacted &&
	    restore_is_running(image_topic_config(t, STR(RESTORE_CONFIG))))
		return fine;
	/* A mirror gives its tiered copy the policy of the source. */
	if (was.ignores_compaction && !str_null(image_topic_config(t, STR("cleanup.policy"))))
		was.is_compacted = true;
	before = find_faults(r, &was);
	for (size_t i = 0; i < ARRAY_LEN(after.v); i++)
		if (after.v[i] && !before.v[i])
			return because(r, KERR_INVALID_CONFIG, "%s", after.v[i]);
	return fine;
}
