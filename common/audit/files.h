/* files.h - a node's audit files, DIR/broker-1-00000000000000000001.jsonl and so on.  Each is named
 * by the number of its first event, and never renamed.
 *
 * Everything here blocks, and reports errno values.  It bypasses env's files, whose watchdog would
 * take a broker out of service for a hung disk. */
#pragma once
#include <limits.h>

#include "common/audit/conf.h"
#include "common/audit/queue.h"

struct audit_files {
	char dir[PATH_MAX], node[32];
	int64_t file_bytes;
	int32_t n_files;
	int fd; /* -1: closed */
	int64_t size;
	int64_t next_seq;          /* 0: the files have not been read yet */
	int64_t n_missing, n_lost; /* events: of the gap that is not recorded yet; of all gaps */
	int error, gap_error;      /* of the last write; of that gap, where 0 is a full queue */
	const char *unsized_gap;   /* the action of an unrecorded gap of unknown size; or NULL */
	int64_t n_gaps;            /* recorded in this run */
	bool is_dirty;
};
/* For --check-config.  Only a warning: a node serves without its audit log. */
void audit_files_warn_if_unusable(const struct audit_conf *);
void audit_files_init(struct audit_files *, const struct audit_conf *, const char *node);
/* Numbers and writes the events.  Those that are lost use up their numbers, and a gap event names
 * them as soon as it can be written, if need be with a later, empty batch. */
void audit_files_write(struct audit_files *, const struct audit_batch *, int64_t now_ms);
void audit_files_sync(struct audit_files *);
void audit_files_close(struct audit_files *);

#define AUDIT_START "{\"category\":\"node\",\"action\":\"Start\"}"
#define AUDIT_STOP "{\"category\":\"node\",\"action\":\"Stop\"}"

/* Visits lines from the newest to the oldest, until visit() returns false.  Skips the files that
 * begin at or after before_seq, or were last written before since_ms. */
must_check int audit_files_visit(const char *dir, const char *node, int64_t before_seq,
				 int64_t since_ms, bool (*visit)(void *arg, struct str line),
				 void *arg);
