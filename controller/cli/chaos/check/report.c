/* report.c - writes the HTML report of a chaos run, with its charts as inline SVG. */
#include "controller/cli/chaos/check/report.h"

#include <inttypes.h>
#include <math.h>

/* A chart's drawing area, in the units of its SVG. */
#define LEFT 64.0
#define TOP 36.0
#define WIDTH 920.0
#define HEIGHT 190.0
#define LABEL_CHAR_WIDTH 6.5

static const char page_head[] =
	"<!DOCTYPE html>\n<html lang=en><meta charset=utf-8>\n"
	"<meta name=viewport content='width=device-width,initial-scale=1'>\n"
	"<meta http-equiv=Content-Security-Policy "
	"content=\"default-src 'none'; style-src 'unsafe-inline'\">\n<style>\n"
	":root{color-scheme:light dark;--ground:#f6f7f9;--card:#fff;--ink:#1b2430;--soft:#5c6878;"
	"--line:#dde2e9;--blue:#2a6fb8;--red:#b3261e;--amber:#a86d00;--green:#1d6b3a}\n"
	"@media(prefers-color-scheme:dark){:root{--ground:#12161c;--card:#1b212a;--ink:#e4e9f0;"
	"--soft:#9aa7b8;--line:#2d3642;--blue:#6fb0ee;--red:#ff9a91;--amber:#f1c262;"
	"--green:#86d7a3}}\n"
	"body{max-width:1060px;margin:0 auto;padding:20px;background:var(--ground);"
	"color:var(--ink);font:15px/1.45 system-ui,sans-serif;overflow-wrap:anywhere}\n"
	"h1{margin:0;font-size:24px}h2{margin:0 0 8px;font-size:17px}h3{margin:8px "
	"0;font-size:15px}\n"
	"section,.tiles div{background:var(--card);border:1px solid var(--line);border-radius:8px;"
	"padding:12px 16px}section{margin-top:12px;overflow-x:auto}\n"
	".tiles{display:grid;grid-template-columns:repeat(auto-fit,minmax(150px,1fr));gap:12px}\n"
	".tiles b{display:block;font-size:24px}small{color:var(--soft);font-weight:400}\n"
	"table{border-collapse:collapse;width:100%}th{color:var(--soft);font-weight:500}\n"
	"td,th{padding:3px 16px 3px 0;text-align:left;vertical-align:top;overflow-wrap:normal}\n"
	"tr+tr{border-top:1px solid var(--line)}li{font:13px/1.6 ui-monospace,monospace}\n"
	".red{color:var(--red)}.amber{color:var(--amber)}.green{color:var(--green)}"
	".blue{color:var(--blue)}\n"
	"svg{display:block;min-width:720px}text{fill:var(--soft);font-size:12px}\n"
	"line{stroke:var(--line)}rect{fill:var(--soft);opacity:.2}\n"
	"path{fill:none;stroke:currentColor;stroke-width:1.6;stroke-linecap:round;"
	"stroke-linejoin:round}\n</style>\n";

enum series { SERIES_OK, SERIES_ERRORS, SERIES_P50, SERIES_P99, SERIES_MAX };
static const struct {
	const char *name, *color;
} series_styles[] = { { "acknowledged", "blue" },
		      { "failed or unknown", "red" },
		      { "median", "blue" },
		      { "99th percentile", "amber" },
		      { "maximum", "red" } };

struct chart {
	FILE *out;
	const struct check_result *result;
	enum series first, last;
	bool is_logarithmic; /* then the axis counts powers of ten */
	double low, high, step;
};

/* Writes text that users chose, for an element or an attribute. */
static void put_text(FILE *out, struct str s)
{
	size_t cap = 6 * s.n + 1;
	struct text t;

	text_init(&t, mem_alloc(cap), cap);
	text_shown(&t, s);
	for (size_t i = 0; i < t.n; i++)
		if (strchr("<>&\"'", t.at[i]))
			fprintf(out, "&#%d;", t.at[i]);
		else
			fputc(t.at[i], out);
	mem_free(t.at);
}

static void put_duration(FILE *out, double us)
{
	if (us < 1e4)
		fprintf(out, "%.2g&nbsp;ms", us / 1e3);
	else if (us < 1e6)
		fprintf(out, "%.0f&nbsp;ms", floor(us / 1e3));
	else
		fprintf(out, "%.10g&nbsp;s", floor(us / 1e5) / 10);
}

/* ---- charts --------------------------------------------------------------------------------- */

