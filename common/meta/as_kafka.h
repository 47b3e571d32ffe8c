/* as_kafka.h - Kafka responses that both brokers and controllers build. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/image.h"
#include "kafka/api_versions.h"
#include "kafka/describe_quorum.h"

struct quorum_seen {
	const Weir__Quorum *quorum;
	const struct image *image; /* for the brokers' directories; may be NULL */
	int64_t now_ms;            /* of the wall clock */
};
/* The metadata log goes by the name that Kafka's has, __cluster_metadata-0; observers are
 * controllers that do not vote, and the brokers.  The reply may point into what was seen. */
void quorum_as_kafka(const struct quorum_seen *, struct arena *,
		     const struct describe_quorum_request *, struct describe_quorum_response *);

/* Levels and their epoch; the image may be NULL. */
void features_as_kafka(const struct image *, int version, struct arena *,
		       struct api_versions_response *);
