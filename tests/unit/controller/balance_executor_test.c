/* The balancer's policy and executor, with the real planner and the controller's core. */
#include "common/base/uuid_pb.h"
#include "common/meta/event.h"
#include "controller/core/balance/executor.h"
#include "controller/core/balance/what_if.h"
#include "tests/lib/test.h"
#include "tests/story/ctlworld.h"

#include <stdio.h>

#define MINUTE_MS ((int64_t)60000)
#define GB ((int64_t)1 << 30)
#define PARTITIONS_MAX 12
#define WALL_MS ((int64_t)1700000000000)

/* One topic, t, whose partitions all have 10 GB. */
struct stage {
	struct ctlworld world;
	struct balance_roster roster;
	struct balance_executor executor;
	struct balance_facts facts;
	struct balance_agenda agenda;
	struct balance_orders orders;
	struct arena arena;
	int32_t n_disks, small_broker;
	int64_t leader_rate, report_age_ms;
	uint32_t silent;          /* brokers that never report: bit `id` */
	struct replica_load load; /* of every replica */
};

static bool find_replica(void *stage, int32_t broker, struct uuid topic_id, int32_t partition,
			 struct replica_load *out)
{
	const struct stage *s = stage;

	(void)topic_id, (void)partition;
	*out = s->load;
	return broker >= 0 && !(s->silent >> broker & 1);
}

static const struct image_partition *get_partition(struct stage *s, int32_t number)
{
	return ctlworld_partition(&s->world, STR("t"), number);
}

static struct balance_verdict judge_cluster(struct stage *s)
{
	s->facts.image = s->world.ctl.image;
	(void)balance_roster_update(&s->roster, s->facts.image, s->facts.now_ms);
	for (int32_t i = 0; i < s->roster.n; i++)
		s->roster.v[i].report_age_ms =
			s->silent >> s->roster.v[i].id & 1 ? -1 : s->report_age_ms;
	return balance_judge_cluster(&s->facts);
}

static void change_broker(struct stage *s, enum ctl_kind kind, int32_t broker)
{
	ctlworld_broker(&s->world, kind, broker, "test");
	(void)judge_cluster(s);
}

static Weir__BrokerIds parse_ids(const char *digits, int32_t *v)
{
	Weir__BrokerIds ids = WEIR__BROKER_IDS__INIT;

	for (ids.id = v; digits[ids.n_id] != 0; ids.n_id++)
		v[ids.n_id] = digits[ids.n_id] - '0';
	return ids;
}

static void open_stage(struct stage *s, int32_t n_brokers, int32_t n_partitions,
		       const char *replicas)
{
	int32_t v[IMAGE_REPLICAS_MAX];
	Weir__BrokerIds ids = parse_ids(replicas, v), *assignments[PARTITIONS_MAX];
	Weir__CreateTopic topic = WEIR__CREATE_TOPIC__INIT;
	Weir__CreateTopics m = WEIR__CREATE_TOPICS__INIT;

	*s = (struct stage){ .n_disks = 1, .load = { .future_disk = -1 } };
	ctlworld_init(&s->world);
	arena_init(&s->arena, SIZE_MAX);
	for (int32_t id = 1; id <= n_brokers; id++) {
		ctlworld_register(&s->world, id, NULL, true, false);
		ctlworld_broker(&s->world, CTL_UNFENCE, id, "caught up");
	}
	for (int32_t i = 0; i < n_partitions; i++)
		assignments[i] = &ids;
	topic.name = (char[]){ "t" };
	topic.assignments = assignments;
	topic.n_assignments = (size_t)n_partitions;
	m.topics = (Weir__CreateTopic *[]){ &topic };
	m.n_topics = 1;
	ctlworld_do(&s->world, &(struct ctl_cmd){ .kind = CTL_CREATE_TOPICS, .create_topics = &m });
	balance_roster_init(&s->roster, s->world.ctl.image, 0);
	s->executor = (struct balance_executor){ .find_replica = find_replica, .arg = s };
	s->facts = (struct balance_facts){ .roster = &s->roster,
					   .conf = balancer_conf_of(s->world.ctl.image),
					   .now_ms = 2 * MINUTE_MS,
					   .wall_ms = WALL_MS };
}

