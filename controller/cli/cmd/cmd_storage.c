/* cmd_storage.c - weir storage usage: disk usage, its growth, when disks will be full, and how much
 * retention will delete.
 *
 * Every broker reports on its own replicas (disk_forecast.h, which health uses too); this file only
 * adds the figures up. */
#include "common/wire/kerr.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/model/broker_dirs.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/tiered.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/client/silent_brokers.h"
#include "controller/cli/model/trash/trash.h"
#include "controller/cli/client/view.h"
#include "kafka/weir_storage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ASK_MS 10000
#define SOON_MS INT64_C(86400000)

enum by { BY_TOPIC, BY_PARTITION, BY_BROKER, BY_DIR };

struct use { /* of one replica, then of all with the same key */
	struct str topic, dir;
	int32_t partition, broker; /* -1: not part of the key */
	int32_t replicas;
	int64_t bytes, hourly_bytes, day_bytes, older_bytes;
	int64_t next_ms; /* until retention takes something away; -1: it will not */
};
struct disk {
	int32_t broker;
	const struct weir_storage_response_dir *is;
};
struct usage {
	struct cli *cli;
	enum by by;
	int64_t older_than_ms; /* -1: not asked for */
	struct use *v;
	int32_t n, cap, n_asked, n_silent;
	struct disk *disks;
	int32_t n_disks;
	int64_t all_bytes;
};

/* ---- asking ---------------------------------------------------------------------------------- */

static struct use key_of(enum by by, const struct use *u)
{
	struct use key = *u;

	if (by == BY_TOPIC || by == BY_PARTITION) {
		key.broker = -1;
		key.dir = STR("");
	} else {
		key.topic = STR("");
	}
	if (by != BY_PARTITION)
		key.partition = -1;
	if (by == BY_BROKER)
		key.dir = STR("");
	return key;
}

static void add(struct usage *u, const struct use *one)
{
	if (u->n == u->cap) {
		u->cap = u->cap ? 2 * u->cap : 256;
		u->v = mem_grow(u->v, (size_t)u->cap * sizeof(*u->v));
	}
	u->v[u->n++] = key_of(u->by, one);
	u->all_bytes += one->bytes;
}

static bool is_asked_for(const struct cli *cli, struct str topic)
{
	for (int i = 0; i < cli->n_args; i++)
		if (str_eq(topic, str_of(cli->args[i])))
			return true;
	return cli->n_args == 0;
}

static void take_topic(struct usage *u, int32_t broker, const struct weir_storage_response *r,
		       const struct weir_storage_response_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct weir_storage_response_partition *p = &t->partitions[i];

		if (p->error_code || p->dir < 0 || p->dir >= r->n_dirs)
			continue; /* its directory failed, or it is on its way: it has no size */
		add(u, &(struct use){ .topic = t->name,
				      .dir = r->dirs[p->dir].path,
				      .partition = p->partition_index,
				      .broker = broker,
				      .replicas = 1,
				      .bytes = p->bytes,
				      .hourly_bytes = p->hourly_bytes,
				      .day_bytes = p->day_bytes,
				      .older_bytes = p->older_bytes,
				      .next_ms = p->next_in_ms });
	}
}

static void tell_trash(struct cli *cli, const struct image_broker *b)
{
	int64_t bytes = trash_sum_bytes(cli, b);

	if (bytes > 0)
		fprintf(stderr,
			"broker %d: the trash has about %s more, which is purged when disk space "
			"runs low; see: weir trash list\n",
			b->id, text_of_bytes(cli, bytes));
}

static void ask(struct usage *u, const struct image_broker *b)
{
	struct weir_storage_response *r = arena_must(&u->cli->mem, sizeof(*r));
	struct weir_storage_request in = { .older_than_ms = u->older_than_ms };

	u->n_asked++;
	if (cluster_request(u->cli, b->id, requests_make_call(API_WEIR_STORAGE, 0, &in, r),
			    ASK_MS)) {
		fprintf(stderr, "broker %d does not respond%s\n", b->id,
			b->is_fenced ? "" : ", or its version is too old to report disk usage");
		u->n_silent++;
		return;
	}
	if (r->error_code) {
		fprintf(stderr, "broker %d: %.*s\n", b->id, (int)r->error_message.n,
			str_null(r->error_message) ? "" : r->error_message.at);
		u->n_silent++;
		return;
	}
	u->disks = mem_grow(u->disks, (size_t)(u->n_disks + r->n_dirs + 1) * sizeof(*u->disks));
	for (int32_t i = 0; i < r->n_dirs; i++)
		u->disks[u->n_disks++] = (struct disk){ b->id, &r->dirs[i] };
	for (int32_t i = 0; i < r->n_topics; i++)
		if (is_asked_for(u->cli, r->topics[i].name))
			take_topic(u, b->id, r, &r->topics[i]);
	if (u->cli->n_args > 0)
		return;
	broker_dirs_sum_up_strays(u->cli, b);
	tell_trash(u->cli, b);
}

