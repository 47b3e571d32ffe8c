/* cmd_compare.c - weir log compare and weir partitions verify: replicas' files side by side.
 *
 * log compare takes log directories and the high watermark from their checkpoints; verify asks the
 * cluster for the high watermark and reads the local cluster's directories.  Above the high
 * watermark replicas may differ, so nothing is said of it. */
#include "common/base/text.h"
#include "broker/log/format/checkpoint.h"
#include "broker/log/format/logdir.h"
#include "common/meta/remote_log.h"
#include "controller/cli/commands.h"
#include "controller/cli/offline/compare.h"
#include "controller/cli/local/local.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "controller/cli/offline/log_dirs.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUFFER_WAIT_MS 1000 /* well above the 250 ms for which a broker buffers journaled appends */
#define CONFIRMATIONS_MAX 3

static const struct out_column columns[] = {
	{ "PARTITION", "partition", OUT_LEFT },
	{ "REPLICAS", "replicas", OUT_RIGHT },
	{ "FROM", "from", OUT_RIGHT },
	{ "TO", "to", OUT_RIGHT },
	{ "HW", "hw", OUT_RIGHT },
	{ "BATCHES", "batches", OUT_RIGHT },
	{ "BYTES", "bytes", OUT_RIGHT },
	{ "VERDICT", "verdict", OUT_LEFT },
};

/* Of one partition's directories. */
struct comparison {
	const char *name;
	int64_t bound;
	const char *absent[COMPARE_REPLICAS_MAX];
	int n_absent, n_present;
	enum err err;
	struct compare_result result;
};

static void compare_dirs(struct cli *cli, struct comparison *c, const char *const *dirs, int n,
			 int32_t leader_epoch)
{
	const char *present[COMPARE_REPLICAS_MAX];
	struct compare_order order;

	c->n_absent = c->n_present = 0;
	for (int i = 0; i < n; i++) {
		if (access(dirs[i], F_OK) == 0)
			present[c->n_present++] = dirs[i];
		else
			c->absent[c->n_absent++] = dirs[i];
	}
	order = (struct compare_order){ present, c->n_present, c->bound,
					c->n_absent == 0 ? leader_epoch : -1 };
	c->result = (struct compare_result){ .same = true };
	c->err = c->n_present ? compare_replicas(cli, &order, &c->result) : ERR_OK;
}

static bool is_equal(const struct comparison *c)
{
	return !c->err && c->result.same && c->n_absent == 0 && c->result.to >= c->bound;
}

/* Adds a row to the table, and explains a difference on stderr. */
static void print_comparison(struct out *o, const struct comparison *c)
{
	const struct compare_result *r = &c->result;
	const char *verdict = c->err        ? "unreadable"
			      : !r->same    ? "DIFFERENT"
			      : is_equal(c) ? "equal"
					    : "missing";

	out_z(o, c->name);
	out_i64(o, c->n_present);
	out_i64(o, i64_max(0, r->from));
	out_i64(o, r->to);
	out_i64(o, c->bound);
	out_i64(o, r->batches);
	out_i64(o, r->bytes);
	o->color = is_equal(c) ? OUT_GREEN : OUT_RED;
	out_z(o, verdict);
	for (int i = 0; i < c->n_absent; i++)
		fprintf(stderr, "%s: there is no %s\n", c->name, c->absent[i]);
	if (c->err)
		fprintf(stderr, "%s: %s\n", c->name, err_text(c->err));
	else if (!r->same)
		fprintf(stderr, "%s: %s\n", c->name, r->why);
	else if (c->n_present && r->to < c->bound)
		fprintf(stderr,
			"%s: the files end at %" PRId64 ", below the high watermark %" PRId64 "\n",
			c->name, r->to, c->bound);
	else if (r->lone_records > 0)
		fprintf(stderr,
			"note: %s is compacted: the latest value of each key is equal, but %" PRId64
			" or more other records are not on every replica, and were not compared\n",
			c->name, r->lone_records);
}

/* ---- weir log compare ------------------------------------------------------------------------ */

/* The highest watermark that any of the checkpoints has for the partition; -1: none has it. */
static int64_t checkpointed(struct cli *cli, const char *partition)
{
	struct str topic;
	int32_t number;
	int64_t hw = -1;

	if (!logdir_parse(str_of(partition), &topic, &number))
		return -1;
	for (int i = 0; i < cli->n_args; i++)
		hw = i64_max(hw,
			     log_dirs_read_checkpoint(cli, cli->args[i], CHECKPOINT_HIGH_WATERMARK,
						      topic, number));
	return hw;
}

static bool wanted(const struct cli *cli, const char *name)
{
	const char *one;

	if (!cli_flag(cli, "partition"))
		return true;
	for (int i = 0; (one = cli_flag_at(cli, "partition", i)); i++)
		if (strcmp(one, name) == 0)
			return true;
	return false;
}

/* Names of partition directories, each once. */
struct names {
	const char **v;
	int n, cap;
};