static void close_stage(struct stage *s)
{
	EXPECT(ctlworld_replays(&s->world));
	balance_executor_fini(&s->executor);
	balance_roster_fini(&s->roster);
	arena_fini(&s->arena);
	ctlworld_fini(&s->world);
}

static void build_model(struct stage *s)
{
	struct load_table *no_reports = load_table_new(1);
	struct balance_model *m = &s->agenda.model;

	load_table_build_model(no_reports, s->world.ctl.image, &s->arena, m);
	load_table_free(no_reports);
	for (struct balance_broker *b = m->brokers; b < m->brokers + m->n_brokers; b++) {
		b->disks = arena_must(&s->arena, 2 * sizeof(*b->disks));
		b->disks[0] = (struct balance_disk){ STR("/a"), 1000 * GB, false };
		b->disks[1] = (struct balance_disk){ STR("/b"), 1000 * GB, false };
		b->n_disks = s->n_disks;
		if (b->id == s->small_broker)
			b->disks[0].capacity_bytes = 15 * GB;
	}
	for (struct balance_partition *p = m->partitions; p < m->partitions + m->n_partitions;
	     p++) {
		p->bytes = p->forecast_bytes = 10 * GB;
		p->leader_rate = s->leader_rate;
		for (int32_t i = 0; i < p->n_replicas; i++)
			p->replicas[i].disk = 0;
	}
	m->is_partial = !judge_cluster(s).is_fresh;
	s->roster.n_operator_moves = balance_shape_model(&s->facts, m);
}

/* Lets time pass, then does what the shell does in auto mode.  No ISR may shrink by it. */
static void run_round(struct stage *s, int64_t ms)
{
	struct image *before = image_clone(s->world.ctl.image);
	struct balance_verdict v;
	bool is_outdated;

	s->facts.now_ms += ms;
	v = judge_cluster(s);
	s->orders = (struct balance_orders){ .arena = &s->arena };
	is_outdated = balance_supervise_tasks(&s->executor, &s->facts, &v, &s->orders);
	build_model(s);
	balance_plan_agenda(&s->agenda, s->executor.tasks, s->executor.n_tasks, &s->arena);
	balance_accept_agenda(&s->executor, &s->facts, &s->agenda);
	if (!is_outdated)
		(void)balance_begin_moves(&s->executor, &s->facts, judge_cluster(s).scope,
					  &s->agenda, &s->orders);
	ctlworld_do(&s->world, &(struct ctl_cmd){ .kind = CTL_BALANCE, .orders = &s->orders });
	for (int32_t i = 0; i < image_topic_at(before, 0)->n_partitions; i++)
		EXPECT(get_partition(s, i)->isr.n >=
		       image_partition(image_topic_at(before, 0), i)->isr.n);
	image_put(before);
}

static void run_rounds(struct stage *s, int n)
{
	for (int i = 0; i < n; i++)
		run_round(s, 1000);
}

static void join_isr(struct stage *s, int32_t partition, int32_t broker)
{
	const struct image_partition *p = get_partition(s, partition);
	Weir__IsrMember members[IMAGE_REPLICAS_MAX], *isr[IMAGE_REPLICAS_MAX];
	Weir__AlterPartitionItem item = WEIR__ALTER_PARTITION_ITEM__INIT;
	Weir__AlterPartition m = WEIR__ALTER_PARTITION__INIT;
	struct uuid id = image_topic_at(s->world.ctl.image, 0)->id;

	for (int32_t i = 0; i <= p->isr.n; i++) {
		weir__isr_member__init(isr[i] = &members[i]);
		members[i].id = i < p->isr.n ? p->isr.v[i] : broker;
	}
	item.topic_id = uuid_bytes(&id);
	item.partition = partition;
	item.leader_epoch = p->leader_epoch;
	item.partition_epoch = p->partition_epoch;
	item.isr = isr;
	item.n_isr = (size_t)p->isr.n + 1;
	m.broker = p->leader;
	m.broker_epoch = ctlworld_epoch(&s->world, p->leader);
	m.items = (Weir__AlterPartitionItem *[]){ &item };
	m.n_items = 1;
	ctlworld_do(&s->world,
		    &(struct ctl_cmd){ .kind = CTL_ALTER_PARTITION, .alter_partition = &m });
}

