/* secret.h - loads the cluster secret, for a command that connects directly to a controller. */
#pragma once
#include "common/env/secret.h"
#include "controller/cli/base/cli.h"

/* cluster.secret.file of the client's properties, else of the local cluster; without one it is
 * derived from the SASL user, or has no lines. */
void cli_secret(struct cli *, struct secret *);
/* The same without a warning: NULL, or what is wrong with the file that was named. */
const char *cli_secret_read(struct cli *, struct secret *);
