/* prom.h - metrics in Prometheus' text format.  All samples of a name stand below its family. */
#pragma once
#include "common/base/metric.h"
#include "common/wire/writer.h"

#define PROM_TYPE "text/plain; version=0.0.4; charset=utf-8"

struct prom_label {
	const char *name;
	struct str text; /* null: the number */
	int64_t number;
};
struct prom_labels {
	const struct prom_label *v;
	size_t n;
};
#define PROM_LABELS(...)                                                                           \
	((struct prom_labels){ (const struct prom_label[]){ __VA_ARGS__ },                         \
			       ARRAY_LEN(((const struct prom_label[]){ __VA_ARGS__ })) })

void prom_family(struct writer *, const char *name, const char *kind, const char *help);
void prom_sample(struct writer *, const char *name, struct prom_labels, int64_t value);
void prom_seconds(struct writer *, const char *name, struct prom_labels, int64_t us);
void prom_real(struct writer *, const char *name, struct prom_labels, double); /* of any size */
/* A family of one sample without labels. */
void prom_one(struct writer *, const char *name, const char *kind, const char *help, int64_t);
void prom_gauge(struct writer *, const char *name, const char *help, double);

/* A histogram: what several threads have counted is added up first.  The label may be NULL. */
struct prom_times {
	int64_t n[METRIC_TIMES], count, sum_us;
};
void prom_times_add(struct prom_times *, const struct metric_times *);
void prom_histogram(struct writer *, const char *name, const struct prom_label *,
		    const struct prom_times *);
