/* tier_plan.h - decides what to upload, what to delete and what to ask of the controller, for one
 * remote log.  Pure: broker/shard/tier collects the facts and carries the decisions out.
 *
 * An upload, a deletion and a request may run at the same time, so a trim never waits for the
 * store.  Each request is fenced by the version that it was decided on. */
#pragma once
#include "common/meta/config/topic_conf.h"
#include "common/meta/remote_log.h"

#define TIER_DELETE_BATCH 64

struct tier_limits {
	int64_t ms, bytes; /* -1: no limit */
};

struct tier_local_segment {
	int64_t base, end, bytes;
	int64_t newest_ms; /* INT64_MAX: not known yet */
};

struct tier_local_log {
	int64_t start, last_stable, high_watermark;
	int64_t isr_start;    /* the highest start of a follower in sync */
	bool lacks_times;     /* the times of some segments are being loaded */
	bool is_changing;     /* a job may be raising its start */
	bool has_full_object; /* enough stable bytes follow the remote end */
	/* Segments [first, n) end above the remote end. */
	int32_t first, n;
	struct tier_local_segment (*get_segment)(const void *arg, int32_t place);
	const void *arg;
};

struct tier_backoff {
	int32_t n_failures;
	int64_t failed_ms; /* monotonic */
};

struct tier_state {            /* what a task remembers; zeroed at first */
	int64_t trim_to;       /* the start that DeleteRecords or a mirror has asked for */
	bool is_tail_due;      /* retention also checks the records that are only local */
	int64_t flush_to;      /* remote.copy.interval.ms has passed for the records below */
	int64_t flushed_ms;    /* when flush_to was set */
	uint32_t nonce;        /* of its own BEGIN; 0: none */
	uint64_t needed_from;  /* the newest index needs no object with a lower id; 0: unknown */
	int64_t outdated_ms;   /* monotonic: since when that index is outdated; 0: it is not */
	int64_t checkpoint_ms; /* monotonic: how far checkpoints have used up their rate */
	struct tier_backoff reads, uploads, deletions;
};

struct tier_facts {
	const struct remote_log *remote; /* never NULL; zeroed if there is no row */
	const struct image_topic
		*topic; /* NULL: deleted; then so is `conf`, and `local` is zeroed */
	const struct topic_conf *conf;
	int32_t replication_factor;
	struct tier_local_log local;
	struct tier_limits retention, former_retention; /* as far as the discard gate allows */
	int64_t wall_ms, mono_ms;
	int64_t tick_ms; /* the unit of delays */
	int64_t trash_ms, abandoned_ms;
	uint64_t store_id; /* 0: not confirmed */
	bool is_store_failing;
	bool may_delete;                                /* the discard gate lets objects go */
	bool has_upload_slot, is_uploaded, has_deleted; /* each waits for a request */
};

/* Call it before the plans, whenever the facts are new. */
void tier_note_facts(struct tier_state *, const struct tier_facts *);
void tier_note_commit(struct tier_state *, const struct tier_facts *, uint64_t needed_from);
void tier_note_failure(struct tier_backoff *, int64_t mono_ms);

bool tier_is_enabled(struct str topic, const struct topic_conf *);
bool tier_is_ending(const struct tier_facts *); /* deleted or switched off */
struct str tier_get_topic_name(const struct tier_facts *);
bool tier_owns_upload(const struct tier_state *, const struct remote_log *);
/* remote_log.description for an object that is written now and ends the log at `end`. */
uint32_t tier_hash_description(const struct tier_facts *, int64_t end);

enum tier_upload { TIER_UPLOAD_NONE, TIER_UPLOAD_SEGMENT, TIER_UPLOAD_CHECKPOINT };
enum tier_upload tier_plan_upload(const struct tier_state *, const struct tier_facts *);

/* Returns how many objects to delete. */
int32_t tier_plan_deletion(const struct tier_state *, const struct tier_facts *,
			   uint64_t ids[TIER_DELETE_BATCH]);

/* As TierAction in tier.proto. */
enum tier_action {
	TIER_NONE,
	TIER_OPEN,
	TIER_BEGIN,
	TIER_COMMIT,
	TIER_RAISE_START,
	TIER_CLOSE,
	TIER_FORGET,
	TIER_KEEP
};
struct tier_request {
	enum tier_action action;
	int64_t offset, keep_ms;
	const char *reason; /* of RAISE_START and CLOSE, for the log */
};
struct tier_request tier_plan_request(const struct tier_state *, const struct tier_facts *);
