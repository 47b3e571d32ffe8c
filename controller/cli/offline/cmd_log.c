/* cmd_log.c - weir log dump: prints segment files and checks every batch.
 *
 * Reading stops at the first invalid batch, as log recovery does; the indexes are checked
 * afterwards (verify.c).  --records decompresses; without it only batch headers are read. */
#include "common/base/text.h"
#include "common/wire/codec.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/json.h"
#include "controller/cli/local/local.h"
#include "controller/cli/base/out.h"
#include "controller/cli/offline/segments.h"
#include "controller/cli/offline/verify.h"

#include <inttypes.h>
#include <stdio.h>

#define INFLATED_MAX ((size_t)1 << 30)

struct dump {
	struct cli *cli;
	struct segment_reader reader;
	struct out out;
	struct codec_state *codecs;
	struct codec_buf inflated;
	bool with_records, quiet;
	int64_t batches, records, bytes, problems, next_offset;
};

static bool is_side_file(const char *path);
static void check_batch(struct dump *);
static void batch_row(struct dump *);
static void print_records(struct dump *);
static enum err dump_segment(struct dump *, const char *path);
static int dump_partition(struct dump *, const char *dir);
static int refuse(struct cli *, const char *path, enum err);
static int finish(struct dump *);

static int cmd_log_dump(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "OFFSETS", "offsets", OUT_LEFT },
		{ "EPOCH", "leader_epoch", OUT_RIGHT },
		{ "RECORDS", "records", OUT_RIGHT },
		{ "BYTES", "bytes", OUT_RIGHT },
		{ "AT", "position", OUT_RIGHT },
		{ "CODEC", "codec", OUT_LEFT },
		{ "PRODUCER", "producer_id", OUT_RIGHT },
		{ "P-EPOCH", "producer_epoch", OUT_RIGHT },
		{ "SEQUENCE", "base_sequence", OUT_RIGHT },
		{ "MAX TIME", "max_time", OUT_LEFT },
		{ "FLAGS", "flags", OUT_LEFT },
		{ "CRC", "crc", OUT_LEFT },
	};
	const char *path = local_log_path(cli);
	struct dump d = { .cli = cli,
			  .with_records = cli_switch(cli, "records"),
			  .quiet = cli_switch(cli, "verify") };
	enum err e;
	int code;

	if (is_side_file(path))
		return cli_fail(cli, CLI_USAGE,
				"%s is not a segment: segment files end in .log; weir log index "
				"shows an index",
				path);
	d.codecs = codec_state_new();
	codec_buf_init(&d.inflated, INFLATED_MAX);
	out_begin(&d.out, cli, "BatchList", columns, ARRAY_LEN(columns));
	e = dump_segment(&d, path);
	code = e == ERR_INVALID ? dump_partition(&d, path) : e ? refuse(cli, path, e) : CLI_OK;
	if (!code)
		code = finish(&d);
	else
		out_drop(&d.out);
	codec_buf_fini(&d.inflated);
	codec_state_free(d.codecs);
	return code;
}

static bool is_side_file(const char *path)
{
	static const char *const ends[] = { ".index", ".timeindex", ".txnindex", ".snapshot" };
	const char *end = strrchr(path, '.');

	for (size_t i = 0; end && i < ARRAY_LEN(ends); i++)
		if (strcmp(end, ends[i]) == 0)
			return true;
	return false;
}

static int refuse(struct cli *cli, const char *path, enum err e)
{
	return cli_fail(
		cli, e == ERR_NOT_FOUND ? CLI_MISSING : CLI_FAILED, "%s: %s", path,
		e == ERR_NOT_FOUND && !strchr(path, '/') && !strchr(path, '.')
			? "no such file; for a partition of the local cluster add --broker N"
		: e == ERR_NOT_FOUND ? "no such file"
		: e == ERR_INVALID   ? "it is named like a segment, but is not a file"
				     : err_text(e));
}

/* ERR_INVALID: it is no file. */
static enum err dump_segment(struct dump *d, const char *path)
{
	enum err e = segment_reader_open(&d->reader, d->cli, path);

	if (e)
		return e;
	while (!(e = segment_reader_next(&d->reader))) {
		check_batch(d);
		d->batches++;
		d->records += d->reader.batch.n_records;
		if (d->with_records)
			print_records(d);
		else if (!d->quiet)
			batch_row(d);
	}
	if (e != ERR_NOT_FOUND) {
		fprintf(stderr, "%s: at byte %" PRId64 " of %" PRId64 ": %s\n", d->reader.path,
			d->reader.at, d->reader.size,
			e == ERR_CORRUPT ? "the remaining bytes are not a complete batch"
					 : err_text(e));
		d->problems++;
	}
	if (d->quiet)
		d->problems += verify_indexes(d->reader.path);
	d->bytes += d->reader.at;
	segment_reader_close(&d->reader);
	return ERR_OK;
}

