/* telemetry_fuzz.c - arbitrary bytes as a client's metrics, after one byte that chooses the codec.
 * Whatever is stored has valid names, and stays on its own line of /metrics. */
#include "broker/http/metrics_clients.h"
#include "common/base/text.h"
#include "common/web/job_text.h"
#include "common/wire/codec.h"

#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n);

static void write_report(void *report, struct writer *w)
{
	metrics_write_clients(w, report);
}

static void check_text(struct telemetry_report *report)
{
	struct job_text written;
	struct str text, line;
	int32_t n_lines = 0;

	job_text_write(&written, write_report, report);
	text = (struct str){ (const char *)written.text->at, written.text->len - 1 };
	ASSERT(str_is_utf8(text));
	while (str_cut(&text, '\n', &line)) {
		n_lines += str_has_prefix(line, STR("kafka_client_"));
		ASSERT(str_has_prefix(line, STR("kafka_client_")) ||
		       str_has_prefix(line, STR("weir_telemetry_")) ||
		       str_has_prefix(line, STR("# ")));
	}
	ASSERT(n_lines == report->n_series);
	job_text_fini(&written);
}

static void check_names(const struct weir_client_metrics_response_client *c)
{
	for (int32_t i = 0; i < c->n_samples; i++) {
		const struct weir_client_metrics_response_sample *s = &c->samples[i];

		ASSERT(strspn(s->prometheus_name.at, NAME_BYTES) == s->prometheus_name.n);
		for (int32_t k = 0; k < s->n_labels; k++) {
			ASSERT(strspn(s->labels[k].name.at, NAME_BYTES) == s->labels[k].name.n);
			ASSERT(k == 0 || str_cmp(s->labels[k - 1].name, s->labels[k].name) < 0);
		}
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n)
{
	struct metrics_order order = { .prefixes = &STR("*"), .n_prefixes = 1 };
	struct telemetry_client client = { .principal = STR("User:a") };
	struct telemetry_report report = { .metrics.subscriptions = 1 };
	struct telemetry_payload payload;
	struct telemetry_samples samples;
	struct metrics_store store;
	struct arena mem;

	if (n == 0)
		return 0;
	payload = (struct telemetry_payload){ { (const char *)bytes + 1, n - 1 },
					      bytes[0] % CODECS,
					      65536 };
	arena_init(&mem, (size_t)16 << 20);
	metrics_store_init(&store, 1);
	if (samples_decode(&payload, &order, &mem, &samples) == KERR_NONE) {
		ASSERT(metrics_store_open(&store, &client));
		metrics_store_add(&store, &client, &samples, 0);
		metrics_store_add(&store, &client, &samples, 0);
		metrics_store_copy(&store, &(struct weir_client_metrics_request){ 0 }, 0, &mem,
				   &report.metrics);
		report.n_series = store.n_series;
		if (report.metrics.n_clients > 0)
			check_names(&report.metrics.clients[0]);
		check_text(&report);
	}
	metrics_store_fini(&store);
	arena_fini(&mem);
	return 0;
}