static void finish_copies(struct stage *s)
{
	for (int32_t i = 0; i < s->executor.n_tasks; i++)
		if (!s->executor.tasks[i].is_copied)
			join_isr(s, s->executor.tasks[i].partition, s->executor.tasks[i].to);
}

static void reassign(struct stage *s, int32_t partition, const char *replicas)
{
	int32_t v[IMAGE_REPLICAS_MAX];
	Weir__BrokerIds ids = parse_ids(replicas, v);
	Weir__ReassignPartition one = WEIR__REASSIGN_PARTITION__INIT;
	Weir__ReassignPartitions m = WEIR__REASSIGN_PARTITIONS__INIT;

	one.topic = (char[]){ "t" };
	one.partition = partition;
	one.replicas = &ids;
	m.partitions = (Weir__ReassignPartition *[]){ &one };
	m.n_partitions = 1;
	ctlworld_do(&s->world,
		    &(struct ctl_cmd){ .kind = CTL_REASSIGN, .reassign = &m, .wall_ms = WALL_MS });
}

static void unregister_broker(struct stage *s, int32_t broker)
{
	Weir__UnregisterBroker m = WEIR__UNREGISTER_BROKER__INIT;

	m.id = broker;
	ctlworld_do(&s->world, &(struct ctl_cmd){ .kind = CTL_UNREGISTER, .unregister = &m });
	(void)judge_cluster(s);
}

static bool has_replicas(struct stage *s, int32_t partition, const char *digits)
{
	const struct image_ids *have = &get_partition(s, partition)->replicas;
	int32_t v[IMAGE_REPLICAS_MAX];

	return parse_ids(digits, v).n_id == (size_t)have->n &&
	       memcmp(v, have->v, (size_t)have->n * sizeof(*v)) == 0;
}

static bool waits_with(struct stage *s, enum balance_scope scope, const char *words)
{
	struct balance_verdict v = judge_cluster(s);

	return v.scope == scope && strstr(v.why, words) != NULL;
}

TEST(only_repairs_begin_after_a_takeover_without_reports_or_during_a_restart)
{
	struct stage s;

	open_stage(&s, 4, 8, "123");
	s.facts.now_ms = MINUTE_MS;
	EXPECT(waits_with(&s, BALANCE_SCOPE_REPAIRS, "this controller became active"));
	s.facts.now_ms += MINUTE_MS;
	s.report_age_ms = -1;
	EXPECT(waits_with(&s, BALANCE_SCOPE_REPAIRS, "broker 1 has not reported"));
	s.report_age_ms = MINUTE_MS;
	EXPECT(waits_with(&s, BALANCE_SCOPE_REPAIRS, "is 60 s old"));
	s.report_age_ms = 0;
	EXPECT(waits_with(&s, BALANCE_SCOPE_ALL, ""));
	change_broker(&s, CTL_BEGIN_SHUTDOWN, 2);
	change_broker(&s, CTL_FENCE, 2);
	run_round(&s, 5 * MINUTE_MS);
	ctlworld_register(&s.world, 2, NULL, true, false);
	EXPECT(waits_with(&s, BALANCE_SCOPE_REPAIRS, "broker 2 was shut down"));
	change_broker(&s, CTL_UNFENCE, 2);
	run_rounds(&s, 5);
	EXPECT(waits_with(&s, BALANCE_SCOPE_REPAIRS, "broker 2 came into service"));
	EXPECT_EQ(s.executor.n_tasks, 0);
	close_stage(&s);
}

TEST(a_new_broker_gets_its_share_a_few_moves_at_a_time)
{
	struct stage s;

	open_stage(&s, 4, 12, "123");
	run_rounds(&s, 2);
	EXPECT_EQ(s.executor.n_tasks, 0);
	for (int i = 0; i < 3; i++) {
		run_rounds(&s, 2);
		EXPECT_EQ(s.executor.n_tasks, 3);
		finish_copies(&s);
	}
	run_rounds(&s, 1);
	EXPECT_EQ(s.executor.progress.done_moves, 9);
	EXPECT_EQ(s.executor.n_tasks + s.agenda.plan.n_moves, 0);
	close_stage(&s);
}

