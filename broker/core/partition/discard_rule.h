/* discard_rule.h - decides whether acknowledged data may be removed, and whether it goes to the
 * trash first.
 *
 * Replication protects against a node that stops, but spreads the mistake of a node that is wrong:
 * old metadata, an old disk, a wrong clock, a different configuration.  So every reason to remove
 * data requires evidence that does not come from this node alone, and missing information is never
 * evidence.  discard.h carries the verdict out. */
#pragma once
#include "common/base/base.h"

enum discard_reason {
	/* whole replicas */
	DISCARD_TOPIC_DELETED,
	DISCARD_REPLICA_MOVED,    /* to other brokers */
	DISCARD_MOVED_UNCOMPARED, /* the same, and it may not have followed since a loss */
	DISCARD_SECOND_COPY,      /* the replica is served from another log directory */
	/* the end of a follower's log, or all of it */
	DISCARD_DIVERGED,          /* the leader's log differs from here on */
	DISCARD_BEHIND_LEADER,     /* the log ends below the leader's log start */
	DISCARD_MISSED_TOMBSTONES, /* the log is older than tombstones that the leader removed */
	DISCARD_OVERCOMPACTED,     /* compaction removed records for newer ones that are lost */
	DISCARD_LOST_START,        /* a follower whose oldest segments were removed by hand */
	DISCARD_MIRROR_ORDER,      /* any replica: an operator truncates a mirrored log */
	/* the start of a log */
	DISCARD_TRIMMED,          /* DeleteRecords */
	DISCARD_LEADER_LOG_START, /* a follower takes over the leader's log start */
	DISCARD_SOURCE_LOG_START, /* a mirror's leader takes over the source's */
	DISCARD_REWRITTEN,        /* a coordinator has written its state again at the log's end */
	DISCARD_RETENTION_TIME,
	DISCARD_RETENTION_SIZE,
	/* tiered storage */
	DISCARD_UPLOADED,      /* local records below the end of the remote log */
	DISCARD_BEHIND_REMOTE, /* a leader's whole log, which does not continue the remote one */
	DISCARD_GARBAGE,       /* objects that the metadata names as due */
	/* single records, and state that is derived from records */
	DISCARD_COMPACTED,
	DISCARD_EXPIRED, /* tombstones, committed offsets, producers, transactional ids */
	DISCARD_REASONS
};

enum discard_evidence { /* bits */
	/* A committed metadata record removes this topic id or this replica, in a history that
	 * continues the one that this broker has seen. */
	EVIDENCE_REMOVAL_RECORD = 1 << 0,
	EVIDENCE_UNCOMMITTED = 1 << 1,      /* all of it lies at or above the high watermark */
	EVIDENCE_UNCLEAN_ELECTION = 1 << 2, /* the metadata records one after these records */
	EVIDENCE_OPERATOR_ORDER = 1 << 3,   /* an authorized request names this data */
	EVIDENCE_LEADER_LOG_START = 1 << 4, /* the current leader's log starts behind it */
	EVIDENCE_COMMITTED_COPY = 1 << 5,   /* a later, committed copy replaces it */
	EVIDENCE_AGREED_CLOCK = 1 << 6,     /* this broker's clock agrees with the majority */
	EVIDENCE_AGREED_CONFIG = 1 << 7,    /* the setting is the cluster's, not only this file's */
};

enum discard_verdict {
	DISCARD_REFUSE,
	DISCARD_TO_TRASH, /* it stays recoverable for a while */
	DISCARD_AT_ONCE,
};

enum discard_verdict discard_decide(enum discard_reason, unsigned evidence);
const char *discard_reason_text(enum discard_reason); /* "topic deleted" */
/* For a refusal: "no metadata record removes it". */
const char *discard_missing_text(enum discard_reason, unsigned evidence);
