/* client_tls.h - security.protocol and ssl.* of a client's properties. */
#pragma once
#include "controller/cli/base/cli.h"

/* Part of client_conf_load: cli->tls, if they want it.  False: a sentence was printed. */
must_check bool client_tls_load(struct cli *);
/* Opens a context of the ssl.* options that have this prefix.  False: an error was printed. */
must_check bool client_tls_open(struct cli *, const char *prefix, struct tls_context **);
void client_tls_free(struct cli *);
