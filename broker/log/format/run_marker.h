/* run_marker.h - .weir_running, {"version":0,"brokerEpoch":17,"bootId":"aSSuYfwERGqm3A6y5A2hAg",
 * "file":"...","checksum":-1,"running":1}: the broker epoch under which the directory was last
 * used, the run of the kernel it was in, and which file this is, so that a copy of the directory
 * proves nothing.
 *
 * Nor does a copy that is written over the directory, although files keep their identity then: the
 * marker becomes a new file as the logs grow, and "running" is 0 beside a clean-shutdown marker.
 * A clean stop also records the checksum of that marker and of the recovery points.
 *
 * A clean shutdown proves that a directory has all it ever had (clean_marker.h).  So does the end
 * of a process alone, by a kill or a crash: what it wrote is in the page cache, which is the
 * kernel's.  Records are lost with the kernel (power, a panic), or with a device that failed:
 *
 *   marker there, its boot id is the present kernel's  -> complete, as of that broker epoch
 *   another boot id or file, none known, no marker     -> a tail may be gone
 *
 * Kafka takes every start without a clean shutdown for the latter.  Here a killed broker stays an
 * eligible leader (KIP-966), and only one that lost its power does not.
 *
 * Revoked when the directory fails; it says nothing about damage on the device, which recovery
 * finds (log_recovery.corrupt_offset).  Written without a sync, so a power loss may tear it.
 * An empty or torn marker proves nothing, and counts as that of a running broker. */
#pragma once
#include "broker/log/format/small_file.h"

/* False: the kernel does not say which run of it this is, so that no marker can prove anything. */
bool run_marker_works(struct env *);
must_check enum err run_marker_write(struct env *, const char *dir, int64_t broker_epoch);
struct run_marker {
	int64_t broker_epoch; /* -1: records may be missing */
	bool was_running;     /* it says so, is incomplete, or its checksum does not match */
	bool is_copy;         /* it was written into another file */
	bool is_old;          /* 0.3.0 or an earlier release wrote it */
};
must_check enum err run_marker_read(struct env *, const char *dir, struct run_marker *);
/* Replaces a valid marker by an equal one in a new file.  After an error the old one stays. */
must_check enum err run_marker_renew(struct env *, const char *dir);
/* Before the clean-shutdown marker with that epoch is written, so that no crash leaves it beside
 * the marker of a running broker, as a copy does.  Durable. */
must_check enum err run_marker_prepare_stop(struct env *, const char *dir, int64_t clean_epoch);
/* After the clean-shutdown marker was written, in case that step has failed; durable. */
void run_marker_stop(struct env *, const char *dir);
must_check enum err run_marker_remove(struct env *, const char *dir);
/* Replaces the marker with an empty one, so that a copy of the directory is still recognised. */
must_check enum err run_marker_revoke(struct env *, const char *dir);
