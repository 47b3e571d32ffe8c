/* cmd_check.c - weir cluster check: one line per health check; with --nagios one line in total, for
 * monitors that take exit codes 0, 1, 2, 3 and performance data.
 *
 * health.h runs the checks.  Early warnings, such as a disk that is filling, count here too. */
#include "controller/cli/commands.h"
#include "controller/cli/model/health.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

static enum grade worst_of(const struct health *h)
{
	enum grade worst = GRADE_OK;

	for (int i = 0; i < h->n; i++)
		worst = grade_combine(worst, h->v[i].grade);
	return worst;
}

/* A bar ends the text, and a new line begins another part of it. */
static void print_line(struct cli *cli, const char *text)
{
	for (text = text_of_user(cli, text); *text; text++)
		putchar(*text == '|' ? '/' : *text);
}

static int tell_nagios(struct cli *cli, const struct health *h)
{
	static const char *const words[] = { "OK", "WARNING", "CRITICAL", "UNKNOWN" };
	enum grade worst = worst_of(h);
	bool told = false;

	printf("WEIR %s - ", words[worst]);
	for (int i = 0; i < h->n; i++) {
		if (worst != GRADE_OK ? h->v[i].grade == GRADE_OK : i > 1)
			continue;
		/* One gap makes many checks unknown; it is printed once. */
		if (told && h->v[i].detail == h->evidence[h->v[i].source].gap)
			continue;
		printf("%s%s: ", told ? "; " : "", h->v[i].check);
		print_line(cli, h->v[i].detail);
		told = true;
	}
	printf(" | brokers_up=%d;%d:;1: offline=%d;;0 under_min_isr=%d;;0 at_min_isr=%d;0 "
	       "under_replicated=%d;0 partitions=%d\n",
	       h->active, h->brokers, h->parts.offline, h->parts.under_min, h->parts.at_min,
	       h->parts.under_replicated, h->parts.partitions);
	return (int)worst;
}

static int tell(struct cli *cli, const struct health *h)
{
	static const enum out_color colors[] = { OUT_GREEN, OUT_YELLOW, OUT_RED, OUT_RED };
	static const struct out_column columns[] = {
		{ "CHECK", "check", OUT_LEFT },
		{ "RESULT", "result", OUT_LEFT },
		{ "DETAIL", "detail", OUT_LEFT },
		{ "SOURCE", "source", OUT_LEFT | OUT_WIDE },
		{ "AGE", "age_ms", OUT_RIGHT | OUT_WIDE },
	};
	struct out o;

	out_begin(&o, cli, "CheckList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < h->n; i++) {
		const struct evidence *e = &h->evidence[h->v[i].source];

		out_z(&o, h->v[i].check);
		o.color = colors[h->v[i].grade];
		out_z(&o, grade_text(h->v[i].grade));
		out_z(&o, h->v[i].detail);
		out_z(&o, e->source);
		if (e->age_ms >= 0)
			out_duration(&o, e->age_ms);
		else
			out_none(&o);
	}
	out_end(&o);
	return worst_of(h) == GRADE_OK ? CLI_OK : CLI_FAILED;
}

int cmd_cluster_check(struct cli *cli)
{
	bool nagios = cli_switch(cli, "nagios");
	struct health h;
	struct view v;
	int code = health_load_fresh_view(cli, METADATA_BASIC, &v);

	if (code) {
		if (nagios)
			printf("WEIR UNKNOWN - %s\n",
			       code == CLI_DENIED ? "not authorized to describe the cluster"
						  : "cannot reach the cluster");
		return nagios ? (int)GRADE_UNKNOWN : code;
	}
	health_judge(cli, &v, &h);
	code = nagios ? tell_nagios(cli, &h) : tell(cli, &h);
	view_fini(&v);
	return code;
}