/* The height of a point on the axis; NAN where the series has none. */
static double get_value(const struct chart *c, enum series s, size_t interval)
{
	const struct check_result *r = c->result;
	const struct timeline_interval *t = &r->timeline[interval];
	const int64_t values[] = { t->n_ok, t->n_errors, t->p50_us, t->p99_us, t->max_us };

	if (c->is_logarithmic)
		return t->n_ok ? log10((double)i64_max(values[s], 1)) : NAN;
	/* The last interval is not a whole one, so its rate would be too low. */
	if ((s == SERIES_ERRORS && !values[s]) ||
	    (s == SERIES_OK && interval && interval + 1 == r->n_intervals))
		return NAN;
	return (double)values[s] * 1e6 / (double)r->interval_us;
}

/* 1, 2 or 5 times a power of ten, such that at most `n` steps cover the range. */
static double choose_step(double range, int n)
{
	double power = pow(10, floor(log10(range / n))), needed = range / n / power;

	return power * (needed <= 1 ? 1 : needed <= 2 ? 2 : needed <= 5 ? 5 : 10);
}

static void choose_axis(struct chart *c)
{
	double low = c->is_logarithmic ? 3 : 0, high = c->is_logarithmic ? 4 : 1;

	for (enum series s = c->first; s <= c->last; s++)
		for (size_t i = 0; i < c->result->n_intervals; i++) {
			low = fmin(low, get_value(c, s, i));
			high = fmax(high, get_value(c, s, i));
		}
	c->step = c->is_logarithmic ? 1 : choose_step(high, 5);
	c->low = floor(low);
	c->high = ceil(high / c->step) * c->step;
}

static double get_span_us(const struct check_result *r)
{
	return (double)r->n_intervals * (double)r->interval_us;
}

static double get_x(const struct check_result *r, double since_start_us)
{
	return LEFT + WIDTH * since_start_us / get_span_us(r);
}

static double get_y(const struct chart *c, double value)
{
	return TOP + HEIGHT * (c->high - value) / (c->high - c->low);
}

static void draw_axes(const struct chart *c)
{
	double span_us = get_span_us(c->result), step_us = choose_step(span_us, 12);

	for (int i = 0; c->low + i * c->step < c->high + c->step / 2; i++) {
		double value = c->low + i * c->step, y = get_y(c, value);

		fprintf(c->out,
			"<line x1=%g x2=%g y1=%.1f y2=%.1f /><text x=%g y=%.1f text-anchor=end>",
			LEFT, LEFT + WIDTH, y, y, LEFT - 6, y + 4);
		if (c->is_logarithmic)
			put_duration(c->out, round(pow(10, value)));
		else
			fprintf(c->out, "%.10g", value);
		fputs("</text>\n", c->out);
	}
	for (int i = 0; i * step_us <= span_us; i++)
		fprintf(c->out, "<text x=%.1f y=%g text-anchor=middle>%.10g s</text>\n",
			get_x(c->result, i * step_us), TOP + HEIGHT + 18, i * step_us / 1e6);
}

static void draw_faults(const struct chart *c)
{
	const struct check_result *r = c->result;
	double free_x[2] = { 0 }; /* two rows; a label is left out if both are taken */

	for (size_t i = 0; i < r->n_faults; i++) {
		const struct checked_fault *f = &r->faults[i];
		double x = get_x(r, (double)(f->at_us - r->start_us));
		double end_x =
			get_x(r, (double)((f->end_us < 0 ? r->end_us : f->end_us) - r->start_us));
		double label_end_x = x + LABEL_CHAR_WIDTH * (double)f->type.n;

		fprintf(c->out, "<rect x=%.1f y=%g width=%.1f height=%g><title>", x, TOP,
			fmax(end_x - x, 1.5), HEIGHT);
		put_text(c->out, f->type);
		fputs(": ", c->out);
		put_text(c->out, f->target);
		fputs("</title></rect>\n", c->out);
		int row = x < free_x[0];

		if (x < free_x[row] || label_end_x > LEFT + WIDTH + 24)
			continue;
		fprintf(c->out, "<text x=%.1f y=%g>", x, TOP - 6 - 14 * row);
		put_text(c->out, f->type);
		fputs("</text>\n", c->out);
		free_x[row] = label_end_x + LABEL_CHAR_WIDTH;
	}
}

static void draw_series(const struct chart *c, enum series s)
{
	bool is_drawing = false;

	fprintf(c->out, "<path class=%s d='", series_styles[s].color);
	for (size_t i = 0; i < c->result->n_intervals; i++) {
		double value = get_value(c, s, i);
		double x = get_x(c->result, ((double)i + 0.5) * (double)c->result->interval_us);

		if (!isnan(value)) /* "h0" makes a lone point visible */
			fprintf(c->out, is_drawing ? "L%.1f %.1f" : "M%.1f %.1fh0", x,
				get_y(c, value));
		is_drawing = !isnan(value);
	}
	fputs("'/>\n", c->out);
}

