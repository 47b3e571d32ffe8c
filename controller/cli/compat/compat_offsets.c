/* compat_offsets.c - kafka-get-offsets: topic:partition:offset, a line each. */
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/offsets.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const struct flag compat_offsets_flags[COMPAT_OFFSETS_FLAGS] = {
	{ "topic", 0, "REGEX", "Only topics that match." },
	{ "partitions", 0, "0,1,2", "Only these partitions." },
	{ "topic-partitions", 0, "T:0,T:2-5,:7-", "Topics with partitions, or ranges of them." },
	{ "time", 0, "TIME",
	  "A timestamp in ms, -1 or latest, -2 or earliest, -3 or max-timestamp." },
	{ "exclude-internal-topics", 0, NULL, "Without Kafka's internal topics." },
};

static bool read_time(const char *text, int64_t *out)
{
	static const char *const names[] = { "latest",        "earliest",
					     "max-timestamp", "earliest-local",
					     "latest-tiered", "earliest-pending-upload" };

	*out = -1;
	for (size_t i = 0; text && i < ARRAY_LEN(names); i++)
		if (strcmp(names[i], text) == 0) {
			*out = -1 - (int64_t)i;
			return true;
		}
	return !text || !parse_i64(str_of(text), out);
}

/* "3", "2-5" (without the 5), "2-", "-5"; an empty text means all.  False: it makes no sense. */
static bool is_in_range(struct str range, int32_t number, bool *is_in)
{
	const char *dash = range.n ? memchr(range.at, '-', range.n) : NULL;
	struct str from = range, to = { 0 };
	int32_t low = 0, high = INT32_MAX;

	if (dash) {
		from.n = (size_t)(dash - range.at);
		to = (struct str){ dash + 1, range.n - from.n - 1 };
	}
	if ((from.n && parse_i32(from, &low)) || (to.n && parse_i32(to, &high)))
		return false;
	*is_in = dash || !range.n ? number >= low && number < high : number == low;
	return true;
}

/* Does one of "TOPIC:RANGE" mean the partition? */
static bool is_listed(struct cli *cli, const char *list, const struct image_topic *t,
		      int32_t number, bool *is_bad)
{
	struct str rest = str_of(list), one, name;
	bool is_meant = false;

	while (!is_meant && str_cut(&rest, ',', &one)) {
		struct str range = one;

		(void)str_cut(&range, ':', &name);
		*is_bad |= !is_in_range(range, number, &is_meant);
		is_meant = is_meant && (name.n == 0 || compat_matches(cli_z(cli, name), t->name));
	}
	return is_meant;
}

static bool is_meant(struct cli *cli, const struct image_topic *t, int32_t number, bool *is_bad)
{
	const char *topic = cli_flag(cli, "topic"), *partitions = cli_flag(cli, "partitions"),
		   *both = cli_flag(cli, "topic-partitions");
	struct str rest = partitions ? str_of(partitions) : (struct str){ 0 }, one;
	bool is_in = !partitions, is_this = false;

	if (cli_switch(cli, "exclude-internal-topics") && compat_is_internal(t->name))
		return false;
	if (both)
		return is_listed(cli, both, t, number, is_bad);
	while (!is_in && str_cut(&rest, ',', &one)) {
		*is_bad |= !is_in_range(one, number, &is_this);
		is_in |= is_this;
	}
	return is_in && (!topic || compat_matches(topic, t->name));
}

/* The tool orders numbers as texts: 0, 1, 10, 11, 2. */
struct number {
	char text[12];
	int32_t n;
};

static int by_text(const void *a, const void *b)
{
	return strcmp(((const struct number *)a)->text, ((const struct number *)b)->text);
}

static int print_topic(struct cli *cli, const struct image_topic *t, int64_t time_ms)
{
	struct number *all = arena_must(&cli->mem, sizeof(*all) * (size_t)t->n_partitions);
	struct partition_tasks tasks = { 0 };
	bool is_bad = false;

	for (int32_t i = 0; i < t->n_partitions; i++) {
		snprintf(all[i].text, sizeof(all[i].text), "%d", i);
		all[i].n = i;
	}
	qsort(all, (size_t)t->n_partitions, sizeof(*all), by_text);
	for (int32_t i = 0; i < t->n_partitions; i++)
		if (is_meant(cli, t, all[i].n, &is_bad))
			dispatch_add_task(cli, &tasks, t->name, all[i].n, DISPATCH_LEADER, time_ms);
	dispatch_list_offsets(cli, &tasks, UP_TO_HIGH_WATERMARK, CLUSTER_REQUEST_MS);
	for (int i = 0; i < tasks.n; i++) {
		int64_t offset = dispatch_get_offset(&tasks.v[i]);

		if (tasks.v[i].error)
			fprintf(stderr,
				"Skip getting offsets for topic-partition %.*s-%d due to error: "
				"%s\n",
				(int)t->name.n, t->name.at, tasks.v[i].query.partition,
				tasks.v[i].error == KERR_KAFKA_STORAGE_ERROR
					? kerr_text(tasks.v[i].error)
					: "its leader does not respond");
		else if (offset >= 0)
			printf("%.*s:%d:%" PRId64 "\n", (int)t->name.n, t->name.at,
			       tasks.v[i].query.partition, offset);
	}
	return is_bad ? -1 : tasks.n;
}

int compat_offsets(struct cli *cli)
{
	const char *time = cli_flag(cli, "time");
	int64_t time_ms;
	struct view v;
	int n = 0;

	if (!cli_flag(cli, "bootstrap") && !cli_flag(cli, "controller"))
		return compat_usage(cli, "Missing required argument \"[bootstrap-server]\"");
	if (!read_time(time, &time_ms)) {
		fprintf(stderr,
			"Error occurred: Malformed time argument %s. Please use -1 or latest / -2 "
			"or "
			"earliest / -3 or max-timestamp / -4 or earliest-local / -5 or "
			"latest-tiered / "
			"-6 or earliest-pending-upload, or a specified long format timestamp\n",
			time);
		return CLI_FAILED;
	}
	if (view_load(cli, &v))
		return CLI_FAILED;
	for (int32_t i = 0; n >= 0 && i < v.image->n_topics; i++) {
		int one = print_topic(cli, image_topic_at(v.image, i), time_ms);
		n = one < 0 ? one : n + one;
	}
	view_fini(&v);
	if (n > 0)
		return CLI_OK;
	fputs(n < 0 ? "Error occurred: a list of partitions has the wrong form\n"
		    : "Error occurred: Could not match any topic-partitions with the specified "
		      "filters\n",
	      stderr);
	return CLI_FAILED;
}
