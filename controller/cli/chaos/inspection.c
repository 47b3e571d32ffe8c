/* inspection.c - see inspection.h. */
#include "controller/cli/chaos/inspection.h"

#include "common/meta/remote_log.h"
#include "controller/cli/chaos/testbed/testbed.h"
#include "controller/cli/chaos/workload/workload.h"
#include "controller/cli/local/local_view.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/offline/compare.h"

#include <stdio.h>

#define LOG_LINE_BYTES 8192
#define SNAPSHOT_MS 5000
#define COMPARE_RETRIES 10
#define COMPARE_RETRY_MS 300

void inspection_restart_crashed_nodes(struct chaos_run *run)
{
	struct local *local;

	if (!run_find_down_node(run))
		return;
	local = testbed_get_local(run->bed);
	for (struct local_node *n = local->nodes; n < local->nodes + local->n_nodes; n++) {
		local_look_node(local, n);
		if (n->state != LOCAL_DOWN)
			continue;
		run_record_problem(run, "%s %d crashed; its log is %s", n->role, n->id, n->log);
		local_show_last_words(local, n);
		if (testbed_start_node(run->bed, n))
			run_record_problem(run, "%s %d cannot be started", n->role, n->id);
	}
}

/* A node that aborts while a fault is active is restarted by the undo, and only its log tells. */
static void scan_log(struct chaos_run *run, const struct local_node *node)
{
	FILE *log = fopen(node->log, "re");
	char line[LOG_LINE_BYTES];

	while (log && fgets(line, sizeof(line), log)) {
		if (!strstr(line, "ASSERT failed: ") && !strstr(line, "ERROR: AddressSanitizer") &&
		    !strstr(line, ": runtime error: "))
			continue;
		run_record_problem(run, "%s %d aborted: %.*s", node->role, node->id,
				   (int)strcspn(line, "\n"), line);
		break;
	}
	if (log)
		fclose(log);
}

void inspection_scan_logs(struct chaos_run *run)
{
	struct local *local = run->bed ? testbed_get_local(run->bed) : NULL;

	for (int i = 0; local && i < local->n_nodes; i++)
		scan_log(run, &local->nodes[i]);
}

/* ---- replicas -------------------------------------------------------------------------------- */

/* Tiered replicas begin at different offsets, but each must reach back to the end of the store's
 * records. */
static enum history_outcome compare_files(struct local *local, const struct image *image,
					  const struct partition_offsets *p, struct text *why)
{
	const struct remote_log *remote = remote_log_find(image, p->topic->id, p->number);
	const struct image_ids *replicas = &image_partition(p->topic, p->number)->replicas;
	const char *name = cli_name_partition(local->cli, p->topic->name, p->number);
	const char *dirs[COMPARE_REPLICAS_MAX];
	struct compare_order order = { dirs, replicas->n, p->at.hw,
				       image_partition(p->topic, p->number)->leader_epoch };
	struct compare_result result;
	enum err e;

	if (p->at.hw < 0) {
		text_printf(why, "no leader returned the high watermark");
		return HISTORY_UNKNOWN;
	}
	for (int32_t i = 0; i < replicas->n; i++)
		dirs[i] = local_partition_dir(local, replicas->v[i], name);
	if ((e = compare_replicas(local->cli, &order, &result)))
		text_printf(why, "a replica cannot be read: %s", err_text(e));
	else if (!result.same)
		text_printf(why, "%s", result.why);
	else if (result.to < p->at.hw)
		text_printf(why, "the files end at offset %lld, below the high watermark %lld",
			    (long long)result.to, (long long)p->at.hw);
	else if (remote && remote->is_open && result.from > remote->end)
		text_printf(why,
			    "a replica of %s begins at offset %lld, but the store ends at %lld",
			    name, (long long)result.from, (long long)remote->end);
	return why->n ? HISTORY_FAILED : HISTORY_OK;
}

static enum history_outcome compare_partition(struct local *local, const char *topic,
					      int32_t partition, struct text *why)
{
	struct arena_mark mark = arena_mark(&local->cli->mem);
	struct view view = { .image = local_image(local, cli_now_ms() + SNAPSHOT_MS) };
	enum history_outcome outcome = HISTORY_UNKNOWN;
	struct offsets offsets = { 0 };

	if (view.image)
		offsets_load(local->cli, &view, &topic, 1, &offsets);
	if (partition < offsets.n)
		outcome = compare_files(local, view.image, &offsets.v[partition], why);
	else
		text_printf(why, "no controller described the partition");
	image_put(view.image);
	arena_release(&local->cli->mem, mark);
	return outcome;
}

/* The files of an existing cluster are on other machines, so its replicas are fetched. */
static enum history_outcome compare_once(struct chaos_run *run, int32_t topic, int32_t partition,
					 struct text *why)
{
	const char *name = run->probe.topics[topic];

	if (run->bed)
		return compare_partition(testbed_get_local(run->bed), name, partition, why);
	return probe_compare_replicas(&run->probe, name, partition, why);
}

/* The brokers still compact and move replicas, which can spoil one attempt; a real difference
 * stays.  The retries are shared, so that a cluster that is down does not hold up the verdict. */
void inspection_compare_replicas(struct chaos_run *run)
{
	int n_retries = 0;

	for (int32_t i = 0; i < run->probe.n_topics * run->plan->partitions; i++) {
		struct history_event event = {
			.kind = HISTORY_REPLICAS,
			.outcome = HISTORY_UNKNOWN,
			.topic = i / run->plan->partitions,
			.partition = i % run->plan->partitions,
			.text = STR("those of a compacted topic differ until each is compacted")
		};
		char reason[RUN_TEXT_BYTES];
		struct text why;

		for (int attempt = 0;
		     run->bed || !workload_is_compacted(run->workload, event.topic); attempt++) {
			text_init(&why, reason, sizeof(reason));
			event.outcome = compare_once(run, event.topic, event.partition, &why);
			event.text = str_of(reason);
			if (event.outcome == HISTORY_OK ||
			    (attempt > 0 && ++n_retries >= COMPARE_RETRIES))
				break;
			cli_sleep_ms(COMPARE_RETRY_MS);
		}
		run_record(run, event);
	}
}
