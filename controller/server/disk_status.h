/* disk_status.h - the brokers' disks (broker_disks.h) in health findings and metrics. */
#pragma once
#include "common/base/text.h"
#include "common/wire/writer.h"
#include "controller/core/disk_judge.h"
#include "controller/server/node.h"

#define DISK_SENTENCE_BYTES 700

void disk_status_describe_latency(struct text *, const struct judged_disk *);
/* These add nothing on a standby. */
void disk_status_add_findings(const struct node *, struct arena *, Weir__NodeFindings *);
void disk_status_put_metrics(const struct node *, struct writer *);
