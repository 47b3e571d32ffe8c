/* cmd_topics.c - weir topics list and describe. */
#include "common/base/text.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/compat/kafka_layout.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/visibility.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- list ---------------------------------------------------------------------------------- */

static void topic_row(struct out *o, const struct view *v, const struct image_topic *t)
{
	int32_t offline = 0, shrunk = 0;
	char id[UUID_TEXT];

	for (int32_t p = 0; p < t->n_partitions; p++) {
		offline += image_partition(t, p)->leader < 0;
		shrunk += image_partition(t, p)->isr.n < image_partition(t, p)->replicas.n;
	}
	uuid_text(t->id, id);
	out_str(o, t->name);
	out_i64(o, t->n_partitions);
	out_i64(o, image_factor(t));
	visibility_min_isr_cell(o, v->image, t);
	o->color = shrunk ? OUT_YELLOW : OUT_PLAIN;
	out_i64(o, shrunk);
	o->color = offline ? OUT_RED : OUT_PLAIN;
	out_i64(o, offline);
	if (t->n_configs > 0 || visibility_min_isr(o->cli, v->image, t))
		out_i64(o, t->n_configs);
	else
		out_none(o);
	out_z(o, id);
}

static void add_read_only_cell(struct out *o, const struct image_topic *t)
{
	if (mirror_topic_is_read_only(t))
		out_cell(o, arena_printf(&o->cli->mem, "mirror %s", t->mirror->mirror.at).at,
			 "true");
	else
		out_cell(o, "-", "false");
}

/* Without a read-only topic, tables and CSV keep the columns that scripts know. */
static bool shows_read_only(const struct cli *cli, const struct image *image)
{
	for (int32_t i = 0; i < image->n_topics; i++)
		if (mirror_topic_is_read_only(image_topic_at(image, i)))
			return true;
	return cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL || cli->columns;
}

static int cmd_topics_list(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "TOPIC", "topic", OUT_LEFT },
		{ "PARTITIONS", "partitions", OUT_RIGHT },
		{ "RF", "replication_factor", OUT_RIGHT },
		{ "MIN ISR", "min_insync_replicas", OUT_RIGHT },
		{ "OUT-OF-SYNC", "under_replicated", OUT_RIGHT },
		{ "OFFLINE", "offline", OUT_RIGHT },
		{ "CONFIGS", "configs", OUT_RIGHT },
		{ "ID", "id", OUT_WIDE },
		{ "READ-ONLY", "read_only", OUT_LEFT },
	};
	bool has_last_column;
	struct view_walk w;
	struct view v;
	struct out o;
	int code = view_load_topics(cli, &v);

	if (code)
		goto out;
	if (cli->format == FORMAT_KAFKA)
		cli->format = FORMAT_NAME; /* as kafka-topics --list has it */
	has_last_column = shows_read_only(cli, v.image);
	out_begin(&o, cli, "TopicList", columns, (int)ARRAY_LEN(columns) - !has_last_column);
	view_walk_init(&w, &v, cli->args, cli->n_args);
	while (view_walk_topic(&w)) {
		topic_row(&o, &v, w.topic);
		if (has_last_column)
			add_read_only_cell(&o, w.topic);
	}
	out_end(&o);
out:
	view_fini(&v);
	return code;
}

/* ---- describe ------------------------------------------------------------------------------ */

struct described {
	struct cli *cli;
	const struct view *view;
	const struct offsets *at;
};

/* "3 (-41200)": who is out of sync and how far behind the leader's end; "3! ..." the preferred one.
 */
static const char *behind(struct cli *cli, const struct image_partition *p,
			  const struct replica_offsets *at)
{
	struct image_ids ids;
	int64_t leader_end = -1;
	struct text t;

	view_out_of_sync(p, &ids);
	if (ids.n == 0)
		return "";
	text_init(&t, arena_must(&cli->mem, 40 * IMAGE_REPLICAS_MAX), 40 * IMAGE_REPLICAS_MAX);
	for (int32_t i = 0; i < p->replicas.n; i++)
		if (p->replicas.v[i] == p->leader)
			leader_end = at->end[i];
	for (int32_t i = 0; i < p->replicas.n; i++) {
		if (!image_ids_has(&ids, p->replicas.v[i]))
			continue;
		text_printf(&t, "%s%d%s", t.n ? " " : "", p->replicas.v[i], i == 0 ? "!" : "");
		if (leader_end >= 0 && at->end[i] >= 0)
			text_printf(&t, " (%" PRId64 ")", at->end[i] - leader_end);
	}
	return t.at;
}

