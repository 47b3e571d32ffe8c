/* ip_overrides.h - the value of max.connections.per.ip.overrides: ADDRESS:COUNT, separated by
 * commas.
 *
 * Kafka also takes host names, and resolves them once.  Here they match no connection. */
#pragma once
#include "common/base/base.h"

/* ERR_INVALID: `why` names the first entry that cannot be used. */
must_check enum err ip_overrides_check(struct str list, char *why, size_t cap);
/* Gives the count of the last usable entry for the address, or -1. */
int32_t ip_overrides_find(struct str list, struct str address);
