/* search.h - answers SearchAudit from this node's files.
 *
 * Another thread reads them, and the actor polls for the result.  So the thread never uses the
 * actor, and can be left behind on a hung disk when the process ends. */
#pragma once
#include "common/audit/audit.h"

#define AUDIT_SEARCH_MS 8000 /* until done() gets a timeout */

/* done() runs once, later, and the search is gone after it. */
struct audit_search *audit_search_start(struct env *, const Weir__SearchAudit *,
					void (*done)(void *arg, const Weir__Response *), void *arg);
void audit_search_cancel(struct audit_search *); /* done() will not run; NULL is fine */
/* For the sink's thread.  is_current: all earlier events are in the files. */
void audit_search_run(struct audit_search *, bool is_current);