static int64_t leader_end(const struct image_partition *p, const struct replica_offsets *at)
{
	for (int32_t i = 0; i < p->replicas.n; i++)
		if (p->replicas.v[i] == p->leader)
			return at->end[i];
	return -1;
}

static void describe_row(struct out *o, const struct image_topic *t, int32_t n,
			 const struct replica_offsets *at)
{
	const struct image_partition *p = image_partition(t, n);
	int64_t end = leader_end(p, at);

	out_i64(o, n);
	o->color = p->leader < 0 ? OUT_RED : OUT_PLAIN;
	out_z(o, p->leader < 0 ? "none"
			       : arena_printf(&o->cli->mem, "%d%s", p->leader,
					      census_is_preferred(p) ? "*" : "")
					 .at);
	out_i64(o, p->leader_epoch);
	out_ids(o, p->replicas.v, p->replicas.n);
	out_ids(o, p->isr.v, p->isr.n);
	o->color = OUT_YELLOW;
	out_z(o, behind(o->cli, p, at));
	out_known(o, at->start);
	out_known(o, at->hw);
	out_known(o, end);
	out_known(o, end >= 0 && at->hw >= 0 ? end - at->hw : -1);
}

/* Only where the ISR is below the minimum, or nobody leads. */
static void print_eligible(struct cli *cli, const struct view *v, const struct image_topic *t,
			   int32_t number)
{
	const struct image_partition *p = image_partition(t, number);

	if (p->leader < 0)
		printf("%.*s-%d: %s\n", (int)t->name.n, t->name.at, number,
		       view_waits_for(cli, v, cli_z(cli, t->name), number, p));
	else if (p->elr.n > 0)
		printf("%.*s-%d: eligible leader replicas (ELR): %s\n", (int)t->name.n, t->name.at,
		       number, text_of_ids(cli, p->elr.v, p->elr.n));
}

static void print_remote_size(const struct described *d, const struct image_topic *t)
{
	int64_t bytes = 0;

	REMOTE_LOGS_FOR (log, d->view->image, t->id)
		bytes += log->bytes;
	if (bytes > 0)
		printf("tiered: START includes %s in the object store; see weir tier status %.*s\n",
		       text_of_bytes(d->cli, bytes), (int)t->name.n, t->name.at);
}

static void print_topic(const struct described *d, const struct image_topic *t, bool is_first)
{
	static const struct out_column columns[] = {
		{ "P", "partition", OUT_RIGHT },
		{ "LEADER", "leader", OUT_LEFT },
		{ "EPOCH", "leader_epoch", OUT_RIGHT },
		{ "REPLICAS", "replicas", OUT_LEFT },
		{ "ISR", "isr", OUT_LEFT },
		{ "OUT-OF-SYNC", "out_of_sync", OUT_LEFT },
		{ "START", "start", OUT_RIGHT },
		{ "HW", "hw", OUT_RIGHT },
		{ "LEO", "leo", OUT_RIGHT },
		{ "UNCOMMITTED", "uncommitted", OUT_RIGHT },
	};
	bool starred = false, banged = false;
	char id[UUID_TEXT];
	struct out o;

	uuid_text(t->id, id);
	if (!is_first)
		putchar('\n');
	printf("%.*s   id %s   %d partition%s   RF %d   min.insync.replicas %s", (int)t->name.n,
	       t->name.at, id, t->n_partitions, t->n_partitions == 1 ? "" : "s", image_factor(t),
	       visibility_min_isr_text(d->cli, d->view->image, t));
	for (int32_t i = 0; i < t->n_configs; i++)
		if (!str_eq(t->configs[i].name, STR("min.insync.replicas")))
			printf("   %.*s=%.*s", (int)t->configs[i].name.n, t->configs[i].name.at,
			       (int)t->configs[i].value.n, t->configs[i].value.at);
	putchar('\n');
	if (mirror_topic_is_read_only(t))
		printf("read-only: %s in mirror %s\n", mirror_state_name(t->mirror->state),
		       t->mirror->mirror.at);
	print_remote_size(d, t);
	out_begin(&o, d->cli, "Topic", columns, ARRAY_LEN(columns));
	for (int32_t p = 0; p < t->n_partitions; p++) {
		const struct image_partition *one = image_partition(t, p);

		describe_row(&o, t, p, offsets_find_partition(d->at, t, p));
		starred |= census_is_preferred(one);
		banged |= one->replicas.n && !image_ids_has(&one->isr, one->replicas.v[0]);
	}
	out_end(&o);
	for (int32_t p = 0; p < t->n_partitions; p++)
		print_eligible(d->cli, d->view, t, p);
	if (starred || banged)
		printf("%s%s%s\n", starred ? "* leader is the preferred replica" : "",
		       starred && banged ? "    " : "",
		       banged ? "! the preferred replica is out of sync" : "");
}