static void put_chart(struct chart c, const char *title, const char *unit)
{
	choose_axis(&c);
	fprintf(c.out, "<section><h2>%s <small>%s</small></h2>\n", title, unit);
	for (enum series s = c.first; s <= c.last; s++)
		fprintf(c.out, "<span class=%s>&#9473; %s</span> &nbsp;\n", series_styles[s].color,
			series_styles[s].name);
	fprintf(c.out, "%s<svg viewBox='0 0 %g %g' role=img aria-label='%s over time'>\n",
		c.result->n_faults ? "<small>&#9618; fault</small>" : "", LEFT + WIDTH + 24,
		TOP + HEIGHT + 26, title);
	draw_faults(&c);
	draw_axes(&c);
	for (int s = (int)c.last; s >= (int)c.first; s--)
		draw_series(&c, (enum series)s);
	fputs("</svg></section>\n", c.out);
}

/* ---- figures and tables --------------------------------------------------------------------- */

static void put_tiles(FILE *out, const struct check_result *r)
{
	static const struct {
		const char *name;
		enum anomaly_type type;
	} tiles[] = { { "lost", ANOMALY_LOST },
		      { "duplicated", ANOMALY_DUPLICATED },
		      { "reordered", ANOMALY_REORDERED },
		      { "torn transactions", ANOMALY_TORN_TXN } };

	fprintf(out, "<div class=tiles><div><b>%" PRId64 "</b>acknowledged</div>\n",
		r->n_acknowledged);
	for (size_t i = 0; i < ARRAY_LEN(tiles); i++)
		fprintf(out, "<div><b%s>%" PRId64 "</b>%s</div>\n",
			r->counts[tiles[i].type] ? " class=red" : "", r->counts[tiles[i].type],
			tiles[i].name);
	fputs("<div><b>", out);
	put_duration(out, (double)r->outage_us);
	fputs("</b>longest outage</div></div>\n", out);
}

static void put_anomalies(FILE *out, const struct check_result *r)
{
	fputs("<section><h2>Anomalies <small>lines are those of the history</small></h2>\n", out);
	for (size_t i = 0; i < r->n_anomalies; i++) {
		const struct anomaly *a = &r->anomalies[i];

		fprintf(out, "<h3 class=%s>%s: %" PRId64 " <small>%s%s</small></h3><ul>\n",
			a->is_allowed ? "amber" : "red", a->name, a->count, a->meaning,
			a->is_allowed ? "; the settings allow it" : "");
		for (int64_t k = 0; k < i64_min(a->count, ANOMALY_EXAMPLES_MAX); k++) {
			fputs("<li>", out);
			put_text(out, str_of(a->examples[k]));
		}
		fputs("</ul>\n", out);
	}
	fputs("</section>\n", out);
}

static void put_summaries(FILE *out, const struct fault_summary *v, size_t n, const char *title,
			  const char *last_column)
{
	if (!n)
		return;
	fprintf(out, "<section><h2>%s</h2><table><tr><th>type<th>count<th>%s\n", title,
		last_column);
	for (size_t i = 0; i < n; i++) {
		fputs("<tr><td>", out);
		put_text(out, v[i].type);
		fprintf(out, "<td>%" PRId64 "<td>", v[i].count);
		if (str_null(v[i].reason))
			put_duration(out, (double)v[i].outage_us);
		else
			put_text(out, v[i].reason);
	}
	fputs("</table></section>\n", out);
}

static void put_faults(FILE *out, const struct check_result *r)
{
	fputs("<section><h2>Faults <small>an outage is the longest time in which a partition or "
	      "a commit kept clients waiting</small></h2>\n"
	      "<table><tr><th>at<th>type<th>target<th>lasted<th>outage\n",
	      out);
	for (size_t i = 0; i < r->n_faults; i++) {
		const struct checked_fault *f = &r->faults[i];

		fprintf(out, "<tr><td>%.1f&nbsp;s<td>", (double)(f->at_us - r->start_us) / 1e6);
		put_text(out, f->type);
		fputs("<td>", out);
		put_text(out, f->target);
		fputs(f->end_us < 0 ? "<td>not undone" : "<td>", out);
		if (f->end_us >= 0)
			put_duration(out, (double)(f->end_us - f->at_us));
		fputs("<td>", out);
		put_duration(out, (double)f->outage_us);
		if (f->is_unnoticed)
			fputs("; no visible effect", out);
	}
	fputs("</table></section>\n", out);
}

