/* builtin_plans.c - the plans that `weir chaos plans` lists, as the files that it prints. */
#include "controller/cli/chaos/chaos_plan.h"

const struct builtin_plan builtin_plans[] = {
	{ "default",
	  "description=kills, pauses and network partitions under every kind of client\n"
	  "duration=40s\n"
	  "# At most this much longer, for faults that were not injected yet.\n"
	  "overtime=10m\n"
	  "\n"
	  "# The local cluster.  node.NAME=VALUE sets an option of its nodes.\n"
	  "brokers=3\n"
	  "controllers=3\n"
	  "\n"
	  "# The workload.  topic.NAME=VALUE sets a config of its topics.\n"
	  "workloads=idempotent, transactions, groups, compaction\n"
	  "rate=500\n"
	  "acks=all\n"
	  "partitions=3\n"
	  "\n"
	  "# FAULT or FAULT@TARGET; weir chaos faults lists the faults.\n"
	  "faults=kill@leader, kill@controller, stop, pause@leader, kill-unreplicated, \\\n"
	  "  isolate@leader, isolate@controller, partition-one-way\n"
	  "targets=any, leader, controller\n"
	  "fault.duration=1s..3s\n"
	  "quiet.duration=500ms..1500ms\n"
	  "recovery.timeout=60s\n" },
	{ "processes",
	  "description=kills, stops, pauses and rolling restarts\n"
	  "overtime=10m\n"
	  "faults=kill, kill@leader, kill@controller, stop, stop@leader, pause, \\\n"
	  "  pause@leader, pause@controller, kill-unreplicated, kill-last-in-sync, \\\n"
	  "  rolling-restart\n"
	  "fault.duration=100ms..2s\n"
	  "quiet.duration=200ms..1s\n" },
	{ "network", "description=partitions, isolated nodes, delays and connection resets\n"
		     "node.replica.lag.time.max.ms=2000\n"
		     "overtime=10m\n"
		     "faults=partition, partition-roles, partition-one-way, isolate@leader, \\\n"
		     "  isolate@controller, delay, reset\n"
		     "targets=any, leader, controller\n"
		     "fault.duration=500ms..3s\n"
		     "quiet.duration=200ms..1s\n" },
	{ "disks", "description=full disks, I/O errors, bit flips, power loss and old copies\n"
		   "# Small segments close during the run, so that bits can flip in them.\n"
		   "topic.internal.segment.bytes=100000\n"
		   "overtime=10m\n"
		   "faults=disk-full, disk-errors, bit-flip, power-loss, restore\n"
		   "targets=any, leader\n"
		   "fault.duration=500ms..2s\n"
		   "quiet.duration=200ms..1s\n" },
	{ "slow-disks", "description=slow, hung and frozen disks of brokers and controllers\n"
			"duration=2m\n"
			"# Without this, no acknowledgement waits for a sync.\n"
			"topic.flush.ack=fsync\n"
			"overtime=10m\n"
			"faults=disk-slow@leader, disk-hung@leader, disk-frozen@leader, \\\n"
			"  disk-slow@controller, disk-hung@controller, disk-frozen\n"
			"fault.duration=2s..15s\n"
			"# A disk that is demoted repeatedly takes longer to return each time.\n"
			"recovery.timeout=15m\n" },
	{ "slow-network", "description=slow name lookups and a distant node\n"
			  "overtime=10m\n"
			  "faults=slow-lookups, distant\n"
			  "targets=any, leader, controller\n"
			  "fault.duration=3s..8s\n" },
	{ "clock", "description=wall clocks that jump ahead and back\n"
		   "overtime=10m\n"
		   "faults=clock-ahead, clock-behind\n"
		   "targets=any, leader, controller\n"
		   "fault.duration=500ms..2s\n"
		   "quiet.duration=200ms..1s\n" },
	{ "topics",
	  "description=reassignments and topic deletions while nodes fail\n"
	  "brokers=4\n"
	  "workloads=idempotent, transactions, groups, compaction, deletion, reassignment\n"
	  "overtime=10m\n"
	  "faults=kill@broker, kill@leader, kill@controller, stop, pause\n"
	  "fault.duration=100ms..2s\n"
	  "quiet.duration=500ms..1500ms\n" },
	{ "queue",
	  "description=a share group with dead letters under kills, pauses and partitions\n"
	  "workloads=queue\n"
	  "overtime=10m\n"
	  "faults=kill@leader, kill@broker, kill@controller, stop@leader, pause@leader, \\\n"
	  "  partition@leader, isolate@leader, reset@leader\n"
	  "fault.duration=500ms..3s\n"
	  "quiet.duration=500ms..1500ms\n" },
	{ "tiered",
	  "description=tiered topics while the store and the nodes fail\n"
	  "tiered=true\n"
	  "brokers=4\n"
	  "workloads=idempotent, transactions, groups, compaction, deletion, reassignment\n"
	  "overtime=10m\n"
	  "faults=store-outage, kill@leader, kill@controller, stop@leader, pause@leader, \\\n"
	  "  isolate@leader\n"
	  "fault.duration=1s..5s\n" },
	{ "health", "description=faults that last long enough to test weir cluster health\n"
		    "duration=2m\n"
		    "overtime=10m\n"
		    "faults=kill-with-controllers@leader, pause@leader, partition@leader, \\\n"
		    "  isolate@leader\n"
		    "fault.duration=20s\n" },
	{ "none", "description=no faults: watches while you cause your own\n"
		  "duration=10m\n" },
	{ "acks-1", "description=shows the loss that acks=1 allows\n"
		    "rounds=3\n"
		    "controllers=1\n"
		    "workloads=idempotent\n"
		    "acks=1\n"
		    "faults=kill-unreplicated@leader\n"
		    "fault.duration=500ms\n" },
	{ "unclean",
	  "description=shows the loss that unclean leader elections allow\n"
	  "rounds=3\n"
	  "controllers=1\n"
	  "# An unclean election waits for the session of the last in-sync replica to end.\n"
	  "node.broker.session.timeout.ms=3000\n"
	  "node.unclean.leader.election.interval.ms=500\n"
	  "workloads=idempotent\n"
	  "topic.unclean.leader.election.enable=true\n"
	  "topic.min.insync.replicas=1\n"
	  "faults=kill-last-in-sync@leader\n"
	  "fault.duration=500ms\n" },
	{ 0 },
};
