/* metrics_requests.c - as in Kafka, local time includes the disk, and remote time long polls. */
#include "broker/http/metrics_requests.h"

#include <stdio.h>

#include "broker/shard/base/shard.h"
#include "common/web/prom.h"

#define PART(name) (1u << REQUEST_##name)

static const struct family {
	const char *name, *help;
	unsigned parts;
} families[] = {
	{ "kafka_network_requestmetrics_requestqueuetimems",
	  "Time behind earlier requests of the connection.", PART(QUEUE) },
	{ "kafka_network_requestmetrics_localtimems", "Time of this broker's threads and disks.",
	  PART(LOCAL) | PART(DISK) },
	{ "kafka_network_requestmetrics_remotetimems",
	  "Time waiting for other nodes, and in long polls.", PART(REMOTE) | PART(IDLE) },
	{ "kafka_network_requestmetrics_throttletimems",
	  "Time for which quotas paused the connection.", PART(THROTTLE) },
	{ "kafka_network_requestmetrics_responsequeuetimems", "Time behind earlier responses.",
	  PART(RESPONSE_QUEUE) },
	{ "kafka_network_requestmetrics_responsesendtimems",
	  "Time until the kernel had the response.", PART(SEND) },
	{ "kafka_network_requestmetrics_totaltimems", "The sum of the other request times.", ~0u },
};
static const char *const class_names[REQUEST_CLASSES] = {
	[CLASS_OTHER] = "Other",
	[CLASS_PRODUCE] = "Produce",
	[CLASS_FETCH_CONSUMER] = "FetchConsumer",
	[CLASS_FETCH_FOLLOWER] = "FetchFollower",
	[CLASS_SHARE_FETCH] = "ShareFetch",
	[CLASS_OFFSET_COMMIT] = "OffsetCommit",
	[CLASS_END_TXN] = "EndTxn",
	[CLASS_REPLICATE] = "WeirReplicate",
};

static const char *const stage_names[REQUEST_STAGES] = {
	[REQUEST_STAGE_QUEUE] = "weir_request_queue_seconds",
	[REQUEST_STAGE_LOCAL] = "weir_request_local_seconds",
	[REQUEST_STAGE_REMOTE] = "weir_request_remote_seconds",
	[REQUEST_STAGE_RESPONSE_QUEUE] = "weir_request_response_queue_seconds",
	[REQUEST_STAGE_SEND] = "weir_request_send_seconds",
};

struct class_sums {
	struct prom_label label;
	int64_t count, us[REQUEST_PARTS];
};

static struct class_sums sum_shards(const struct broker *b, int class)
{
	struct class_sums sums = { .label = { .name = "request",
					      .text = str_of(class_names[class]) } };

	for (int i = 0; i < b->n_shards; i++) {
		const struct counts *counts = &b->shards[i]->counts;

		sums.count += metric_read(&counts->class_requests[class]);
		for (int part = 0; part < REQUEST_PARTS; part++)
			sums.us[part] += metric_read(&counts->class_us[class][part]);
	}
	return sums;
}

static void write_summary(struct writer *w, const struct family *f, const struct class_sums *sums)
{
	struct prom_labels labels = { &sums->label, 1 };
	int64_t us = 0;
	char name[80];

	for (int part = 0; part < REQUEST_PARTS; part++)
		if (f->parts & (1u << part))
			us += sums->us[part];
	(void)snprintf(name, sizeof(name), "%s_sum", f->name);
	prom_real(w, name, labels, (double)us / 1000);
	(void)snprintf(name, sizeof(name), "%s_count", f->name);
	prom_sample(w, name, labels, sums->count);
}

static void write_stage(struct writer *w, const struct broker *b, int stage)
{
	prom_family(w, stage_names[stage], "histogram",
		    "Time of produce and fetch requests in this stage.");
	for (int k = 0; k < REQUEST_CLASSES; k++) {
		struct prom_label label = { .name = "request", .text = str_of(class_names[k]) };
		struct prom_times times = { 0 };

		for (int i = 0; i < b->n_shards; i++)
			prom_times_add(&times, &b->shards[i]->counts.stages[k][stage]);
		if (times.count > 0)
			prom_histogram(w, stage_names[stage], &label, &times);
	}
}

void metrics_write_request_parts(struct writer *w, const struct broker *b)
{
	const char *disk = "weir_request_disk_seconds_total";
	struct class_sums used[REQUEST_CLASSES];
	int n = 0;

	for (int i = 0; i < REQUEST_CLASSES; i++) {
		used[n] = sum_shards(b, i);
		n += used[n].count > 0;
	}
	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		prom_family(w, families[f].name, "summary", families[f].help);
		for (int i = 0; i < n; i++)
			write_summary(w, &families[f], &used[i]);
	}
	for (int stage = 0; stage < REQUEST_STAGES; stage++)
		write_stage(w, b, stage);
	prom_family(w, disk, "counter", "Time for which requests waited for this broker's disks.");
	for (int i = 0; i < n; i++)
		prom_seconds(w, disk, (struct prom_labels){ &used[i].label, 1 },
			     used[i].us[REQUEST_DISK]);
}
