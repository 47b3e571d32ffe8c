/* switch_wait.c - see switch_wait.h. */
#include "controller/cli/mirror/switch_wait.h"

#include "controller/cli/base/out.h"
#include "controller/cli/mirror/switch_denials.h"
#include "controller/cli/mirror/warnings.h"
#include "controller/cli/model/tiered.h"

#include <stdio.h>

#define DEFAULT_TIMEOUT_MS (5 * 60 * 1000)
#define POLL_MIN_MS 100
#define POLL_MAX_MS 2000
#define PROGRESS_MS 2000 /* at most one line in this time */
#define REPEAT_MS 30000  /* a line that has not changed */
#define PROGRESS_BYTES 600

bool switch_read_timeout(struct cli *cli, int64_t *timeout_ms)
{
	if (!cli_duration(cli, "wait", DEFAULT_TIMEOUT_MS, timeout_ms))
		return false;
	*timeout_ms = i64_max(*timeout_ms, 1); /* 0 would ask for the controller's default */
	cli->wait_ms = cli->timeout_ms;        /* single requests do not take that long */
	return true;
}

int switch_check_not_stopped(const struct mirror_state *m)
{
	for (const struct mirrored_topic *t = m->topics; t < m->topics + m->n_topics; t++)
		for (int32_t p = 0; t->state < TOPIC_STATE(PROMOTED) && p < t->image->n_partitions;
		     p++)
			if (mirror_report_is_stopped(t->reports[p]))
				return cli_fail(m->cli, CLI_UNSAFE,
						"%s-%d is stopped, so it cannot catch up: %s",
						t->name, p, cli_z(m->cli, t->reports[p]->reason));
	return CLI_OK;
}

void switch_print_cautions(const struct mirror_state *m, struct map *shown)
{
	switch_print_denials(m, shown);
	for (int32_t i = 0; m->manager && i < m->manager->n_notes; i++) {
		struct str text = m->manager->notes[i].text;
		int kind = (uint8_t)m->manager->notes[i].kind;

		if (kind != MIRROR_NOTE_NOT_COPIED && kind != MIRROR_NOTE_WAITING)
			warnings_print_new(m->cli, shown, text);
	}
}

void switch_warn_of_store_problems(const struct mirror_state *m)
{
	for (int i = 0; i < m->n_topics; i++)
		if (remote_logs_have_open(m->view.image, m->topics[i].image->id)) {
			tiered_warn_of_store_problems(m->cli, &m->view);
			return;
		}
}

static const char *explain_wait(const struct mirror_state *m, const struct mirrored_topic *t)
{
	for (int32_t i = 0; m->manager && i < m->manager->n_notes; i++)
		if (m->manager->notes[i].kind == MIRROR_NOTE_WAITING &&
		    str_eq(m->manager->notes[i].subject, t->image->name))
			return text_of_user_str(m->cli, m->manager->notes[i].text);
	return mirror_state_name(t->state);
}

/* Returns NULL if no topic is switching. */
static const char *describe_progress(const struct mirror_state *m)
{
	const struct mirrored_topic *first = NULL;
	int n = 0;

	for (int i = 0; i < m->n_topics; i++)
		if (mirrored_topic_is_switching(&m->topics[i]) && n++ == 0)
			first = &m->topics[i];
	if (!first)
		return NULL;
	return arena_printf(&m->cli->mem, "waiting for %d of %d topics; %s: %s", n, m->n_topics,
			    first->name, explain_wait(m, first))
		.at;
}

int switch_wait(struct mirror_state *m, int64_t timeout_ms, struct map *shown_cautions)
{
	int64_t began_ms = cli_now_ms(), shown_ms = began_ms - PROGRESS_MS / 2;
	struct arena_mark mark = arena_mark(&m->cli->mem);
	char shown[PROGRESS_BYTES] = "";

	for (;; arena_release(&m->cli->mem, mark)) {
		int code = mirror_state_reload(m);
		const char *progress;
		int64_t now_ms;

		if (code)
			return code;
		mirror_state_read_reports(m);
		switch_print_cautions(m, shown_cautions);
		progress = describe_progress(m);
		now_ms = cli_now_ms();
		/* The manager gives up at the timeout, and needs some time to record that. */
		if (!progress || now_ms - began_ms > timeout_ms + m->cli->timeout_ms)
			return CLI_OK;
		if (now_ms - shown_ms >=
		    (strncmp(progress, shown, sizeof(shown) - 1) != 0 ? PROGRESS_MS : REPEAT_MS)) {
			(void)snprintf(shown, sizeof(shown), "%s", progress);
			fprintf(stderr, "%s\n", progress);
			shown_ms = now_ms;
		}
		cli_sleep_ms(i64_min(POLL_MIN_MS + (now_ms - began_ms) / 10, POLL_MAX_MS));
	}
}
