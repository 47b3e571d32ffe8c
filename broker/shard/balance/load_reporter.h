/* load_reporter.h - reports the sizes and traffic of the replicas, and the capacities of the disks,
 * to the active controller (balancer.proto).
 *
 * Shard 0 visits the shards in turn, a few partitions at a time, and pushes the report in pieces,
 * so that it delays neither requests nor heartbeats.  With balancer.mode=off it reports only on
 * request.  Everything here is called on shard 0. */
#pragma once

struct broker;
struct load_reporter;

struct load_reporter *load_reporter_new(struct broker *);
void load_reporter_free(struct load_reporter *);
void load_reporter_start(struct load_reporter *);
void load_reporter_stop(struct load_reporter *);
/* Reports for some minutes whatever the mode is, and at once if it was silent. */
void load_reporter_wake(struct load_reporter *);
