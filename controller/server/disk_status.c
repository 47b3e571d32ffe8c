/* disk_status.c - see disk_status.h. */
#include "controller/server/disk_status.h"

#include "common/web/prom.h"
#include "controller/server/broker_disks.h"

#define UNRESPONSIVE_MS 1000

void disk_status_describe_latency(struct text *t, const struct judged_disk *d)
{
	const Weir__DiskReading *r = &d->reading;

	if (r->hung_ms >= UNRESPONSIVE_MS)
		text_printf(t, "the disk of %s has not responded for %u ms", d->path, r->hung_ms);
	else
		text_printf(t, "the disk of %s takes %.1f ms per sync", d->path,
			    r->last_us / 1000.0);
}

/* A disk also hangs if no other broker could take over. */
static enum demotion get_shown_state(const struct disk_judge *j, const struct judged_disk *d)
{
	return disk_judge_is_long_wait(j, d->reading.hung_ms) ? DEMOTION_HUNG : d->state;
}

static void check_disk(const struct node *n, const struct judged_broker *b,
		       const struct judged_disk *d, struct arena *mem, Weir__NodeFindings *all)
{
	const struct disk_judge *j = &n->disks->judge;
	enum demotion state = get_shown_state(j, d);
	bool is_demoted = d->state != DEMOTION_NONE && n->options->demotion_enable;
	char sentence[DISK_SENTENCE_BYTES];
	struct text t;

	if (state == DEMOTION_NONE)
		return;
	text_init(&t, sentence, sizeof(sentence));
	if (disk_judge_has_fresh_report(j, b))
		disk_status_describe_latency(&t, d);
	else
		text_printf(&t, "a disk was slow or hung at its last report");
	findings_add(mem, all, CHECK_DISK_LATENCY,
		     state == DEMOTION_HUNG ? GRADE_CRITICAL : GRADE_WARNING,
		     "broker %d: %s, and %s: check the device", b->id, sentence,
		     is_demoted ? "is demoted until it has been well for a while"
				: "its partitions wait for it");
}

void disk_status_add_findings(const struct node *n, struct arena *mem, Weir__NodeFindings *all)
{
	for (int32_t i = 0; n->disks != NULL && i < n->disks->judge.n_brokers; i++) {
		const struct disk_judge *j = &n->disks->judge;
		const struct judged_broker *b = j->brokers[i];
		const struct image_broker *row = image_broker(n->stable, b->id);

		if (row == NULL || (row->is_fenced && !disk_judge_has_fresh_report(j, b)))
			continue; /* it is reported as down */
		for (int32_t k = 0; k < b->n_disks; k++)
			check_disk(n, b, &b->disks[k], mem, all);
		if (b->is_blocked || disk_judge_is_long_wait(j, b->blocked_ms))
			findings_add(mem, all, CHECK_DISK_LATENCY, GRADE_CRITICAL,
				     "broker %d: a shard has been blocked for %lld ms: check its "
				     "disks, including that of its log file",
				     b->id, (long long)b->blocked_ms);
	}
}

enum disk_metric { DISK_LATENCY, DISK_OLDEST, DISK_STATE };

static void put_family(struct writer *w, const struct disk_judge *j, enum disk_metric metric,
		       const char *name, const char *help)
{
	prom_family(w, name, "gauge", help);
	for (int32_t i = 0; i < j->n_brokers; i++) {
		const struct judged_broker *b = j->brokers[i];

		for (int32_t k = 0; disk_judge_has_fresh_report(j, b) && k < b->n_disks; k++) {
			const struct judged_disk *d = &b->disks[k];
			struct prom_labels labels =
				PROM_LABELS({ .name = "broker", .number = b->id },
					    { .name = "dir", .text = str_of(d->path) });

			if (metric == DISK_STATE)
				prom_sample(w, name, labels, get_shown_state(j, d));
			else if (metric == DISK_LATENCY)
				prom_seconds(w, name, labels, d->reading.last_us);
			else
				prom_seconds(w, name, labels, (int64_t)d->reading.oldest_ms * 1000);
		}
	}
}

void disk_status_put_metrics(const struct node *n, struct writer *w)
{
	if (n->disks == NULL)
		return;
	put_family(w, &n->disks->judge, DISK_LATENCY, "weir_disk_probe_seconds",
		   "Latency of the last synced write that probed a log directory.");
	put_family(w, &n->disks->judge, DISK_OLDEST, "weir_disk_oldest_operation_seconds",
		   "Age of the oldest unfinished file operation in a log directory.");
	put_family(w, &n->disks->judge, DISK_STATE, "weir_disk_state",
		   "The disk of a log directory: 0 well, 1 slow or recovering, 2 hung.");
}
