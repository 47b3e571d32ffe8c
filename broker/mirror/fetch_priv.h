/* fetch_priv.h - what the files of the fetchers share.  All of it belongs to one shard.
 *
 *   fetchers.c        the hooks: which fetchers and partitions there are
 *   fetch_schedule.c  what each partition does next, and what its copier decided
 *   fetch_session.c   Fetch requests to one broker of the source
 *   fetch_lookup.c    Metadata, ListOffsets and DescribeConfigs
 *   fetch_epochs.c    asks the controller to raise leader epochs
 *
 * Each callback changes partitions' places, and ends with fetcher_send_due. */
#pragma once
#include "broker/mirror/core/copier.h"
#include "broker/mirror/source.h"
#include "broker/shard/base/shard.h"
#include "broker/shard/partition/listener.h"
#include "broker/shard/partition/partition.h"
#include "common/meta/mirrors.h"

#define FETCH_OVERDUE_MS 500 /* beyond the time for which a request may wait */
#define FETCH_ARENA_MAX ((size_t)256 << 20)

enum fetch_place {
	PLACE_NONE,     /* it has nothing to do with the source */
	PLACE_RESTING,  /* until wake_ms */
	PLACE_SEEKING,  /* waits for Metadata */
	PLACE_RANGING,  /* waits for ListOffsets */
	PLACE_RANGED,   /* is in that request */
	PLACE_DESCRIBING, /* waits for DescribeConfigs, or is in that request */
	PLACE_FETCHING, /* a member of its link */
	PLACE_RAISING,  /* waits for the controller */
};

/* A broker answers a connection's requests one by one.  So a partition that joins during the
 * session's long poll is fetched on a side line, without a session, until that poll is over. */
enum fetch_line_kind { LINE_SESSION, LINE_SIDE, FETCH_LINES };

struct aborted_at_failover {
	int64_t producer_id, first_offset;
};

struct mirror_partition {
	struct partition *partition; /* NULL: it has left, and is freed soon */
	struct fetcher *fetcher;
	struct list node; /* in fetcher->partitions, or fetchers->departed */
	struct copier copier;
	char *detail; /* why the log refused a batch; owned, or NULL */

	/* The metadata, as of the last call of the hook. */
	struct uuid source_topic_id;
	Weir__MirrorTopicState state;
	int64_t generation;
	bool is_copy;

	enum fetch_place place;
	struct list queue;        /* in the list of its place */
	struct source_link *link; /* while ranging, describing or fetching */
	struct append_waiter queued; /* while it rests because of its log */
	int64_t wake_ms, backoff_ms, ranged_ms, stopped_ms;
	int32_t epoch_needed; /* while raising: the leader epoch must be higher */
	bool is_out_of_range; /* the copier waits for the range; otherwise only the lag does */
	int32_t listed_epoch; /* the leader epoch in the last Metadata that was taken */
	int64_t range_start;
	enum mirror_partition_state logged;

	struct copier_position position;
	/* A response counts only if its request was built since the position last changed. */
	uint64_t stamp, told[FETCH_LINES];
	struct list change; /* in link->changes */
	bool in_session, is_held;
	bool is_heard; /* the session has reported it, so silence means that nothing changed */

	struct aborted_at_failover *aborted;
	int32_t n_aborted;
};

struct fetch_line {
	struct source_call call;
	struct fetcher *fetcher;
	struct source_link *link; /* NULL for Metadata */
	struct arena arena;
	bool is_busy, may_wait;
	int64_t sent_ms, overdue_ms;
};

/* One broker of the source. */
struct source_link {
	struct fetcher *fetcher;
	struct list node;
	int32_t broker;
	struct fetch_line lines[FETCH_LINES];
	struct list members;   /* those that got records last are at the end */
	struct list changes;   /* members whose position the session does not know */
	struct list forgotten; /* struct forgotten: former members that it still has */
	int32_t n_members, n_outside; /* the latter are not in the session yet */
	int32_t session_id, session_epoch; /* with epoch 0 the next request is a full one */
	int16_t session_version;
	int64_t heard_ms;      /* the session's last response */
	int64_t heard_age_ms;  /* since its request, at that time */
	int64_t not_before_us; /* by the bandwidth limit, or the source's quota */

	struct fetch_line range;
	struct list ranging, ranged; /* the latter are in the request */
	bool wants_ends;             /* the starts are known */

	struct fetch_line retention;
	struct list describing, described; /* the latter are in the request */
};

