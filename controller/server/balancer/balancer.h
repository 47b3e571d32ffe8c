/* balancer.h - the balancer of the active controller: the shell around controller/core/balance.
 *
 *   timer -> supervise the tasks -> begin moves of the last plan -> node_submit(CTL_BALANCE)
 *         -> when a round is due: build the model -> job: plan -> the next pass has that plan
 *
 * A committed record that changes the premises of a plan outdates it: it is still shown, but no
 * more of it begins. */
#pragma once
#include "controller/server/session.h"

struct arena;
struct writer;

void balancer_start(struct node *); /* this controller has become active */
void balancer_stop(struct node *);  /* it no longer is; a job may still be running */
void balancer_free(struct node *);  /* after the actor's loop has ended */
/* The record has just been applied to the committed image. */
void balancer_note_record(struct node *, const Weir__MetadataRecord *);

void balancer_describe_call(struct session *, uint64_t id, const Weir__Request *);
/* An operator cancels the moves: those between disks are in no record. */
void balancer_cancel_disk_moves(struct node *);
void balancer_add_findings(struct node *, struct arena *, Weir__NodeFindings *);
void balancer_put_metrics(struct node *, struct writer *);
