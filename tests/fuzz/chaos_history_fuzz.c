/* chaos_history_fuzz.c - arbitrary bytes as a history: parsed, checked and made into a report. */
#include <stdlib.h>

#include "controller/cli/chaos/check/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void check_result(const struct check_result *r)
{
	char *page = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&page, &n);

	ASSERT(out != NULL);
	ASSERT(r->status != CHECK_PASSED || (r->n_acknowledged > 0 && !r->incomplete));
	ASSERT(r->n_acknowledged + r->n_failed + r->n_unknown == r->n_sent);
	report_write_page(out, r, "title", r->incomplete ? r->incomplete : "");
	ASSERT(!fclose(out) && !strstr(page, "<script"));
	free(page);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	char *text = mem_alloc(n), why[512];
	struct text error;
	struct checker *c = checker_new();
	struct history_reader reader = { .on_event = checker_add_event,
					 .user = c,
					 .error = &error };

	memcpy(text, bytes, n);
	text_init(&error, why, sizeof why);
	if (history_read_lines(&reader, text, n))
		check_result(checker_finish(c, reader.is_cut));
	else
		ASSERT(error.n > 0 && reader.line > 0);
	checker_free(c);
	mem_free(text);
	return 0;
}
