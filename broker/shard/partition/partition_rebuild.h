/* partition_rebuild.h - what a partition knows of producers and of transactions that were aborted:
 * noted with each batch, built again after a truncation. */
#pragma once
#include "broker/shard/partition/partition.h"

/* Before an append, or anything else that must know the producers: ERR_NOFILES: not yet. */
must_check enum err partition_know_producers(struct partition *);
/* Notes a batch as it stands in a log, without questions; a control batch is whole. */
void partition_note(struct partition *, const struct batch *, int64_t now_ms);
void partition_noted(struct partition *, const struct producer_append *); /* it was appended */
