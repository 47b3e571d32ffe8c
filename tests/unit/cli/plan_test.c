/* plan_test.c - plans move what must move and nothing else, onto the least loaded, rack by rack. */
#include "controller/cli/model/placement/plan.h"
#include "common/base/text.h"
#include "controller/cli/model/placement/plan_by_load.h"
#include "tests/lib/test.h"

struct fixture {
	struct cli cli;
	struct image *image;
};

static void broker(struct fixture *f, int32_t number, const char *rack, bool fenced)
{
	Weir__MetadataRecord r = WEIR__METADATA_RECORD__INIT;
	Weir__BrokerRecord b = WEIR__BROKER_RECORD__INIT;
	uint8_t id[16] = { (uint8_t)number };

	b.id = number;
	b.incarnation = (ProtobufCBinaryData){ sizeof(id), id };
	b.epoch = number;
	b.rack = (char *)(uintptr_t)rack;
	b.has_fenced = true;
	b.fenced = fenced;
	r.body_case = WEIR__METADATA_RECORD__BODY_BROKER;
	r.broker = &b;
	EXPECT_OK(image_apply(f->image, &r));
}

/* "123 231": the replicas of partitions 0 and 1, all in sync. */
static void topic(struct fixture *f, const char *name, uint8_t byte, const char *replicas)
{
	Weir__MetadataRecord r = WEIR__METADATA_RECORD__INIT;
	Weir__TopicRecord t = WEIR__TOPIC_RECORD__INIT;
	uint8_t id[16] = { byte };
	int32_t number = 0;

	t.name = (char *)(uintptr_t)name;
	t.id = (ProtobufCBinaryData){ sizeof(id), id };
	r.body_case = WEIR__METADATA_RECORD__BODY_TOPIC;
	r.topic = &t;
	EXPECT_OK(image_apply(f->image, &r));
	while (*replicas) {
		Weir__PartitionRecord p = WEIR__PARTITION_RECORD__INIT;
		size_t n = strcspn(replicas, " ");
		int32_t ids[IMAGE_REPLICAS_MAX];

		for (size_t i = 0; i < n; i++)
			ids[i] = replicas[i] - '0';
		p.topic_id = t.id;
		p.partition = number++;
		p.replicas = p.isr = ids;
		p.n_replicas = p.n_isr = n;
		p.leader = ids[0];
		r.body_case = WEIR__METADATA_RECORD__BODY_PARTITION;
		r.partition = &p;
		EXPECT_OK(image_apply(f->image, &r));
		replicas += n + (replicas[n] == ' ');
	}
}

static void set_up(struct fixture *f, const char *const *racks, int32_t n)
{
	*f = (struct fixture){ .image = image_new() };
	arena_init(&f->cli.mem, 1 << 24);
	for (int32_t i = 0; i < n; i++)
		broker(f, i + 1, racks[i], false);
}

/* Partition 0 of "t" is on its way: 42 becomes 12. */
static void begin_move(struct fixture *f)
{
	Weir__MetadataRecord r = WEIR__METADATA_RECORD__INIT;
	Weir__PartitionChangeRecord c = WEIR__PARTITION_CHANGE_RECORD__INIT;
	Weir__BrokerIds replicas = WEIR__BROKER_IDS__INIT, adding = replicas, removing = replicas;
	int32_t all[] = { 1, 2, 4 };
	uint8_t id[16] = { 1 };

	replicas.id = all;
	replicas.n_id = 3;
	adding.id = &all[0];
	removing.id = &all[2];
	adding.n_id = removing.n_id = 1;
	c.topic_id = (ProtobufCBinaryData){ sizeof(id), id };
	c.replicas = &replicas;
	c.adding = &adding;
	c.removing = &removing;
	r.body_case = WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE;
	r.partition_change = &c;
	EXPECT_OK(image_apply(f->image, &r));
}

static void tear_down(struct fixture *f)
{
	image_put(f->image);
	arena_fini(&f->cli.mem);
}

/* "t-0:124 t-1:241" */
static const char *text_of(struct fixture *f, struct plan *plan)
{
	struct text t;

	plan_sort(plan);
	text_init(&t, arena_must(&f->cli.mem, 4096), 4096);
	for (int i = 0; i < plan->n; i++) {
		text_printf(&t, "%s%.*s-%d:", i ? " " : "", (int)plan->v[i].topic.n,
			    plan->v[i].topic.at, plan->v[i].partition);
		for (int32_t k = 0; k < plan->v[i].replicas.n; k++)
			text_printf(&t, "%d", plan->v[i].replicas.v[k]);
	}
	return t.at;
}

static const char *const no_racks[] = { NULL, NULL, NULL, NULL };

TEST(a_drain_moves_only_what_the_broker_holds)
{
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 4);
	topic(&f, "t", 1, "123 231 124");
	EXPECT(plan_drain(&f.cli, f.image, 3, &plan));
	EXPECT_Z(text_of(&f, &plan), "t-0:124 t-1:241");
	tear_down(&f);
}

