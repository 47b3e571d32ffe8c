#include "broker/api/admin/group_configs.h"

#include "broker/coord/share/share_bounds.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/topic_names.h"

/* Brokers write dead letters with their own permissions, so the caller that names the topic needs
 * one on it.  ALTER_CONFIGS is enough: it is what makes a topic accept dead letters. */
static bool may_name_topic(struct req *q, struct str topic, struct refusal *why)
{
	if (authz_allows(q, ACL_ALTER_CONFIGS, ACL_TOPIC, topic) ||
	    authz_authorize(q, ACL_WRITE, ACL_TOPIC, topic))
		return true;
	*why = authz_refusal(q, ACL_WRITE, ACL_TOPIC, topic);
	return false;
}

bool group_configs_admit(struct req *q, int32_t type, struct str name, struct str value,
			 struct refusal *why)
{
	char sentence[512];
	struct text t;

	if (type != IMAGE_GROUP || str_null(value))
		return true;
	value = str_trim(value);
	text_init(&t, sentence, sizeof(sentence));
	if (!str_eq(name, STR(GROUP_DEAD_LETTER_TOPIC))) {
		if (share_bounds_check(q->shard, name, value, &t))
			return true;
	} else if (!topic_name_ok(value)) {
		return true; /* it is empty, or the controller refuses it */
	} else {
		text_printf(&t, GROUP_DEAD_LETTER_TOPIC "=%.*s: ", (int)value.n, value.at);
		if (share_bounds_check_topic(q->shard, value, &t))
			return may_name_topic(q, value, why);
	}
	*why = (struct refusal){ KERR_INVALID_CONFIG, arena_str(&q->arena, str_of(sentence)) };
	return false;
}
