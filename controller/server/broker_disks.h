/* broker_disks.h - runs controller/core/disk_judge.h on the active controller: takes the watchdogs'
 * reports, records demotions, and sends each watchdog its verdict once that is committed. */
#pragma once
#include "controller/core/disk_judge.h"
#include "controller/server/node.h"

typedef void submit_command(struct node *, const struct ctl_cmd *);
struct broker_disks {
	submit_command *submit;
	struct disk_judge judge; /* its brokers are those of ctl.image at the last tick */
	int64_t relieved_offset, stable_offset; /* of the images that were last searched */
};

void broker_disks_start(struct node *, submit_command *);
/* These do nothing on a standby. */
void broker_disks_stop(struct node *);
void broker_disks_take_report(struct session *, const Weir__DiskReport *);
/* The failure detector's tick calls it. */
void broker_disks_judge_all(struct node *);
