/* loads.c - the brokers' part of balancing: load reports, the choice of disks, and paced copies.
 * Most scenes act in the balancer's place, on the controller. */
#include "broker/shard/balance/copy_pacing.h"
#include "broker/shard/balance/load_reporter.h"
#include "broker/shard/trash/trash.h"
#include "common/base/uuid_pb.h"
#include "controller/server/balancer/load_store.h"
#include "controller/server/node.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"
#include "tests/sim/world/disk.h"

#define REPORT_MS 12000 /* the default interval, and a little */
#define BUSY_S 8        /* for which use_up_limit holds back copies */

static struct node *find_controller(const struct stage *s)
{
	return cluster_active(s->cluster)->controller->node;
}

static bool has_report(const struct stage *s, int broker)
{
	int64_t age_ms = load_store_get_age_ms(find_controller(s), broker + 1);

	return age_ms >= 0 && age_ms < REPORT_MS;
}

static void run_on(struct stage *s, int who, happen *action, const void *arg)
{
	actor_do(&stage_machine(s, who)->actor[0], action, s, (void *)(uintptr_t)arg);
	pass_ms(s, 200);
}

static void request_reports(void *stage, void *unused)
{
	(void)unused;
	load_store_request_reports(find_controller(stage));
}

struct disk_request {
	int broker, dir;
};
static void request_disk(void *stage, void *request)
{
	const struct stage *s = stage;
	const struct disk_request *r = request;

	load_store_request_disk(find_controller(s), r->broker + 1, s->topic->id, 0,
				(int16_t)r->dir);
}

static void choose_disk(struct stage *s, int broker, int dir)
{
	run_on(s, CONTROLLER, request_disk, &(struct disk_request){ broker, dir });
}

static void append_config(void *stage, void *name_and_value)
{
	Weir__MetadataRecord record = WEIR__METADATA_RECORD__INIT, *list = &record;
	Weir__ConfigRecord m = WEIR__CONFIG_RECORD__INIT;
	char resource[] = "";
	const char *const *words = name_and_value;

	m.resource_type = IMAGE_BROKER;
	m.resource = resource;
	m.name = (char *)(uintptr_t)words[0];
	m.value = (char *)(uintptr_t)words[1];
	record.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	record.config = &m;
	node_append(find_controller(stage), &list, 1, true, (struct who){ 0 });
}

static void set_cluster_config(struct stage *s, const char *name, const char *value)
{
	run_on(s, CONTROLLER, append_config, (const char *[]){ name, value });
}

/* W replaces Z. */
static void begin_marked_move(void *stage, void *unused)
{
	const struct stage *s = stage;
	Weir__MetadataRecord record = WEIR__METADATA_RECORD__INIT, *list = &record;
	Weir__PartitionChangeRecord m = WEIR__PARTITION_CHANGE_RECORD__INIT;
	Weir__BrokerIds replicas = WEIR__BROKER_IDS__INIT, adding = replicas, removing = replicas;
	int32_t ids[] = { X + 1, Y + 1, W + 1, Z + 1 };

	(void)unused;
	replicas.id = ids;
	replicas.n_id = ARRAY_LEN(ids);
	adding.id = &ids[2];
	removing.id = &ids[3];
	adding.n_id = removing.n_id = 1;
	m.topic_id = uuid_bytes(&s->topic->id);
	m.replicas = &replicas;
	m.adding = &adding;
	m.removing = &removing;
	m.has_move_goal = true;
	m.move_goal = WEIR__BALANCE_GOAL__GOAL_BYTES;
	record.body_case = WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE;
	record.partition_change = &m;
	node_append(find_controller(s), &list, 1, true, (struct who){ 0 });
}

/* As large copies of other partitions would. */
static void charge_limit(void *unused, void *broker)
{
	struct broker *b = broker;

	(void)unused;
	for (enum copy_direction d = 0; d < COPY_DIRECTIONS; d++)
		copy_pacing_charge(&(struct partition){ .shard = b->shards[0] }, d, 0, 1,
				   BUSY_S * copy_pacing_get_limit(b->copy_pacing));
}

static void use_up_limit(struct stage *s, int broker)
{
	run_on(s, broker, charge_limit, &s->cluster->broker[broker]->broker->broker);
}

static void open_with_reports(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 4, .min_isr = 2, .log_dirs = 2, .roll_ms = 1 });
	acked(s, "M1", ALL);
	pass_ms(s, 5);
	acked(s, "M2", ALL);
	pass_ms(s, REPORT_MS);
}

static void loads_reach_a_new_controller(struct stage *s)
{
	struct replica_load load;

	open_with_reports(s);
	kill_node(s, CONTROLLER);
	start_node(s, CONTROLLER);
	(void)wait_active(s, -1);
	pass_ms(s, 4000);
	for (int broker = X; broker <= Z; broker++)
		expect(s,
		       load_store_find_replica(find_controller(s), broker + 1, s->topic->id, 0,
					       &load) &&
			       load.disk == dir_of(s, broker) &&
			       load.bytes ==
				       plog_bytes(cluster_replica(s->cluster, broker, s->topic, 0)
							  ->log),
		       "each replica's disk and size to be reported");
	expect(s, has_report(s, W), "a report of the empty broker");
}

static void loads_are_reported_only_on_request_in_mode_off(struct stage *s)
{
	open_with_reports(s);
	set_cluster_config(s, "balancer.mode", "off");
	pass_ms(s, REPORT_MS + 1000);
	expect(s, !has_report(s, X), "no report");
	run_on(s, CONTROLLER, request_reports, NULL);
	pass_ms(s, 1000);
	expect(s, has_report(s, X), "a report");
}

