/* kraft.h - the metadata log of Apache Kafka 3.9 to 4.4 (KIP-631), folded into an image of ours.
 *
 *   kraft_batch     each batch of a snapshot, then of the log behind it         kraft.c
 *   kraft_settle    what a controller of ours can begin with                    kraft_settle.c
 *
 * Pure, and any bytes may come.  Sentences that are returned are constants or lie in `mem`. */
#pragma once
#include "common/base/arena.h"
#include "common/base/map.h"
#include "common/meta/image.h"
#include "common/wire/batch.h"

struct kraft {
	struct image *image;
	struct image *before;    /* a transaction is open (KIP-868), and began with this; or NULL */
	struct image_ids voters; /* none: the log does not say who they are */
	int64_t end;             /* of the log, and the epoch there: set by who reads the files */
	int32_t epoch;
	int32_t active_epoch; /* the last one with metadata records, so a majority has reached it */
	int64_t last_ms;
	struct strmap acls; /* Kafka's id -> Weir__AclRecord */
	struct strmap left; /* what does not come along as it is -> why */
	struct arena mem, scratch;
};

void kraft_init(struct kraft *);
void kraft_fini(struct kraft *);
/* Its records from this offset on.  NULL, or why nothing can be made of this log. */
must_check const char *kraft_batch(struct kraft *, const struct batch *, int64_t from);
/* Notes it in `left`; why NULL: it is there no more.  Both are copied. */
void kraft_leave(struct kraft *, struct str what, const char *why);
/* No broker runs and nothing has a leader: who was in sync may lead when it comes back.  Configs
 * that we would refuse go.  secret: random bytes, see users_secret.  NULL, or why not. */
must_check const char *kraft_settle(struct kraft *, struct str secret);
