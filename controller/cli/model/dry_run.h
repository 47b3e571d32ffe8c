/* dry_run.h - the permissions of a change whose dry run the command computes itself.
 *
 * A broker decides for the caller.  The first denial is reported and becomes the exit code, but the
 * command goes on, so that a user who may only describe the cluster still sees the plan.  No ACLs
 * are checked with --saved, with --controller, or on Apache Kafka. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/security/acls.h"
#include "controller/cli/base/cli.h"

/* Sends a request that only checks.  NULL: the dry run has failed already, or does so now because
 * no response came, or the cluster cannot check it; all of that has been reported. */
Weir__Response *dry_run_send_check(struct cli *, const Weir__Request *);

void dry_run_require(struct cli *, enum acl_op, enum acl_type, struct str name);
void dry_run_require_alter_cluster(struct cli *);
/* For a deletion or a purge, which Delete on the cluster allows too. */
void dry_run_require_deletion(struct cli *, struct str topic);
