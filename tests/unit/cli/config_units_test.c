#include "controller/cli/base/config_units.h"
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
		{ "retention.ms", "1.5h", 5400000 },
		{ "retention.ms", "1.001s", 1001 },
		{ "retention.ms", "0.00005m", 3 },
		{ "retention.ms", "2.500000000000000000000000d", 216000000 },
		{ "retention.ms", "1.5ms", -1 },
		{ "retention.ms", "0.0001s", -1 },
		{ "retention.ms", "1.h", -1 },
		{ "retention.ms", "1.2.3s", -1 },
		{ "retention.ms", "-1d", -1 },
		{ "retention.ms", "1GB", -1 },
		{ "retention.ms", "d", -1 },
		{ "retention.bytes", "10GB", 10000000000 },
		{ "retention.bytes", "10gb", 10000000000 },
		{ "segment.bytes", "512MiB", 536870912 },
		{ "log.dir.free.bytes.min", "1KB", 1000 },
		{ "retention.bytes", "10Gb", 10000000000 },
		{ "retention.bytes", "1.5GB", 1500000000 },
		{ "retention.bytes", "2 KiB", 2048 },
		{ "retention.bytes", "0MB", 0 },
		{ "retention.bytes", "0.0001kB", -1 },
		{ "retention.bytes", "1.5B", -1 },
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

TEST(a_rate_is_read_in_its_usual_spellings)
{
	static const struct {
		const char *text;
		int64_t bytes; /* -1: refused */
	} cases[] = {
		{ "1048576", 1048576 },
		{ "50kB/s", 50000 },
		{ "50KB/s", 50000 },
		{ "50kb/s", 50000 },
		{ "10MiB/s", 10485760 },
		{ "1gib/S", 1073741824 },
		{ "10MB", 10000000 },
		{ "1.5 MB/s", 1500000 },
		{ "1TB/s", 1000000000000 },
		{ "10Mb/s", -1 },
		{ "10Mib/s", -1 },
		{ "10M/s", -1 },
		{ "1.5", -1 },
		{ "1.2.3MB/s", -1 },
		{ "0MB/s", -1 },
		{ "-1", -1 },
		{ "MB/s", -1 },
		{ "", -1 },
		{ "9999999999GB/s", -1 },
		{ "9999999999.5GB/s", -1 },
	};
	int64_t bytes;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		EXPECT_EQ(cli_rate(cases[i].text, &bytes) ? bytes : -1, cases[i].bytes);
}
