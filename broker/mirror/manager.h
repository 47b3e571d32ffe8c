/* manager.h - the managers of the mirrors that this broker manages.  Shard 0 only.
 *
 * A mirror's manager copies everything but records: topics, configs, committed offsets, ACLs and
 * quotas.  It also drives promotions and failovers.  It stores nothing itself, so any broker can
 * take over at any time. */
#pragma once
#include "common/meta/health/findings.h"
#include "kafka/weir_mirror_status.h"

struct shard;

/* Starts and stops managers as the shard's image says.  Without mirrors it does nothing. */
void mirror_managers_adopt_image(struct shard *);
void mirror_managers_stop(struct shard *); /* twice is fine */
/* Fills the response's `managed`, in the arena.  A null name means all mirrors. */
void mirror_managers_describe(struct shard *, struct str mirror, struct arena *,
			      struct weir_mirror_status_response *);
/* Adds a warning under that check for each problem that has lasted some seconds. */
void mirror_managers_add_findings(struct shard *, struct arena *, Weir__NodeFindings *,
				  enum node_check);
/* Whether health reports such a note.  An ended mirror no longer reads the list of topics. */
bool mirror_note_is_problem(const Weir__MirrorRecord *, int kind);
