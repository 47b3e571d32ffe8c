#include "common/env/resources.h"

#include <stdio.h>
#include <sys/stat.h>

#include "tests/lib/test.h"

#define V2_MOUNT "30 1 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"

/* Writes a file below the test's directory, with its parents. */
static void write_file(const char *name, const char *text)
{
	char path[4096];
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/%s", test_tmpdir(), name);
	for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
		*slash = '\0';
		(void)mkdir(path, 0700);
	}
	f = fopen(path, "we");
	ASSERT(f);
	EXPECT(fputs(text, f) >= 0);
	EXPECT_OK(fclose(f));
}

static void expect_limits(int32_t cpus, int64_t memory_bytes)
{
	struct resources r = { .cpus = 16, .memory_bytes = INT64_MAX };

	resources_apply_cgroups(&r, test_tmpdir());
	EXPECT_EQ(r.cpus, cpus);
	EXPECT_EQ(r.memory_bytes, memory_bytes);
}

TEST(version_2_takes_the_lowest_limit_of_the_group_and_its_parents)
{
	expect_limits(16, INT64_MAX);
	write_file("proc/self/cgroup", "0::/pod/box\n");
	write_file("proc/self/mountinfo", "1 0 8:1 / / rw - ext4 /dev/a rw\nbroken\n" V2_MOUNT);
	write_file("cg/pod/box/cpu.max", "max 100000\n");
	write_file("cg/pod/box/memory.max", "max\n");
	expect_limits(16, INT64_MAX);
	write_file("cg/pod/cpu.max", "250000 100000\n");
	write_file("cg/pod/memory.max", "2000\n");
	write_file("cg/pod/box/memory.max", "1000\n");
	expect_limits(3, 1000);
	write_file("cg/pod/cpu.max", "3200000 100000\n");
	expect_limits(16, 1000);
}

TEST(version_2_in_a_cgroup_namespace)
{
	write_file("proc/self/cgroup", "0::/\n");
	write_file("proc/self/mountinfo", V2_MOUNT);
	write_file("cg/cpu.max", "50000 100000\n");
	expect_limits(1, INT64_MAX);
}

TEST(version_1_with_only_the_containers_group_mounted)
{
	write_file("proc/self/cgroup",
		   "5:cpuset:/other\n4:memory:/docker/x\n3:cpu,cpuacct:/docker/x\n0::/\n");
	write_file("proc/self/mountinfo",
		   "2 1 0:1 /docker/x /cg/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
		   "3 1 0:2 /docker/x /cg/memory ro master:1 - cgroup cgroup rw,memory\n");
	write_file("cg/cpu,cpuacct/cpu.cfs_quota_us", "-1\n");
	write_file("cg/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
	write_file("cg/memory/memory.limit_in_bytes", "9223372036854771712\n");
	expect_limits(16, INT64_MAX);
	write_file("cg/cpu,cpuacct/cpu.cfs_quota_us", "200000\n");
	write_file("cg/memory/memory.limit_in_bytes", "536870912\n");
	expect_limits(2, 536870912);
}
