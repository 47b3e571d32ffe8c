/* contact.h - notices when a shard's replicas have lost contact with their leaders or followers.
 *
 * A leader that does not respond to fetches is checked on a new connection, and the controller
 * gets the result (controller/core/reach.h). */
#pragma once
#include "broker/shard/base/shard.h"

void contact_start_watch(struct shard *);
/* Leader: nothing proves that it has not been replaced. */
bool contact_may_be_deposed(const struct partition *, int64_t now_ms);