static void json_partition(struct json *j, const struct image_partition *p, int32_t number,
			   const struct replica_offsets *at)
{
	json_object(j, NULL);
	json_i64(j, "partition", number);
	json_i64(j, "leader", p->leader);
	json_i64(j, "leader_epoch", p->leader_epoch);
	json_i64(j, "partition_epoch", p->partition_epoch);
	json_ids(j, "replicas", p->replicas.v, p->replicas.n);
	json_ids(j, "isr", p->isr.v, p->isr.n);
	json_ids(j, "elr", p->elr.v, p->elr.n);
	json_ids(j, "last_known_elr", p->last_known_elr.v, p->last_known_elr.n);
	json_i64(j, "start", at->start);
	json_i64(j, "hw", at->hw);
	json_i64(j, "leo", leader_end(p, at));
	json_array(j, "ends");
	for (int32_t i = 0; i < p->replicas.n; i++) {
		json_object(j, NULL);
		json_i64(j, "broker", p->replicas.v[i]);
		json_i64(j, "end", at->end[i]);
		json_close(j);
	}
	json_close(j);
	json_close(j);
}

static void json_topic(struct json *j, const struct described *d, const struct image_topic *t)
{
	char id[UUID_TEXT];

	uuid_text(t->id, id);
	json_object(j, NULL);
	json_str(j, "topic", t->name);
	json_str(j, "id", str_of(id));
	json_i64(j, "replication_factor", image_factor(t));
	if (visibility_min_isr(d->cli, d->view->image, t))
		json_i64(j, "min_insync_replicas", census_min_isr(d->view->image, t));
	else
		json_str(j, "min_insync_replicas", (struct str){ 0 });
	json_bool(j, "read_only", mirror_topic_is_read_only(t));
	json_str(j, "mirror", t->mirror ? t->mirror->mirror : (struct str){ 0 });
	json_object(j, "configs");
	for (int32_t i = 0; i < t->n_configs; i++)
		json_str(j, cli_z(d->cli, t->configs[i].name), t->configs[i].value);
	json_close(j);
	json_array(j, "partitions");
	for (int32_t p = 0; p < t->n_partitions; p++)
		json_partition(j, image_partition(t, p), p, offsets_find_partition(d->at, t, p));
	json_close(j);
	json_close(j);
}

static void print_kafka(struct cli *cli, const struct image_topic *t)
{
	kafka_layout_topic(t);
	for (int32_t p = 0; p < t->n_partitions; p++)
		kafka_layout_partition(cli, t, p);
}

static void print_all(struct described *d)
{
	struct cli *cli = d->cli;
	struct json j = { 0 };
	struct view_walk w;
	int printed = 0;

	if (cli->format == FORMAT_JSON) {
		json_object(&j, NULL);
		json_str(&j, "kind", STR("TopicDescriptions"));
		json_i64(&j, "version", 1);
		json_array(&j, "items");
	}
	view_walk_init(&w, d->view, cli->args, cli->n_args);
	while (view_walk_topic(&w)) {
		if (cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL)
			json_topic(&j, d, w.topic);
		else if (cli->format == FORMAT_KAFKA)
			print_kafka(cli, w.topic);
		else
			print_topic(d, w.topic, printed++ == 0);
		if (cli->format == FORMAT_JSONL)
			json_end(&j);
	}
	if (cli->format == FORMAT_JSON) {
		json_close(&j);
		json_close(&j);
		json_end(&j);
	}
}

