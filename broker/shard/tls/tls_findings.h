/* tls_findings.h - what health reports about a broker's certificates, CAs and revocation lists. */
#pragma once
#include "broker/shard/base/broker.h"
#include "common/meta/health/findings.h"

/* On shard 0; adds to message->findings.  Text is in the arena. */
void tls_findings_fill(Weir__BrokerCondition *message, const struct broker *, struct arena *);
