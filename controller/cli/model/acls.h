/* acls.h - parses and prints ACLs in the command line's form: "alice read topics/orders". */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/security/acls.h"
#include "controller/cli/base/cli.h"

/* "alice" is User:alice. */
const char *acls_principal(struct cli *, const char *text);
/* "topics/orders", "topics/orders-*", "cluster"; an exit code. */
must_check int acls_resource(struct cli *, const char *text, struct acl *out);
/* "read" or "read,write", of a type of resource, or 0: of any */
#define ACLS_OPS_MAX 16
must_check int acls_ops(struct cli *, const char *text, int type, int out[ACLS_OPS_MAX], int *n);
/* "topics/orders-*", as acls_resource reads it. */
struct str acls_resource_text(struct cli *, const Weir__AclRecord *);
const char *acls_op_text(struct cli *, int op); /* "cluster-action" */
/* Asks for the change; an exit code after a sentence, also when one of them was refused. */
must_check int acls_change(struct cli *, Weir__AlterAcls *, const char *what, Weir__AclResults **);
