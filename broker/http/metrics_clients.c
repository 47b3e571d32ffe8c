/* metrics_clients.c - see metrics_clients.h. */
#include "broker/http/metrics_clients.h"

#include <stdlib.h>

#include "common/base/text.h"
#include "common/web/prom.h"

#define CLIENT_LABELS 3

struct line {
	const struct weir_client_metrics_response_client *client;
	const struct weir_client_metrics_response_sample *sample;
};

static const char *const drop_reasons[TELEMETRY_DROPS] = {
	[DROP_CLIENTS] = "clients",         [DROP_NAMES] = "names",
	[DROP_SERIES] = "series",           [DROP_LABELS] = "labels",
	[DROP_UNSUPPORTED] = "unsupported",
};

static void write_totals(struct writer *w, const struct telemetry_report *r)
{
	const char *pushes = "weir_telemetry_pushes_total",
		   *dropped = "weir_telemetry_dropped_total";

	prom_one(w, "weir_telemetry_series", "gauge",
		 "Series that clients have pushed to this broker.", r->n_series);
	prom_family(w, pushes, "counter", "Pushes of client metrics.");
	prom_sample(w, pushes, PROM_LABELS({ .name = "result", .text = STR("accepted") }),
		    r->accepted_pushes);
	prom_sample(w, pushes, PROM_LABELS({ .name = "result", .text = STR("rejected") }),
		    r->rejected_pushes);
	prom_family(w, dropped, "counter", "Clients and samples that were not stored.");
	for (int k = 0; k < TELEMETRY_DROPS; k++)
		prom_sample(w, dropped,
			    PROM_LABELS({ .name = "reason", .text = str_of(drop_reasons[k]) }),
			    r->dropped[k]);
}

/* Sets the first CLIENT_LABELS labels. */
static void label_client(const struct weir_client_metrics_response_client *c, char id[UUID_TEXT],
			 struct prom_label *labels)
{
	uuid_text(c->instance_id, id);
	labels[0] = (struct prom_label){ .name = "principal", .text = c->principal };
	labels[1] = (struct prom_label){ .name = "client_id", .text = c->client_id };
	labels[2] = (struct prom_label){ .name = "client_instance_id", .text = str_of(id) };
}

static void write_client_info(struct writer *w, const struct weir_client_metrics_response *m)
{
	const char *name = "weir_telemetry_client_info";
	char id[UUID_TEXT];

	prom_family(w, name, "gauge", "The library and the group of a client that pushes metrics.");
	for (int32_t i = 0; i < m->n_clients; i++) {
		const struct weir_client_metrics_response_client *c = &m->clients[i];
		struct prom_label labels[] = {
			[CLIENT_LABELS] = { .name = "software", .text = c->software_name },
			{ .name = "version", .text = c->software_version },
			{ .name = "group_id", .text = c->group_id },
		};

		label_client(c, id, labels);
		prom_sample(w, name, (struct prom_labels){ labels, ARRAY_LEN(labels) }, 1);
	}
}

/* A zero byte follows the names in a report: see metrics_store_copy. */
static void write_line(struct writer *w, const struct line *line, bool starts_family)
{
	const struct weir_client_metrics_response_sample *s = line->sample;
	struct prom_label labels[CLIENT_LABELS + TELEMETRY_LABELS_MAX];
	size_t n = CLIENT_LABELS;
	char id[UUID_TEXT];

	/* The type follows from the name alone, so clients cannot disagree about it. */
	if (starts_family)
		prom_family(w, s->prometheus_name.at,
			    str_has_suffix(s->prometheus_name, STR("_total")) ? "counter" : "gauge",
			    "Pushed by clients.");
	label_client(line->client, id, labels);
	for (int32_t i = 0; i < s->n_labels; i++)
		labels[n++] = (struct prom_label){ .name = s->labels[i].name.at,
						   .text = s->labels[i].value };
	prom_real(w, s->prometheus_name.at, (struct prom_labels){ labels, n }, s->value);
}

static int compare_lines(const void *a, const void *b)
{
	const struct line *x = a, *y = b;
	int order = str_cmp(x->sample->prometheus_name, y->sample->prometheus_name);

	return order ? order
		     : memcmp(x->client->instance_id.b, y->client->instance_id.b,
			      sizeof(struct uuid));
}

void metrics_write_clients(struct writer *w, const struct telemetry_report *r)
{
	const struct weir_client_metrics_response *m = &r->metrics;
	struct line *lines;
	size_t n = 0;

	if (m->subscriptions == 0)
		return;
	write_totals(w, r);
	write_client_info(w, m);
	lines = mem_alloc(((size_t)r->n_series + 1) * sizeof(*lines));
	for (int32_t i = 0; i < m->n_clients; i++)
		for (int32_t k = 0; k < m->clients[i].n_samples; k++)
			lines[n++] = (struct line){ &m->clients[i], &m->clients[i].samples[k] };
	qsort(lines, n, sizeof(*lines), compare_lines);
	for (size_t i = 0; i < n; i++)
		write_line(w, &lines[i],
			   i == 0 || !str_eq(lines[i - 1].sample->prometheus_name,
					     lines[i].sample->prometheus_name));
	mem_free(lines);
}
