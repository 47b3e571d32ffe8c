/* inbound.h - the listening and accepted sockets of a process, so that any thread can shut down
 * the connections of an actor that is blocked.
 *
 * The descriptors stay their actors', which remove them here before closing them.  An `owner` is
 * the arg of a listener.  Every function may be called on any thread. */
#pragma once
#include "common/base/base.h"

struct inbound;
struct inbound *inbound_new(void);
void inbound_free(struct inbound *);
void inbound_add_listener(struct inbound *, int fd, const void *owner);
/* False: the owner's connections are being rejected, and the caller closes this one. */
must_check bool inbound_add_conn(struct inbound *, int fd, const void *owner);
void inbound_remove_socket(struct inbound *, int fd); /* an unknown one is fine */
/* Ends the owner's connections, including those not accepted yet.  NULL ends the rejection. */
void inbound_reject_all(struct inbound *, const void *owner);