/* Its segments, one behind the other. */
static int dump_partition(struct dump *d, const char *dir)
{
	struct partition_reader r;
	enum err e = partition_reader_open(&r, d->cli, dir);

	if (e || r.n_segments == 0)
		return cli_fail(d->cli, CLI_MISSING,
				"%s is neither a segment nor a partition's directory; for a "
				"partition of a local cluster: weir log dump orders-0 --broker 1",
				dir);
	for (int i = 0; !e && i < r.n_segments; i++)
		e = dump_segment(d, r.segments[i]);
	partition_reader_close(&r);
	return e ? refuse(d->cli, d->reader.path, e) : CLI_OK;
}

static void problem(struct dump *d, const char *what)
{
	fprintf(stderr, "%s: at byte %" PRId64 ", offset %" PRId64 ": %s\n", d->reader.path,
		d->reader.batch_at, d->reader.batch.base_offset, what);
	d->problems++;
}

static void check_batch(struct dump *d)
{
	const struct batch *b = &d->reader.batch;

	if (!batch_crc_ok(b))
		problem(d, "the CRC does not match");
	if (d->batches && b->base_offset < d->next_offset)
		problem(d, "offsets go backwards");
	if (d->reader.batch_at == 0 && b->base_offset < segment_named_base(d->reader.path))
		problem(d, "the batch starts before the base offset in the file's name");
	if (b->n_records < 0 || b->last_offset_delta < 0)
		problem(d, "a negative record count or offset delta");
	d->next_offset = batch_last_offset(b) + 1;
}

static const char *flags_of(struct cli *cli, const struct batch *b)
{
	return arena_printf(&cli->mem, "%s%s%s%s",
			    b->attributes & BATCH_TRANSACTIONAL ? "transactional " : "",
			    b->attributes & BATCH_CONTROL ? "control " : "",
			    b->attributes & BATCH_LOG_APPEND_TIME ? "log-append-time " : "",
			    b->attributes & BATCH_DELETE_HORIZON ? "delete-horizon " : "")
		.at;
}

static void batch_row(struct dump *d)
{
	const struct batch *b = &d->reader.batch;
	struct arena *mem = &d->cli->mem;

	out_cell(
		&d->out,
		arena_printf(mem, "%" PRId64 "..%" PRId64, b->base_offset, batch_last_offset(b)).at,
		arena_printf(mem, "[%" PRId64 ",%" PRId64 "]", b->base_offset, batch_last_offset(b))
			.at);
	out_i64(&d->out, b->leader_epoch);
	out_i64(&d->out, b->n_records);
	out_i64(&d->out, b->size);
	out_i64(&d->out, d->reader.batch_at);
	out_z(&d->out, codec_name(b->attributes & BATCH_CODEC_MASK));
	if (b->producer_id < 0) {
		out_none(&d->out);
		out_none(&d->out);
		out_none(&d->out);
	} else {
		out_i64(&d->out, b->producer_id);
		out_i64(&d->out, b->producer_epoch);
		out_i64(&d->out, b->base_sequence);
	}
	out_z(&d->out, b->max_timestamp_ms < 0 ? "-" : text_of_time(d->cli, b->max_timestamp_ms));
	out_str(&d->out, str_trim(str_of(flags_of(d->cli, b))));
	d->out.color = batch_crc_ok(b) ? OUT_PLAIN : OUT_RED;
	out_z(&d->out, batch_crc_ok(b) ? "ok" : "BAD");
}

/* ---- records -------------------------------------------------------------------------------- */

static void print_headers(struct json *j, const struct record *r)
{
	struct header_walk w;
	struct str key, value;

	json_array(j, "headers");
	header_walk_init(&w, r);
	while (header_walk_next(&w, &key, &value)) {
		json_object(j, NULL);
		json_str(j, "key", key);
		json_str(j, "value", value);
		json_close(j);
	}
	json_close(j);
}

/* As key=value, because a key may occur more than once. */
static void print_headers_text(const struct record *r)
{
	struct header_walk w;
	struct str key, value;

	header_walk_init(&w, r);
	while (header_walk_next(&w, &key, &value)) {
		fputs("  ", stdout);
		json_str(&(struct json){ 0 }, NULL, key);
		putchar('=');
		json_str(&(struct json){ 0 }, NULL, value);
	}
}

static void print_record(struct dump *d, const struct record *r)
{
	struct json j = { 0 };

	if (d->cli->format == FORMAT_TABLE || d->cli->format == FORMAT_WIDE) {
		printf("%" PRId64 "  %s  ", r->offset,
		       r->timestamp_ms < 0 ? "-" : text_of_time(d->cli, r->timestamp_ms));
		json_str(&j, NULL, r->key);
		fputs("  ", stdout);
		j.used[0] = false;
		json_str(&j, NULL, r->value);
		print_headers_text(r);
		putchar('\n');
		return;
	}
	json_object(&j, NULL);
	json_i64(&j, "offset", r->offset);
	json_i64(&j, "timestamp_ms", r->timestamp_ms);
	json_str(&j, "key", r->key);
	json_str(&j, "value", r->value);
	print_headers(&j, r);
	json_close(&j);
	json_end(&j);
}

