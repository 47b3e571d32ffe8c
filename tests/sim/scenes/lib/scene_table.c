#include "tests/sim/scenes/lib/scene_table.h"

#include <stdio.h>

#include "tests/sim/scenes/lib/stage.h"

#define KEYS 5
#define PUTS_MAX 400

static char names[PUTS_MAX][8]; /* of records on their way: they are asked for later */
static int n_names;
static char last[KEYS][8]; /* of each key; "": nothing yet */

void open_table(struct stage *s, const struct staging *how, const char *delete_retention)
{
	struct staging with = *how;

	n_names = 0;
	memset(last, 0, sizeof(last));
	s->cluster->topic_conf[0] = "cleanup.policy=compact";
	s->cluster->topic_conf[1] = "min.cleanable.dirty.ratio=0.01";
	s->cluster->topic_conf[2] = delete_retention;
	with.roll_ms = 1;
	open_stage(s, &with);
}

static bool is_answered(const struct stage *s, const char *unused)
{
	(void)unused;
	return s->sent->is_answered;
}

/* Again when its connection had not survived a power failure: twice makes no difference. */
static void put(struct stage *s, const char *name)
{
	do {
		send_on(s, name, ALL);
		stage_wait(s, is_answered, "", "an answer");
	} while (s->sent->err || s->sent->code != KERR_NONE);
}

void put_something(struct stage *s)
{
	struct prng *prng = &s->cluster->world->stream[STREAM_WORK];
	int key = (int)prng_below(prng, KEYS);
	char *name = names[n_names];

	ASSERT(n_names < PUTS_MAX);
	if (prng_chance(prng, 1, 5))
		snprintf(name, sizeof(names[0]), "%c-", 'A' + key);
	else
		snprintf(name, sizeof(names[0]), "%c%d", 'A' + key, n_names);
	n_names++;
	put(s, name);
	memcpy(last[key], name, sizeof(last[key]));
	pass_ms(s, 5);
}

/* The table that a log makes, in the order of its keys; what was deleted is not in it. */
static void fold(struct str log, char table[LOG_TEXT_BYTES])
{
	char of[KEYS][8] = { "" };
	struct str one;
	struct text t;

	while (str_cut(&log, ' ', &one))
		if (one.n > 0)
			snprintf(of[one.at[0] - 'A'], sizeof(of[0]), "%.*s", (int)one.n, one.at);
	text_init(&t, table, LOG_TEXT_BYTES);
	for (int k = 0; k < KEYS; k++)
		if (of[k][0] && of[k][1] != '-')
			text_printf(&t, "%s%s", t.n ? " " : "", of[k]);
}

void expect_table(struct stage *s)
{
	char want[LOG_TEXT_BYTES], have[LOG_TEXT_BYTES], log[LOG_TEXT_BYTES], all[KEYS * 8 + 1];
	struct text t;

	text_init(&t, all, sizeof(all));
	for (int k = 0; k < KEYS; k++)
		text_printf(&t, "%s%s", t.n && last[k][0] ? " " : "", last[k]);
	fold(str_of(all), want);
	wait_whole(s);
	for (int b = 0; b < s->cluster->n_brokers; b++) {
		tell_log(s, b, log);
		fold(str_of(log), have);
		if (strcmp(have, want) != 0)
			story_fail(EXIT_SAFETY, "%s: the table should be \"%s\", %c has \"%s\"",
				   s->name, want, stage_letter(b), log);
	}
}

/* Only what was written last may be there twice: its segment is not closed yet. */
static bool is_compacted(const struct stage *s, const char *unused)
{
	int n[KEYS] = { 0 };
	char log[LOG_TEXT_BYTES];
	struct str rest, one;
	int spare = 1;

	(void)unused;
	tell_log(s, (int)s->asked, log);
	rest = str_of(log);
	while (str_cut(&rest, ' ', &one))
		if (one.n > 0 && n[one.at[0] - 'A']++ > 0 && spare-- == 0)
			return false;
	return true;
}

void wait_compacted(struct stage *s, int broker)
{
	s->asked = broker;
	stage_wait(s, is_compacted, "", "the compaction of");
}
