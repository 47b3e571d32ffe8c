#include "controller/cli/config_units.h"
#include "tests/lib/test.h"

TEST(a_value_takes_the_units_of_its_key_only)
{
	static const struct {
		const char *key, *text;
		int64_t value; /* -1: refused */
	} cases[] = {
		{ "retention.ms", "7d", 604800000 },
		{ "retention.ms", "2w", 1209600000 },
		{ "log.roll.ms", "12h", 43200000 },
		{ "segment.ms", "30min", 1800000 },
		{ "segment.ms", "30m", 1800000 },
		{ "flush.ms", "0s", 0 },
		{ "retention.ms", "6M", -1 },
		{ "retention.ms", "1.5h", -1 },
		{ "retention.ms", "-1d", -1 },
		{ "retention.ms", "1GB", -1 },
		{ "retention.ms", "d", -1 },
		{ "retention.bytes", "10GB", 10000000000 },
		{ "retention.bytes", "10gb", 10000000000 },
		{ "segment.bytes", "512MiB", 536870912 },
		{ "log.dir.free.bytes.min", "1KB", 1000 },
		{ "retention.bytes", "10G", -1 },
		{ "retention.bytes", "7d", -1 },
		{ "retention.bytes", "1MB/s", -1 },
		{ "retention.bytes", "8388608TiB", -1 },
		{ "leader.replication.throttled.rate", "50MB/s", 50000000 },
		{ "log.retention.hours", "7d", -1 },
	};
	int64_t value;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		enum config_unit unit = config_unit_of(str_of(cases[i].key));

		EXPECT_EQ(config_unit_parse(unit, cases[i].text, &value) ? value : -1,
			  cases[i].value);
	}
}
