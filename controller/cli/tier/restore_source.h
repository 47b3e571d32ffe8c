/* restore_source.h - the batches that a restore writes to one partition.
 *
 * They are those of the extents, then an abort marker for each transaction that is still open.  A
 * transaction that may have lost records or its marker in a gap is aborted, too.  The same objects
 * always give the same batches, so an interrupted restore can go on. */
#pragma once
#include "controller/cli/backup/backup_append.h"
#include "controller/cli/tier/extents.h"

struct restore_context { /* shared by the partitions */
	struct bucket bucket;
	struct backup_cluster *cluster;
	int64_t backlog_bytes; /* that a partition may have waiting for the target's uploads */
	int n_downloaded;      /* extents in memory */
};

struct restore_source {
	struct append_reader append;
	struct restore_context *context;
	struct extents extents;
	int64_t start, end;
	bool is_paced; /* the target uploads it */
	/* After restore_source_plan: */
	struct extent_plan *plans; /* by extent */
	int64_t *cut_commits;      /* the offsets of commit markers that become abort markers */
	int n_cut_commits;
	int64_t newest_ms; /* of a record; -1: none */
	bool has_transactions;
};

/* Downloads and checks every extent.  Those that are damaged become gaps. */
void restore_source_plan(struct restore_source *, struct partition_plan *,
			 struct backup_progress *);
void restore_source_fini(struct restore_source *);