/* ---- adding up ------------------------------------------------------------------------------- */

static int by_key(const void *a, const void *b)
{
	const struct use *x = a, *y = b;
	int order = str_cmp(x->topic, y->topic);

	if (order == 0)
		order = (x->partition > y->partition) - (x->partition < y->partition);
	if (order == 0)
		order = (x->broker > y->broker) - (x->broker < y->broker);
	return order ? order : str_cmp(x->dir, y->dir);
}

static int largest_first(const void *a, const void *b)
{
	const struct use *x = a, *y = b;

	return x->bytes != y->bytes ? (x->bytes > y->bytes ? -1 : 1) : by_key(a, b);
}

static void merge(struct use *to, const struct use *from)
{
	to->replicas += from->replicas;
	to->bytes += from->bytes;
	to->hourly_bytes += from->hourly_bytes;
	to->day_bytes += from->day_bytes;
	to->older_bytes += from->older_bytes;
	if (from->next_ms >= 0 && (to->next_ms < 0 || from->next_ms < to->next_ms))
		to->next_ms = from->next_ms;
}

static void add_up(struct usage *u)
{
	int32_t n = 0;

	if (u->n == 0)
		return;
	qsort(u->v, (size_t)u->n, sizeof(*u->v), by_key);
	for (int32_t i = 1; i < u->n; i++)
		if (by_key(&u->v[n], &u->v[i]) == 0)
			merge(&u->v[n], &u->v[i]);
		else
			u->v[++n] = u->v[i];
	u->n = n + 1;
	qsort(u->v, (size_t)u->n, sizeof(*u->v), largest_first);
}

/* ---- printing -------------------------------------------------------------------------------- */

static void duration_or_none(struct out *o, int64_t ms)
{
	if (ms < 0)
		out_none(o);
	else
		out_duration(o, ms);
}

static void bytes_or_none(struct out *o, int64_t bytes)
{
	if (bytes < 0)
		out_none(o);
	else
		out_bytes(o, bytes);
}

static void use_cells(struct out *o, const struct usage *u, const struct use *x)
{
	double share = u->all_bytes > 0 ? (double)x->bytes / (double)u->all_bytes : 0;

	out_i64(o, x->replicas);
	out_bytes(o, x->bytes);
	out_cell(o, arena_printf(&o->cli->mem, "%.0f %%", share * 100).at,
		 arena_printf(&o->cli->mem, "%.4f", share).at);
	out_bytes(o, x->hourly_bytes);
	duration_or_none(o, x->next_ms);
	out_bytes(o, x->day_bytes);
	bytes_or_none(o, u->older_than_ms < 0 ? -1 : x->older_bytes);
}

#define USE_COLUMNS                                                                                \
	{ "REPLICAS", "replicas", OUT_RIGHT }, { "BYTES", "bytes", OUT_RIGHT },                    \
		{ "SHARE", "share", OUT_RIGHT }, { "GROWS AN HOUR", "hourly_bytes", OUT_RIGHT },   \
		{ "FREED IN", "next_in_ms", OUT_RIGHT },                                           \
		{ "FREED WITHIN A DAY", "day_bytes", OUT_RIGHT },                                  \
	{                                                                                          \
		"OLDER", "older_bytes", OUT_RIGHT                                                  \
	}

static void print_topics(struct usage *u)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		USE_COLUMNS,
	};
	struct out o;

	out_begin(&o, u->cli, "TopicUsageList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < u->n; i++) {
		out_str(&o, u->v[i].topic);
		use_cells(&o, u, &u->v[i]);
	}
	out_end(&o);
}

