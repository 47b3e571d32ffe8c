/* stale_log.h - a controller that lacks metadata that a broker has seen.
 *
 * Every registration says how far the broker has seen the metadata log.  If the active controller's
 * history does not contain that position (common/meta/history.h), committed records were lost,
 * usually by a restore from a backup.  Its ISRs and leaders may then be stale, so it resigns before
 * it fences a broker or elects a leader, and answers every request with the recovery command.  It
 * keeps raft's leadership: the other controllers have no more than it has.
 *
 * A leader that was deposed and does not know it yet is behind, too.  So the operator is told only
 * when raft would have ended such a leadership. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/text.h"
#include "common/env/env.h"

struct node;

struct stale_log {
	bool has_resigned, is_confirmed;
	struct timer confirm;
	/* The broker that has seen most; one that still has the metadata in memory comes first. */
	int32_t broker;
	int64_t offset;
	bool has_image;
	int64_t foreign_until_ms; /* a broker of another cluster tried to register until lately */
	int64_t logged_ms;
};

void stale_log_init(struct node *);
void stale_log_end(struct node *); /* raft's leadership is over, or the process */
/* Takes note of a registration, on any controller.  True: the caller must call node_resign. */
bool stale_log_note_broker(struct node *, const Weir__RegisterBroker *);
/* Outdated metadata is neither shown nor changed. */
bool stale_log_refuses(struct node *, const Weir__Request *);
/* False: nothing is known to be missing.  Otherwise `why` gets the cause and the way out. */
bool stale_log_explain(struct node *, struct text *why);
