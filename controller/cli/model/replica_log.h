/* replica_log.h - measures the log of one replica, which need not lead, and finds where two logs
 * diverge.  A live replica is queried; a dead one of a local cluster is read from its files. */
#pragma once
#include "common/wire/leader_epoch.h"
#include "controller/cli/base/cli.h"

struct replica_log {
	struct topic_partition partition;
	int32_t broker;
	int64_t end;
	int64_t newest_ms;  /* -1: no record, or not known */
	int32_t last_epoch; /* of its last record; EPOCH_NONE: no record, or not known */
	bool is_offline;
	struct epoch_entry *epochs; /* only if it is offline; in cli->mem */
	int32_t n_epochs;
};

void replica_log_init(struct replica_log *, struct topic_partition, int32_t broker);
/* False: the broker does not respond.  Brokers of 0.3.0 and older do not return the epoch. */
must_check bool replica_log_query(struct cli *, struct replica_log *);
/* False: there are no files, or they cannot be read to their end; what was read still counts. */
must_check bool replica_log_read(struct cli *, struct replica_log *, const char *dir);
/* Raft's order: the later epoch wins, then the longer log. */
bool replica_log_is_newer(const struct replica_log *, const struct replica_log *than);
/* Finds the offset up to which `log` has the records of `newer`.  False: an epoch is not known, and
 * *offset assumes that the logs agree in it. */
must_check bool replica_log_find_divergence(struct cli *, const struct replica_log *log,
					    const struct replica_log *newer, int64_t *offset);
