/* switch_wait.h - starts a promotion, and follows a switch that the mirror's manager drives.
 *
 * Functions that return an int print the error and return an exit code. */
#pragma once
#include "common/base/map.h"
#include "controller/cli/mirror/mirror_request.h"
#include "controller/cli/mirror/mirror_state.h"

must_check bool switch_read_timeout(struct cli *, int64_t *timeout_ms); /* --wait */
/* Refuses a promotion that a stopped partition would block.  It needs the reports. */
must_check int switch_check_not_stopped(const struct mirror_state *);
/* Warns of the manager's cautions and problems, except those in `shown`, to which it adds them. */
void switch_print_cautions(const struct mirror_state *, struct map *shown);
/* If a topic is tiered.  A switch does not read the objects. */
void switch_warn_of_store_problems(const struct mirror_state *);
/* Reloads the state until none of its topics is switching, with progress on stderr.  After the
 * timeout it returns CLI_OK too: the state tells the outcome. */
must_check int switch_wait(struct mirror_state *, int64_t timeout_ms, struct map *shown_cautions);
