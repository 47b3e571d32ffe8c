/* subscription.h - what consumers of the classic protocol put into JoinGroup and get with
 * SyncGroup: bytes to the group, topics and partitions to them.
 *
 * A later version begins with the fields that are known here. */
#pragma once
#include "common/base/arena.h"
#include "kafka/consumer_protocol.h"

must_check enum err subscription_read(struct str bytes, struct arena *,
				      struct consumer_protocol_subscription *out);
must_check enum err assignment_read(struct str bytes, struct arena *,
				    struct consumer_protocol_assignment *out);
/* In the version of the bytes that the member subscribed with. */
struct str assignment_write(struct str subscribed, const struct consumer_protocol_assignment *,
			    struct arena *);
