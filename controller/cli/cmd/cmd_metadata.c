/* cmd_metadata.c - weir metadata log dump and snapshot show: records of the metadata log. */
#include "common/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/client/log_reader.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/record_print.h"

#include <inttypes.h>
#include <stdio.h>

#define FOLLOW_MS 100

/* -o json wraps the entries into one object; any other form but text gives one a line. */
struct dump {
	struct cli *cli;
	struct record_names names;
	const char *kind;
	int64_t printed;
};

static int read_range(struct cli *, int64_t *from, int64_t *to);
static void begin(struct dump *);
static void print_entry(struct dump *, int64_t offset, int64_t epoch, const Weir__MetadataRecord *);
static int end(struct dump *, int code);

/* To the end of what is asked for, or for ever with --follow. */
static int print_pages(struct dump *d, Weir__LogEntries *page, int64_t from, int64_t to)
{
	bool follow = cli_switch(d->cli, "follow");
	struct arena_mark mark = arena_mark(&d->cli->mem);
	int code;

	for (;;) {
		for (size_t i = 0; i < page->n_entries && page->entries[i]->offset < to; i++) {
			const Weir__LogEntry *entry = page->entries[i];

			print_entry(d, entry->offset, entry->epoch, entry->record);
			from = entry->offset + 1;
		}
		if (from >= to || (!follow && (from >= page->end || page->n_entries == 0)))
			return CLI_OK;
		if (page->n_entries == 0) {
			fflush(stdout);
			cli_sleep_ms(FOLLOW_MS);
		}
		arena_release(&d->cli->mem, mark);
		if ((code = log_reader_follow(d->cli, from, to - from, &page)))
			return code;
		from = log_reader_skip_deleted(page, from);
	}
}

static int cmd_metadata_log_dump(struct cli *cli)
{
	struct dump d = { .cli = cli, .kind = "MetadataLog" };
	const Weir__Snapshot *snapshot;
	Weir__LogEntries *page;
	int64_t from, to;
	int code = read_range(cli, &from, &to);

	if (cli_switch(cli, "follow") && cli->format == FORMAT_JSON)
		cli->format = FORMAT_JSONL; /* there is no end at which to close the list */

	/* Topics that the dump does not see being created have their names from the snapshot. */
	if (code || (code = log_reader_snapshot(cli, &snapshot)) ||
	    (code = log_reader_page(cli, from, to - from, &page)))
		return code;
	begin(&d);
	for (size_t r = 0; r < snapshot->n_records; r++)
		record_names_learn(&d.names, snapshot->records[r]);
	if (from < page->start)
		fprintf(stderr,
			"the log starts at offset %" PRId64
			": earlier records are in the snapshot (weir metadata snapshot show)\n",
			page->start);
	code = print_pages(&d, page, i64_max(from, page->start), to);
	return end(&d, code);
}

static int cmd_metadata_snapshot_show(struct cli *cli)
{
	struct dump d = { .cli = cli, .kind = "MetadataSnapshot" };
	const Weir__Snapshot *snapshot;
	int code = log_reader_snapshot(cli, &snapshot);

	if (code)
		return code;
	begin(&d);
	for (size_t i = 0; i < snapshot->n_records; i++)
		print_entry(&d, snapshot->offset, -1, snapshot->records[i]);
	return end(&d, CLI_OK);
}

/* ---- asking ---------------------------------------------------------------------------------- */

/* "N..M", "N..", "..M", "N" */
static int read_range(struct cli *cli, int64_t *from, int64_t *to)
{
	const char *text = cli_flag(cli, "offset"), *dots = text ? strstr(text, "..") : NULL;
	struct str head = { text, !text ? 0 : dots ? (size_t)(dots - text) : strlen(text) };

	*from = 0;
	*to = INT64_MAX;
	if ((head.n && parse_i64(head, from)) ||
	    (dots && dots[2] && parse_i64(str_of(dots + 2), to)) || *from < 0)
		return cli_fail(cli, CLI_USAGE, "--offset %s: write N..M, N.. or N", text);
	if (text && !dots)
		*to = *from + 1;
	return CLI_OK;
}

/* ---- printing -------------------------------------------------------------------------------- */

static bool is_text(const struct cli *cli)
{
	return cli->format == FORMAT_TABLE || cli->format == FORMAT_WIDE;
}

static void begin(struct dump *d)
{
	record_names_init(&d->names, d->cli);
	if (d->cli->format == FORMAT_JSON)
		printf("{\"kind\":\"%s\",\"version\":1,\"items\":[", d->kind);
}

static int end(struct dump *d, int code)
{
	record_names_fini(&d->names);
	if (d->cli->format == FORMAT_JSON)
		puts("]}");
	return code;
}

