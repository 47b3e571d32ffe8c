/* produce_input.c - see produce_input.h. */
#include "controller/cli/records/produce_input.h"

#include "controller/cli/base/times.h"
#include "controller/cli/records/record_client.h"
#include "controller/cli/records/record_json.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#define READ_BYTES (256 << 10)
#define JSON_LINE_BYTES_MAX (3 * PRODUCE_INPUT_BYTES_MAX) /* base64 and escapes lengthen a record */

/* ---- flags ----------------------------------------------------------------------------------- */

static int check_combinations(struct cli *cli, bool is_json)
{
	static const char *const text_flags[] = { "key-separator", "delimiter", "null" };

	for (size_t i = 0; is_json && i < ARRAY_LEN(text_flags); i++)
		if (cli_switch(cli, text_flags[i]))
			return cli_fail(cli, CLI_USAGE, "--%s does not apply to --input jsonl",
					text_flags[i]);
	if (cli_switch(cli, "key") && cli_switch(cli, "key-separator"))
		return cli_fail(cli, CLI_USAGE, "give either --key or --key-separator");
	if (cli_switch(cli, "partition") && cli_switch(cli, "repartition"))
		return cli_fail(cli, CLI_USAGE, "give either --partition or --repartition");
	return CLI_OK;
}

static struct str apply_null_text(const struct produce_input *in, struct str s)
{
	return str_eq(s, in->null_text) ? (struct str){ 0 } : s;
}

static int read_header_flags(struct cli *cli, struct produce_input *in)
{
	struct topic_record_header *headers =
		arena_must(&cli->mem, CLI_GIVEN_MAX * sizeof(*headers));
	const char *text;

	in->given.headers = headers;
	for (int i = 0; (text = cli_flag_at(cli, "header", i)); i++) {
		const char *equals = strchr(text, '=');

		if (!equals)
			return cli_fail(cli, CLI_USAGE, "--header %s: write KEY=VALUE", text);
		headers[i].key = (struct str){ text, (size_t)(equals - text) };
		headers[i].value = apply_null_text(in, str_of(equals + 1));
		in->given.n_headers++;
	}
	return CLI_OK;
}

static int read_record_flags(struct cli *cli, struct produce_input *in)
{
	const char *partition = cli_flag(cli, "partition"), *time = cli_flag(cli, "timestamp");
	struct topic_record *r = &in->given;

	*r = (struct topic_record){ .partition = -1, .offset = -1, .timestamp_ms = -1 };
	r->key = apply_null_text(in, str_of(cli_flag(cli, "key")));
	if (partition && (parse_i32(str_of(partition), &r->partition) || r->partition < 0))
		return cli_fail(cli, CLI_USAGE, "--partition %s: expected a number, 0 or more",
				partition);
	if (time && strcmp(time, "now") == 0)
		r->timestamp_ms = 0; /* librdkafka's word for the time of each call */
	else if (time &&
		 ((!time_read_ms(time, &r->timestamp_ms) && !time_read(time, &r->timestamp_ms)) ||
		  r->timestamp_ms <= 0))
		return cli_fail(cli, CLI_USAGE,
				"--timestamp %s: write now, 2026-03-01T12:00:00Z, 2h for two hours "
				"ago, or milliseconds (not seconds) since 1970, 1 or more",
				time);
	return read_header_flags(cli, in);
}

