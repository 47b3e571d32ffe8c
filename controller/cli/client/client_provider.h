/* client_provider.h - the client properties of GSSAPI and OAUTHBEARER. */
#pragma once
#include "common/crypto/jaas.h"
#include "common/env/sasl_provider.h"
#include "controller/cli/base/cli.h"

/* Fills `conf`, in cli->mem, and contacts no server.  The provider lasts as long as the process.
 * Returns NULL, or a sentence about what is wrong. */
must_check const char *client_provider_open(struct cli *, enum sasl_mechanism, const struct jaas *,
					    struct sasl_provider_conf *conf,
					    struct sasl_provider **out);
