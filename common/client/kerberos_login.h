/* kerberos_login.h - the options of Java's Krb5LoginModule, for brokers and clients.  Pure. */
#pragma once
#include "common/crypto/jaas.h"
#include "common/env/sasl_provider.h"

/* `service` is sasl.kerberos.service.name.  Returns NULL, or a sentence about what is wrong. */
must_check const char *kerberos_login_read(const struct jaas *, struct str service,
					   struct kerberos_login *out);
