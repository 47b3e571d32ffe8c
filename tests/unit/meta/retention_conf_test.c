#include "common/meta/config/retention_conf.h"

#include "common/base/prng.h"
#include "common/meta/health/health.h"
#include "common/meta/config/topic_conf.h"
#include "tests/lib/test.h"

static struct retention_conf file_with(enum retention_option k, int64_t value)
{
	struct retention_conf c = { { RETENTION_DELETES, 1000, -1, 1000, 0, 1, 1, 1 }, true };

	c.v[k] = value;
	return c;
}

static void register_broker(struct image *im, int32_t id, struct retention_conf file)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__BrokerRecord r = WEIR__BROKER_RECORD__INIT;
	Weir__RetentionDefaults retention;
	uint8_t incarnation[16] = { 1 };

	r.id = id;
	r.incarnation = (ProtobufCBinaryData){ 16, incarnation };
	r.retention = retention_conf_write(&file, &retention);
	m.body_case = WEIR__METADATA_RECORD__BODY_BROKER;
	m.broker = &r;
	EXPECT_OK(image_apply(im, &m));
}

static void set_config(struct image *im, const char *broker, const char *name, const char *value)
{
	Weir__MetadataRecord m = WEIR__METADATA_RECORD__INIT;
	Weir__ConfigRecord r = WEIR__CONFIG_RECORD__INIT;

	r.resource_type = IMAGE_BROKER;
	r.resource = (char *)(uintptr_t)broker;
	r.name = (char *)(uintptr_t)name;
	r.value = (char *)(uintptr_t)value;
	m.body_case = WEIR__METADATA_RECORD__BODY_CONFIG;
	m.config = &r;
	EXPECT_OK(image_apply(im, &m));
}

static void apply_record(void *im, const Weir__MetadataRecord *m)
{
	EXPECT_OK(image_apply(im, m));
}

static bool keeps_as_much(enum retention_option k, int64_t value, int64_t other)
{
	if (k == RETENTION_POLICY)
		return (value & ~other) == 0;
	return value < 0 || (other >= 0 && value >= other);
}

TEST(all_brokers_apply_one_value_that_keeps_what_any_file_keeps)
{
	struct prng p;

	prng_seed(&p, 1);
	for (int round = 0; round < 2000; round++) {
		enum retention_option k = (enum retention_option)prng_below(&p, RETENTION_OPTIONS);
		struct image *im = image_new(), *copy = image_new();
		struct retention_conf files[4], of_cluster;
		bool is_of_a_file = k == RETENTION_POLICY;

		for (int32_t i = 0; i < 4; i++) {
			int64_t value = 1 + (int64_t)prng_below(&p, 3);
			bool has_no_limit = k == RETENTION_MS || k == RETENTION_BYTES;

			files[i] = file_with(k, has_no_limit && prng_chance(&p, 1, 8) ? -1 : value);
			register_broker(im, i, files[i]);
		}
		image_dump(im, apply_record, copy);
		of_cluster = retention_conf_effective(&files[0], copy, -1);
		for (int32_t i = 0; i < 4; i++) {
			EXPECT_EQ(retention_conf_effective(&files[i], im, i).v[k], of_cluster.v[k]);
			EXPECT(keeps_as_much(k, of_cluster.v[k], files[i].v[k]));
			is_of_a_file |= of_cluster.v[k] == files[i].v[k];
		}
		EXPECT(is_of_a_file);
		image_put(im);
		image_put(copy);
	}
}

TEST(the_cluster_replaces_files_and_one_broker_can_only_keep_more)
{
	struct image *im = image_new();
	struct topic_conf fixed, c;

	topic_conf_defaults(&fixed);
	fixed.retention_ms = 1000;
	register_broker(im, 1, file_with(RETENTION_MS, 1000));
	register_broker(im, 2, file_with(RETENTION_MS, 9000));
	set_config(im, "", "log.retention.ms", "500");
	set_config(im, "1", "log.retention.ms", "7");
	topic_conf_of(&fixed, im, 1, NULL, &c);
	EXPECT_EQ(c.retention_ms, 500);
	set_config(im, "2", "log.retention.ms", "-1");
	set_config(im, "2", "log.cleanup.policy", "compact");
	topic_conf_of(&fixed, im, 1, NULL, &c);
	EXPECT_EQ(c.retention_ms, -1);
	EXPECT(!c.is_deleted && !c.is_compacted);
	image_put(im);
}

TEST(registrations_of_an_older_release_leave_the_own_file_in_effect)
{
	struct retention_conf own = file_with(RETENTION_MS, 5000);
	struct image *im = image_new();
	struct arena mem;

	arena_init(&mem, 1 << 20);
	register_broker(im, 1, (struct retention_conf){ 0 });
	register_broker(im, 2, (struct retention_conf){ 0 });
	EXPECT_EQ(retention_conf_effective(&own, im, 1).v[RETENTION_MS], 5000);
	EXPECT(health_of_defaults(&mem, im).detail == NULL);
	register_broker(im, 2, file_with(RETENTION_MS, 1000));
	EXPECT_EQ(retention_conf_effective(&own, im, 1).v[RETENTION_MS], 5000);
	EXPECT_EQ(health_of_defaults(&mem, im).grade, GRADE_OK);
	arena_fini(&mem);
	image_put(im);
}