TEST(a_lost_broker_is_replaced_but_not_one_that_an_operator_fenced)
{
	Weir__HoldBroker hold = WEIR__HOLD_BROKER__INIT;
	struct ctl_cmd cmd = { .kind = CTL_HOLD, .hold = &hold };
	struct stage s;

	open_stage(&s, 5, 2, "123");
	hold.id = 3;
	hold.held = true;
	ctlworld_do(&s.world, &cmd);
	run_round(&s, 0);
	run_round(&s, 60 * MINUTE_MS);
	EXPECT(waits_with(&s, BALANCE_SCOPE_URGENT, "broker 3 is fenced by an operator"));
	hold.held = false;
	ctlworld_do(&s.world, &cmd);
	run_round(&s, 0);
	s.facts.wall_ms += 1000 * MINUTE_MS;
	run_round(&s, 14 * MINUTE_MS);
	EXPECT_EQ(s.executor.n_tasks, 0);
	run_round(&s, MINUTE_MS);
	EXPECT_EQ(s.executor.n_tasks, 2);
	EXPECT(strstr(s.orders.v[0].reason, "broker 3 has been away for 15m"));
	finish_copies(&s);
	EXPECT(get_partition(&s, 0)->isr.n == 3 && !image_is_moving(get_partition(&s, 0)));
	close_stage(&s);
}

TEST(three_brokers_have_nowhere_to_rebuild)
{
	struct stage s;

	open_stage(&s, 3, 2, "123");
	change_broker(&s, CTL_FENCE, 3);
	run_round(&s, 15 * MINUTE_MS);
	EXPECT(waits_with(&s, BALANCE_SCOPE_ALL, ""));
	EXPECT_EQ(s.orders.n, 0);
	EXPECT(s.agenda.plan.n_obstacles > 0 &&
	       s.agenda.plan.obstacles[0].goal == BALANCE_REPLICATION);
	close_stage(&s);
}

TEST(two_lost_brokers_of_five_are_replaced_only_when_they_are_unregistered)
{
	struct stage s;

	open_stage(&s, 5, 1, "123");
	change_broker(&s, CTL_FENCE, 2);
	change_broker(&s, CTL_FENCE, 3);
	run_round(&s, 60 * MINUTE_MS);
	EXPECT(waits_with(&s, BALANCE_SCOPE_NOTHING, "2 of 5 brokers are away"));
	EXPECT_EQ(s.orders.n, 0);
	unregister_broker(&s, 2);
	unregister_broker(&s, 3);
	run_round(&s, 2 * MINUTE_MS);
	run_rounds(&s, 1);
	EXPECT_EQ(s.executor.n_tasks, 2);
	finish_copies(&s);
	EXPECT(has_replicas(&s, 0, "145") || has_replicas(&s, 0, "154"));
	close_stage(&s);
}

TEST(a_repair_is_cancelled_when_the_replica_is_back_in_sync_also_after_a_failover)
{
	struct stage s;

	open_stage(&s, 4, 1, "312");
	change_broker(&s, CTL_FENCE, 3);
	run_round(&s, 15 * MINUTE_MS);
	balance_executor_fini(&s.executor);
	s.executor = (struct balance_executor){ .find_replica = find_replica, .arg = &s };
	balance_adopt_tasks(&s.executor, &s.facts);
	change_broker(&s, CTL_UNFENCE, 3);
	run_rounds(&s, 1);
	EXPECT(has_replicas(&s, 0, "4123"));
	join_isr(&s, 0, 3);
	run_rounds(&s, 1);
	EXPECT(has_replicas(&s, 0, "312") && get_partition(&s, 0)->move_goal == 0);
	close_stage(&s);
}