static void add_name(struct names *names, const char *name)
{
	for (int i = 0; i < names->n; i++)
		if (strcmp(names->v[i], name) == 0)
			return;
	if (names->n == names->cap) {
		names->cap = names->cap ? 2 * names->cap : 64;
		names->v = mem_grow(names->v, (size_t)names->cap * sizeof(*names->v));
	}
	names->v[names->n++] = name;
}

static int by_name(const void *a, const void *b)
{
	return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

static int add_names_of(struct cli *cli, const char *path, struct names *names)
{
	char real[PATH_MAX];
	const char *own = realpath(path, real) ? strrchr(real, '/') + 1 : path;
	bool holds_any = false;
	DIR *d = opendir(path);

	if (!d)
		return cli_fail(cli, CLI_MISSING, "%s is not a readable directory", path);
	for (struct dirent *f = readdir(d); f; f = readdir(d)) {
		if (!log_dirs_is_partition(f->d_name))
			continue;
		holds_any = true;
		if (wanted(cli, f->d_name))
			add_name(names, cli_z(cli, str_of(f->d_name)));
	}
	closedir(d);
	if (holds_any || !log_dirs_is_partition(own))
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE,
			"%s is the directory of one partition: give the log directory above it, "
			"and --partition %s",
			path, own);
}

/* What any of the log directories holds.  One that cannot be read ends it: to call what is left
 * equal would hide the replica that is gone. */
static int collect(struct cli *cli, struct names *names)
{
	const char *one;
	int code;

	for (int i = 0; i < cli->n_args; i++)
		if ((code = add_names_of(cli, cli->args[i], names)))
			return code;
	for (int i = 0, n = names->n; (one = cli_flag_at(cli, "partition", i)); i++, n = names->n) {
		add_name(names, one);
		if (names->n > n)
			return cli_fail(cli, CLI_MISSING, "none of the directories holds %s", one);
	}
	if (names->n == 0)
		return cli_fail(cli, CLI_MISSING, "none of the directories holds a partition");
	qsort(names->v, (size_t)names->n, sizeof(*names->v), by_name);
	return CLI_OK;
}

static bool compare_named(struct out *o, const char *name, int64_t below)
{
	struct comparison c = { .name = name,
				.bound = below >= 0 ? below : checkpointed(o->cli, name) };
	const char *dirs[COMPARE_REPLICAS_MAX];

	if (c.bound < 0) {
		fprintf(stderr, "%s: no checkpoint has its high watermark; add --below OFFSET\n",
			name);
		return false;
	}
	for (int i = 0; i < o->cli->n_args; i++)
		dirs[i] = arena_printf(&o->cli->mem, "%s/%s", o->cli->args[i], name).at;
	compare_dirs(o->cli, &c, dirs, o->cli->n_args, -1);
	print_comparison(o, &c);
	return is_equal(&c);
}

int cmd_log_compare(struct cli *cli)
{
	struct names names = { 0 };
	int64_t below;
	struct out o;
	int code;

	if (!cli_number(cli, "below", -1, &below))
		return CLI_USAGE;
	code = collect(cli, &names);
	if (!code) {
		out_begin(&o, cli, "ComparisonList", columns, ARRAY_LEN(columns));
		for (int i = 0; i < names.n; i++)
			if (!compare_named(&o, names.v[i], below))
				code = CLI_FAILED;
		out_end(&o);
	}
	mem_free(names.v);
	return code;
}

/* ---- weir partitions verify ------------------------------------------------------------------ */

/* orders, or orders-2; everything when nothing is named. */
static bool is_meant(const struct cli *cli, struct str topic, const char *partition)
{
	for (int i = 0; i < cli->n_args; i++)
		if (str_eq(topic, str_of(cli->args[i])) || strcmp(partition, cli->args[i]) == 0)
			return true;
	return cli->n_args == 0;
}

static int check_names(struct cli *cli, const struct image *image)
{
	for (int i = 0; i < cli->n_args; i++) {
		const struct image_topic *t;
		struct str topic;
		int32_t number;

		if (image_topic_named(image, str_of(cli->args[i])) ||
		    (logdir_parse(str_of(cli->args[i]), &topic, &number) &&
		     (t = image_topic_named(image, topic)) && image_partition(t, number) &&
		     strcmp(cli_name_partition(cli, t->name, number), cli->args[i]) == 0))
			continue;
		return cli_fail(cli, CLI_MISSING,
				"no such topic or partition: %s; see: weir partitions list",
				cli->args[i]);
	}
	return CLI_OK;
}

struct verification {
	struct uuid topic;
	int32_t number;
	struct image_partition assignment; /* at the last comparison */
	struct comparison comparison;
};

static void compare_partition(struct local *l, struct verification *x,
			      const struct image_partition *part)
{
	struct image_ids copying = image_ids_without(&part->adding, &part->isr);
	struct image_ids brokers = image_ids_without(&part->replicas, &copying);
	const char *dirs[COMPARE_REPLICAS_MAX];

	x->assignment = *part;
	if (x->comparison.bound < 0)
		return;
	for (int32_t i = 0; i < brokers.n; i++)
		dirs[i] = local_partition_dir(l, brokers.v[i], x->comparison.name);
	compare_dirs(l->cli, &x->comparison, dirs, brokers.n, part->leader_epoch);
}

