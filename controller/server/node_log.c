/* node_log.c - the metadata log for people who read the process's log: one line per record that an
 * operator would want to know of, written when it is decided, from the image before it. */
#include <string.h>

#include "common/base/log.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/mirrors.h"
#include "common/base/uuid_pb.h"
#include "common/meta/config/topic_conf.h"
#include "controller/server/node.h"

static void log_broker_change(const struct image *, const Weir__BrokerChangeRecord *);
static void log_topic_remove(const struct image *, const Weir__TopicRemoveRecord *, struct who);
static struct log_field asked_by(struct who);
static void warn_of_idle_config(const struct image *, const Weir__ConfigRecord *);
static void log_mirror(const struct image *, const Weir__MirrorRecord *, struct who);
static void log_mirror_topic(const struct image *, const Weir__MirrorTopicRecord *, struct who);
static void log_partition_change(const struct image *, const Weir__PartitionChangeRecord *);

/* Level info for what an operator did or must know, warn where records may be lost. */
void node_log_record(const struct image *before, const Weir__MetadataRecord *m, struct who by)
{
	switch ((int)m->body_case) {
	case WEIR__METADATA_RECORD__BODY_BROKER:
		log_info("controller", "broker registered", F_I64("broker", m->broker->id),
			 F_I64("epoch", m->broker->epoch), F_I64("fenced", m->broker->fenced));
		break;
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
		log_broker_change(before, m->broker_change);
		break;
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
		log_info("controller", "broker unregistered",
			 F_I64("broker", m->broker_remove->id));
		break;
	case WEIR__METADATA_RECORD__BODY_TOPIC:
		log_info("controller", "topic created", F_Z("topic", m->topic->name), asked_by(by));
		break;
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE:
		log_topic_remove(before, m->topic_remove, by);
		break;
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		log_partition_change(before, m->partition_change);
		break;
	case WEIR__METADATA_RECORD__BODY_CONFIG:
		warn_of_idle_config(before, m->config);
		log_info("controller", m->config->value != NULL ? "config set" : "config removed",
			 F_I64("resource_type", m->config->resource_type),
			 F_Z("resource", m->config->resource), F_Z("name", m->config->name),
			 F_STR("value",
			       dynamic_conf_mask_record(m->config, str_of(m->config->value))),
			 asked_by(by));
		break;
	case WEIR__METADATA_RECORD__BODY_BALANCER:
		if (m->balancer->disk_move == NULL)
			log_info("balancer", "state changed",
				 F_I64("paused", m->balancer->is_paused),
				 F_I64("applying", m->balancer->is_applying), asked_by(by));
		break;
	case WEIR__METADATA_RECORD__BODY_MIRROR: log_mirror(before, m->mirror, by); break;
	case WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC:
		log_mirror_topic(before, m->mirror_topic, by);
		break;
	default: break;
	}
}

static void log_broker_change(const struct image *before, const Weir__BrokerChangeRecord *m)
{
	/* A broker's partitions change in the records before this one, so what its fencing cost
	 * counts. */
	int32_t led = 0;
	const struct image_broker *b = image_broker(before, m->id);
	bool is_planned = m->has_held || (b != NULL && b->in_controlled_shutdown);

	for (int32_t i = 0; i < before->n_topics; i++)
		for (int32_t p = 0; p < image_topic_at(before, i)->n_partitions; p++)
			led += image_partition(image_topic_at(before, i), p)->leader < 0;
	if (m->has_held && !m->held)
		log_info("controller", "broker's operator fence lifted", F_I64("broker", m->id));
	else if (m->has_demoted_dirs)
		log_warn_if(m->demoted_dirs != 0, "controller",
			    m->demoted_dirs ? "a broker's disk is demoted"
					    : "a broker's disks are restored",
			    F_I64("broker", m->id), F_Z("reason", m->reason));
	else if (m->has_full_dirs)
		log_warn_if(m->full_dirs != 0, "controller",
			    m->full_dirs ? "a broker's disk is full"
					 : "a broker's disks have free space",
			    F_I64("broker", m->id), F_Z("reason", m->reason));
	else if (m->has_fenced && m->fenced)
		log_warn_if(!is_planned, "controller", "broker fenced", F_I64("broker", m->id),
			    F_Z("reason", m->reason), F_I64("leaderless_partitions", led));
	else if (m->has_fenced)
		log_info("controller", "broker unfenced", F_I64("broker", m->id),
			 F_Z("reason", m->reason));
	else
		log_info("controller", "broker is shutting down", F_I64("broker", m->id));
}

