/* tolerance.h - how many hosts can fail now, whichever they are, while acks=all writes continue.
 *
 * Nodes share a host if they advertise the same name, or loopback addresses. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"
#include "common/meta/image.h"

struct tolerance {
	int32_t hosts;      /* -1: unknown */
	const char *detail; /* the number and its limit, in words */
};

struct tolerance tolerance_compute(struct arena *, const struct image *,
				   const Weir__ControllerState *);
