#include "broker/share/dead_letter_target.h"

#include <stdio.h>

#include "broker/coord/share/share_bounds.h"
#include "broker/coord/share/share_conf.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/partition.h"

#define ENABLE "errors.deadletterqueue.group.enable"

static enum target_verdict handle_missing_topic(struct shard *s, struct topic_creation *c,
						const char *topic, struct text *why)
{
	const struct broker_conf *conf = s->broker->conf;

	if (!s->dynamic.creates_dead_letter_topics) {
		text_printf(why,
			    "it does not exist: weir topics create %s --config " ENABLE "=true",
			    topic);
		return TARGET_MISCONFIGURED;
	}
	if (topic_creation_begin(c, s)) {
		Weir__CreateTopics *m =
			topic_creation_build(&c->arena, str_of(topic), conf->num_partitions,
					     conf->default_replication_factor);

		topic_creation_add_config(&c->arena, m, ENABLE, STR("true"));
		topic_creation_send(c, m);
	}
	text_printf(why,
		    "it could not be created (%s): weir topics create %s --config " ENABLE "=true",
		    strcmp(c->refused, topic) == 0 ? c->why : "the controller has not responded",
		    topic);
	return TARGET_UNAVAILABLE;
}

enum target_verdict dead_letter_target_find(const struct partition *source, struct str group,
					    struct topic_creation *creation,
					    struct dead_letter_target *to, struct text *why)
{
	struct shard *s = source->shard;
	struct share_conf conf = share_conf_resolve(s, group);
	struct str name = conf.dead_letter_topic;
	const struct image_topic *t;
	struct topic_conf topic;

	if (name.n == 0)
		return TARGET_NONE;
	(void)snprintf(to->topic, sizeof(to->topic), "%.*s", (int)name.n, name.at);
	if (!share_bounds_check_topic(s, name, why))
		return TARGET_MISCONFIGURED;
	if (!(t = image_topic_named(s->image, name)))
		return handle_missing_topic(s, creation, to->topic, why);
	if (uuid_eq(t->id, source->topic_id)) {
		text_str(why, STR("the records come from that topic, so the group would read them "
				  "again without end: give the group another dead-letter topic"));
		return TARGET_MISCONFIGURED;
	}
	to->topic_id = t->id;
	to->partition = source->number % t->n_partitions;
	to->leader = image_partition(t, to->partition)->leader;
	topic_conf_of(&s->broker->conf->topic, s->image, to->leader, t, &topic);
	to->batch_bytes_max = i32_min(topic.max_message_bytes, topic.segment_bytes);
	to->is_compacted = topic.is_compacted;
	to->wants_copies = conf.copies_dead_records;
	if (!topic.is_dead_letter_queue) {
		text_printf(why,
			    "it does not accept dead letters: weir configs set topics/%s " ENABLE
			    "=true",
			    to->topic);
		return TARGET_MISCONFIGURED;
	}
	if (to->leader >= 0)
		return TARGET_READY;
	text_printf(why, "its partition %d has no leader: start the brokers that have its replicas",
		    to->partition);
	return TARGET_UNAVAILABLE;
}

static const char *get_remedy(enum kerr e)
{
	switch ((int)e) {
	case KERR_TOPIC_AUTHORIZATION_FAILED:
		return "allow the brokers' principal to write to the topic";
	case KERR_MESSAGE_TOO_LARGE:
	case KERR_RECORD_LIST_TOO_LARGE: return "raise the topic's max.message.bytes";
	case KERR_KAFKA_STORAGE_ERROR: return "check the disks of the partition's brokers";
	case KERR_NOT_ENOUGH_REPLICAS:
	case KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
	case KERR_REQUEST_TIMED_OUT:
	case KERR_NETWORK_EXCEPTION:
	case KERR_NOT_LEADER_OR_FOLLOWER: return "check that the partition's brokers are running";
	default: return "make the topic writable, or give the group another one";
	}
}

void dead_letter_target_explain(const struct dead_letter_target *to, enum kerr e,
				struct str message, struct text *why)
{
	text_printf(why, "its partition %d on broker %d fails with %s (", to->partition, to->leader,
		    kerr_name(e));
	text_shown(why, message.n > 0 ? (struct str){ message.at, size_min(message.n, 240) }
				      : str_of(kerr_text(e)));
	text_printf(why, "): %s", get_remedy(e));
}