TEST(a_copy_that_is_in_sync_is_never_cancelled)
{
	Weir__AlterBalancer cancel = WEIR__ALTER_BALANCER__INIT;
	struct stage s;

	open_stage(&s, 4, 1, "123");
	unregister_broker(&s, 3);
	run_round(&s, 2 * MINUTE_MS);
	change_broker(&s, CTL_FENCE, 2);
	finish_copies(&s);
	cancel.action = WEIR__ALTER_BALANCER__ACTION__CANCEL;
	ctlworld_do(&s.world,
		    &(struct ctl_cmd){ .kind = CTL_ALTER_BALANCER, .alter_balancer = &cancel });
	run_round(&s, 11 * MINUTE_MS);
	EXPECT(has_replicas(&s, 0, "1243") && get_partition(&s, 0)->isr.n == 2);
	close_stage(&s);
}

TEST(a_move_whose_target_stalls_or_dies_goes_to_another_broker)
{
	for (int dies = 0; dies < 2; dies++) {
		struct stage s;
		int32_t target;

		open_stage(&s, 5, 1, "123");
		unregister_broker(&s, 3);
		run_round(&s, 2 * MINUTE_MS);
		target = get_partition(&s, 0)->adding.v[0];
		s.load.bytes = GB;
		run_round(&s, 11 * MINUTE_MS);
		if (dies)
			change_broker(&s, CTL_FENCE, target);
		run_round(&s, MINUTE_MS);
		EXPECT_EQ(s.executor.totals.n_cancelled, 0);
		run_round(&s, dies ? MINUTE_MS : 9 * MINUTE_MS);
		EXPECT(has_replicas(&s, 0, "123"));
		run_rounds(&s, 1);
		EXPECT(has_replicas(&s, 0, target == 4 ? "1253" : "1243"));
		close_stage(&s);
	}
}

static void restart_broker(struct stage *s, int32_t broker)
{
	change_broker(s, CTL_FENCE, broker);
	run_round(s, 1000);
	change_broker(s, CTL_UNFENCE, broker);
}

TEST(a_restarted_broker_holds_up_no_repair_and_is_the_last_choice_for_one)
{
	for (int32_t n_brokers = 4; n_brokers <= 5; n_brokers++) {
		struct stage s;

		open_stage(&s, n_brokers, 3, "123");
		restart_broker(&s, 4);
		unregister_broker(&s, 3);
		run_rounds(&s, 4);
		for (int32_t i = 0; i < 3; i++)
			EXPECT(has_replicas(&s, i, n_brokers == 4 ? "1243" : "1253"));
		close_stage(&s);
	}
}

TEST(a_rolling_restart_holds_up_no_repair)
{
	struct stage s;

	open_stage(&s, 5, 1, "123");
	change_broker(&s, CTL_BEGIN_SHUTDOWN, 2);
	change_broker(&s, CTL_FENCE, 2);
	unregister_broker(&s, 3);
	run_round(&s, 5 * MINUTE_MS);
	EXPECT(waits_with(&s, BALANCE_SCOPE_REPAIRS, "broker 2 was shut down"));
	EXPECT(has_replicas(&s, 0, "1243"));
	close_stage(&s);
}

TEST(a_repair_needs_only_the_reports_of_its_target_and_of_one_source)
{
	struct stage s;

	open_stage(&s, 5, 1, "123");
	unregister_broker(&s, 3);
	s.silent = 1 << 1 | 1 << 2;
	run_rounds(&s, 1);
	EXPECT_EQ(s.executor.n_tasks, 0);
	s.silent = 1 << 4 | 1 << 5;
	run_rounds(&s, 1);
	EXPECT(s.executor.n_tasks == 0 &&
	       strstr(s.agenda.plan.obstacles[0].why.at, "is not rebuilt yet"));
	s.silent = 1 << 1 | 1 << 4;
	run_rounds(&s, 1);
	EXPECT(has_replicas(&s, 0, "1253"));
	close_stage(&s);
}

TEST(a_partial_plan_evens_out_nothing_and_ends_no_apply)
{
	Weir__AlterBalancer apply = WEIR__ALTER_BALANCER__INIT;
	struct stage s;

	open_stage(&s, 3, 6, "1");
	apply.action = WEIR__ALTER_BALANCER__ACTION__APPLY;
	ctlworld_do(&s.world,
		    &(struct ctl_cmd){ .kind = CTL_ALTER_BALANCER, .alter_balancer = &apply });
	s.silent = 1 << 3;
	run_rounds(&s, 3);
	EXPECT(s.agenda.plan.n_moves == 0 && s.world.ctl.image->is_balancer_applying);
	close_stage(&s);
}

