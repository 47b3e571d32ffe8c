/* Requests made at random from their descriptors: any field may be absent, negative, empty, known
 * or strange.  Whatever they ask, the core answers, the invariants hold and the log replays. */
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

#include "common/base/prng.h"

#define SEEDS 40
#define COMMANDS 400
#define DEPTH 4

static const char *const texts[] = {
	"t",
	"u",
	"a.b",
	"a_b",
	"",
	".",
	"1",
	"2",
	"cluster",
	"x\x80y",
	"compact",
	"delete,compact",
	"true",
	"retention.ms",
	"cleanup.policy",
	"min.insync.replicas",
	"unclean.leader.election.enable",
	"user",
	"client-id",
	"producer_byte_rate",
	"-1",
	"999999999999999999999",
};
static const int32_t numbers[] = { 0, 1, 2, 3, 4, -1, -2, 7, 17, 100, INT32_MAX, INT32_MIN };

static void fill(struct prng *, const struct image *, ProtobufCMessage *, struct arena *,
		 int depth);

static int32_t number(struct prng *p)
{
	size_t n = prng_chance(p, 1, 4) ? ARRAY_LEN(numbers) : 5;

	return numbers[prng_below(p, n)];
}

static char *text(struct prng *p)
{
	return (char *)(uintptr_t)texts[prng_below(p, ARRAY_LEN(texts))];
}

/* Often a topic's id, a broker's incarnation or its directory. */
static ProtobufCBinaryData bytes(struct prng *p, const struct image *im, struct arena *a)
{
	uint8_t *at = arena_must(a, 20);
	ProtobufCBinaryData b = { prng_chance(p, 1, 10) ? prng_below(p, 20) : 16, at };

	at[0] = (uint8_t)(1 + prng_below(p, 2));
	at[1] = (uint8_t)(1 + prng_below(p, 4));
	at[2] = (uint8_t)(at[0] == 1);
	if (im->n_topics > 0 && prng_chance(p, 2, 3))
		memcpy(at, image_topic_at(im, (int32_t)prng_below(p, (uint64_t)im->n_topics))->id.b,
		       16);
	return b;
}

static ProtobufCMessage *sub(struct prng *p, const struct image *im,
			     const ProtobufCMessageDescriptor *d, struct arena *a, int depth)
{
	ProtobufCMessage *m = arena_must(a, d->sizeof_message);

	protobuf_c_message_init(d, m);
	fill(p, im, m, a, depth + 1);
	return m;
}

static size_t element_size(const ProtobufCFieldDescriptor *f)
{
	switch ((int)f->type) {
	case PROTOBUF_C_TYPE_FIXED64:
	case PROTOBUF_C_TYPE_INT64: return sizeof(int64_t);
	case PROTOBUF_C_TYPE_DOUBLE: return sizeof(double);
	case PROTOBUF_C_TYPE_STRING:
	case PROTOBUF_C_TYPE_MESSAGE: return sizeof(void *);
	case PROTOBUF_C_TYPE_BYTES: return sizeof(ProtobufCBinaryData);
	case PROTOBUF_C_TYPE_BOOL: return sizeof(protobuf_c_boolean);
	default: return sizeof(int32_t);
	}
}

static void put(struct prng *p, const struct image *im, const ProtobufCFieldDescriptor *f, void *to,
		struct arena *a, int depth)
{
	switch ((int)f->type) {
	case PROTOBUF_C_TYPE_FIXED32:
	case PROTOBUF_C_TYPE_INT32: *(int32_t *)to = number(p); break;
	case PROTOBUF_C_TYPE_FIXED64:
	case PROTOBUF_C_TYPE_INT64:
		*(int64_t *)to =
			prng_chance(p, 1, 2) && im->n_brokers > 0
				? im->brokers[prng_below(p, (uint64_t)im->n_brokers)]->epoch
				: number(p);
		break;
	case PROTOBUF_C_TYPE_DOUBLE: *(double *)to = number(p); break;
	case PROTOBUF_C_TYPE_BOOL: *(protobuf_c_boolean *)to = prng_chance(p, 1, 3); break;
	case PROTOBUF_C_TYPE_ENUM: *(int32_t *)to = (int32_t)prng_below(p, 4); break;
	case PROTOBUF_C_TYPE_STRING: *(char **)to = text(p); break;
	case PROTOBUF_C_TYPE_BYTES: *(ProtobufCBinaryData *)to = bytes(p, im, a); break;
	case PROTOBUF_C_TYPE_MESSAGE:
		*(ProtobufCMessage **)to = sub(p, im, f->descriptor, a, depth);
		break;
	default: FAIL("%s has a type that this test does not know", f->name);
	}
}