static void put_other_outages(FILE *out, const struct check_result *r)
{
	fputs("<section><h2>Outages without an injected fault</h2><table><tr><th>at<th>outage\n",
	      out);
	for (size_t i = 0; i < r->n_others; i++) {
		const struct other_outage *o = &r->others[i];

		fprintf(out, "<tr><td>%.1f&nbsp;s<td>", (double)(o->at_us - r->start_us) / 1e6);
		put_duration(out, (double)(o->end_us - o->at_us));
	}
	fputs("</table></section>\n", out);
}

void report_write_queue_counts(FILE *out, const struct queue_counts *q)
{
	fprintf(out,
		"%" PRId64 " deliveries, %" PRId64 " repeated; %" PRId64 " accepted, %" PRId64
		" released, %" PRId64 " rejected; %" PRId64 " dead letters\n",
		q->n_delivered, q->n_redelivered, q->n_accepted, q->n_released, q->n_rejected,
		q->n_dead_letters);
}

void report_write_checked(FILE *out, const struct check_result *r)
{
	for (size_t i = 0; i < r->n_checked; i++)
		fprintf(out, "%s%s", i ? ", " : "", r->checked[i]);
	fputc('\n', out);
}

void report_write_health(FILE *out, const struct check_result *r)
{
	const struct health_counts *h = &r->health;
	int n = 0;

	if (h->n_samples == h->n_unanswered) {
		fputs("not checked\n", out);
		return;
	}
	fprintf(out,
		"%" PRId64 " samples, %" PRId64 " alarms, %" PRId64
		" without a verdict; compared with ",
		h->n_samples, h->n_alarms, h->n_unanswered);
	for (int i = 0; i < SUBJECT_CLUSTER; i++)
		if (h->is_compared[i])
			fprintf(out, "%s%s", n++ ? ", " : "", health_subject_names[i]);
	fprintf(out, "%s; alarms judged after %" PRId64 " of %zu faults\n", n ? "" : "no clients",
		h->n_alarms_judged, r->n_faults);
}

static void put_run(FILE *out, const struct check_result *r)
{
	fputs("<section><h2>Run</h2><table>\n", out);
	for (size_t i = 0; i < r->n_infos; i++) {
		fputs("<tr><th>", out);
		put_text(out, r->infos[i].name);
		fputs("<td>", out);
		put_text(out, r->infos[i].text);
	}
	fputs("<tr><th>health<td>", out);
	report_write_health(out, r);
	fputs("<tr><th>checked for<td>", out);
	report_write_checked(out, r);
	if (r->has_queue) {
		fputs("<tr><th>queue<td>", out);
		report_write_queue_counts(out, &r->queue);
	}
	fprintf(out,
		"<tr><th>records<td>%" PRId64 " sent, %" PRId64 " refused, %" PRId64
		" rolled back, %" PRId64 " with an unknown outcome; %" PRId64 " reads\n"
		"<tr><th>transactions<td>%" PRId64 " committed, %" PRId64 " aborted\n"
		"<tr><th>replicas<td>compared for %" PRId64 " partitions\n</table></section>\n",
		r->n_sent, r->n_failed, r->n_rolled_back, r->n_unknown, r->n_read, r->n_committed,
		r->n_aborted, r->n_compared);
}

void report_write_page(FILE *out, const struct check_result *r, const char *title,
		       const char *summary)
{
	const char *color = r->status == CHECK_PASSED   ? "green"
			    : r->status == CHECK_FAILED ? "red"
							: "amber";

	fprintf(out,
		"%s<title>weir chaos: %s</title>\n<h1>weir chaos: <span "
		"class=%s>%s</span></h1>\n<p>",
		page_head, title, color, title);
	put_text(out, str_of(summary));
	fputs("</p>\n", out);
	put_tiles(out, r);
	if (r->n_anomalies)
		put_anomalies(out, r);
	put_chart(
		(struct chart){
			.out = out, .result = r, .first = SERIES_OK, .last = SERIES_ERRORS },
		"Throughput", "records per second");
	put_chart((struct chart){ .out = out,
				  .result = r,
				  .first = SERIES_P50,
				  .last = SERIES_MAX,
				  .is_logarithmic = true },
		  "Latency", "from a send to its acknowledgement");
	put_summaries(out, r->injected, r->n_injected, "Fault types", "longest outage");
	put_summaries(out, r->skipped, r->n_skipped, "Skipped faults", "reason");
	if (r->n_faults)
		put_faults(out, r);
	if (r->n_others)
		put_other_outages(out, r);
	put_run(out, r);
	fputs("</html>\n", out);
}
