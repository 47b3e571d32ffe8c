/* copier_report.c - the lag of a mirrored partition, and the reason why it waits or has stopped. */
#include <inttypes.h>
#include <stdio.h>

#include "broker/mirror/core/copier.h"
#include "common/wire/kerr.h"

#define BRIEF_WAIT_MS 1000
#define LAG_BYTES_MAX 4e18

/* All of it is as of the last contact, so it survives an unreachable source. */
static void measure_lag(const struct copier *c, const struct copy_view *v, struct copier_report *r)
{
	int64_t copied = i64_min(v->high_watermark, c->copied_end);
	int64_t since_ms = i64_max(c->complete_ms, c->newest_ms);
	double bytes;

	if (c->contact_ms == COPIER_NEVER)
		return;
	if (v->is_new)
		copied = i64_max(copied, c->source_start);
	r->source_age_ms = i64_max(0, v->now_ms - c->contact_ms);
	r->lag_records = c->source_end > copied ? c->source_end - copied : 0;
	if (r->lag_records == 0) {
		r->lag_bytes = r->lag_ms = 0;
		return;
	}
	if (since_ms != COPIER_NEVER)
		r->lag_ms = i64_max(0, c->contact_ms - since_ms);
	if (c->sample_offsets <= 0)
		return;
	bytes = (double)r->lag_records * (double)c->sample_bytes / (double)c->sample_offsets;
	r->lag_bytes = (int64_t)(bytes < LAG_BYTES_MAX ? bytes : LAG_BYTES_MAX);
}

/* A fast copy waits for its followers all the time, briefly. */
static bool is_waiting(const struct copier *c, const struct copy_view *v)
{
	if (c->phase != COPIER_COPYING)
		return true;
	if (c->wait == COPIER_WAITS_FOR_REPLICAS)
		return v->now_ms - c->waits_since_ms >= BRIEF_WAIT_MS;
	return c->wait != COPIER_WAITS_NOT;
}

struct copier_report copier_describe(const struct copier *c, const struct copy_view *v,
				     bool is_idle)
{
	struct copier_report r = { c->verdict, -1, -1, -1, -1, -1, -1 };

	measure_lag(c, v, &r);
	switch (c->verdict) {
	case MIRROR_PARTITION_DIVERGED: r.truncate_offset = c->diverged_at; break;
	case MIRROR_PARTITION_GAP:
		/* A replica that is away may have records in the gap, and no epoch shows that. */
		r.truncate_offset = v->end;
		r.gap_end = c->source_start;
		break;
	case MIRROR_PARTITION_STALE:
		r.truncate_offset = 0;
		r.gap_end = c->source_end;
		break;
	case MIRROR_PARTITION_INVALID: break;
	case MIRROR_PARTITION_COPYING:
	case MIRROR_PARTITION_IDLE:
	case MIRROR_PARTITION_WAITING:
	case MIRROR_PARTITION_STATES:
		if (is_idle)
			r.state = MIRROR_PARTITION_IDLE;
		else if (is_waiting(c, v))
			r.state = MIRROR_PARTITION_WAITING;
	}
	return r;
}

static const char *const wait_reasons[] = {
	[COPIER_WAITS_NOT] = "the copy is being compared with the source",
	[COPIER_WAITS_FOR_RESPONSE] = "the source has not responded yet",
	[COPIER_WAITS_FOR_CONNECTION] = "the source cannot be reached",
	[COPIER_WAITS_FOR_LEADER] =
		"the partition has no usable leader at the source: check the source's brokers",
	[COPIER_WAITS_FOR_METADATA] =
		"the source names an older leader epoch than before: its metadata is stale, or it "
		"was restored; the copy is compared with it shortly",
	[COPIER_WAITS_FOR_TOPIC] = "the source does not have this partition; the copy is kept",
	[COPIER_WAITS_FOR_DETACH] =
		"the source's topic was deleted and created again; the copy is kept",
	[COPIER_WAITS_FOR_PERMISSION] = "the source denies access: give the mirror's principal "
					"READ and DESCRIBE on this topic there",
	[COPIER_WAITS_FOR_HIGH_WATERMARK] =
		"the source's leader has not committed as much as the copy has; if this lasts, "
		"check the partition's in-sync replicas at the source",
	[COPIER_WAITS_AFTER_ERROR] = "the source returns an error; its broker's log may say why",
	[COPIER_WAITS_FOR_LOG] = "the copy cannot be read: see this broker's log",
	[COPIER_WAITS_FOR_EPOCH] =
		"the controller has not raised the leader epoch above the source's: check the "
		"controllers with weir cluster health",
	[COPIER_WAITS_FOR_REPLICAS] = "too few replicas of the copy are in sync, or they lag: "
				      "check them with weir cluster health",
	[COPIER_WAITS_FOR_SPACE] = "a disk of this cluster is full: free some space",
};

