/* discard_rule.c - one row for each reason, with the evidence that it requires. */
#include "broker/core/partition/discard_rule.h"

static const struct discard_row {
	const char *text;
	unsigned at_once;  /* with all of these the data is removed at once; 0: never */
	unsigned to_trash; /* otherwise, with all of these it goes to the trash; 0: never */
} rows[DISCARD_REASONS] = {
	[DISCARD_TOPIC_DELETED] = { "topic deleted", 0, EVIDENCE_REMOVAL_RECORD },
	[DISCARD_REPLICA_MOVED] = { "replica moved away", EVIDENCE_REMOVAL_RECORD, 0 },
	[DISCARD_MOVED_UNCOMPARED] = { "replica moved away after a possible loss", 0,
				       EVIDENCE_REMOVAL_RECORD },
	[DISCARD_SECOND_COPY] = { "outdated second copy", 0, EVIDENCE_COMMITTED_COPY },
	[DISCARD_DIVERGED] = { "diverged from the leader", EVIDENCE_UNCOMMITTED,
			       EVIDENCE_UNCLEAN_ELECTION },
	[DISCARD_BEHIND_LEADER] = { "behind the leader's log start", 0, EVIDENCE_LEADER_LOG_START },
	[DISCARD_MISSED_TOMBSTONES] = { "older than removed tombstones", 0,
					EVIDENCE_COMMITTED_COPY },
	[DISCARD_OVERCOMPACTED] = { "compacted before a loss", 0, EVIDENCE_UNCLEAN_ELECTION },
	[DISCARD_LOST_START] = { "lacks its oldest segments", 0, EVIDENCE_COMMITTED_COPY },
	[DISCARD_MIRROR_ORDER] = { "set aside to follow the source", 0, EVIDENCE_OPERATOR_ORDER },
	[DISCARD_TRIMMED] = { "trimmed", 0, EVIDENCE_OPERATOR_ORDER },
	[DISCARD_LEADER_LOG_START] = { "below the leader's log start", 0,
				       EVIDENCE_LEADER_LOG_START },
	[DISCARD_SOURCE_LOG_START] = { "below the source's log start", EVIDENCE_UNCOMMITTED,
				       EVIDENCE_LEADER_LOG_START },
	[DISCARD_REWRITTEN] = { "rewritten by the coordinator", EVIDENCE_COMMITTED_COPY, 0 },
	[DISCARD_RETENTION_TIME] = { "retention.ms", EVIDENCE_AGREED_CLOCK | EVIDENCE_AGREED_CONFIG,
				     0 },
	[DISCARD_RETENTION_SIZE] = { "retention.bytes", EVIDENCE_AGREED_CONFIG, 0 },
	[DISCARD_UPLOADED] = { "in the object store", EVIDENCE_COMMITTED_COPY, 0 },
	[DISCARD_BEHIND_REMOTE] = { "does not continue the remote log", 0,
				    EVIDENCE_COMMITTED_COPY },
	[DISCARD_GARBAGE] = { "no longer in the remote log",
			      EVIDENCE_REMOVAL_RECORD | EVIDENCE_AGREED_CLOCK, 0 },
	[DISCARD_COMPACTED] = { "compacted", EVIDENCE_AGREED_CONFIG, 0 },
	[DISCARD_EXPIRED] = { "expired", EVIDENCE_AGREED_CLOCK, 0 },
};

static const struct {
	enum discard_evidence evidence;
	const char *text;
} missing_texts[] = {
	{ EVIDENCE_REMOVAL_RECORD, "no metadata record removes it" },
	{ EVIDENCE_UNCLEAN_ELECTION, "the records are committed, and no election was unclean" },
	{ EVIDENCE_OPERATOR_ORDER, "no request names these records" },
	{ EVIDENCE_LEADER_LOG_START, "the leader's log does not start behind these records" },
	{ EVIDENCE_COMMITTED_COPY, "the new copy is not committed" },
	{ EVIDENCE_AGREED_CLOCK, "this broker's clock is not confirmed by the other nodes" },
	{ EVIDENCE_AGREED_CONFIG, "the setting is not confirmed by a controller" },
};

static bool has_all(unsigned evidence, unsigned required)
{
	return required != 0 && (evidence & required) == required;
}

enum discard_verdict discard_decide(enum discard_reason reason, unsigned evidence)
{
	if (has_all(evidence, rows[reason].at_once))
		return DISCARD_AT_ONCE;
	return has_all(evidence, rows[reason].to_trash) ? DISCARD_TO_TRASH : DISCARD_REFUSE;
}

const char *discard_reason_text(enum discard_reason reason)
{
	return rows[reason].text;
}

const char *discard_missing_text(enum discard_reason reason, unsigned evidence)
{
	unsigned missing = (rows[reason].at_once | rows[reason].to_trash) & ~evidence;

	for (size_t i = 0; i < ARRAY_LEN(missing_texts); i++)
		if (missing & missing_texts[i].evidence)
			return missing_texts[i].text;
	return "";
}
