/* scene_share.h - the vocabulary of scenes about share groups.
 *
 * The stage has five brokers: X, Y and Z have the topic, X and Y the dead-letter topic, W and V
 * __share_group_state.  A write of the state times out after a second.  The consumers S0 and S1
 * send their heartbeats by themselves, and everything else when the scene says so.  The rules of
 * shares.h are checked all the time. */
#pragma once
#include "tests/sim/check/shares.h"
#include "tests/sim/scenes/lib/scene.h"

enum { S0 = 80, S1 }; /* where a scene names a machine */

/* Opens the stage, too.  Options that are 0 get Kafka's defaults. */
void open_share_group(struct stage *, const struct sim_share_options *);
/* The consumers accept everything from now on, until the group has finished all records. */
void close_share_group(struct stage *);

/* Records are listed with their delivery counts, in the order of their offsets: "M1:2 M2:1". */
void fetch_until_held(struct stage *, int consumer, int broker, const char *records);
void fetch_nothing_for(struct stage *, int consumer, int broker, int64_t ms);
void begin_waiting_fetch(struct stage *, int consumer, int broker); /* it may wait for a minute */
void then_held(struct stage *, int consumer, int broker, const char *records);

void begin_ack(struct stage *, int consumer, int broker, const char *record, enum ack_type);
bool is_ack_pending(struct stage *, int consumer, int broker);
bool then_ack_succeeds(struct stage *, int consumer, int broker); /* waits for the response */
void confirm_ack(struct stage *, int consumer, int broker, const char *record, enum ack_type);

void drop_connection(struct stage *, int consumer, int broker);
/* The broker gets nothing more on the connection of the session, not even its end. */
void hold_session(struct stage *, int consumer, int broker);
void leave_share_group(struct stage *, int consumer); /* waits until its process has ended */
void join_share_group(struct stage *, int consumer);  /* as a new process */
void reset_share_offset(struct stage *, int64_t);     /* waits until the group is empty */
void delete_share_group(struct stage *);              /* the same */

int find_share_coordinator(struct stage *); /* W or V; waits until it has loaded the state */
int64_t get_stored_start(struct stage *);   /* as __share_group_state has committed it */
void wait_stored_start(struct stage *, int64_t);
int64_t count_dead_letters(struct stage *);
int64_t count_dead_copies(struct stage *); /* dead letters with their record's value */
int64_t describe_share_lag(struct stage *); /* by DescribeShareGroupOffsets */