TEST(a_drain_with_nowhere_to_go_is_refused)
{
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 3);
	topic(&f, "t", 1, "123");
	EXPECT(!plan_drain(&f.cli, f.image, 3, &plan));
	broker(&f, 4, NULL, true); /* fenced: no place either */
	EXPECT(!plan_drain(&f.cli, f.image, 3, &plan));
	tear_down(&f);
}

TEST(a_fresh_rack_comes_before_an_even_load)
{
	static const char *const racks[] = { "a", "a", "b" };
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, racks, 3);
	topic(&f, "busy", 1, "3 3 3");
	topic(&f, "t", 2, "1");
	EXPECT(plan_factor(&f.cli, f.image, image_topic_named(f.image, STR("t")), 2, &plan));
	EXPECT_Z(text_of(&f, &plan), "t-0:13");
	tear_down(&f);
}

TEST(fewer_replicas_keep_the_first)
{
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 4);
	topic(&f, "t", 1, "123 34");
	EXPECT(plan_factor(&f.cli, f.image, image_topic_named(f.image, STR("t")), 2, &plan));
	EXPECT_Z(text_of(&f, &plan), "t-0:12");
	tear_down(&f);
}

TEST(onto_brokers_what_lies_there_stays)
{
	static const char *const names[] = { "t" };
	struct image_ids onto = { .v = { 2, 3, 4 }, .n = 3 }, few = { .v = { 2 }, .n = 1 };
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 4);
	topic(&f, "t", 1, "12 23 14");
	topic(&f, "other", 2, "11");
	EXPECT(plan_onto(&f.cli, f.image, names, 1, &onto, &plan));
	EXPECT_EQ(plan.n, 2);
	EXPECT(image_ids_has(&plan.v[0].replicas, 2) && image_ids_has(&plan.v[1].replicas, 4));
	for (int i = 0; i < plan.n; i++)
		EXPECT_EQ(image_ids_without(&plan.v[i].replicas, &onto).n, 0);
	EXPECT(!plan_onto(&f.cli, f.image, names, 1, &few, &plan));
	tear_down(&f);
}

/* Counts before are 6 0 0: afterwards 2 2 2, and each leads two. */
TEST(rebalancing_evens_replicas_and_leaders)
{
	int32_t replicas[4] = { 0 }, leads[4] = { 0 };
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 3);
	topic(&f, "t", 1, "1 1 1 1 1 1");
	plan_rebalance(&f.cli, f.image, &plan);
	EXPECT_EQ(plan.n, 4);
	replicas[1] = leads[1] = 6 - plan.n;
	for (int i = 0; i < plan.n; i++) {
		replicas[plan.v[i].replicas.v[0]]++;
		leads[plan.v[i].replicas.v[0]]++;
	}
	for (int b = 1; b <= 3; b++)
		EXPECT_EQ(replicas[b] * 10 + leads[b], 22);
	tear_down(&f);
}

TEST(what_is_even_stays)
{
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 3);
	topic(&f, "t", 1, "123 231 312");
	plan_rebalance(&f.cli, f.image, &plan);
	EXPECT_EQ(plan.n, 0);
	tear_down(&f);
}

/* Whatever is asked for while replicas move, the copies that a move takes away are none that the
 * topic is meant to have. */
TEST(plans_made_during_a_move_keep_the_factor)
{
	static const char *const names[] = { "t" };
	struct image_ids onto = { .v = { 2, 3 }, .n = 2 };
	struct plan plan = { 0 }, *p = &plan;
	const struct image_topic *t;
	struct fixture f;

	set_up(&f, no_racks, 4);
	topic(&f, "t", 1, "42 23 31");
	begin_move(&f);
	t = image_topic_named(f.image, STR("t"));
	EXPECT(plan_drain(&f.cli, f.image, 4, p));
	EXPECT_Z(text_of(&f, p), "t-0:12"); /* it is asked for again */
	EXPECT(plan_drain(&f.cli, f.image, 1, (*p = (struct plan){ 0 }, p)));
	EXPECT(plan_onto(&f.cli, f.image, names, 1, &onto, p));
	EXPECT(plan_factor(&f.cli, f.image, t, 2, p));
	plan_rebalance(&f.cli, f.image, p);
	plan_fill(&f.cli, f.image, 4, p);
	plan_demote(&f.cli, f.image, 1, p);
	EXPECT(p->n >= 5);
	for (int i = 0; i < p->n; i++)
		EXPECT_EQ(p->v[i].replicas.n, 2);
	tear_down(&f);
}

TEST(fewer_replicas_stay_in_as_many_racks)
{
	static const char *const racks[] = { "a", "b", "b" };
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, racks, 3);
	topic(&f, "t", 1, "231");
	EXPECT(plan_factor(&f.cli, f.image, image_topic_named(f.image, STR("t")), 2, &plan));
	EXPECT_Z(text_of(&f, &plan), "t-0:21");
	tear_down(&f);
}