int produce_input_open(struct cli *cli, struct produce_input *in)
{
	const char *format = cli_flag(cli, "input"), *path = cli->n_args > 1 ? cli->args[1] : "-";
	int code;

	*in = (struct produce_input){ .is_json = format && strcmp(format, "jsonl") == 0,
				      .names_format = format != NULL,
				      .repartitions = cli_switch(cli, "repartition") };
	in->json_fields = (cli_switch(cli, "key-schema") ? 1u << RECORD_KEY : 0) |
			  (cli_switch(cli, "value-schema") ? 1u << RECORD_VALUE : 0);
	in->splitter.record_bytes_max = in->is_json ? JSON_LINE_BYTES_MAX : PRODUCE_INPUT_BYTES_MAX;
	arena_init(&in->mem, 4 * in->splitter.record_bytes_max);
	if (format && !in->is_json && strcmp(format, "text") != 0)
		return cli_fail(cli, CLI_USAGE, "--input %s: use text or jsonl", format);
	if (!record_client_read_escaped(cli, "delimiter", &in->splitter.delimiter) ||
	    !record_client_read_escaped(cli, "key-separator", &in->key_separator) ||
	    !record_client_read_escaped(cli, "null", &in->null_text))
		return CLI_USAGE;
	if (!str_null(in->key_separator) && !in->key_separator.n)
		return cli_fail(cli, CLI_USAGE, "--key-separator must not be empty");
	if ((code = check_combinations(cli, in->is_json)) || (code = read_record_flags(cli, in)))
		return code;
	if (strcmp(path, "-") != 0 && (in->fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
		return cli_fail(cli, errno == ENOENT ? CLI_MISSING : CLI_FAILED,
				"cannot open %s: %s", path, strerror(errno));
	return CLI_OK;
}

void produce_input_close(struct produce_input *in)
{
	if (in->fd > STDIN_FILENO)
		close(in->fd);
	byte_buffer_fini(&in->splitter.input);
	arena_fini(&in->mem);
}

const char *produce_input_get_unit(const struct produce_input *in)
{
	return str_null(in->splitter.delimiter) ? "line" : "record";
}

/* ---- records --------------------------------------------------------------------------------- */

void produce_input_read(struct produce_input *in, int wait_ms)
{
	struct byte_buffer *bytes = &in->splitter.input;
	ssize_t n;

	if (poll(&(struct pollfd){ .fd = in->fd, .events = POLLIN }, 1, wait_ms) <= 0)
		return;
	record_splitter_compact(&in->splitter);
	n = read(in->fd, byte_buffer_reserve(bytes, READ_BYTES), READ_BYTES);
	if (n >= 0) {
		bytes->n += (size_t)n;
		in->splitter.is_at_end = n == 0;
	} else if (errno != EINTR && errno != EAGAIN) {
		in->splitter.number++;
		in->problem =
			arena_printf(&in->mem, "cannot read the input: %s", strerror(errno)).at;
	}
}

static const char *explain_missing_separator(struct produce_input *in)
{
	struct str null = str_null(in->null_text) ? STR("NULL") : in->null_text;

	return arena_printf(&in->mem,
			    "the key separator is missing; for a record without a key, %swrite "
			    "%.*s%.*svalue",
			    str_null(in->null_text) ? "add --null NULL and " : "", (int)null.n,
			    null.at, (int)in->key_separator.n, in->key_separator.at)
		.at;
}

static const char *parse_text(struct produce_input *in, struct str text, struct topic_record *r)
{
	struct str separator = in->key_separator;

	*r = in->given;
	if (separator.n) {
		const char *found = memmem(text.at, text.n, separator.at, separator.n);
		size_t key_bytes = found ? (size_t)(found - text.at) : 0;

		if (!found)
			return explain_missing_separator(in);
		r->key = apply_null_text(in, (struct str){ text.at, key_bytes });
		text = (struct str){ found + separator.n, text.n - key_bytes - separator.n };
	}
	r->value = apply_null_text(in, text);
	return NULL;
}

/* Not an error, because a copy of a topic must keep whatever timestamps it has. */
static void warn_of_seconds(struct produce_input *in, int64_t timestamp)
{
	if (in->has_warned_of_seconds || !time_looks_like_seconds(timestamp))
		return;
	in->has_warned_of_seconds = true;
	fprintf(stderr,
		"warning: timestamp %lld looks like seconds. As milliseconds it is in 1970, so "
		"retention may delete such records at once: multiply by 1000, or add --timestamp "
		"now\n",
		(long long)timestamp);
}

/* Flags override the fields of the line; their headers follow the line's own. */
static const char *parse_json(struct produce_input *in, struct str line, struct topic_record *r)
{
	const struct topic_record *given = &in->given;
	struct topic_record_header *all;
	const char *problem;

	arena_reset(&in->mem);
	if ((problem = record_json_parse(&in->mem, line, in->json_fields, r)))
		return problem;
	if (given->partition >= 0 || in->repartitions)
		r->partition = given->partition;
	if (given->timestamp_ms >= 0)
		r->timestamp_ms = given->timestamp_ms;
	warn_of_seconds(in, r->timestamp_ms);
	if (!str_null(given->key))
		r->key = given->key;
	if (!given->n_headers)
		return NULL;
	all = arena_must(&in->mem, (r->n_headers + given->n_headers) * sizeof(*all));
	if (r->n_headers)
		memcpy(all, r->headers, r->n_headers * sizeof(*all));
	memcpy(all + r->n_headers, given->headers, given->n_headers * sizeof(*all));
	r->headers = all;
	r->n_headers += given->n_headers;
	return NULL;
}

/* A blank line is no JSON, but it may be the marker of --null. */
static bool is_skipped(const struct produce_input *in, struct str line)
{
	return (in->is_json || in->json_fields & 1u << RECORD_VALUE) && !str_trim(line).n &&
	       !str_eq(line, in->null_text);
}

bool produce_input_next(struct produce_input *in, struct topic_record *r)
{
	static const char *const problems[] = {
		[SPLIT_TOO_LONG] =
			"longer than the limit of 64 MiB, or 192 MiB of JSON; check the delimiter",
		[SPLIT_UTF16] = "the input looks like UTF-16; convert it with iconv -f UTF-16 -t "
				"UTF-8, or send its bytes unchanged with --delimiter",
		[SPLIT_CR_LINES] = "the input has carriage returns but no line feed; split it "
				   "with --delimiter '\\r', or convert it with tr '\\r' '\\n'",
	};
	enum record_split split;
	struct str text;

	if (in->problem)
		return false;
	do
		split = record_splitter_next(&in->splitter, &text);
	while (split == SPLIT_RECORD && is_skipped(in, text));
	if (split != SPLIT_RECORD) {
		in->problem = problems[split];
		return false;
	}
	if (in->splitter.number == 1 && !in->names_format &&
	    str_has_prefix(text, STR("{\"topic\":")))
		fputs("note: each line becomes a value; to copy the records that consume -o jsonl "
		      "printed, add --input jsonl\n",
		      stderr);
	in->problem = in->is_json ? parse_json(in, text, r) : parse_text(in, text, r);
	return !in->problem;
}