static void print_partitions(struct usage *u)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		USE_COLUMNS,
	};
	struct out o;

	out_begin(&o, u->cli, "PartitionUsageList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < u->n; i++) {
		const struct use *x = &u->v[i];

		out_z(&o, cli_name_partition(u->cli, x->topic, x->partition));
		use_cells(&o, u, x);
	}
	out_end(&o);
}

/* Of a broker with several disks: what all have, and the one that is full first. */
static struct weir_storage_response_dir disk_of(const struct usage *u, int32_t broker,
						struct str dir)
{
	struct weir_storage_response_dir all = { .total_bytes = -1,
						 .free_bytes = -1,
						 .full_in_ms = -1 };

	for (int32_t i = 0; i < u->n_disks; i++) {
		const struct weir_storage_response_dir *d = u->disks[i].is;

		if (u->disks[i].broker != broker || (dir.n > 0 && !str_eq(dir, d->path)) ||
		    d->total_bytes < 0)
			continue;
		all.total_bytes = i64_max(all.total_bytes, 0) + d->total_bytes;
		all.free_bytes = i64_max(all.free_bytes, 0) + d->free_bytes;
		if (d->full_in_ms >= 0 && (all.full_in_ms < 0 || d->full_in_ms < all.full_in_ms))
			all.full_in_ms = d->full_in_ms;
	}
	return all;
}

static void disk_cells(struct out *o, const struct usage *u, const struct use *x)
{
	struct weir_storage_response_dir d = disk_of(u, x->broker, x->dir);

	bytes_or_none(o, d.free_bytes);
	bytes_or_none(o, d.total_bytes);
	o->color = d.full_in_ms >= 0 && d.full_in_ms < SOON_MS ? OUT_RED : OUT_PLAIN;
	duration_or_none(o, d.full_in_ms);
}

static void print_disks(struct usage *u)
{
	static const struct out_column columns[] = {
		{ "BROKER", "broker", OUT_RIGHT },
		{ "DIRECTORY", "dir", OUT_LEFT },
		USE_COLUMNS,
		{ "FREE", "free_bytes", OUT_RIGHT },
		{ "DISK", "total_bytes", OUT_RIGHT },
		{ "FULL IN", "full_in_ms", OUT_RIGHT },
	};
	struct out o;

	out_begin(&o, u->cli, "DiskUsageList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < u->n; i++) {
		out_i64(&o, u->v[i].broker);
		if (u->by == BY_DIR)
			out_str(&o, u->v[i].dir);
		else
			out_none(&o);
		use_cells(&o, u, &u->v[i]);
		disk_cells(&o, u, &u->v[i]);
	}
	out_end(&o);
}

/* Under tables that do not show them. */
static void tell_disks(const struct usage *u)
{
	struct cli *cli = u->cli;

	for (int32_t i = 0; i < u->n_disks && out_is_for_people(cli); i++) {
		const struct weir_storage_response_dir *d = u->disks[i].is;
		bool is_soon = d->full_in_ms >= 0 && d->full_in_ms < SOON_MS;

		printf("broker %d   %s   ", u->disks[i].broker, text_of_user_str(cli, d->path));
		if (d->error_code)
			puts(text_colored(cli, OUT_RED, "failed"));
		else if (d->total_bytes < 0)
			puts("not measured yet");
		else if (d->full_in_ms == 0)
			printf("%s of %s free, %s\n", text_of_bytes(cli, d->free_bytes),
			       text_of_bytes(cli, d->total_bytes),
			       text_colored(cli, OUT_RED, "full"));
		else
			printf("%s of %s free, %s\n", text_of_bytes(cli, d->free_bytes),
			       text_of_bytes(cli, d->total_bytes),
			       d->full_in_ms < 0
				       ? "not expected to fill up"
				       : text_colored(
						 cli, is_soon ? OUT_RED : OUT_PLAIN,
						 arena_printf(&cli->mem, "full in %s",
							      text_of_duration(cli, d->full_in_ms))
							 .at));
	}
}

/* ---- the command ----------------------------------------------------------------------------- */

