/* group_conf.h - the configs of one consumer group or share group (Kafka's resource type 32).
 * They hold for that group instead of its broker's options. */
#pragma once
#include "common/base/conf/conf.h"
#include "common/meta/image.h"

#define GROUP_DEAD_LETTER_TOPIC "errors.deadletterqueue.topic.name"

/* The widest bounds that brokers can allow a share group. */
#define SHARE_SESSION_MS_RANGE 1000, 1800000
#define SHARE_HEARTBEAT_MS_RANGE 50, 60000
#define SHARE_ASSIGNMENT_MS_RANGE 0, 60000
#define SHARE_LOCK_MS_RANGE 100, 3600000
#define SHARE_DELIVERIES_RANGE 2, 25
#define SHARE_LOCKS_RANGE 10, 10000

#define GROUP_RESET_LATEST (-1)
#define GROUP_RESET_EARLIEST (-2)

struct group_conf {
	int32_t session_ms, heartbeat_ms; /* 0: not set for this group */
	int32_t assignment_ms;            /* -1: not set, as in the next two lines */
	int32_t share_session_ms, share_heartbeat_ms, share_assignment_ms;
	int32_t share_lock_ms, share_deliveries_max, share_locks_max;
	int32_t share_isolation; /* 1: read_committed */
	bool may_renew, copies_dead_records;
	struct str share_reset, dead_letter_topic; /* the texts are the image's */
};
extern const struct conf_row group_conf_rows[];
extern const int group_conf_n_rows;

const struct conf_row *group_conf_row(struct str name); /* NULL: there is none */
/* A sentence in `why` when this cannot be set. */
must_check enum err group_conf_check(struct str name, struct str value, char *why, size_t cap);
struct group_conf group_conf_of(const struct image *, struct str group);
/* Parses share.auto.offset.reset into a duration in milliseconds or a GROUP_RESET_ value. */
must_check bool group_conf_parse_reset(struct str value, int64_t *out);
