/* mirror_status.h - the codes in a WeirMirrorStatus response. */
#pragma once

enum mirror_partition_state {
	MIRROR_PARTITION_COPYING,
	MIRROR_PARTITION_IDLE,    /* the state of the topic or the mirror says not to fetch */
	MIRROR_PARTITION_WAITING, /* for the source, a permission, space or replicas: retries */
	/* The partition is stopped until an operator decides. */
	MIRROR_PARTITION_DIVERGED, /* the source lost records that the copy has: truncate_offset */
	MIRROR_PARTITION_GAP,      /* the source deleted records before they were copied: gap_end */
	MIRROR_PARTITION_STALE,    /* it may have missed tombstones: truncate_offset is 0 */
	MIRROR_PARTITION_INVALID,  /* the source sent a batch that cannot be stored */
	MIRROR_PARTITION_STATES
};

enum mirror_note_kind {
	MIRROR_NOTE_PROBLEM,    /* something does not follow now; health reports it */
	MIRROR_NOTE_NOT_COPIED, /* it never follows: a password, a config */
	MIRROR_NOTE_WAITING,    /* what the switch of the topic `subject` waits for */
	MIRROR_NOTE_CAUTION,    /* clients may miss records after a switch, which warns of it */
	MIRROR_NOTE_NO_COPY,    /* a problem: the selected topic `subject` has no copy */
};
