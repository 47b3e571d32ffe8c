#include "common/env/resources.h"

#include <sched.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/env/address.h"
#include "common/env/whole_file.h"

#define CPUS_MAX 8192 /* of the kernel */
#define FILE_BYTES_MAX ((size_t)16 << 20)
#define ARENA_BYTES ((size_t)256 << 20)
#define NO_LIMIT_BYTES (INT64_C(1) << 60) /* version 1 has a huge number instead of "max" */

/* A line of /proc/self/mountinfo. */
struct cgroup_mount {
	struct str root, point, type, options;
};

/* A file that cannot be read is empty, and so sets no limit. */
static struct str read_text(struct arena *mem, struct str dir, const char *name)
{
	struct str path = arena_printf(mem, "%.*s/%s", (int)dir.n, dir.at, name), text;

	return whole_file_read(mem, path.at, FILE_BYTES_MAX, &text) ? STR("") : str_trim(text);
}

static int64_t parse_limit(struct str text)
{
	int64_t n;

	return parse_i64(text, &n) || n <= 0 ? 0 : n;
}

static void apply_directory(struct resources *r, struct arena *mem, struct str dir, bool is_v2)
{
	struct str quota = read_text(mem, dir, is_v2 ? "cpu.max" : "cpu.cfs_quota_us");
	struct str period = is_v2 ? quota : read_text(mem, dir, "cpu.cfs_period_us");
	int64_t bytes =
		parse_limit(read_text(mem, dir, is_v2 ? "memory.max" : "memory.limit_in_bytes"));
	int64_t quota_us, period_us;

	if (is_v2)
		(void)str_cut(&period, ' ', &quota);
	quota_us = parse_limit(quota);
	period_us = parse_limit(period);
	if (quota_us > 0 && period_us > 0)
		r->cpus = (int32_t)i64_min(r->cpus, (quota_us - 1) / period_us + 1);
	if (bytes > 0 && bytes < NO_LIMIT_BYTES)
		r->memory_bytes = i64_min(r->memory_bytes, bytes);
}

/* ID PARENT DEVICE ROOT POINT FLAGS [TAG...] - TYPE SOURCE OPTIONS */
static bool parse_mount(struct str line, struct cgroup_mount *m)
{
	struct str field = { 0 };

	for (int i = 0; i < 4; i++)
		if (!str_cut(&line, ' ', &m->root))
			return false;
	if (!str_cut(&line, ' ', &m->point))
		return false;
	while (str_cut(&line, ' ', &field) && !str_eq(field, STR("-")))
		continue;
	return str_cut(&line, ' ', &m->type) && str_cut(&line, ' ', &field) &&
	       str_cut(&line, ' ', &m->options);
}

/* A container may have only its own group mounted: the mount's root is then not "/". */
static void apply_mount(struct resources *r, struct arena *mem, const char *root,
			const struct cgroup_mount *m, struct str group)
{
	size_t skip = m->root.n > 1 ? m->root.n : 0, top = strlen(root) + m->point.n;
	struct str dir;

	if (group.n < skip || memcmp(group.at, m->root.at, skip) != 0 ||
	    (group.n > skip && group.at[skip] != '/'))
		return;
	dir = arena_printf(mem, "%s%.*s%.*s/", root, (int)m->point.n, m->point.at,
			   (int)(group.n - skip), group.at + skip);
	while (dir.n-- > top)
		if (dir.at[dir.n] == '/') {
			struct arena_mark mark = arena_mark(mem);

			apply_directory(r, mem, dir, str_eq(m->type, STR("cgroup2")));
			arena_release(mem, mark);
		}
}

/* The line is ID:CONTROLLERS:GROUP, without controllers in version 2. */
static void apply_membership(struct resources *r, struct arena *mem, const char *root,
			     struct str line, struct str mounts)
{
	struct str id, controllers, one, wanted;
	struct cgroup_mount m;

	if (!str_cut(&line, ':', &id) || !str_cut(&line, ':', &controllers) || line.n == 0)
		return;
	wanted = address_names(controllers, STR("cpu")) ? STR("cpu") : STR("memory");
	if (controllers.n > 0 && !address_names(controllers, wanted))
		return;
	while (str_cut(&mounts, '\n', &one))
		if (parse_mount(one, &m) &&
		    (controllers.n == 0
			     ? str_eq(m.type, STR("cgroup2"))
			     : str_eq(m.type, STR("cgroup")) && address_names(m.options, wanted)))
			apply_mount(r, mem, root, &m, line);
}

void resources_apply_cgroups(struct resources *r, const char *root)
{
	struct str groups, mounts, line;
	struct arena mem;

	arena_init(&mem, ARENA_BYTES);
	groups = read_text(&mem, str_of(root), "proc/self/cgroup");
	mounts = read_text(&mem, str_of(root), "proc/self/mountinfo");
	while (str_cut(&groups, '\n', &line))
		apply_membership(r, &mem, root, line, mounts);
	arena_fini(&mem);
}

struct resources resources_get(void)
{
	cpu_set_t set[CPUS_MAX / CPU_SETSIZE];
	int64_t cpus = sched_getaffinity(0, sizeof(set), set) == 0 ? CPU_COUNT_S(sizeof(set), set)
								   : sysconf(_SC_NPROCESSORS_ONLN);
	struct resources r = { .cpus = (int32_t)i64_max(cpus, 1), .memory_bytes = INT64_MAX };

	resources_apply_cgroups(&r, "");
	return r;
}
