/* clean_marker.h - .kafka_cleanshutdown: {"version":0,"brokerEpoch":17}, written last when a broker
 * stops and taken away first when it starts, before any log is opened: a crash while logs are being
 * loaded must not look clean (KAFKA-10471, KAFKA-15375). */
#pragma once
#include "broker/log/format/small_file.h"

#define CLEAN_MARKER_FILE ".kafka_cleanshutdown"
#define CLEAN_MARKER_BYTES 96

struct str clean_marker_format(char buf[CLEAN_MARKER_BYTES], int64_t broker_epoch);
must_check enum err clean_marker_write(struct env *, const char *dir, int64_t broker_epoch);
must_check enum err clean_marker_find(struct env *, const char *dir, bool *found);
/* *found, and the broker epoch in it (-1 when it cannot be read). */
must_check enum err clean_marker_read(struct env *, const char *dir, bool *found,
				      int64_t *broker_epoch);
/* On ERR_OK the marker is gone from the device. */
must_check enum err clean_marker_remove(struct env *, const char *dir);
