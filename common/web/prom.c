/* prom.c - see prom.h. */
#include "common/web/prom.h"

#include <stdio.h>

#include "common/base/text.h"
#include "common/crypto/crypto.h"

#define LABEL_BYTES 1000 /* a longer text is cut; escaped it may have three times as many */
#define DIGEST_BYTES 8

static void put(struct writer *w, const char *text)
{
	writer_raw(w, text, strlen(text));
}

/* Without printf: a page may have a million of them. */
static void put_number(struct writer *w, int64_t v)
{
	uint64_t left = v < 0 ? -(uint64_t)v : (uint64_t)v;
	char digits[24];
	size_t at = sizeof(digits);

	do
		digits[--at] = (char)('0' + left % 10);
	while (left /= 10);
	if (v < 0)
		digits[--at] = '-';
	writer_raw(w, digits + at, sizeof(digits) - at);
}

/* A label that lost bytes ends in a digest of all of them: two names must never be one series. */
static void append_digest(struct text *quoted, struct str name)
{
	uint8_t hash[HASH_SIZE_MAX];

	hash_of(HASH_SHA256, name, hash);
	quoted->n--; /* the closing quote */
	text_str(quoted, STR("~"));
	for (int i = 0; i < DIGEST_BYTES; i++)
		text_printf(quoted, "%02x", hash[i]);
	text_str(quoted, STR("\""));
}

static void put_value(struct writer *w, const struct prom_label *l)
{
	if (str_null(l->text)) {
		put(w, "\"");
		put_number(w, l->number);
		put(w, "\"");
		return;
	}
	char quoted[3 * LABEL_BYTES + 2 * DIGEST_BYTES + 8];
	struct text t;

	text_init(&t, quoted, sizeof(quoted));
	text_label(&t, (struct str){ l->text.at, size_min(l->text.n, LABEL_BYTES) });
	if (l->text.n > LABEL_BYTES || !str_is_utf8(l->text))
		append_digest(&t, l->text);
	writer_raw(w, quoted, t.n);
}

static void put_name(struct writer *w, const char *name, struct prom_labels labels)
{
	put(w, name);
	for (size_t i = 0; i < labels.n; i++) {
		put(w, i ? "," : "{");
		put(w, labels.v[i].name);
		put(w, "=");
		put_value(w, &labels.v[i]);
	}
	put(w, labels.n ? "} " : " ");
}

static void put_fixed(struct writer *w, const char *name, struct prom_labels labels, double v)
{
	char text[48];

	(void)snprintf(text, sizeof(text), "%.6f\n", v);
	put_name(w, name, labels);
	put(w, text);
}

void prom_family(struct writer *w, const char *name, const char *kind, const char *help)
{
	const char *parts[] = { "# HELP ", name, " ", help, "\n# TYPE ", name, " ", kind, "\n" };

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		put(w, parts[i]);
}

void prom_sample(struct writer *w, const char *name, struct prom_labels labels, int64_t value)
{
	put_name(w, name, labels);
	put_number(w, value);
	put(w, "\n");
}

void prom_seconds(struct writer *w, const char *name, struct prom_labels labels, int64_t us)
{
	put_fixed(w, name, labels, (double)us / 1e6);
}

void prom_real(struct writer *w, const char *name, struct prom_labels labels, double v)
{
	char text[48];

	(void)snprintf(text, sizeof(text), "%.15g\n", v);
	put_name(w, name, labels);
	put(w, text);
}

void prom_one(struct writer *w, const char *name, const char *kind, const char *help, int64_t v)
{
	prom_family(w, name, kind, help);
	prom_sample(w, name, (struct prom_labels){ 0 }, v);
}

void prom_gauge(struct writer *w, const char *name, const char *help, double v)
{
	prom_family(w, name, "gauge", help);
	put_fixed(w, name, (struct prom_labels){ 0 }, v);
}

void prom_times_add(struct prom_times *to, const struct metric_times *t)
{
	for (int place = 0; place < METRIC_TIMES; place++) {
		int64_t n = metric_read(&t->n[place]);

		to->n[place] += n;
		to->count += n;
	}
	to->sum_us += metric_read(&t->sum_us);
}

void prom_histogram(struct writer *w, const char *name, const struct prom_label *label,
		    const struct prom_times *t)
{
	struct prom_label v[2] = { label ? *label : (struct prom_label){ 0 } };
	struct prom_labels own = { v, label != NULL };
	int64_t so_far = 0;

	for (int place = 0; place < METRIC_TIMES; place++) {
		char most[32] = "+Inf";

		if (place < METRIC_TIMES - 1)
			snprintf(most, sizeof(most), "%.6f", (double)metric_time_max(place) / 1e6);
		v[own.n] = (struct prom_label){ .name = "le", .text = str_of(most) };
		put(w, name);
		prom_sample(w, "_bucket", (struct prom_labels){ v, own.n + 1 },
			    so_far += t->n[place]);
	}
	put(w, name);
	prom_seconds(w, "_sum", own, t->sum_us);
	put(w, name);
	prom_sample(w, "_count", own, t->count);
}