static void print_records(struct dump *d)
{
	const struct batch *b = &d->reader.batch;
	struct str body = { (const char *)b->at + BATCH_HEADER_BYTES,
			    (size_t)(b->size - BATCH_HEADER_BYTES) };
	struct record_walk w;
	struct record r;
	int codec = b->attributes & BATCH_CODEC_MASK;

	if (codec != CODEC_NONE) {
		if (codec_decompress(d->codecs, codec, body, &d->inflated)) {
			problem(d, "the records do not decompress");
			return;
		}
		body = (struct str){ (const char *)d->inflated.at, d->inflated.n };
	}
	record_walk_init(&w, b, (const uint8_t *)body.at, body.n);
	while (record_walk_next(&w, &r))
		if (!d->quiet)
			print_record(d, &r);
	if (w.bad)
		problem(d, "a record is malformed");
}

static int finish(struct dump *d)
{
	bool people = d->cli->format == FORMAT_TABLE || d->cli->format == FORMAT_WIDE;

	if (d->with_records || d->quiet)
		out_drop(&d->out);
	else
		out_end(&d->out);
	if (people)
		printf("%" PRId64 " batches, %" PRId64 " records, %" PRId64 " bytes, %" PRId64
		       " problems\n",
		       d->batches, d->records, d->bytes, d->problems);
	return d->problems ? CLI_FAILED : CLI_OK;
}

const struct cmd log_commands[] = {
	{ "log dump", "SEGMENT|DIR|TOPIC-PARTITION", 1, 1,
	  "print and check the batches of a segment or partition; needs no server", NULL,
	  "weir log dump 00000000000000000000.log --records\nweir log dump orders-0 --broker 1",
	  .json = "BatchList[offsets:[int] leader_epoch:int records:int bytes:int position:int "
		  "codec:str producer_id:int? producer_epoch:int? base_sequence:int? max_time:str? "
		  "flags:str? crc:str]",
	  .complete = COMPLETE_FILES, .run = cmd_log_dump,
	  .flags = { { "records", 0, NULL, "also print keys, values and headers" },
		     { "verify", 0, NULL,
		       "print only faults, including those of indexes; exit code 1 if any" },
		     { "broker", 0, "ID", "the local cluster's broker that holds TOPIC-PARTITION" },
		     FLAGS_LOCAL } },
	{ "log verify", "DIR...", 1, CLI_ARGS_MAX,
	  "check every file in a stopped broker's log directories; needs no server",
	  "DIR is one of log.dirs, or a partition directory in it. The command changes nothing\n"
	  "and prints one row per fault; the exit code is 1 if there is any. A running broker\n"
	  "checks and repairs what it reads, and all else every two weeks. To repair a replica\n"
	  "now, make sure that another one is in sync, stop the broker and move the partition\n"
	  "directory away. The broker then fetches the partition again.",
	  "weir log verify /var/lib/weir/broker-1", .json = "FaultList[file:str at:int? fault:str]",
	  .complete = COMPLETE_FILES, .run = cmd_log_verify },
	{ "log segments", "DIR|TOPIC-PARTITION", 1, 1,
	  "list a partition's segments with offsets, sizes and times; needs no server", NULL,
	  "weir log segments /var/lib/weir/broker-1/orders-0\nweir log segments orders-0 --broker "
	  "1",
	  .json = "SegmentList[segment:str first_offset:int? last_offset:int? records:int "
		  "batches:int bytes:int oldest:str? newest:str? index_entries:int? "
		  "time_entries:int? state:str]",
	  .complete = COMPLETE_FILES, .run = cmd_log_segments,
	  .flags = { { "broker", 0, "ID", "the local cluster's broker that holds TOPIC-PARTITION" },
		     FLAGS_LOCAL } },
	{ "log index", "FILE", 1, 1,
	  "print the entries of an .index or .timeindex file; needs no server", NULL,
	  "weir log index 00000000000000000000.index",
	  .json = "OffsetIndex[offset:int position:int] | TimeIndex[offset:int time:str]",
	  .complete = COMPLETE_FILES, .run = cmd_log_index },
	{ "log compare", "LOGDIR LOGDIR [LOGDIR...]", 2, 16,
	  "compare the replicas' files byte by byte; needs no server",
	  "Each LOGDIR is a broker's log directory. The logs are compared up to the high\n"
	  "watermark in replication-offset-checkpoint, or up to --below. Exit code 1 if a byte\n"
	  "differs or a LOGDIR lacks a partition that another one has. Compacted logs must agree\n"
	  "on the latest value of each key; a note counts the records that only some still have.",
	  "weir log compare b1/data b2/data b3/data --partition orders-0 --below 1200",
	  .json = JSON_COMPARISONS, .complete = COMPLETE_FILES, .run = cmd_log_compare,
	  .flags = { { "partition", 0, "TOPIC-PARTITION", "only this partition; may be repeated" },
		     { "below", 0, "OFFSET",
		       "compare up to this offset instead of the high watermark" } } },
	{ 0 },
};
