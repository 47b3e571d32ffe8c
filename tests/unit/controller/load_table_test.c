/* load_table_test.c - load reports, good and bad, and the model that is built from them. */
#include "controller/core/balance/load_table.h"

#include "common/base/prng.h"
#include "common/base/uuid_pb.h"
#include "tests/lib/test.h"
#include "tests/unit/controller/mirrorkit.h"

struct rig { /* brokers 1 to 3 have both partitions of one topic */
	struct ctlworld world;
	struct load_table *table;
	struct arena arena;
	struct uuid id;
	int64_t now_ms;
	Weir__LoadReport report;
	Weir__TopicLoad topic, *topics;
	Weir__DiskLoad disk, *disks[2];
	Weir__FutureReplica future, *futures;
	int32_t partition, replica_disk;
	int64_t bytes, growth, write_rate, read_rate;
};

static void open_rig(struct rig *r)
{
	*r = (struct rig){ .table = load_table_new(1), .now_ms = 1000 };
	kit_start(&r->world);
	EXPECT_EQ(kit_create_topic(&r->world, "t"), 0);
	r->id = kit_topic(&r->world, "t")->id;
	arena_init(&r->arena, 1 << 20);
}

static void close_rig(struct rig *r)
{
	load_table_free(r->table);
	arena_fini(&r->arena);
	kit_end(&r->world);
}

/* A whole report with two disks, and partition 0 on the second. */
static void prepare_report(struct rig *r, int32_t broker)
{
	Weir__TopicLoad *t = r->topics = &r->topic;

	weir__load_report__init(&r->report);
	weir__topic_load__init(t);
	weir__disk_load__init(&r->disk);
	weir__future_replica__init(r->futures = &r->future);
	r->disk.path = KIT_TEXT("/data");
	r->disk.capacity_bytes = 5000;
	r->disks[0] = r->disks[1] = &r->disk;
	r->partition = 0;
	r->replica_disk = 1;
	r->bytes = 1000;
	r->growth = 200;
	r->write_rate = 30;
	r->read_rate = broker;
	t->topic_id = uuid_bytes(&r->id);
	t->n_partitions = t->n_disks = t->n_bytes = t->n_growth_bytes = 1;
	t->n_write_rates = t->n_read_rates = 1;
	t->partitions = &r->partition;
	t->disks = &r->replica_disk;
	t->bytes = &r->bytes;
	t->growth_bytes = &r->growth;
	t->write_rates = &r->write_rate;
	t->read_rates = &r->read_rate;
	t->futures = &r->futures;
	r->report.broker = broker;
	r->report.broker_epoch = ctlworld_epoch(&r->world, broker);
	r->report.topics = &r->topics;
	r->report.n_topics = 1;
	r->report.disks = r->disks;
	r->report.n_disks = 2;
	r->report.is_last = true;
	r->report.duration_ms = 40;
}

static enum err send_report(struct rig *r)
{
	return load_table_add_report(r->table, r->world.ctl.image, &r->report, r->now_ms);
}

static const struct broker_load *find_broker(struct rig *r, int32_t broker)
{
	return load_table_find_broker(r->table, r->world.ctl.image, broker);
}

static bool has_replica(struct rig *r, int32_t broker)
{
	struct replica_load load;

	return load_table_find_replica(r->table, r->world.ctl.image, broker, r->id, 0, &load);
}

static struct balance_model build_model(struct rig *r)
{
	struct balance_model m;

	arena_reset(&r->arena);
	load_table_build_model(r->table, r->world.ctl.image, &r->arena, &m);
	return m;
}

TEST(the_model_combines_the_reports_of_the_replicas)
{
	struct rig r;
	struct balance_model m;

	open_rig(&r);
	for (int32_t broker = 1; broker <= 3; broker++) {
		prepare_report(&r, broker);
		EXPECT_OK(send_report(&r));
	}
	m = build_model(&r);
	EXPECT(m.n_brokers == 3 && m.n_partitions == 2 && m.partitions[0].n_replicas == 3);
	EXPECT(m.brokers[2].state == BALANCE_BROKER_UP && m.brokers[2].n_disks == 2);
	EXPECT_EQ(m.brokers[2].disks[1].capacity_bytes, 5000);
	EXPECT_EQ(m.partitions[0].bytes, 1000);
	EXPECT_EQ(m.partitions[0].forecast_bytes, 1200);
	EXPECT_EQ(m.partitions[0].leader_rate, 30 + 1 + 2 + 3);
	EXPECT_EQ(m.partitions[0].replicas[0].disk, 1);
	EXPECT_EQ(m.partitions[0].mobility, BALANCE_MOVABLE);
	EXPECT_EQ(m.partitions[1].replicas[0].disk, BALANCE_DISK_UNKNOWN);
	EXPECT_EQ(find_broker(&r, 1)->measured_ms, 960);

	r.topic.n_futures = 1;
	EXPECT_OK(send_report(&r));
	EXPECT_EQ(build_model(&r).partitions[0].mobility, BALANCE_FIXED);
	close_rig(&r);
}

