/* resume_wait.c - see resume_wait.h. */
#include "controller/cli/mirror/resume_wait.h"

#include "controller/cli/base/out.h"

#include <stdio.h>

#define WAIT_MS 5000
#define POLL_MS 100

struct partition_group {
	int32_t n;
	const struct mirrored_topic *topic; /* of the first partition */
	int32_t partition;
};

struct progress {
	struct partition_group stopped, pending;
};

static void add_partition(struct partition_group *g, const struct mirrored_topic *t, int32_t p)
{
	if (g->n++ > 0)
		return;
	g->topic = t;
	g->partition = p;
}

static bool is_resumed(const struct mirrored_topic *t)
{
	return t->state == TOPIC_STATE(ACTIVE) || t->state == TOPIC_STATE(PAUSED) ||
	       t->state == TOPIC_STATE(DRAINING) || t->state == TOPIC_STATE(STOPPING);
}

/* A leader repeats the old reason for a stop until it has checked the source again. */
static bool is_new_stop(const mirror_report *before, const mirror_report *now)
{
	return mirror_report_is_stopped(now) &&
	       (!before || before->state != now->state || before->log_end != now->log_end ||
		before->gap_end != now->gap_end);
}

/* A repair moves the end too, to the offset that the earlier report named. */
static bool has_appended(const mirror_report *before, const mirror_report *now)
{
	return !before || (now->log_end != before->log_end && now->log_end != before->gap_end &&
			   now->log_end != before->truncate_offset);
}

/* A leader reports COPYING once it has compared the logs, but only its next fetch shows a gap or a
 * stale copy.  An empty copy has nothing to compare, and counts as copying even earlier. */
static bool is_copying(const mirror_report *before, const mirror_report *r, int64_t since_ms)
{
	if (!r || r->state != MIRROR_PARTITION_COPYING || r->source_age_ms < 0 ||
	    r->source_age_ms > cli_now_ms() - since_ms || r->log_end < r->source_log_start)
		return false;
	return r->log_end >= r->source_end || has_appended(before, r);
}

static struct progress read_progress(const struct mirror_state *before, int64_t since_ms)
{
	struct arena *mem = &before->cli->mem;
	struct mirror_state now = *before;
	struct progress progress = { 0 };

	now.topics = arena_must(mem, sizeof(*now.topics) * (size_t)now.n_topics + 1);
	for (int i = 0; i < now.n_topics; i++) {
		size_t n = (size_t)before->topics[i].image->n_partitions;

		now.topics[i] = before->topics[i];
		now.topics[i].reports = arena_must(mem, sizeof(mirror_report *) * n + 1);
	}
	mirror_state_read_reports(&now);
	for (int i = 0; i < now.n_topics; i++) {
		const struct mirrored_topic *t = &now.topics[i];

		for (int32_t p = 0; is_resumed(t) && p < t->image->n_partitions; p++)
			if (is_new_stop(before->topics[i].reports[p], t->reports[p]))
				add_partition(&progress.stopped, t, p);
			else if (!is_copying(before->topics[i].reports[p], t->reports[p], since_ms))
				add_partition(&progress.pending, t, p);
	}
	return progress;
}

static void warn_of_group(const struct mirror_state *m, const struct partition_group *g,
			  const char *predicate)
{
	struct str reason;

	if (g->n == 0)
		return;
	reason = mirrored_topic_get_reason(g->topic, g->partition);
	fprintf(stderr, "warning: %s-%d %s: %s\n", g->topic->name, g->partition, predicate,
		reason.n > 0 ? text_of_user_str(m->cli, reason)
			     : "its leader has reported no progress");
	if (g->n > 1)
		fprintf(stderr,
			"warning: the same holds for %d more; see: weir mirror describe %s\n",
			g->n - 1, m->name);
}

int32_t resume_wait_for_copying(const struct mirror_state *before)
{
	struct cli *cli = before->cli;
	int64_t began_ms = cli_now_ms(), limit_ms = i64_min(WAIT_MS, cli->timeout_ms);
	struct arena_mark mark = arena_mark(&cli->mem);
	struct progress progress;

	while ((progress = read_progress(before, began_ms)).pending.n > 0 &&
	       cli_now_ms() - began_ms < limit_ms) {
		arena_release(&cli->mem, mark);
		cli_sleep_ms(POLL_MS);
	}
	warn_of_group(before, &progress.stopped, "has stopped");
	warn_of_group(before, &progress.pending, "does not copy yet");
	return progress.stopped.n + progress.pending.n;
}
