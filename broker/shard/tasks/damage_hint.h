/* damage_hint.h - carries a partition's damaged places (scrubbing.h) over a restart, in the file
 * "damaged-offsets" beside the log.
 *
 * The file is only a hint: its places refuse no read, but health reports them until the scrubber
 * has checked them again.  Kafka and older releases ignore it. */
#pragma once
#include "broker/shard/tasks/scrubbing.h"

#define DAMAGE_HINT_BYTES_MAX (SCRUB_PLACES_MAX * 2 * 21)

/* Blocks.  Fails only for lack of descriptors, and then gives no places. */
must_check enum err damage_hint_load(struct partition *, const char *dir,
				     struct scrub_place v[SCRUB_PLACES_MAX], int *n);
/* The start has found damage in another way.  Health counts it before the first check. */
void damage_hint_count(struct partition *);
/* A job writes or removes the file if the places have changed. */
void damage_hint_save(struct partition *);
/* The file's text, which is empty without damage. */
void damage_hint_format(const struct partition *, char out[DAMAGE_HINT_BYTES_MAX]);
/* Blocks.  An empty text removes the file. */
must_check enum err damage_hint_write(struct env *, const char *dir, const char *text);
void damage_hint_free(struct partition *);
