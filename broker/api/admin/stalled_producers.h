/* stalled_producers.h - wakes librdkafka producers that wait for a group coordinator that is gone.
 *
 * After AddOffsetsToTxn, librdkafka sends TxnOffsetCommit to the group coordinator in its cache.
 * If that broker has stopped, the client waits for a connection to it, and looks the coordinator up
 * again only when one of its other connections opens or closes, which may never happen.
 *
 * So the transaction coordinator closes the producer's connection when no EndTxn follows an
 * AddOffsetsToTxn, and a group coordinator has moved since the producer last added offsets.  A
 * producer that was only slow reconnects, once for such a move, and its transaction goes on. */
#pragma once
#include "broker/api/api.h"

/* Returns a number that changes whenever a group coordinator moves. */
uint32_t stalled_producers_sum_epochs(const struct image *);
/* Remembers from ApiVersions whether the connection belongs to librdkafka. */
void stalled_producers_note_software(struct req *, struct str software_name);
/* Starts to watch the connection.  `epochs` is the sum as of the producer's previous offsets. */
void stalled_producers_watch(struct req *, uint32_t epochs);
void stalled_producers_unwatch(struct req *);
