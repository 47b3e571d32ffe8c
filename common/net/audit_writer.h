/* audit_writer.h - the threads of the audit log: one writes, and each search has its own.
 *
 * They are not those of the I/O pool, which is joined at the end of the process.  No lock is held
 * during a file call, so a hung or full disk costs events and nothing else. */
#pragma once
#include "common/audit/conf.h"

/* Before the actors run.  Does nothing if auditing is off.  node: "broker-1". */
void audit_writer_start(const struct audit_conf *, const char *node);
/* Writes the remaining events, and waits for that for two seconds at most. */
void audit_writer_stop(void);