/* The names that are topics stay in cli->args, the others go to `bad`; their number. */
static int set_apart(struct cli *cli, const struct view *v, const char **bad)
{
	int n_good = 0, n_bad = 0;

	for (int i = 0; i < cli->n_args; i++) {
		if (image_topic_named(v->image, str_of(cli->args[i])))
			cli->args[n_good++] = cli->args[i];
		else
			bad[n_bad++] = cli->args[i];
	}
	cli->n_args = n_good;
	return n_bad;
}

static int cmd_topics_describe(struct cli *cli)
{
	const char *bad[CLI_ARGS_MAX];
	struct offsets at;
	struct view v;
	int n_bad, code = view_load(cli, &v);

	if (code)
		return code;
	n_bad = set_apart(cli, &v, bad);
	if (cli->n_args > 0 || n_bad == 0) {
		offsets_load(cli, &v, cli->args, cli->n_args, &at);
		print_all(&(struct described){ cli, &v, &at });
	}
	for (int i = 0; i < n_bad; i++)
		code = view_has_topics(cli, &v, &bad[i], 1);
	view_fini(&v);
	return n_bad && cli->n_args > 0 ? CLI_PARTLY : code;
}

#define JSON_TOPIC_CHANGES                                                                         \
	"TopicChangeList[topic:str result:str partitions:int? replication_factor:int? error:str?]"
#define JSON_TOPIC_DELETIONS                                                                       \
	"TopicChangeList[topic:str result:str partitions:int? replication_factor:int? error:str? " \
	"records:int? readers:[{group:str members:int unread:int?}]? "                             \
	"open_transactions:[{transactional_id:str open_ms:int}]? dead_letter_groups:[str]?]"

#define FLAG_PROPERTY { "property", 'X', "KEY=VALUE", "a librdkafka property; may be repeated" }