static void put_repeated(struct prng *p, const struct image *im, const ProtobufCFieldDescriptor *f,
			 char *m, struct arena *a, int depth)
{
	size_t n = prng_below(p, prng_chance(p, 1, 20) ? 20 : 4), size = element_size(f);
	char *v = arena_must(a, n * size + 1);

	for (size_t i = 0; i < n; i++)
		put(p, im, f, v + i * size, a, depth);
	*(size_t *)(void *)(m + f->quantifier_offset) = n;
	*(void **)(void *)(m + f->offset) = v;
}

static void fill(struct prng *p, const struct image *im, ProtobufCMessage *m, struct arena *a,
		 int depth)
{
	const ProtobufCMessageDescriptor *d = m->descriptor;
	char *at = (char *)m;

	for (unsigned i = 0; i < d->n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &d->fields[i];

		if (f->label == PROTOBUF_C_LABEL_REPEATED) {
			if (depth < DEPTH)
				put_repeated(p, im, f, at, a, depth);
			continue;
		}
		if (f->label == PROTOBUF_C_LABEL_OPTIONAL) {
			if (prng_chance(p, 1, 3))
				continue;
			if (f->quantifier_offset != 0)
				*(protobuf_c_boolean *)(at + f->quantifier_offset) = true;
		}
		put(p, im, f, at + f->offset, a, depth);
	}
}

#define MAKE(type, descriptor)                                                                     \
	((const type *)(const void *)sub(p, w->ctl.image, &(descriptor), a, 0))

/* One that is likely to succeed, so that there is something to be hostile to. */
static void create(struct ctlworld *w, struct prng *p)
{
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;
	Weir__CreateTopic t = WEIR__CREATE_TOPIC__INIT, *v[] = { &t };
	struct ctl_cmd c = { .kind = CTL_CREATE_TOPICS, .create_topics = &m };

	t.name = text(p);
	t.partitions = 3;
	t.replication_factor = 2;
	m.topics = v;
	m.n_topics = 1;
	(void)ctlworld_do(w, &c);
}

/* Who may do what, and how much. */
static void hostile_access(struct ctlworld *w, struct prng *p, struct arena *a, struct ctl_cmd *c)
{
	if (c->kind == CTL_ALTER_USERS)
		c->alter_users = MAKE(Weir__AlterUsers, weir__alter_users__descriptor);
	else if (c->kind == CTL_ALTER_ACLS)
		c->alter_acls = MAKE(Weir__AlterAcls, weir__alter_acls__descriptor);
	else if (c->kind == CTL_ALTER_HOSTS)
		c->hosts.m = MAKE(Weir__AlterHosts, weir__alter_hosts__descriptor);
	else if (c->kind == CTL_ALTER_DELEGATION)
		c->alter_delegation =
			MAKE(Weir__AlterDelegation, weir__alter_delegation__descriptor);
	else
		c->alter_quotas = MAKE(Weir__AlterQuotas, weir__alter_quotas__descriptor);
}

static void hostile_report(struct ctlworld *w, struct prng *p, struct arena *a, struct ctl_cmd *c)
{
	if (c->kind == CTL_REPORT_LOST)
		c->report_lost = MAKE(Weir__ReportLost, weir__report_lost__descriptor);
	else if (c->kind == CTL_PRODUCER_IDS)
		c->producer_ids =
			MAKE(Weir__AllocateProducerIds, weir__allocate_producer_ids__descriptor);
	else if (c->kind == CTL_ALTER_TIER)
		c->tier.m = MAKE(Weir__AlterTier, weir__alter_tier__descriptor);
	else if (c->kind == CTL_PURGE_TIER)
		c->purge_tier = MAKE(Weir__PurgeTier, weir__purge_tier__descriptor);
	else if (c->kind == CTL_ASSIGN_DIRS)
		c->assign_dirs = MAKE(Weir__AssignDirs, weir__assign_dirs__descriptor);
	else
		c->report_divergence =
			MAKE(Weir__ReportDivergence, weir__report_divergence__descriptor);
}

