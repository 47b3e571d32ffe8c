/* hosts.h - the hosts that `weir node` manages, and the tokens with which further hosts join.
 *
 * Hosts are numbered from 1.  A host that has left keeps its row, so that ids are not reused. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/meta/meta_rows.h"

#define HOST_NAME_BYTES_MAX 253
#define HOST_FIRST_BROKER 1
#define HOST_FIRST_CONTROLLER 101
#define JOIN_HASH_BYTES 32

/* Offsets from HostRecord.port. */
enum host_port { PORT_CLIENTS, PORT_CONTROLLER, PORT_BROKERS, PORT_AGENT, HOST_PORTS };

must_check enum err hosts_apply(struct meta_rows **, const Weir__HostRecord *);
const Weir__HostRecord *hosts_get(const struct meta_rows *, int32_t number); /* or NULL */
/* The newest host of that name, or NULL. */
const Weir__HostRecord *hosts_find(const struct meta_rows *, const char *name);
/* Counts the joins and the removals. */
int32_t hosts_count_generation(const struct meta_rows *);
#define HOSTS_FOR(h, table)                                                                        \
	for (const Weir__HostRecord *(h) = hosts_get(table, 1); h;                                 \
	     (h) = hosts_get(table, (h)->number + 1))

/* A DNS name in lower case or an IP address; safe in a properties file and a certificate. */
bool host_is_valid_name(const char *);
bool host_uses_port(const Weir__HostRecord *, enum host_port);
/* It has this name and has left, and a host with this broker id can be its replacement. */
bool host_was_replaced(const Weir__HostRecord *, const char *name, int32_t broker);

must_check enum err join_tokens_apply(struct meta_rows **, const Weir__JoinTokenRecord *);
const Weir__JoinTokenRecord *join_tokens_get(const struct meta_rows *, int32_t i);
const Weir__JoinTokenRecord *join_tokens_find(const struct meta_rows *, const char *id);