const struct cmd topics_commands[] = {
	{ "topics list", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "list topics with their partition count and replication factor", NULL,
	  "weir topics list -o name",
	  .json = "TopicList[topic:str partitions:int replication_factor:int "
		  "min_insync_replicas:int? under_replicated:int offline:int configs:int? id:str "
		  "read_only:bool]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .has_kafka = true,
	  .run = cmd_topics_list },
	{ "topics describe", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "show the partitions, replicas, lag and offsets of topics",
	  "Each replica reports its own offsets; `-` marks a replica that did not respond.",
	  "weir topics describe orders\nweir topics describe -o kafka",
	  .json = "TopicDescriptions[topic:str id:str replication_factor:int "
		  "min_insync_replicas:int? read_only:bool mirror:str? configs:<str> "
		  "partitions:[{partition:int leader:int "
		  "leader_epoch:int partition_epoch:int replicas:[int] isr:[int] elr:[int] "
		  "last_known_elr:[int] start:int hw:int leo:int ends:[{broker:int end:int}]}]]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .has_kafka = true,
	  .run = cmd_topics_describe },
	{ "topics create", "TOPIC...", 1, CLI_ARGS_MAX, "create topics", NULL,
	  "weir topics create orders -p 12 -r 3 -c min.insync.replicas=2\nweir topics create t "
	  "--replicas 1,2,3 --replicas 2,3,1",
	  .json = JSON_TOPIC_CHANGES, .run = cmd_topics_create,
	  .flags = { { "partitions", 'p', "N",
		       "number of partitions (default: the cluster's num.partitions)" },
		     { "replication-factor", 'r', "N",
		       "replicas per partition (default: default.replication.factor)" },
		     { "config", 'c', "KEY=VALUE", "a topic config; may be repeated" },
		     { "replicas", 0, "ID,ID,...",
		       "the replicas of one partition; repeat for partition 0, 1, ..." },
		     { "if-not-exists", 0, NULL, "do not fail if the topic exists" },
		     FLAG_DRY_RUN } },
	{ "topics delete", "TOPIC...", 1, CLI_ARGS_MAX, "delete topics and their records",
	  "On a terminal, confirm by typing the topic's name; otherwise pass --yes. A broker\n"
	  "that is down keeps the files as -stray directories. weir topics undelete restores a\n"
	  "topic from the trash, by default for up to an hour.",
	  "weir topics delete orders --yes", .json = JSON_TOPIC_DELETIONS,
	  .complete = COMPLETE_TOPICS, .run = cmd_topics_delete,
	  .flags = { FLAG_YES,
		     { "if-exists", 0, NULL, "do not fail if the topic does not exist" },
		     { "force", 0, NULL, "delete an internal topic even if it is in use" },
		     FLAG_DRY_RUN,
		     FLAG_PURGE } },
	{ "topics undelete", "TOPIC", 1, 1, "restore a deleted topic from the trash",
	  "Restores its records, configs and committed offsets. If several deleted topics had\n"
	  "this name, the latest that ever had records is restored; use weir trash restore to\n"
	  "choose another.",
	  "weir topics undelete orders\nweir topics undelete orders --as orders-old",
	  .json = JSON_RESTORED, .run = cmd_topics_undelete, .flags = { FLAGS_RESTORE } },
	{ "topics alter", "TOPIC", 1, 1, "add partitions to a topic",
	  "Existing records stay in their partitions.", "weir topics alter orders -p 24",
	  .json = JSON_TOPIC_CHANGES, .complete = COMPLETE_TOPICS, .run = cmd_topics_alter,
	  .flags = { { "partitions", 'p', "N", "the new number of partitions" }, FLAG_DRY_RUN } },
	{ "topics clone", "TOPIC NEW", 2, 2, "create an empty topic with the settings of another",
	  "Copies the partition count, the replication factor and the configs, but no records.",
	  "weir topics clone orders test", .json = JSON_TOPIC_CHANGES, .complete = COMPLETE_TOPICS,
	  .run = cmd_topics_clone, .flags = { FLAG_DRY_RUN } },
	{ "topics produce", "TOPIC [FILE]", 1, 2, "write records from standard input or a file",
	  "Each line is the value of one record. Keys choose the partition as in Java's client\n"
	  "(murmur2). The first failure stops the command, and the error names its line.\n"
	  "Delimiters take backslash escapes, such as those for a tab or a hexadecimal byte.",
	  "seq 1 1000 | weir topics produce orders\n"
	  "echo tea:3 | weir topics produce prices -K : -H source=shop\n"
	  "weir topics consume orders -o jsonl | weir topics produce copy -i jsonl",
	  .json = "ProducedList[partition:str records:int first_offset:int? last_offset:int?]",
	  .complete = COMPLETE_TOPICS, .run = cmd_topics_produce,
	  .flags = { { "input", 'i', "text|jsonl",
		       "jsonl: records as consume -o jsonl prints them" },
		     { "delimiter", 'd', "SEPARATOR",
		       "ends each record (default: a line end); if empty, all is one record" },
		     { "key-separator", 'K', "SEPARATOR",
		       "splits each line into a key and a value" },
		     { "key", 'k', "KEY", "the key of every record (default: null)" },
		     { "null", 0, "MARKER",
		       "a key or value equal to this is null, for tombstones" },
		     { "header", 'H', "KEY=VALUE", "a header for every record; may be repeated" },
		     { "partition", 'p', "N", "write every record to this partition" },
		     { "repartition", 0, NULL, "ignore the partitions that JSON lines name" },
		     { "timestamp", 0, "TIME",
		       "now, a UTC time, an age, or milliseconds since 1970" },
		     { "acks", 0, "all|1|0", "the acknowledgements to wait for (default: all)" },
		     { "compression", 'z', "CODEC",
		       "none (the default), gzip, snappy, lz4 or zstd" },
		     { "value-schema", 0, "SCHEMA",
		       "encode JSON values: latest, an id, SUBJECT or SUBJECT:VERSION" },
		     { "key-schema", 0, "SCHEMA", "encode JSON keys in the same way" },
		     { "value-message", 0, "NAME",
		       "the Protobuf message of values (default: the first)" },
		     { "key-message", 0, "NAME",
		       "the Protobuf message of keys (default: the first)" },
		     { "schema-registry", 0, "URL",
		       "the schema registry (default: schema.registry.url)" },
		     FLAG_PROPERTY } },
	{ "topics consume", "TOPIC...", 1, CLI_ARGS_MAX, "print the records of topics",
	  "Prints each value on a line, from the first record to the current end, and exits.\n"
	  "Offsets apply to each partition; -10 is ten before the end. A time is a UTC time, an\n"
	  "age such as 2h, or @ and milliseconds since 1970. A group continues at its committed\n"
	  "offsets, and commits what was printed. A format has %t topic, %p partition, %o offset,\n"
	  "%T timestamp, %d date, %k key, %s value, %K and %S their sizes, %h headers, and\n"
	  "backslash escapes; {hex} or {base64} may follow %k, %s and %h.\n"
	  "With --share it prints the records that the share group delivers, until none is left,\n"
	  "and acknowledges each after it was written out. A new share group starts at the latest\n"
	  "offset, unless its config share.auto.offset.reset says otherwise.",
	  "weir topics consume orders --from -10 --follow\n"
	  "weir topics consume orders --from 2h --until 1h -o jsonl\n"
	  "weir topics consume orders -g billing -n 100\n"
	  "weir topics consume orders --share -g workers --follow",
	  .json = "RecordList[topic:str partition:int offset:int timestamp:int? key:any value:any "
		  "headers:[{key:any value:any}]] | DecodedRecordList[topic:str partition:int "
		  "offset:int timestamp:int? key:any key_schema:any value:any value_schema:any "
		  "headers:[{key:any value:any}]]",
	  .complete = COMPLETE_TOPICS, .run = cmd_topics_consume,
	  .flags = { { "from", 0, "earliest|latest|OFFSET|TIME",
		       "where to start (default: earliest)" },
		     { "until", 0, "OFFSET|TIME|latest", "stop before this (default: latest)" },
		     { "count", 'n', "N", "stop after this many records" },
		     { "follow", 'f', NULL, "keep waiting for new records" },
		     { "partition", 'p', "ID,ID,...", "read only these partitions" },
		     { "group", 'g', "NAME", "read as a member of this consumer group" },
		     { "share", 0, NULL, "--group is a share group: read the topics as a queue" },
		     { "acknowledge", 0, "accept|release|reject",
		       "with --share: what to do with a printed record (default: accept)" },
		     { "isolation-level", 0, "read_committed|read_uncommitted",
		       "read_uncommitted includes aborted and open transactions" },
		     { "format", 'F', "PATTERN", "a format string for each record" },
		     { "null", 0, "MARKER",
		       "print this for a null key or value (default: nothing)" },
		     { "decode", 0, NULL, "print Avro, Protobuf and JSON Schema records as JSON" },
		     { "schema-registry", 0, "URL",
		       "decode with this registry (default: schema.registry.url)" },
		     { "search", 0, "TEXT",
		       "print only records with this text in the key, value or a header" },
		     FLAG_PROPERTY } },
	{ "topics redrive", "TOPIC", 1, 1, "send the dead letters in a topic back to their topics",
	  "Sends the dead letters that exist at its start, each to the partition that it came\n"
	  "from. A consumer group stores the progress, and a letter is committed only after its\n"
	  "record is written. The first failure stops the command; the next run continues there.",
	  "weir topics redrive dlq.jobs --dry-run\nweir topics redrive dlq.jobs -n 10 --to "
	  "jobs-retry",
	  .json = "RedriveList[topic:str records:int result:str]", .complete = COMPLETE_TOPICS,
	  .run = cmd_topics_redrive,
	  .flags = { { "from", 0, "earliest|latest|OFFSET|TIME",
		       "where the first run starts (default: earliest)" },
		     { "until", 0, "OFFSET|TIME|latest", "stop before this (default: latest)" },
		     { "count", 'n', "N", "stop after this many dead letters" },
		     { "to", 0, "NAME", "write to this topic instead" },
		     { "group", 'g', "NAME",
		       "the consumer group for the progress (default: weir-redrive.TOPIC)" },
		     { "originals", 0, NULL,
		       "if a dead letter has no copy, read the record from its topic" },
		     { "skip-failed", 0, NULL,
		       "name and skip the dead letters that cannot be sent (exit code 4)" },
		     { "compression", 'z', "CODEC",
		       "none (the default), gzip, snappy, lz4 or zstd" },
		     FLAG_DRY_RUN } },
	{ "topics trim", "TOPIC|TOPIC-PARTITION", 1, 1,
	  "delete the records before an offset or time",
	  "On a terminal, confirm by typing the name; otherwise pass --yes. Records above the\n"
	  "high watermark are never deleted. An offset beyond the end of the log is refused; use\n"
	  "latest to delete every record. The topic's cleanup.policy must include delete. Disk\n"
	  "space is freed in whole segments, within twice log.retention.check.interval.ms.",
	  "weir topics trim orders --before 2026-03-01T00:00:00Z --dry-run\nweir topics trim "
	  "orders-2 --before 120000 --yes",
	  .json = "TrimList[partition:str old_start:int start:int deleted:int result:str "
		  "error:str?]",
	  .complete = COMPLETE_TOPICS, .run = cmd_topics_trim,
	  .flags = { { "before", 0, "OFFSET|TIME|latest", "the first offset or UTC time to keep" },
		     { "dry-run", 0, NULL, "only count the records to delete" },
		     FLAG_YES,
		     FLAG_PURGE } },
	{ "topics compact", "TOPIC...", 1, CLI_ARGS_MAX,
	  "compact topics now, keeping the last record of each key",
	  "Compacts every replica up to its last record, without waiting for the dirty ratio.\n"
	  "The topic's cleanup.policy must include compact. Records newer than\n"
	  "min.compaction.lag.ms, or from the start of an open transaction on, are kept; the\n"
	  "exit code is still 0. It is also 0 if a replica is out of sync, and compacted only as\n"
	  "far as it has fetched. Replicas that move meanwhile are compacted in their new\n"
	  "place. After --timeout the exit code is 3 and compaction continues.",
	  "weir topics compact customers",
	  .json = "CompactedList[partition:str broker:int bytes_before:int bytes_after:int "
		  "records_gone:int result:str problem:str?]",
	  .complete = COMPLETE_TOPICS, .run = cmd_topics_compact },
	{ "topics compaction", "[TOPIC...]", 0, CLI_ARGS_MAX,
	  "list compacted partitions, the dirtiest first",
	  "Dirty bytes are those in closed segments that were written since the last compaction.\n"
	  "The column IN shows how soon the next compaction may start.",
	  "weir topics compaction\nweir topics compaction -w",
	  .json = "CompactionList[partition:str broker:int dirty_ratio:num dirty_bytes:int "
		  "clean_bytes:int state:str next_in_ms:int? last:str? problem:str?]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .run = cmd_topics_compaction },
	{ "topics find", "[TOPIC...]", 0, CLI_ARGS_MAX, "list the partitions that have a problem",
	  "The flags select partitions that meet any of the given conditions. Without flags, all\n"
	  "conditions apply.",
	  "weir topics find\nweir topics find --under-min-isr --offline -o name",
	  .json = "FindingList[partition:str leader:int replicas:[int] isr:[int] "
		  "min_insync_replicas:int? found:[str]]",
	  .complete = COMPLETE_TOPICS, .can_watch = true, .run = cmd_topics_find,
	  .flags = { { "offline", 0, NULL, "the partition has no leader" },
		     { "under-min-isr", 0, NULL,
		       "the ISR is below min.insync.replicas: acks=all writes fail" },
		     { "at-min-isr", 0, NULL, "the ISR is at min.insync.replicas" },
		     { "under-replicated", 0, NULL, "a replica is out of sync" },
		     { "unclean", 0, NULL, "the leader is recovering from an unclean election" },
		     { "not-preferred", 0, NULL, "the leader is not the preferred replica" },
		     { "moving", 0, NULL, "a reassignment is in progress" } } },
	{ 0 },
};