static void hostile_fence(struct ctlworld *w, struct prng *p, enum ctl_kind kind)
{
	int32_t id = number(p);

	ctlworld_broker(w, prng_chance(p, 2, 3) ? CTL_UNFENCE : kind, id, "why");
}

/* Mostly for a mirror that exists, and past the fencing. */
static void hostile_mirror(struct ctlworld *w, struct prng *p, struct arena *a, struct ctl_cmd *c)
{
	Weir__AlterMirrorTopics *alter;
	Weir__SyncMirror *sync;

	(void)kit_create_mirror(w, "t");
	(void)kit_create_copy(w, "t", text(p));
	if (c->kind == CTL_ALTER_MIRROR) {
		c->alter_mirror = MAKE(Weir__AlterMirror, weir__alter_mirror__descriptor);
	} else if (c->kind == CTL_ALTER_MIRROR_TOPICS) {
		c->alter_mirror_topics = alter =
			(void *)sub(p, w->ctl.image, &weir__alter_mirror_topics__descriptor, a, 0);
		alter->mirror = prng_chance(p, 4, 5) ? KIT_TEXT("t") : alter->mirror;
		alter->action = (Weir__AlterMirrorTopics__Action)prng_below(p, 9);
	} else {
		c->sync_mirror = sync =
			(void *)sub(p, w->ctl.image, &weir__sync_mirror__descriptor, a, 0);
		sync->mirror = KIT_TEXT("t");
		sync->broker = mirror_find_manager(w->ctl.image, STR("t"));
		sync->broker_epoch = ctlworld_epoch(w, sync->broker);
		for (size_t i = 0; i < sync->n_changes; i++) {
			Weir__MirrorTopicChange *m = sync->changes[i];
			const struct image_topic *t = find_topic_by_id(w->ctl.image, &m->topic_id);

			m->kind = (Weir__MirrorTopicChange__Kind)prng_below(p, 8);
			m->generation = t != NULL && t->mirror != NULL ? t->mirror->generation : 0;
		}
	}
}

/* Orders come only from the controller itself. */
static void hostile_balancer(struct ctlworld *w, struct prng *p, struct arena *a, struct ctl_cmd *c)
{
	c->kind = CTL_ALTER_BALANCER;
	c->alter_balancer = MAKE(Weir__AlterBalancer, weir__alter_balancer__descriptor);
}

static void hostile_register(struct ctlworld *w, struct prng *p, struct arena *a, struct ctl_cmd *c)
{
	c->reg.m = MAKE(Weir__RegisterBroker, weir__register_broker__descriptor);
}

static void hostile_configs(struct ctlworld *w, struct prng *p, struct arena *a, struct ctl_cmd *c)
{
	c->alter_configs = MAKE(Weir__AlterConfigs, weir__alter_configs__descriptor);
}

static void draw_demotion(struct prng *p, struct ctl_cmd *c)
{
	c->demote.broker = (int32_t)prng_below(p, 5);
	c->demote.demoted_dirs = (uint32_t)prng_below(p, 4);
	c->demote.hung_dirs = (uint32_t)prng_below(p, 4);
	c->demote.reason = NULL;
}

static void draw_full_dirs(struct prng *p, struct ctl_cmd *c)
{
	c->full.broker = (int32_t)prng_below(p, 5);
	c->full.dirs = (uint32_t)prng_below(p, 4);
	c->full.reason = NULL;
}