static bool has_difference(const struct verification *x)
{
	return x->comparison.bound >= 0 && !is_equal(&x->comparison);
}

/* Running brokers buffer appends, and trim or move files.  A real difference is still there when
 * the buffers have been written, at `written_ms`, and the assignment has not changed meanwhile. */
static void confirm_differences(struct local *l, struct verification *all, int n,
				int64_t written_ms)
{
	for (int round = 0; round < CONFIRMATIONS_MAX; round++) {
		bool is_any = false;
		struct view v;

		for (int i = 0; i < n; i++)
			is_any |= has_difference(&all[i]);
		if (!is_any)
			return;
		cli_sleep_ms(i64_max(0, written_ms - cli_now_ms()));
		if (view_load(l->cli, &v))
			return;
		for (struct verification *x = all; x < all + n; x++) {
			const struct image_topic *t = image_topic_by_id(v.image, x->topic);
			const struct image_partition *now =
				t ? image_partition(t, x->number) : NULL;

			if (now && has_difference(x) &&
			    (round == 0 || now->partition_epoch != x->assignment.partition_epoch))
				compare_partition(l, x, now);
		}
		view_fini(&v);
	}
}

/* False: the partition differs, or could not be compared. */
static bool print_verification(struct out *o, const struct verification *x)
{
	const struct image_partition *part = &x->assignment;
	const char *name = x->comparison.name;

	if (x->comparison.bound < 0) {
		fprintf(stderr,
			part->leader < 0 ? "%s: it has no leader, see: weir cluster health\n"
					 : "%s: its leader did not return the high watermark\n",
			name);
		return false;
	}
	print_comparison(o, &x->comparison);
	for (int32_t i = 0; i < part->replicas.n; i++) {
		int32_t broker = part->replicas.v[i];

		if (image_ids_has(&part->isr, broker))
			continue;
		if (image_ids_has(&part->adding, broker))
			fprintf(stderr,
				"note: %s is still being copied to broker %d, which was not "
				"compared\n",
				name, broker);
		else if (has_difference(x))
			fprintf(stderr, "note: broker %d is out of sync in %s\n", broker, name);
	}
	return !has_difference(x);
}

static int verify_all(struct cli *cli, struct local *l, const struct view *v, struct out *o)
{
	struct verification *all;
	struct offsets at;
	int code = CLI_OK, n = 0;
	bool is_tiered = false;
	int64_t written_ms;

	offsets_load(cli, v, NULL, 0, &at);
	written_ms = cli_now_ms() + BUFFER_WAIT_MS;
	all = mem_alloc(((size_t)at.n + 1) * sizeof(*all));
	for (const struct partition_offsets *p = at.v; p < at.v + at.n; p++) {
		const char *name = cli_name_partition(cli, p->topic->name, p->number);

		if (!is_meant(cli, p->topic->name, name))
			continue;
		is_tiered |= remote_log_find(v->image, p->topic->id, p->number) != NULL;
		all[n] = (struct verification){ .topic = p->topic->id,
						.number = p->number,
						.comparison = { .name = name, .bound = p->at.hw } };
		compare_partition(l, &all[n++], image_partition(p->topic, p->number));
	}
	confirm_differences(l, all, n, written_ms);
	for (int i = 0; i < n; i++)
		if (!print_verification(o, &all[i]))
			code = CLI_FAILED;
	mem_free(all);
	if (is_tiered)
		fputs("note: records in the object store are not compared; see weir tier verify\n",
		      stderr);
	return n ? code : CLI_MISSING;
}

/* Files of another cluster would differ in everything. */
static int check_cluster(struct cli *cli, struct local *l, const struct view *v)
{
	for (int32_t i = 0; i < v->image->n_brokers; i++)
		if (local_holds(l, v->image->brokers[i]->id, v->controller->cluster_id))
			return CLI_OK;
	return cli_fail(cli, CLI_MISSING,
			"%s has no files of cluster %s, the cluster that responded; name that "
			"cluster's directory with --dir, or another cluster with -b",
			l->dir, v->controller->cluster_id);
}

int cmd_partitions_verify(struct cli *cli)
{
	struct local l;
	struct view v;
	struct out o;
	int code;

	local_init(&l, cli);
	if ((code = local_open(&l)) || (code = view_load(cli, &v)))
		return code;
	if ((code = check_cluster(cli, &l, &v)) || (code = check_names(cli, v.image))) {
		view_fini(&v);
		return code;
	}
	out_begin(&o, cli, "ComparisonList", columns, ARRAY_LEN(columns));
	code = verify_all(cli, &l, &v, &o);
	if (code == CLI_MISSING) {
		out_drop(&o);
		code = cli_fail(cli, CLI_MISSING,
				"no such topic or partition; see: weir partitions list");
	} else {
		out_end(&o);
	}
	view_fini(&v);
	return code;
}