/* One mirror on one shard. */
struct fetcher {
	struct shard *shard;
	struct fetchers *all;
	struct list node;
	char name[MIRROR_NAME_MAX + 1];
	bool is_paused, follows_deletions;
	struct source *source; /* NULL: not needed yet */
	struct list partitions, links;
	struct map by_source_id; /* partition_key -> struct mirror_partition */
	int32_t n_without_id;    /* partitions; any makes all fetches use names */
	uint64_t n_stamps;
	int64_t copied_bytes;

	struct list resting, seeking, raising;
	struct list sought, raised; /* those of the last two that are in a request */
	int64_t wake_ms;       /* of the first resting partition, or earlier */
	int64_t trim_ms;       /* when postponed trims are retried; INT64_MAX: there are none */
	struct timer timer;
	int64_t timer_us;      /* for when it is set; INT64_MAX: it is not */

	struct fetch_line lookup;  /* Metadata for the seeking partitions, from any broker */
	struct fetch_line refresh; /* Metadata for all, from each broker in turn */
	int64_t refresh_ms;
	int32_t next_broker, spare_broker; /* for the next refresh, and the one after a failure */
	uint32_t n_rotations;
	struct fetch_line survey; /* Metadata for all, from each known address in turn */
	int64_t survey_ms;
	uint32_t n_surveys;
	bool doubts_leaders; /* the source does not list a topic, or the broker of a replica */
	char problem[SOURCE_WHY_MAX]; /* of the last failed request */
	struct epoch_raise *raise;    /* in flight, or NULL */

	struct bandwidth *bandwidth; /* the broker's, for this mirror */
	int64_t limit, rate; /* of the mirror; this broker's share, or THROTTLE_NONE */
};

struct fetchers {
	struct mirror_hooks hooks;
	struct shard *shard;
	struct list fetchers, departed, raises;
	bool is_stopped;
};

static inline struct fetchers *fetchers_of(const struct shard *s)
{
	return s->mirror_hooks ? CONTAINER_OF(s->mirror_hooks, struct fetchers, hooks) : NULL;
}

/* fetchers.c */
void fetchers_free_departed(struct fetchers *);
/* By the source's id if there is one, otherwise by name; NULL: not this fetcher's. */
struct mirror_partition *fetcher_find(const struct fetcher *, struct str topic, struct uuid id,
				      int32_t number);
struct source *fetcher_get_source(struct fetcher *);

/* fetch_schedule.c */
struct copy_view fetch_make_view(struct mirror_partition *);
bool fetch_is_idle(const struct mirror_partition *); /* the metadata says not to copy */
bool fetch_needs_source(const struct mirror_partition *);
struct copier_report fetch_describe(struct mirror_partition *);
void fetch_explain(struct mirror_partition *, char *out, size_t cap);
void fetch_leave_place(struct mirror_partition *);
void fetch_wake(struct mirror_partition *); /* it is scheduled in the fetcher's next turn */
void fetch_rest(struct mirror_partition *, int64_t ms);
void fetch_schedule(struct mirror_partition *);
void fetch_back_off(struct mirror_partition *);
/* `records`: of the response that the copier has just taken. */
void fetch_carry_out(struct mirror_partition *, enum copier_action, struct str records);
/* Every partition of the queue looks up its leader again, after a backoff. */
void fetcher_fail_queue(struct fetcher *, struct list *queue, const char *problem);
void fetcher_on_timer(void *fetcher);
void fetcher_wake_at(struct fetcher *, int64_t at_us);
void fetcher_send_due(struct fetcher *);

/* fetch_session.c */
struct source_link *link_of(struct fetcher *, int32_t broker);
void link_free(struct source_link *); /* it has no partitions */
void link_join(struct source_link *, struct mirror_partition *);
void link_leave(struct mirror_partition *);
void link_note_position(struct mirror_partition *);
void link_note_silence(struct mirror_partition *, const struct copy_view *);
void link_send_fetches(struct source_link *);
void line_init(struct fetch_line *, struct fetcher *, struct source_link *, struct source_call);
void line_send(struct fetch_line *);
void line_fini(struct fetch_line *);

/* fetch_lookup.c */
void lookup_init_metadata(struct fetcher *);
void lookup_fini_metadata(struct fetcher *);
/* The fetcher's next turn asks another broker of the source for the leaders. */
void lookup_doubt_broker(struct fetcher *, int32_t broker);
void lookup_watch_line(struct fetch_line *);
void lookup_send_metadata(struct fetcher *);
void lookup_init_range(struct source_link *);
void lookup_send_range(struct source_link *);
void lookup_init_retention(struct source_link *);
void lookup_send_retention(struct source_link *);

/* fetch_epochs.c */
void epochs_send_raise(struct fetcher *);
void epochs_forget_raise(struct fetcher *);
void epochs_free_raises(struct fetchers *); /* those that the stop has left unanswered */