TEST(a_demoted_broker_is_nowhere_first)
{
	struct plan plan = { 0 };
	struct fixture f;

	set_up(&f, no_racks, 3);
	topic(&f, "t", 1, "123 231 132");
	plan_demote(&f.cli, f.image, 1, &plan);
	EXPECT_Z(text_of(&f, &plan), "t-0:321 t-2:312");
	tear_down(&f);
}

/* ---- the balancer's plan as reassignments ---------------------------------------------------- */

#define KIND(name) WEIR__BALANCER_MOVE__KIND__##name

struct load_fixture { /* broker 4 has the disks /a and /b: 100 bytes each, 50 of them used */
	struct fixture f;
	Weir__BalancerPlan moves;
	Weir__BalancerMove *v[8];
	Weir__BalancedBroker broker, *brokers[1];
	Weir__BrokerLoad before;
	Weir__DiskLoad a, b, *disks[2];
	int64_t used[2];
};

static void set_up_load(struct load_fixture *l)
{
	static char a[] = "/a", b[] = "/b";

	*l = (struct load_fixture){ .a = { .path = a, .capacity_bytes = 100 },
				    .b = { .path = b, .capacity_bytes = 100 },
				    .disks = { &l->a, &l->b },
				    .used = { 50, 50 },
				    .before = { .n_disk_bytes = 2, .disk_bytes = l->used },
				    .brokers = { &l->broker } };
	l->broker = (Weir__BalancedBroker){
		.id = 4, .n_disks = 2, .disks = l->disks, .before = &l->before
	};
	l->moves = (Weir__BalancerPlan){ .moves = l->v, .n_brokers = 1, .brokers = l->brokers };
	set_up(&l->f, no_racks, 4);
	topic(&l->f, "t", 1, "42 12 14");
}

static void add_move(struct load_fixture *l, Weir__BalancerMove move)
{
	static char name[] = "t";
	Weir__BalancerMove *m = arena_must(&l->f.cli.mem, sizeof(*m));

	*m = move;
	m->topic = name;
	l->v[l->moves.n_moves++] = m;
}

#define MOVE(l, kind_name, number, source, target, ...)                                            \
	add_move(l, (Weir__BalancerMove){ .kind = KIND(kind_name),                                 \
					  .partition = (number),                                   \
					  .from = (source),                                        \
					  .to = (target),                                          \
					  __VA_ARGS__ })

TEST(the_moves_of_a_partition_become_one_reassignment)
{
	struct plan plan = { 0 };
	struct load_fixture l;

	set_up_load(&l);
	MOVE(&l, REPLICA, 1, 2, 4, .to_disk = l.b.path, .bytes = 50);
	MOVE(&l, DISK, 2, 4, 4, .to_disk = l.a.path, .bytes = 50);
	MOVE(&l, REPLICA, 1, 1, 3, .bytes = 50);
	MOVE(&l, LEADER, 1, 3, 4, .bytes = 0);
	EXPECT(plan_by_load(&l.f.cli, l.f.image, &l.moves, &plan) == CLI_OK);
	EXPECT_Z(text_of(&l.f, &plan), "t-1:43 t-2:14");
	EXPECT(str_eq(plan.v[0].dirs[0], STR("/b")) && str_null(plan.v[0].dirs[1]));
	EXPECT(str_null(plan.v[1].dirs[0]) && str_eq(plan.v[1].dirs[1], STR("/a")));
	tear_down(&l.f);
}

TEST(copies_that_fit_only_in_order_are_refused)
{
	struct plan plan = { 0 };
	struct load_fixture l;

	set_up_load(&l);
	MOVE(&l, REPLICA, 0, 4, 3, .from_disk = l.a.path, .bytes = 50);
	MOVE(&l, REPLICA, 1, 2, 4, .to_disk = l.a.path, .bytes = 51);
	EXPECT(plan_by_load(&l.f.cli, l.f.image, &l.moves, &plan) == CLI_UNSAFE);
	tear_down(&l.f);
}

TEST(an_outdated_plan_is_refused)
{
	static const int32_t moves[][3] = { { 0, 2, 3 },   /* the partition is moving */
					    { 1, 3, 4 },   /* the source has no replica */
					    { 1, 1, 2 },   /* the target has one */
					    { 9, 1, 3 } }; /* there is no such partition */

	for (size_t i = 0; i < ARRAY_LEN(moves); i++) {
		struct plan plan = { 0 };
		struct load_fixture l;

		set_up_load(&l);
		begin_move(&l.f);
		MOVE(&l, REPLICA, moves[i][0], moves[i][1], moves[i][2], .bytes = 0);
		EXPECT(plan_by_load(&l.f.cli, l.f.image, &l.moves, &plan) == CLI_UNSAFE);
		tear_down(&l.f);
	}
}
