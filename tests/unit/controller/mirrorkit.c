#include "tests/unit/controller/mirrorkit.h"

#include "tests/lib/test.h"

void kit_start(struct ctlworld *w)
{
	ctlworld_init(w);
	for (int32_t id = 1; id <= 3; id++) {
		ctlworld_register(w, id, NULL, true, false);
		ctlworld_broker(w, CTL_UNFENCE, id, "caught up");
	}
}

void kit_end(struct ctlworld *w)
{
	EXPECT(ctlworld_replays(w));
	ctlworld_fini(w);
}

/* A reply about one topic gives that topic's code. */
int32_t kit_decide(struct ctlworld *w, struct ctl_cmd cmd)
{
	const Weir__Response *r;

	cmd.wall_ms = KIT_WALL_MS;
	if ((r = ctlworld_do(w, &cmd)) == NULL)
		return w->status.code;
	if (r->body_case == WEIR__RESPONSE__BODY_TOPICS)
		return r->topics->topics[0]->code;
	if (r->body_case == WEIR__RESPONSE__BODY_CONFIGS)
		return r->configs->resources[0]->code;
	return cmd.kind == CTL_SYNC_MIRROR ? r->mirror->topics[0]->code : KERR_NONE;
}

const struct image_topic *kit_topic(struct ctlworld *w, const char *name)
{
	return image_topic_named(w->ctl.image, str_of(name));
}

Weir__MirrorRecord kit_mirror(const char *name)
{
	static char address[] = "source:9092", *addresses[] = { address };
	static uint8_t options[] = "\x0a\x0b\x0a\x01p\x12\x06secret"; /* p=secret */
	Weir__MirrorRecord m = WEIR__MIRROR_RECORD__INIT;

	m.name = KIT_TEXT(name);
	m.bootstrap = addresses;
	m.n_bootstrap = 1;
	m.source_cluster_id = KIT_TEXT("source");
	m.topics = KIT_TEXT(".*");
	m.has_source_options = true;
	m.source_options = (ProtobufCBinaryData){ sizeof(options) - 1, options };
	return m;
}

int32_t kit_alter_mirror(struct ctlworld *w, Weir__AlterMirror__Action action,
			 Weir__MirrorRecord mirror)
{
	Weir__AlterMirror m = WEIR__ALTER_MIRROR__INIT;

	m.action = action;
	m.mirror = &mirror;
	return kit_decide(w, (struct ctl_cmd){ .kind = CTL_ALTER_MIRROR, .alter_mirror = &m });
}

int32_t kit_create_mirror(struct ctlworld *w, const char *name)
{
	return kit_alter_mirror(w, WEIR__ALTER_MIRROR__ACTION__CREATE, kit_mirror(name));
}

int32_t kit_alter_topic(struct ctlworld *w, const char *mirror,
			Weir__AlterMirrorTopics__Action action, const char *topic,
			Weir__MirrorPartitionOrder *order)
{
	Weir__MirrorTopicOrder t = WEIR__MIRROR_TOPIC_ORDER__INIT, *list = &t;
	Weir__AlterMirrorTopics m = WEIR__ALTER_MIRROR_TOPICS__INIT;

	t.name = KIT_TEXT(topic);
	t.partitions = &order;
	t.n_partitions = order != NULL;
	m.mirror = KIT_TEXT(mirror);
	m.action = action;
	m.topics = &list;
	m.n_topics = topic != NULL;
	m.timeout_ms = 1000;
	return kit_decide(
		w, (struct ctl_cmd){ .kind = CTL_ALTER_MIRROR_TOPICS, .alter_mirror_topics = &m });
}

void kit_prepare(struct ctlworld *w, struct kit_change *c, Weir__MirrorTopicChange__Kind kind,
		 const char *topic)
{
	const struct image_topic *t = kit_topic(w, topic);

	*c = (struct kit_change){ .m = WEIR__MIRROR_TOPIC_CHANGE__INIT,
				  .create = WEIR__CREATE_TOPIC__INIT };
	c->m.kind = kind;
	c->m.create = &c->create;
	c->create.name = KIT_TEXT(topic);
	c->create.partitions = 2;
	if (t == NULL)
		return;
	c->id = t->id;
	c->m.topic_id = uuid_bytes(&c->id);
	c->m.generation = t->mirror != NULL ? t->mirror->generation : 0;
	c->m.partitions = c->list;
	c->m.n_partitions = (size_t)i32_min(t->n_partitions, KIT_PARTITIONS_MAX);
	for (size_t i = 0; i < c->m.n_partitions; i++) {
		weir__mirror_partition_end__init(c->list[i] = &c->ends[i]);
		c->ends[i].partition = (int32_t)i;
		c->ends[i].leader_epoch = image_partition(t, (int32_t)i)->leader_epoch;
		c->ends[i].has_end = true;
		c->ends[i].end = 50;
	}
}

int32_t kit_sync_from(struct ctlworld *w, int32_t broker, const char *mirror, struct kit_change *c)
{
	Weir__MirrorTopicChange *list = &c->m;
	Weir__SyncMirror m = WEIR__SYNC_MIRROR__INIT;

	m.broker = broker;
	m.broker_epoch = ctlworld_epoch(w, broker);
	m.mirror = KIT_TEXT(mirror);
	m.changes = &list;
	m.n_changes = 1;
	return kit_decide(w, (struct ctl_cmd){ .kind = CTL_SYNC_MIRROR, .sync_mirror = &m });
}

int32_t kit_sync(struct ctlworld *w, const char *mirror, struct kit_change *c)
{
	return kit_sync_from(w, mirror_find_manager(w->ctl.image, str_of(mirror)), mirror, c);
}

int32_t kit_create_copy(struct ctlworld *w, const char *mirror, const char *topic)
{
	struct kit_change c;

	kit_prepare(w, &c, KIT_KIND(CREATE), topic);
	return kit_sync(w, mirror, &c);
}

int32_t kit_set_state(struct ctlworld *w, const char *mirror, const char *topic,
		      Weir__MirrorTopicState state)
{
	struct kit_change c;

	kit_prepare(w, &c, KIT_KIND(SET_STATE), topic);
	c.m.has_state = true;
	c.m.state = state;
	return kit_sync(w, mirror, &c);
}

int32_t kit_create_topic(struct ctlworld *w, const char *topic)
{
	Weir__CreateTopic t = WEIR__CREATE_TOPIC__INIT, *list = &t;
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;

	t.name = KIT_TEXT(topic);
	t.partitions = 2;
	m.topics = &list;
	m.n_topics = 1;
	return kit_decide(w, (struct ctl_cmd){ .kind = CTL_CREATE_TOPICS, .create_topics = &m });
}

int32_t kit_delete_topic(struct ctlworld *w, const char *topic)
{
	Weir__DeleteTopic t = WEIR__DELETE_TOPIC__INIT, *list = &t;
	Weir__DeleteTopics m = WEIR__DELETE_TOPICS__INIT;

	t.name = KIT_TEXT(topic);
	m.topics = &list;
	m.n_topics = 1;
	return kit_decide(w, (struct ctl_cmd){ .kind = CTL_DELETE_TOPICS, .delete_topics = &m });
}