static void hostile(struct ctlworld *w, struct prng *p, struct arena *a)
{
	struct ctl_cmd c = { .kind = (enum ctl_kind)prng_below(p, CTL_ELECT_LEADERLESS + 1) };

	switch (c.kind) {
	case CTL_REGISTER: hostile_register(w, p, a, &c); break;
	case CTL_UNREGISTER:
		if (prng_chance(p, 9, 10))
			return;
		c.unregister = MAKE(Weir__UnregisterBroker, weir__unregister_broker__descriptor);
		break;
	case CTL_HOLD:
		if (prng_chance(p, 2, 3))
			return;
		c.hold = MAKE(Weir__HoldBroker, weir__hold_broker__descriptor);
		break;
	case CTL_DRAIN: c.drain = MAKE(Weir__DrainBroker, weir__drain_broker__descriptor); break;
	case CTL_FENCE:
	case CTL_UNFENCE:
	case CTL_BEGIN_SHUTDOWN: hostile_fence(w, p, c.kind); return;
	case CTL_ALTER_PARTITION:
		c.alter_partition = MAKE(Weir__AlterPartition, weir__alter_partition__descriptor);
		break;
	case CTL_CREATE_TOPICS:
		create(w, p);
		c.create_topics = MAKE(Weir__CreateTopics, weir__create_topics__descriptor);
		break;
	case CTL_DELETE_TOPICS:
		if (prng_chance(p, 2, 3))
			return;
		c.delete_topics = MAKE(Weir__DeleteTopics, weir__delete_topics__descriptor);
		break;
	case CTL_CREATE_PARTITIONS:
		c.create_partitions =
			MAKE(Weir__CreatePartitions, weir__create_partitions__descriptor);
		break;
	case CTL_ALTER_CONFIGS: hostile_configs(w, p, a, &c); break;
	case CTL_ELECT_LEADERS:
		c.elect_leaders = MAKE(Weir__ElectLeaders, weir__elect_leaders__descriptor);
		break;
	case CTL_PRODUCER_IDS:
	case CTL_ASSIGN_DIRS:
	case CTL_ALTER_TIER:
	case CTL_PURGE_TIER:
	case CTL_REPORT_LOST:
	case CTL_REPORT_DIVERGENCE: hostile_report(w, p, a, &c); break;
	case CTL_REASSIGN:
		c.reassign = MAKE(Weir__ReassignPartitions, weir__reassign_partitions__descriptor);
		break;
	case CTL_UPDATE_FEATURES:
		c.update_features = MAKE(Weir__UpdateFeatures, weir__update_features__descriptor);
		break;
	case CTL_ALTER_USERS:
	case CTL_ALTER_ACLS:
	case CTL_ALTER_DELEGATION:
	case CTL_ALTER_HOSTS:
	case CTL_ALTER_QUOTAS: hostile_access(w, p, a, &c); break;
	case CTL_ALTER_MIRROR:
	case CTL_ALTER_MIRROR_TOPICS:
	case CTL_SYNC_MIRROR: hostile_mirror(w, p, a, &c); break;
	case CTL_ALTER_BALANCER:
	case CTL_BALANCE: hostile_balancer(w, p, a, &c); break;
	case CTL_DEMOTE_DIRS: draw_demotion(p, &c); break;
	case CTL_MARK_FULL_DIRS: draw_full_dirs(p, &c); break;
	case CTL_RELIEVE_DEMOTED:
	case CTL_ACTIVATE:
	case CTL_REBALANCE:
	case CTL_ELECT_LEADERLESS:
	case CTL_BYPASS:
	case CTL_SET_VOTERS: break;
	}
	(void)ctlworld_do(w, &c);
}

TEST(no_request_breaks_the_core)
{
	int64_t records = 0;
	int topics = 0;

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct ctlworld w;
		struct arena a;
		struct prng p;

		ctlworld_init(&w);
		arena_init(&a, 64 << 20);
		prng_seed(&p, seed);
		w.seed = seed << 32;
		for (int32_t id = 1; id <= 3; id++) {
			ctlworld_register(&w, id, NULL, true, false);
			ctlworld_broker(&w, CTL_UNFENCE, id, "caught up");
		}
		for (int i = 0; i < COMMANDS; i++) {
			hostile(&w, &p, &a);
			topics += w.ctl.image->n_topics > 0;
			arena_reset(&a);
		}
		if (!ctlworld_replays(&w))
			FAIL("seed %d: the log gives another state", (int)seed);
		records += w.n_log;
		arena_fini(&a);
		ctlworld_fini(&w);
	}
	EXPECT(records > SEEDS * COMMANDS / 10);
	EXPECT(topics > SEEDS * COMMANDS / 4);
}