static int read_flags(struct cli *cli, struct usage *u)
{
	static const char *const words[] = { "topic", "partition", "broker", "dir" };
	const char *by = cli_flag(cli, "by");

	u->cli = cli;
	if (!cli_age(cli, "older-than", -1, &u->older_than_ms))
		return CLI_USAGE;
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (!by || strcmp(by, words[i]) == 0) {
			u->by = (enum by)i;
			return CLI_OK;
		}
	return cli_fail(cli, CLI_USAGE, "--by %s: one of topic, partition, broker, dir", by);
}

static void print(struct usage *u)
{
	add_up(u);
	if (u->by == BY_TOPIC)
		print_topics(u);
	else if (u->by == BY_PARTITION)
		print_partitions(u);
	else
		print_disks(u);
	if (u->by == BY_TOPIC || u->by == BY_PARTITION)
		tell_disks(u);
}

static void print_remote_size(struct cli *cli, const struct image *image)
{
	struct tiered_partitions all = tiered_list_partitions(cli, image);
	int64_t bytes = 0;

	for (int i = 0; i < all.n; i++)
		bytes += all.v[i].log ? all.v[i].log->bytes : 0;
	if (bytes > 0 && out_is_for_people(cli))
		printf("not counted: %s in the object store; see weir tier status\n",
		       text_of_bytes(cli, bytes));
}

static int cmd_storage_usage(struct cli *cli)
{
	struct usage u = { 0 };
	struct view v;
	int code = read_flags(cli, &u);

	if (code || (code = view_load(cli, &v)))
		return code;
	if (!(code = view_has_topics(cli, &v, cli->args, cli->n_args))) {
		silent_brokers_detect(cli, BROKERS_REGISTERED, ASK_MS);
		for (int32_t i = 0; i < v.image->n_brokers; i++)
			ask(&u, v.image->brokers[i]);
		print(&u);
		print_remote_size(cli, v.image);
		code = u.n_silent == 0          ? CLI_OK
		       : u.n_silent < u.n_asked ? CLI_PARTLY
						: CLI_UNREACHABLE;
	}
	mem_free(u.v);
	mem_free(u.disks);
	view_fini(&v);
	return code;
}

#define JSON_USAGE                                                                                 \
	" replicas:int bytes:int share:num hourly_bytes:int next_in_ms:int? day_bytes:int "        \
	"older_bytes:int?"

const struct cmd storage_commands[] = {
	{ "storage usage", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "show disk usage, its growth, and what retention will free",
	  "Lists the largest first, counting all replicas. Growth is averaged over the last 10\n"
	  "to 60 minutes. A disk counts as full when it rejects writes; the forecast allows for\n"
	  "retention and compaction. A segment that is still growing is not counted as freed.\n"
	  "--older-than 3d shows what retention.ms=3d would free.",
	  "weir storage usage\nweir storage usage --by dir\nweir storage usage orders --older-than "
	  "3d",
	  .json = "TopicUsageList[topic:str" JSON_USAGE
		  "] | PartitionUsageList[partition:str" JSON_USAGE
		  "] | DiskUsageList[broker:int dir:str?" JSON_USAGE
		  " free_bytes:int? total_bytes:int? full_in_ms:int?]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .run = cmd_storage_usage,
	  .flags = { { "by", 0, "WHAT", "group by topic (the default), partition, broker or dir" },
		     { "older-than", 0, "TIME",
		       "count the segments whose records are all older than TIME" } } },
	{ "storage adopt", "DIR...", 1, CLI_ARGS_MAX,
	  "take over the directories of a stopped Apache Kafka cluster",
	  "Name Kafka's log.dirs and metadata.log.dir on this machine. The command checks them,\n"
	  "shows what is carried over and what is not, and asks for confirmation. Records stay\n"
	  "in place.",
	  "weir storage adopt /var/lib/kafka --dry-run\nweir storage adopt /var/lib/kafka --into "
	  "/var/lib/weir/controller-101 --id 101",
	  .json = "Adoption{cluster_id:str metadata:str offset:int topics:int brokers:int "
		  "users:int acls:int quotas:int replicas:int bytes:int indexes:int risks:int "
		  "notes:[{what:str note:str}]}",
	  .complete = COMPLETE_FILES, .run = cmd_storage_adopt,
	  .flags = { { "into", 0, "DIR",
		       "also create the first controller's metadata.log.dir here" },
		     { "id", 0, "N", "that controller's node.id" },
		     { "accept-loss", 0, NULL,
		       "continue even if logs are corrupt or the metadata is stale" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ 0 },
};