static void print_json(struct dump *d, int64_t offset, int64_t epoch, const Weir__MetadataRecord *r)
{
	struct json j = { 0 };

	if (d->cli->format == FORMAT_JSON)
		fputs(d->printed ? ",\n" : "\n", stdout);
	json_object(&j, NULL);
	json_i64(&j, "offset", offset);
	if (epoch >= 0)
		json_i64(&j, "epoch", epoch);
	else
		json_str(&j, "epoch", (struct str){ 0 });
	json_str(&j, "time", str_of(r->has_time_ms ? text_of_time(d->cli, r->time_ms) : NULL));
	json_str(&j, "type", str_of(record_kind(r)));
	record_print_json(&j, "record", r);
	json_close(&j);
	if (d->cli->format != FORMAT_JSON)
		json_end(&j);
}

/* epoch -1: part of a snapshot, which has none. */
static void print_entry(struct dump *d, int64_t offset, int64_t epoch,
			const Weir__MetadataRecord *r)
{
	record_names_learn(&d->names, r);
	if (is_text(d->cli)) {
		printf("%-6" PRId64, offset);
		if (epoch >= 0)
			printf("  e%" PRId64, epoch);
		if (r->has_time_ms && d->cli->format == FORMAT_WIDE)
			printf("  %s", text_of_time(d->cli, r->time_ms));
		printf("  %-16s", record_kind(r));
		record_print_text(&d->names, r);
		putchar('\n');
	} else {
		print_json(d, offset, epoch, r);
	}
	d->printed++;
}

#define FLAG_AT { "at", 0, "OFFSET", "show the state after the record at this offset" }
#define JSON_RECORDS "[offset:int epoch:int? time:str? type:str record:any]"

const struct cmd metadata_commands[] = {
	{ "metadata log dump", "", 0, 0, "print the records of the metadata log", NULL,
	  "weir metadata log dump --offset 100..200\nweir metadata log dump -o jsonl",
	  .json = "MetadataLog" JSON_RECORDS, .run = cmd_metadata_log_dump,
	  .sight = VISIBILITY_LISTS,
	  .flags = { { "follow", 'f', NULL, "keep printing new records" },
		     { "offset", 0, "N..M", "from N to just before M; either may be omitted" } } },
	{ "metadata snapshot show", "", 0, 0, "print the current metadata as records", NULL,
	  "weir metadata snapshot show -o jsonl", .json = "MetadataSnapshot" JSON_RECORDS,
	  .run = cmd_metadata_snapshot_show, .sight = VISIBILITY_LISTS },
	{ "metadata snapshot list", "[DIR...]", 0, 16,
	  "list the controllers' snapshots and log files; needs no server",
	  "DIR is a controller's metadata.log.dir. The default is the local cluster.",
	  "weir metadata snapshot list /var/lib/weir/controller-101",
	  .json = "MetadataFileList[dir:str file:str kind:str offset:int bytes:int written:str]",
	  .complete = COMPLETE_FILES, .run = cmd_metadata_snapshot_list, .flags = { FLAGS_LOCAL } },
	{ "metadata snapshot save", "FILE", 1, 1, "save the current metadata and its log to a file",
	  "Every command that reads metadata accepts the file with --saved FILE, on any machine.\n"
	  "An existing file is never overwritten.",
	  "weir metadata snapshot save incident.weir\nweir partitions list --saved incident.weir",
	  .json = "SavedMetadata{file:str offset:int log_entries:int bytes:int}",
	  .complete = COMPLETE_FILES, .run = cmd_metadata_snapshot_save,
	  .sight = VISIBILITY_ALL | VISIBILITY_QUOTAS | VISIBILITY_MIRROR_PATTERNS |
		   VISIBILITY_PLANS },
	{ "metadata ls", "[PATH]", 0, 1, "list the entries under a path of the metadata tree", NULL,
	  "weir metadata ls /topics", .json = "MetadataNames[name:str]", .complete = COMPLETE_PATHS,
	  .run = cmd_metadata_ls, .sight = VISIBILITY_LISTS, .flags = { FLAG_AT } },
	{ "metadata cat", "[PATH]", 0, 1,
	  "print the values at and under a path of the metadata tree", NULL,
	  "weir metadata cat /topics/orders/2\nweir metadata cat /topics/orders --at 15",
	  .json = "MetadataTree[path:str key:str value:any]", .complete = COMPLETE_PATHS,
	  .run = cmd_metadata_cat, .sight = VISIBILITY_LISTS, .flags = { FLAG_AT } },
	{ "metadata diff", "A [B]", 1, 2, "compare two states of the metadata",
	  "A and B are each an offset (the state after that record), a file from weir metadata\n"
	  "snapshot save, or `now` (the default for B). Exit code 1 if they differ.",
	  "weir metadata diff 5 15\nweir metadata diff before.weir",
	  .json = "MetadataDiff[change:str path:str key:str old:any new:any]",
	  .complete = COMPLETE_FILES, .run = cmd_metadata_diff,
	  .sight = VISIBILITY_ALL | VISIBILITY_QUOTAS },
	{ 0 },
};