TEST(a_broker_that_is_avoided_after_a_stall_is_still_a_source)
{
	struct stage s;

	open_stage(&s, 3, 1, "12");
	balance_roster_find(&s.roster, 1)->avoided_until_ms = INT64_MAX;
	unregister_broker(&s, 2);
	run_rounds(&s, 1);
	EXPECT(has_replicas(&s, 0, "132"));
	close_stage(&s);
}

TEST(a_repair_leaves_a_target_that_keeps_crashing_or_is_silent)
{
	for (int crashes = 0; crashes < 2; crashes++) {
		struct stage s;

		open_stage(&s, 5, 1, "123");
		unregister_broker(&s, 3);
		run_rounds(&s, 1);
		EXPECT(has_replicas(&s, 0, "1243"));
		s.silent = crashes ? 0 : 1 << 4;
		for (int minute = 0; minute < 11; minute++) {
			if (crashes)
				restart_broker(&s, 4);
			run_round(&s, MINUTE_MS);
		}
		EXPECT(has_replicas(&s, 0, "1253"));
		close_stage(&s);
	}
}

TEST(a_stalled_copy_is_replaced_although_another_of_its_partition_is_in_sync)
{
	struct stage s;
	struct image_ids targets;
	int32_t copied, stalled;

	open_stage(&s, 6, 1, "123");
	s.facts.conf.moves_max = 2;
	unregister_broker(&s, 2);
	unregister_broker(&s, 3);
	run_rounds(&s, 4);
	EXPECT_EQ(get_partition(&s, 0)->adding.n, 2);
	copied = get_partition(&s, 0)->adding.v[0];
	stalled = get_partition(&s, 0)->adding.v[1];
	join_isr(&s, 0, copied);
	/* As after the stall of another partition's copy, which says nothing of this one. */
	balance_roster_find(&s.roster, stalled)->avoided_until_ms = s.facts.now_ms + 5 * MINUTE_MS;
	for (int minute = 0; minute < 13; minute++) {
		targets = image_targets(get_partition(&s, 0));
		EXPECT(minute > 9 || image_ids_has(&targets, stalled));
		run_round(&s, MINUTE_MS);
	}
	finish_copies(&s);
	targets = get_partition(&s, 0)->replicas;
	EXPECT(targets.n == 3 && image_ids_has(&targets, copied));
	EXPECT(!image_ids_has(&targets, stalled));
	close_stage(&s);
}

static void set_min_isr(struct stage *s, char digit)
{
	Weir__AlterConfigsResource r = WEIR__ALTER_CONFIGS_RESOURCE__INIT;
	Weir__AlterConfig c = WEIR__ALTER_CONFIG__INIT;
	Weir__AlterConfigs m = WEIR__ALTER_CONFIGS__INIT;

	c.name = (char[]){ "min.insync.replicas" };
	c.value = (char[]){ digit, 0 };
	r.type = IMAGE_TOPIC;
	r.name = (char[]){ "t" };
	r.configs = (Weir__AlterConfig *[]){ &c };
	m.resources = (Weir__AlterConfigsResource *[]){ &r };
	m.n_resources = r.n_configs = 1;
	ctlworld_do(&s->world, &(struct ctl_cmd){ .kind = CTL_ALTER_CONFIGS, .alter_configs = &m });
}

TEST(no_copy_for_evenness_stops_the_writes_of_a_partition)
{
	struct stage s;

	open_stage(&s, 2, 4, "1");
	set_min_isr(&s, '2');
	run_rounds(&s, 5);
	EXPECT_EQ(s.executor.n_tasks, 0);
	set_min_isr(&s, '1');
	run_rounds(&s, 5);
	EXPECT(s.executor.n_tasks > 0);
	close_stage(&s);
}

