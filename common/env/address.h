/* address.h - addresses and listeners as people write them into options.
 *
 * Names of listeners and protocols mean the same in any letter case, as in Kafka. */
#pragma once
#include "common/env/env.h"

/* host:port, [v6]:port, or :port for every address of the machine.  NULL: it is one; else what is
 * wrong with it, as the end of a sentence. */
const char *address_parse(struct str, struct peer_addr *out);
/* NAME://host:port; the same. */
const char *address_parse_listener(struct str, struct str *name, struct peer_addr *out);
bool address_is_any(const char *host); /* nothing that one could connect to: "", 0.0.0.0, :: */

/* http://host[:port][/path] or https://; as address_parse. */
const char *address_check_web(struct str url);
struct str address_file(struct str url); /* the path of file:///path; null: it is no such URL */

bool address_names(struct str list, struct str name); /* is it in "A,B"? */
/* What listener.security.protocol.map says of a listener, else its own name. */
struct str address_protocol(struct str map, struct str name);
/* Can such a listener be offered?  NULL: yes; else the end of a sentence. */
const char *address_refuse_protocol(struct str protocol);
bool address_has_tls(struct str protocol);
bool address_has_sasl(struct str protocol); /* SASL */
