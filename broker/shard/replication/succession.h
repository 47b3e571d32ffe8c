/* succession.h - tracks a partition's previous leaders (handover.h) from the metadata images. */
#pragma once
#include "common/base/base.h"

struct image_partition;
struct partition;

/* Before the partition takes up what the image says of it. */
void succession_note(struct partition *, const struct image_partition *);
/* A leader's: may a batch still be on its way through a leader of before? */
bool succession_waits(struct partition *);
/* Where the log of the last unclean election that we know of went on; -1: there was none. */
int64_t succession_lost_from(const struct partition *);
