/* journal_replay.h - writes a journal's entries into their segments, before the logs are opened.
 *
 * A replay only restores bytes.  They lie above the recovery point, so the scan that follows every
 * crash checks them and learns leader epochs, producers and aborted transactions from them.
 * Replaying twice is harmless.  Everything here blocks. */
#pragma once
#include "common/env/env.h"

/* At a start, before the clean-shutdown marker is removed: replays the journal of a log directory,
 * if it has one, and removes it.  ERR_NOSPACE: the journal stays, and each log that has a journal
 * id needs journal_replay_log before it is opened.  ERR_CORRUPT: all intact entries were
 * replayed, but logs may lack records; the run marker says so, too. */
must_check enum err journal_recover(struct env *, const char *root);
/* Replays the entries of one partition directory, and removes its journal id.  If the log
 * lacks records, *has_gap is set, also with an error: a retry may not find the gap again. */
must_check enum err journal_replay_log(struct env *, const char *root, const char *name,
				       bool *has_gap);
