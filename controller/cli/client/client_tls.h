/* client_tls.h - security.protocol and ssl.* of a client's properties. */
#pragma once
#include "controller/cli/base/cli.h"

/* Part of client_conf_load: cli->tls, if they want it.  False: a sentence was printed. */
must_check bool client_tls_load(struct cli *);
void client_tls_free(struct cli *);