static void explain_wait(const struct copier *c, const char *detail, char *out, size_t cap)
{
	const char *more = c->wait == COPIER_WAITS_FOR_CONNECTION ? detail
			   : c->wait == COPIER_WAITS_AFTER_ERROR  ? kerr_name(c->error)
								  : "";

	(void)snprintf(out, cap, "%s%s%s", wait_reasons[c->wait], more[0] ? ": " : "", more);
}

static void explain_invalid(const struct copier *c, const struct copy_view *v, const char *detail,
			    char *out, size_t cap)
{
	if (c->is_old_format)
		(void)snprintf(out, cap,
			       "the source has messages in the format of Kafka 0.10 or older at "
			       "offset %" PRId64 ", which Weir cannot store: wait until the source "
			       "has deleted them, or copy this topic with MirrorMaker 2",
			       v->end);
	else
		(void)snprintf(
			out, cap,
			"%s: repair the source's replica, or let another one lead there; the "
			"batch is fetched again every half minute",
			detail);
}

/* The trash keeps only local records. */
static void explain_divergence(const struct copier *c, const struct copy_view *v,
			       const char *mirror, char *out, size_t cap)
{
	int64_t from = i64_max(c->diverged_at, v->start);

	if (v->n_missing > 0)
		(void)snprintf(out, cap,
			       "the copy lacks offsets %" PRId64 " to %" PRId64 " between its "
			       "tiers: weir mirror resume %s moves its later records to the trash, "
			       "and copies again all that the source still has",
			       from, v->local_start - 1, mirror);
	else if (c->is_gap_narrow)
		(void)snprintf(out, cap,
			       "the source deleted records that may have ended the copy's open "
			       "transactions, and those cannot be aborted here: weir mirror "
			       "resume %s moves the records from offset "
			       "%" PRId64 " on to the trash",
			       mirror, from);
	else
		(void)snprintf(out, cap,
			       "the source no longer has the records that the copy has from offset "
			       "%" PRId64 " on, after an unclean election, a restore or a "
			       "recreated topic: weir mirror resume %s %s and follows the source, "
			       "weir mirror failover keeps them",
			       from, mirror,
			       from < v->local_start ? "deletes them" : "moves them to the trash");
}

void copier_explain(const struct copier *c, const struct copy_view *v, const char *mirror,
		    const char *detail, char *out, size_t cap)
{
	switch (c->verdict) {
	case MIRROR_PARTITION_DIVERGED: explain_divergence(c, v, mirror, out, cap); break;
	case MIRROR_PARTITION_GAP:
		(void)snprintf(out, cap,
			       "the source deleted offsets %" PRId64 " to %" PRId64 " before they "
			       "were copied: weir mirror resume %s continues without them",
			       v->end, c->source_start - 1, mirror);
		break;
	case MIRROR_PARTITION_STALE:
		(void)snprintf(
			out, cap,
			"the copy was behind for longer than delete.retention.ms and the "
			"source has compacted its log, so deleted keys may remain here: weir "
			"mirror resume %s %s and copies it again",
			mirror,
			v->start < v->local_start ? "deletes the copy"
						  : "moves the copy to the trash");
		break;
	case MIRROR_PARTITION_INVALID: explain_invalid(c, v, detail, out, cap); break;
	case MIRROR_PARTITION_COPYING:
	case MIRROR_PARTITION_IDLE:
	case MIRROR_PARTITION_WAITING:
	case MIRROR_PARTITION_STATES: explain_wait(c, detail, out, cap);
	}
}