TEST(a_repair_waits_only_for_the_slots_of_other_repairs)
{
	struct stage s;
	int32_t lost, n_repairs = 0;

	open_stage(&s, 4, 12, "123");
	s.facts.conf.moves_max = 1;
	run_rounds(&s, 3);
	EXPECT_EQ(s.executor.n_tasks, 1);
	lost = s.executor.tasks[0].from == 3 ? 2 : 3;
	unregister_broker(&s, lost);
	run_round(&s, 2 * MINUTE_MS);
	run_rounds(&s, 3);
	for (int32_t k = 0; k < s.executor.n_tasks; k++)
		n_repairs += s.executor.tasks[k].from == lost && s.executor.tasks[k].to == 4;
	EXPECT_EQ(n_repairs, 1);
	close_stage(&s);
}

/* Only broker 3 can take partition 0, and it has space for one replica. */
TEST(a_move_that_makes_space_for_a_repair_does_not_wait_for_settling)
{
	struct stage s;

	open_stage(&s, 3, 2, "12");
	reassign(&s, 1, "3");
	join_isr(&s, 1, 3);
	s.facts.wall_ms += s.facts.conf.hold_ms;
	s.small_broker = 3;
	s.load.bytes = 10 * GB;
	unregister_broker(&s, 2);
	run_rounds(&s, 2);
	EXPECT(has_replicas(&s, 0, "12") && has_replicas(&s, 1, "13"));
	finish_copies(&s);
	run_rounds(&s, 1);
	EXPECT(has_replicas(&s, 0, "132"));
	close_stage(&s);
}

TEST(a_replica_on_a_failed_disk_is_rebuilt_on_another_broker)
{
	Weir__LostReplica lost = WEIR__LOST_REPLICA__INIT;
	Weir__ReportLost m = WEIR__REPORT_LOST__INIT;
	struct uuid id;
	struct stage s;

	open_stage(&s, 4, 1, "123");
	id = image_topic_at(s.world.ctl.image, 0)->id;
	lost.topic_id = uuid_bytes(&id);
	lost.is_offline = true;
	m.broker = 2;
	m.broker_epoch = ctlworld_epoch(&s.world, 2);
	m.replicas = (Weir__LostReplica *[]){ &lost };
	m.n_replicas = 1;
	ctlworld_do(&s.world, &(struct ctl_cmd){ .kind = CTL_REPORT_LOST, .report_lost = &m });
	run_rounds(&s, 2);
	EXPECT(s.executor.n_tasks == 1 && strstr(s.executor.tasks[0].reason, "disk of broker 2"));
	finish_copies(&s);
	EXPECT(has_replicas(&s, 0, "143"));
	close_stage(&s);
}

TEST(an_operator_takes_a_move_over_and_the_placement_is_kept)
{
	struct stage s;
	int32_t number;

	open_stage(&s, 2, 4, "1");
	s.facts.conf.moves_max = 1;
	run_rounds(&s, 3);
	number = s.orders.v[0].partition;
	reassign(&s, number, "2");
	EXPECT(get_partition(&s, number)->move_goal == 0);
	run_rounds(&s, 5);
	EXPECT(waits_with(&s, BALANCE_SCOPE_URGENT, "an operator is reassigning 1"));
	EXPECT_EQ(s.executor.n_tasks, 0);
	reassign(&s, number, "1");
	s.facts.wall_ms += s.facts.conf.hold_ms - 1;
	run_rounds(&s, 1);
	EXPECT_EQ(s.agenda.model.partitions[number].mobility, BALANCE_REPAIR_ONLY);
	s.facts.wall_ms++;
	run_rounds(&s, 1);
	EXPECT_EQ(s.agenda.model.partitions[number].mobility, BALANCE_MOVABLE);
	close_stage(&s);
}

