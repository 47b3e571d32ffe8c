/* broker_metadata.h - reads the complete metadata that Weir's brokers last received from a
 * controller, without credentials.  Kafka's protocol offers less: see broker_snapshot.h. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/server/recover.h"

struct broker_metadata {
	struct image *image; /* the caller's, also after a failure */
	const char *cluster_id;
};
/* Reads the image of the broker that knows most.  If `dir` has an image, brokers that provably
 * know no more than that do not count.  An exit code. */
must_check int broker_metadata_load(struct cli *, const struct recover *dir,
				    struct broker_metadata *);
/* The same for one broker that has an image. */
must_check int broker_metadata_read(struct cli *, const struct image_broker *,
				    struct broker_metadata *);

enum broker_memory {
	BROKER_SILENT,    /* or of an older version, or of another cluster */
	BROKER_RESTARTED, /* it has only the position */
	BROKER_HAS_IMAGE,
};
enum broker_memory broker_read_position(struct cli *, const struct image_broker *,
					const char *cluster_id, struct history_position *);
/* Tells the broker which controller is recovered.  Returns that id, or the id of one that was
 * recovered before and that the broker has not heard from since. */
int32_t broker_claim_recovery(struct cli *, const struct image_broker *, const char *cluster_id,
			      int32_t controller, bool replaces);
