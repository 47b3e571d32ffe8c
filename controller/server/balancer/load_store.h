/* load_store.h - the sizes, traffic and capacities that brokers report to the active controller.
 *
 * The reports are in no metadata record: a new active controller has them again within seconds. */
#pragma once
#include "controller/core/balance/load_table.h"

struct node;
struct session;

void load_store_open(struct node *);  /* it has become active */
void load_store_close(struct node *); /* twice is fine */
void load_store_add_report(struct session *, const Weir__LoadReport *);
/* With balancer.mode=off brokers are silent.  This has them report now, and for some minutes. */
void load_store_request_reports(struct node *);

/* Returns the age of the newest complete report of the broker's current incarnation; -1: none. */
int64_t load_store_get_age_ms(const struct node *, int32_t broker);

/* Builds the model of the committed image and the reports.  All of it lies in the arena, texts
 * included.  Brokers are UP if they are active, LEAVING if they are also drained, and else AWAY,
 * also those that are not registered.  A partition that is moving is FIXED at its targets, any
 * other is MOVABLE.  The limits are zero.  The caller applies its policy to the result. */
void load_store_build_model(const struct node *, struct arena *, struct balance_model *);

/* False: the broker has not reported that replica. */
bool load_store_find_replica(const struct node *, int32_t broker, struct uuid topic_id,
			     int32_t partition, struct replica_load *);
/* Returns the limit that the broker puts on the balancer's copies, in bytes a second; -1: none. */
int64_t load_store_get_copy_rate(const struct node *, int32_t broker);

/* Asks the broker to keep the replica on that disk: to move it there, or to create it there if it
 * gets the replica soon.  The request can be lost, and the reports show its effect. */
void load_store_request_disk(struct node *, int32_t broker, struct uuid topic_id, int32_t partition,
			     int16_t disk);
