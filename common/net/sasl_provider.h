/* sasl_provider.h - common/env/sasl_provider.h, implemented with MIT Kerberos and libcurl. */
#pragma once
#include "common/env/sasl_provider.h"

extern const struct sasl_provider_ops net_sasl_providers;

/* Makes a Kerberos client's credentials the default of the process, where librdkafka looks for
 * them.  It blocks, and changes the environment. */
must_check bool sasl_kerberos_make_default(struct sasl_provider *, struct text *why);
