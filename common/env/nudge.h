/* nudge.h - a wakeup message; several that are sent before it is handled arrive as one.
 *
 * Any thread may send it; what there is to see must be stored before. */
#pragma once
#include "common/env/env.h"

struct nudge {
	struct mail mail;
	_Atomic bool is_sent;
	void (*fn)(struct nudge *); /* on the actor that it was sent to; may free it */
};
void nudge_init(struct nudge *, void (*fn)(struct nudge *));
void nudge_send(struct env *to, struct nudge *);
