/* site_operator.h - what an operator does with `weir mirror`, by the same requests.  Each function
 * lets time pass until it has succeeded, whatever faults there are. */
#pragma once
#include "kafka/weir_mirror_status.h"
#include "tests/sim/mirror/sites.h"

#define ORDER(name) WEIR__ALTER_MIRROR_TOPICS__ACTION__##name

typedef struct weir_mirror_status_response_partition copy_status;

void operator_create_mirror(struct sites *);
/* For all topics of the site. */
void operator_order(struct site *, Weir__AlterMirrorTopics__Action);
void operator_order_topic(struct site *, Weir__AlterMirrorTopics__Action, int kind);
void operator_trim(struct site_log *, int64_t offset); /* tries once */
void operator_delete_topic(struct site *, int kind);
/* False: the leader does not respond.  The reason for a stop is checked. */
bool operator_get_status(struct site_log *, copy_status *);
/* Sends the order that the stopped partition's leader proposes, once. */
void operator_resume(struct site_log *, const copy_status *);
void operator_repair(struct sites *); /* the same for all stopped partitions */

/* The site's clients finish their work, and begin no more until is_quiet is cleared. */
void operator_quiet_clients(struct site *);
/* Quiets the source; then both sites must come to the same records and offsets. */
void operator_verify(struct sites *);
/* Writes to every partition of the site, and reads them all. */
void operator_try_site(struct site *);

void operator_promote(struct sites *); /* ends only when the source is quiet */
void operator_fail_over(struct sites *);
/* By plan, or after one of those two.  `source` and `copy` are swapped. */
void operator_reverse(struct sites *);