static void a_new_replica_is_created_on_the_chosen_disk(struct stage *s)
{
	open_with_reports(s);
	slow_moves(s, "1");
	choose_disk(s, W, 1);
	reassign(s, "YZW");
	wait_replicas(s, "YZW");
	expect(s, dir_of(s, W) == 1, "the replica in the chosen directory");
}

static void a_paced_disk_move_waits_and_can_be_cancelled(struct stage *s)
{
	int from;

	open_with_reports(s);
	from = dir_of(s, X);
	use_up_limit(s, X);
	choose_disk(s, X, 1 - from);
	choose_disk(s, X, from);
	pass_ms(s, 2000 * BUSY_S);
	expect(s, dir_of(s, X) == from, "the move to be cancelled");
	use_up_limit(s, X);
	choose_disk(s, X, 1 - from);
	pass_ms(s, 2000);
	expect(s, dir_of(s, X) == from, "the move to wait");
	wait_moved(s, X, 1 - from);
	expect_everywhere(s, "M1 M2");
}

static void the_balancer_leaves_an_operators_disk_move_alone(struct stage *s)
{
	int from;

	open_with_reports(s);
	from = dir_of(s, X);
	slow_moves(s, "1");
	begin_dir_move(s, X, 1 - from);
	choose_disk(s, X, from);
	slow_moves(s, NULL);
	wait_moved(s, X, 1 - from);
}

/* A destination learns of the limit with its first piece, which is the first segment. */
static void pace_replica(struct stage *s, int busy_broker)
{
	open_with_reports(s);
	use_up_limit(s, busy_broker);
	run_on(s, CONTROLLER, begin_marked_move, NULL);
	acked(s, "M3", ALL);
	pass_ms(s, 2000);
	expect_isr(s, "XYZ");
	wait_replicas(s, "XYW");
	expect_everywhere(s, "M1 M2 M3");
}

static void the_source_paces_the_balancers_copy(struct stage *s)
{
	pace_replica(s, X);
}

static void the_destination_paces_the_balancers_copy(struct stage *s)
{
	pace_replica(s, W);
}

static void an_operators_move_is_not_paced(struct stage *s)
{
	open_with_reports(s);
	use_up_limit(s, X);
	use_up_limit(s, W);
	reassign(s, "XYW");
	pass_ms(s, 3000);
	expect_isr(s, "XYW");
}

static void stop_reports(void *unused, void *reporter)
{
	(void)unused;
	load_reporter_stop(reporter);
}

/* All this happens within the new controller's settling time. */
static void a_repair_needs_no_report_of_other_brokers(struct stage *s)
{
	open_stage(s, &(struct staging){ .brokers = 5, .min_isr = 2 });
	acked(s, "M1", ALL);
	set_cluster_config(s, "balancer.mode", "auto");
	run_on(s, W, stop_reports, s->cluster->broker[W]->broker->broker.load_reporter);
	kill_node(s, CONTROLLER);
	start_node(s, CONTROLLER);
	(void)wait_active(s, -1);
	set_cluster_config(s, "balancer.broker.lost.ms", "1000");
	kill_node(s, Z);
	wait_replicas(s, "XYV");
	expect_log(s, V, "M1");
}

static int64_t wait_for_capacity(struct stage *s, int broker)
{
	struct balance_model model;
	struct arena arena;
	int64_t bytes;

	pass_ms(s, 3000);
	arena_init(&arena, SIZE_MAX);
	load_store_build_model(find_controller(s), &arena, &model);
	bytes = model.brokers[broker].disks[0].capacity_bytes;
	arena_fini(&arena);
	return bytes;
}

static void the_trash_counts_as_free_space(struct stage *s)
{
	const struct broker *b;

	open_stage(s, &(struct staging){ .min_isr = 2, .roll_ms = 1 });
	b = &s->cluster->broker[X]->broker->broker;
	disk_set_size(stage_machine(s, X)->disk, INT64_C(64) << 30);
	set_cluster_config(s, "balancer.interval.ms", "500");
	acked(s, "M1", ALL);
	pass_ms(s, 5);
	acked(s, "M2", ALL);
	delete_below(s, 1);
	pass_ms(s, 3000);
	expect(s, trash_get_reclaimable_bytes(b->trash, 0) == 0, "an unmeasured trim not to count");
	pass_ms(s, 30000);
	expect(s, trash_get_reclaimable_bytes(b->trash, 0) > 0, "a measured trim to count");
	purge_trash(s, X);
	expect(s, trash_get_reclaimable_bytes(b->trash, 0) == 0, "purged entries not to count");
	int64_t before = wait_for_capacity(s, X);

	delete_topic(s);
	expect(s, wait_for_capacity(s, X) >= before, "a deleted topic to take no capacity");
}

const struct scene load_scenes[] = {
	{ "a_repair_needs_no_report_of_other_brokers", a_repair_needs_no_report_of_other_brokers },
	{ "the_trash_counts_as_free_space", the_trash_counts_as_free_space },
	{ "loads_reach_a_new_controller", loads_reach_a_new_controller },
	{ "loads_are_reported_only_on_request_in_mode_off",
	  loads_are_reported_only_on_request_in_mode_off },
	{ "a_new_replica_is_created_on_the_chosen_disk",
	  a_new_replica_is_created_on_the_chosen_disk },
	{ "a_paced_disk_move_waits_and_can_be_cancelled",
	  a_paced_disk_move_waits_and_can_be_cancelled },
	{ "the_balancer_leaves_an_operators_disk_move_alone",
	  the_balancer_leaves_an_operators_disk_move_alone },
	{ "the_source_paces_the_balancers_copy", the_source_paces_the_balancers_copy },
	{ "the_destination_paces_the_balancers_copy", the_destination_paces_the_balancers_copy },
	{ "an_operators_move_is_not_paced", an_operators_move_is_not_paced },
	{ NULL, NULL },
};
