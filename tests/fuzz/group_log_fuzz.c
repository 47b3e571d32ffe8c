/* Records of consumer groups as any log may have them: whatever was read back, the group goes on.
 *
 * Each is a byte for the type, two for the lengths of the member's name and of the value. */
#include "broker/core/group/consumer_record.h"
#include "common/meta/topic_pattern.h"

static const int16_t types[] = { RECORD_CONSUMER_EPOCH,        RECORD_CONSUMER_MEMBER,
				 RECORD_CONSUMER_TARGET_EPOCH, RECORD_CONSUMER_TARGET,
				 RECORD_CONSUMER_CURRENT,      RECORD_CONSUMER_PATTERN };

static void nowhere(void *arg, int16_t type, const struct schema *key_schema, const void *key,
		    const struct schema *value_schema, const void *value)
{
	(void)arg, (void)type, (void)key_schema, (void)key, (void)value_schema, (void)value;
}

static void any_pattern(const uint8_t *at, size_t n)
{
	char why[200];
	struct topic_pattern *p = topic_pattern_new((struct str){ (const char *)at, n }, why, 200);

	if (p)
		(void)topic_pattern_matches(p, STR("orders-eu.v1"));
	topic_pattern_free(p);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct image *im = image_new();
	struct consumer_conf conf = { .session_ms = 1000,
				      .size_max = 100,
				      .assignors = STR("range") };
	struct consumer_now now = { .ms = 1, .image = im, .topics = 1, .conf = &conf };
	struct consumer_group *g = consumer_group_new(STR("g"), 1);

	any_pattern(data, size_min(n, 100));
	for (size_t at = 0; at + 3 <= n;) {
		size_t name = data[at + 1] & 7, value = data[at + 2];
		struct str second = { (const char *)data + at + 3, name };

		if (at + 3 + name + value > n)
			break;
		(void)!consumer_load(g, types[data[at] % ARRAY_LEN(types)], second,
				     value ? (struct str){ second.at + name, value }
					   : (struct str){ NULL, 0 });
		at += 3 + name + value;
	}
	consumer_loaded(g, &now);
	consumer_refresh(g, &now);
	(void)consumer_save(g, &(struct consumer_writer){ nowhere, NULL });
	now.ms = 100000000;
	consumer_tick(g, &now);
	consumer_bury(g, &(struct consumer_writer){ nowhere, NULL });
	consumer_group_free(g);
	image_put(im);
	return 0;
}
