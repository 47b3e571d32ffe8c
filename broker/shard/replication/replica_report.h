/* replica_report.h - reports a replica that is offline or may lack records to the controller.
 *
 * The registration speaks for whole directories (run_marker.h), before any log is open.  What is
 * found out later goes here: a log that recovery found damaged or too short, a directory that
 * failed.  The controller takes the replica out of ISR and ELR, so that it leads nothing.
 *
 * Asked until answered.  A partition that is being opened stays on the shard's list of openings
 * until then: so the broker does not say that it has caught up, and is not unfenced, before. */
#pragma once
#include "broker/shard/partition/partition.h"

enum replica_report_of {
	REPLICA_REPORT_MISSING, /* it may be in a log directory that the broker no longer has */
	REPLICA_REPORT_SHORT,   /* it may lack records, and must fetch before it leads */
	REPLICA_REPORT_DAMAGED, /* synced records are gone: no restart brings them back */
	REPLICA_REPORT_OFFLINE, /* its directory failed */
};
void replica_report_lost(struct partition *, enum replica_report_of);
void replica_report_free(struct partition *); /* with the partition */