TEST(leadership_moves_at_once_and_only_to_a_replica_in_sync)
{
	struct balance_order order = { .kind = BALANCE_ORDER_LEAD, .to = 3, .reason = "test" };
	struct stage s;
	int32_t n_leaders[4] = { 0 };

	open_stage(&s, 3, 6, "123");
	s.leader_rate = GB;
	run_rounds(&s, 3);
	for (int32_t i = 0; i < 6; i++) {
		EXPECT_EQ(get_partition(&s, i)->leader, get_partition(&s, i)->replicas.v[0]);
		n_leaders[get_partition(&s, i)->leader]++;
		order.partition = get_partition(&s, i)->leader == 1 ? i : order.partition;
	}
	EXPECT(n_leaders[1] == 2 && n_leaders[2] == 2);
	change_broker(&s, CTL_FENCE, 3);
	change_broker(&s, CTL_UNFENCE, 3);
	order.topic_id = image_topic_at(s.world.ctl.image, 0)->id;
	s.orders = (struct balance_orders){ .v = &order, .n = 1 };
	ctlworld_do(&s.world, &(struct ctl_cmd){ .kind = CTL_BALANCE, .orders = &s.orders });
	EXPECT(has_replicas(&s, order.partition, "123"));
	close_stage(&s);
}

TEST(a_move_between_disks_is_an_event_and_is_requested_until_it_is_reported)
{
	Weir__LogEntry entry = WEIR__LOG_ENTRY__INIT;
	struct packed last;
	struct event e;
	struct stage s;

	open_stage(&s, 1, 2, "1");
	s.n_disks = 2;
	run_rounds(&s, 3);
	last = s.world.log[s.world.n_log - 1];
	entry.record = weir__metadata_record__unpack(NULL, last.n, last.at);
	EXPECT(event_of(&s.arena, s.facts.image, s.facts.image, &entry, &e) &&
	       strcmp(e.change, "disk of broker 1 /a -> /b") == 0 && strstr(e.cause, "unevenly"));
	weir__metadata_record__free_unpacked(entry.record, NULL);
	run_rounds(&s, 1);
	EXPECT(s.orders.n == 1 && s.orders.v[0].kind == BALANCE_ORDER_KEEP_DISK);
	s.load.disk = 1;
	run_rounds(&s, 1);
	EXPECT_EQ(s.executor.progress.done_moves, 1);
	close_stage(&s);
}

TEST(an_imbalance_that_always_returns_causes_ever_fewer_moves)
{
	struct balance_damper brief = { 0 }, endless = { 0 };
	int n_moves = 0;

	for (int64_t ms = 0; ms < MINUTE_MS * 60 * 24; ms += 10000) {
		damper_note_plan(&brief, ms % 30000 == 0 ? 0 : 5, false, ms, 2 * MINUTE_MS);
		EXPECT(!damper_allows_move(&brief, false, ms));
		damper_note_plan(&endless, 5, false, ms, 2 * MINUTE_MS);
		for (; damper_allows_move(&endless, false, ms) && n_moves < 1000; n_moves++)
			damper_note_move(&endless, 1, ms, 2 * MINUTE_MS);
	}
	EXPECT(n_moves >= 5 * 10 && n_moves <= 5 * 18);
}

TEST(a_series_completes_its_last_swap_and_still_ends)
{
	struct balance_damper d = { .budget = 1 };
	int n_moves = 0;

	for (; damper_allows_move(&d, true, 0) && n_moves < 10; n_moves++) {
		damper_note_swap(&d);
		damper_note_move(&d, 2, 0, MINUTE_MS);
	}
	EXPECT_EQ(n_moves, 2);
}

TEST(assumed_brokers_get_free_ids_and_the_median_capacity)
{
	Weir__AddedBroker any = WEIR__ADDED_BROKER__INIT, named = WEIR__ADDED_BROKER__INIT;
	Weir__DescribeBalancer q = WEIR__DESCRIBE_BALANCER__INIT;
	struct balance_model *m;
	struct stage s;

	open_stage(&s, 3, 1, "123");
	run_rounds(&s, 1);
	m = &s.agenda.model;
	named.has_id = true;
	named.id = 4;
	q.added = (Weir__AddedBroker *[]){ &any, &named };
	q.n_added = 2;
	EXPECT(balance_assume_brokers(m, &q, &s.arena) == NULL);
	EXPECT(m->brokers[4].id == 5 && m->brokers[4].disks[0].capacity_bytes == 1000 * GB);
	EXPECT(strstr(balance_assume_brokers(m, &q, &s.arena), "broker 4 cannot be added"));
	named.id = INT32_MAX;
	EXPECT(strstr(balance_assume_brokers(m, &q, &s.arena), "needs an id"));
	close_stage(&s);
}