TEST(a_report_counts_when_all_its_pieces_came)
{
	struct rig r;

	open_rig(&r);
	prepare_report(&r, 1);
	for (int32_t last = 2; last >= 1; last--) {
		r.report.piece = 0;
		r.report.is_last = false;
		EXPECT_OK(send_report(&r));
		EXPECT(!find_broker(&r, 1) && !has_replica(&r, 1));
		r.report.piece = last;
		r.report.is_last = true;
		EXPECT_EQ(send_report(&r), last == 1 ? ERR_OK : ERR_NOT_FOUND);
	}
	EXPECT(find_broker(&r, 1) && has_replica(&r, 1));
	r.report.piece = 0;
	r.report.n_topics = 0;
	EXPECT(send_report(&r) == ERR_OK && has_replica(&r, 1));
	EXPECT(send_report(&r) == ERR_OK && !has_replica(&r, 1));
	close_rig(&r);
}

TEST(sizes_outlast_a_broker_but_its_report_ends_with_its_epoch)
{
	struct rig r;
	struct balance_model m;

	open_rig(&r);
	prepare_report(&r, 1);
	EXPECT_OK(send_report(&r));
	ctlworld_register(&r.world, 1, NULL, true, false);
	EXPECT(!find_broker(&r, 1) && !has_replica(&r, 1));
	EXPECT_EQ(send_report(&r), ERR_NOT_FOUND);
	m = build_model(&r);
	EXPECT_EQ(m.brokers[0].state, BALANCE_BROKER_AWAY);
	EXPECT_EQ(m.partitions[0].bytes, 1000);
	close_rig(&r);
}

TEST(a_deleted_topic_is_forgotten)
{
	struct rig r;

	open_rig(&r);
	prepare_report(&r, 1);
	EXPECT_OK(send_report(&r));
	EXPECT_EQ(kit_delete_topic(&r.world, "t"), 0);
	r.now_ms += 60000;
	EXPECT(send_report(&r) == ERR_OK && !has_replica(&r, 1));
	close_rig(&r);
}

static void damage_report(struct rig *r, struct prng *prng)
{
	static const int64_t values[] = {
		INT64_MIN, -2, -1, 0, 1, 2, 63, 64, INT32_MAX, INT64_MAX
	};
	int64_t *longs[] = { &r->bytes,
			     &r->growth,
			     &r->write_rate,
			     &r->read_rate,
			     &r->future.bytes,
			     &r->disk.capacity_bytes,
			     &r->report.duration_ms,
			     &r->report.copy_rate };
	int32_t *ints[] = { &r->partition,        &r->replica_disk, &r->future.disk,
			    &r->future.partition, &r->report.piece, &r->report.broker };
	size_t *counts[] = { &r->topic.n_disks,   &r->topic.n_bytes,      &r->topic.n_read_rates,
			     &r->topic.n_futures, &r->topic.topic_id.len, &r->report.n_disks };
	int64_t value = values[prng_below(prng, ARRAY_LEN(values))];

	switch (prng_below(prng, 3)) {
	case 0: *longs[prng_below(prng, ARRAY_LEN(longs))] = value; break;
	case 1: *ints[prng_below(prng, ARRAY_LEN(ints))] = (int32_t)value; break;
	default: *counts[prng_below(prng, ARRAY_LEN(counts))] = (size_t)(value & 1);
	}
}

TEST(no_damaged_report_makes_an_unsound_model)
{
	struct rig r;
	struct prng prng;
	int n_refused = 0;

	open_rig(&r);
	prng_seed(&prng, 1);
	for (int i = 0; i < 20000 && !test_failed(); i++) {
		struct balance_model m;
		const struct balance_partition *p;

		prepare_report(&r, 1 + i % 3);
		for (int j = 0; j < 3; j++)
			damage_report(&r, &prng);
		n_refused += send_report(&r) != ERR_OK;
		m = build_model(&r);
		p = &m.partitions[i % 2];
		EXPECT(p->bytes >= 0 && p->forecast_bytes >= p->bytes && p->leader_rate >= 0);
		for (const struct balance_replica *c = p->replicas; c < p->replicas + 3; c++)
			EXPECT(c->disk >= -1 && c->disk < m.brokers[c->broker - 1].n_disks);
	}
	EXPECT(n_refused > 2000 && n_refused < 18000);
	close_rig(&r);
}
