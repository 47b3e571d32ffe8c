/* record_printer.c - see record_printer.h. */
#include "controller/cli/records/record_printer.h"

#include "controller/cli/base/out.h"
#include "controller/cli/records/record_client.h"
#include "controller/cli/records/record_json.h"
#include "controller/cli/records/stop_signal.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#define FORMAT_DEFAULT "%s\\n"
#define FORMAT_FOR_WIDE "%t-%p\\t%o\\t%d\\t%k\\t%s\\t%h\\n"

void record_printer_init(struct record_printer *p, struct cli *cli)
{
	*p = (struct record_printer){ .cli = cli };
	record_output_init(&p->output, STDOUT_FILENO);
}

void record_printer_fini(struct record_printer *p)
{
	record_output_fini(&p->output);
	record_decoder_close(&p->decoder);
	text_search_fini(&p->search);
	mem_free(p->headers.v);
}

static bool is_json(const struct cli *cli)
{
	return cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL;
}

int record_printer_read_flags(struct record_printer *p)
{
	struct cli *cli = p->cli;
	const char *text = cli_flag(cli, "format"), *problem;

	if (!cli_number(cli, "count", INT64_MAX, &p->count_max))
		return CLI_USAGE;
	p->decodes = cli_switch(cli, "decode") || cli_switch(cli, "schema-registry");
	p->search.text = str_of(cli_flag(cli, "search"));
	if (!str_null(p->search.text) && cli_switch(cli, "group"))
		return cli_fail(cli, CLI_USAGE,
				"give either --search or --group: the group would lose the records "
				"that do not match");
	if (cli->columns || cli->sort_by || (!is_json(cli) && !out_is_for_people(cli)))
		return cli_fail(
			cli, CLI_USAGE,
			"records are not a table: use --format, -o wide, -o json or -o jsonl");
	if (text && cli->format != FORMAT_TABLE)
		return cli_fail(cli, CLI_USAGE, "give either --format or --output");
	if (is_json(cli) && cli_switch(cli, "null"))
		return cli_fail(cli, CLI_USAGE, "--null does not apply to JSON, which has null");
	if (!text)
		text = cli->format == FORMAT_WIDE ? FORMAT_FOR_WIDE : FORMAT_DEFAULT;
	if ((problem = record_format_parse(&cli->mem, str_of(text), &p->format)))
		return cli_fail(cli, CLI_USAGE, "--format %s: %s", text, problem);
	p->format.escapes_controls = cli->format == FORMAT_WIDE || isatty(STDOUT_FILENO);
	return record_client_read_escaped(cli, "null", &p->format.null_text) ? CLI_OK : CLI_USAGE;
}

int record_printer_open_registry(struct record_printer *p)
{
	bool needs_both = is_json(p->cli) || p->search.text.n;

	if (!p->decodes)
		return CLI_OK;
	p->decoder.is_wanted[RECORD_KEY] = needs_both || record_format_has_text(&p->format, "k");
	p->decoder.is_wanted[RECORD_VALUE] = needs_both || record_format_has_text(&p->format, "sv");
	return record_decoder_open(&p->decoder, p->cli);
}

void record_printer_begin(struct record_printer *p)
{
	if (p->cli->format != FORMAT_JSON)
		return;
	byte_buffer_add(&p->output.buffer, STR("{\"kind\":\""));
	byte_buffer_add(&p->output.buffer, str_of(p->decodes ? "DecodedRecordList" : "RecordList"));
	byte_buffer_add(&p->output.buffer, STR("\",\"version\":1,\"items\":["));
}

static bool matches_search(struct text_search *search, const struct topic_record *r)
{
	for (int i = 0; i < RECORD_FIELDS; i++) {
		const struct decoded_field *d = record_get_decoded(r, i);
		struct str stored = i == RECORD_KEY ? r->key : r->value;

		if (text_search_matches(search, d && d->is_json ? d->text : stored))
			return true;
	}
	for (size_t i = 0; i < r->n_headers; i++)
		if (text_search_matches(search, r->headers[i].key) ||
		    text_search_matches(search, r->headers[i].value))
			return true;
	return false;
}

void record_printer_add(struct record_printer *p, struct topic_record *record)
{
	struct byte_buffer *out = &p->output.buffer;

	if (p->decodes)
		record_decoder_decode(&p->decoder, record);
	if (p->search.text.n && !matches_search(&p->search, record))
		return;
	if (p->cli->format == FORMAT_JSON)
		byte_buffer_add(out, p->count ? STR(",\n") : STR("\n"));
	if (is_json(p->cli))
		record_json_write(record, out);
	else
		record_format_write(&p->format, record, out);
	if (p->cli->format == FORMAT_JSONL)
		byte_buffer_add(out, STR("\n"));
	p->count++;
}

void record_printer_end(struct record_printer *p)
{
	if (p->cli->format == FORMAT_JSON)
		byte_buffer_add(&p->output.buffer, STR("]}\n"));
	record_output_flush(&p->output);
}

int record_printer_choose_ending(struct record_printer *p, bool is_complete, int *code)
{
	int error = p->output.error;

	if (error && !*code && error != EPIPE && error != EINTR)
		*code = cli_fail(p->cli, CLI_FAILED, "cannot write the output: %s",
				 strerror(error));
	if (*code || (!error && is_complete))
		return 0;
	return stop_signal_get() ? stop_signal_get() : SIGPIPE;
}