/* Kafka's clients drop the remark in a successful response, so the log has it too. */
static void warn_of_idle_config(const struct image *im, const Weir__ConfigRecord *m)
{
	const char *why = topic_conf_explain_idle(im, str_of(m->name), str_of(m->value));

	if (m->resource_type == IMAGE_TOPIC && why != NULL)
		log_warn("controller", "topic config has no effect", F_Z("topic", m->resource),
			 F_Z("name", m->name), F_Z("why", why));
}

/* A broker's or controller's own doing has no such field. */
static struct log_field asked_by(struct who by)
{
	return str_null(by.principal) ? F_END : F_STR("by", by.principal);
}

static void log_topic_remove(const struct image *before, const Weir__TopicRemoveRecord *m,
			     struct who by)
{
	struct uuid id = { { 0 } };
	const struct image_topic *t;

	(void)uuid_of(&m->id, &id);
	t = image_topic_by_id(before, id);
	if (t != NULL)
		log_info("controller", "topic deleted", F_STR("topic", t->name), F_UUID("id", id),
			 asked_by(by));
}

static void log_mirror(const struct image *before, const Weir__MirrorRecord *m, struct who by)
{
	log_info("controller",
		 m->removed                                     ? "mirror deleted"
		 : mirror_find(before, str_of(m->name)) == NULL ? "mirror created"
								: "mirror changed",
		 F_Z("mirror", m->name), asked_by(by));
}

static void log_mirror_topic(const struct image *before, const Weir__MirrorTopicRecord *m,
			     struct who by)
{
	struct uuid id = { { 0 } };
	const struct image_topic *t;

	(void)uuid_of(&m->topic_id, &id);
	t = image_topic_by_id(before, id);
	if (t != NULL)
		log_info("controller", "mirror topic changed its state", F_Z("mirror", m->mirror),
			 F_STR("topic", t->name),
			 F_Z("state", m->removed ? "ordinary" : mirror_state_name(m->state)),
			 m->reason != NULL ? F_Z("reason", m->reason) : asked_by(by));
}

static int32_t last_leader(const struct image_partition *p)
{
	return p->leader < 0 && p->last_known_elr.n > 0 ? p->last_known_elr.v[0] : p->leader;
}

/* Leaders move by the thousand when a broker goes: one line each only where records may be lost or
 * nobody is left. */
static void log_partition_change(const struct image *before, const Weir__PartitionChangeRecord *m)
{
	struct uuid id = { { 0 } };
	const struct image_topic *t;
	const struct image_partition *p;

	(void)uuid_of(&m->topic_id, &id);
	t = image_topic_by_id(before, id);
	p = t != NULL ? image_partition(t, m->partition) : NULL;
	if (p == NULL || !m->has_leader)
		return;
	if (m->has_recovery && m->recovery == WEIR__RECOVERY_STATE__RECOVERING)
		log_warn(
			"controller",
			"unclean election: records that only the last in-sync replica has are lost",
			F_STR("topic", t->name), F_I64("partition", m->partition),
			F_I64("leader", m->leader), F_I64("leader_epoch", p->leader_epoch + 1),
			F_I64("last_in_sync", p->isr.n > 0 ? p->isr.v[0] : -1),
			F_I64("last_leader", last_leader(p)), F_Z("reason", m->reason));
	else if (m->leader < 0)
		log_warn("controller",
			 "partition without leader: it waits for one of its eligible replicas",
			 F_STR("topic", t->name), F_I64("partition", m->partition),
			 F_I64("eligible", m->elr != NULL ? (int64_t)m->elr->n_id : p->elr.n),
			 F_I64("last_leader", last_leader(p)), F_Z("reason", m->reason));
	else
		log_debug("controller", "leader elected", F_STR("topic", t->name),
			  F_I64("partition", m->partition), F_I64("leader", m->leader),
			  F_Z("reason", m->reason));
}
